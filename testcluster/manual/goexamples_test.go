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

const chaosPage = "docs/use/chaos-testing.md"

// TestGoPage compiles the examples of the page about Go as one file of another module.
func TestGoPage(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := writeModule(t, "myapp.go", goExamples(t, "docs/use/go.md"))
	runGo(t, dir, "build", ".")
}

// TestChaosGuide runs the examples of the guide to chaos testing as one test file of another module.
func TestChaosGuide(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	source := goExamples(t, chaosPage)
	dir := writeModule(t, "chaos_test.go", source)

	out := runGo(t, dir, "test", "-vet=off", "-count=1", "-v", ".")
	if passed := strings.Count(out, "\n--- PASS"); passed == 0 || passed != strings.Count(source, "func Test") {
		t.Errorf("only %d examples passed:\n%s", passed, out)
	}
}

// goExamples joins the Go blocks of a page. The first one has the package clause and the imports.
func goExamples(t *testing.T, page string) string {
	t.Helper()
	var examples []string
	for _, b := range blocks(t, page) {
		if b.language == "go" {
			examples = append(examples, b.text)
		}
	}
	return strings.Join(examples, "\n\n")
}

// pythonExamples returns the Python blocks of a page, by the file name in their first line. It skips the test without Python.
func pythonExamples(t *testing.T, page string) map[string]string {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skipf("no python3 on this machine: the examples of %s need it", page)
	}

	examples := map[string]string{}
	for _, b := range blocks(t, page) {
		if b.language == "python" {
			comment, _, _ := strings.Cut(b.text, "\n")
			examples[strings.TrimPrefix(comment, "# ")] = b.text + "\n"
		}
	}
	return examples
}

// writeModule returns the directory of a new module that has one file, and can import ringbin.
func writeModule(t *testing.T, file, source string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, file), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}

	clone, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	runGo(t, dir, "mod", "init", "example.com/myapp")
	runGo(t, dir, "work", "init", ".", clone) // with the manual's replace directive, go would compile all of ringbin again
	return dir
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
