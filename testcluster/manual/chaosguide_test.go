package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// TestChaosGuide runs the examples of the guide to chaos testing as one test file of another module.
func TestChaosGuide(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	var examples []string
	for _, b := range blocks(t, "docs/use/chaos-testing.md") {
		if b.language == "go" {
			examples = append(examples, b.text)
		}
	}
	source := strings.Join(examples, "\n\n")

	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "chaos_test.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	clone, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	runGo(t, dir, "mod", "init", "example.com/myapp")
	runGo(t, dir, "work", "init", ".", clone) // with the guide's replace directive, go would compile all of ringbin again

	out := runGo(t, dir, "test", "-vet=off", "-count=1", "-v", ".")
	if passed := strings.Count(out, "\n--- PASS"); passed == 0 || passed != strings.Count(source, "func Test") {
		t.Errorf("only %d examples passed:\n%s", passed, out)
	}
}

// runGo runs the go command without this project's environment variables, except for the scale of time limits.
func runGo(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "RINGBIN_") && !strings.HasPrefix(v, "RINGBIN_TEST_SCALE=")
	})
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("go %v: %v\n%s", args, err, out)
	}
	return string(out)
}
