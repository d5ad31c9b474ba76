package accounts

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

// invitation is a login link as the API returns it.
type invitation struct {
	AccountID string    `json:"account_id"`
	Created   bool      `json:"created"`
	Link      *string   `json:"link"` // nil if it was mailed
	Mailed    bool      `json:"mailed"`
	Expires   time.Time `json:"expires"`
}

func accountInviteCommand() *cobra.Command {
	var in struct {
		Name string `json:"name,omitempty"`
		Mail bool   `json:"mail,omitempty"`
	}
	cmd := &cobra.Command{Use: "invite ACCOUNT", Short: "Print or mail a one-time login link", Args: cobra.ExactArgs(1)}
	cmd.Long = "Print or mail a link that opens the dashboard with full access, for a new user or one who has lost their key. " +
		"If no account has the email address, the command creates one. " +
		"The link works once, expires after 3 days, and replaces the account's previous invitation."

	o := cli.AddOperatorFlags(cmd)
	cmd.Flags().StringVar(&in.Name, "name", "", "display name of a new account; default: the part of the email address before the @")
	cmd.Flags().BoolVar(&in.Mail, "mail", false, "mail the link to the account's address instead of printing it")
	cli.IgnoreEnvironment(cmd.Flags(), "name")
	cli.IgnoreEnvironment(cmd.Flags(), "mail")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		return cli.PrintResponse(cmd, c, http.MethodPost, accountPath(args[0])+"/invitations", in, func(w io.Writer, made invitation) {
			if made.Created {
				cli.PrintNotice(cmd, "created the account %s", made.AccountID)
			}
			if made.Link == nil {
				_, _ = fmt.Fprintln(w, "mailed a login link to", args[0])
				return
			}
			_, _ = fmt.Fprintln(w, *made.Link)
		})
	})
	return cmd
}
