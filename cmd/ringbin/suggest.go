package main

import (
	"net"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node/shell"
)

// synonyms maps command names that users know from other programs to the equivalent ringbin commands.
var synonyms = map[string]string{
	"status": "cluster status, doctor", "health": "doctor",
	"upload": "put", "add": "put", "download": "get", "cat": "get",
	"delete": "rm", "remove": "rm", "list": "ls", "info": "stat",
	"start": "serve", "run": "serve", "validate": "config check",
}

// addUsageHints adds hints to usage errors: the likely command for an unknown one, an example for wrong arguments.
func addUsageHints(root *cobra.Command) {
	addArgumentHints(root)
	for word, meant := range synonyms {
		root.AddCommand(&cobra.Command{
			Use: word, Hidden: true, DisableFlagParsing: true,
			PersistentPreRun: func(*cobra.Command, []string) {}, // options do not matter
			RunE: func(*cobra.Command, []string) error {
				return exitcode.Usagef("unknown command %q for %q\nDid you mean this?\n%s", word, root.Name(), meant)
			},
		})
	}
}

// addArgumentHints adds an example to the errors for a wrong number of arguments.
func addArgumentHints(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		addArgumentHints(sub)
	}
	check := cmd.Args
	if check == nil {
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err == nil {
			return nil
		}
		if cmd.HasSubCommands() && (len(args) != 1 || !isAddress(args[0]) || optionForArgument(cmd, args[0]) == "") {
			return err // an unknown subcommand
		}
		example, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n")
		example, _, _ = strings.Cut(example, "  #")
		_, wanted, takesArguments := strings.Cut(cmd.Use, " ")
		switch {
		case takesArguments && len(args) == 0:
			return exitcode.Usagef("%s needs %s, for example: %s", cmd.Name(), wanted, example)
		case takesArguments:
			return exitcode.Usagef("%w; for example: %s", err, example)
		case len(args) == 1 && optionForArgument(cmd, args[0]) != "":
			return exitcode.Usagef("%s takes no arguments. Did you mean this? %s %s", cmd.Name(), cmd.CommandPath(), optionForArgument(cmd, args[0]))
		}
		return exitcode.Usagef("%s takes no arguments, but got %q; for example: %s", cmd.Name(), args[0], example)
	}
}

// optionForArgument returns the option that a stray argument was probably meant for, with its value, or "".
func optionForArgument(cmd *cobra.Command, arg string) string {
	var names []string
	switch {
	case isAddress(arg):
		names = []string{"url", "admin-url"}
		if !strings.Contains(arg, "://") {
			arg = "http://" + arg
		}
	case strings.HasSuffix(arg, ".toml"):
		names = []string{"config"}
	case arg != "":
		names = []string{"data-dir"}
	}
	for _, name := range names {
		if f := cmd.Flags().Lookup(name); f != nil && !f.Hidden {
			return "--" + name + " " + shell.Quote(arg)
		}
	}
	return ""
}

// isAddress reports whether an argument is a URL or has the form host:port.
func isAddress(arg string) bool {
	_, port, _ := net.SplitHostPort(arg) // the port is empty after an error
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil || strings.Contains(arg, "://")
}
