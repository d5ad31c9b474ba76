package operate

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// takedown is an entry in the list of takedowns, as the API returns it.
type takedown struct {
	CID     string    `json:"cid,omitempty"`
	Target  string    `json:"target,omitempty"` // of short links
	Blocked bool      `json:"blocked"`
	Reason  string    `json:"reason"`
	At      time.Time `json:"at"`
	Index   uint64    `json:"index"`
}

// itemDetails is the API's description of the item that a link points to.
type itemDetails struct {
	Link    string     `json:"link"`
	Kind    string     `json:"kind"`
	CID     string     `json:"cid,omitempty"`
	Target  string     `json:"target,omitempty"` // of a short link
	Name    string     `json:"name,omitempty"`
	Account string     `json:"account_id,omitempty"`
	Created *time.Time `json:"created"`
	Expires *time.Time `json:"expires"` // nil: never
	Private bool       `json:"private"`
	Blocked bool       `json:"blocked"`
}

// String describes the item in one line.
func (s itemDetails) String() string {
	switch s.Kind {
	case "content":
		return s.CID
	case "link":
		return cli.SanitizeForTerminal(s.Link + ", which leads to " + s.Target)
	}
	return cli.SanitizeForTerminal(s.Link) + ", with content " + s.CID
}

// adminRemoveCommand returns the command that takes down the item behind a link. No node serves or
// accepts the item after that.
func adminRemoveCommand() *cobra.Command {
	var undo, list bool
	var reason string
	cmd := &cobra.Command{
		Use:   "rm LINK --reason TEXT | rm LINK --undo | rm --list",
		Short: "Take down content for all users (operator)",
		Long: `Take down content for all users. Nodes immediately stop serving it and reject
new uploads of the same content. Each encrypted S3 object has a CID of its own,
so it must be taken down by its link, and can be uploaded again.

LINK is a CID or the URL of a paste, short link, bin, file or S3 object. The
host is optional. For a short link, the destination is blocked, which disables
every short link to it. For a bin, only the linked version is taken down. If
LINK matches two items, the command prints both and changes nothing.

After the grace period (the setting deletion_grace_seconds), the content is
erased unless an object lock protects it, and its owners are not refunded. Use
--undo within that period to restore it. Once it is erased, --undo only allows
it to be uploaded again. Short links can be restored at any time.

Use --list to show the history of takedowns and undos.`,
		Args: cobra.MaximumNArgs(1),
	}

	o := cli.AddOperatorFlags(cmd)
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record (required for a takedown)")
	cmd.Flags().BoolVar(&undo, "undo", false, "undo the takedown")
	cmd.Flags().BoolVar(&list, "list", false, "show the history of takedowns")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case list && (len(args) > 0 || undo):
			return exitcode.Usagef("list: cannot be combined with a link or --undo")
		case !list && len(args) == 0:
			return exitcode.Usagef("a link or a CID is required")
		case !list && !undo && strings.TrimSpace(reason) == "":
			return exitcode.Usagef("reason: required")
		}

		c, err := o.OperatorClient()
		if err != nil {
			return err
		}
		if list {
			return listTakedowns(cmd, c)
		}

		in := struct {
			Link   string `json:"link"`
			Block  bool   `json:"block"`
			Reason string `json:"reason,omitempty"`
		}{args[0], !undo, reason}
		return cli.PrintResponse(cmd, c, http.MethodPost, "/api/admin/takedowns", in, printDecision)
	}
	return cmd
}

// decision is the API's response to a takedown or its undo.
type decision struct {
	itemDetails

	Unchanged   bool `json:"unchanged,omitempty"`
	ContentGone bool `json:"content_gone,omitempty"`
}

func printDecision(w io.Writer, d decision) {
	result := "allowed again:"
	switch {
	case d.Blocked && d.Unchanged:
		result = "already taken down:"
	case d.Blocked:
		result = "taken down:"
	case d.Unchanged:
		result = "nothing to undo, because it is not taken down:"
	case d.ContentGone:
		result = "nothing was restored, because the content is gone; new uploads are allowed again:"
	}
	_, _ = fmt.Fprintln(w, result, d.itemDetails)
}

func listTakedowns(cmd *cobra.Command, c *client.Client) error {
	all, err := cli.FetchAllPages[takedown](cmd.Context(), c, "/api/admin/takedowns", "takedowns")
	if err != nil {
		return err
	}
	return cli.PrintList(cmd, all, "TIME\tINDEX\tWHAT\tCID OR TARGET\tREASON", func(t takedown) []any {
		what := "allowed again"
		if t.Blocked {
			what = "taken down"
		}
		return []any{t.At.Format(time.RFC3339), t.Index, what, t.CID + t.Target, cli.EscapeCell(t.Reason)}
	})
}
