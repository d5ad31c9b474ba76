package operate

import (
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

const paymentTokensPath = "/api/admin/payment-tokens" //nolint:gosec // a route, not a credential

// paymentToken is a payment token as the API returns it.
type paymentToken struct {
	Name      string `json:"name"`
	CreatedAt string `json:"created_at"`
	Token     string `json:"token,omitempty"` // only when it is created
}

func paymentTokenCommand() *cobra.Command {
	return cli.ParentCommand("payment-token", "Manage the tokens of payment scripts",
		paymentTokenCreateCommand(),
		paymentTokenListCommand(),
		paymentTokenRevokeCommand(),
	)
}

func paymentTokenCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a token that can only record and reverse deposits", Args: cobra.ExactArgs(1),
		Long: `Create a token that can only record and reverse deposits. It is printed only once, and
works until you revoke it. The cluster's events and the audit log show its NAME.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		var made paymentToken
		err := c.CallOnce(cmd.Context(), http.MethodPost, paymentTokensPath, map[string]string{"name": args[0]}, &made)
		if client.Unclear(err) {
			return fmt.Errorf(`%w. If "ringbin admin payment-token list" shows the token, revoke it and create it again`, err)
		}
		if err != nil {
			return err
		}

		return cli.PrintResult(cmd, made, func(w io.Writer) { _, _ = fmt.Fprintln(w, made.Token) })
	})
	return cmd
}

func paymentTokenListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the payment tokens", Args: cobra.NoArgs}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		var list struct {
			Tokens []paymentToken `json:"tokens"`
		}
		if err := c.Call(cmd.Context(), http.MethodGet, paymentTokensPath, nil, &list); err != nil {
			return err
		}

		return cli.PrintResult(cmd, list.Tokens, func(w io.Writer) {
			cli.PrintTable(w, "NAME\tCREATED", list.Tokens, func(t paymentToken) []any { return []any{t.Name, t.CreatedAt} })
		})
	})
	return cmd
}

func paymentTokenRevokeCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "revoke NAME", Short: "Revoke a payment token; its deposits remain", Args: cobra.ExactArgs(1)}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		return cli.PrintResponse(cmd, c, http.MethodDelete, paymentTokensPath+"/"+url.PathEscape(args[0]), nil, func(w io.Writer, t paymentToken) {
			_, _ = fmt.Fprintf(w, "revoked the payment token %s\n", t.Name)
		})
	})
	return cmd
}
