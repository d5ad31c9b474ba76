package schema

import (
	"strings"
	"testing"
)

// The beginnings of schemas in other drafts.
const (
	in04   = `{"$schema":"http://json-schema.org/draft-04/schema#",`
	in2019 = `{"$schema":"http://json-schema.org/draft/2019-09/schema#",`
	in2020 = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`
)

// Each schema accepts {"a":"x"} and refuses {"a":1}.
func TestOtherDrafts(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{
		in2020 + `"properties":{"a":{"$ref":"#/$defs/default","description":"d","default":"x"}},"$defs":{"default":{"type":"string"}}}`,
		in2020 + `"$id":"https://example.com/a","$ref":"a#/$defs/A","$defs":{"A":{"additionalProperties":{"type":"string"}}}}`,
		in2020 + `"$ref":"A","$defs":{"A":{"$id":"A","properties":{"a":{"$ref":"B"}}},"B":{"$id":"B","type":"string"}}}`,
		in2020 + `"properties":{"a":{"type":"string"},"prefixItems":{"const":{"$anchor":1}}},"deprecated":false}`,
		in2019 + `"properties":{"a":{"type":"string"}},"items":[true],"additionalItems":false}`,
		in04 + `"id":"http://example.com/a","properties":{"a":{"$ref":"a#b"}},"definitions":{"b":{"id":"#b","type":"string"}}}`,
		`{"properties":{"a":{"type":"string"}},"prefixItems":[],"$defs":{"b":{"type":"strange"}}}`,
	} {
		if good, bad := judge(t, schema, `{"a":"x"}`), judge(t, schema, `{"a":1}`); good != "" || bad != ".a Should be string" {
			t.Errorf("%s: %q and %q", schema, good, bad)
		}
	}
}

func TestRefusalsHaveLocationAndReason(t *testing.T) {
	t.Parallel()
	for schema, want := range map[string]string{
		`[{}]`: "#: must be an object",
		`{"properties":{"a/b":{"type":["null","int"]}}}`:       `#/properties/a~1b/type/1: "int" is not a type`,
		`{"items":[{},{"required":true}],"type":1}`:            "#/items/1/required: must be a list of property names",
		`{"properties":{"a":"string"}}`:                        "#/properties/a: must be a schema",
		`{"patternProperties":{"(?=a)":{}}}`:                   "#/patternProperties/(?=a): lookahead",
		`{"not":{"pattern":".{1,99999}"}}`:                     "#/not/pattern: the patterns are too large: the limit is 262144",
		`{"enum":[1,1.0]}`:                                     "#/enum: must not have duplicates",
		`{"maximum":1e9999}`:                                   "#/maximum: an exponent",
		`{"not":{"$ref":"#/definitions/a"}}`:                   `#/not/$ref: the target "#/definitions/a" does not exist`,
		`{"not":{"$ref":"#a"}}`:                                `#/not/$ref: the target "#a" does not exist`,
		`{"not":{"$ref":"b.json"}}`:                            `#/not/$ref: "b.json" is not part`,
		`{"allOf":[{"$id":"a"},{"$id":"a"}]}`:                  "#/allOf/1/$id: another schema",
		`{"$schema":"http://json-schema.org/draft-03/schema"}`: `#/$schema: "http://json-schema.org/draft-03/schema" is not a supported draft`,
		`{"not":` + in2020 + `"type":"null"}}`:                 "#/not/$schema: names draft 2020-12",

		in2020 + `"$defs":{"a":{"prefixItems":[{}]}}}`:          "#/$defs/a/prefixItems: prefixItems is not supported",
		in2019 + `"dependentRequired":{}}`:                      "#/dependentRequired: dependentRequired is not supported",
		in2020 + `"x":{"unevaluatedItems":false},"$ref":"#/x"}`: "#/x/unevaluatedItems: unevaluatedItems is not supported",
		in2020 + `"contains":{},"minContains":0}`:               "#/minContains: minContains is not supported",
		in2020 + `"not":{"$ref":"#","minimum":1}}`:              "#/not/minimum: minimum beside $ref",
		in2020 + `"items":[{}]}`:                                "#/items: items cannot be a list",
		in2019 + `"dependencies":{}}`:                           "#/dependencies: dependencies does not exist",
		in2019 + `"$id":"#a"}`:                                  "#/$id: $id cannot have a fragment",
		in04 + `"minimum":1,"exclusiveMinimum":true}`:           "#/exclusiveMinimum: exclusiveMinimum is not supported in draft-04",
		in04 + `"const":1}`:                                     "#/const: const does not exist in draft-04",
	} {
		if err := Check([]byte(schema)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", schema, err, want)
		}
	}
}

func TestCheckAcceptsNewerDraftsAndJavaScriptPatterns(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{
		in2020 + `"type":"object"}`,
		`{"pattern":"\\u00e9"}`,
		`{"pattern":".{1,2048}"}`,
		`{"pattern":"\\p{L}{1,1000}"}`,
		`{"pattern":"^\\S.{1,1000}$"}`,
		`{"const":{"pattern":"\\u00e9"}}`,
	} {
		if err := Check([]byte(schema)); err != nil {
			t.Errorf("%s: %v", schema, err)
		}
	}
}
