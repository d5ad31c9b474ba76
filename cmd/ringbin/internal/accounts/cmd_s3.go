package accounts

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/oldnodes"
)

const webhooksPath = "/api/admin/s3/targets"

// webhook is an address to which the cluster posts events of buckets, as the API returns it.
type webhook struct {
	Name       string   `json:"name"`
	URL        string   `json:"url"`
	Token      bool     `json:"token"`
	Waiting    int64    `json:"waiting"`
	Lost       int64    `json:"lost"`
	Paused     bool     `json:"paused"`
	Accounts   []string `json:"accounts,omitempty"`
	Overtaking bool     `json:"overtaking,omitempty"`
}

// S3Command returns the command "s3".
func S3Command() *cobra.Command {
	webhooks := cli.ParentCommand("target", "Manage webhooks for S3 event notifications (operator)",
		webhookAddCommand(),
		webhookListCommand(),
		webhookRemoveCommand(),
		webhookResumeCommand(),
	)
	return cli.ParentCommand("s3", "Administer the S3 API (operator)", webhooks)
}

func webhookAddCommand() *cobra.Command {
	var tokenFile string
	var owners []string
	var all, overtaking bool
	cmd := &cobra.Command{
		Use:   "add NAME URL",
		Short: "Add or update a webhook target for S3 events",
		Args:  cobra.ExactArgs(2),
		Long: `Register a webhook as a target for S3 event notifications, or update an existing
target. Users refer to it as arn:minio:sqs::NAME:webhook in their bucket
configuration, and cannot specify URLs of their own. Updating a target keeps its
queued events, but not its token: give --token-file again.

A new target needs --account for each account that may use it, or
--all-accounts. If you omit both, an existing target keeps its current list.

Events are delivered in order, so an event that the receiver keeps rejecting
delays all later ones. With --overtaking, it only delays events from the same
bucket, but the receiver must then deduplicate events per bucket. To turn this
off again, pass --overtaking=false.`,
	}

	o := cli.AddOperatorFlags(cmd)
	cmd.Flags().StringVar(&tokenFile, "token-file", "", "file with a bearer token to send in the Authorization header")
	cmd.Flags().StringArrayVar(&owners, "account", nil, "allow the account with this ID or email address to use the target (can be repeated); replaces the current list")
	cmd.Flags().BoolVar(&all, "all-accounts", false, "allow all accounts to use the target")
	cmd.Flags().BoolVar(&overtaking, "overtaking", false, "keep delivering other buckets' events when one event fails repeatedly")
	cmd.MarkFlagsMutuallyExclusive("account", "all-accounts")

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		token, err := cli.SecretOrFile("", "token-file", tokenFile)
		if err != nil {
			return err
		}

		if err := oldnodes.CheckCluster(cmd.Context(), c); err != nil {
			return err
		}
		if err := replaceEmailsByIDs(cmd.Context(), c, owners); err != nil {
			return err
		}

		in := struct {
			URL        string   `json:"url"`
			Token      string   `json:"token"`
			Accounts   []string `json:"accounts,omitzero"`
			Overtaking *bool    `json:"overtaking,omitempty"`
		}{URL: args[1], Token: token, Accounts: owners}
		if cmd.Flags().Changed("overtaking") {
			in.Overtaking = &overtaking
		}
		if all {
			in.Accounts = []string{}
		}

		type target = struct {
			Name string `json:"name"`
			URL  string `json:"url"`
		}
		return cli.PrintResponse(cmd, c, http.MethodPut, webhooksPath+"/"+url.PathEscape(args[0]), in, func(w io.Writer, t target) {
			_, _ = fmt.Fprintf(w, "arn:minio:sqs::%s:webhook\n", t.Name)
		})
	})
	return cmd
}

func replaceEmailsByIDs(ctx context.Context, c *client.Client, names []string) error {
	for i, name := range names {
		if !strings.Contains(name, "@") {
			continue
		}
		var a account
		if err := c.Call(ctx, http.MethodGet, accountPath(name), nil, &a); err != nil {
			return err
		}
		names[i] = a.ID
	}
	return nil
}

func webhookListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the targets and their queued events",
		Args:  cobra.NoArgs,
		Long: `List the webhook targets for S3 event notifications.

For each target, the output shows how many events are queued (WAITING) or were
dropped (LOST), whether delivery is paused, and which accounts may use it.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		var all struct {
			Targets []webhook `json:"targets"`
		}
		if err := c.Call(cmd.Context(), http.MethodGet, webhooksPath, nil, &all); err != nil {
			return err
		}

		return cli.PrintList(cmd, all.Targets, "NAME\tURL\tTOKEN\tWAITING\tLOST\tPAUSED\tACCOUNTS", func(t webhook) []any {
			return []any{t.Name, t.URL, t.Token, t.Waiting, t.Lost, t.Paused, cmp.Or(strings.Join(t.Accounts, ","), "all")}
		})
	})
	return cmd
}

func webhookRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove a target and its queued events",
		Args:  cobra.ExactArgs(1),
		Long: `Remove a target and discard its queued events.

Buckets that refer to the target keep their notification configuration, but it
has no effect until you add a target with the same name.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		type removal = struct {
			Name    string `json:"name"`
			Removed bool   `json:"removed"`
		}
		return cli.PrintResponse(cmd, c, http.MethodDelete, webhooksPath+"/"+url.PathEscape(args[0]), nil, func(w io.Writer, t removal) {
			_, _ = fmt.Fprintln(w, "removed:", t.Name)
		})
	})
	return cmd
}

func webhookResumeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resume",
		Short: "Resume events and the expiry digest after a restore",
		Args:  cobra.NoArgs,
		Long: `Resume the delivery of S3 events and expiry digests after a restore.

A restored cluster queues events without sending them, and mails no digests,
because the original cluster might still be running. Run this command only if
the restored cluster replaces the original.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		type resumption = struct {
			Resumed []string `json:"resumed"`
			Digest  bool     `json:"digest_resumed"`
		}
		return cli.PrintResponse(cmd, c, http.MethodPost, "/api/admin/s3/resume-events", nil, func(w io.Writer, t resumption) {
			if t.Digest {
				_, _ = fmt.Fprintln(w, "resumed the expiry digest")
			}
			if len(t.Resumed) == 0 {
				_, _ = fmt.Fprintln(w, "no target was paused")
			}
			for _, name := range t.Resumed {
				_, _ = fmt.Fprintln(w, "resumed:", name)
			}
		})
	})
	return cmd
}
