package access

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// A Deny stays with the objects when a bucket returns, also under another name.

// ARNPrefix begins a resource in the text of a policy.
const ARNPrefix = "arn:aws:s3:::"

// Document is a policy as its author wrote it, with its parsed statements.
type Document struct {
	Text       []byte `cbor:"1,keyasint"`
	Statements Policy `cbor:"2,keyasint"`
}

// Denies returns the Deny statements of p.
func (p Policy) Denies() Policy {
	return slices.DeleteFunc(slices.Clone(p), func(s Statement) bool { return !s.Deny })
}

// DeniesFor returns the policy that denies in the bucket `to` what d denies in the bucket `from`, and allows nothing. It
// returns the zero value if d has no Deny.
func (d Document) DeniesFor(from, to string) (Document, error) {
	denies := d.Statements.Denies()
	if len(denies) == 0 {
		return Document{}, nil
	}

	written := StatementTexts(d.Text)
	var kept []json.RawMessage
	for i, s := range denies {
		if s.Number < 1 || s.Number > int64(len(written)) {
			return Document{}, fmt.Errorf("the policy of bucket %s has no statement %d", from, s.Number)
		}
		text, err := renameStatement(written[s.Number-1], from, to)
		if err != nil {
			return Document{}, fmt.Errorf("statement %d in the policy of bucket %s: %w", s.Number, from, err)
		}
		kept = append(kept, text)
		denies[i].Number, denies[i].Resources = int64(len(kept)), renamePatterns(s.Resources, from, to)
	}

	text, err := PolicyText(kept)
	return Document{Text: text, Statements: denies}, err
}

// PolicyText is the reverse of [StatementTexts].
func PolicyText(statements []json.RawMessage) ([]byte, error) {
	return json.Marshal(struct {
		Version   string
		Statement []json.RawMessage
	}{"2012-10-17", statements})
}

// StatementTexts returns the statements in the text of a policy, in the order of [Statement].Number. It returns nil if
// the text is not valid.
func StatementTexts(text []byte) []json.RawMessage {
	var policy struct{ Statement json.RawMessage }
	if json.Unmarshal(bytes.TrimPrefix(text, []byte("\ufeff")), &policy) != nil || policy.Statement == nil {
		return nil
	}
	return itemsOf(policy.Statement)
}

// itemsOf returns the items of an element that is an array or a single value.
func itemsOf(element json.RawMessage) (items []json.RawMessage) {
	if json.Unmarshal(element, &items) != nil {
		return []json.RawMessage{element}
	}
	return items
}

func renameStatement(text json.RawMessage, from, to string) (json.RawMessage, error) {
	if from == to {
		return text, nil
	}
	var elements map[string]json.RawMessage
	if err := json.Unmarshal(text, &elements); err != nil {
		return nil, err
	}

	var patterns []string
	for _, item := range itemsOf(elements["Resource"]) {
		var name string
		if err := json.Unmarshal(item, &name); err != nil {
			return nil, err
		}
		patterns = append(patterns, strings.TrimPrefix(name, ARNPrefix))
	}

	var names []string
	for _, pattern := range renamePatterns(patterns, from, to) {
		names = append(names, ARNPrefix+pattern)
	}
	resources, err := json.Marshal(names)
	if err != nil {
		return nil, err
	}
	elements["Resource"] = resources
	return json.Marshal(elements)
}

// renamePatterns returns the patterns that match in the bucket `to` what the given ones match in the bucket `from`.
func renamePatterns(patterns []string, from, to string) (renamed []string) {
	if from == to {
		return patterns
	}
	for _, rest := range restsAfter(patterns, from) {
		renamed = append(renamed, to+rest)
	}
	return renamed
}

// restsAfter returns the patterns for what may follow the name of a bucket: nothing for the bucket itself, or a slash and
// a key. A wildcard can match any part of the name, so one pattern can leave several.
func restsAfter(patterns []string, bucket string) []string {
	rests := patterns
	for _, c := range []byte(bucket) {
		var next []string
		for _, rest := range rests {
			if strings.HasPrefix(rest, "*") {
				rest = strings.TrimLeft(rest, "*")
				next = append(next, "*"+rest)
			}
			if rest != "" && (rest[0] == c || rest[0] == '?') {
				next = append(next, rest[1:])
			}
		}
		slices.Sort(next)
		rests = slices.Compact(next)
	}

	return slices.DeleteFunc(rests, func(rest string) bool {
		itself, objects := MayMatchIn(bucket+rest, bucket)
		return !itself && !objects
	})
}

// FirstUncovered returns the number of the first Deny that applies to the bucket `from`, unless `other` evidently
// denies as much in the bucket `to`. It returns 0 if there is none.
func (p Policy) FirstUncovered(from string, other Policy, to string) int64 {
	candidates := other.Denies()
	for i := range candidates {
		candidates[i].Resources = restsAfter(candidates[i].Resources, to)
	}

	for _, s := range p.Denies() {
		for _, rest := range restsAfter(s.Resources, from) {
			part := s
			part.Resources = []string{rest}
			if !slices.ContainsFunc(candidates, part.IsWithin) {
				return s.Number
			}
		}
	}
	return 0
}

// MayReach reports whether the policy of a credential leaves it any right in a bucket. A nil policy restricts nothing.
func (p Policy) MayReach(bucket string) bool {
	allows := func(s Statement) bool { return !s.Deny && len(restsAfter(s.Resources, bucket)) > 0 }
	return len(p) == 0 || p.OnlyDenies() || slices.ContainsFunc(p, allows)
}
