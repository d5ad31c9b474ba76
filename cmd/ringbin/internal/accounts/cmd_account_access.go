package accounts

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

// accountAccess is what an account can reach, as the API returns it.
type accountAccess struct {
	ID       string          `json:"account_id"`
	Disabled bool            `json:"disabled"`
	Buckets  []reachedBucket `json:"buckets"`
	Groups   []membership    `json:"groups"`
}

type reachedBucket struct {
	Name     string   `json:"name"`
	Role     string   `json:"role"`
	Owner    string   `json:"owner"`
	Through  []string `json:"through"`
	Imported bool     `json:"imported"`
}

func fetchAccess(ctx context.Context, c *client.Client, account string) (a accountAccess, err error) {
	err = c.Call(ctx, http.MethodGet, accountPath(account)+"/access", nil, &a)
	return a, err
}

func accountAccessCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "access ACCOUNT",
		Short: "Show which buckets an account can reach, and why",
		Args:  cobra.ExactArgs(1),
		Long: "List the buckets that an account owns, those that it reaches as a member, through a group or by a bucket policy, and its groups. " +
			"Public buckets are not listed. A Deny or a restricted key can allow less; \"ringbin explain\" decides a single request.",
	}

	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeAccountNames)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		a, err := fetchAccess(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}

		if a.Disabled {
			cli.Warn(cmd, "the account is disabled, so it has this access only if you enable it again")
		}
		return cli.PrintResult(cmd, a, func(w io.Writer) {
			cli.PrintTable(w, "BUCKET\tACCESS\tOWNER\tTHROUGH", a.Buckets, func(b reachedBucket) []any {
				return []any{b.Name, b.Role, b.Owner, strings.Join(b.Through, ", ")}
			})
			for _, m := range a.Groups {
				_, _ = fmt.Fprintln(w, "in group", m)
			}
		})
	})
	return cmd
}
