package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// ConfigCommand returns the command "config". The function newRoot constructs a silent tree of all commands,
// against which a configuration file is checked.
func ConfigCommand(newRoot func() *cobra.Command) *cobra.Command {
	check := &cobra.Command{
		Use: "check [FILE]", Short: "Check a configuration file without starting a node", Args: cobra.MaximumNArgs(1),
		Long: `Check a configuration file for unknown options and invalid values.

If the file contains node options, the command also runs the startup checks of
"ringbin serve", using the current environment variables. It verifies that the
options are consistent and that the secret, certificate and other files are
readable. It does not open any ports or the data directory, so it is safe to use
while the node is running. A file that is named standby.toml, or has only a
standby's options, gets the checks of "ringbin standby follow".

Before an upgrade, run the command with the new version. It then also warns of options
whose effect the upgrade changes.

FILE defaults to the value of --config, or to ` + cli.PackagedConfig + `. If root
checks that file under systemd, the command tests every path as the service sees it.`,
		// Do not load this command's own options from the file that it checks.
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			optionsErr := cli.ApplyEnvAndConfig(cmd, nil, os.LookupEnv)
			formatErr := cli.CheckOutputFormat(cmd)
			return exitcode.Attach(exitcode.Usage, errors.Join(optionsErr, formatErr))
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			path := cmp.Or(append(args, cmd.Flag("config").Value.String(), cli.PackagedConfig)...)
			file, err := cli.ReadConfigFile(path)
			if err != nil {
				return exitcode.Usagef("config %s: %w", path, err)
			}
			if len(file) == 0 {
				return exitcode.Usagef("%s sets no option: a node requires at least data-dir", path)
			}

			c := configCheck{
				cmd:       cmd,
				newRoot:   newRoot,
				path:      path,
				file:      file,
				asService: cli.IsFlagTrue(cmd, asServiceFlag),
				startOnly: cli.IsFlagTrue(cmd, startOnlyFlag),
			}
			ofNode, err := c.run()
			if err != nil {
				return exitcode.Usagef("%s: %s", path, describeFaults(err))
			}

			return cli.PrintResult(cmd, map[string]any{"file": path, "options": len(file), "node": ofNode}, func(w io.Writer) {
				if ofNode {
					_, _ = fmt.Fprintf(w, "%s is valid\n", path)
				} else {
					_, _ = fmt.Fprintf(w, "%s is valid for clients; it has no options of a node\n", path)
				}
			})
		},
	}

	check.Flags().Bool(asServiceFlag, false, "this process has the user and the view of the service")
	check.Flags().Bool(startOnlyFlag, false, "ignore the faults with which a node still starts")
	for _, name := range []string{asServiceFlag, startOnlyFlag} {
		check.Flags().Lookup(name).Hidden = true
		cli.IgnoreEnvironment(check.Flags(), name)
	}

	return cli.ParentCommand("config", "Work with configuration files", check)
}

// describeFaults is [cli.ErrorLine] for each of several joined errors, of which that function would show only one.
func describeFaults(err error) string {
	joined, isJoined := err.(interface{ Unwrap() []error }) // not errors.As, because a wrapper's own text must stay
	if !isJoined {
		return cli.ErrorLine(err)
	}

	var lines []string
	for _, fault := range joined.Unwrap() {
		lines = append(lines, describeFaults(fault))
	}
	return cli.ErrorLine(errors.New(strings.Join(lines, "\n")))
}
