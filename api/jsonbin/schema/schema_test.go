package schema

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"ringbin/api/web/rawjson"
)

// compile compiles a schema that must be valid.
func compile(t *testing.T, schema string) *Schema {
	t.Helper()
	doc, ok := rawjson.Compact([]byte(schema))
	if !ok {
		t.Fatalf("no JSON: %.80s", schema)
	}
	s, err := Compile(doc)
	if err != nil {
		t.Fatalf("%.80s: %v", schema, err)
	}
	return s
}

// judge validates a record against a schema and returns the message.
func judge(t *testing.T, schema, record string) string {
	t.Helper()
	text, ok := rawjson.Compact([]byte(record))
	if !ok {
		t.Fatalf("no record: %s", record)
	}
	m, err := compile(t, schema).Validate(t.Context(), text)
	if err != nil {
		t.Fatal(err)
	}
	if m == nil {
		return ""
	}
	return m.String()
}

// Each keyword has its text; in each row the first record is valid.
func TestKeywords(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ keyword, good, bad, want string }{
		{`"type":"string"`, `"x"`, `1`, "Should be string"},
		{`"type":["string","null"]`, `null`, `1`, "Should be string,null"},
		{`"type":"integer"`, `1.0`, `1.5`, "Should be integer"},
		{`"type":"integer"`, `1e3`, `"1"`, "Should be integer"},
		{`"type":"number"`, `1.5`, `true`, "Should be number"},
		{`"required":["x","y"]`, `{"x":1,"y":2}`, `{"x":1}`, "Should have required property 'y'"},
		{`"enum":[1,"a",{"b":[2]}]`, `{"b":[2.0]}`, `"b"`, "Should be equal to one of the allowed values"},
		{`"const":1.50`, `15e-1`, `1.51`, "Should be equal to constant"},
		{`"const":9007199254740993`, `9007199254740993`, `9007199254740992`, "Should be equal to constant"},
		{`"not":{"type":"null"}`, `1`, `null`, "Should NOT be valid"},
		{`"minimum":3`, `3.0`, `2.99`, "Should be >= 3"},
		{`"maximum":3`, `3`, `1e400`, "Should be <= 3"},
		{`"exclusiveMinimum":3`, `3.1`, `3`, "Should be > 3"},
		{`"exclusiveMaximum":0.1`, `0.09`, `0.1`, "Should be < 0.1"},
		{`"minLength":2`, `"éé"`, `"é"`, "Should NOT be shorter than 2 characters"},
		{`"maxLength":2`, `"\u00e9\u00e9"`, `"abc"`, "Should NOT be longer than 2 characters"},
		{`"multipleOf":0.01`, `19.99`, `19.995`, "Should be multiple of 0.01"},
		{`"pattern":"^a"`, `"ab"`, `"ba"`, `Should match pattern "^a"`},
		{`"format":"email"`, `"a@b.c"`, `"a"`, `Should match format "email"`},
		{`"format":"date"`, `"2026-01-31"`, `"2026-02-31"`, `Should match format "date"`},
		{`"format":"time"`, `"10:00:00Z"`, `"x"`, `Should match format "time"`},
		{`"format":"date-time"`, `"2026-01-31T10:00:00Z"`, `"x"`, `Should match format "date-time"`},
		{`"format":"hostname"`, `"a.example"`, `"-"`, `Should match format "hostname"`},
		{`"format":"ipv4"`, `"1.2.3.4"`, `"1.2.3"`, `Should match format "ipv4"`},
		{`"format":"ipv6"`, `"::1"`, `"1.2.3.4"`, `Should match format "ipv6"`},
		{`"format":"uri"`, `"http://a/b"`, `"b"`, `Should match format "uri"`},
		{`"format":"uuid"`, `"2eb8aa08-aa98-11ea-b4aa-73b441d16380"`, `"2eb8aa08"`, `Should match format "uuid"`},
		{`"format":"regex"`, `"a+"`, `"(?=a)"`, `Should match format "regex"`},
		{`"format":"json-pointer"`, `"/a"`, `"a"`, `Should match format "json-pointer"`},
		{`"uniqueItems":true`, `[1,"1",[1]]`, `[1,2,{"a":1,"b":2},1.0,{"b":2,"a":1}]`, "Should NOT have duplicate items (items ## 0 and 3 are identical)"},
		{`"minItems":1`, `[1]`, `[]`, "Should NOT have fewer than 1 items"},
		{`"maxItems":1`, `[1]`, `[1,2]`, "Should NOT have more than 1 items"},
		{`"contains":{"type":"null"}`, `[1,null]`, `[1]`, "Should contain a valid item"},
		{`"minProperties":1`, `{"a":1}`, `{}`, "Should NOT have fewer than 1 properties"},
		{`"maxProperties":1`, `{"a":1}`, `{"a":1,"b":2}`, "Should NOT have more than 1 properties"},
		{`"items":[true],"additionalItems":false`, `[1]`, `[1,2]`, "Should NOT have more than 1 items"},
		{`"properties":{"a":true},"patternProperties":{"^x":true},"additionalProperties":false`, `{"a":1,"xy":2}`, `{"b":1}`, "Should NOT have additional properties"},
		{`"dependencies":{"a":["b"]}`, `{"b":1}`, `{"a":1}`, "Should have property b when property a is present"},
		{`"dependencies":{"a":{"required":["b"]}}`, `{"a":1,"b":1}`, `{"a":1}`, "Should have required property 'b'"},
		{`"propertyNames":{"maxLength":1}`, `{"a":1}`, `{"ab":1}`, "Property name 'ab' is invalid"},
		{`"anyOf":[{"type":"null"},{"type":"string"}]`, `"x"`, `1`, "Should match some schema in anyOf"},
		{`"oneOf":[{"type":"number"},{"minimum":3}]`, `1`, `4`, "Should match exactly one schema in oneOf"},
		{`"oneOf":[{"type":"null"},{"type":"string"}]`, `null`, `4`, "Should match exactly one schema in oneOf"},
		{`"allOf":[{"minimum":1},{"maximum":2}]`, `2`, `3`, "Should be <= 2"},
		{`"if":{"type":"string"},"then":{"minLength":1},"else":{"minimum":1}`, `"x"`, `""`, "Should NOT be shorter than 1 characters"},
		{`"if":{"type":"string"},"then":{"minLength":1},"else":{"minimum":1}`, `1`, `0`, "Should be >= 1"},
		{`"$ref":"#/definitions/a","minimum":5`, `3`, `2`, "Should be >= 3"},
		{`"properties":{"a":false}`, `{"b":1}`, `{"a":1}`, ""},
	} {
		schema := `{"definitions":{"a":{"minimum":3}},"properties":{"v":{` + tt.keyword + `}}}`
		if got := judge(t, schema, `{"v":`+tt.good+`}`); got != "" {
			t.Errorf("%s refuses %s: %s", tt.keyword, tt.good, got)
		}
		want := ".v " + tt.want
		if tt.want == "" {
			want = ".v.a Boolean schema is false"
		}
		if got := judge(t, schema, `{"v":`+tt.bad+`}`); got != want {
			t.Errorf("%s with %s: %q, want %q", tt.keyword, tt.bad, got, want)
		}
	}
}

// Keywords accept values of other types.
func TestKeywordsOfOtherTypes(t *testing.T) {
	t.Parallel()
	const schema = `{"items":{"minimum":3,"maxLength":1,"pattern":"x","format":"email","minItems":3,"uniqueItems":true,"required":["a"],
		"minProperties":1,"multipleOf":7,"propertyNames":false,"additionalProperties":false,"dependencies":{"a":["b"]},"contains":false}}`
	if got := judge(t, schema, `[null,true]`); got != "" {
		t.Error(got)
	}
	if got := judge(t, `{"items":{"format":"duration"}}`, `["x"]`); got != "" {
		t.Errorf("a format that is not asserted: %s", got)
	}
}

func TestWhichMismatch(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ schema, record, want string }{
		{`{"required":["username"]}`, `{"a":1}`, " Should have required property 'username'"},
		{`{"properties":{"user":{"properties":{"tags":{"items":{"type":"string"}}}}}}`, `{"user":{"tags":[1]}}`, ".user.tags[0] Should be string"},
		{`{"additionalProperties":{"type":"string"}}`, `{"a-b":1}`, "['a-b'] Should be string"},
		{`{"additionalProperties":{"type":"string"}}`, `{"it's":1}`, `['it\'s'] Should be string`},
		{`{"additionalProperties":{"type":"string"}}`, `{"":1}`, `[''] Should be string`},
		{`{"additionalProperties":{"type":"string"}}`, `{"$a_1":1}`, ".$a_1 Should be string"},
		{`{"additionalProperties":{"type":"string"}}`, `{"z":1,"a":1}`, ".z Should be string"},
		{`{"properties":{"a":{"type":"string"}},"required":["b"]}`, `{"a":1}`, " Should have required property 'b'"},
		{`{"properties":{"a":{"type":"string"}},"allOf":[{"required":["b"]}]}`, `{"a":1}`, " Should have required property 'b'"},
		{`{"additionalProperties":false,"required":["b"]}`, `{"a":1}`, " Should have required property 'b'"},
		{`{"required":["b"],"type":"array"}`, `{"a":1}`, " Should be array"},
		{`{"items":{"pattern":"^a","minLength":3,"enum":["x"]}}`, `["b"]`, "[0] Should be equal to one of the allowed values"},
		{`{"items":{"patternProperties":{"a":{"minimum":3},"b":{"minimum":2}}}}`, `[{"ab":1}]`, "[0].ab Should be >= 3"},
		{`{"properties":{"a":{"properties":{"b":{"type":"null"}}},"c":{"type":"null"}}}`, `{"a":{"b":1},"c":1}`, ".a.b Should be null"},
		{`{"properties":{"n":{"$ref":"#"}},"required":["v"]}`, `{"v":1,"n":{"v":1,"n":{}}}`, ".n.n Should have required property 'v'"},
		{`{"items":[{"type":"string"},{"type":"number"}],"additionalItems":{"type":"null"}}`, `["a",1,2]`, "[2] Should be null"},
		{`{"properties":{"a":{"type":"string"}}}`, `{"a":1,"a":"x"}`, ".a Should be string"},
	} {
		if got := judge(t, tt.schema, tt.record); got != tt.want {
			t.Errorf("%s with %s: %q, want %q", tt.schema, tt.record, got, tt.want)
		}
	}
}

func TestSchemasRefused(t *testing.T) {
	t.Parallel()
	for schema, want := range map[string]error{
		`{"pattern":"(` + strings.Repeat("a", 300) + `){1000}"}`: ErrInvalid,

		`{"default":{"patternProperties":{"(` + strings.Repeat("a?", 150) + `){999,}":true}},"$ref":"#/default"}`: ErrInvalid,

		`["type"]`:                   ErrInvalid,
		`{"type":"strange"}`:         ErrInvalid,
		`{"required":"x"}`:           ErrInvalid,
		`{"pattern":"(?=a)"}`:        ErrInvalid,
		`{"minimum":1e9999}`:         ErrInvalid,
		`{"multipleOf":0}`:           ErrInvalid,
		`{"$ref":"#/definitions/x"}`: ErrInvalid,
		`{"definitions":{"a":{"$ref":"#/none"}},"type":"object"}`: ErrInvalid,
		`{"$schema":7}`:                                      ErrInvalid,
		`{"$ref":"http://example.com/x.json"}`:               ErrRemoteRef,
		`{"$ref":"file:///etc/passwd"}`:                      ErrRemoteRef,
		`{"$ref":"other.json"}`:                              ErrRemoteRef,
		`{"$ref":"http://json-schema.org/draft-07/schema#"}`: ErrRemoteRef,
		`{"definitions":{"a":{"$ref":"http://example.com/x.json#/a"}},"type":"object"}`: ErrRemoteRef,
		`{"properties":{"a":{"items":[{"$ref":"http://example.com/x.json"}]}}}`:         ErrRemoteRef,
		`{"$id":"http://example.com/a.json","properties":{"a":{"$ref":"b.json"}}}`:      ErrRemoteRef,
	} {
		doc, ok := rawjson.Compact([]byte(schema))
		if !ok {
			t.Fatal(schema)
		}
		_, err := Compile(doc)
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", schema, err, want)
		}
	}
}

func TestSchemasTaken(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{
		`{"pattern":"^[a-z]{1,1000}$"}`,
		`{"$schema":"http://json-schema.org/draft-07/schema#","type":"object"}`,
		`{"$schema":"http://json-schema.org/draft-06/schema","type":"object"}`,
		`{"$id":"http://example.com/a.json","properties":{"a":{"$ref":"a.json#/definitions/b"}},"definitions":{"b":{"type":"string"}}}`,
		`{"properties":{"a":{"$ref":"item.json"}},"definitions":{"b":{"$id":"item.json","type":"string"}}}`,
		`{"properties":{"a":{"$ref":"#name"}},"definitions":{"b":{"$id":"#name","type":"string"}}}`,
		`{"properties":{"a":{"$ref":"#/definitions/a~1b%25"}},"definitions":{"a/b%":{"type":"string"}}}`,
		`{"properties":{"$ref":{"type":"string"},"$schema":{"type":"string"}}}`,
		`{"enum":[{"$ref":"http://example.com/"}],"default":{"$schema":"x"},"const":{"$ref":"x"}}`,
	} {
		doc, _ := rawjson.Compact([]byte(schema))
		s, err := Compile(doc)
		if err != nil {
			t.Errorf("%s: %v", schema, err)
			continue
		}
		if _, err := s.Validate(t.Context(), []byte(`{"a":1}`)); err != nil {
			t.Error(err)
		}
		if strings.Contains(schema, `{"a":{"$ref"`) {
			if got := judge(t, schema, `{"a":1}`); got != ".a Should be string" {
				t.Errorf("%s: %s", schema, got)
			}
		}
	}
}

// countdownContext is a context that ends when it has been looked at so many times.
type countdownContext struct {
	context.Context
	left int
}

func (l *countdownContext) Err() error {
	if l.left--; l.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// A validation ends, also where a schema refers to itself or doubles the work
// with each definition.
func TestValidationTerminates(t *testing.T) {
	t.Parallel()
	if got := judge(t, `{"allOf":[{"$ref":"#"}],"anyOf":[{"$ref":"#/definitions/a"}],"definitions":{"a":{"$ref":"#/definitions/a"}}}`, `[1]`); got != "" {
		t.Error(got)
	}
	if _, err := compile(t, `{"not":{"$ref":"#"}}`).Validate(t.Context(), []byte(`[1]`)); !errors.Is(err, ErrTooCostly) {
		t.Errorf("a schema that is not itself: %v", err)
	}
	var b strings.Builder
	b.WriteString(`{"anyOf":[{"$ref":"#/definitions/a60"}],"definitions":{"a0":{"type":"null"}`)
	for i := range 60 {
		_, _ = fmt.Fprintf(&b, `,"a%d":{"anyOf":[{"$ref":"#/definitions/a%d"},{"$ref":"#/definitions/a%d"}]}`, i+1, i, i)
	}
	b.WriteString("}}")
	if _, err := compile(t, b.String()).Validate(&countdownContext{t.Context(), 100}, []byte(`[1]`)); !errors.Is(err, ErrTooCostly) {
		t.Errorf("a schema that doubles: %v", err)
	}
}

// Work inside one keyword counts too. Without it each of these validations would
// look at its context less often than it may.
func TestKeywordsCountTheirWork(t *testing.T) {
	t.Parallel()
	names := func(n int, one string) string {
		all := make([]string, n)
		for i := range all {
			all[i] = strings.ReplaceAll(one, "#", strconv.Itoa(i))
		}
		return strings.Join(all, ",")
	}
	members := "{" + names(5000, `"m#":1`) + "}"
	deep := strings.Repeat("[", 900) + names(20_000, "1") + strings.Repeat("]", 900)
	for name, tt := range map[string]struct{ schema, record string }{
		"patternProperties": {`{"patternProperties":{` + names(500, `"^z#$":true`) + `}}`, members},
		"dependencies":      {`{"dependencies":{` + names(1000, `"z#":{"type":"object"}`) + `}}`, members},
		"names needed":      {`{"dependencies":{` + names(1000, `"z#":["a"]`) + `}}`, members},
		"uniqueItems":       {`{"allOf":[` + names(500, `{"uniqueItems":true}`) + `]}`, deep},
		"enum":              {`{"anyOf":[` + names(500, `{"enum":[#]}`) + `]}`, deep},
		"pattern":           {`{"items":{"pattern":"(a?){20}b"}}`, `["` + strings.Repeat("a", 100_000) + `"]`},
		"format":            {`{"items":{"format":"regex"}}`, `[` + names(200, `"`+strings.Repeat("a", 1000)+`"`) + `]`},
	} {
		if _, err := compile(t, tt.schema).Validate(&countdownContext{t.Context(), 100}, []byte(tt.record)); !errors.Is(err, ErrTooCostly) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A value with the format regex is only parsed. To compile the first one takes 20 MiB.
func TestPatternsInValuesAreOnlyParsed(t *testing.T) { //nolint:paralleltest // other tests would take memory at the same time
	s := compile(t, `{"items":{"format":"regex"}}`)
	for value, want := range map[string]bool{
		strings.Repeat("ab{1000}", patternsMax/3010):   true,
		strings.Repeat("ab{1000}", patternsMax/3000+1): false,
		strings.Repeat("a?", patternMax/2):             true,
		strings.Repeat("a", patternMax+1):              false,
	} {
		var m *Mismatch
		var err error
		taken := allocatedBy(func() { m, err = s.Validate(t.Context(), []byte(`["`+value+`"]`)) })
		if err != nil || (m == nil) != want || taken > 4<<20 {
			t.Errorf("%.20s...: %v %v, with %d bytes of memory", value, m, err, taken)
		}
	}
}

// New schemas have short patterns. The first version stored long ones, and they still work.
func TestLongPatterns(t *testing.T) {
	t.Parallel()
	text := []byte(`{"pattern":"` + strings.Repeat("a", patternMax+1) + `"}`)
	if err := Check(text); !errors.Is(err, ErrInvalid) {
		t.Errorf("a new schema: %v", err)
	}
	if _, err := Compile(text); err != nil {
		t.Errorf("a stored schema: %v", err)
	}
	if err := Check([]byte(`{"pattern":"` + strings.Repeat("a", patternMax) + `"}`)); err != nil {
		t.Error(err)
	}
}

func FuzzSchema(f *testing.F) {
	f.Add([]byte(`{"properties":{"a":{"type":["string","null"]}},"required":["b"],"$ref":"#/definitions/x"}`), []byte(`{"a":1}`))
	f.Add([]byte(`{"items":[{"const":1e2}],"additionalItems":false,"definitions":{"x":{"$id":"y"}}}`), []byte(`[100]`))
	f.Fuzz(func(t *testing.T, schema, body []byte) {
		doc, ok := rawjson.Compact(schema)
		if !ok || len(doc) > 2048 {
			return
		}
		s, err := Compile(doc)
		if err != nil {
			if !errors.Is(err, ErrInvalid) && !errors.Is(err, ErrRemoteRef) {
				t.Fatal(err)
			}
			return
		}
		record, ok := rawjson.Compact(body)
		if !ok || len(record) > 2048 {
			return
		}
		first, err := s.Validate(&countdownContext{t.Context(), 1000}, record)
		if err != nil {
			return
		}
		second, _ := s.Validate(&countdownContext{t.Context(), 1000}, record)
		if (first == nil) != (second == nil) || first != nil && first.String() != second.String() {
			t.Fatalf("%q with %q: %v, then %v", doc, record, first, second)
		}
	})
}
