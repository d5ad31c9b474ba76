package minioiam

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/storage/access"
)

// Key is a user or a service account, in the form of the admin API.
type Key struct {
	AccessKey    string          `json:"access_key"`
	Secret       string          `json:"secret,omitempty"`
	Name         string          `json:"name,omitempty"`
	Policy       json.RawMessage `json:"policy,omitempty"`
	Parent       string          `json:"parent,omitempty"`
	ParentPolicy json.RawMessage `json:"parent_policy,omitempty"`
	Expires      time.Time       `json:"expires_at,omitzero"`
	NoTemporary  bool            `json:"no_temporary_credentials,omitempty"`

	User     string `json:"-"` // of a service account; unlike Parent, it can be the root user
	Inactive string `json:"-"` // why the credential can do nothing at the source
	LeftOut  string `json:"-"` // why it cannot be imported
	Losses   []Loss `json:"-"`
}

// Loss is something that a credential may have been able to do at the source, and that its key cannot.
type Loss struct {
	Actions []string `json:"actions"` // as MinIO names them
	Reason  string   `json:"reason"`
}

// Reached returns those of the buckets in which any of the keys may have a right.
func Reached(keys []Key, buckets []string) []string {
	reached := map[string]bool{}
	for _, k := range keys {
		var layers []access.Layer
		for _, text := range [][]byte{k.Policy, k.ParentPolicy} {
			if p, err := policy.ForKey(text); err == nil && k.Inactive+k.LeftOut == "" {
				onlyLists := func(s access.Statement) bool { return s.Actions == access.ListBuckets|access.Enter }
				layers = append(layers, access.Layer{Kind: access.KeyLayer, Policy: slices.DeleteFunc(p.Statements, onlyLists)})
			}
		}
		for _, name := range buckets {
			reached[name] = reached[name] || access.Decide(access.Principal{}, access.To(access.Enter, name, ""), layers).Allowed
		}
	}
	return slices.DeleteFunc(slices.Clone(buckets), func(name string) bool { return !reached[name] })
}

const (
	allow   = "Allow"
	deny    = "Deny"
	enabled = "enabled"
)

var everything = document{Statement: []statement{{Effect: allow, Action: texts{"*"}, Resource: texts{"*"}}}}

// Options describe the source of an import.
type Options struct {
	RootUser string // the name of MinIO's root user, or ""
	Now      time.Time
}

// Keys returns the users, and then the service accounts.
func (e *Export) Keys(o Options) (all []Key) {
	for _, name := range slices.Sorted(maps.Keys(e.users)) {
		t, inactive := e.rightsOf(name, nil)
		k := Key{AccessKey: name, Secret: e.users[name].SecretKey, Name: "MinIO user", Inactive: inactive, NoTemporary: t.deniesTemporary}
		k.Policy = k.finish(t, t)
		all = append(all, k)
	}
	for _, id := range slices.Sorted(maps.Keys(e.services)) {
		all = append(all, e.serviceKey(id, o))
	}
	return all
}

// ExternalNames returns the users and groups that have policies but no secret, because LDAP or OpenID Connect has them.
func (e *Export) ExternalNames() []string {
	names := slices.Concat(slices.Collect(maps.Keys(e.externalPolicies)), slices.Collect(maps.Keys(e.userPolicies)), slices.Collect(maps.Keys(e.groupPolicies)))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		_, isUser := e.users[name]
		_, isGroup := e.groups[name]
		return isUser || isGroup
	})
}

// rightsOf translates the policies of a user, of its groups, and of further groups.
func (e *Export) rightsOf(name string, moreGroups []string) (t *translation, inactive string) {
	names := strings.Split(e.userPolicies[name].Policy, ",")
	for _, groupName := range slices.Sorted(maps.Keys(e.groups)) {
		g := e.groups[groupName]
		if !slices.Contains(g.Members, name) && !slices.Contains(moreGroups, groupName) {
			continue
		}
		names = append(names, strings.Split(e.groupPolicies[groupName].Policy, ",")...)
		if g.Status != enabled {
			inactive = "MinIO gives no rights to the members of the disabled group " + groupName
		}
	}
	if e.users[name].Status != enabled {
		inactive = "the user " + name + " is disabled"
	}
	t = newTranslation(name)
	for _, policyName := range slices.Compact(slices.Sorted(slices.Values(names))) {
		t.add("policy "+policyName, e.policies[strings.TrimSpace(policyName)])
	}
	return t, inactive
}

// keyName returns the name under which an operator recognizes the service account, whose ID is often random.
func (s serviceAccount) keyName() string {
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	own := strings.Join(strings.FieldsFunc(cmp.Or(s.Name, s.Description), isSeparator), " ")
	if own == "" {
		return fmt.Sprintf("%s%.70s", accounts.UnnamedServiceAccount, s.Parent)
	}
	return fmt.Sprintf("%.50s (%s%.22s)", own, accounts.UnnamedServiceAccount, s.Parent)
}

// whyInactive returns why the service account itself can do nothing, or "".
func (s serviceAccount) whyInactive(now time.Time) string {
	switch {
	case s.Status != "on" && s.Status != enabled:
		return "it is disabled"
	case s.Expiration.Unix() > 0 && !s.Expiration.After(now):
		return "it has expired"
	}
	return ""
}

// inherits reports whether the service account has no policy of its own.
func (s serviceAccount) inherits() bool {
	p := s.SessionPolicy
	return p == nil || len(p.Statement) == 0 && (p.Version == "" || s.Claims.Kind == "inherited-policy")
}

func (e *Export) serviceKey(id string, o Options) Key {
	s := e.services[id]
	k := Key{AccessKey: id, Secret: s.SecretKey, Name: s.keyName(), User: s.Parent, NoTemporary: true}
	if s.Expiration.Unix() > 0 {
		k.Expires = s.Expiration
	}

	parent, own := newTranslation(s.Parent), newTranslation(s.Parent)
	_, isUser := e.users[s.Parent]
	switch {
	case isUser:
		k.Parent = s.Parent
		parent, k.Inactive = e.rightsOf(s.Parent, s.Groups)
	case s.Parent == o.RootUser && o.RootUser != "":
		parent.add("the root user", everything)
	default:
		k.LeftOut = fmt.Sprintf("its user %s is not in the export. If that is MinIO's root user, add --root-user %[1]s", s.Parent)
	}
	k.Inactive = cmp.Or(s.whyInactive(o.Now), k.Inactive)
	if !s.inherits() {
		own.add("its own policy", *s.SessionPolicy)
	}

	// The root user has no limits and no key, so its service accounts get no parent policy.
	switch {
	case s.inherits() && isUser:
		k.Policy = json.RawMessage(`{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}}`)
		k.ParentPolicy = k.finish(parent, parent)
	case s.inherits():
		k.Policy = k.finish(parent, parent)
	case isUser:
		own.listVersionsOnlyTogetherWith(parent)
		parent.listVersionsOnlyTogetherWith(own)
		k.Policy, k.ParentPolicy = k.finish(own, parent), k.finish(parent, own)
	default:
		k.Policy = k.finish(own, parent)
	}
	return k
}

// finish returns the policy of t, and records what k loses by it. Only what `other` allows too can be a loss.
func (k *Key) finish(t, other *translation) json.RawMessage {
	if k.Inactive+k.LeftOut != "" {
		return nil
	}
	text, err := t.finish()
	for _, l := range t.losses {
		l.Actions = slices.DeleteFunc(slices.Clone(l.Actions), func(action string) bool { return !t.permits(action) || !other.permits(action) })
		isKnown := slices.ContainsFunc(k.Losses, func(has Loss) bool { return has.Reason == l.Reason && slices.Equal(has.Actions, l.Actions) })
		if len(l.Actions) > 0 && !isKnown {
			k.Losses = append(k.Losses, l)
		}
	}
	switch {
	case len(t.allowed) == 0:
		k.Inactive = "no policy allows it anything"
	case err != nil:
		k.LeftOut = err.Error()
	}
	return text
}
