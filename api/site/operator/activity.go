package operator

import (
	"cmp"
	"net/url"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/operations"
	"ringbin/node/service/state"
	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

// event is an entry in the cluster's activity log.
type event struct {
	Sentence    sentence
	More, Class string // as in [site.EventWords]
	Record      string // the exact text of a change, with its ids
	Date        int64
	By          string // who caused it; "": the cluster, a visitor, or unknown
	Edits       []string
}

// sentence is text of which some parts are links.
type sentence []phrase

type phrase struct{ Text, Link string }

func plain(text string) sentence { return sentence{{Text: text}} }

// placeholder marks where a name goes in the format of a sentence. No stored text contains it.
const placeholder = "\x00"

// fill replaces the placeholders of a text, in order.
func fill(text string, names ...sentence) (s sentence) {
	for _, name := range names {
		before, after, found := strings.Cut(text, placeholder)
		if !found {
			break
		}
		s = append(s, phrase{Text: before})
		s = append(s, name...)
		text = after
	}
	return append(s, phrase{Text: text})
}

// say is [fill] for a constant format, in which each %s is a name.
func say(format string, names ...sentence) sentence {
	return fill(strings.ReplaceAll(format, "%s", placeholder), names...)
}

// enumerate joins parts as in "a, b and c".
func enumerate(parts []sentence) (s sentence) {
	for i, part := range parts {
		switch {
		case i == 0:
		case i == len(parts)-1:
			s = append(s, phrase{Text: " and "})
		default:
			s = append(s, phrase{Text: ", "})
		}
		s = append(s, part...)
	}
	return s
}

func (p *Pages) showActivity(v *forms.Visit) error {
	at := v.Position("", state.PageMax)
	found, total, err := p.s.Operations.CountedEvents(v.Caller, at.Size, at.Cursor)
	if err != nil {
		return err
	}
	events, err := p.describeEvents(v, found.Items)
	if err != nil {
		return err
	}
	return v.Show("activity", "Activity", forms.NewList(at, events, found.Next, total))
}

func (p *Pages) describeEvents(v *forms.Visit, all []operations.Event) ([]event, error) {
	n := narrator{at: v.Site, lookUp: func(kind audited.Kind, id string) (string, error) {
		return p.s.Operations.CurrentName(v.Caller, kind, id)
	}}
	events := make([]event, len(all))
	for i, e := range all {
		events[i] = n.describe(e)
	}
	return events, n.err
}

// narrator turns events into sentences. It looks up names when a page is shown, so old events get them too.
type narrator struct {
	at     site.Site
	lookUp func(kind audited.Kind, id string) (name string, err error)
	err    error // of a failed lookup
}

// link returns the present name of something with a link to its page, or the text `gone` if it no longer exists.
func (n *narrator) link(kind audited.Kind, id, gone string) sentence {
	name, err := n.lookUp(kind, id)
	if err != nil {
		n.err = err
	}
	if name == "" {
		return plain(gone)
	}

	page := map[audited.Kind]string{audited.Account: "/accounts/" + id, audited.Bucket: "/buckets/" + name, audited.Member: "/nodes/" + url.PathEscape(name)}[kind]
	return sentence{{name, n.at.Path(site.OperatorPath + page)}}
}

func (n *narrator) account(id string) sentence {
	return n.link(audited.Account, id, "a deleted account ("+id+")")
}

func (n *narrator) bucket(name string) sentence { return n.link(audited.Bucket, name, name) }

func (n *narrator) member(idOrName string) sentence {
	return n.link(audited.Member, idOrName, idOrName)
}

// describe takes the words of most events from [site.DescribeEvent], and adds the link to their subject.
func (n *narrator) describe(e operations.Event) event {
	words := site.DescribeEvent(e)
	shown := event{Sentence: plain(words.What), More: words.More, Class: words.Class, Date: e.Date}
	shown.By, shown.Edits = site.DescribeInitiator(e), site.DescribeEdits(e)

	marked := e
	switch e.Kind {
	case meta.ActivityChange:
		shown.Sentence, shown.More, shown.Record = n.describeChanges(e.By, e.Text), "", e.Text
	case meta.ActivityAccountChanged:
		shown.Sentence = say("The account %s was changed", n.link(audited.Account, e.Subject, cmp.Or(e.Text, e.Subject)))
	case meta.ActivityKeyChanged:
		if e.Owner != "" {
			shown.Sentence = say("The key “%s” of %s was changed", plain(e.Text), n.account(e.Owner))
		}
	case meta.ActivityBucketChanged:
		shown.Sentence = say("The bucket %s was changed", n.bucket(e.Subject))
	case meta.ActivityAway, meta.ActivityBack, meta.ActivityJoined, meta.ActivityLeader, meta.ActivityDriveOut, meta.ActivityDriveBack, meta.ActivityNodeChanged:
		if e.Subject != "" {
			marked.Subject = placeholder
			shown.Sentence = fill(site.DescribeEvent(marked).What, n.member(e.Subject))
		}
	case meta.ActivityDeposit:
		shown.Sentence = say("%s was deposited for %s", plain(site.FormatMoney(e.Amount)), n.account(e.Subject))
		shown.More = strings.TrimSuffix(words.More, " of "+e.Subject) // the reference of an opening balance
	case meta.ActivityReversal:
		shown.Sentence = say("%s of a deposit was reversed for %s", plain(site.FormatMoney(e.Amount)), n.account(e.Subject))
	case meta.ActivityAccountDeleting, meta.ActivityAccountRestored, meta.ActivityAccountDeleted:
		marked.Text = placeholder
		shown.Sentence = fill(site.DescribeEvent(marked).What, n.link(audited.Account, e.Subject, cmp.Or(e.Text, e.Subject)))
		shown.More, shown.Record = strings.TrimPrefix(strings.TrimPrefix(words.More, e.Subject), ", "), e.Subject
	case meta.ActivityReported, meta.ActivityDismissed, meta.ActivityTakedown, meta.ActivityAllowed:
		shown.Sentence[0].Link = n.at.Path(takedownsPath)
	case meta.ActivitySettings:
		shown.Sentence[0].Link = n.at.Path(site.OperatorPath + "/settings")
	}
	return shown
}
