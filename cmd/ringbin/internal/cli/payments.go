package cli

import (
	"fmt"

	"ringbin/node/backup"
	"ringbin/node/shell"
)

// PaymentCommand returns the command that repeats a payment. It does not sanitize, because a changed reference is
// another payment. The API refuses control characters.
func PaymentCommand(p backup.LaterPayment) string {
	verb := "deposit"
	if p.Reversal {
		verb = "reverse"
	}

	line := fmt.Sprintf("ringbin account %s %s --reference %s", verb, shell.Quote(p.Account), shell.Quote(p.Reference))
	if p.AmountCents > 0 {
		line += fmt.Sprintf(" --amount-cents %d", p.AmountCents)
	}
	if p.RefundID != "" {
		line += " --refund-id " + shell.Quote(p.RefundID)
	}
	if p.UpToBalance {
		line += fmt.Sprintf(" --up-to-balance --max-cents %d", p.MaxCents)
	}
	return line
}
