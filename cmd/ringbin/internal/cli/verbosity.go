package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// Warn prints a line about something that the user may have to act on.
func Warn(cmd *cobra.Command, format string, args ...any) {
	_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "ringbin: "+format+"\n", args...) // an error here can't be reported anywhere
}

// PrintNotice prints a line like Warn does, but prints nothing with -q or --output json.
func PrintNotice(cmd *cobra.Command, format string, args ...any) {
	if !IsFlagTrue(cmd, "quiet") && !WantsJSON(cmd) {
		Warn(cmd, format, args...)
	}
}

// PrintHint is PrintNotice for commands that scripts rely on to be silent: a script that captures both
// output streams must get the result alone. It prints only if standard error is a terminal.
func PrintHint(cmd *cobra.Command, format string, args ...any) {
	if IsTerminal(cmd.ErrOrStderr()) {
		PrintNotice(cmd, format, args...)
	}
}
