package schema

import (
	"fmt"
	"slices"
	"strings"

	"ringbin/api/web/rawjson"
)

// shape is the kind of value that the meta-schema of draft-07 requires for a keyword.
type shape uint8

const (
	unknownKeyword shape = iota
	anyValue
	anyList
	anyString
	anyBoolean
	anyNumber
	count
	divisor
	uriReference
	regularExpression
	nameList
	typeList
	enumList
	oneSchema
	schemaList
	schemaOrList
	schemaMap
	patternMap
	dependencyMap
)

var shapes = map[string]shape{
	"const": anyValue, "default": anyValue, "examples": anyList, "enum": enumList, "type": typeList, "required": nameList,
	"$id": uriReference, "$ref": uriReference, "pattern": regularExpression, "multipleOf": divisor,
	"$comment": anyString, "title": anyString, "description": anyString, "format": anyString,
	"contentMediaType": anyString, "contentEncoding": anyString,
	"readOnly": anyBoolean, "writeOnly": anyBoolean, "uniqueItems": anyBoolean,
	"minimum": anyNumber, "maximum": anyNumber, "exclusiveMinimum": anyNumber, "exclusiveMaximum": anyNumber,
	"minLength": count, "maxLength": count, "minItems": count, "maxItems": count, "minProperties": count, "maxProperties": count,
	"additionalItems": oneSchema, "additionalProperties": oneSchema, "contains": oneSchema, "propertyNames": oneSchema,
	"if": oneSchema, "then": oneSchema, "else": oneSchema, "not": oneSchema,
	"allOf": schemaList, "anyOf": schemaList, "oneOf": schemaList, "items": schemaOrList,
	"definitions": schemaMap, "properties": schemaMap, "patternProperties": patternMap, "dependencies": dependencyMap,
}

// resource is the root schema, or a subschema with a URL of its own.
type resource struct{ url string }

// anchor names a schema by a fragment such as #item. The empty name stands for the resource's root.
type anchor struct {
	resource *resource
	name     string
}

// compiler checks the schemas of a document against draft-07, and resolves their references. It visits each value once.
type compiler struct {
	*survey

	root    *node
	byURL   map[string]*resource
	anchors map[anchor]*node
	// waiting has the schemas whose $ref names an anchor that is unknown so far. It may be below an unknown keyword,
	// such as $defs, and then it becomes known only when another $ref leads there.
	waiting map[anchor][]*node
	queue   []*node // schemas to link
}

// compileSchema compiles a schema and all its definitions, used or not. It reports whether they are valid,
// and otherwise sets s.err.
func compileSchema(root *node, s *survey) bool {
	c := &compiler{survey: s, root: root, byURL: map[string]*resource{}, anchors: map[anchor]*node{}, waiting: map[anchor][]*node{}}
	if !c.addSchema(root, c.resourceAt(baseURL)) {
		return false
	}
	c.enqueue(root)
	c.enqueue(s.definitions...)
	for i := 0; i < len(c.queue); i++ {
		if !c.link(c.queue[i]) {
			return false
		}
	}
	if i := slices.IndexFunc(c.queue, func(n *node) bool { return n.ref == nil && n.members["$ref"] != nil }); i >= 0 {
		return c.refuseTarget(c.queue[i]) // it still waits for its anchor
	}
	return true
}

func (c *compiler) refuseTarget(n *node) bool {
	ref := n.members["$ref"]
	return c.refuse(ref, "the target "+ref.excerpt()+" does not exist")
}

func (c *compiler) resourceAt(url string) *resource {
	if c.byURL[url] == nil {
		c.byURL[url] = &resource{url}
	}
	return c.byURL[url]
}

// addSchema checks a schema and its subschemas, and records their ids. `in` is the resource that contains it.
func (c *compiler) addSchema(n *node, in *resource) bool {
	if n.resource != nil {
		return true
	}
	n.resource = in
	if !c.require(n.is(rawjson.TypeObject) || n.is(rawjson.TypeBoolean), n, "must be a schema, which is an object or a boolean") || !c.addID(n) {
		return false
	}
	for member := range n.orderedMembers {
		difference := c.draft.difference(member)
		if !c.require(difference == "", member, difference) || !c.checkKeywordValue(member, c.draft.shapeOf(member.name), n.resource) {
			return false
		}
	}
	return true
}

// addID records the URL and the anchor that a schema's $id gives it. Neither may be in use.
func (c *compiler) addID(n *node) bool {
	url, name, ok := c.resolveValue(n.resource.url, c.draft.idOf(n))
	if url != "" {
		n.resource = c.resourceAt(url)
	}
	if url != "" || n == c.root {
		ok = ok && c.define(anchor{n.resource, ""}, n)
	}
	return ok && (name == "" || name[0] == '/' || c.define(anchor{n.resource, name}, n))
}

func (c *compiler) define(a anchor, n *node) bool {
	if c.anchors[a] != nil {
		return c.refuse(c.draft.idOf(n), "another schema in the document has the same id")
	}
	c.anchors[a] = n
	c.queue = append(c.queue, c.waiting[a]...)
	delete(c.waiting, a)
	return true
}

// checkKeywordValue checks the value of a keyword, and adds the subschemas in it.
func (c *compiler) checkKeywordValue(n *node, s shape, in *resource) bool {
	switch s {
	case unknownKeyword, anyValue:
	case anyList:
		return c.require(n.is(rawjson.TypeArray), n, "must be a list")
	case anyString:
		return c.require(n.is(rawjson.TypeString), n, "must be a string")
	case anyBoolean:
		return c.require(n.is(rawjson.TypeBoolean), n, "must be true or false")
	case anyNumber:
		return c.require(n.is(rawjson.TypeNumber), n, "must be a number")
	case count:
		return c.require(isOfType(n.text, "integer") && signOf(n) >= 0, n, "must be an integer of at least 0")
	case divisor:
		return c.checkDivisor(n)
	case uriReference:
		text, ok := n.asString()
		return c.require(ok && libraryFormats()["uri-reference"](text), n, needsURI)
	case regularExpression:
		text, ok := n.asString()
		return c.require(ok, n, "must be a string") && c.checkPattern(text, n)
	case nameList:
		return c.require(n.is(rawjson.TypeArray) && len(n.asStrings()) == len(n.items), n, "must be a list of property names") && c.checkUnique(n)
	case typeList:
		return c.checkTypes(n)
	case enumList:
		return c.require(len(n.items) > 0, n, "must be a list of at least one value") && c.require(c.spend(len(n.text)), n, tooCostly) && c.checkUnique(n)
	case oneSchema:
		return c.addSchema(n, in)
	case schemaOrList, schemaList:
		return c.addSchemaList(n, s, in)
	case schemaMap, patternMap, dependencyMap:
		return c.addSchemaMap(n, s, in)
	}
	return true
}

func (c *compiler) addSchemaList(n *node, s shape, in *resource) bool {
	if s == schemaOrList && !n.is(rawjson.TypeArray) {
		return c.addSchema(n, in)
	}
	return c.require(len(n.items) > 0, n, "must be a list of at least one schema") &&
		!slices.ContainsFunc(n.items, func(item *node) bool { return !c.addSchema(item, in) })
}

func (c *compiler) addSchemaMap(n *node, s shape, in *resource) bool {
	for member := range n.orderedMembers {
		want := oneSchema
		if s == dependencyMap && member.is(rawjson.TypeArray) {
			want = nameList
		}
		if s == patternMap && !c.checkPattern(member.name, member) || !c.checkKeywordValue(member, want, in) {
			return false
		}
	}
	return c.require(n.is(rawjson.TypeObject), n, "must be an object")
}

func (c *compiler) checkPattern(text string, at *node) bool {
	err := c.patterns[text].err
	return err == nil || c.refuse(at, err.Error())
}

func (c *compiler) checkDivisor(n *node) bool {
	return c.require(n.is(rawjson.TypeNumber) && signOf(n) > 0, n, "must be a number above 0") &&
		(len(n.text) <= c.divisorMax || c.refuse(n, fmt.Sprintf("can have at most %d characters", c.divisorMax)))
}

func signOf(number *node) int { return rawjson.ParseDecimal(number.text).Compare(rawjson.Decimal{}) }

var typeNames = []string{"array", "boolean", "integer", "null", "number", "object", "string"}

func (c *compiler) checkTypes(n *node) bool {
	types := n.items
	if len(types) == 0 {
		types = []*node{n}
	}
	for _, one := range types {
		if name, _ := one.asString(); !slices.Contains(typeNames, name) {
			return c.refuse(one, one.excerpt()+" is not a type; use one of "+strings.Join(typeNames, ", "))
		}
	}
	return c.checkUnique(n)
}

func (c *compiler) checkUnique(list *node) bool {
	return c.require(len(list.items) < 2 || len(digestSet(list.items)) == len(list.items), list, "must not have duplicates")
}

// enqueue schedules the schemas that are present for linking, each of them once.
func (c *compiler) enqueue(schemas ...*node) {
	for _, n := range schemas {
		if n != nil && !n.linked {
			n.linked = true
			c.queue = append(c.queue, n)
		}
	}
}

// link resolves the $ref of a schema, and enqueues the schemas that it applies. A $ref in a schema that is never
// applied, such as "then" without "if", needs no target.
func (c *compiler) link(n *node) bool {
	if n.resource == nil { // only a $ref or an unknown keyword leads here
		outer := n.parent
		for outer.resource == nil {
			outer = outer.parent
		}
		if !c.addSchema(n, outer.resource) {
			return false
		}
	}
	m := n.members
	c.enqueue(c.anchors[anchor{n.resource, ""}], m["contains"], m["propertyNames"], m["if"])
	if m["if"] != nil && !m["if"].isFalse() {
		c.enqueue(m["then"])
	}
	if m["if"] != nil && !m["if"].isTrue() {
		c.enqueue(m["else"])
	}
	if m["$ref"] != nil {
		return c.linkReference(n)
	}
	c.enqueue(m["not"], m["additionalProperties"])
	for _, name := range []string{"allOf", "anyOf", "oneOf", "items"} {
		c.enqueue(m[name].asList()...)
	}
	if m["items"].is(rawjson.TypeArray) {
		c.enqueue(m["additionalItems"])
	} else {
		c.enqueue(m["items"])
	}
	for _, name := range []string{"properties", "patternProperties", "dependencies"} {
		for member := range m[name].orderedMembers {
			if !member.is(rawjson.TypeArray) {
				c.enqueue(member)
			}
		}
	}
	return true
}

func (c *compiler) linkReference(n *node) bool {
	url, fragment, ok := c.resolveValue(n.resource.url, n.members["$ref"])
	if !ok {
		return false
	}
	a, pointer := anchor{n.resource, fragment}, ""
	if strings.HasPrefix(fragment, "/") {
		a.name, pointer = "", fragment
	}
	if url == baseURL {
		a.resource = c.root.resource
	} else if url != "" {
		a.resource = c.resourceAt(url)
	}
	if n.ref = c.anchors[a]; n.ref == nil {
		c.waiting[a] = append(c.waiting[a], n)
		return true
	}
	if pointer != "" {
		n.ref = n.ref.resolvePointer(pointer)
	}
	c.enqueue(n.ref)
	return n.ref != nil || c.refuseTarget(n)
}
