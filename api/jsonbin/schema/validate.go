package schema

import (
	"context"
	"errors"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"ringbin/api/jsonbin/pattern"
	"ringbin/api/web/rawjson"
)

// Limits on validating one record. They are needed because even a tiny schema can cause unbounded
// work. The time limit comes from the caller's context.
const (
	depthMax = 10_000 // deepest recursion, reached by schemas that refer to each other
	// stepCost is the fixed overhead of one validation step. Work is measured in bytes read, so a
	// step counts as this many bytes in addition to those it really reads.
	stepCost = 256
)

// ErrTooCostly is the error for a validation that exceeds its time or a limit.
var ErrTooCostly = errors.New("the validation is too costly")

// Mismatch describes the first value of a record that its schema refuses.
type Mismatch struct{ path, text string }

// String returns the place and the reason, such as ".user.tags[0] Should be string".
func (m *Mismatch) String() string {
	first, size := utf8.DecodeRuneInString(m.text)
	return m.path + " " + string(unicode.ToUpper(first)) + m.text[size:]
}

// Validate checks a record, which must come from rawjson.Compact. It returns the first mismatch, or nil. Parents are
// checked before children, and siblings in the order of the record. For one value, "type" is checked first, then
// "required", then the other keywords by name. The only error is ErrTooCostly, also when ctx ends.
func (s *Schema) Validate(ctx context.Context, record []byte) (*Mismatch, error) {
	c := &checker{meter: rawjson.NewMeter(ctx), text: record, schema: s, rules: map[*jsonschema.Schema]*rule{}}
	m := c.check(rawjson.Span{End: len(record)}, []*jsonschema.Schema{s.root})
	if c.exhausted {
		return nil, ErrTooCostly
	}
	return m, nil
}

// checker is the state of one validation.
type checker struct {
	meter     rawjson.Meter
	text      []byte
	schema    *Schema
	rules     map[*jsonschema.Schema]*rule
	depth     int
	exhausted bool // a limit was exceeded, so all further results are invalid
}

// step counts one step and reports whether the validation may go on.
func (c *checker) step() bool { return c.spend(stepCost) }

// spend counts the given number of bytes as processed. It returns false once the validation has
// timed out or recursed too deeply.
func (c *checker) spend(bytes int) bool {
	c.exhausted = c.exhausted || c.depth > depthMax || !c.meter.Spend(bytes)
	return !c.exhausted
}

// children yields the members or items of a JSON object or array. It stops early if the validation exceeds a limit.
func (c *checker) children(v rawjson.Span) iter.Seq[rawjson.Child] {
	return func(yield func(rawjson.Child) bool) {
		for one := range rawjson.Children(c.text, v) {
			if !c.spend(len(one.Name)+one.End-one.Start) || !yield(one) {
				return
			}
		}
	}
}

// matches reports whether a text matches a pattern of the schema.
func (c *checker) matches(compiled jsonschema.Regexp, text string) bool {
	p, ok := compiled.(*pattern.Pattern)
	matched := ok && c.step() && p.Match(text, &c.meter)
	return c.spend(0) && matched
}

// check validates a value and its children against all the schemas, and returns the first mismatch, or nil.
func (c *checker) check(v rawjson.Span, schemas []*jsonschema.Schema) *Mismatch {
	c.depth++
	defer func() { c.depth-- }()
	all := c.expand(v, schemas)
	if m := c.validateValue(v, all); m != nil {
		return m
	}
	for one := range c.children(v) {
		below := c.childSchemas(all, one)
		if len(below) == 0 {
			continue
		}
		if m := c.check(one.Span, below); m != nil {
			m.path = pathPart(one) + m.path
			return m
		}
	}
	return nil
}

func (c *checker) isValid(v rawjson.Span, s *jsonschema.Schema) bool {
	return c.check(v, []*jsonschema.Schema{s}) == nil
}

// expand returns the given schemas, plus every subschema that they apply to the value v itself
// through $ref, allOf, if/then/else or dependencies.
func (c *checker) expand(v rawjson.Span, schemas []*jsonschema.Schema) []*jsonschema.Schema {
	all := slices.Clone(schemas)
	add := func(s *jsonschema.Schema) {
		if s != nil && !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	for i := 0; i < len(all) && c.step(); i++ {
		s := all[i]
		add(s.Ref)
		for _, one := range s.AllOf {
			add(one)
		}
		if s.If != nil {
			if c.isValid(v, s.If) {
				add(s.Then)
			} else {
				add(s.Else)
			}
		}
		for _, name := range c.rule(s).dependencies {
			if one, ok := s.Dependencies[name].(*jsonschema.Schema); ok && c.has(v, name) {
				add(one)
			}
		}
	}
	return all
}

// validateValue validates a value, but not its children, against the schemas in `all`. It returns the first mismatch, or nil.
func (c *checker) validateValue(v rawjson.Span, all []*jsonschema.Schema) *Mismatch {
	var first *keyword
	text := ""
	cost := stepCost
	if !rawjson.IsContainer(c.text[v.Start]) {
		cost += v.End - v.Start // the bytes of a container are counted in c.children
	}
	for _, s := range all {
		for i, k := range c.rule(s).keywords {
			if !c.spend(cost) {
				return nil
			}
			if first != nil && !k.before(*first) {
				break
			}
			if found := k.check(c, v); found != "" {
				first, text = &c.rule(s).keywords[i], found
				break
			}
		}
	}
	if first == nil {
		return nil
	}
	return &Mismatch{text: text}
}

// childSchemas lists the schemas that apply to a given member or item of a value.
func (c *checker) childSchemas(all []*jsonschema.Schema, one rawjson.Child) []*jsonschema.Schema {
	var below []*jsonschema.Schema
	for _, s := range all {
		if one.Name == nil {
			below = append(below, forItem(s, one.Index)...)
			continue
		}
		below = append(below, c.forMember(s, rawjson.Unquote(one.Name))...)
	}
	return below
}

func forItem(s *jsonschema.Schema, index int) []*jsonschema.Schema {
	switch items := s.Items.(type) {
	case *jsonschema.Schema:
		return []*jsonschema.Schema{items}
	case []*jsonschema.Schema:
		if index < len(items) {
			return items[index : index+1]
		}
		if more, ok := s.AdditionalItems.(*jsonschema.Schema); ok {
			return []*jsonschema.Schema{more}
		}
	}
	return nil
}

func (c *checker) forMember(s *jsonschema.Schema, name string) []*jsonschema.Schema {
	var found []*jsonschema.Schema
	if one, ok := s.Properties[name]; ok {
		found = append(found, one)
	}
	for _, p := range c.rule(s).patterns {
		if c.matches(p, name) {
			found = append(found, s.PatternProperties[p])
		}
	}
	if more, ok := s.AdditionalProperties.(*jsonschema.Schema); ok && len(found) == 0 {
		found = append(found, more)
	}
	return found
}

// has reports whether a value is an object with a member of that name.
func (c *checker) has(v rawjson.Span, name string) bool {
	for one := range c.children(v) {
		if one.IsNamed(name) {
			return true
		}
	}
	return false
}

func (c *checker) value(v rawjson.Span) []byte { return c.text[v.Start:v.End] }

func (c *checker) count(v rawjson.Span) int {
	n := 0
	for range c.children(v) {
		n++
	}
	return n
}

var identifier = regexp.MustCompile(`^[A-Za-z_$][A-Za-z0-9_$]*$`)

// pathPart formats a child as one step in the path of a mismatch, such as .name or [0].
func pathPart(one rawjson.Child) string {
	if one.Name == nil {
		return "[" + strconv.Itoa(one.Index) + "]"
	}
	name := rawjson.Unquote(one.Name)
	if identifier.MatchString(name) {
		return "." + name
	}
	return "['" + strings.NewReplacer(`\`, `\\`, "'", `\'`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\f", `\f`).Replace(name) + "']"
}
