package main

import (
	"fmt"

	"github.com/spf13/cobra"
)

// addGlobalFlags adds the options of all commands. -q and -v change only what goes to standard error.
func addGlobalFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.String("config", "", "TOML configuration file, overridden by flags and RINGBIN_* environment variables; with a node's file, commands connect to that node")
	f.String("output", "text", "output format: text or json")
	f.BoolP("quiet", "q", false, "suppress progress output and notices")
	f.BoolP("verbose", "v", false, "log each HTTP request and response; for a node, enable debug logging")
}

// isFlagTrue reports whether a boolean option exists and is true.
func isFlagTrue(cmd *cobra.Command, option string) bool {
	set, err := cmd.Flags().GetBool(option)
	return err == nil && set
}

// warn prints a line about something that the user may have to act on.
func warn(cmd *cobra.Command, format string, args ...any) {
	_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "ringbin: "+format+"\n", args...) // an error here can't be reported anywhere
}

// printNotice prints a line like warn does, but prints nothing with -q or --output json.
func printNotice(cmd *cobra.Command, format string, args ...any) {
	if !isFlagTrue(cmd, "quiet") && !wantsJSON(cmd) {
		warn(cmd, format, args...)
	}
}

// printHint is printNotice for commands that scripts rely on to be silent: a script that captures both
// output streams must get the result alone. It prints only if standard error is a terminal.
func printHint(cmd *cobra.Command, format string, args ...any) {
	if isTerminal(cmd.ErrOrStderr()) {
		printNotice(cmd, format, args...)
	}
}

// logLevel returns a node's log level. An explicit --log-level takes precedence over -v and -q.
func logLevel(cmd *cobra.Command, level string) string {
	switch {
	case cmd.Flags().Changed("log-level"):
		return level
	case isFlagTrue(cmd, "verbose"):
		return "debug"
	case isFlagTrue(cmd, "quiet"):
		return "warn"
	}
	return level
}
