//go:build !quick

package release_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestUpgradeConsumer runs the tests of a program that follows the release's manual, in a module of its own.
func TestUpgradeConsumer(t *testing.T) {
	needRelease(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", releasedName, "consumer"))); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"go.mod", "go.sum"} { // with the same dependencies as this module
		b, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		b = bytes.Replace(b, []byte("module ringbin\n"), []byte("module example.org/consumer\n"), 1)
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	// A replaced module has a version in its file names, so go would compile all of ringbin again.
	command(t, dir, "work", "init", ".", root)
	command(t, dir, "test", "-vet=off", "-count=1", "-timeout", "5m", ".")
}

func command(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
