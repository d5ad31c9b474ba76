//go:build !quick

package release_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// TestConsumer compiles programs that were written for released versions. If "make
// upgrade" runs it, it instead runs the tests of the program for that release, unless a later one
// has them too. Each program is a module of its own.
func TestConsumer(t *testing.T) {
	testenv.Long(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	programs, err := filepath.Glob("testdata/*/consumer")
	if err != nil || len(programs) == 0 {
		t.Fatal(err, programs)
	}
	for _, program := range programs {
		release := filepath.Base(filepath.Dir(program))
		if releasedBin != "" && release != releasedName {
			continue
		}
		if later := continuation(t, program, programs); releasedBin != "" && later != "" {
			t.Logf("the tests of %s run as a part of %s", program, later)
			continue
		}
		t.Run(release, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(program)); err != nil {
				t.Fatal(err)
			}
			for _, name := range []string{"go.mod", "go.sum"} { // with the same dependencies as this module
				b, err := os.ReadFile(filepath.Join(root, name))
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, name), bytes.Replace(b, []byte("module ringbin\n"), []byte("module example.org/consumer\n"), 1), 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			// A replaced module has a version in its file names, so go would compile all of ringbin again.
			command(t, dir, "work", "init", ".", root)
			if releasedBin == "" {
				command(t, dir, "build", ".")
				return
			}
			addFirstAccount(t, dir)
			command(t, dir, "test", "-vet=off", "-count=1", "-timeout", "5m", ".")
		})
	}
}

// addFirstAccount takes the upgrade step for the copy of a program that pastes anonymously on a node without accounts.
func addFirstAccount(t *testing.T, dir string) {
	t.Helper()
	const beforePaste = "url := \"http://\" + n.Addresses().HTTP\n"
	const createAccount = `if !again {
	req, _ := http.NewRequestWithContext(ctx, "POST", url+"/api/admin/accounts", bytes.NewBufferString("{\"email\":\"a@example.com\",\"name\":\"A\"}"))
	req.Header = http.Header{"Authorization": {"Bearer " + n.AdminToken()}, "Content-Type": {"application/json"}}
	if _, err := http.DefaultClient.Do(req); err != nil {
		t.Fatal(err)
	}
}
`
	file := filepath.Join(dir, "consumer_test.go")
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, bytes.Replace(b, []byte(beforePaste), []byte(beforePaste+createAccount), 1), 0o600); err != nil {
		t.Fatal(err)
	}
}

// continuation returns a program that has all tests of the given one and more, or "".
func continuation(t *testing.T, program string, all []string) string {
	t.Helper()
	tests := func(program string) string {
		b, err := os.ReadFile(filepath.Join(program, "consumer_test.go"))
		_, code, found := strings.Cut(string(b), "\n)\n") // after the imports
		if err != nil || !found {
			t.Fatalf("the tests of %s: %v", program, err)
		}
		return code
	}
	own := tests(program)
	for _, other := range all {
		if more := tests(other); len(more) > len(own) && strings.HasPrefix(more, own) {
			return other
		}
	}
	return ""
}

func command(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
