package mergepatch

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func merge(record, patch string) (string, error) {
	p, err := Parse([]byte(patch))
	if err != nil {
		return "", err
	}
	out, err := p.Apply(nil, []byte(record))
	return string(out), err
}

func TestTextIsPreserved(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ record, patch, want string }{
		{`{"z":1.50,"a":12345678901234567890123}`, `{"m":1e400}`, `{"z":1.50,"a":12345678901234567890123,"m":1e400}`},
		{`{"z":1,"a":"<\u00e4>"}`, `{"z":"}"}`, `{"z":"}","a":"<\u00e4>"}`},
		{`{"\u0061":1,"b":2}`, `{"a":3,"\u0062":null}`, `{"\u0061":3}`},
		{`{"a":1,"a":2,"n":null}`, `{"b":[null,{"c":null}]}`, `{"a":1,"a":2,"n":null,"b":[null,{"c":null}]}`},
		{`{"a":{},"b":[1]}`, `{"a":{"c":{"d":null}},"b":{}}`, `{"a":{"c":{}},"b":{}}`},
		{`{}`, `{}`, `{}`},
	} {
		if got, err := merge(row.record, row.patch); err != nil || got != row.want {
			t.Errorf("%s with %s is %s, want %s: %v", row.record, row.patch, got, row.want, err)
		}
	}
}

func TestUnclearPatchesAreRefused(t *testing.T) {
	t.Parallel()
	var many strings.Builder
	for i := range membersMax {
		fmt.Fprintf(&many, `"%d":0,`, i)
	}
	for _, row := range []struct{ record, patch, want string }{
		{`{"a":1}`, `[{"op":"remove","path":"/a"}]`, "it is an array"},
		{`[1]`, `{"a":1}`, "the record is an array"},
		{`{}`, `{"a":{"b":1,"\u0062":2}}`, `it has the member "b" twice`},
		{`{"a":1,"a":2}`, `{"a":3}`, `the record has the member "a" twice`},
		{`{}`, `{` + many.String() + `"a":0}`, "more than 100000 members"},
	} {
		if _, err := merge(row.record, row.patch); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s with %.50s: %v", row.record, row.patch, err)
		}
	}
}

// mergeValues is the RFC's definition.
func mergeValues(target, patch any) any {
	changes, isObject := patch.(map[string]any)
	if !isObject {
		return patch
	}
	merged, isObject := target.(map[string]any)
	if !isObject {
		merged = map[string]any{}
	}
	for name, value := range changes {
		if value == nil {
			delete(merged, name)
		} else {
			merged[name] = mergeValues(merged[name], value)
		}
	}
	return merged
}

func drawObject(t *rapid.T, depth int) map[string]any {
	object := map[string]any{}
	for _, name := range rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "", `"}`}), 0, 4).Draw(t, "names") {
		if depth > 0 && rapid.Bool().Draw(t, "nested") {
			object[name] = drawObject(t, depth-1)
		} else {
			object[name] = rapid.SampledFrom([]any{nil, 1.5, "{", "null", true, []any{nil, map[string]any{}}}).Draw(t, "value")
		}
	}
	return object
}

func TestMergeFollowsTheRFC(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		record, patch := drawObject(t, 3), drawObject(t, 3)
		recordText, _ := json.Marshal(record)
		patchText, _ := json.Marshal(patch)
		text, err := merge(string(recordText), string(patchText))
		if err != nil {
			t.Fatal(err)
		}

		var got any
		err = json.Unmarshal([]byte(text), &got)
		if err != nil || !reflect.DeepEqual(got, mergeValues(record, patch)) || len(text) > len(recordText)+len(patchText) {
			t.Fatalf("%s with %s is %s: %v", recordText, patchText, text, err)
		}
	})
}
