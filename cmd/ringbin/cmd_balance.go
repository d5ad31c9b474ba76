package main

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"ringbin/api/client"
)

func balanceCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "balance", Short: "Print the account's balance", Args: cobra.NoArgs}
	o := addClientFlags(cmd)
	o.setRunWithClient(o.accountClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		type balance struct {
			Cents     int64  `json:"balance_cents"`
			Formatted string `json:"balance_formatted"`
		}
		return printResponse(cmd, c, http.MethodGet, "/api/balance", nil, func(w io.Writer, b balance) { _, _ = fmt.Fprintln(w, b.Formatted) })
	})
	return cmd
}
