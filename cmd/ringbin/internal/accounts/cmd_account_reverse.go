package accounts

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/storage/errcode"
)

// reversal is a reversal of a deposit as the API returns it.
type reversal struct {
	ID           string    `json:"id"`
	AccountID    string    `json:"account_id"`
	AmountCents  int64     `json:"amount_cents"`
	DepositCents int64     `json:"deposit_cents"`
	BalanceAfter int64     `json:"balance_after_cents"`
	Reference    string    `json:"reference"`
	RefundID     string    `json:"refund_id,omitempty"`
	CreatedAt    time.Time `json:"created_at"`
}

func accountReverseCommand() *cobra.Command {
	var in struct {
		Reference   string  `json:"reference"`
		RefundID    *string `json:"refund_id,omitempty"`
		AmountCents *int64  `json:"amount_cents,omitempty"`
		UpToBalance bool    `json:"up_to_balance"`
		MaxCents    *int64  `json:"max_cents,omitempty"`
	}
	cmd := &cobra.Command{
		Use:   "reverse ACCOUNT",
		Short: "Take back a deposit or a part of it",
		Args:  cobra.ExactArgs(1),
		Long: `Take back a deposit or a part of it, after a mistake, a refund or a chargeback. If the
balance is too low, the command fails and changes nothing, unless you pass --up-to-balance.

The command is safe to repeat. To refund a deposit in several parts, give each its own
--refund-id. A payment token works in place of the admin token.`,
	}

	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)
	f := cmd.Flags()
	f.StringVar(&in.Reference, "reference", "", "payment reference of the deposit (required)")
	cents := f.Int64("amount-cents", 0, "cents to take back; default: what remains of the deposit")
	refundID := f.String("refund-id", "", "identifies one of several parts, each of which is taken once")
	f.BoolVar(&in.UpToBalance, "up-to-balance", false, "take what is left if the balance is too low")
	maxCents := f.Int64("max-cents", 0, "with --up-to-balance, the most to take; a restore prints it")
	cli.IgnoreEnvironment(f, "amount-cents")
	cli.IgnoreEnvironment(f, "max-cents")
	cli.IgnoreEnvironment(f, "refund-id")
	cli.IgnoreEnvironment(f, "up-to-balance")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		if f.Changed("amount-cents") {
			in.AmountCents = cents
		}
		if f.Changed("max-cents") {
			in.MaxCents = maxCents
		}
		if f.Changed("refund-id") {
			in.RefundID = refundID
		}

		err := cli.PrintResponse(cmd, c, http.MethodPost, accountPath(args[0])+"/reversal", in, func(w io.Writer, r reversal) {
			verb := "reversed"
			if c.Replayed() {
				verb = "was reversed before:"
				noteEarlierBalance(cmd, r.CreatedAt)
			}
			_, _ = fmt.Fprintf(w, "%s %s %s of %s; balance %s\n", r.ID, verb, cli.FormatDollars(r.AmountCents), cli.FormatDollars(r.DepositCents), cli.FormatDollars(r.BalanceAfter))
		})
		return adviseUpToBalance(err)
	})
	return cmd
}

func adviseUpToBalance(err error) error {
	e, responded := errors.AsType[*client.Error](err)
	if !responded || e.Code() != errcode.DepositSpent {
		return err
	}
	if left, _ := e.Detail("balance_cents").(float64); left == 0 {
		return err
	}
	return fmt.Errorf("%w. To take what is left, add --up-to-balance", err)
}
