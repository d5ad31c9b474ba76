package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node/health"
	"ringbin/storage/meta"
)

// annotationOnlySubcommands marks the commands that groupCommand returns. The manual has no sections for them.
const annotationOnlySubcommands = "ringbin_only_subcommands"

// groupCommand returns a command that only has subcommands. Without a subcommand it prints its
// help. An unknown subcommand is an error, as it is for the root command.
func groupCommand(use, short string, subs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Args: rejectUnknownCommand, Annotations: map[string]string{annotationOnlySubcommands: "true"},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(subs...)
	return cmd
}

// rejectUnknownCommand rejects any argument as an unknown subcommand. The error suggests subcommands with similar names.
func rejectUnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	cmd.SuggestionsMinimumDistance = 2 // as for the root command
	if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
		text += "\nDid you mean this?\n" + strings.Join(similar, ", ")
	}
	return errors.New(text)
}

// checkOutputFormat returns an error unless --output names a format.
func checkOutputFormat(cmd *cobra.Command) error {
	o, err := cmd.Flags().GetString("output")
	switch {
	case err != nil || o == "text" || o == "json":
		return nil //nolint:nilerr // a command without the option prints text
	case cmd.Flags().ShorthandLookup("o") != nil:
		return exitcode.Usagef("output: %q is neither text nor json. To write to that file, use -o %s", o, o)
	}
	return exitcode.Usagef("output: %q is neither text nor json", o)
}

func wantsJSON(cmd *cobra.Command) bool {
	o, err := cmd.Flags().GetString("output")
	return err == nil && o == "json"
}

// printResult prints the result v as JSON with --output json. Otherwise it calls the function `words` to print text.
func printResult(cmd *cobra.Command, v any, words func(w io.Writer)) error {
	if wantsJSON(cmd) {
		enc := json.NewEncoder(cmd.OutOrStdout())
		enc.SetIndent("", "  ")
		if err := enc.Encode(v); err != nil {
			return fmt.Errorf("print: %w", err)
		}
		return nil
	}
	out := &resultWriter{Writer: cmd.OutOrStdout()}
	if words(out); out.err != nil {
		return fmt.Errorf("print: %w", out.err)
	}
	return nil
}

// resultWriter remembers the first write error. The result of a command may be a secret that is
// shown only once, so the command must fail if printing it failed.
type resultWriter struct {
	io.Writer

	err error
}

// Write implements io.Writer.
func (w *resultWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.err = cmp.Or(w.err, err)
	return n, err
}

// sanitizeForTerminal keeps a text that a person entered on one line, also in a pipe. It escapes control characters,
// including the line breaks and tabs that [terminalWriter] keeps, and other invisible ones.
func sanitizeForTerminal(s string) string {
	var b strings.Builder
	for _, r := range s {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// printTable prints a header line, and below it the cells of each row in aligned columns.
func printTable[T any](w io.Writer, head string, all []T, row func(T) []any) {
	var aligned strings.Builder
	tw := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(tw, head)
	for _, one := range all {
		var cells []string
		for _, cell := range row(one) {
			cells = append(cells, sanitizeForTerminal(fmt.Sprint(cell)))
		}
		_, _ = fmt.Fprintln(tw, strings.Join(cells, "\t"))
	}
	_ = tw.Flush() // a strings.Builder never fails
	for line := range strings.Lines(aligned.String()) {
		_, _ = fmt.Fprintln(w, strings.TrimRight(line, " \n")) // show reports an error of w
	}
}

// printFields prints names and their values in two columns. It omits empty values.
func printFields(w io.Writer, fields [][2]string) {
	width := 0
	for _, f := range fields {
		width = max(width, len(f[0]))
	}
	for _, f := range fields {
		if f[1] != "" {
			_, _ = fmt.Fprintf(w, "%-*s  %s\n", width, f[0], sanitizeForTerminal(f[1]))
		}
	}
}

// formatMoment formats a time for people, in UTC.
func formatMoment(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

// printList prints a list as a table, or as JSON with --output json.
func printList[T any](cmd *cobra.Command, all []T, head string, row func(T) []any) error {
	return printResult(cmd, all, func(w io.Writer) { printTable(w, head, all, row) })
}

// itemName returns the name by which the owner of an upload, a paste or an object knows it.
func itemName(item meta.ContentUser) string {
	if item.Bucket != "" {
		return "s3://" + item.Bucket + "/" + item.Key
	}
	return item.ID
}

func formatDollars(cents int64) string { return fmt.Sprintf("$%d.%02d", cents/100, cents%100) }

func formatBytes(n int64) string { return humanize.IBytes(uint64(n)) }

// escapeCell prepares text for a table cell. It replaces tabs with spaces, because tabs separate the columns.
func escapeCell(text string) string { return strings.ReplaceAll(text, "\t", " ") }

func stringOr(text *string, missing string) string {
	if text == nil {
		return missing
	}
	return *text
}

// quotePathForShell returns a path as an operand of a suggested command.
func quotePathForShell(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return health.ShellQuote(sanitizeForTerminal(name))
}

// offlineLogger returns a logger that only writes errors.
func offlineLogger(cmd *cobra.Command) *slog.Logger {
	return slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelError}))
}
