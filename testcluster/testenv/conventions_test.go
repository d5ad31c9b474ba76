package testenv

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var repository = os.DirFS("../..")

// testSources returns the text of all tests, harnesses and scripts, by path. It leaves out the programs of releases.
func testSources(t *testing.T) map[string]string {
	t.Helper()
	isTestCode := regexp.MustCompile(`_test\.go$|^testcluster/.*\.(go|sh)$|/script/.*\.txtar$`)
	sources := map[string]string{}
	read := func(name string, _ fs.DirEntry, err error) error {
		if name == "testcluster/release/testdata" {
			return fs.SkipDir
		}
		if err != nil || !isTestCode.MatchString(name) {
			return err
		}
		text, err := fs.ReadFile(repository, name)
		sources[name] = string(text)
		return err
	}

	for _, top := range []string{"api", "cmd", "node", "testcluster"} {
		if err := fs.WalkDir(repository, top, read); err != nil {
			t.Fatal(err)
		}
	}
	return sources
}

// function is a function or a method.
type function struct {
	dir, name string
	uses      []string // what it calls or passes to a call, as written: "open", "node.Open"
}

func (f function) usesAny(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(f.uses, name) })
}

func parseFunctions(t *testing.T, name, text string) (functions []function) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}

	for _, declaration := range file.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok {
			functions = append(functions, function{dir: path.Dir(name), name: f.Name.Name, uses: listUses(f)})
		}
	}
	return functions
}

func listUses(f *ast.FuncDecl) (uses []string) {
	for n := range ast.Preorder(f) {
		if call, ok := n.(*ast.CallExpr); ok {
			uses = append(uses, types.ExprString(call.Fun))
			for _, argument := range call.Args {
				uses = append(uses, types.ExprString(argument))
			}
		}
	}
	return uses
}

// TestOpenedNodesScaleRaft requires each caller of node.Open to use RaftMultiplierFor, a function of its package that
// does, or the configuration of a test cluster.
func TestOpenedNodesScaleRaft(t *testing.T) {
	const helper = "testenv.RaftMultiplierFor"
	var functions []function
	for name, text := range testSources(t) {
		relevant := strings.Contains(text, "Open(") || strings.Contains(text, helper)
		if relevant && path.Ext(name) == ".go" && path.Base(name) != "example_test.go" {
			functions = append(functions, parseFunctions(t, name, text)...)
		}
	}

	scaling := map[string][]string{"testcluster": {"c.Config", "c.prepareMachine"}} // by directory
	for _, f := range functions {
		if f.usesAny(helper) {
			scaling[f.dir] = append(scaling[f.dir], helper, f.name)
		}
	}

	callers := 0
	for _, f := range functions {
		opensNode := f.usesAny("node.Open") || f.dir == "node" && f.usesAny("Open")
		if !opensNode {
			continue
		}
		callers++
		if !f.usesAny(scaling[f.dir]...) {
			t.Errorf("%s: %s opens a node: set its RaftMultiplier with %s", f.dir, f.name, helper)
		}
	}
	if callers == 0 {
		t.Error("found no call of node.Open")
	}
}

// TestClustersOfProcessesScaleRaft finds the files that form a cluster with "ringbin serve".
func TestClustersOfProcessesScaleRaft(t *testing.T) {
	forms := regexp.MustCompile(`"serve",.*(\n.*){0,3}"--join"|ringbin serve (.*\\\n)*.*--join (\$|\S+,)`)
	scales := regexp.MustCompile(`RaftMultiplierFor|\$RAFT_MULTIPLIER`)

	sources := testSources(t)
	maps.DeleteFunc(sources, func(_, text string) bool { return !strings.Contains(text, "--join") || !forms.MatchString(text) })
	if len(sources) == 0 {
		t.Error("found no cluster of processes")
	}
	for name, text := range sources {
		if !scales.MatchString(text) {
			t.Errorf("%s forms a cluster: set raft-multiplier with testenv.RaftMultiplierFor, or $RAFT_MULTIPLIER in a script", name)
		}
	}
}

// TestNamesOfSimulations guards the prefix that selects the tests of package testcluster which may run at a low
// priority. A test in real time would miss its timeouts there, and a simulation among the others would starve them.
func TestNamesOfSimulations(t *testing.T) {
	var functions []function
	for name, text := range testSources(t) {
		if path.Dir(name) == "testcluster" && strings.HasSuffix(name, "_test.go") {
			functions = append(functions, parseFunctions(t, name, text)...)
		}
	}

	simulating := []string{"testcluster.Simulate", "Simulate", "newSim"}
	for i := 0; i < len(simulating); i++ { // the list grows by the callers of its entries
		for _, f := range functions {
			if f.usesAny(simulating[i]) && !slices.Contains(simulating, f.name) {
				simulating = append(simulating, f.name)
			}
		}
	}

	for _, f := range functions {
		simulates := slices.Contains(simulating, f.name)
		if strings.HasPrefix(f.name, "Test") && strings.HasPrefix(f.name, "TestSim") != simulates {
			t.Errorf("%s simulates: %t; the prefix TestSim is for all simulations and no other tests", f.name, simulates)
		}
	}
}
