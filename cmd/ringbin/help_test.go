package main

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/tools/txtar"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/testcluster/testenv"
)

// eachCommand calls visit for the root command and all others that the help lists.
func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && sub.Name() != "completion" && sub.Name() != "help" {
			eachCommand(sub, visit)
		}
	}
}

func testRoot() *cobra.Command {
	return newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
}

// parseLine returns the command that a line calls, without the program's name, and an error if the
// command does not accept its flags and arguments.
func parseLine(line string) (*cobra.Command, error) {
	called, args, err := testRoot().Find(shellWord.FindAllString(line, -1))
	if err == nil {
		err = called.ParseFlags(args)
	}
	if err == nil {
		err = called.ValidateArgs(called.Flags().Args())
	}
	return called, err
}

// shellWord matches a word of a command line, which may have spaces between double quotes.
var shellWord = regexp.MustCompile(`(?:"[^"]*"|\S)+`)

// TestExamples: each command has an example, and each example is a command line that is accepted.
func TestExamples(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	eachCommand(testRoot(), func(cmd *cobra.Command) {
		path, lines := pathOf(cmd), strings.Split(strings.ReplaceAll(cmd.Example, "\\\n", ""), "\n")
		if cmd.Example == "" {
			t.Errorf("%q has no example", path)
			return
		}
		for _, example := range lines {
			line, _, _ := strings.Cut(example, "  #")
			_, line, found := strings.Cut(line, "ringbin ")
			line, _, _ = strings.Cut(line, "|")
			called, err := parseLine(line)
			if !found || err != nil || !strings.HasPrefix(pathOf(called), path) {
				t.Errorf("%q of %q calls %q: %v", example, path, pathOf(called), err)
			}
		}
	})
	for _, f := range txtar.Parse(examples).Files {
		if cmd, _, err := testRoot().Find(strings.Fields(f.Name)[1:]); err != nil || cmd.CommandPath() != f.Name {
			t.Errorf("there are examples for %q, which is no command: %v", f.Name, err)
		}
	}
}

// pathOf returns a command's path without the name of the program.
func pathOf(cmd *cobra.Command) string {
	_, path, _ := strings.Cut(cmd.CommandPath(), " ")
	return path
}

// TestHelpGroups: every command and every flag of serve stands below a heading, and the headings
// are where programs expect the lists.
func TestHelpGroups(t *testing.T) {
	t.Parallel()
	root := testRoot()
	for _, cmd := range root.Commands() {
		if cmd.IsAvailableCommand() && cmd.GroupID == "" && !slices.Contains([]string{"version", "help", "completion"}, cmd.Name()) {
			t.Errorf("%s is in no group", cmd.Name())
		}
	}
	serve := parsed(t, "serve")
	serve.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[cli.AnnotationGroup] == nil && f.Name != "help" {
			t.Errorf("--%s of serve is in no group", f.Name)
		}
	})
	for _, c := range []struct {
		args string
		want []string
	}{
		{"--help", []string{"\nExamples:\n  ringbin dev", "\nAvailable Commands:\n Content\n  cid ", "\n For operators\n", "\nFlags:\n", "\nAdditional help topics:\n  ringbin configuration"}},
		{"serve --help", []string{"\nFlags:\n This node\n      --data-dir string ", "\n Addresses\n      --http string ", "\nGlobal Flags:\n"}},
		{"put --help", []string{"\nExamples:\n  ringbin put notes.txt photo.jpg --days 90\n", "\nFlags:\n      --days days ", "\n\n Connection and credentials\n      --ca-file string "}},
	} {
		var out bytes.Buffer
		if code := run(streams{in: strings.NewReader(""), out: &out, err: &out}, strings.Fields(c.args)); code != 0 {
			t.Errorf("%s: exit code %d", c.args, code)
		}
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: no %q in\n%s", c.args, want, out.String())
			}
		}
		if strings.Contains(out.String(), "--smtp-password ") || strings.Contains(out.String(), "--cluster-secret ") {
			t.Errorf("%s offers a secret on the command line", c.args)
		}
	}
}

// TestFlagValues: each option with a list of values exists, and accepts them.
func TestFlagValues(t *testing.T) {
	t.Parallel()
	for name, values := range flagValues {
		found := false
		eachCommand(testRoot(), func(cmd *cobra.Command) {
			f := cmd.NonInheritedFlags().Lookup(name)
			if f == nil {
				return
			}
			found = true
			for _, v := range values {
				if err := f.Value.Set(v); err != nil {
					t.Errorf("--%s %s: %v", name, v, err)
				}
			}
		})
		if !found {
			t.Errorf("no command has --%s", name)
		}
	}
}

func TestDescriptionsAreWrapped(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	eachCommand(newRootCommand(streams{out: &out, err: &out}), func(cmd *cobra.Command) {
		out.Reset()
		words := strings.Join(strings.Fields(cmd.Long), " ")
		cmd.HelpFunc()(cmd, nil)
		description, _, _ := strings.Cut(out.String(), "Usage:")
		if !strings.HasPrefix(strings.Join(strings.Fields(description), " "), words) {
			t.Errorf("%s: the description has changed:\n%s", cmd.CommandPath(), description)
		}
		for line := range strings.SplitSeq(description, "\n") {
			if len(line) > helpWidthMax && !strings.HasPrefix(line, " ") {
				t.Errorf("%s: a line of %d characters", cmd.CommandPath(), len(line))
			}
		}
	})
}
