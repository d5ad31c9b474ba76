package schema

import (
	"cmp"
	"fmt"
	"net/url"

	"ringbin/api/jsonbin/internal/pattern"
	"ringbin/api/web/rawjson"
)

// baseURL is the base of references in a schema without $id.
const baseURL = "schema-doc://ringbin/schema"

// survey checks what applies to a whole document, including unknown keywords, which the compiler
// skips: its drafts, the size of its patterns, and that no reference points outside it.
type survey struct {
	*budget

	draft       draft
	resources   map[string]bool // URLs of the schema and its parts, without fragment
	references  []reference
	definitions []*node
	patterns    map[string]measure // by their text
	patternSize int                // of all patterns together
	err         error              // the first fault
}

// reference is a $ref that names a URL.
type reference struct {
	url   string // without fragment
	value *node
}

// measure is what the survey knows of a pattern.
type measure struct {
	size int
	err  error // why the pattern is unusable
}

// Reasons that several checks give.
const (
	tooCostly = "the schema's patterns, enums and URLs are too costly together: the limit is about 4 MiB of enums and URLs, or 500 Unicode classes"
	needsURI  = "must be a URI reference, with special characters percent-encoded"
)

var patternsTooLarge = fmt.Sprintf("the patterns are too large: the limit is %d compiled instructions. Replace high repeat counts with minLength and maxLength", patternsMax)

func surveySchema(root *node, b *budget) *survey {
	s := &survey{budget: b, draft: draft07, resources: map[string]bool{baseURL: true}, patterns: map[string]measure{}}
	if named := root.members["$schema"]; named != nil {
		s.draft = cmp.Or(parseDraft(named), draft07) // walkSchema refuses an unknown one
	}
	s.walkSchema(root, baseURL)
	s.walkValues(root)
	for _, r := range s.references {
		if s.err == nil && !s.resources[r.url] {
			s.err = newRefusalError(ErrRemoteRef, r.value, r.value.excerpt()+" is not part of this schema; copy its target into definitions")
		}
	}
	return s
}

// refuse records a fault, unless there is an earlier one. It returns false.
func (s *survey) refuse(at *node, reason string) bool {
	if s.err == nil {
		s.err = newRefusalError(ErrInvalid, at, reason)
	}
	return false
}

// require calls refuse unless ok is set, and returns ok.
func (s *survey) require(ok bool, at *node, reason string) bool { return ok || s.refuse(at, reason) }

// walkValues measures the patterns and numbers anywhere in a document, because a $ref can make a schema of any value.
func (s *survey) walkValues(n *node) {
	if isHugeNumber(n) {
		s.refuse(n, fmt.Sprintf("an exponent can have at most %d digits", exponentDigitsMax))
	}
	if text, ok := n.members["pattern"].asString(); ok {
		s.addPattern(text, n.members["pattern"])
	}
	for member := range n.members["patternProperties"].orderedMembers {
		s.addPattern(member.name, member)
	}
	for _, item := range n.items {
		s.walkValues(item)
	}
	for member := range n.orderedMembers {
		s.walkValues(member)
	}
}

// addPattern counts a pattern against the limits. A malformed one has no size. The compiler rejects it
// later, unless it is mere data, as in an enum.
func (s *survey) addPattern(text string, at *node) {
	if len(text) > s.patternMax {
		s.refuse(at, fmt.Sprintf("a pattern can have at most %d bytes", s.patternMax))
	}
	if s.err != nil {
		return
	}
	m, known := s.patterns[text]
	if !known {
		m = s.measurePattern(text, at)
		s.patterns[text] = m
	}
	s.patternSize += m.size
	s.require(s.patternSize <= patternsMax, at, patternsTooLarge)
}

func (s *survey) measurePattern(text string, at *node) (m measure) {
	source := pattern.Translate(text, "")
	if !s.require(s.spend(source.ParseCost()), at, tooCostly) {
		return m
	}
	m.size, m.err = source.EstimateSize(patternsMax)
	return m
}

// walkSchema walks a schema, or a list of them, and records the ids, references and definitions in it.
func (s *survey) walkSchema(n *node, base string) {
	for _, item := range n.items {
		s.walkSchema(item, base)
	}
	s.checkDraft(n.members["$schema"])
	base = s.recordIDAndRef(n, base)
	for member := range n.orderedMembers {
		switch shape := s.draft.shapeOf(member.name); {
		case shape == anyValue, shape == anyList, shape == enumList:
		case member.is(rawjson.TypeObject) && (shape == schemaMap || shape == patternMap || shape == dependencyMap):
			for one := range member.orderedMembers {
				if member.name == "definitions" || member.name == "$defs" {
					s.definitions = append(s.definitions, one)
				}
				s.walkSchema(one, base)
			}
		default:
			s.walkSchema(member, base)
		}
	}
}

// checkDraft checks the value of $schema, which may be nil. A document has one draft.
func (s *survey) checkDraft(named *node) {
	if named == nil || s.err != nil {
		return
	}
	switch d := parseDraft(named); {
	case d == "":
		s.refuse(named, named.excerpt()+" is not a supported draft; use draft-04, draft-06, draft-07, 2019-09 or 2020-12, as in http://json-schema.org/draft-07/schema#")
	case d != s.draft:
		s.refuse(named, "names "+string(d)+", but the document is in "+string(s.draft))
	}
}

// recordIDAndRef records the $id and the $ref of a schema. It returns the base URL for references inside the schema.
func (s *survey) recordIDAndRef(n *node, base string) string {
	if target, _, _ := s.resolveValue(base, s.draft.idOf(n)); target != "" {
		s.resources[target], base = true, target
	}
	if target, _, _ := s.resolveValue(base, n.members["$ref"]); target != "" {
		s.references = append(s.references, reference{target, n.members["$ref"]})
	}
	return base
}

// resolveValue is resolveURI for the value of $ref or $id, and records a fault. It ignores a value that is no string.
func (s *survey) resolveValue(base string, value *node) (target, fragment string, ok bool) {
	ref, isString := value.asString()
	if !isString {
		return "", "", true
	}
	if target, fragment, ok = s.resolveURI(base, ref); !ok {
		s.require(s.work >= 0, value, tooCostly)
		s.refuse(value, needsURI)
	}
	return target, fragment, ok
}

// resolveURI splits the value of $ref or $id into an absolute URL and a decoded fragment. The URL is "" if the
// value has only a fragment. ok is false if the value is malformed or exceeds the budget.
func (b *budget) resolveURI(base, ref string) (target, fragment string, ok bool) {
	u, err := url.Parse(ref)
	if err != nil {
		return "", "", false
	}
	if ref == "" || ref[0] == '#' {
		return "", u.Fragment, true
	}
	const copies = 4 // that net/url makes of a path
	if !b.spend(copies * (len(base) + len(ref))) {
		return "", "", false
	}
	from, err := url.Parse(base)
	if err != nil {
		return "", "", false
	}
	to := from.ResolveReference(u)
	to.Fragment, to.RawFragment = "", ""
	if !u.IsAbs() && from.Opaque != "" {
		to.Opaque = from.Opaque // as in urn:example:a, which has no path to resolve against
	}
	return to.String(), u.Fragment, true
}
