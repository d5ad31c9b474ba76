package schema

import (
	"strings"

	"ringbin/api/web/rawjson"
)

// draft is the version of JSON Schema that a document names in $schema. The validator implements draft-07. A
// document of another draft is accepted if it uses no keyword whose meaning differs from that.
type draft string

const (
	draft04   draft = "draft-04"
	draft07   draft = "draft-07" // also draft-06, and a document without $schema
	draft2019 draft = "draft 2019-09"
	draft2020 draft = "draft 2020-12"
)

var draftsByPath = map[string]draft{
	"draft-04/schema": draft04, "draft-06/schema": draft07, "draft-07/schema": draft07,
	"draft/2019-09/schema": draft2019, "draft/2020-12/schema": draft2020,
	"schema": draft2020, // the latest draft
}

// parseDraft returns the draft that the value of $schema names, or "" if it is not supported.
func parseDraft(n *node) draft {
	text, _ := n.asString()
	scheme, path, _ := strings.Cut(strings.TrimSuffix(text, "#"), "://json-schema.org/")
	if scheme != "http" && scheme != "https" {
		return ""
	}
	return draftsByPath[path]
}

func (d draft) isNewer() bool { return d == draft2019 || d == draft2020 }

// shapeOf returns the kind of value that a keyword requires.
func (d draft) shapeOf(keyword string) shape {
	switch {
	case keyword == "$defs" && d.isNewer():
		return schemaMap
	case keyword == "id" && d == draft04:
		return uriReference
	}
	return shapes[keyword]
}

// idOf returns the member that gives a schema its URL, or nil. Up to draft-07, a $ref overrides it.
func (d draft) idOf(n *node) *node {
	switch {
	case n.members["$ref"] != nil && !d.isNewer():
		return nil
	case d == draft04:
		return n.members["id"]
	}
	return n.members["$id"]
}

// newerKeywords has the keywords that were added after draft-07 and affect validation, each with its replacement in
// draft-07, if there is one.
var newerKeywords = map[string]string{
	"prefixItems": "a list in items", "dependentRequired": "dependencies", "dependentSchemas": "dependencies",
	"unevaluatedProperties": "additionalProperties", "unevaluatedItems": "additionalItems", "$anchor": "$id",
	"$dynamicRef": "$ref", "$dynamicAnchor": "$id", "$recursiveRef": "$ref", "$recursiveAnchor": "$id",
	"minContains": "", "maxContains": "", "$vocabulary": "",
}

// difference explains why a keyword of a schema can't be treated as in draft-07. It returns "" if it can.
func (d draft) difference(keyword *node) string {
	replacement, isNewer := newerKeywords[keyword.name]
	switch {
	case d == draft07: // which ignores unknown keywords, as released versions do
		return ""
	case isNewer && replacement != "":
		return keyword.name + " is not supported; use draft-07 and " + replacement
	case isNewer:
		return keyword.name + " is not supported"
	case d == draft04:
		return differenceInDraft04(keyword.name)
	}
	return d.differenceInNewerDraft(keyword)
}

func differenceInDraft04(name string) string {
	switch name {
	case "exclusiveMinimum", "exclusiveMaximum":
		return name + " is not supported in draft-04, where it is a boolean; use draft-07 and a number"
	case "const", "contains", "propertyNames", "if", "then", "else":
		return name + " does not exist in draft-04; use draft-07"
	}
	return ""
}

func (d draft) differenceInNewerDraft(keyword *node) string {
	name := keyword.name
	switch {
	case keyword.parent.members["$ref"] != nil && constrainsValues(name):
		return name + " beside $ref is not supported; move the $ref into allOf"
	case name == "dependencies", name == "additionalItems" && d == draft2020:
		return name + " does not exist in " + string(d) + "; use draft-07"
	case name == "items" && keyword.is(rawjson.TypeArray) && d == draft2020:
		return "items cannot be a list in " + string(d) + "; use draft-07"
	case name == "$id":
		id, _ := keyword.asString()
		if _, fragment, _ := strings.Cut(id, "#"); fragment != "" {
			return "$id cannot have a fragment in " + string(d) + "; use draft-07"
		}
	}
	return ""
}

// constrainsValues reports whether a keyword of draft-07, other than $ref, can make a value invalid.
func constrainsValues(keyword string) bool {
	switch keyword {
	case "$ref", "$id", "$comment", "definitions", "title", "description", "default", "examples",
		"readOnly", "writeOnly", "contentMediaType", "contentEncoding":
		return false
	}
	return shapes[keyword] != unknownKeyword
}
