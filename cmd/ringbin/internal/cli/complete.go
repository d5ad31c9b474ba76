package cli

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
)

// completeWithin is the timeout for fetching names from the cluster during shell completion.
const completeWithin = 2 * time.Second

// CompleteFlag registers a flag's completion if a shell is asking for one. Cobra stores it in a global
// map, which would otherwise keep every command tree of the process alive.
func CompleteFlag(cmd *cobra.Command, flag string, values cobra.CompletionFunc) {
	if slices.Contains(os.Args, cobra.ShellCompRequestCmd) || slices.Contains(os.Args, cobra.ShellCompNoDescRequestCmd) {
		_ = cmd.RegisterFlagCompletionFunc(flag, values) // fails only for an unknown or already registered flag
	}
}

// A names function asks the cluster for the possible values of an argument, for shell completion.
// Each value comes with a description.
type names func(ctx context.Context, c *client.Client) ([]cobra.Completion, error)

// RemoteCompletion returns a shell completion function that calls n to fetch candidates from the cluster. It completes
// only the first argument, unless `all` is true. It calls connect (o.AccountClient or o.OperatorClient) to get a
// client.
func (o *ClientOptions) RemoteCompletion(connect func() (*client.Client, error), all bool, n names) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 && !all {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		if err := MergeOptions(cmd); err != nil {
			return nil, cobra.ShellCompDirectiveError
		}

		o.Timeout = min(o.Timeout, completeWithin)
		c, err := connect()
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		c.Waiting = nil // the shell shows no messages

		ctx, cancel := context.WithTimeout(context.WithoutCancel(commandContext(cmd)), completeWithin)
		defer cancel()
		found, err := n(ctx, c)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		return usableCompletions(found, args), cobra.ShellCompDirectiveNoFileComp
	}
}

// usableCompletions omits the values that are already typed. The shell reads completions from a pipe and shows them on
// the terminal, so it also omits values with control characters, and escapes those in descriptions.
func usableCompletions(found []cobra.Completion, typed []string) []cobra.Completion {
	var usable []cobra.Completion
	for _, completion := range found {
		value, description, isDescribed := strings.Cut(completion, "\t")
		switch {
		case slices.Contains(typed, value), value != SanitizeForTerminal(value):
		case isDescribed:
			usable = append(usable, cobra.CompletionWithDesc(value, SanitizeForTerminal(description)))
		default:
			usable = append(usable, value)
		}
	}
	return usable
}

// commandContext returns the command's context, or context.Background during shell completion, when it has none.
func commandContext(cmd *cobra.Command) context.Context {
	if ctx := cmd.Context(); ctx != nil {
		return ctx
	}
	return context.Background()
}
