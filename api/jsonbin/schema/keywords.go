package schema

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"ringbin/api/jsonbin/pattern"
	"ringbin/api/web/rawjson"
)

// keyword is a JSON Schema keyword, such as "minimum", that constrains a value itself and not its children.
type keyword struct {
	name  string
	check func(c *checker, v rawjson.Span) string // returns the message for a mismatch, or "" if v is valid
}

// before reports whether k is checked before the other keyword. The order is "type", then
// "required", then the rest by name.
func (k keyword) before(other keyword) bool {
	rank := func(name string) int {
		if i := slices.Index([]string{"type", "required"}, name); i >= 0 {
			return i
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(k.name), rank(other.name)), cmp.Compare(k.name, other.name)) < 0
}

// rule is a compiled schema, prepared for validation.
type rule struct {
	keywords     []keyword // in the order that keyword.before defines
	dependencies []string  // sorted
	patterns     []jsonschema.Regexp
}

// rule returns the rule of a schema and caches it.
func (c *checker) rule(s *jsonschema.Schema) *rule {
	r, ok := c.rules[s]
	if !ok {
		r = &rule{}
		c.rules[s] = r
		r.read(s, c.schema.object(s))
	}
	return r
}

// read fills r with the checks of the compiled schema s. It takes numbers and type names from `object`,
// the schema's parsed JSON, because the compiled schema does not preserve how they were written.
func (r *rule) read(s *jsonschema.Schema, object map[string]any) {
	if s.Ref != nil {
		return // draft-07 ignores all keywords beside $ref
	}
	if s.Bool != nil && !*s.Bool {
		r.add("false schema", func(*checker, rawjson.Span) string { return "boolean schema is false" })
	}
	r.dependencies = slices.Sorted(maps.Keys(s.Dependencies))
	r.patterns = slices.SortedFunc(maps.Keys(s.PatternProperties), func(a, b jsonschema.Regexp) int {
		return cmp.Compare(a.String(), b.String())
	})
	r.compileForAnything(s, object)
	r.compileForNumbers(object)
	r.compileForStrings(s)
	r.compileForArrays(s)
	r.compileForObjects(s)
	slices.SortFunc(r.keywords, func(a, b keyword) int {
		if a.before(b) {
			return -1
		}
		return 1
	})
}

func (r *rule) add(name string, check func(c *checker, v rawjson.Span) string) {
	r.keywords = append(r.keywords, keyword{name, check})
}

// addFor adds a keyword that applies only to values of one JSON type, given in `kind`. The keyword
// accepts values of all other types.
func (r *rule) addFor(kind, name string, holds func(c *checker, v rawjson.Span) bool, text string) {
	r.add(name, func(c *checker, v rawjson.Span) string {
		if rawjson.TypeOf(c.value(v)) != kind || holds(c, v) {
			return ""
		}
		return text
	})
}

func (r *rule) compileForAnything(s *jsonschema.Schema, object map[string]any) {
	if s.Types != nil {
		types := namesOf(object["type"])
		r.add("type", func(c *checker, v rawjson.Span) string {
			if slices.ContainsFunc(types, func(t string) bool { return isOfType(c.value(v), t) }) {
				return ""
			}
			return "should be " + strings.Join(types, ",")
		})
	}
	if s.Enum != nil {
		allowed := map[string]bool{}
		for _, one := range s.Enum.Values {
			allowed[canonicalOf(one)] = true
		}
		r.add("enum", ifNot(func(c *checker, v rawjson.Span) bool { return allowed[c.canonical(v)] }, "should be equal to one of the allowed values"))
	}
	if s.Const != nil {
		constant := canonicalOf(*s.Const)
		r.add("const", ifNot(func(c *checker, v rawjson.Span) bool { return c.canonical(v) == constant }, "should be equal to constant"))
	}
	if s.Not != nil {
		r.add("not", ifNot(func(c *checker, v rawjson.Span) bool { return !c.isValid(v, s.Not) }, "should NOT be valid"))
	}
	if s.AnyOf != nil {
		r.add("anyOf", ifNot(func(c *checker, v rawjson.Span) bool { return c.countValid(v, s.AnyOf, 1) > 0 }, "should match some schema in anyOf"))
	}
	if s.OneOf != nil {
		r.add("oneOf", ifNot(func(c *checker, v rawjson.Span) bool { return c.countValid(v, s.OneOf, 2) == 1 }, "should match exactly one schema in oneOf"))
	}
}

func ifNot(holds func(c *checker, v rawjson.Span) bool, text string) func(c *checker, v rawjson.Span) string {
	return func(c *checker, v rawjson.Span) string {
		if holds(c, v) {
			return ""
		}
		return text
	}
}

// countValid counts the schemas that accept a value, and stops at limit.
func (c *checker) countValid(v rawjson.Span, schemas []*jsonschema.Schema, limit int) int {
	n := 0
	for _, s := range schemas {
		if n < limit && c.isValid(v, s) {
			n++
		}
	}
	return n
}

func isOfType(value []byte, name string) bool {
	kind := rawjson.TypeOf(value)
	return kind == name || name == "integer" && kind == rawjson.TypeNumber && rawjson.ParseDecimal(value).IsInteger()
}

// namesOf returns the value of a keyword such as "type", which may be one string or a list of strings, as a slice.
func namesOf(v any) []string {
	switch v := v.(type) {
	case string:
		return []string{v}
	case []any:
		var names []string
		for _, one := range v {
			if name, ok := one.(string); ok {
				names = append(names, name)
			}
		}
		return names
	}
	return nil
}

func (r *rule) compileForNumbers(object map[string]any) {
	for _, k := range []struct {
		name, text string
		holds      func(value, limit rawjson.Decimal) bool
	}{
		{"minimum", "should be >= ", func(value, limit rawjson.Decimal) bool { return value.Compare(limit) >= 0 }},
		{"maximum", "should be <= ", func(value, limit rawjson.Decimal) bool { return value.Compare(limit) <= 0 }},
		{"exclusiveMinimum", "should be > ", func(value, limit rawjson.Decimal) bool { return value.Compare(limit) > 0 }},
		{"exclusiveMaximum", "should be < ", func(value, limit rawjson.Decimal) bool { return value.Compare(limit) < 0 }},
		{"multipleOf", "should be multiple of ", rawjson.Decimal.IsMultipleOf},
	} {
		number, ok := object[k.name].(json.Number)
		if !ok {
			continue
		}
		limit := rawjson.ParseDecimal([]byte(number))
		r.addFor(rawjson.TypeNumber, k.name, func(c *checker, v rawjson.Span) bool {
			return c.spend(len(number)) && k.holds(rawjson.ParseDecimal(c.value(v)), limit)
		}, k.text+number.String())
	}
}

func (r *rule) compileForStrings(s *jsonschema.Schema) {
	length := func(c *checker, v rawjson.Span) int { return utf8.RuneCountInString(rawjson.Unquote(c.value(v))) }
	r.addBound(rawjson.TypeString, "minLength", s.MinLength, length, "should NOT be shorter than %d characters")
	r.addBound(rawjson.TypeString, "maxLength", s.MaxLength, length, "should NOT be longer than %d characters")
	if s.Pattern != nil {
		r.addFor(rawjson.TypeString, "pattern", func(c *checker, v rawjson.Span) bool { return c.matches(s.Pattern, rawjson.Unquote(c.value(v))) },
			`should match pattern "`+s.Pattern.String()+`"`)
	}
	if s.Format != nil {
		holds := func(c *checker, v rawjson.Span) bool { return s.Format.Validate(rawjson.Unquote(c.value(v))) == nil }
		if s.Format.Name == "regex" {
			holds = (*checker).isPattern // the library's own check would compile the regexp without a cost limit
		}
		r.addFor(rawjson.TypeString, "format", holds, `should match format "`+s.Format.Name+`"`)
	}
}

// isPattern reports whether a text is a regular expression that a schema may contain.
func (c *checker) isPattern(v rawjson.Span) bool {
	text := rawjson.Unquote(c.value(v))
	if len(text) > patternMax || !c.spend(len(text)*stepCost) {
		return false
	}
	size, err := pattern.Size(text)
	return err == nil && size <= patternsMax
}

// addBound adds a keyword such as minLength or maxItems, which limits a size that the function
// `measure` computes. It does nothing if limit is nil.
func (r *rule) addBound(kind, name string, limit *int, measure func(c *checker, v rawjson.Span) int, text string) {
	if limit == nil {
		return
	}
	holds := func(c *checker, v rawjson.Span) bool { return measure(c, v) >= *limit }
	if strings.HasPrefix(name, "max") {
		holds = func(c *checker, v rawjson.Span) bool { return measure(c, v) <= *limit }
	}
	r.addFor(kind, name, holds, fmt.Sprintf(text, *limit))
}

func (r *rule) compileForArrays(s *jsonschema.Schema) {
	r.addBound(rawjson.TypeArray, "minItems", s.MinItems, (*checker).count, "should NOT have fewer than %d items")
	r.addBound(rawjson.TypeArray, "maxItems", s.MaxItems, (*checker).count, "should NOT have more than %d items")
	if items, ok := s.Items.([]*jsonschema.Schema); ok && s.AdditionalItems == false {
		maximum := len(items)
		r.addBound(rawjson.TypeArray, "maxItems", &maximum, (*checker).count, "should NOT have more than %d items")
		r.keywords[len(r.keywords)-1].name = "additionalItems"
	}
	if s.UniqueItems {
		r.add("uniqueItems", (*checker).duplicates)
	}
	if s.Contains != nil {
		r.addFor(rawjson.TypeArray, "contains", func(c *checker, v rawjson.Span) bool {
			for one := range c.children(v) {
				if c.isValid(one.Span, s.Contains) {
					return true
				}
			}
			return false
		}, "should contain a valid item")
	}
}

// duplicates reports the first item that equals an earlier one.
func (c *checker) duplicates(v rawjson.Span) string {
	if rawjson.TypeOf(c.value(v)) != rawjson.TypeArray {
		return ""
	}
	seen := map[string]int{}
	for one := range c.children(v) {
		if !c.step() {
			return ""
		}
		text := c.canonical(one.Span)
		if before, ok := seen[text]; ok {
			return fmt.Sprintf("should NOT have duplicate items (items ## %d and %d are identical)", before, one.Index)
		}
		seen[text] = one.Index
	}
	return ""
}

func (r *rule) compileForObjects(s *jsonschema.Schema) {
	r.addBound(rawjson.TypeObject, "minProperties", s.MinProperties, (*checker).count, "should NOT have fewer than %d properties")
	r.addBound(rawjson.TypeObject, "maxProperties", s.MaxProperties, (*checker).count, "should NOT have more than %d properties")
	if len(s.Required) > 0 {
		r.add("required", func(c *checker, v rawjson.Span) string {
			if name, ok := c.missing(v, s.Required); ok {
				return "should have required property '" + name + "'"
			}
			return ""
		})
	}
	if s.AdditionalProperties == false {
		r.addFor(rawjson.TypeObject, "additionalProperties", func(c *checker, v rawjson.Span) bool {
			for one := range c.children(v) {
				if len(c.forMember(s, rawjson.Unquote(one.Name))) == 0 {
					return false
				}
			}
			return true
		}, "should NOT have additional properties")
	}
	for _, name := range r.dependencies {
		if wanted, ok := s.Dependencies[name].([]string); ok {
			r.add("dependencies", func(c *checker, v rawjson.Span) string {
				if missing, ok := c.missing(v, wanted); ok && c.has(v, name) {
					return "should have property " + missing + " when property " + name + " is present"
				}
				return ""
			})
		}
	}
	if s.PropertyNames != nil {
		r.add("propertyNames", func(c *checker, v rawjson.Span) string { return c.badName(v, s.PropertyNames) })
	}
}

// missing returns the first of the names that an object does not have.
func (c *checker) missing(v rawjson.Span, names []string) (string, bool) {
	if rawjson.TypeOf(c.value(v)) != rawjson.TypeObject {
		return "", false
	}
	there := map[string]bool{}
	for one := range c.children(v) {
		there[rawjson.Unquote(one.Name)] = true
	}
	for _, name := range names {
		if !there[name] {
			return name, true
		}
	}
	return "", false
}

// badName reports the first member whose name does not match the schema `names`, the value of propertyNames.
func (c *checker) badName(v rawjson.Span, names *jsonschema.Schema) string {
	for one := range c.children(v) {
		if one.Name == nil {
			return ""
		}
		colon := one.Start - 1
		if !c.isValid(rawjson.Span{Start: colon - len(one.Name), End: colon}, names) {
			return "property name '" + rawjson.Unquote(one.Name) + "' is invalid"
		}
	}
	return ""
}

// canonical returns a key that is equal for equal JSON values, however they are spelled. For an
// object or array the key is a hash, so that its size does not grow with the nesting.
func (c *checker) canonical(v rawjson.Span) string {
	switch value := c.value(v); rawjson.TypeOf(value) {
	case rawjson.TypeNumber:
		return rawjson.ParseDecimal(value).String()
	case rawjson.TypeString:
		return `"` + rawjson.Unquote(value)
	case rawjson.TypeArray:
		h := sha256.New()
		for one := range c.children(v) {
			writePart(h, c.canonical(one.Span))
		}
		return string(h.Sum([]byte{'['}))
	case rawjson.TypeObject:
		members := map[string]string{}
		for one := range c.children(v) {
			members[rawjson.Unquote(one.Name)] = c.canonical(one.Span)
		}
		h := sha256.New()
		for _, name := range slices.Sorted(maps.Keys(members)) {
			writePart(h, name)
			writePart(h, members[name])
		}
		return string(h.Sum([]byte{'{'}))
	default:
		return string(value)
	}
}

func writePart(h hash.Hash, part string) {
	var size [8]byte
	binary.BigEndian.PutUint64(size[:], uint64(len(part)))
	_, _ = h.Write(size[:]) // never fails
	_, _ = io.WriteString(h, part)
}

func canonicalOf(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic("schema: parsed JSON can't be written: " + err.Error())
	}
	c := &checker{text: text} // a part of a schema is small enough to need no time limit
	return c.canonical(rawjson.Span{End: len(text)})
}
