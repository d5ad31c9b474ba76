package jsonpath

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ringbin/api/web/rawjson"
	"ringbin/testcluster/testenv"
)

func free(int64) error { return nil }

func find(ctx context.Context, record []byte, path string) ([][]byte, error) {
	p, err := Parse(path)
	if err != nil {
		return nil, err
	}
	return p.Find(ctx, record, free)
}

func found(t *testing.T, record, path string) (string, error) {
	t.Helper()
	values, err := find(t.Context(), []byte(record), path)
	return "[" + string(bytes.Join(values, []byte(","))) + "]", err
}

// The matches are those of the npm package jsonpath.
func TestResultsOfNPM(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/npm.json")
	if err != nil {
		t.Fatal(err)
	}
	var npm struct {
		Records map[string]json.RawMessage
		Answers map[string][]struct {
			Record, Path string
			Matches      []any // nil: refused
		}
	}
	if err := json.Unmarshal(text, &npm); err != nil {
		t.Fatal(err)
	}
	for version, answers := range npm.Answers {
		for _, a := range answers {
			got, err := found(t, string(npm.Records[a.Record]), a.Path)
			var matches []any
			if err == nil {
				err = json.Unmarshal([]byte(got), &matches)
			}
			if diff := cmp.Diff(a.Matches, matches); diff != "" || (err != nil) != (a.Matches == nil) {
				t.Errorf("%s: %s: %s: %v -want +got\n%s", version, a.Record, a.Path, err, diff)
			}
		}
	}
}

const users = `{"users":[{"name":"Ann","age":30},{"name":"Bobby","age":20.0,"x":null}],"limit":25,"first-name":"Zoë","e":"\ud83d\ude00"}`

// These paths go beyond the npm package, which refuses them or finds nothing.
func TestMorePaths(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ path, want string }{
		{"*.age", "[]"},
		{"*.*.name", `["Ann","Bobby"]`},
		{".limit", "[25]"},
		{"['limit']", "[25]"},
		{"$[limit]", "[25]"},
		{"$.first-name", `["Zoë"]`},
		{"$.users[ 0 , 1 ].name", `["Ann","Bobby"]`},
		{"$.users[*].name.length", "[3,5]"},
		{"$.e.length", "[2]"},
		{"$.limit.length", "[]"},
		{"$.users[?(@.age<$.limit)].name", `["Bobby"]`},
		{"$..[0:1].name", `["Ann"]`},
		{"$.users[9:0:-1].name", `["Bobby"]`},
		{"$.users[5::-1].name", `["Bobby","Ann"]`},
	} {
		if got, err := found(t, users, tt.path); err != nil || got != tt.want {
			t.Errorf("%s: %s %v, want %s", tt.path, got, err, tt.want)
		}
	}
}

func TestMatchesKeepTheirSpelling(t *testing.T) {
	t.Parallel()
	const record = `{"a":1.50,"b":"\u00e9\/","c":{"2":1E2,"1":[-0.0]}}`
	for path, want := range map[string]string{
		"$.a": `[1.50]`, "$..['2']": "[1E2]", "$[?(@=='é/')]": `["\u00e9\/"]`, "$[?(@==1.5)]": "[1.50]", "$.c": `[{"2":1E2,"1":[-0.0]}]`, "$.c.*": `[[-0.0],1E2]`,
	} {
		if got, err := found(t, record, path); err != nil || got != want {
			t.Errorf("%s: %s %v, want %s", path, got, err, want)
		}
	}
}

func TestPathsRefused(t *testing.T) {
	t.Parallel()
	for _, path := range []string{
		"", "\xff", "$.a()", "$.length()", "$[?(@.match(/x/))]", "$[?(process.exit())]", "$[?(@.a=[1])]", "$[?(new Date())]", "$[?(function(){}())]",
		"$[?(/x/.exec(@))]", "$[?(/x/y.test(@))]", "$[?(/x/.test())]", "$[?(/x/.test(@,1))]", "$[?(/(?=x)/.test(@))]", "$[?(/(a{1000}){1000}/.test(@))]",
		"$" + strings.Repeat("[?(/[\U0001e900-\U0001e901]/i.test(@))]", 10),
		"$[?(/a{1000}" + strings.Repeat("b{1000}", 20) + "/.test(@))]", "$[?(@?.a)]", "$[?(`a`)]", "$[?(1);(2)]", "$[?(1)&&(2)]", "$[?(while(1){})]", "$[?(x=>x)]",
		"$[?(()=>1)]", "$[?(@.a.b.c()())]", "$[1a]", "$[-]", `$['\x']`, "$.a^", "$.a~",
		strings.Repeat("a", charsMax+1),
	} {
		if got, err := found(t, users, path); !errors.Is(err, ErrPath) {
			t.Errorf("%.80q: %s %v", path, got, err)
		}
	}
	if _, err := found(t, users, strings.Repeat("é", charsMax)); err != nil {
		t.Error("the length is counted in characters:", err)
	}
}

func TestRefusalNamesTheCostOfRegularExpressions(t *testing.T) {
	t.Parallel()
	_, err := found(t, users, `$[?(/`+strings.Repeat(`\pL`, 129)+`/u.test(@))]`)
	if err == nil || !strings.Contains(err.Error(), "about 128 Unicode classes") {
		t.Error(err)
	}
	if _, err := found(t, users, `$[?(/`+strings.Repeat(`\p{Zl}`, 120)+`/u.test(@))]`); err != nil {
		t.Error("below the limit:", err)
	}
}

func TestNodesAreLimited(t *testing.T) {
	t.Parallel()
	many := "[" + strings.TrimSuffix(strings.Repeat("1,", nodesMax), ",") + "]"
	more := strings.TrimSuffix(many, "]") + ",1]"
	if _, err := find(t.Context(), []byte(many), "$[*]"); err != nil {
		t.Errorf("%d nodes: %v", nodesMax, err)
	}
	if _, err := find(t.Context(), []byte(more), "$..a"); !errors.Is(err, ErrPath) {
		t.Errorf("a node more: %v", err)
	}
	if got, err := found(t, more, "$[0]"); err != nil || got != "[1]" {
		t.Errorf("the first of too many: %s %v", got, err)
	}
	if _, err := found(t, strings.Repeat("[", 100)+"1"+strings.Repeat("]", 100), "$"+strings.Repeat("..*", 10)); !errors.Is(err, ErrPath) {
		t.Errorf("steps that multiply their matches: %v", err)
	}
}

// Matches that lie inside each other repeat the record. The list of them is limited.
func TestStoredResultsAreLimited(t *testing.T) {
	t.Parallel()
	nested := func(depth, length int) string {
		return strings.Repeat("[", depth) + `"` + strings.Repeat("x", length) + `"` + strings.Repeat("]", depth)
	}
	for _, tt := range []struct {
		record string
		want   error
	}{
		{nested(rawjson.DepthMax, 70_000), ErrPath},
		{nested(resultFactor+1, resultFree), ErrPath},
		{nested(resultFactor-1, resultFree), nil},
		{nested(50, 1000), nil}, // a small record repeats itself more often
	} {
		if got, err := found(t, tt.record, "$..*"); !errors.Is(err, tt.want) {
			t.Errorf("%d bytes of a record of %d: %v, want %v", len(got), len(tt.record), err, tt.want)
		}
	}
}

// What an evaluation keeps is reserved before. Small evaluations reserve nothing.
func TestMemoryIsReserved(t *testing.T) {
	t.Parallel()
	errFull := errors.New("no memory")
	list := "[" + strings.Repeat(`{"a":1},`, 100_000) + "1]"
	for _, tt := range []struct {
		record, path string
		minimum      int64 // bytes
	}{
		{users, "$..*", 0}, {list, "$[0]", 0}, {list, "$.length", 0}, {list, "$[*]", 100_000 * 64}, {list, "$..a", 200_000 * 64}, {list, "$..z", 200_000 * 64},
	} {
		p, err := Parse(tt.path)
		if err != nil {
			t.Fatal(err)
		}
		reserved := int64(0)
		reserve := func(size int64) error { reserved += size; return nil }
		if _, err := p.Find(t.Context(), []byte(tt.record), reserve); err != nil || reserved < tt.minimum || tt.minimum == 0 && reserved > 0 {
			t.Errorf("%s: %d bytes reserved, not %d: %v", tt.path, reserved, tt.minimum, err)
		}
		if _, err := p.Find(t.Context(), []byte(tt.record), func(int64) error { return errFull }); tt.minimum > 0 && !errors.Is(err, errFull) {
			t.Errorf("%s without memory: %v", tt.path, err)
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

// Every pass over a text looks at the context in proportion to its length, and the first
// look that finds it ended is the last.
func TestEvaluationStops(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const items = 100_000
	const aPass = 2 * items / (64 << 10) // looks
	many := []byte("[" + strings.Repeat("1,", items-1) + "1]")
	text := []byte(`["` + strings.Repeat("a", 100_000) + `"]`)
	for _, tt := range []struct {
		path   string
		record []byte
		looks  int
	}{
		{"$[*]", many, aPass},
		{"$[-1:]", many, aPass},
		{"$.length", many, aPass},
		{"$..a", many, aPass},
		{"$[?(@==2)]", many, aPass},
		{"$[?($[99999]==2)]", many, 10 * aPass},
		{"$[?(" + strings.Repeat("1+", 100) + "@)]", many, 30 * aPass},
		{"$[?(/(a?){20}b/.test(@))]", text, 100},
	} {
		enough := &countdownContext{t.Context(), 2 * tt.looks}
		_, _ = find(enough, tt.record, tt.path) // it may be refused for its looks
		if used := 2*tt.looks - enough.left; used < tt.looks {
			t.Errorf("%.40s looks %d times, not %d", tt.path, used, tt.looks)
		}
		short := &countdownContext{t.Context(), tt.looks - 1}
		if _, err := find(short, tt.record, tt.path); !errors.Is(err, ErrPath) || short.left != -1 {
			t.Errorf("%.40s without time: %v, %d looks left", tt.path, err, short.left)
		}
	}
}

// Texts that a script builds are limited.
func TestTextsOfScriptsAreLimited(t *testing.T) {
	t.Parallel()
	record := `{"a":"` + strings.Repeat("x", textMax/2) + `","b":[[` + strings.Repeat("1,", textMax/2) + `1]]}`
	for path, want := range map[string]error{
		"$[?($.a+$.a==1)]": nil, "$[?($.a+$.a+1==1)]": ErrPath, "$[?($.b==1)]": ErrPath, "$[?($.b.length==1)]": nil,
	} {
		if _, err := found(t, record, path); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", path, err, want)
		}
	}
}

// FuzzJSONPath checks what is true of every response: all matches are values of the record,
// or lengths.
func FuzzJSONPath(f *testing.F) {
	for _, path := range []string{
		"$", "..name", "users[?(@.age>20 && @.city!=\"Oslo\")]", "$..[::-2]", "$.users[(@.length-1)]", "a..b[*,'c',0]", "$[?(!(@.a||@.b))]",
		"$[?(/a|b/i.test(@.name)?-@.a%2:~@['x']+'')]",
	} {
		f.Add(path, []byte(users))
	}
	f.Fuzz(func(t *testing.T, path string, body []byte) {
		record, ok := rawjson.Compact(body)
		if !ok || len(record) > 4096 {
			return
		}
		values, err := find(&countdownContext{t.Context(), 1000}, record, path)
		if err != nil {
			if !errors.Is(err, ErrPath) {
				t.Fatal(err)
			}
			return
		}
		for _, v := range values {
			at := cap(record) - cap(v) // where it lies in the record
			isLength := strings.Contains(path, "length") && bytes.Trim(v, "0123456789") == nil
			if !isLength && (at < 0 || rawjson.ValueEnd(record, at) != at+len(v)) {
				t.Fatalf("%q in %q: %q", path, record, v)
			}
		}
	})
}
