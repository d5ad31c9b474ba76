package operate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web/naming"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// reported is an item that was reported as abuse, as the API returns it.
type reported struct {
	itemDetails

	Hidden  bool     `json:"hidden"` // other users can't see it until the operator decides
	Reports []report `json:"reports"`

	// Only for an encrypted object, whose CID leads to ciphertext.
	Encryption string `json:"encryption,omitempty"`
	Preview    string `json:"preview,omitempty"`
}

type report struct {
	At      time.Time `json:"at"`
	Reason  string    `json:"reason"`
	Contact string    `json:"contact,omitempty"`
}

const reportsPath = "/api/admin/reports"

// adminReportsCommand returns the command that lists items reported as abuse. An item is listed
// until the operator has decided about its reports.
func adminReportsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reports", Short: "List abuse reports (operator)", Args: cobra.NoArgs,
		Long: `List open abuse reports, starting with the most reported item.

To resolve a report, either take the item down with "ringbin admin rm LINK" or
keep it with "ringbin admin reports dismiss LINK". A report also closes when
its item is deleted or expires.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		all, err := cli.FetchAllPages[reported](cmd.Context(), c, reportsPath, "reported")
		if err != nil {
			return err
		}

		slices.SortFunc(all, func(a, b reported) int {
			return cmp.Or(
				len(b.Reports)-len(a.Reports),
				a.Reports[0].At.Compare(b.Reports[0].At),
				strings.Compare(a.Link, b.Link),
			)
		})

		return cli.PrintList(cmd, all, "LINK\tREPORTS\tSINCE\tHIDDEN\tLAST REASON", func(r reported) []any {
			first, last := r.Reports[0], r.Reports[len(r.Reports)-1]
			return []any{r.Link, len(r.Reports), first.At.Format(time.RFC3339), r.Hidden, firstLine(last.Reason)}
		})
	})

	cmd.AddCommand(reportsShowCommand(), reportsDismissCommand())
	return cmd
}

// firstLine returns the beginning of a text, for a table.
func firstLine(text string) string {
	const charsMax = 60
	line, rest, _ := strings.Cut(text, "\n")
	if cut := []rune(line); len(cut) > charsMax {
		line = string(cut[:charsMax])
		rest = "..."
	}
	if rest != "" {
		line += "..."
	}
	return line
}

// reportsShowCommand returns the command that prints an item's abuse reports and the beginning of its content.
func reportsShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show LINK", Short: "Show an item's reports and a preview of its content", Args: cobra.ExactArgs(1),
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		r, err := fetchReported(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}

		begins := r.Preview
		if r.Encryption == "" {
			if begins, err = fetchTextPreview(cmd, c, r.CID); err != nil {
				return err
			}
		}

		return cli.PrintResult(cmd, r, func(w io.Writer) { printReportedItem(w, r, begins) })
	})
	return cmd
}

// fetchReported returns the item that a link points to, with its open reports.
func fetchReported(ctx context.Context, c *client.Client, link string) (reported, error) {
	if link == "" { // the node would list all reported items
		return reported{}, exitcode.Usagef("the link is empty")
	}

	var page struct {
		Reported []reported `json:"reported"`
	}
	if err := c.Call(ctx, http.MethodGet, reportsPath+"?link="+url.QueryEscape(link), nil, &page); err != nil {
		return reported{}, fmt.Errorf("%s: %w", link, err)
	}
	if len(page.Reported) == 0 {
		return reported{}, exitcode.Attach(exitcode.NotFound, fmt.Errorf("%s: no open reports", link))
	}
	return page.Reported[0], nil
}

func printReportedItem(w io.Writer, r reported, begins string) {
	_, _ = fmt.Fprintf(w, "%s %s\n", r.Kind, r)
	for _, fact := range [][2]string{{"name", r.Name}, {"account", r.Account}, {"encryption", r.Encryption}} {
		if fact[1] != "" {
			_, _ = fmt.Fprintf(w, "%s: %s\n", fact[0], cli.SanitizeForTerminal(fact[1]))
		}
	}

	for _, one := range r.Reports {
		_, _ = fmt.Fprintf(w, "\n%s", one.At.Format(time.RFC3339))
		if one.Contact != "" {
			_, _ = fmt.Fprintf(w, ", from %s", cli.SanitizeForTerminal(one.Contact))
		}
		_, _ = fmt.Fprintf(w, "\n%s", indentLines(one.Reason))
	}

	if begins != "" {
		_, _ = fmt.Fprintf(w, "\nThe content begins with\n%s", indentLines(begins))
	}
	if r.Encryption == "SSE-C" {
		_, _ = fmt.Fprint(w, "\nThe content cannot be shown, because only its owner has the key.\n")
	}
}

// indentLines returns a text that a person entered, with each line indented.
func indentLines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString("    " + cli.SanitizeForTerminal(strings.TrimRight(line, "\r\n")) + "\n")
	}
	return b.String()
}

// fetchTextPreview returns the beginning of some content, or "" if there is none or it is not text.
func fetchTextPreview(cmd *cobra.Command, c *client.Client, cid string) (string, error) {
	if cid == "" {
		return "", nil
	}

	const bytesMax = 1024
	resp, err := c.Do(cmd.Context(), client.Request{
		Method: http.MethodGet,
		Path:   "/api/admin/backup/blobs/" + cid,
		Header: map[string]string{"Range": fmt.Sprintf("bytes=0-%d", bytesMax-1)},
	})
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read, so an error does no harm

	b, err := io.ReadAll(io.LimitReader(resp.Body, bytesMax))
	if err != nil {
		return "", err
	}
	return string(naming.Preview(b, "", len(b) == bytesMax)), nil
}

func reportsDismissCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "dismiss LINK...", Short: "Dismiss abuse reports and keep the reported items", Args: cobra.MinimumNArgs(1),
		Long: `Close the abuse reports for one or more items without taking the items down.

Use "ringbin admin reports" to list the links of all reported items.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		var links []string // one for each item
		for _, arg := range args {
			r, err := fetchReported(cmd.Context(), c, arg)
			if err != nil {
				return err
			}
			if !slices.Contains(links, r.Link) {
				links = append(links, r.Link)
			}
		}

		all := make([]itemDetails, len(links))
		for i, link := range links {
			if err := c.Call(cmd.Context(), http.MethodPost, reportsPath+"/dismiss", map[string]string{"link": link}, &all[i]); err != nil {
				return fmt.Errorf("%s: %w", link, err)
			}
		}

		return cli.PrintResult(cmd, all, func(w io.Writer) {
			for _, s := range all {
				_, _ = fmt.Fprintln(w, "dismissed:", s)
			}
		})
	})
	return cmd
}
