//go:build !quick

package release_test

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) {2,}\S`)
	flagLine    = regexp.MustCompile(`(?m)^ +(?:-\w, )?--([a-z][a-z0-9-]*)(?: ([a-z]\w*))? {2,}\S`)
)

// anyValue maps the type of a flag, as the help names it, to a valid value. Some lists take only absolute paths.
var anyValue = map[string]string{
	"string": "x", "strings": "/x", "stringArray": "/x", "int": "1", "uint": "1", "uint32": "1", "float": "1", "duration": "1s", "size": "1", "days": "30",
	"file": "/x", "name": "x", "members": "ann@example.com", "address": "192.0.2.7",
}

// commandsStay checks that this version accepts every command and flag of a
// released one, so that scripts still work.
func commandsStay(t *testing.T, old, now string) {
	t.Helper()
	commands, flags := 0, 0
	var walk func(path []string)
	walk = func(path []string) {
		help := output(t, old, append(slices.Clone(path), "--help"))
		args := append(slices.Clone(path), "--help")
		_, listed, _ := strings.Cut(help, "\nFlags:\n")
		for _, m := range flagLine.FindAllStringSubmatch(listed, -1) {
			if m[1] == "help" {
				continue
			}
			flag := "--" + m[1]
			if m[2] != "" {
				value, ok := anyValue[m[2]]
				if !ok {
					t.Errorf("%q %s is of type %s, for which this test has no value", path, flag, m[2])
				}
				flag += "=" + value
			}
			args, flags = append(args, flag), flags+1
		}
		if got := output(t, now, args); !strings.Contains(got, "ringbin "+strings.Join(path, " ")) {
			t.Errorf("%q does not take what it took:\n%s", args, got)
		}
		commands++
		_, below, _ := strings.Cut(help, "\nAvailable Commands:\n")
		below, _, _ = strings.Cut(below, "\n\n")
		for _, m := range commandLine.FindAllStringSubmatch(below, -1) {
			if m[1] != "help" && m[1] != "completion" {
				walk(append(slices.Clone(path), m[1]))
			}
		}
	}
	walk(nil)
	t.Logf("%d commands with %d flags of %s", commands, flags, releasedName)
	if commands < 2 || flags < 2 {
		t.Error("the help of the released program was not understood")
	}
}

// output returns what a command prints. The test fails if the command does.
func output(t *testing.T, bin string, args []string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), bin, args...)
	cmd.Env = []string{}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%q: %v", args, err)
	}
	return string(out)
}
