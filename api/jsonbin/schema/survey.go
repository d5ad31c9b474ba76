package schema

import (
	"net/url"
	"strings"

	"ringbin/api/jsonbin/pattern"
	"ringbin/api/web/rawjson"
)

// baseURL is the base of references in a schema without $id.
const baseURL = "schema-doc://ringbin/schema"

// survey checks what applies to a whole document, including unknown keywords, which the compiler
// skips: its drafts, the size of its patterns, and that no reference points outside it.
type survey struct {
	*budget

	resources   map[string]bool // URLs of the schema and its parts, without fragment
	references  []string        // URLs that the schema refers to, without fragment
	definitions []*node
	patterns    map[string]int // the size of each pattern; -1 if it is malformed
	patternSize int            // of all patterns together
	wrong       bool
}

func surveySchema(root *node, b *budget) (*survey, error) {
	s := &survey{budget: b, resources: map[string]bool{baseURL: true}, patterns: map[string]int{}}
	s.walkPatterns(root)
	s.walkSchema(root, baseURL)
	if s.wrong {
		return nil, ErrInvalid
	}
	for _, r := range s.references {
		if !s.resources[r] {
			return nil, ErrRemoteRef
		}
	}
	return s, nil
}

// walkPatterns measures the patterns anywhere in a document, because a $ref can make a schema of any value.
func (s *survey) walkPatterns(n *node) {
	if text, ok := n.members["pattern"].asString(); ok {
		s.addPattern(text)
	}
	for text := range n.members["patternProperties"].asMap() {
		s.addPattern(text)
	}
	for _, item := range n.items {
		s.walkPatterns(item)
	}
	for _, member := range n.members {
		s.walkPatterns(member)
	}
}

// addPattern counts a pattern against the limits. A malformed one has no size. The compiler rejects it
// later, unless it is mere data, as in an enum.
func (s *survey) addPattern(text string) {
	size, known := s.patterns[text]
	if !known {
		if s.wrong = s.wrong || len(text) > s.patternMax || !s.spend(pattern.ParseCost(text)); s.wrong {
			return
		}
		var err error
		if size, err = pattern.EstimateSize(text); err != nil {
			size = -1
		}
		s.patterns[text] = size
	}
	s.patternSize += max(size, 0)
	s.wrong = s.wrong || s.patternSize > patternsMax
}

// walkSchema walks a schema, or a list of them, and records the ids, references and definitions in it.
func (s *survey) walkSchema(n *node, base string) {
	for _, item := range n.items {
		s.walkSchema(item, base)
	}
	if draft := n.members["$schema"]; draft != nil && !isKnownDraft(draft) {
		s.wrong = true
	}
	base = s.recordIDAndRef(n, base)
	for name, member := range n.members {
		switch shape := shapes[name]; {
		case shape == anyValue, shape == anyList, shape == enumList:
		case member.is(rawjson.TypeObject) && (shape == schemaMap || shape == patternMap || shape == dependencyMap):
			for _, one := range member.members {
				if name == "definitions" {
					s.definitions = append(s.definitions, one)
				}
				s.walkSchema(one, base)
			}
		default:
			s.walkSchema(member, base)
		}
	}
}

// isKnownDraft reports whether the value of $schema names draft-06 or draft-07.
func isKnownDraft(n *node) bool {
	text, _ := n.asString()
	scheme, rest, _ := strings.Cut(strings.TrimSuffix(text, "#"), ":")
	return (scheme == "http" || scheme == "https") && (rest == "//json-schema.org/draft-07/schema" || rest == "//json-schema.org/draft-06/schema")
}

// recordIDAndRef records the $id and the $ref of a schema. It returns the base URL for references inside
// the schema. If the schema has a $ref, its $id is ignored.
func (s *survey) recordIDAndRef(n *node, base string) string {
	if ref, ok := n.members["$ref"].asString(); ok {
		target, _, ok := s.resolveURI(base, ref)
		if s.wrong = s.wrong || !ok; target != "" {
			s.references = append(s.references, target)
		}
		return base
	}
	if id, ok := n.members["$id"].asString(); ok {
		target, _, ok := s.resolveURI(base, id)
		if s.wrong = s.wrong || !ok; target != "" {
			s.resources[target] = true
			return target
		}
	}
	return base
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
