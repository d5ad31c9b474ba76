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

func TestErrorCodes(t *testing.T) {
	t.Parallel()
	violations, err := checkErrorCodes(writeModule(t, map[string]string{
		"errcode/a.go": `package errcode
const Shared, Aliased, Key, Value = "shared", "aliased", "key", "value"`,
		"health/a.go": `package health; const CodeReason, CodeHomonym = "reason", "shared"`,
		"low/a.go": `package low
import ("m/errcode"; "m/health")
const CodeExported, codePrivate = "exported", "private"
type Error struct{ Code, Field string }
func CodeOf(e Error) string { return e.Code }
func Refuse(field, code string) {}
var _ = []Error{
	{Code: errcode.Shared}, {Code: health.CodeReason}, {Code: codePrivate}, {Code: "private"}, {Code: "NoSuchKey"},
	{Code: "field"}, {Code: "assigned"}, {Code: "argument"}, {Code: "compared"}, {Code: "case"}, {Code: "listed"},
}`,
		"high/a.go": `package high
import ("m/errcode"; "m/health"; "m/low")
const codeAlias = errcode.Aliased
var _ = low.CodeExported
var _ = map[string]string{errcode.Shared: "private", "key": ""}
var _ = map[int]string{1: errcode.Shared, 2: "value"}
var _ = []string{errcode.Shared, "listed"}
var _ = map[string]int{"private": 1}
func _(e low.Error) bool {
	e = low.Error{Code: "field", Field: "private"}
	e.Code = "assigned"
	low.Refuse("private", "argument")
	switch e.Code { case "case", "NoSuchKey", health.CodeReason, errcode.Shared: }
	return low.CodeOf(e) == "compared"
}`,
		"high/a_test.go":   `package high; const codeOfTest = "private"`,
		"testcluster/a.go": `package testcluster; const codeOfTest = "private"`,
	}))
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, violation := range violations {
		got = append(got, strings.Split(violation, `"`)[1])
	}
	want := []string{"aliased", "argument", "assigned", "case", "compared", "exported", "field", "key", "listed", "value"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", violations, want)
	}
}

func loadTestModule(t *testing.T, files map[string]string) module {
	t.Helper()
	m, err := newLoader().loadModule(writeModule(t, files))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestOnlyCoveredNamesCanBreak(t *testing.T) {
	t.Parallel()
	released := loadTestModule(t, map[string]string{
		"a.go": `package m
import "m/x"
const Value = 1
type Service struct{ Field, Retyped, Uncovered int }
func (*Service) Method(int) {}
func (Service) OnValue() {}
func (*Service) OnPointer() {}
type ID struct{ n int }
type Kind string
type Moved = x.Moved
type List[T any] []T
func Removed() {}
func Uncovered() {}
func Variadic(...int) {}
func Generic() List[int] { return nil }
func Same(a map[string][]*x.Moved, f func(b int)) {}`,
		"gone/a.go": "package gone; func F() {}",
		"x/a.go":    "package x; type Moved struct{ Kept, Lost int }",
	})
	current := loadTestModule(t, map[string]string{
		"a.go": `package m
import "m/internal/x"
const Value = 2
type Service struct{ Retyped int64; NewField int }
func (*Service) Method(string) {}
func (*Service) OnValue() {}
func (Service) OnPointer() {}
type ID struct{ n []int }
type Kind int
type Moved = x.Renamed
type List[T any] []T
func New() {}
func Variadic([]int) {}
func Generic() List[string] { return nil }
func Same(c map[string][]*Moved, g func(d int)) {}`,
		"internal/x/a.go": "package x; type Renamed struct{ Kept int }",
	})
	covered, err := parseCovered(coveredHeader + strings.ReplaceAll(`| 'm' | 'Value', 'ID', 'Kind', 'Removed', 'Variadic', 'Generic', 'Same', 'New', 'Misspelled' |
| 'm.Service' | 'Field', 'Retyped', 'Method', 'OnValue', 'OnPointer', 'NewField' |
| 'm.Moved' | 'Kept', 'Lost' |
| 'm/gone' | 'F' |

| 'm' | 'Uncovered' |`, "'", "`"))
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, line := range findBreaks(covered, released, current) {
		got = append(got, strings.Fields(line)[0])
	}
	want := []string{
		"m.Value", "m.ID", "m.Kind", "m.Removed", "m.Variadic", "m.Generic", "m.Misspelled",
		"m.Service.Field", "m.Service.Retyped", "m.Service.Method", "m.Service.OnValue", "m.Moved.Lost", "m/gone.F",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestMalformedTableIsRefused checks that an edit of the page cannot silently take names out of the check.
func TestMalformedTableIsRefused(t *testing.T) {
	t.Parallel()
	for name, page := range map[string]string{
		"another header":        "| Package | Names |\n|---|---|\n| `m` | `F` |",
		"no rows":               coveredHeader,
		"name without quotes":   coveredHeader + "| `m` | `F`, G |",
		"type of other package": coveredHeader + "| `m` | `F` |\n| `x.T` | `Field` |",
	} {
		if names, err := parseCovered(page); err == nil {
			t.Errorf("%s: got %v, want an error", name, names)
		}
	}
}
