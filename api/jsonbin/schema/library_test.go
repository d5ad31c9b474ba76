package schema

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// randomJSON writes random schemas, of which about half are valid, and records for them.
type randomJSON struct{ *rand.Rand }

func (r randomJSON) pick(choices string) string {
	all := strings.Fields(choices)
	return all[r.IntN(len(all))]
}

func (r randomJSON) join(most int, one func() string) string {
	all := make([]string, 1+r.IntN(most))
	for i := range all {
		all[i] = one()
	}
	return strings.Join(all, ",")
}

// object returns an object without duplicate names.
func (r randomJSON) object(names string, value func(name string) string) string {
	members := map[string]bool{}
	var all []string
	for range 1 + r.IntN(3) {
		if name := r.pick(names); !members[name] {
			members[name] = true
			all = append(all, `"`+name+`":`+value(name))
		}
	}
	return "{" + strings.Join(all, ",") + "}"
}

func (r randomJSON) value(depth int) string {
	switch n := r.IntN(4); {
	case depth > 0 && n == 0:
		return "[" + r.join(3, func() string { return r.value(depth - 1) }) + "]"
	case depth > 0 && n == 1:
		return r.object("a b ab", func(string) string { return r.value(depth - 1) })
	}
	return r.pick(`0 1 1.0 2 -1 2.5 1e1 "a" "\u0061" "ab" "" "(" "1.2.3.4" true false null [] {}`)
}

func (r randomJSON) schema(depth int) string {
	switch n := r.IntN(12); {
	case n == 0 || depth < 0:
		return r.pick(`true false {} {"type":"string"} {"minimum":1}`)
	case n == 1:
		return `{"$ref":"` + r.pick("#/definitions/a #/definitions/a #/$defs/a #/$defs/a/not #/definitions #a a.json a.json#/not #/none #/allOf/0") + `"}`
	}
	const names = `type enum const required minimum exclusiveMaximum multipleOf minLength maxItems minProperties pattern format uniqueItems
		not if then else contains propertyNames additionalItems additionalProperties items items allOf anyOf oneOf
		properties properties patternProperties dependencies title $id`
	return r.object(names, func(name string) string { return r.keywordValue(name, depth-1) })
}

func (r randomJSON) keywordValue(name string, depth int) string {
	schema := func() string { return r.schema(depth) }
	if r.IntN(25) == 0 {
		return r.value(1)
	}
	switch name {
	case "type":
		return r.pick(`"object" "array" "integer" "string" ["number","null"] ["object","array"]`)
	case "enum":
		return "[" + r.join(3, func() string { return r.value(1) }) + "]"
	case "const":
		return r.value(1)
	case "required":
		return r.pick(`[] ["a"] ["b","a"]`)
	case "minimum", "exclusiveMaximum", "multipleOf", "minLength", "maxItems", "minProperties":
		return r.pick("1 2 2.0")
	case "pattern", "format", "title":
		return r.pick(`"^a" "b$" "ipv4" "regex"`)
	case "$id":
		return r.pick(`"#a" "a.json" "b.json#a" "urn:a:b"`)
	case "uniqueItems":
		return r.pick("true false")
	case "allOf", "anyOf", "oneOf":
		return "[" + r.join(3, schema) + "]"
	case "properties", "patternProperties":
		return r.object("a b ab", func(string) string { return schema() })
	case "dependencies":
		return r.object("a b", func(string) string { return []string{schema(), `["ab"]`}[r.IntN(2)] })
	case "items":
		return []string{schema(), "[" + r.join(2, schema) + "]"}[r.IntN(2)]
	}
	return schema()
}

type noLoader struct{}

func (noLoader) Load(string) (any, error) { return nil, ErrRemoteRef }

func libraryValue(t *testing.T, text string) any {
	t.Helper()
	v, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatal(text, err)
	}
	return v
}

// Versions up to 1.0.0 compiled schemas with the library. Those that they stored must keep working, so both must accept
// the same ones.
func TestAgreesWithLibrary(t *testing.T) {
	t.Parallel()
	r := randomJSON{rand.New(rand.NewPCG(1, 2))}
	valid, matched := 0, 0
	const schemas, records = 1500, 8
	for range schemas {
		text := `{"definitions":{"a":` + r.schema(1) + `},"$defs":{"a":{"not":{"type":"null"}}},"allOf":[` + r.schema(2) + `]}`
		library := jsonschema.NewCompiler()
		library.DefaultDraft(jsonschema.Draft7)
		library.UseLoader(noLoader{})
		if err := library.AddResource(baseURL, libraryValue(t, text)); err != nil {
			t.Fatal(err)
		}
		want, wantErr := library.Compile(baseURL)
		_, unusedErr := library.Compile(baseURL + "#/definitions/a")
		got, err := Compile([]byte(text))
		if errors.Is(err, ErrRemoteRef) { // also in a subschema that is never applied
			continue
		}
		if wantErr = errors.Join(wantErr, unusedErr); (err == nil) != (wantErr == nil) {
			t.Fatalf("%s: %v, but the library returns %v", text, err, wantErr)
		}
		if err != nil {
			continue
		}
		valid++
		for range records {
			record := r.value(2)
			m, err := got.Validate(t.Context(), []byte(record))
			wantErr := want.Validate(libraryValue(t, record))
			if (err != nil || (m == nil) != (wantErr == nil)) && !mayBeCyclic(text) {
				t.Fatalf("%s with %s: %v %v, but the library returns %v", text, record, m, err, wantErr)
			}
			if m == nil {
				matched++
			}
		}
	}
	if valid < schemas/4 || valid > schemas*9/10 || matched < valid {
		t.Errorf("%d valid schemas and %d valid records: the comparison is one-sided", valid, matched)
	}
}

// mayBeCyclic reports whether a schema of TestAgreesWithLibrary may refer to itself. Draft-07 leaves the result undefined.
func mayBeCyclic(text string) bool {
	definitions, rest, _ := strings.Cut(text, `"$defs":`)
	return strings.Contains(definitions, `"$ref"`) || strings.Contains(rest, `"$ref"`) && (strings.Contains(rest, `"$id"`) || strings.Contains(rest, "#/allOf"))
}
