package schema

import (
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

// compileSchema compiles a schema and all its definitions, used or not. It reports whether they are valid.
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
	return len(c.waiting) == 0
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
	if !n.is(rawjson.TypeObject) && !n.is(rawjson.TypeBoolean) || !c.addID(n) {
		return false
	}
	for name, member := range n.members {
		if !c.checkKeywordValue(member, shapes[name], n.resource) {
			return false
		}
	}
	return true
}

// addID records the URL and the anchor that a schema's $id gives it. Neither may be in use.
func (c *compiler) addID(n *node) bool {
	id, _ := n.members["$id"].asString()
	if id == "" || n.members["$ref"] != nil {
		return n != c.root || c.define(anchor{n.resource, ""}, n)
	}
	url, name, ok := c.resolveURI(n.resource.url, id)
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
		return false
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
		return n.is(rawjson.TypeArray)
	case anyString:
		return n.is(rawjson.TypeString)
	case anyBoolean:
		return n.is(rawjson.TypeBoolean)
	case anyNumber:
		return n.is(rawjson.TypeNumber)
	case count:
		return isOfType(n.text, "integer") && signOf(n) >= 0
	case divisor:
		return n.is(rawjson.TypeNumber) && signOf(n) > 0 && len(n.text) <= c.divisorMax
	case uriReference:
		text, ok := n.asString()
		return ok && libraryFormats()["uri-reference"](text)
	case regularExpression:
		text, ok := n.asString()
		return ok && c.patterns[text] > 0
	case nameList:
		return n.is(rawjson.TypeArray) && len(n.asStrings()) == len(n.items) && areUnique(n.items)
	case typeList:
		return isTypeList(n)
	case enumList:
		return len(n.items) > 0 && c.spend(len(n.text)) && areUnique(n.items)
	case oneSchema:
		return c.addSchema(n, in)
	case schemaOrList:
		return c.checkKeywordValue(n, schemaList, in) || !n.is(rawjson.TypeArray) && c.addSchema(n, in)
	case schemaList:
		return len(n.items) > 0 && !slices.ContainsFunc(n.items, func(item *node) bool { return !c.addSchema(item, in) })
	case schemaMap, patternMap, dependencyMap:
		return c.addSchemaMap(n, s, in)
	}
	return true
}

func (c *compiler) addSchemaMap(n *node, s shape, in *resource) bool {
	for name, member := range n.members {
		want := oneSchema
		if s == dependencyMap && member.is(rawjson.TypeArray) {
			want = nameList
		}
		if s == patternMap && c.patterns[name] <= 0 || !c.checkKeywordValue(member, want, in) {
			return false
		}
	}
	return n.is(rawjson.TypeObject)
}

func signOf(number *node) int { return rawjson.ParseDecimal(number.text).Compare(rawjson.Decimal{}) }

func isTypeList(n *node) bool {
	known := []string{"array", "boolean", "integer", "null", "number", "object", "string"}
	names := n.asStrings()
	return len(names) == max(len(n.items), 1) && areUnique(n.items) &&
		!slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(known, name) })
}

func areUnique(values []*node) bool { return len(values) < 2 || len(digestSet(values)) == len(values) }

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
	if ref, ok := m["$ref"].asString(); ok {
		return c.linkReference(n, ref)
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
		for _, member := range m[name].asMap() {
			if !member.is(rawjson.TypeArray) {
				c.enqueue(member)
			}
		}
	}
	return true
}

func (c *compiler) linkReference(n *node, ref string) bool {
	url, fragment, ok := c.resolveURI(n.resource.url, ref)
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
	return n.ref != nil
}
