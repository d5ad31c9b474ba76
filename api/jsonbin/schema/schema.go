// Package schema compiles draft-07 JSON Schemas and validates records against
// them. It reports the first mismatch in the order of the record, compares
// numbers exactly, loads nothing from elsewhere, and limits what a schema may
// cost. The package hides the compiler and the keywords.
package schema

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"ringbin/api/jsonbin/pattern"
	"ringbin/api/web/rawjson"
)

const (
	// baseURL is the base of references in a schema without $id.
	baseURL = "schema-doc://ringbin/schema"
	// exponentDigitsMax limits exponents in a schema, because the compiler expands a number with an
	// exponent into all its digits.
	exponentDigitsMax = 3
	// patternsMax limits the size of all patterns of a schema together, as
	// [pattern.Size] estimates it.
	patternsMax = 1 << 18
	// patternMax limits the length of one pattern in bytes, since even estimating a pattern's compiled
	// size costs memory.
	patternMax = 4 << 10
)

// Errors of Check and Compile.
var (
	ErrInvalid   = errors.New("not a schema of draft-07, or one that is too costly")
	ErrRemoteRef = errors.New("a $ref leaves the schema")
)

// Schema is a compiled JSON Schema. The jsonschema library only compiles it: it checks it against draft-07 and
// resolves its references. Records are validated by this package's own code, not by the library's validator.
type Schema struct {
	root *jsonschema.Schema
	doc  any // the parsed text
}

// Check vets a schema before it is stored. It returns an error if the schema is invalid or too
// costly to use. The text must be the output of rawjson.Compact.
func Check(text []byte) error {
	_, err := build(text, patternMax)
	return err
}

// Compile compiles a stored schema. It accepts patterns of any length, because the first version of
// ringbin stored schemas without a limit on that length.
func Compile(text []byte) (*Schema, error) { return build(text, math.MaxInt) }

// build compiles a schema. It returns ErrInvalid if a regular expression in it is longer than lengthMax bytes.
func build(text []byte, lengthMax int) (*Schema, error) {
	if text[0] != '{' || hasHugeNumber(text) {
		return nil, ErrInvalid
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, invalid(err)
	}
	if !patternsFit(patternsOf(doc), lengthMax) {
		return nil, ErrInvalid
	}
	s := &survey{resources: map[string]bool{baseURL: true}}
	s.walkSchema(doc, mustParse(baseURL), "")
	switch {
	case s.wrong:
		return nil, ErrInvalid
	case s.leaves():
		return nil, ErrRemoteRef
	}
	root, err := s.compile(doc)
	if err != nil {
		return nil, err
	}
	return &Schema{root: root, doc: doc}, nil
}

func invalid(err error) error { return fmt.Errorf("%w: %w", ErrInvalid, err) }

// compile compiles the schema and all its definitions, used or not.
func (s *survey) compile(doc any) (*jsonschema.Schema, error) {
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	c.UseLoader(noLoader{})
	c.UseRegexpEngine(func(text string) (jsonschema.Regexp, error) { return pattern.Compile(text, patternsMax) })
	for _, name := range formatsIgnored {
		c.RegisterFormat(&jsonschema.Format{Name: name, Validate: func(any) error { return nil }})
	}
	if err := c.AddResource(baseURL, doc); err != nil {
		return nil, invalid(err)
	}
	root, err := c.Compile(baseURL)
	for _, pointer := range s.definitions {
		if err != nil {
			break
		}
		_, err = c.Compile(baseURL + "#" + pointer)
	}
	switch {
	case errors.Is(err, ErrRemoteRef):
		return nil, err
	case err != nil:
		return nil, invalid(err)
	}
	return root, nil
}

// formatsIgnored are formats that the library would check. We accept their values unchecked.
var formatsIgnored = []string{
	"relative-json-pointer", "duration", "period", "iri", "uri-reference", "iri-reference", "uri-template", "semver",
}

// noLoader refuses to load anything, whether from a file or the network.
type noLoader struct{}

func (noLoader) Load(string) (any, error) { return nil, ErrRemoteRef }

// survey reads a schema before the compiler does. It finds references that point outside the schema.
// It also deletes each $schema keyword, because the compiler would try to load the URL in it.
type survey struct {
	resources   map[string]bool // URLs of the schema and its parts, without fragment
	references  []string        // URLs that the schema refers to, without fragment
	definitions []string        // JSON pointers to all definitions, escaped for a URL
	wrong       bool
}

// JSON Schema keywords whose value maps names to subschemas, and keywords whose value is plain data, not a schema.
var (
	holdsSchemas = map[string]bool{"properties": true, "patternProperties": true, "definitions": true, "dependencies": true}
	holdsData    = map[string]bool{"enum": true, "const": true, "default": true, "examples": true}
)

// walkSchema walks a schema, or a list of them, and records the ids, references and definitions in it.
func (s *survey) walkSchema(v any, base *url.URL, pointer string) {
	switch v := v.(type) {
	case []any:
		for i, item := range v {
			s.walkSchema(item, base, pointer+"/"+strconv.Itoa(i))
		}
	case map[string]any:
		s.checkDraft(v)
		base = s.recordNames(v, base)
		for name, member := range v {
			at := pointer + "/" + pointerToken(name)
			under, isObject := member.(map[string]any)
			switch {
			case holdsData[name]:
			case holdsSchemas[name] && isObject:
				for key, one := range under {
					below := at + "/" + pointerToken(key)
					if name == "definitions" {
						s.definitions = append(s.definitions, below)
					}
					s.walkSchema(one, base, below)
				}
			default:
				s.walkSchema(member, base, at)
			}
		}
	}
}

// checkDraft deletes $schema if it names draft-06 or draft-07. Any other value makes the schema invalid.
func (s *survey) checkDraft(v map[string]any) {
	named, ok := v["$schema"]
	if !ok {
		return
	}
	text, _ := named.(string)
	text = strings.TrimSuffix(text, "#")
	for _, known := range []string{"//json-schema.org/draft-07/schema", "//json-schema.org/draft-06/schema"} {
		if text == "http:"+known || text == "https:"+known {
			delete(v, "$schema")
			return
		}
	}
	s.wrong = true
}

// recordNames records the $id and the $ref of a schema. It returns the base URL for references inside
// the schema. If the schema has a $ref, its $id is ignored.
func (s *survey) recordNames(v map[string]any, base *url.URL) *url.URL {
	if ref, ok := v["$ref"].(string); ok {
		u, err := base.Parse(ref)
		if err != nil {
			s.wrong = true
			return base
		}
		s.references = append(s.references, withoutFragment(u))
		return base
	}
	if id, ok := v["$id"].(string); ok {
		u, err := base.Parse(id)
		if err != nil {
			s.wrong = true
			return base
		}
		s.resources[withoutFragment(u)] = true
		return u
	}
	return base
}

// leaves reports whether a reference points outside the schema.
func (s *survey) leaves() bool {
	for _, r := range s.references {
		if !s.resources[r] {
			return true
		}
	}
	return false
}

func withoutFragment(u *url.URL) string {
	bare := *u
	bare.Fragment, bare.RawFragment = "", ""
	return bare.String()
}

func mustParse(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil {
		panic(err)
	}
	return u
}

// pointerToken escapes a name for a JSON pointer in a URL.
func pointerToken(name string) string {
	return url.PathEscape(strings.NewReplacer("~", "~0", "/", "~1").Replace(name))
}

// hasHugeNumber reports whether an exponent has more digits than exponentDigitsMax.
func hasHugeNumber(text []byte) bool {
	for at := 0; at < len(text); at++ {
		switch c := text[at]; {
		case c == '"':
			at = rawjson.End(text, at) - 1
		case c >= '0' && c <= '9':
			number := text[at:rawjson.End(text, at)]
			at += len(number) - 1
			e := bytes.IndexAny(number, "eE")
			if e >= 0 && len(bytes.TrimLeft(number[e+1:], "+-0")) > exponentDigitsMax {
				return true
			}
		}
	}
	return false
}

// patternsOf lists the patterns anywhere in a document.
func patternsOf(v any) []string {
	var all []string
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			all = append(all, patternsOf(item)...)
		}
	case map[string]any:
		for name, member := range v {
			all = append(all, patternsOf(member)...)
			if under, ok := member.(map[string]any); ok && name == "patternProperties" {
				all = slices.AppendSeq(all, maps.Keys(under))
			}
			if text, ok := member.(string); ok && name == "pattern" {
				all = append(all, text)
			}
		}
	}
	return all
}

// patternsFit reports whether a schema's regular expressions are within the limits on length and
// total compiled size. Malformed ones add nothing to the total. The schema compiler rejects them
// later, unless they are mere data, as in an enum.
func patternsFit(all []string, lengthMax int) bool {
	total := 0
	for _, text := range all {
		if len(text) > lengthMax {
			return false
		}
		if size, err := pattern.Size(text); err == nil {
			total += size
		}
		if total > patternsMax {
			return false
		}
	}
	return true
}

// object returns the JSON object from which the subschema `of` was compiled. It returns nil for the
// boolean schemas true and false.
func (s *Schema) object(of *jsonschema.Schema) map[string]any {
	_, pointer, _ := strings.Cut(of.Location, "#")
	at := s.doc
	for token := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		if pointer == "" {
			break
		}
		name, err := url.PathUnescape(token)
		if err != nil {
			return nil
		}
		name = strings.NewReplacer("~1", "/", "~0", "~").Replace(name)
		switch v := at.(type) {
		case map[string]any:
			at = v[name]
		case []any:
			i, err := strconv.Atoi(name)
			if err != nil || i >= len(v) {
				return nil
			}
			at = v[i]
		}
	}
	object, _ := at.(map[string]any)
	return object
}
