// Package ci_test runs the Makefile and the scripts of .ci on a small module.
package ci_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"ringbin/testcluster/testenv"
)

func TestScripts(t *testing.T) {
	testenv.Long(t)
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	cache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}

	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(env *testscript.Env) error {
			env.Setenv("ROOT", root)
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("GOCACHE", strings.TrimSpace(string(cache)))
			for _, role := range []string{"AUTHOR", "COMMITTER"} {
				env.Setenv("GIT_"+role+"_NAME", "test")
				env.Setenv("GIT_"+role+"_EMAIL", "test@example.com")
			}

			env.Cd = filepath.Join(env.WorkDir, "tree")
			return copyScripts(root, env.Cd)
		},
	})
}

// copyScripts copies all of .ci except the installation of programs.
func copyScripts(root, tree string) error {
	if err := os.CopyFS(filepath.Join(tree, ".ci"), os.DirFS(filepath.Join(root, ".ci"))); err != nil {
		return err
	}
	return os.Truncate(filepath.Join(tree, ".ci", "tools"), 0)
}
