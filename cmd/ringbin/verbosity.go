package main

import (
	"fmt"

	"github.com/spf13/cobra"
)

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
