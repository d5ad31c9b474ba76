package meta

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"ringbin/storage/access"
	"ringbin/storage/table"
)

// The intersection of two policies is usually no policy that an owner could write. So the result has the Allow
// statements of one of them, if the other evidently includes these, and otherwise none. It has the Deny statements of
// both. Its text always says what its parsed form does.

// writtenPolicy is the policy of a bucket or a key. The zero value allows nothing.
type writtenPolicy struct {
	text       []byte
	grants     []Grant
	statements access.Policy
}

// restrictedBy returns a policy that allows only what both allow. isComparable is false if it has lost all Allow
// statements, because neither policy includes the other.
func (p writtenPolicy) restrictedBy(later writtenPolicy) (restricted writtenPolicy, isComparable bool) {
	switch {
	case later.includes(p):
		return p.withDenialsOf(later), true
	case p.includes(later):
		return later.withDenialsOf(p), true
	}
	return p.denials().withDenialsOf(later), false
}

// includes reports whether the Allow statements of p evidently cover those of `other`.
func (p writtenPolicy) includes(other writtenPolicy) bool {
	lacksGrant := func(g Grant) bool { return !slices.ContainsFunc(p.grants, g.isWithin) }
	lacksAllow := func(s access.Statement) bool { return !s.Deny && !slices.ContainsFunc(p.statements, s.IsWithin) }
	return !slices.ContainsFunc(other.grants, lacksGrant) && !slices.ContainsFunc(other.statements, lacksAllow)
}

// isWithin reports whether `wide` evidently allows all that g does.
func (g Grant) isWithin(wide Grant) bool {
	hasSameNames := g.Prefix == wide.Prefix && g.Exact == wide.Exact && g.Pattern == wide.Pattern
	isBelow := !wide.Exact && !wide.Pattern && strings.HasPrefix(g.Prefix, wide.Prefix)
	hasMoreHosts := g.AnyHost && !wide.AnyHost
	return g.Account == wide.Account && g.Actions&^wide.Actions == 0 && (hasSameNames || isBelow) && !hasMoreHosts
}

func (p writtenPolicy) denials() writtenPolicy { return writtenPolicy{}.withDenialsOf(p) }

// withDenialsOf appends the Deny statements that p lacks. Without any, the text stays as its author wrote it.
func (p writtenPolicy) withDenialsOf(other writtenPolicy) writtenPolicy {
	texts, otherTexts := access.StatementTexts(p.text), access.StatementTexts(other.text)
	statements := slices.Clone(p.statements)
	for _, s := range other.statements {
		if !s.Deny || slices.ContainsFunc(statements, s.IsWithin) {
			continue
		}
		if s.Number >= 1 && s.Number <= int64(len(otherTexts)) {
			texts = append(texts, otherTexts[s.Number-1])
		}
		s.Number = int64(len(texts))
		statements = append(statements, s)
	}
	if len(statements) == len(p.statements) {
		return p
	}

	text, err := access.PolicyText(texts)
	table.AbortOnError(err)
	return writtenPolicy{text: text, grants: p.grants, statements: statements}
}

func (p writtenPolicy) equal(other writtenPolicy) bool {
	isSame := func(x, y access.Statement) bool { return reflect.DeepEqual(x, y) }
	return slices.Equal(p.grants, other.grants) && slices.EqualFunc(p.statements, other.statements, isSame)
}

// String returns the text on one line.
func (p writtenPolicy) String() string {
	var line bytes.Buffer
	if json.Compact(&line, p.text) != nil {
		return "none"
	}
	return line.String()
}

// suspendingPolicy leaves a key no rights. Unlike a revocation or an expiry, the key's owner can replace it.
func suspendingPolicy() *KeyPolicy {
	return &KeyPolicy{
		Text: `{"Version":"2012-10-17","Statement":[{"Sid":"SuspendedByRestore","Effect":"Deny","Action":"s3:*","Resource":"*"}]}`,
		Statements: access.Policy{
			{Number: 1, Deny: true, Accounts: []string{access.Everybody}, Actions: access.All, Versions: access.All, Resources: []string{"*"}},
		},
	}
}

// restrictedBy is [writtenPolicy.restrictedBy] for the policies of a key, either of which may be nil.
func (p *KeyPolicy) restrictedBy(later *KeyPolicy) (restricted *KeyPolicy, suspends bool) {
	var both writtenPolicy
	switch {
	case later.onlySubtracts():
		both = p.written().withDenialsOf(later.written())
	case p.onlySubtracts():
		both = later.written().withDenialsOf(p.written())
	default:
		var isComparable bool
		if both, isComparable = p.written().restrictedBy(later.written()); !isComparable {
			return suspendingPolicy(), true
		}
	}

	if both.equal(p.written()) {
		return p, false
	}
	return &KeyPolicy{Text: string(both.text), Statements: both.statements}, false
}

// onlySubtracts reports whether the key's scopes say what it may do, apart from Deny statements.
func (p *KeyPolicy) onlySubtracts() bool { return p == nil || p.Statements.OnlyDenies() }

func (p *KeyPolicy) written() writtenPolicy {
	if p == nil {
		return writtenPolicy{}
	}
	return writtenPolicy{text: []byte(p.Text), statements: p.Statements}
}
