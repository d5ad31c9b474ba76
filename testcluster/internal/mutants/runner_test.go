package mutants

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
)

const (
	seedsMax   = 10              // number of seeds within which a test must catch its bug
	runTimeMax = 3 * time.Minute // for one seed
)

// runner runs tests that were built with all bugs.
type runner struct {
	root     string
	binaries map[string]string       // by package
	controls map[string]func() error // by package and name; runs the test without a bug, once for all its mutants
}

func newRunner(t *testing.T, root string, overlay Overlay, mutants []Mutant) *runner {
	t.Helper()
	overlayPath, err := overlay.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}

	r := &runner{root: root, binaries: map[string]string{}, controls: map[string]func() error{}}
	for _, m := range mutants {
		for _, test := range m.Tests {
			r.build(t, overlayPath, test.Package)
			r.controls[test.Package+test.Name] = sync.OnceValue(func() error { return r.control(t, test) })
		}
	}
	return r
}

func (r *runner) build(t *testing.T, overlayPath, pkg string) {
	t.Helper()
	if r.binaries[pkg] != "" {
		return
	}

	binary := filepath.Join(t.TempDir(), filepath.Base(pkg)+".test")
	cmd := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", overlayPath, "-o", binary, "./"+pkg)
	cmd.Dir = r.root
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s does not compile with the mutants: %v\n%s", pkg, err, output)
	}
	r.binaries[pkg] = binary
}

func (r *runner) control(t *testing.T, test Test) error {
	t.Helper()
	if os.Getenv("RINGBIN_MUTANTS_CONTROL") == "0" {
		return nil
	}

	test.Env = nil
	output, err := r.run(t, "", test, 1)
	if err != nil {
		return fmt.Errorf("%w:\n%s", err, output)
	}
	if !strings.Contains(output, "--- PASS: "+test.Name+" ") {
		return errors.New("it did not run:\n" + output)
	}
	return nil
}

// catch tries seeds until the test catches the bug, and returns the line of output that shows it.
func (r *runner) catch(t *testing.T, m Mutant, test Test) (seed int, said string) {
	t.Helper()
	if err := r.controls[test.Package+test.Name](); err != nil {
		t.Fatalf("%s does not pass without a bug: %v", test.Name, err)
	}

	says := regexp.MustCompile(test.Says)
	for seed = 1; seed <= seedsMax; seed++ {
		output, err := r.run(t, m.Name, test, seed)
		if err == nil {
			continue
		}
		for line := range strings.Lines(output) {
			if says.MatchString(line) {
				return seed, strings.TrimSpace(line)
			}
		}
		t.Logf("%s failed for another reason:\n%s", test.Name, output)
	}

	t.Fatalf("in %d seeds, %s did not notice that %s", seedsMax, test.Name, m.Bug)
	return 0, ""
}

// run runs a test with a bug enabled, or with none.
func (r *runner) run(t *testing.T, mutant string, test Test, seed int) (string, error) {
	t.Helper()
	limit := testenv.Scale(runTimeMax).String()
	cmd := exec.CommandContext(t.Context(), r.binaries[test.Package], "-test.v", "-test.run", "^"+test.Name+"$", "-test.timeout", limit)
	cmd.Dir = filepath.Join(r.root, test.Package)
	cmd.Env = append(cmd.Environ(),
		"RINGBIN_MUTANT="+mutant,
		"RINGBIN_TEST_LONG=1",
		"RINGBIN_CHAOS_SEED="+strconv.Itoa(seed),
		"RINGBIN_CHAOS_TIME=1s",
		"RINGBIN_CHAOS_KEEP="+t.TempDir(),
	)
	cmd.Env = append(cmd.Env, test.Env...)

	output, err := cmd.CombinedOutput()
	return string(output), err
}
