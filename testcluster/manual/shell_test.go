package manual

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
)

// Timeouts of a command and of the end of a shell.
const (
	commandWait = 2 * time.Minute
	exitWait    = 10 * time.Second
)

// shell is a bash that runs one command after the other, so that variables and directories stay as
// for somebody who types them.
type shell struct {
	t       *testing.T
	dir     string // of the scripts and their output, as this process sees it
	inside  string // the same directory, as the shell sees it
	in      io.WriteCloser
	results chan string // what the shell reports after each command
	n       int
}

// startShell starts a shell by a command that ends in running bash. It ends with the test.
func startShell(t *testing.T, cmd *exec.Cmd, dir, inside string) *shell {
	t.Helper()
	s := &shell{t: t, dir: dir, inside: inside, results: make(chan string)}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var errs bytes.Buffer
	cmd.Stderr = &errs
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.in = in
	read := make(chan struct{})
	go func() {
		defer close(read)
		defer close(s.results)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			select {
			case s.results <- lines.Text():
			case <-t.Context().Done():
				return
			}
		}
	}()
	t.Cleanup(func() {
		_ = in.Close() // bash ends then
		late := time.AfterFunc(testenv.Scale(exitWait), func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
		defer late.Stop()
		<-read
		if err := cmd.Wait(); err != nil && t.Failed() {
			t.Logf("the shell: %v\n%s", err, errs.Bytes())
		}
	})
	// A script goes on after a command that failed. The trap remembers the first one.
	_, _ = io.WriteString(in, "trap 'failed=${failed:-$?}' ERR\n") // an error shows at the first command
	return s
}

// run runs a command and returns what it prints. ok reports whether all its parts succeeded.
func (s *shell) run(command string) (output string, ok bool) {
	s.t.Helper()
	s.n++
	name := fmt.Sprintf("command-%d", s.n)
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(command+"\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	script := s.inside + "/" + name
	_, err := fmt.Fprintf(s.in, "failed=; . %s >%s.out 2>&1 </dev/null; echo \"${failed:-0}\"\n", script, script)
	if err != nil {
		s.t.Fatalf("the shell has ended before %q: %v", command, err)
	}
	late := time.NewTimer(testenv.Scale(commandWait))
	defer late.Stop()
	var result string // empty if the shell has ended, or took too long
	select {
	case result = <-s.results:
	case <-late.C:
	}
	b, err := os.ReadFile(filepath.Join(s.dir, name+".out"))
	if err != nil || result == "" {
		s.t.Fatalf("%s\nhas not ended within %s: %v\n%s", command, commandWait, err, b)
	}
	return string(b), result == "0"
}

func TestShell(t *testing.T) {
	t.Parallel()
	s := bash(t, t.TempDir(), os.Environ())
	for _, c := range []struct {
		command, output string
		ok              bool
	}{
		{"a=1; cd /", "", true},
		{"echo $a; pwd", "1\n/\n", true},
		{"false\necho goes on", "goes on\n", false},
		{"if false; then echo no; fi\nuntil true; do :; done", "", true},
		{"cat <<'EOF'\n$a\nEOF", "$a\n", true},
		{"echo 'unfinished", "", false},
		{"cat", "", true},
	} {
		output, ok := s.run(c.command)
		if ok != c.ok || c.output != "" && output != c.output {
			t.Errorf("%q: %t %q", c.command, ok, output)
		}
	}
}

// bash starts a shell in a directory of this machine. It skips the test where there is no bash.
func bash(t *testing.T, dir string, env []string) *shell {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("no bash on this machine")
	}
	cmd := exec.Command("bash", "--norc", "--noprofile")
	cmd.Dir, cmd.Env = dir, env
	scripts := t.TempDir()
	return startShell(t, cmd, scripts, scripts)
}
