package accounts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/node/mailbox"
	"ringbin/storage/errcode"
)

// account is an account as the API returns it.
type account struct {
	ID           string    `json:"id"`
	Email        string    `json:"email"`
	Name         string    `json:"name"`
	BalanceCents int64     `json:"balance_cents"`
	Disabled     bool      `json:"disabled"`
	Role         string    `json:"role"`
	Number       int64     `json:"number"` // the owner's number in PasteWizard; 0: none yet
	Created      time.Time `json:"created"`

	UsedBytes int64            `json:"used_bytes"`
	Quotas    []transfer.Quota `json:"quotas"` // nil: the node runs a version that does not report usage
	Deletion  *deletion        `json:"deletion"`

	UnverifiedEmail string `json:"unverified_email,omitempty"`
}

func (a account) state() string {
	switch {
	case a.Deletion != nil:
		return "deleting"
	case a.Disabled:
		return "disabled"
	}
	return "active"
}

// accountPath returns the path in the admin API of the account with an id or an email address.
func accountPath(name string) string { return "/api/admin/accounts/" + url.PathEscape(name) }

// AccountCommand returns the command "account".
func AccountCommand() *cobra.Command {
	cmd := cli.ParentCommand("account", "Manage, export and import accounts",
		accountCreateCommand(),
		accountInviteCommand(),
		accountListCommand(),
		accountShowCommand(),
		accountAccessCommand(),
		accountDepositCommand(),
		accountReverseCommand(),
		accountDisableCommand(),
		accountDeleteCommand(),
		accountRoleCommand(),
		accountQuotaCommand(),
		accountExportCommand(),
		accountFetchCommand(),
		accountImportCommand(),
	)
	cmd.Long = "Manage, export and import accounts. Wherever a command takes an ACCOUNT, give its id or its email address."
	return cmd
}

func accountCreateCommand() *cobra.Command {
	var in struct {
		Email        string `json:"email"`
		Name         string `json:"name"`
		BalanceCents int64  `json:"balance_cents,omitempty"`
	}
	cmd := &cobra.Command{Use: "create", Short: "Create an account", Args: cobra.NoArgs}
	cmd.Long = "Create an account and print its id. The account has no keys yet; create one with \"ringbin key create --account EMAIL --name NAME\"."

	o := cli.AddOperatorFlags(cmd)
	cmd.Flags().StringVar(&in.Email, "email", "", "email address that identifies the account (required); with email_login, its mailbox can log in, so use NAME@localhost if there is none")
	cmd.Flags().StringVar(&in.Name, "name", "", "display name; default: the part of the email address before the @")
	cli.IgnoreEnvironment(cmd.Flags(), "name")
	cmd.Flags().Int64Var(&in.BalanceCents, "balance-cents", 0, "opening balance")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if in.Email == "" {
			return exitcode.Usagef("email: required. It identifies the account. For one without a mailbox, use an address such as --email backup@localhost")
		}
		if in.Name == "" {
			in.Name, _, _ = strings.Cut(mailbox.Address(in.Email), "@")
		}

		return cli.PrintResponse(cmd, c, http.MethodPost, "/api/admin/accounts", in, func(w io.Writer, a account) {
			_, _ = fmt.Fprintln(w, a.ID)
		})
	})
	return cmd
}

func accountListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List accounts", Args: cobra.NoArgs}
	o := cli.AddOperatorFlags(cmd)
	isLong := addLongFlag(cmd, "each account's stored data and quotas")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		all, err := cli.FetchAllPages[account](cmd.Context(), c, "/api/admin/accounts", "accounts")
		if err != nil {
			return err
		}

		head := "ID\tEMAIL\tNAME\tBALANCE\tROLE\tSTATE"
		long := isLong()
		if long {
			head += "\tUSED\tQUOTA"
		}
		return cli.PrintList(cmd, all, head, func(a account) []any {
			row := []any{a.ID, a.Email, a.Name, cli.FormatDollars(a.BalanceCents), a.Role, a.state()}
			if long && a.Quotas != nil {
				row = append(row, cli.FormatBytes(a.UsedBytes), a.describeQuotas())
			}
			return row
		})
	})
	return cmd
}

func accountDepositCommand() *cobra.Command {
	var in struct {
		AmountCents int64  `json:"amount_cents"`
		Reference   string `json:"reference"`
	}
	cmd := &cobra.Command{Use: "deposit ACCOUNT", Short: "Add credit to an account, once per payment reference", Args: cobra.ExactArgs(1)}
	cmd.Long = "Add credit to an account's balance. Each payment reference is credited only once, so the command is safe to repeat. A payment token works in place of the admin token."

	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)
	cmd.Flags().Int64Var(&in.AmountCents, "amount-cents", 0, "cents to credit (required)")
	cmd.Flags().StringVar(&in.Reference, "reference", "", "unique id of the payment; each can be used only once (required)")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		type deposit struct {
			ID           string    `json:"id"`
			AccountID    string    `json:"account_id"`
			AmountCents  int64     `json:"amount_cents"`
			BalanceAfter int64     `json:"balance_after_cents"`
			Reference    string    `json:"reference"`
			CreatedAt    time.Time `json:"created_at"`
		}

		err := cli.PrintResponse(cmd, c, http.MethodPost, accountPath(args[0])+"/deposit", in, func(w io.Writer, d deposit) {
			credited := "credited"
			if c.Replayed() {
				credited = "was credited before:"
				noteEarlierBalance(cmd, d.CreatedAt)
			}
			_, _ = fmt.Fprintf(w, "%s %s %s; balance %s\n", d.ID, credited, cli.FormatDollars(d.AmountCents), cli.FormatDollars(d.BalanceAfter))
		})
		return explainUsedReference(err, "A reference is credited only once, even after a reversal, so choose another one")
	})
	return cmd
}

// explainUsedReference adds to the server's message, which also has to cover the header Idempotency-Key.
func explainUsedReference(err error, text string) error {
	e, responded := errors.AsType[*client.Error](err)
	if !responded || e.Code() != errcode.IdempotencyConflict {
		return err
	}
	return fmt.Errorf("%w. %s", err, text)
}

// noteEarlierBalance explains the result of a repeated payment, whose line scripts parse.
func noteEarlierBalance(cmd *cobra.Command, recorded time.Time) {
	cli.PrintNotice(cmd, `nothing changed, and the balance shown is from %s. "ringbin account show" has the current one`, cli.FormatMoment(recorded))
}

func accountDisableCommand() *cobra.Command {
	var enable bool
	cmd := &cobra.Command{Use: "disable ACCOUNT", Short: "Disable an account, so that its keys stop working", Args: cobra.ExactArgs(1)}
	cmd.Long = "Disable an account, so that its keys and sessions stop working immediately. Its data is kept, and its public items are still served."

	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)
	cmd.Flags().BoolVar(&enable, "undo", false, "enable the account again")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		var a account
		in := map[string]bool{"disabled": !enable}
		if err := c.Call(cmd.Context(), http.MethodPatch, accountPath(args[0]), in, &a); err != nil {
			return err
		}
		return cli.PrintResult(cmd, a, func(w io.Writer) { _, _ = fmt.Fprintf(w, "%s disabled: %t\n", a.ID, a.Disabled) })
	})
	return cmd
}

func accountRoleCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "role ACCOUNT admin|user",
		Short: "Set whether an account can administer PasteWizard's pages and tokens",
		Args:  cobra.ExactArgs(2),
	}

	o := cli.AddOperatorFlags(cmd)
	ids := o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) == 1 {
			return []cobra.Completion{"admin", "user"}, cobra.ShellCompDirectiveNoFileComp
		}
		return ids(cmd, args, typed)
	}

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		var a account
		in := map[string]string{"role": args[1]}
		if err := c.Call(cmd.Context(), http.MethodPatch, accountPath(args[0]), in, &a); err != nil {
			return err
		}
		return cli.PrintResult(cmd, a, func(w io.Writer) { _, _ = fmt.Fprintf(w, "%s role: %s\n", a.ID, a.Role) })
	})
	return cmd
}

func completeAccountNames(ctx context.Context, c *client.Client) ([]cobra.Completion, error) {
	found, err := cli.FetchAllPages[account](ctx, c, "/api/admin/accounts", "accounts")
	all := make([]cobra.Completion, 0, len(found))
	for _, a := range found {
		all = append(all, cobra.CompletionWithDesc(a.ID, a.Email))
		if a.Email != "" {
			all = append(all, cobra.CompletionWithDesc(a.Email, a.ID))
		}
	}
	return all, err
}
