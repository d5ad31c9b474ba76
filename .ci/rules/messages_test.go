package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// smallProduct has each way in which a code reaches an API, and a message for each of those codes.
var smallProduct = map[string]string{
	"go.mod": "module ringbin\ngo 1.26\n",
	"storage/a.go": `package storage
type Kind int
const KindInvalid, KindUnavailable Kind = 1, 2
type Error struct{ Kind Kind; Code, Text string }
func (*Error) Error() string { return "" }`,
	"storage/errcode/a.go": `package errcode
const Applied, Common, Shared, Direct, Method, Field, Front, Translated = "applied", "common", "shared", "direct", "method", "field", "front", "translated"`,
	"storage/meta/a.go": `package meta
import "ringbin/storage/errcode"
type tx struct{}
type Create struct{}
type Unsent struct{}
func refuse(code string) {}
func defineCommand(apply any) any { return apply }
func (*tx) create(Create) { refuse(errcode.Applied) }
func (*tx) unsent(Unsent) { refuse("of_another_command") }
func (*tx) executeCommand() { refuse(errcode.Common) }
var specs = []any{defineCommand((*tx).create), defineCommand((*tx).unsent)}
func Propose(any) error { _ = specs; return nil }`,
	"node/service/explain/a.go": `package explain
import "ringbin/storage/errcode"
var reasons = map[string]string{
	errcode.Shared: "x",
	errcode.Front: "x",
}
func Error(code string) string { return reasons[code] }`,
	"node/service/a.go": `package service
import ("ringbin/storage"; "ringbin/storage/errcode"; "ringbin/storage/meta")
type Store interface{ Put() error }
type disk struct{}
func (disk) Put() error { return &storage.Error{Code: errcode.Method} }
type Service struct{ Store Store; Hook func() error }
var _ = Service{Hook: func() error { return &storage.Error{Code: errcode.Field} }}
func busy(code string) error { return &storage.Error{Kind: storage.KindUnavailable, Code: code} }
func worded(code string) error { return &storage.Error{Code: code, Text: "x"} }
var texts = map[string]string{
	errcode.Translated: "x",
	errcode.Direct: "only for what translate calls",
}
func inner() error { return &storage.Error{Code: errcode.Translated} }
func reword(err error) error { _ = texts; return err }
func translate() error { return reword(inner()) }
func log() { _ = &storage.Error{Code: "only_logged"} }
func Unused() error { return &storage.Error{Code: "unused"} }
func (s Service) Create() []error {
	log()
	return []error{s.Store.Put(), s.Hook(), meta.Propose(meta.Create{}), translate(), busy("retry"), worded("own_text"), &storage.Error{Code: errcode.Shared}}
}`,
	"api/a.go": `package api
import ("ringbin/storage"; "ringbin/storage/errcode")
type front struct{}
func (*front) ServeHTTP() { _ = &storage.Error{Code: errcode.Front} }`,
	"api/paste69/a.go": `package paste69
import ("ringbin/node/service"; "ringbin/node/service/explain"; "ringbin/storage"; "ringbin/storage/errcode")
var _, _ = service.Service{}.Create(), explain.Error
func Create() error { return &storage.Error{Code: errcode.Direct} }
var messages = map[string]string{
	errcode.Applied: "x",
	errcode.Common: "x",
	errcode.Direct: "x",
	errcode.Method: "x",
	errcode.Field: "x",
}`,
	"api/s3/a.go": `package s3
import "ringbin/storage/errcode"
var messages = map[string]string{errcode.Applied: "of another API"}`,
}

func missingInPaste69(t *testing.T, files map[string]string) []string {
	t.Helper()
	violations, err := checkMessages(writeModule(t, files))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(violations, func(v string) bool { return !strings.Contains(v, "no message in Paste69") })
}

func TestEachDeletedMessageIsMissed(t *testing.T) {
	t.Parallel()
	if missing := missingInPaste69(t, smallProduct); len(missing) > 0 {
		t.Fatal(missing)
	}

	row := regexp.MustCompile(`errcode\.(\w+): "x",`)
	for name, text := range smallProduct {
		for _, message := range row.FindAllStringSubmatch(text, -1) {
			files := maps.Clone(smallProduct)
			files[name] = strings.Replace(text, message[0], "", 1)
			if missing := missingInPaste69(t, files); len(missing) != 1 || !strings.Contains(missing[0], `"`+strings.ToLower(message[1])+`"`) {
				t.Errorf("without %s: %q", message[0], missing)
			}
		}
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	right := []string{"1,000<!--a.count-->", "64 KiB<!--b/a.size-->", "0.6 seconds<!--a.wait-->"}
	wrong := []string{"100<!--a.count-->", "64 MiB<!--b/a.size-->", "1<!--a.renamed-->", "1<!--a.twice-->", "many<!--a.count-->", "1,000 parts<!--a.count-->"}
	violations, err := checkLimits(writeModule(t, map[string]string{
		"go.mod":                   "module ringbin\ngo 1.26\n",
		"a/a.go":                   "package a; const count, wait, twice = 1000, 600_000_000, 1",
		"b/a/a.go":                 "package a; const size, twice = 64 << 10, 1",
		"docs/reference/limits.md": strings.Join(slices.Concat(right, wrong), " | "),
	}))
	if err != nil {
		t.Fatal(err)
	}

	if len(violations) != len(wrong) {
		t.Fatalf("%d findings, want %d: %q", len(violations), len(wrong), violations)
	}
	for i, v := range violations {
		if !strings.Contains(v, strings.TrimPrefix(wrong[i], "many")) {
			t.Errorf("%s, want %s", v, wrong[i])
		}
	}
}
