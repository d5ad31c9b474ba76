package accounts

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/storage/quantity"
)

// deletion is the state of an account's deletion, as the API returns it.
type deletion struct {
	State     string     `json:"state"`
	Requested time.Time  `json:"requested"`
	UndoUntil time.Time  `json:"undo_until"`
	Finished  *time.Time `json:"finished"`
	Locked    locks      `json:"locked"`
}

type locks struct {
	Versions int64      `json:"versions"`
	Holds    int64      `json:"legal_holds"`
	Until    *time.Time `json:"retained_until"`
}

func (l locks) String() string {
	text := humanize.Comma(l.Versions)
	if l.Until != nil {
		text += ", retained until " + cli.FormatMoment(*l.Until) + " at the latest"
	}
	if l.Holds > 0 {
		text += fmt.Sprintf(", %s with a legal hold", humanize.Comma(l.Holds))
	}
	return text
}

func (d deletion) String() string {
	switch {
	case d.Finished != nil:
		return "deleted on " + cli.FormatMoment(*d.Finished)
	case d.State == "scheduled" && time.Now().After(d.UndoUntil): // the next sweep is imminent
		return "scheduled for deletion; the removal has not begun yet, so this can still be undone"
	case d.State == "scheduled":
		return "scheduled for deletion; this can be undone until " + cli.FormatMoment(d.UndoUntil)
	case d.State == "locked":
		return "being deleted, and waiting for the locks of its remaining versions to expire"
	}
	return "being deleted"
}

func accountDeleteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete ACCOUNT",
		Short: "Delete an account and all of its data",
		Args:  cobra.ExactArgs(1),
		Long: `Delete an account with its buckets, files, pastes, links, bins and keys. The command shows what will be deleted and asks for confirmation.

The account is disabled immediately, but its data is removed only after the grace period (the setting deletion_grace_seconds). Until then, --undo restores the account completely.

Locked object versions and their buckets are kept until the locks expire. To access them, cancel the rest of the deletion with --undo --keep-remaining. The balance is not refunded; it stays in the ledger under the account's id.`,
	}

	o := cli.AddOperatorFlags(cmd)
	f := cmd.Flags()
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)
	yes := f.Bool("yes", false, "do not ask for confirmation")
	undo := f.Bool("undo", false, "cancel the deletion and restore the account")
	keep := f.Bool("keep-remaining", false, "with --undo: cancel the deletion even if the grace period is over and some data is gone")
	for _, name := range []string{"undo", "keep-remaining"} {
		cli.IgnoreEnvironment(f, name)
	}

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		switch {
		case *undo:
			in := map[string]bool{"keep_remaining": *keep}
			return cli.PrintResponse(cmd, c, http.MethodPost, accountPath(args[0])+"/restore", in, func(w io.Writer, a account) {
				_, _ = fmt.Fprintf(w, "%s is no longer being deleted, and is %s\n", a.ID, a.state())
			})
		case *keep:
			return exitcode.Usagef("keep-remaining: requires --undo")
		}

		var a accountDetails
		if err := c.Call(cmd.Context(), http.MethodGet, accountPath(args[0]), nil, &a); err != nil {
			return err
		}
		if a.Deletion == nil {
			if err := confirmDeletion(cmd, a, *yes); err != nil {
				return err
			}
		}

		// By id, because the email address may pass to another account while the operator reads.
		return cli.PrintResponse(cmd, c, http.MethodDelete, accountPath(a.ID), nil, func(w io.Writer, a account) {
			_, _ = fmt.Fprintf(w, "%s is %s\n", a.ID, a.Deletion)
			if a.Deletion != nil && a.Deletion.State == "scheduled" {
				_, _ = fmt.Fprintf(w, "To undo: ringbin account delete --undo %s\n", a.ID)
			}
		})
	})
	return cmd
}

// confirmDeletion shows what deleting an account removes, and returns an error unless the operator agrees.
func confirmDeletion(cmd *cobra.Command, a accountDetails, yes bool) error {
	w := cmd.ErrOrStderr()
	name := cli.SanitizeForTerminal(cmp.Or(a.Email, a.Name))
	grace := quantity.FormatDuration(time.Duration(a.GraceSeconds) * time.Second)
	_, _ = fmt.Fprintf(w, "This disables %s (%s) now, and after %s permanently deletes:\n\n", name, a.ID, grace)
	cli.PrintFields(w, a.contentFields())
	_, _ = fmt.Fprintln(w)

	if l := a.Contents.Locked; l.Versions > 0 {
		_, _ = fmt.Fprintf(w, "Locked versions: %s. They are kept, with their buckets, for as long as they are locked.\n", l)
	}
	if a.BalanceCents > 0 {
		_, _ = fmt.Fprintf(w, "The balance of %s is not refunded. It stays in the ledger under the account's id.\n", cli.FormatDollars(a.BalanceCents))
	}
	if shared := a.Contents.Shared; len(shared) > 0 {
		_, _ = fmt.Fprintf(w, "Other accounts use these shared buckets, and lose the files in them: %s.\nTo keep one, run: ringbin bucket transfer %s ACCOUNT\n", strings.Join(shared, ", "), shared[0])
	}

	return cli.Confirm(cmd, yes, "Delete "+name+"?", "nothing was deleted")
}
