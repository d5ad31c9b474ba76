package main

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/api/client"
	"ringbin/cmd/internal/bench"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
)

// completeWithin is the timeout for fetching names from the cluster during shell completion.
const completeWithin = 2 * time.Second

// apis are the names of the HTTP APIs for which there are keys.
var apis = []string{accounts.APIHashBin, accounts.APIPaste69, accounts.APIJSONBin, accounts.APIPasteWizard, meta.APIS3}

// flagValues maps each option that has a fixed set of values to those values, for shell completion.
var flagValues = map[string][]string{
	"output":     {"text", "json"},
	"log-level":  {"debug", "info", "warn", "error"},
	"log-format": {"text", "json"},
	"raft-log":   {"bolt", "pebble"},
	"smtp-tls":   {"starttls", "tls", "none"},
	"api":        apis,
	"scopes":     {"read", "write", "admin", "append", "get", "list", "put", "delete", "lock", "publish", "bypass"},
	"keys":       {"uniform", "zipf"},
	"workloads":  bench.WorkloadNames(),
}

// completeFlag registers a flag's completion if a shell is asking for one. Cobra stores it in a global
// map, which would otherwise keep every command tree of the process alive.
func completeFlag(cmd *cobra.Command, flag string, values cobra.CompletionFunc) {
	if slices.Contains(os.Args, cobra.ShellCompRequestCmd) || slices.Contains(os.Args, cobra.ShellCompNoDescRequestCmd) {
		_ = cmd.RegisterFlagCompletionFunc(flag, values) // fails only for an unknown or already registered flag
	}
}

// registerFlagCompletions registers shell completion for the values of a command's flags.
func registerFlagCompletions(cmd *cobra.Command) {
	complete := func(f *pflag.Flag) {
		values := cobra.NoFileCompletions
		switch {
		case flagValues[f.Name] != nil:
			values = cobra.FixedCompletions(flagValues[f.Name], cobra.ShellCompDirectiveNoFileComp)
		case isFileFlag(f):
			return // the shell's own completion
		case isDirectoryFlag(f):
			values = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
		}
		completeFlag(cmd, f.Name, values)
	}
	visitDeclaredFlags(cmd, complete)
	if cmd.ValidArgsFunction == nil && !strings.Contains(cmd.Use, "FILE") && !strings.Contains(cmd.Use, "DIR") {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
}

// A names function asks the cluster for the possible values of an argument, for shell completion.
// Each value comes with a description.
type names func(ctx context.Context, c *client.Client) ([]cobra.Completion, error)

// remoteCompletion returns a shell completion function that calls n to fetch candidates from the cluster. It completes
// only the first argument, unless `all` is true. It calls connect (o.accountClient or o.operatorClient) to get a
// client.
func (o *clientOptions) remoteCompletion(connect func() (*client.Client, error), all bool, n names) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 && !all {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		if err := mergeOptions(cmd); err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		o.timeout = min(o.timeout, completeWithin)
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
		case slices.Contains(typed, value), value != sanitizeForTerminal(value):
		case isDescribed:
			usable = append(usable, cobra.CompletionWithDesc(value, sanitizeForTerminal(description)))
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

func completeMemberNames(ctx context.Context, c *client.Client) ([]cobra.Completion, error) {
	var s operations.ClusterStatus
	if err := c.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return nil, err
	}
	var all []cobra.Completion
	for _, n := range s.Nodes {
		state := "down"
		if n.Alive {
			state = "up"
		}
		all = append(all, cobra.CompletionWithDesc(n.Name, n.RPC+", "+state))
	}
	return all, nil
}

func completeAccountNames(ctx context.Context, c *client.Client) ([]cobra.Completion, error) {
	found, err := fetchAllPages[account](ctx, c, "/api/admin/accounts", "accounts")
	all := make([]cobra.Completion, 0, len(found))
	for _, a := range found {
		all = append(all, cobra.CompletionWithDesc(a.ID, a.Email))
		if a.Email != "" {
			all = append(all, cobra.CompletionWithDesc(a.Email, a.ID))
		}
	}
	return all, err
}

func completeContentNames(ctx context.Context, c *client.Client) ([]cobra.Completion, error) {
	found, err := listUploads(ctx, c, nil, true, liveFiles)
	all := make([]cobra.Completion, 0, len(found))
	for _, m := range found {
		all = append(all, cobra.CompletionWithDesc(m.CID, "of "+m.Uploaded.Format(time.DateTime)))
		if m.Filename != "" && m.Filename == sanitizeForTerminal(m.Filename) {
			all = append(all, m.Filename)
		}
	}
	return all, err
}

// completeSettingNames returns a shell completion function that offers the names of all settings, with `suffix`
// appended.
func completeSettingNames(suffix string, then cobra.ShellCompDirective) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
		var all []cobra.Completion
		for _, s := range meta.DescribeSettings() {
			all = append(all, s.Name+suffix)
		}
		return all, then
	}
}
