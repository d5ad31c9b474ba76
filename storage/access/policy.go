package access

import (
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Everybody is the account in a [Statement] that stands for all principals, including anonymous ones.
const Everybody = "*"

// Statement is a parsed statement of a policy. An empty field matches nothing, except for Conditions.
type Statement struct { //nolint:recvcheck // decisions do not copy it, and IsPublic serves as a predicate
	Number     int64       `cbor:"1,keyasint"` // its position in the policy's text, from 1
	Deny       bool        `cbor:"2,keyasint,omitempty"`
	Accounts   []string    `cbor:"3,keyasint,omitempty"`
	Actions    Actions     `cbor:"4,keyasint,omitempty"`
	Versions   Actions     `cbor:"5,keyasint,omitempty"` // in place of Actions, if the request names a version
	Resources  []string    `cbor:"6,keyasint,omitempty"` // patterns for BUCKET or BUCKET/KEY
	Conditions []Condition `cbor:"7,keyasint,omitempty"` // all must hold
	// Implies is set for an Allow of a bucket that includes what [WithImplied] adds, and lets an upload replace the version null.
	Implies bool `cbor:"8,keyasint,omitempty"`
}

// IsPublic reports whether s allows anonymous clients something, under any conditions.
func (s Statement) IsPublic() bool { return !s.Deny && slices.Contains(s.Accounts, Everybody) }

// match returns those of the wanted actions to which s applies. `path` is BUCKET/KEY.
func (s *Statement) match(p *Principal, q *Request, path string, wanted Actions) Actions {
	isNamed := p.Account != "" && slices.Contains(s.Accounts, p.Account)
	if !isNamed && !slices.Contains(s.Accounts, Everybody) {
		return 0
	}

	actions := s.actionsFor(q, isNamed) & wanted
	var covered Actions
	for i := 0; i < len(s.Resources) && actions&^covered != 0; i++ {
		covered |= coveredBy(s.Resources[i], q, path, actions&^covered)
		if s.Implies && covered != 0 {
			covered |= preliminary
		}
	}

	if actions &= covered; actions == 0 {
		return 0
	}
	return actions & s.leftByConditions(p, q)
}

func (s *Statement) actionsFor(q *Request, isNamed bool) Actions {
	actions, versions := s.Actions, s.Versions
	if s.Implies {
		actions, versions = WithImplied(actions, versions, isNamed)
	}
	if s.Implies && actions&PutObject != 0 {
		actions |= OverwriteNull
	}

	if q.Version {
		return versions
	}
	return actions
}

// leftByConditions returns the actions that the conditions do not rule out. A condition on a listing or an upload does not
// apply to the preliminary requests that a statement implies.
func (s *Statement) leftByConditions(p *Principal, q *Request) Actions {
	left := All
	for i := range s.Conditions {
		c := &s.Conditions[i]
		if c.holds(p, q, s.Deny) {
			continue
		}
		if !s.Implies || c.Key.isAboutClient() {
			return Enter
		}
		left = Enter | preliminary
	}
	return left
}

// coveredBy returns the kinds of actions for which a pattern matches the resource of a request.
func coveredBy(pattern string, q *Request, path string, wanted Actions) (covered Actions) {
	itself, objects := MayMatchIn(pattern, q.Bucket)
	if itself {
		covered = OnBuckets | Enter
	}
	if objects {
		covered |= Enter
	}
	if objects && wanted&onNames != 0 && namesObject(pattern, q, path) {
		covered |= onNames
	}
	return covered
}

// namesObject reports whether a pattern for objects of the bucket matches one that the request is about.
func namesObject(pattern string, q *Request, path string) bool {
	if q.Extent == SomeObject {
		return q.Name == "" || mayMatchBelow(pattern, path)
	}
	return q.matcher.matches(pattern, path)
}

// Policy is the statements of a bucket, a key or temporary credentials.
type Policy []Statement

// OnlyDenies reports whether there are statements, and none allows anything.
func (p Policy) OnlyDenies() bool {
	return len(p) > 0 && !slices.ContainsFunc(p, func(s Statement) bool { return !s.Deny })
}

// DeniesOnlyFirst reports whether a Deny names the first BUCKET/KEY but not the second, for whichever client.
func (p Policy) DeniesOnlyFirst(first, second string) bool {
	names := func(s Statement, path string) bool {
		return slices.ContainsFunc(s.Resources, func(pattern string) bool { return matchPattern(pattern, path) })
	}
	return slices.ContainsFunc(p, func(s Statement) bool { return s.Deny && names(s, first) && !names(s, second) })
}

// TestsFacts reports whether a decision can depend on the [Facts].
func (p Policy) TestsFacts() bool {
	for i := range p {
		if slices.ContainsFunc(p[i].Conditions, func(c Condition) bool { return c.Key.isFact() }) {
			return true
		}
	}
	return false
}

// Settled returns a policy that decides like p for the principal's requests that differ from q only in their name and their
// version. q is no listing. The result has no conditions, so that many names do not repeat their cost.
func (p Policy) Settled(who Principal, q Request) Policy {
	if !slices.ContainsFunc(p, func(s Statement) bool { return len(s.Conditions) > 0 }) {
		return p
	}

	settled := slices.Clone(p)
	for i := range settled {
		s := &settled[i]
		if s.leftByConditions(&who, &q) != All {
			s.Actions, s.Versions = s.Actions&Enter, s.Versions&Enter
		}
		s.Conditions = nil
	}
	return settled
}

// Work estimates the worst cost of a decision about a name of this length, in compared bytes. A referrer counts as such a name.
func (p Policy) Work(nameBytes int) int {
	const forEachByte = 8 // of a pattern, whose pieces can be very short
	const forEachEscape = 200
	work := forEachByte * p.Size()
	count := func(patterns []string) {
		for _, pattern := range patterns {
			if searches(pattern) {
				work += nameBytes + forEachEscape*strings.Count(pattern, escape)
			}
		}
	}

	for i := range p {
		count(p[i].Resources)
		for _, c := range p[i].Conditions {
			count(c.Values)
		}
	}
	return work
}

// Size returns about how many bytes p takes in a record.
func (p Policy) Size() (bytes int) {
	const overhead = 10 // of a list and the numbers beside it
	count := func(texts []string) {
		bytes += overhead
		for _, text := range texts {
			bytes += len(text) + 1
		}
	}
	for i := range p {
		count(p[i].Accounts)
		count(p[i].Resources)
		for _, c := range p[i].Conditions {
			count(c.Values)
		}
	}
	return bytes
}

// ForKey returns p with an access key id in place of each [KeyID].
func (p Policy) ForKey(id string) Policy {
	expand := func(patterns []string) (expanded []string) {
		for _, pattern := range patterns {
			expanded = append(expanded, strings.ReplaceAll(pattern, KeyID, Quote(id)))
		}
		return expanded
	}
	p = slices.Clone(p)
	for i := range p {
		p[i].Resources, p[i].Conditions = expand(p[i].Resources), slices.Clone(p[i].Conditions)
		for j, c := range p[i].Conditions {
			p[i].Conditions[j].Values = expand(c.Values)
		}
	}
	return p
}

// Limits of a policy, besides [WildcardMax]. They bound the time of a decision and the size of a command.
const (
	PolicyBytesMax = 20 << 10 // of its text, and of [Policy.Size]
	resourcesMax   = 200
	valuesMax      = 200 // of all conditions
)

// CheckLimits returns KindInvalid if p is too large. bytesMax limits [Policy.Size].
func (p Policy) CheckLimits(bytesMax int) error {
	var resources, values []string
	for _, s := range p {
		resources = append(resources, s.Resources...)
		for _, c := range s.Conditions {
			values = append(values, c.Values...)
		}
	}
	wildcards := 0
	for _, pattern := range slices.Concat(resources, values) {
		wildcards += WildcardBytes(pattern)
	}
	e := &storage.Error{Kind: storage.KindInvalid, Code: errcode.MalformedPolicy}
	switch {
	case len(resources) > resourcesMax || len(values) > valuesMax:
		e.Text = "A policy can have at most 200 resources and 200 values in conditions: combine some with wildcards"
	case wildcards > WildcardMax:
		e.Text = "A policy can have at most 256 bytes in all patterns that have a ? after a *"
	case p.Size() > bytesMax:
		e.Text = "The policy is too large with its variables replaced: shorten it"
	default:
		return nil
	}
	return e
}
