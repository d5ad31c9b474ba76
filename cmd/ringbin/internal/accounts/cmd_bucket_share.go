package accounts

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/mailbox"
)

// person is an account or a group with access to a bucket, as the API returns it.
type person struct {
	Who       string   `json:"who"`
	Role      string   `json:"role"`
	AccountID string   `json:"account_id,omitempty"`
	Name      string   `json:"name,omitempty"`
	Disabled  bool     `json:"disabled,omitempty"`
	Size      *int64   `json:"group_size,omitempty"`
	Some      []string `json:"group_accounts,omitempty"`
}

func (p person) details() string {
	switch {
	case p.Disabled:
		return p.Name + " (disabled)"
	case p.Size == nil:
		return p.Name
	case len(p.Some) > 0 && *p.Size == int64(len(p.Some)):
		return strings.Join(p.Some, ", ")
	}
	return english.Plural(int(*p.Size), "account", "")
}

func warnOfDeletedOwners(cmd *cobra.Command, buckets ...bucket) {
	for _, b := range buckets {
		if b.OwnerBeingDeleted {
			cli.Warn(cmd, "%s is being deleted with its owner's account. To keep the files, ask the operator to transfer the bucket", b.Name)
		}
	}
}

func bucketShareCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "share BUCKET",
		Short: "Show or change who has access to a bucket",
		Long: "Add members to a bucket, change their access or remove them, and list the accounts with access. Name a member by email address, or as group:NAME. " +
			"Members use their own logins and keys. A writer can upload and delete, but cannot erase old versions or change settings.",
	}

	f := cmd.Flags()
	flags := map[string]*[]string{
		"read":   f.StringArray("read", nil, "let these `members` list and read"),
		"write":  f.StringArray("write", nil, "let these `members` also upload and delete"),
		"remove": f.StringArray("remove", nil, "remove these `members`"),
	}
	for name := range flags {
		cli.IgnoreEnvironment(f, name)
	}

	setRunOnBucket(cmd, func(c *client.Client, path string) (err error) {
		changes := map[string][]string{}
		for name, members := range flags {
			if !f.Changed(name) {
				continue
			}
			changes[name] = mailbox.Split(strings.Join(*members, ","))
			if len(changes[name]) == 0 {
				return exitcode.Usagef("%s: expected an email address or group:NAME", name)
			}
		}

		var out struct{ People []person }
		if len(changes) == 0 {
			err = c.Call(cmd.Context(), http.MethodGet, path+"/members", nil, &out)
		} else {
			err = c.Call(cmd.Context(), http.MethodPatch, path+"/members", changes, &out)
		}
		if err != nil {
			return err
		}

		warnOfBucketSettings(cmd, c, path)
		return cli.PrintList(cmd, out.People, "WHO\tACCESS\tDETAILS", func(p person) []any {
			return []any{p.Who, p.Role, p.details()}
		})
	})
	return cmd
}

// warnOfBucketSettings says what the list of members does not show.
func warnOfBucketSettings(cmd *cobra.Command, c *client.Client, path string) {
	var b bucket
	if err := c.Call(cmd.Context(), http.MethodGet, path, nil, &b); err != nil {
		cli.PrintNotice(cmd, "cannot tell whether the bucket is public: %s", cli.ErrorLine(err))
		return
	}

	if b.Public {
		cli.PrintNotice(cmd, `%s is public: anonymous clients also have access, through its ACL or the policy that "ringbin bucket policy %[1]s" shows`, b.Name)
	}
	if cmd.Flags().Changed("write") && b.Versioning != "enabled" {
		cli.PrintHint(cmd, `writers can overwrite and delete files permanently, unless you run "ringbin bucket versioning %s --set on"`, b.Name)
	}
}

func bucketLeaveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "leave BUCKET",
		Short: "Give up your membership of another account's bucket",
		Args:  cobra.ExactArgs(1),
		Long:  "Remove your account from the members of a bucket. The files that you have uploaded stay.",
	}
	o := cli.AddClientFlags(cmd)

	o.SetRunWithClient(o.AccountClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		name, err := bucketName(args[0])
		if err != nil {
			return err
		}

		type departure struct {
			Remaining []string `json:"remaining_access"`
		}
		return cli.PrintResponse(cmd, c, http.MethodDelete, "/api/buckets/"+url.PathEscape(name)+"/membership", nil, func(w io.Writer, d departure) {
			_, _ = fmt.Fprintln(w, "left", name)
			if len(d.Remaining) > 0 {
				cli.Warn(cmd, "you still have access through %s", strings.Join(d.Remaining, ", "))
			}
		})
	})
	return cmd
}
