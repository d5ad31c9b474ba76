package undo

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// Change is what one key has deleted and overwritten in one place without a pause. Its Selection selects exactly that.
// For a deleted bucket, the selection also covers the deletions that emptied it.
type Change struct {
	Selection

	Time        time.Time `json:"time"` // of its beginning, or of the deletion of a bucket
	Deleted     int64     `json:"deleted"`
	Overwritten int64     `json:"overwritten"`
	Example     string    `json:"example,omitempty"` // one of the names, or its title
	Folder      string    `json:"folder,omitempty"`  // the innermost folder that contains all names
	Size        int64     `json:"size,omitempty"`    // of the displaced content, if one file is selected by its name
	Who         string    `json:"who"`               // in words, such as `key "laptop"`

	Restrictions *BucketRestrictions `json:"restrictions,omitempty"` // of a deleted bucket that is selected by its name
}

// IsUndo reports whether an undo made the change.
func (c Change) IsUndo() bool { return strings.HasPrefix(c.By, byUndo+":") }

// Summary returns the counts in words, such as "412 deleted, 3 overwritten".
func (c Change) Summary() string {
	var parts []string
	if c.Place == Buckets {
		parts = append(parts, "Bucket deleted")
	}
	if c.Deleted > 0 {
		parts = append(parts, humanize.Comma(c.Deleted)+" deleted")
	}
	if c.Overwritten > 0 {
		parts = append(parts, humanize.Comma(c.Overwritten)+" overwritten")
	}
	return strings.Join(parts, ", ")
}

// Subject returns the name of the only item that has changed, or else the folder of all.
func (c Change) Subject() string {
	if c.Deleted+c.Overwritten == 1 {
		return c.Example
	}
	return c.Folder
}

// Changes is a list of recent changes, the newest first.
type Changes struct {
	Changes     []Change `json:"changes"`
	More        bool     `json:"more"`          // there are older ones
	Off         string   `json:"off,omitempty"` // a code for [ExplainOff]
	KeptSeconds int64    `json:"kept_seconds"`
	// OlderUntil is the Until of the next page, with More. That page can repeat the beginnings of listed changes.
	OlderUntil time.Time `json:"older_until,omitzero"`
	// IncompleteUntil is set if the account had more changes than undo remembers. Those up to this time may be missing.
	IncompleteUntil time.Time `json:"incomplete_until,omitzero"`
	// Privacy is set only if one object is selected by its name.
	Privacy meta.NamePrivacy `json:"privacy,omitempty"`
}

// ChangesMax is the length of a list of changes.
const ChangesMax = 50

// Changes lists the selected changes that the caller may undo.
func (s *Service) Changes(ctx context.Context, c accounts.Caller, q Selection) (Changes, error) {
	selected, err := s.admit(ctx, "undo.Changes", c, q)
	if err != nil {
		return Changes{}, err
	}

	if q.Place == Notes && q.Name != "" {
		if q.Name, err = s.state.Applied.DeletedNoteHash(c.Client(), q.Name); err != nil {
			return Changes{}, err
		}
		selected.Prefix = q.Name
	}

	settings := s.state.Settings()
	list := Changes{Changes: []Change{}, KeptSeconds: settings.DeletionGraceSeconds}
	if q.Place == Objects {
		b, err := s.enter(ctx, c, q.Bucket)
		if err != nil {
			return Changes{}, err
		}
		if b.Undo.Off {
			list.Off = codeOffInBucket
		}
	}
	if !settings.Undo {
		list.Off = codeOffInCluster
	}

	page, err := s.state.Applied.Changes(c.Client(), selected, ChangesMax)
	if err != nil {
		return Changes{}, err
	}
	if page.More {
		list.More, list.OlderUntil = true, timeOf(page.OlderUntil)
	}
	if page.IncompleteUntil != 0 {
		list.IncompleteUntil = timeOf(page.IncompleteUntil)
	}
	for _, change := range page.Changes {
		if !c.MayUndo(change.Kind) {
			continue
		}
		described := s.describe(c, q, change)
		if q.Place == Buckets && q.Name != "" {
			if described.Restrictions, err = restrictionsOf(change); err != nil {
				return Changes{}, err
			}
		}
		list.Changes = append(list.Changes, described)
	}

	list.Privacy, err = s.state.Applied.PrivacyOfName(c.Client(), selected)
	return list, err
}

func timeOf(millis int64) time.Time { return time.UnixMilli(millis).UTC() }

// describe converts a change that the selection q has found.
func (s *Service) describe(c accounts.Caller, q Selection, m meta.Change) Change {
	change := Change{
		Selection: Selection{Place: placeOf(m.Kind), Bucket: m.Bucket, Prefix: q.Prefix, Name: q.Name, Since: timeOf(m.Since), Until: timeOf(m.Until), By: formatAuthor(m.By)},
		Time:      timeOf(m.Since), Deleted: m.Deleted, Overwritten: m.Overwritten, Example: m.Example, Size: m.Size, Who: s.describeAuthor(c, m.By),
		Folder: m.Folder[:strings.LastIndexByte(m.Folder, '/')+1],
	}
	if m.Kind == meta.InBuckets {
		change.Selection = Selection{Place: Buckets, Name: m.Bucket, Since: timeOf(m.Since), Until: timeOf(m.Until)}
		change.Time = timeOf(m.Until)
	}
	return change
}

// describeAuthor names the caller's own keys, and only the account of another's.
func (s *Service) describeAuthor(c accounts.Caller, a meta.Author) string {
	if a.Account == "" {
		return "a lifecycle rule"
	}

	// A record that cannot be read only makes the description vaguer.
	who := "a deleted key"
	if a.Account != c.Account {
		account, _, _ := s.state.Applied.Account(a.Account)
		who = cmp.Or(account.Name, account.Email, "a deleted account")
	} else if k, found, _ := s.state.Applied.Key(a.Key); found {
		who = describeKey(k)
	}

	if a.Undo {
		return who + " (undo)"
	}
	return who
}

func describeKey(k meta.Key) string {
	if k.API == meta.APIIdentity || k.API == meta.APILoginLink {
		return "your login"
	}
	if k.Imported != nil { // its name can be that of many others, and its users know it by its id
		return `key "` + k.ID + `"`
	}
	return `key "` + cmp.Or(k.Name, k.ID) + `"`
}
