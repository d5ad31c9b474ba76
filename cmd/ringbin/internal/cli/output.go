package cli

import (
	"cmp"
	"encoding/json"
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
	"ringbin/node/shell"
	"ringbin/storage/meta"
)

// CheckOutputFormat returns an error unless --output names a format.
func CheckOutputFormat(cmd *cobra.Command) error {
	o, err := cmd.Flags().GetString("output")
	switch {
	case err != nil || o == "text" || o == "json":
		return nil //nolint:nilerr // a command without the option prints text
	case cmd.Flags().ShorthandLookup("o") != nil:
		return exitcode.Usagef("output: %q is neither text nor json. To write to that file, use -o %s", o, o)
	}
	return exitcode.Usagef("output: %q is neither text nor json", o)
}

// WantsJSON reports whether a command has --output json.
func WantsJSON(cmd *cobra.Command) bool {
	o, err := cmd.Flags().GetString("output")
	return err == nil && o == "json"
}

// PrintResult prints the result v as JSON with --output json. Otherwise it calls the function `words` to print text.
func PrintResult(cmd *cobra.Command, v any, words func(w io.Writer)) error {
	if WantsJSON(cmd) {
		enc := json.NewEncoder(cmd.OutOrStdout())
		enc.SetIndent("", "  ")
		if err := enc.Encode(v); err != nil {
			return fmt.Errorf("print: %w", err)
		}
		return nil
	}

	out := &ResultWriter{Writer: cmd.OutOrStdout()}
	words(out)
	if out.Err != nil {
		return fmt.Errorf("print: %w", out.Err)
	}
	return nil
}

// ResultWriter remembers the first write error. The result of a command may be a secret that is
// shown only once, so the command must fail if printing it failed.
type ResultWriter struct {
	io.Writer

	Err error
}

// Write implements io.Writer.
func (w *ResultWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.Err = cmp.Or(w.Err, err)
	return n, err
}

// SanitizeForTerminal keeps a text that a person entered on one line, also in a pipe. It escapes control characters,
// including the line breaks and tabs that [terminalWriter] keeps, and other invisible ones.
func SanitizeForTerminal(s string) string {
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

// PrintTable prints a header line, and below it the cells of each row in aligned columns.
func PrintTable[T any](w io.Writer, head string, all []T, row func(T) []any) {
	var aligned strings.Builder
	tw := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(tw, head)
	for _, one := range all {
		var cells []string
		for _, cell := range row(one) {
			cells = append(cells, SanitizeForTerminal(fmt.Sprint(cell)))
		}
		_, _ = fmt.Fprintln(tw, strings.Join(cells, "\t"))
	}
	_ = tw.Flush() // a strings.Builder never fails

	for line := range strings.Lines(aligned.String()) {
		_, _ = fmt.Fprintln(w, strings.TrimRight(line, " \n")) // PrintResult reports an error of w
	}
}

// PrintFields prints names and their values in two columns. It omits empty values.
func PrintFields(w io.Writer, fields [][2]string) {
	width := 0
	for _, f := range fields {
		width = max(width, len(f[0]))
	}

	for _, f := range fields {
		if f[1] != "" {
			_, _ = fmt.Fprintf(w, "%-*s  %s\n", width, f[0], SanitizeForTerminal(f[1]))
		}
	}
}

// FormatMoment formats a time for people, in UTC.
func FormatMoment(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

// PrintList prints a list as a table, or as JSON with --output json.
func PrintList[T any](cmd *cobra.Command, all []T, head string, row func(T) []any) error {
	return PrintResult(cmd, all, func(w io.Writer) { PrintTable(w, head, all, row) })
}

// ItemName returns the name by which the owner of an upload, a paste or an object knows it.
func ItemName(item meta.ContentUser) string {
	if item.Bucket != "" {
		return "s3://" + item.Bucket + "/" + item.Key
	}
	return item.ID
}

// FormatDollars formats an amount that is not negative, such as $12.05.
func FormatDollars(cents int64) string { return fmt.Sprintf("$%d.%02d", cents/100, cents%100) }

// FormatBytes formats a size in binary units, such as 1.5 MiB.
func FormatBytes(n int64) string { return humanize.IBytes(uint64(n)) }

// EscapeCell prepares text for a table cell. It replaces tabs with spaces, because tabs separate the columns.
func EscapeCell(text string) string { return strings.ReplaceAll(text, "\t", " ") }

// StringOr returns the text, or `missing` if it is nil.
func StringOr(text *string, missing string) string {
	if text == nil {
		return missing
	}
	return *text
}

// QuotePathForShell returns a path as an operand of a suggested command.
func QuotePathForShell(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return shell.Quote(SanitizeForTerminal(name))
}

// OfflineLogger returns a logger that only writes errors.
func OfflineLogger(cmd *cobra.Command) *slog.Logger {
	return slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelError}))
}
