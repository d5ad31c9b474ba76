package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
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
