package accounts

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
)

// bucketTransfer is the progress of a transfer, as the API returns it.
type bucketTransfer struct {
	From  string `json:"from_account_id"`
	Moved int64  `json:"moved_versions"`
}

func (b bucket) describeTransfer() string {
	if b.Transfer == nil {
		return ""
	}
	return fmt.Sprintf("the usage of %s of %s versions has moved from %s", humanize.Comma(b.Transfer.Moved), humanize.Comma(b.Objects+b.OldVersions), b.Transfer.From)
}

// How often the command asks for the progress of a transfer, and how often it prints it.
const (
	transferPollEvery   = 250 * time.Millisecond
	transferReportEvery = 10 * time.Second
)

func bucketTransferCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transfer BUCKET ACCOUNT",
		Short: "Give a bucket to another account",
		Args:  cobra.ExactArgs(2),
		Long: "Give a bucket to another account, with its versions, locks, settings and members. This requires the admin token. " +
			"The previous owner's keys and links stop working for it immediately, unless a group still gives that account access. The command then waits until the usage has moved " +
			"to the new owner, which the cluster finishes even if you interrupt it. No content is copied.",
	}

	o := cli.AddOperatorFlags(cmd)
	yes := cli.AddYesFlag(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		name, err := bucketName(args[0])
		if err != nil {
			return err
		}

		ctx := cmd.Context()
		path := "/api/admin/buckets/" + url.PathEscape(name)
		var before bucket
		if err := c.Call(ctx, http.MethodGet, path, nil, &before); err != nil {
			return err
		}
		to, err := fetchAccess(ctx, c, args[1])
		if err != nil {
			return err
		}

		if before.AccountID != to.ID {
			imported, err := findImportedKeys(ctx, c, to.ID, nil)
			if err != nil {
				return err
			}
			if len(imported) > 0 {
				cli.Warn(cmd, "%s has %s from MinIO. Those with a policy for all buckets will reach this one too", args[1], english.Plural(len(imported), "key", ""))
			}

			cli.Warn(cmd, "%s, with %s in %s, will belong to %s. The keys and links of %s will stop working for it", name, cli.FormatBytes(before.UsedBytes),
				english.Plural(int(before.Objects), "object", ""), args[1], cli.SanitizeForTerminal(cmp.Or(before.AccountEmail, before.AccountID)))
			if err := cli.Confirm(cmd, *yes, "Transfer "+name+"?", "nothing was changed"); err != nil {
				return err
			}

			if err := c.Call(ctx, http.MethodPost, path+"/transfer", map[string]string{"account": to.ID}, nil); err != nil {
				return err
			}
			warnOfRemainingAccess(cmd, c, before)
		}

		return awaitTransfer(cmd, c, path)
	})
	return cmd
}

func warnOfRemainingAccess(cmd *cobra.Command, c *client.Client, before bucket) {
	former, err := fetchAccess(cmd.Context(), c, before.AccountID)
	if err != nil {
		cli.Warn(cmd, "cannot check whether a group leaves the previous owner any access: %s", cli.ErrorLine(err))
	}

	for _, b := range former.Buckets {
		if b.Name == before.Name {
			cli.Warn(cmd, `the previous owner can still %s through %s. To change that, use "ringbin group remove"`, b.Role, strings.Join(b.Through, ", "))
		}
	}
}

func awaitTransfer(cmd *cobra.Command, c *client.Client, path string) error {
	reported := time.Now()
	for {
		var b bucket
		if err := c.Call(cmd.Context(), http.MethodGet, path, nil, &b); err != nil {
			return fmt.Errorf(`%w. The transfer continues, and "ringbin bucket show" reports its progress`, err)
		}
		if b.Transfer == nil {
			return cli.PrintResult(cmd, b, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, b.Name, "belongs to", cli.SanitizeForTerminal(cmp.Or(b.AccountEmail, b.AccountID)))
			})
		}

		if time.Since(reported) > transferReportEvery {
			reported = time.Now()
			cli.PrintNotice(cmd, "%s", b.describeTransfer())
		}
		time.Sleep(transferPollEvery)
	}
}
