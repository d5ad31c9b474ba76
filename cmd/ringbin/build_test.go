package main

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// listPackages returns the lines that `go list` prints with the given arguments.
func listPackages(t *testing.T, args ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(out))
}

// TestOnlyTheProgramHasCCode keeps C code where no other program can import it. That code changes the whole process,
// for example its calloc. The Makefile's lint target also relies on this location.
func TestOnlyTheProgramHasCCode(t *testing.T) {
	t.Parallel()
	for _, path := range listPackages(t, "-find", "-f", "{{if .CgoFiles}}{{.ImportPath}}{{end}}", "ringbin/...") {
		if !strings.HasPrefix(path, "ringbin/cmd/ringbin/internal/") {
			t.Errorf("%s has C code: move it to cmd/ringbin/internal", path)
		}
	}
}

// TestPebbleIsCompiledOnce checks that Pebble's generic types are compiled only into packages that use Pebble
// themselves. storage/pebbledb/handles.go explains how they get into others.
func TestPebbleIsCompiledOnce(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const (
		// Pebble's block cache, which each of its handles leads to, is made of these maps.
		genericCode = "github.com/cockroachdb/swiss.(*Map[go.shape."
		format      = `{{.ImportPath}}={{.Export}}={{join .Imports ","}},`
	)
	found := false
	for _, line := range listPackages(t, "-export", "-deps", "-f", format, ".") {
		path, rest, _ := strings.Cut(line, "=")
		if !strings.HasPrefix(path, "ringbin/") {
			continue
		}
		file, imports, _ := strings.Cut(rest, "=")
		compiled, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(compiled, []byte(genericCode)) {
			continue
		}
		found = true
		if !strings.Contains(imports, "github.com/cockroachdb/pebble/v2,") {
			t.Errorf("%s compiles Pebble's generic types, because a type that it uses names a Pebble handle", path)
		}
	}
	if !found {
		t.Errorf("no package contains %s: choose another generic type of Pebble", genericCode)
	}
}
