// Package mutants plants deliberate bugs with the go command's -overlay flag, to prove that the tests notice them.
// The product's source stays unchanged. Each bug is a mistake that a programmer might make at its place.
//
// The files in testdata describe the bugs. An edit quotes text that occurs exactly once in a source file, with
// insertions between {+ and +}. In an insertion, BUG is true if RINGBIN_MUTANT names the mutant:
//
//	if len(rest) == 0{+ || BUG+} {
//
// Edits only insert, so they never conflict, and one build serves all mutants.
package mutants

import (
	"fmt"
	"path/filepath"

	"github.com/BurntSushi/toml"
)

// Mutant is a deliberate bug, with the tests that must catch it.
type Mutant struct {
	Name  string
	Bug   string // what goes wrong
	Tests []Test `toml:"test"`
	Edits []Edit `toml:"edit"`
}

// Test is a test that must fail with a bug, and pass without it.
type Test struct {
	Package string // directory below the module's root
	Name    string
	Says    string   // regular expression for the failure; any other failure proves nothing
	Env     []string // variables with which the test finds the bug sooner
}

// Edit is one place of a bug.
type Edit struct {
	File string // path below the module's root
	Text string
}

// Load reads the mutants from the TOML files in a directory.
func Load(dir string) ([]Mutant, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.toml"))
	if err != nil {
		return nil, err
	}

	var all []Mutant
	for _, path := range paths {
		var file struct{ Mutant []Mutant }
		keys, err := toml.DecodeFile(path, &file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if unknown := keys.Undecoded(); len(unknown) > 0 {
			return nil, fmt.Errorf("%s: unknown key %s", path, unknown[0])
		}
		all = append(all, file.Mutant...)
	}
	return all, nil
}
