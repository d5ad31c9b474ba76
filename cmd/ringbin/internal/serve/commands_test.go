package serve

import (
	"io"
	"testing"

	"github.com/BurntSushi/toml"
	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
)

// newNodeRoot returns a silent command tree with only the commands that run nodes and standbys.
func newNodeRoot() *cobra.Command {
	root := &cobra.Command{Use: "ringbin"}
	root.SetOut(io.Discard)
	root.SetErr(io.Discard)
	cli.AddGlobalFlags(root)
	root.AddCommand(Command(), StandbyCommand(newNodeRoot))
	return root
}

// parseNodeCommand returns the command that args name, with its flags parsed. It does not run the command.
func parseNodeCommand(t *testing.T, args ...string) *cobra.Command {
	t.Helper()
	cmd, flags, err := newNodeRoot().Find(args)
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.ParseFlags(flags); err != nil {
		t.Fatal(err)
	}
	cmd.SetContext(t.Context())
	return cmd
}

// applySources sets the options of a command from the text of a configuration file and from environment variables.
func applySources(t *testing.T, cmd *cobra.Command, text string, variables map[string]string) {
	t.Helper()
	file := map[string]any{}
	if _, err := toml.Decode(text, &file); err != nil {
		t.Fatal(err)
	}

	lookup := func(name string) (string, bool) {
		value, ok := variables[name]
		return value, ok
	}
	if err := cli.ApplyEnvAndConfig(cmd, file, lookup); err != nil {
		t.Fatal(err)
	}
}
