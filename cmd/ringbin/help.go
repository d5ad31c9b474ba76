package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"
	"golang.org/x/tools/txtar"

	"ringbin/cmd/internal/bench"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// examples has command lines for the help of each command.
//
//go:embed examples.txtar
var examples []byte

// addCommandGroup adds commands to root, and lists them under their own heading in the help.
func addCommandGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// finishCommandTree adds help topics, examples and shell completion to the command tree. The manual
// can then be generated from the tree and [exitcode.Table] alone. A generator finds each flag's
// help heading in Annotations[cli.AnnotationGroup].
func finishCommandTree(root *cobra.Command) {
	root.AddCommand(exitCodesTopic(), configurationTopic())
	width := terminalWidth(root.OutOrStdout())
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		printUsage(cmd, width)
		return nil
	})
	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		cmd.Long = wrapParagraphs(cmp.Or(cmd.Long, cmd.Short), min(cmp.Or(width, helpWidthMax), helpWidthMax))
		printHelp(cmd, args)
	})
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return exitcode.Attach(exitcode.Usage, err) })
	addValidationAndCompletion(root) // before Find, which adds the inherited flags to a command
	for _, f := range txtar.Parse(examples).Files {
		if cmd, _, err := root.Find(strings.Fields(f.Name)[1:]); err == nil { // a test finds wrong names
			cmd.Example = "  " + strings.ReplaceAll(strings.TrimSpace(string(f.Data)), "\n", "\n  ")
		}
	}
}

func addValidationAndCompletion(cmd *cobra.Command) {
	cli.NormalizeFlagValues(cmd)
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			return exitcode.Attach(exitcode.Usage, check(cmd, args))
		}
	}
	registerFlagCompletions(cmd)
	for _, sub := range cmd.Commands() {
		addValidationAndCompletion(sub)
	}
}

// apis are the names of the HTTP APIs for which there are keys.
var apis = []string{accounts.APIHashBin, meta.APIUpload, accounts.APIPaste69, accounts.APIJSONBin, accounts.APIPasteWizard, meta.APIS3}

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

// registerFlagCompletions registers shell completion for the values of a command's flags.
func registerFlagCompletions(cmd *cobra.Command) {
	complete := func(f *pflag.Flag) {
		values := cobra.NoFileCompletions
		switch {
		case flagValues[f.Name] != nil:
			values = cobra.FixedCompletions(flagValues[f.Name], cobra.ShellCompDirectiveNoFileComp)
		case cli.IsFileFlag(f):
			return // the shell's own completion
		case cli.IsDirectoryFlag(f):
			values = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
		}
		cli.CompleteFlag(cmd, f.Name, values)
	}
	cli.VisitDeclaredFlags(cmd, complete)
	if cmd.ValidArgsFunction == nil && !strings.Contains(cmd.Use, "FILE") && !strings.Contains(cmd.Use, "DIR") {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
}

// exitCodesTopic returns the help topic that explains the exit codes.
func exitCodesTopic() *cobra.Command {
	var b strings.Builder
	b.WriteString("ringbin exits with one of the following codes:\n\n")
	tw := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, r := range exitcode.Table {
		_, _ = fmt.Fprintf(tw, "  %d\t%s\n", r.Code, r.Meaning)
		if r.Next != "" {
			_, _ = fmt.Fprintf(tw, "  \t  what to do: %s\n", r.Next)
		}
	}
	_ = tw.Flush() // a strings.Builder never fails
	return &cobra.Command{Use: "exit-codes", Short: "Exit codes and their meanings", Long: b.String()}
}

func configurationTopic() *cobra.Command {
	return &cobra.Command{Use: "configuration", Short: "Flags, environment variables and configuration files", Long: `Every option can be set with a flag, an environment variable or a configuration
file. The sources take precedence in this order:

  1. Flag                  --data-dir /var/lib/ringbin
  2. Environment variable  RINGBIN_DATA_DIR=/var/lib/ringbin
  3. Configuration file    data-dir = "/var/lib/ringbin"
  4. Saved login           (client commands only)

The configuration file is in TOML format. Specify it with --config or
RINGBIN_CONFIG. Keys saved by "ringbin login" are only sent to the URLs that
they were saved for.

Secrets can be read from files (--key-file, --admin-token-file,
--cluster-secret-file, --paste-key-file, --smtp-password-file) or from the
environment (RINGBIN_KEY, RINGBIN_ADMIN_TOKEN, RINGBIN_CLUSTER_SECRET,
RINGBIN_PASTE_KEY, RINGBIN_SMTP_PASSWORD).

An empty environment variable is treated as unset, except for RINGBIN_ADMIN=,
which disables the admin port. ringbin does not expand ~ or $HOME in paths, and
rejects paths in which the shell has left them unexpanded.

Numbers are decimal, without thousands separators. Sizes accept a unit: 64MiB is
64 x 2^20 bytes and 64MB is 64 x 10^6 bytes. Durations require a unit, such as
90s, 12h, 7d, "2 weeks", 6mo (180 days) or 1y (365 days).`}
}

// sharedGroups follow a command's own flags in the help, in this order.
var sharedGroups = []string{cli.GroupBackupAccess, cli.GroupConnection}

// terminalWidth returns the width of a terminal in characters. It returns 0, which means no line breaks, for
// any other stream.
func terminalWidth(stream any) int {
	f := cli.FileOf(stream)
	if f == nil {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// helpWidthMax is the length of the longest line in a command's description.
const helpWidthMax = 100

// wrapParagraphs fills the paragraphs that have a line longer than `width` again. It leaves those with indented lines,
// which are tables or commands.
func wrapParagraphs(text string, width int) string {
	paragraphs := strings.Split(text, "\n\n")
	for i, p := range paragraphs {
		if strings.Contains("\n"+p, "\n ") || !slices.ContainsFunc(strings.Split(p, "\n"), func(line string) bool { return len(line) > width }) {
			continue
		}
		var lines []string
		for word := range strings.FieldsSeq(p) {
			if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= width {
				lines[last] += " " + word
			} else {
				lines = append(lines, word)
			}
		}
		paragraphs[i] = strings.Join(lines, "\n")
	}
	return strings.Join(paragraphs, "\n\n")
}

// printUsage prints how a command is used. It prints cobra's usual text, but groups commands and
// flags under headings.
func printUsage(cmd *cobra.Command, width int) {
	w := cmd.OutOrStderr()
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	line("Usage:")
	if cmd.Runnable() {
		line("  %s", cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		line("  %s [command]", cmd.CommandPath())
	}
	if cmd.HasExample() {
		line("\nExamples:\n%s", cmd.Example)
	}
	if cmd.HasAvailableSubCommands() {
		line("\nAvailable Commands:\n%s", formatCommandList(cmd))
	}
	for _, part := range []struct {
		title string
		flags *pflag.FlagSet
	}{{"Flags", cmd.LocalFlags()}, {"Global Flags", cmd.InheritedFlags()}} {
		if part.flags.HasAvailableFlags() {
			line("\n%s:\n%s", part.title, strings.TrimRight(flagUsages(part.flags, width), "\n"))
		}
	}
	if cmd.HasHelpSubCommands() {
		line("\nAdditional help topics:")
		for _, sub := range cmd.Commands() {
			if sub.IsAdditionalHelpTopicCommand() {
				line("  %-*s  %s", sub.CommandPathPadding(), sub.CommandPath(), sub.Short)
			}
		}
	}
	if cmd.HasAvailableSubCommands() {
		line("\nUse \"%s [command] --help\" for more information about a command.", cmd.CommandPath())
	}
	if !cmd.HasParent() {
		line("%s", cli.ManualLocationHint())
	}
}

// formatCommandList returns the help text that lists cmd's subcommands, under group headings if cmd has groups.
func formatCommandList(cmd *cobra.Command) string {
	var b strings.Builder
	for _, g := range slices.Concat(cmd.Groups(), []*cobra.Group{{Title: "Other"}}) {
		if len(cmd.Groups()) > 0 {
			b.WriteString(" " + g.Title + "\n")
		}
		for _, sub := range cmd.Commands() {
			if sub.GroupID == g.ID && (sub.IsAvailableCommand() || sub.Name() == "help") {
				fmt.Fprintf(&b, "  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
			}
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

// flagUsages returns the help text for a set of flags. The command's own come first, under group headings if there are
// several groups.
func flagUsages(all *pflag.FlagSet, width int) string {
	var titles []string
	groups := map[string]*pflag.FlagSet{}
	all.VisitAll(func(f *pflag.Flag) {
		title := "Other"
		if named := f.Annotations[cli.AnnotationGroup]; named != nil {
			title = named[0]
		}
		if groups[title] == nil {
			groups[title] = pflag.NewFlagSet("", pflag.ContinueOnError)
			groups[title].SortFlags = all.SortFlags
			titles = append(titles, title)
		}
		groups[title].AddFlag(f)
	})

	own := slices.DeleteFunc(titles, func(title string) bool { return slices.Contains(sharedGroups, title) })
	var b strings.Builder
	for _, title := range own {
		if len(own) > 1 {
			b.WriteString(" " + title + "\n")
		}
		b.WriteString(groups[title].FlagUsagesWrapped(width))
	}
	for _, title := range sharedGroups {
		if groups[title] != nil && groups[title].HasAvailableFlags() {
			b.WriteString("\n " + title + "\n" + groups[title].FlagUsagesWrapped(width))
		}
	}
	return b.String()
}
