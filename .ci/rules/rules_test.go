package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func writeModule(t *testing.T, files map[string]string) string {
	t.Helper()
	tree := fstest.MapFS{"go.mod": {Data: []byte("module m\ngo 1.26\n")}}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	root := t.TempDir()
	if err := os.CopyFS(root, tree); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestErrorChains(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		"a.go": `package m
import "cmp"
type E struct{ error }
func call() error { return nil }
func typed() *E { return nil }
func text() string { return "" }
func _(err error, all []error) {
	_ = cmp.Or(call(), err)
	_ = cmp.Or(all...)
	_ = cmp.Or(text(), text())
	_ = cmp.Or(err, error(E{}))
	_ = cmp.Or(err, call()) // refused
	_ = cmp.Or(err, err, (call())) // refused
	_ = cmp.Or[error](err, E{call()}) // refused
	_ = cmp.Or(nil, typed()) // refused
}`,
		"b_test.go": "package m; import other \"cmp\"; var _ = other.Or(call(), call()) // refused",
		"c_test.go": "package m_test; import \"cmp\"; func f() error { return cmp.Or(f(), f()) } // refused",
	}
	violations, err := checkErrorChains(writeModule(t, files))
	if err != nil {
		t.Fatal(err)
	}

	report := strings.Join(violations, "\n")
	for name, text := range files {
		for i, line := range strings.Split(text, "\n") {
			if got := strings.Count(report, fmt.Sprintf("%s:%d:", name, i+1)); got != strings.Count(line, "// refused") {
				t.Errorf("%d findings in %s", got, line)
			}
		}
	}
}

func TestIncompatibleChanges(t *testing.T) {
	t.Parallel()
	load := func(files map[string]string) module {
		m, err := newLoader().loadModule(writeModule(t, files))
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	released := load(map[string]string{
		"a.go": `package m
import "m/internal/x"
const Value = 1
type Service struct{ Result x.Exposed; Field int }
func (*Service) Method(int) {}
func Removed() {}
func Same(a int) {}
func Generic() x.List[int] { return nil }`,
		"gone/a.go":       "package gone; func F() {}",
		"internal/x/a.go": "package x; type Exposed struct{ A int }; type Hidden int; type List[T any] []T",
		"cmd/a.go":        "package main; func main() {}; func F() {}",
	})
	current := load(map[string]string{
		"a.go": `package m
import "m/internal/x"
const Value = 2
type Service struct{ Result x.Exposed; NewField int }
func (*Service) Method(string) {}
func (*Service) NewMethod() {}
func Same(b int) {}
func Generic() x.List[string] { return nil }`,
		"internal/x/a.go": "package x; type Exposed struct{ B int }; type List[T any] []T",
	})

	var got []string
	for _, c := range incompatibleChanges(released, current) {
		got = append(got, c.name)
	}
	slices.Sort(got)
	want := []string{"m.Generic", "m.Removed", "m.Service.Field", "m.Service.Method", "m.Value", "m/gone.F", "m/internal/x.Exposed.A"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyDocumentedNamesAreKept(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]int{
		"ringbin/node.Open":                1,
		"ringbin/node.Config.DataDir":      1,
		"ringbin/testcluster.Start":        1,
		"ringbin/node.OpenOther":           0,
		"ringbin/node.Node.Undocumented":   0,
		"ringbin/testcluster/links.New":    0,
		"ringbin/storage/meta.LevelNewest": 0,
	} {
		if got := breaks([]change{{name, "removed"}}); len(got) != want {
			t.Errorf("%s: got %q, want %d violations", name, got, want)
		}
	}
}
