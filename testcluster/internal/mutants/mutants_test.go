package mutants

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
)

// plantAll plants every mutant whichever ones run, so that the build cache serves the next selection.
func plantAll(t *testing.T) (root string, all []Mutant, overlay Overlay) {
	t.Helper()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}

	all, err = Load("testdata")
	if err != nil || len(all) == 0 {
		t.Fatalf("%d mutants: %v", len(all), err)
	}

	overlay, err = Plant(root, all)
	if err != nil {
		t.Fatalf("%v\nAdapt the text in testcluster/internal/mutants/testdata, and run make mutants RINGBIN_MUTANTS=NAME.", err)
	}
	return root, all, overlay
}

// TestMutantsApply compiles nothing, so the change that outdates a mutant already fails in make test.
func TestMutantsApply(t *testing.T) {
	root, all, _ := plantAll(t)
	seen := map[string]bool{}
	for _, m := range all {
		if seen[m.Name] || len(m.Edits) == 0 || len(m.Tests) == 0 {
			t.Errorf("the mutant %q needs a name of its own, an edit and a test", m.Name)
		}
		seen[m.Name] = true

		for _, test := range m.Tests {
			if test.Says == "" {
				t.Errorf("%s: %s has no expected failure", m.Name, test.Name)
			}
			if !exists(t, root, test) {
				t.Errorf("%s: %s has no %s", m.Name, test.Package, test.Name)
			}
		}
	}
}

func exists(t *testing.T, root string, test Test) bool {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, test.Package, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(paths, func(path string) bool {
		source, err := os.ReadFile(path)
		return err == nil && strings.Contains(string(source), "\nfunc "+test.Name+"(")
	})
}

// TestMutants enables each bug of the list RINGBIN_MUTANTS, or "all", and checks that its tests catch it.
// They must pass without the bug. RINGBIN_MUTANTS_CONTROL=0 leaves that to make check and make chaos.
func TestMutants(t *testing.T) {
	names := os.Getenv("RINGBIN_MUTANTS")
	if names == "" {
		t.Skip("run make mutants")
	}
	root, all, overlay := plantAll(t)
	chosen := choose(t, all, names)
	r := newRunner(t, root, overlay, chosen)

	var caught summary
	t.Cleanup(func() { t.Logf("mutants:\n%s", caught.table()) }) // after the subtests

	for _, m := range chosen {
		for _, test := range m.Tests {
			t.Run(m.Name, func(t *testing.T) {
				t.Parallel()
				seed, said := r.catch(t, m, test)
				caught.add(fmt.Sprintf("%s\t%s\t%s\t%d\t%.110s\n", m.Name, test.Name, test.Package, seed, said))
			})
		}
	}
}

func choose(t *testing.T, all []Mutant, names string) []Mutant {
	t.Helper()
	if names == "all" {
		return all
	}

	var chosen []Mutant
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(m Mutant) bool { return m.Name == name })
		if i < 0 {
			t.Fatalf("RINGBIN_MUTANTS: no mutant is named %q; see testcluster/internal/mutants/testdata", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen
}

type summary struct {
	mu   sync.Mutex
	rows []string
}

func (s *summary) add(row string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rows = append(s.rows, row)
}

func (s *summary) table() string {
	slices.Sort(s.rows)

	var table strings.Builder
	out := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprint(out, "mutant\tcaught by\tpackage\tseeds\tit said\n", strings.Join(s.rows, "")) // writing to memory never fails
	_ = out.Flush()
	return table.String()
}
