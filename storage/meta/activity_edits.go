package meta

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"ringbin/storage"
)

// Initiator is the operator or the administrator account behind a command. It grants nothing: Apply only copies it
// into the event log.
type Initiator struct {
	Credential string `cbor:"1,keyasint"`           // which of the operator's credentials, or the id of the account's key
	Person     string `cbor:"2,keyasint,omitempty"` // the operator's name at the OpenID Connect provider
	Account    string `cbor:"3,keyasint,omitempty"` // id of an administrator account; empty: the operator
}

// Edit is one value that a command has changed. Numbers are decimal, and lists are separated by ", ".
type Edit struct {
	Name   string `cbor:"1,keyasint"`
	Old    string `cbor:"2,keyasint,omitempty"`
	New    string `cbor:"3,keyasint,omitempty"`
	Secret bool   `cbor:"4,keyasint,omitempty"` // Old and New are not recorded
}

// Names of the edits whose values are not plain text.
const (
	EditQuota = "quota_bytes"
	EditOwner = "owner" // the values are ids of accounts
	// EditAccessOf is followed by the id of an account or the name of a group. The values are roles.
	EditAccessOf = "access of "
)

// editsMax limits the edits in one entry. It exceeds the number of settings.
const editsMax = 250

// property is a value of an account, a key, a bucket, an event target, a member or the settings.
type property struct {
	text   string
	secret bool
}

// subjectState is the state of something whose edits the event log records.
type subjectState struct {
	kind, id, name string // the Kind, Subject and Text of its entry
	properties     map[string]property
}

// applyAndLogEdits applies a command. If it has an [Initiator], the edits go into the event log in the same batch, so
// that no crash or concurrent command separates the entry from the change.
func (t *tx) applyAndLogEdits(d decoded) any {
	if d.header.Initiator == nil {
		return d.spec.apply(t, d.header, d.body)
	}

	before := t.readSubjects(d.body)
	value := d.spec.apply(t, d.header, d.body)
	for i, after := range t.readSubjects(d.body) {
		if edits := compareProperties(before[i].properties, after.properties); len(edits) > 0 {
			t.appendActivity(Activity{Kind: after.kind, Subject: after.id, Text: after.name, Edits: edits})
		}
	}
	return value
}

// readSubjects returns what a command can edit. The number of results depends only on the command's type.
func (t *tx) readSubjects(command Command) []subjectState {
	switch c := command.(type) {
	case UpdateAccount:
		return []subjectState{t.accountState(c.ID)}
	case CreateToken: // the scope admin makes the account an administrator
		return []subjectState{t.accountState(c.Account)}
	case UpdateToken:
		k, _ := readToken(t, c.Number)
		return []subjectState{t.keyState(k.ID), t.accountState(k.Account)}
	case RenameKey:
		return []subjectState{t.keyState(c.ID)}
	case GrantScopes:
		return []subjectState{t.keyState(c.ID)}
	case SetBucketQuota:
		return []subjectState{t.bucketState(c.Name)}
	case TransferBucket:
		return []subjectState{t.bucketState(c.Name)}
	case SetMembers:
		return []subjectState{t.bucketState(c.Bucket)}
	case SetWebhook:
		return []subjectState{t.webhookState(c.Name)}
	case DrainNode:
		return []subjectState{t.memberState(c.ID)}
	}
	return nil
}

func (t *tx) accountState(id string) subjectState {
	a, _ := t.getAccount(id)
	return subjectState{ActivityAccountChanged, id, cmp.Or(a.Email, a.Name), map[string]property{
		"name":          {text: a.Name},
		"email":         {text: a.Email},
		EditQuota:       {text: strconv.FormatInt(a.QuotaBytes, 10)},
		"administrator": {text: strconv.FormatBool(a.Admin)},
		"disabled":      {text: strconv.FormatBool(a.Disabled)},
	}}
}

func (t *tx) keyState(id string) subjectState {
	k, _ := keys.Get(t, id)
	return subjectState{ActivityKeyChanged, id, k.Name, map[string]property{
		"name":            {text: k.Name},
		"scopes":          {text: strings.Join(k.Scopes, ", ")},
		"rate_per_minute": {text: strconv.FormatInt(k.RatePerMinute, 10)},
	}}
}

func (t *tx) bucketState(name string) subjectState {
	b, _ := buckets.Get(t, name)
	properties := map[string]property{
		EditQuota: {text: strconv.FormatInt(b.QuotaBytes, 10)},
		EditOwner: {text: b.Account},
	}
	for _, m := range b.Members {
		properties[EditAccessOf+m.Account+m.Group] = property{text: m.Role.String()}
	}
	return subjectState{kind: ActivityBucketChanged, id: name, properties: properties}
}

func (t *tx) webhookState(name string) subjectState {
	w, _ := webhooks.Get(t, name)
	return subjectState{kind: ActivityTargetChanged, id: name, properties: map[string]property{
		"url":        {text: w.URL, secret: true}, // many receivers have a token in their URL
		"token":      {text: string(w.Sealed), secret: true},
		"accounts":   {text: strings.Join(w.Accounts, ", ")},
		"overtaking": {text: strconv.FormatBool(w.Overtaking)},
	}}
}

func (t *tx) memberState(id storage.NodeID) subjectState {
	_, isDraining := t.cache.draining[id]
	return subjectState{kind: ActivityNodeChanged, id: t.cache.nodes[id].Name, properties: map[string]property{
		"draining":           {text: strconv.FormatBool(isDraining)},
		"rebalancing_paused": {text: strconv.FormatBool(t.cache.ringStatus.Held)}, // a drain ends a pause
	}}
}

// logSettingsChange logs an event with the names of the changed settings and, from Level8 on, with their values.
func (t *tx) logSettingsChange(was, now *Settings) {
	values := map[string]reflect.Value{}
	forEachSetting("", reflect.ValueOf(was).Elem(), func(name string, v reflect.Value) { values[name] = v })
	var changed []string
	forEachSetting("", reflect.ValueOf(now).Elem(), func(name string, v reflect.Value) {
		empty := v.Kind() == reflect.Slice && v.Len()+values[name].Len() == 0 // nil equals empty
		if !empty && !reflect.DeepEqual(v.Interface(), values[name].Interface()) {
			changed = append(changed, name)
		}
	})
	if len(changed) == 0 {
		return
	}

	slices.Sort(changed) // all versions of ringbin must write the same text, however they order settings
	entry := Activity{Kind: ActivitySettings, Text: strings.Join(changed, ", ")}
	if t.level() >= Level8 {
		entry.Edits = compareProperties(settingProperties(was, settingRules), settingProperties(now, settingRules))
	}
	t.appendActivity(entry)
}

func settingProperties(s *Settings, rules []settingRule) map[string]property {
	properties := map[string]property{}
	forEachSetting("", reflect.ValueOf(s).Elem(), func(name string, v reflect.Value) {
		isSecret := slices.ContainsFunc(rules, func(r settingRule) bool { return r.name == name && r.secret })
		properties[name] = property{text: storedSettingText(v), secret: isSecret}
	})
	return properties
}

// storedSettingText is frozen like all that Apply stores, so it uses neither units nor a type's String method.
func storedSettingText(v reflect.Value) string {
	switch {
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.Kind() == reflect.Bool:
		return strconv.FormatBool(v.Bool())
	case v.Kind() == reflect.String:
		return v.String()
	case v.Kind() == reflect.Slice:
		items := make([]string, v.Len())
		for i := range items {
			items[i] = storedSettingText(v.Index(i))
		}
		return strings.Join(items, ", ")
	}
	panic(fmt.Sprint("a setting has the type ", v.Type())) // a test formats all settings
}

// compareProperties returns the differences, sorted by name. A missing property counts as empty.
func compareProperties(before, after map[string]property) (edits []Edit) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		was, now := before[name].text, after[name].text
		switch {
		case was == now:
		case all[name].secret:
			edits = append(edits, Edit{Name: name, Secret: true})
		default:
			was, now = shortenPair(was, now)
			edits = append(edits, Edit{Name: name, Old: was, New: now})
		}
	}
	return edits[:min(len(edits), editsMax)]
}

// shortenPair cuts two different texts to activityTextMax bytes. It drops their common beginning if the difference
// would otherwise be cut off.
func shortenPair(a, b string) (shortA, shortB string) {
	const contextBytes = 40
	common := 0
	for common < min(len(a), len(b)) && a[common] == b[common] {
		common++
	}

	if max(len(a), len(b)) > activityTextMax && common > activityTextMax/2 {
		start := common - contextBytes
		for !utf8.RuneStart(a[start]) {
			start--
		}
		a, b = "..."+a[start:], "..."+b[start:]
	}
	return truncateActivityText(a), truncateActivityText(b)
}
