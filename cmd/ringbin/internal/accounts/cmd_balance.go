package accounts

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

// BalanceCommand returns the command "balance".
func BalanceCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "balance", Short: "Print the account's balance", Args: cobra.NoArgs}
	o := cli.AddClientFlags(cmd)

	o.SetRunWithClient(o.AccountClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		type balance struct {
			Cents     int64  `json:"balance_cents"`
			Formatted string `json:"balance_formatted"`
		}
		return cli.PrintResponse(cmd, c, http.MethodGet, "/api/balance", nil, func(w io.Writer, b balance) {
			_, _ = fmt.Fprintln(w, b.Formatted)
		})
	})
	return cmd
}
