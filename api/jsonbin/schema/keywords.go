package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"ringbin/api/jsonbin/internal/pattern"
	"ringbin/api/web/rawjson"
)

// keyword is a JSON Schema keyword, such as "minimum", that constrains a value itself and not its children.
type keyword struct {
	name  string
	check func(c *checker, v rawjson.Span) string // returns the message for a mismatch, or "" if v is valid
}

// compare orders keywords as they are checked: "type", then "required", then the rest by name.
func (k keyword) compare(other keyword) int {
	rank := func(name string) int {
		if i := slices.Index([]string{"type", "required"}, name); i >= 0 {
			return i
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(k.name), rank(other.name)), cmp.Compare(k.name, other.name))
}

// rule is a schema, prepared for validation.
type rule struct {
	keywords []keyword // in the order that keyword.compare defines

	// Subschemas for the value itself.
	allOf                      []*node
	condition, then, otherwise *node
	dependencies               []namedSchema // sorted

	// Subschemas for its children.
	tuple           []*node
	otherItems      *node
	properties      map[string]*node
	patterns        []namedSchema // sorted
	otherProperties *node
}

type namedSchema struct {
	name   string
	schema *node
}

// The rules of schemas without members, which are shared because a document can have 80,000 of them.
var (
	acceptAll = &rule{}
	rejectAll = &rule{keywords: []keyword{{"false schema", func(*checker, rawjson.Span) string { return "boolean schema is false" }}}}
)

// compiledRule returns the rule of a schema, which it makes on first use.
func (n *node) compiledRule() *rule {
	if n.rule == nil {
		n.rule = newRule(n)
	}
	return n.rule
}

func newRule(n *node) *rule {
	m := n.members
	switch {
	case n.isFalse():
		return rejectAll
	case len(m) == 0:
		return acceptAll
	}
	r := &rule{condition: m["if"], then: m["then"], otherwise: m["else"]}
	if n.ref != nil {
		return r // draft-07 ignores the keywords beside $ref; released versions still apply "if"
	}
	r.allOf = m["allOf"].asList()
	r.compileGenericKeywords(m)
	r.compileForNumbers(m)
	r.compileForStrings(m)
	r.compileForArrays(m)
	r.compileForObjects(m)
	slices.SortStableFunc(r.keywords, keyword.compare)
	return r
}

func (r *rule) addKeyword(name string, check func(c *checker, v rawjson.Span) string) {
	r.keywords = append(r.keywords, keyword{name, check})
}

// addKeywordForType adds a keyword that applies only to values of one JSON type, given in `kind`. The keyword
// accepts values of all other types.
func (r *rule) addKeywordForType(kind, name string, holds func(c *checker, v rawjson.Span) bool, text string) {
	r.addKeyword(name, func(c *checker, v rawjson.Span) string {
		if rawjson.TypeOf(c.rawText(v)) != kind || holds(c, v) {
			return ""
		}
		return text
	})
}

func (r *rule) compileGenericKeywords(m map[string]*node) {
	if types := m["type"].asStrings(); types != nil {
		r.addKeyword("type", checkFromPredicate(func(c *checker, v rawjson.Span) bool {
			return slices.ContainsFunc(types, func(t string) bool { return isOfType(c.rawText(v), t) })
		}, "should be "+strings.Join(types, ",")))
	}
	if values := m["enum"].asList(); values != nil {
		r.addKeyword("enum", checkFromPredicate(enumPredicate(values), "should be equal to one of the allowed values"))
	}
	if constant := m["const"]; constant != nil {
		r.addKeyword("const", checkFromPredicate(enumPredicate([]*node{constant}), "should be equal to constant"))
	}
	if not := m["not"]; not != nil {
		r.addKeyword("not", checkFromPredicate(func(c *checker, v rawjson.Span) bool { return !c.isValid(v, not) }, "should NOT be valid"))
	}
	if schemas := m["anyOf"].asList(); schemas != nil {
		r.addKeyword("anyOf", checkFromPredicate(func(c *checker, v rawjson.Span) bool { return c.countMatchingSchemas(v, schemas, 1) > 0 }, "should match some schema in anyOf"))
	}
	if schemas := m["oneOf"].asList(); schemas != nil {
		r.addKeyword("oneOf", checkFromPredicate(func(c *checker, v rawjson.Span) bool { return c.countMatchingSchemas(v, schemas, 2) == 1 }, "should match exactly one schema in oneOf"))
	}
}

func enumPredicate(values []*node) func(c *checker, v rawjson.Span) bool {
	var allowed map[digest]bool
	return func(c *checker, v rawjson.Span) bool {
		if allowed == nil {
			c.chargeBytes(len(values[0].parent.text))
			allowed = digestSet(values)
		}
		return allowed[c.digest(v)]
	}
}

func checkFromPredicate(holds func(c *checker, v rawjson.Span) bool, text string) func(c *checker, v rawjson.Span) string {
	return func(c *checker, v rawjson.Span) string {
		if holds(c, v) {
			return ""
		}
		return text
	}
}

// countMatchingSchemas counts the schemas that accept a value, and stops at limit.
func (c *checker) countMatchingSchemas(v rawjson.Span, schemas []*node, limit int) int {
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

func (r *rule) compileForNumbers(m map[string]*node) {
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
		number := m[k.name]
		if number == nil {
			continue
		}
		limit := rawjson.ParseDecimal(number.text)
		r.addKeywordForType(rawjson.TypeNumber, k.name, func(c *checker, v rawjson.Span) bool {
			return c.chargeBytes(len(number.text)) && k.holds(rawjson.ParseDecimal(c.rawText(v)), limit)
		}, k.text+string(number.text))
	}
}

func (r *rule) compileForStrings(m map[string]*node) {
	length := func(c *checker, v rawjson.Span) int { return utf8.RuneCount(unquote(c.rawText(v))) }
	r.addSizeKeyword(rawjson.TypeString, "minLength", m["minLength"], length, "should NOT be shorter than %d characters")
	r.addSizeKeyword(rawjson.TypeString, "maxLength", m["maxLength"], length, "should NOT be longer than %d characters")
	if text, ok := m["pattern"].asString(); ok {
		r.addKeywordForType(rawjson.TypeString, "pattern", func(c *checker, v rawjson.Span) bool { return c.matchesPattern(text, rawjson.Unquote(c.rawText(v))) },
			`should match pattern "`+text+`"`)
	}
	if format, ok := m["format"].asString(); format == "regex" {
		r.addKeywordForType(rawjson.TypeString, "format", (*checker).isAllowedRegexp, `should match format "regex"`)
	} else if ok {
		r.addKeywordForType(rawjson.TypeString, "format", func(c *checker, v rawjson.Span) bool { return hasFormat(rawjson.Unquote(c.rawText(v)), format) },
			`should match format "`+format+`"`)
	}
}

// isAllowedRegexp reports whether a text is a regular expression that a schema may contain.
func (c *checker) isAllowedRegexp(v rawjson.Span) bool {
	text := rawjson.Unquote(c.rawText(v))
	if len(text) > patternMax {
		return false
	}
	source := pattern.Translate(text, "")
	if cost := source.ParseCost(); !c.chargeBytes(len(text)*stepCost+cost) || cost > workMax {
		return false
	}
	size, err := source.EstimateSize(patternsMax)
	return err == nil && size <= patternsMax
}

// addSizeKeyword adds a keyword such as minLength or maxItems, which limits a size that the function
// `measure` computes. It does nothing if bound is nil.
func (r *rule) addSizeKeyword(kind, name string, bound *node, measure func(c *checker, v rawjson.Span) int, text string) {
	if bound == nil {
		return
	}
	limit := bound.asCount()
	holds := func(c *checker, v rawjson.Span) bool { return measure(c, v) >= limit }
	if strings.HasPrefix(name, "max") {
		holds = func(c *checker, v rawjson.Span) bool { return measure(c, v) <= limit }
	}
	r.addKeywordForType(kind, name, holds, fmt.Sprintf(text, limit))
}

func (r *rule) compileForArrays(m map[string]*node) {
	const tooMany = "should NOT have more than %d items"
	r.addSizeKeyword(rawjson.TypeArray, "minItems", m["minItems"], (*checker).countChildren, "should NOT have fewer than %d items")
	r.addSizeKeyword(rawjson.TypeArray, "maxItems", m["maxItems"], (*checker).countChildren, tooMany)
	switch r.tuple = m["items"].asList(); {
	case r.tuple == nil:
		r.otherItems = m["items"]
	case m["additionalItems"].isFalse():
		r.addKeywordForType(rawjson.TypeArray, "additionalItems", func(c *checker, v rawjson.Span) bool { return c.countChildren(v) <= len(r.tuple) },
			fmt.Sprintf(tooMany, len(r.tuple)))
	default:
		r.otherItems = m["additionalItems"]
	}
	if m["uniqueItems"].isTrue() {
		r.addKeyword("uniqueItems", (*checker).findDuplicateItem)
	}
	if wanted := m["contains"]; wanted != nil {
		r.addKeywordForType(rawjson.TypeArray, "contains", func(c *checker, v rawjson.Span) bool { return c.hasMatchingItem(v, wanted) }, "should contain a valid item")
	}
}

func (c *checker) hasMatchingItem(v rawjson.Span, wanted *node) bool {
	for one := range c.children(v) {
		if c.isValid(one.Span, wanted) {
			return true
		}
	}
	return false
}

// findDuplicateItem reports the first item that equals an earlier one.
func (c *checker) findDuplicateItem(v rawjson.Span) string {
	if rawjson.TypeOf(c.rawText(v)) != rawjson.TypeArray {
		return ""
	}
	// Clearing a map takes time in proportion to the largest size that it has had.
	if c.seenMax = max(c.seenMax, len(c.seen)); c.seenMax > stepCost+v.End-v.Start {
		c.seen, c.seenMax = map[digest]int32{}, 0
	}
	clear(c.seen)
	for one := range c.children(v) {
		d := c.digest(one.Span)
		if before, ok := c.seen[d]; ok {
			return c.mismatchMessage("should NOT have duplicate items (items ## ", strconv.Itoa(int(before)), " and ", strconv.Itoa(one.Index), " are identical)")
		}
		c.seen[d] = int32(one.Index)
	}
	return ""
}

func (r *rule) compileForObjects(m map[string]*node) {
	r.addSizeKeyword(rawjson.TypeObject, "minProperties", m["minProperties"], (*checker).countChildren, "should NOT have fewer than %d properties")
	r.addSizeKeyword(rawjson.TypeObject, "maxProperties", m["maxProperties"], (*checker).countChildren, "should NOT have more than %d properties")
	if len(m["required"].asList()) > 0 {
		required := newNameSet(m["required"])
		r.addKeyword("required", func(c *checker, v rawjson.Span) string {
			if name, ok := c.firstMissingMember(v, required); ok {
				return c.mismatchMessage("should have required property '", name, "'")
			}
			return ""
		})
	}
	r.properties, r.patterns = m["properties"].asMap(), sortedMembers(m["patternProperties"])
	if m["additionalProperties"].isFalse() {
		r.addKeywordForType(rawjson.TypeObject, "additionalProperties", r.hasNoAdditionalProperties, "should NOT have additional properties")
	} else {
		r.otherProperties = m["additionalProperties"]
	}
	for _, d := range sortedMembers(m["dependencies"]) {
		if !d.schema.is(rawjson.TypeArray) {
			r.dependencies = append(r.dependencies, d)
			continue
		}
		wanted := newNameSet(d.schema)
		r.addKeyword("dependencies", func(c *checker, v rawjson.Span) string {
			if missing, ok := c.firstMissingMember(v, wanted); ok && c.hasMember(v, d.name) {
				return c.mismatchMessage("should have property ", missing, " when property ", d.name, " is present")
			}
			return ""
		})
	}
	if names := m["propertyNames"]; names != nil {
		r.addKeyword("propertyNames", func(c *checker, v rawjson.Span) string { return c.findInvalidName(v, names) })
	}
}

func sortedMembers(object *node) (all []namedSchema) {
	members := object.asMap()
	for _, name := range slices.Sorted(maps.Keys(members)) {
		all = append(all, namedSchema{name, members[name]})
	}
	return all
}

// hasNoAdditionalProperties reports whether "properties" or "patternProperties" covers each member of an object.
func (r *rule) hasNoAdditionalProperties(c *checker, v rawjson.Span) bool {
	for one := range c.children(v) {
		name := unquote(one.Name)
		if r.properties[string(name)] == nil && !slices.ContainsFunc(r.patterns, func(p namedSchema) bool { return c.matchesPattern(p.name, string(name)) }) {
			return false
		}
	}
	return true
}

// nameSet is a list of member names that an object must have.
type nameSet struct {
	names []string
	index map[string]int // into names
	found []bool         // scratch space of checker.firstMissingMember
}

func newNameSet(list *node) *nameSet {
	s := &nameSet{names: list.asStrings(), index: map[string]int{}, found: make([]bool, len(list.items))}
	for i, name := range s.names {
		s.index[name] = i
	}
	return s
}

// firstMissingMember returns the first of the names that an object does not have.
func (c *checker) firstMissingMember(v rawjson.Span, wanted *nameSet) (string, bool) {
	if rawjson.TypeOf(c.rawText(v)) != rawjson.TypeObject || !c.chargeBytes(len(wanted.names)) {
		return "", false
	}
	clear(wanted.found)
	for one := range c.children(v) {
		if i, ok := wanted.index[string(unquote(one.Name))]; ok {
			wanted.found[i] = true
		}
	}
	if i := slices.Index(wanted.found, false); i >= 0 {
		return wanted.names[i], true
	}
	return "", false
}

// findInvalidName reports the first member whose name does not match the schema `names`, the value of propertyNames.
func (c *checker) findInvalidName(v rawjson.Span, names *node) string {
	for one := range c.children(v) {
		if one.Name == nil {
			return ""
		}
		colon := one.Start - 1
		if !c.isValid(rawjson.Span{Start: colon - len(one.Name), End: colon}, names) {
			return c.mismatchMessage("property name '", rawjson.Unquote(one.Name), "' is invalid")
		}
	}
	return ""
}
