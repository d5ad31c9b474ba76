package operator

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

// The log stores an operator's change as text, whose format is released: an optional "PERSON: ", and then either a
// request such as "POST /path", or the changes from [audit.Trail.Changes], separated by "; ".
var (
	changesStart  = regexp.MustCompile(`(?:^|: )((?:create|write|copy|update|delete|revoke|import) [a-z_]+|(?:POST|PUT|PATCH|DELETE) /)`)
	changePattern = regexp.MustCompile(`^([a-z]+) ([a-z_]+)(?: ([^ ;=]+))?((?: \w+=(?:"(?:[^"\\]|\\.)*"|\w+))*)(?:; |$)`)
	fieldPattern  = regexp.MustCompile(` (\w+)=("(?:[^"\\]|\\.)*"|\w+)`)
	truncatedList = regexp.MustCompile(`^(.* (?:add|remove|members)="[^"]*),[^",]*\.\.\.$`)
)

// change is one command of the operator, such as: update account user_1 disabled=true.
type change struct {
	action, kind, id string
	fields           map[string]string
}

// parseChanges also returns the text that it cannot parse, such as that of a newer version.
func parseChanges(text string) (all []change, rest string) {
	for {
		m := changePattern.FindStringSubmatch(text)
		if m == nil {
			return all, text
		}

		c := change{action: m[1], kind: m[2], id: m[3], fields: map[string]string{}}
		for _, f := range fieldPattern.FindAllStringSubmatch(m[4], -1) {
			value, err := strconv.Unquote(f[2])
			if err != nil { // a number or a boolean
				value = f[2]
			}
			c.fields[f[1]] = value
		}
		all, text = append(all, c), text[len(m[0]):]
	}
}

func (n *narrator) describeChanges(by meta.Initiator, text string) sentence {
	start := changesStart.FindStringSubmatchIndex(text)
	if start == nil {
		return plain("The operator made a change: " + text)
	}
	actor := plain(cmp.Or(by.Person, text[:start[0]], "The operator"))
	if by.Account != "" {
		actor = n.account(by.Account)
	}
	text = text[start[2]:]

	if method, _, _ := strings.Cut(text, " /"); method == strings.ToUpper(method) {
		return say("%s %s", actor, n.describeRequest(text))
	}

	isTruncated := truncatedList.MatchString(text)
	changes, rest := parseChanges(truncatedList.ReplaceAllString(text, `$1"`))
	var deeds []sentence
	for _, c := range changes {
		deeds = append(deeds, n.describeChange(c)...)
	}
	if isTruncated {
		deeds = append(deeds, plain("made more changes than the log has recorded"))
	}
	if rest != "" {
		deeds = append(deeds, plain("made a change: "+rest))
	}
	return say("%s %s", actor, enumerate(deeds))
}

// requestDeeds describe the requests that change something without a command of their own. A pattern's group is an
// account or a member.
var requestDeeds = []struct {
	pattern *regexp.Regexp
	kind    audited.Kind
	format  string
}{
	{regexp.MustCompile(`^POST /api/admin/accounts/([^/]+)/items$`), audited.Account, "imported items for %s"},
	{regexp.MustCompile(`^DELETE /api/admin/cluster/nodes/([^/]+)$`), audited.Member, "requested the removal of the node %s"},
	{regexp.MustCompile(`^POST /api/admin/cluster/nodes/([^/]+)/remove-drive$`), audited.Member, "removed a drive of %s"},
	{regexp.MustCompile(`^POST /api/admin/cluster/nodes/([^/]+)/reclaim-drive$`), audited.Member, "reclaimed a drive for %s"},
	{regexp.MustCompile(`^POST /admin/nodes/([^/]+)$`), audited.Member, "changed the membership of the node %s"},
	{regexp.MustCompile(`^POST /api/admin/cluster/repair$`), "", "started a repair"},
	{regexp.MustCompile(`^PUT /api/admin/cluster/lost/`), "", "refilled lost content"},
	{regexp.MustCompile(`^POST /api/admin/s3/resume-events$`), "", "resumed the delivery of bucket events"},
}

func (n *narrator) describeRequest(request string) sentence {
	for _, d := range requestDeeds {
		m := d.pattern.FindStringSubmatch(request)
		if m == nil {
			continue
		}
		if d.kind == "" {
			return plain(d.format)
		}
		return say(d.format, n.link(d.kind, m[1], m[1])) // the path may have an email address instead of an id
	}
	return plain("sent the request " + request)
}

var pastTense = map[string]string{
	"create": "created", "write": "wrote", "copy": "copied", "update": "changed", "delete": "deleted", "revoke": "revoked", "import": "imported",
}

// describeChange returns what was done, such as "disabled the account of Ann". One command can do several things.
func (n *narrator) describeChange(c change) []sentence {
	var deeds []sentence
	switch c.kind {
	case string(audited.Account):
		deeds = n.describeAccountChange(c)
	case string(audited.Key):
		deeds = []sentence{n.describeKeyChange(c)}
	case string(audited.Bucket):
		deeds = n.describeBucketChange(c)
	case string(audited.Group):
		deeds = n.describeGroupChange(c)
	case string(audited.Login):
		if account := c.fields["account"]; account != "" {
			deeds = []sentence{say("created a login link for %s", n.account(account))}
		} else if c.action == string(audited.Revoke) {
			deeds = []sentence{plain("revoked a session")}
		}
	case string(audited.Member):
		deeds = c.choose("leaving", "started to drain the node %s", "stopped draining the node %s", n.member(c.id))
	case "rebalancing":
		deeds = c.choose("paused", "paused rebalancing", "resumed rebalancing")
	case string(audited.Handover):
		formats := map[string]string{"create": "started a handover to %s", "update": "completed the handover", "delete": "canceled the handover"}
		if format, known := formats[c.action]; known {
			deeds = []sentence{say(format, plain(c.id))}
		}
	}
	if len(deeds) > 0 {
		return deeds
	}

	thing := strings.TrimSpace(strings.ReplaceAll(c.kind, "_", " ") + " " + c.id)
	return []sentence{say("%s the %s", c.verb(), plain(thing))}
}

func (c change) verb() sentence { return plain(cmp.Or(pastTense[c.action], c.action)) }

// choose returns the sentence for the value of a boolean field, or none if the change lacks the field.
func (c change) choose(field, ifTrue, ifFalse string, names ...sentence) []sentence {
	switch c.fields[field] {
	case "true":
		return []sentence{say(ifTrue, names...)}
	case "false":
		return []sentence{say(ifFalse, names...)}
	}
	return nil
}

// list returns the elements of a field that has several.
func (c change) list(field string) []string {
	return strings.FieldsFunc(c.fields[field], func(r rune) bool { return r == ',' })
}

// describeQuota returns none if the change sets no quota. `ifZero` is the format for a quota of 0.
func (c change) describeQuota(owner sentence, ifZero string) []sentence {
	bytes, err := strconv.ParseInt(c.fields["quota_bytes"], 10, 64)
	if err != nil {
		return nil
	}
	if bytes == 0 {
		return []sentence{say(ifZero, owner)}
	}
	return []sentence{say("set the quota of %s to %s", owner, plain(site.FormatSize(bytes)))}
}

func (n *narrator) describeAccountChange(c change) []sentence {
	if c.action == string(audited.Create) {
		return []sentence{say("created the account %s", n.link(audited.Account, c.id, cmp.Or(c.fields["email"], c.id)))}
	}

	who := n.account(c.id)
	deeds := c.choose("disabled", "disabled %s", "enabled %s", who)
	deeds = append(deeds, c.choose("admin", "made %s an administrator", "turned off administrator rights for %s", who)...)
	deeds = append(deeds, c.describeQuota(who, "gave %s the default quota")...)
	if email, isSet := c.fields["email"]; isSet {
		deeds = append(deeds, say("set the email address of %s to “%s”", who, plain(email)))
	}
	if name, isSet := c.fields["name"]; isSet {
		deeds = append(deeds, say("set the name of %s to “%s”", who, plain(name)))
	}
	if len(deeds) == 0 {
		return []sentence{say("%s the account %s", c.verb(), who)}
	}
	return deeds
}

func (n *narrator) describeKeyChange(c change) sentence {
	if name, isToken := strings.CutPrefix(c.id, audited.PaymentToken("")); isToken {
		return say("%s the payment token “%s”", c.verb(), plain(name))
	}

	key := plain("a key")
	if name := c.fields["name"]; name != "" {
		key = plain("the key “" + name + "”")
	} else if c.action == "import" { // the id is the access key that clients know
		key = plain("the key " + c.id)
	}

	deed := say("%s %s", c.verb(), key)
	if account := c.fields["account"]; account != "" {
		deed = say("%s for %s", deed, n.account(account))
	}
	if scopes := c.list("scopes"); len(scopes) > 0 {
		deed = say("%s (scopes: %s)", deed, plain(strings.Join(scopes, ", ")))
	}
	if c.fields["suspended"] == "true" {
		deed = say("%s as suspended", deed)
	}
	return deed
}

var memberDeeds = map[string]string{"read": "gave %s read access to %s", "write": "gave %s write access to %s", "none": "removed %s from %s"}

func (n *narrator) describeBucketChange(c change) []sentence {
	bucket := say("the bucket %s", n.bucket(c.id))
	deeds := c.describeQuota(bucket, "removed the quota of %s")
	if owner := c.fields["owner"]; owner != "" {
		deeds = append(deeds, say("transferred %s to %s", bucket, n.account(owner)))
	}
	for _, member := range c.list("members") {
		id, role, _ := strings.Cut(member, ":")
		who := plain("the group " + id)
		if !meta.IsGroupName(id) {
			who = n.account(id)
		}
		deeds = append(deeds, say(cmp.Or(memberDeeds[role], "changed the access of %s to %s"), who, bucket))
	}
	if len(deeds) == 0 {
		return []sentence{say("%s %s", c.verb(), bucket)}
	}
	return deeds
}

func (n *narrator) describeGroupChange(c change) (deeds []sentence) {
	for _, part := range []struct{ field, format string }{{"add", "added %s to the group %s"}, {"remove", "removed %s from the group %s"}} {
		var people []sentence
		for _, id := range c.list(part.field) {
			people = append(people, n.account(id))
		}
		if len(people) > 0 {
			deeds = append(deeds, say(part.format, enumerate(people), plain(c.id)))
		}
	}
	return deeds
}
