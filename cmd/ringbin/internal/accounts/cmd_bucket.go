package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/service/objects"
)

// bucket is a bucket as the API returns it.
type bucket struct {
	Name       string    `json:"name"`
	Created    time.Time `json:"created"`
	Versioning string    `json:"versioning"`
	Objects    int64     `json:"objects"`
	Bytes      int64     `json:"bytes"`
	OldBytes   int64     `json:"old_bytes"`

	AccountID       string `json:"account_id,omitempty"`
	AccountEmail    string `json:"account_email,omitempty"`
	OldVersions     int64  `json:"old_versions"`
	Uploads         int64  `json:"incomplete_uploads"`
	UsedBytes       int64  `json:"used_bytes"`
	QuotaBytes      *int64 `json:"quota_bytes"`
	QuotaByOperator bool   `json:"quota_set_by_operator"`
	Public          bool   `json:"public"`
	ObjectLock      bool   `json:"object_lock"`
	Expiring        bool   `json:"expiring"`
	Shared          bool   `json:"shared,omitempty"`

	Role              string          `json:"role,omitempty"`
	OwnerEmail        string          `json:"owner_email,omitempty"`
	OwnerBeingDeleted bool            `json:"owner_being_deleted,omitempty"`
	People            []person        `json:"people,omitempty"`
	Transfer          *bucketTransfer `json:"transfer,omitempty"`

	Rules     []lifecycleRule `json:"lifecycle_rules,omitempty"`
	Block     []string        `json:"public_access_block,omitempty"`
	Ownership string          `json:"object_ownership,omitempty"`
}

func (b bucket) quota() string {
	if b.QuotaBytes == nil {
		return "none"
	}
	return cli.FormatBytes(*b.QuotaBytes)
}

// state names what exposes, protects or deletes the bucket's objects.
func (b bucket) state() string {
	var states []string
	if b.Public {
		states = append(states, "public")
	}
	if b.Shared {
		states = append(states, "shared")
	}
	if len(states) == 0 {
		states = append(states, "private")
	}

	if b.ObjectLock {
		states = append(states, "locked")
	}
	if b.Expiring {
		states = append(states, "expiring")
	}
	return strings.Join(states, ",")
}

// BucketCommand returns the command "bucket".
func BucketCommand() *cobra.Command {
	cmd := cli.ParentCommand("bucket", "Create, import, share and remove S3 buckets",
		bucketCreateCommand(),
		bucketImportCommand(),
		bucketListCommand(),
		bucketShowCommand(),
		bucketQuotaCommand(),
		bucketVersioningCommand(),
		bucketPolicyCommand(),
		bucketShareCommand(),
		bucketLeaveCommand(),
		bucketTransferCommand(),
		bucketRemoveCommand(),
	)
	cmd.Long = "Create, import, share and remove S3 buckets. To upload, download or list objects, use an S3 client such as aws, mc or rclone, " +
		"or the dashboard. \"ringbin key create --api s3\" creates an access key for such a client."
	return cmd
}

// bucketName returns the name in an operand, which may be written as for an S3 client: s3://NAME/.
func bucketName(arg string) (string, error) {
	name := strings.TrimSuffix(strings.TrimPrefix(arg, "s3://"), "/")
	if name == "" || name == "." || name == ".." || strings.ContainsAny(name, "/:") {
		return "", exitcode.Usagef("BUCKET: expected the name of a bucket, such as photos. For objects and folders, use an S3 client such as aws, mc or rclone")
	}
	return name, nil
}

func bucketCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create BUCKET",
		Short: "Create a bucket",
		Args:  cobra.ExactArgs(1),
		Long: "Create a private bucket in your account. The name must be unique in the cluster, and consists of 3 to 63 lowercase letters, " +
			"digits, dots and hyphens. To store objects in it, use an S3 client such as aws, mc or rclone.",
	}
	o := cli.AddClientFlags(cmd)

	o.SetRunWithClient(o.AccountClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		name, err := bucketName(args[0])
		if err != nil {
			return err
		}

		return cli.PrintResponse(cmd, c, http.MethodPost, "/api/buckets", map[string]string{"name": name}, func(w io.Writer, b bucket) {
			_, _ = fmt.Fprintln(w, "created", b.Name)
		})
	})
	return cmd
}

// addLongFlag adds --long, and returns a function that reports whether a table gets its further columns. Scripts rely
// on the others being all, so the default depends on the output being a terminal.
func addLongFlag(cmd *cobra.Command, columns string) func() bool {
	long := cmd.Flags().BoolP("long", "l", false, "also show "+columns+"; the default on a terminal")
	cli.IgnoreEnvironment(cmd.Flags(), "long")

	return func() bool {
		byDefault := !cmd.Flags().Changed("long") && cli.IsTerminal(cmd.OutOrStdout())
		return *long || byDefault
	}
}

func bucketListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List buckets and their sizes",
		Args:  cobra.NoArgs,
		Long: "List your buckets, and those of which you are a member, with their sizes. The STATE column shows whether a bucket is public or shared, has object lock " +
			"enabled, or has a lifecycle rule that expires objects. With the admin token, --all and --account list the buckets of other accounts.",
	}

	o := addOwnOrOperatorFlags(cmd, 0, "all", "account")
	f := cmd.Flags()
	all := f.Bool("all", false, "list the buckets of all accounts; requires the admin token")
	owner := f.String("account", "", "list the buckets of the account with this id or email address; requires the admin token")
	cli.IgnoreEnvironment(f, "all")
	cli.IgnoreEnvironment(f, "account")
	cmd.MarkFlagsMutuallyExclusive("all", "account")
	isLong := addLongFlag(cmd, "each bucket's quota and state")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, operator, err := ownerOrOperatorClient(o, *all || *owner != "")
		if err != nil {
			return err
		}

		var list struct {
			Buckets []bucket `json:"buckets"`
		}
		if operator {
			list.Buckets, err = cli.FetchAllPages[bucket](cmd.Context(), c, "/api/admin/buckets?account="+url.QueryEscape(*owner), "buckets")
		} else {
			err = c.Call(cmd.Context(), http.MethodGet, "/api/buckets?details=true&shared=true", nil, &list)
		}
		if err != nil {
			return err
		}
		warnOfDeletedOwners(cmd, list.Buckets...)

		head := []string{"NAME", "OBJECTS", "SIZE", "OLD VERSIONS", "VERSIONING", "QUOTA", "STATE", "OWNER"}
		hasOtherOwners := slices.ContainsFunc(list.Buckets, func(b bucket) bool { return b.Role != "" })
		columns := 5
		switch {
		case operator, isLong() && hasOtherOwners:
			columns = 8
		case isLong():
			columns = 7
		}

		return cli.PrintList(cmd, list.Buckets, strings.Join(head[:columns], "\t"), func(b bucket) []any {
			owner := cmp.Or(b.AccountEmail, b.OwnerEmail, b.AccountID)
			if !operator && b.Role == "" {
				owner = "you"
			}
			row := []any{b.Name, b.Objects, cli.FormatBytes(b.Bytes), cli.FormatBytes(b.OldBytes), b.Versioning, b.quota(), b.state(), owner}
			return row[:columns]
		})
	}
	return cmd
}

// ownerOrOperatorClient returns a client with the API key. It uses the admin token instead if `asOperator` is true, or
// if there is only that.
func ownerOrOperatorClient(o *cli.ClientOptions, asOperator bool) (c *client.Client, operator bool, err error) {
	if !asOperator {
		c, err = o.AccountClient()
		if !errors.Is(err, cli.ErrNoKey) {
			return c, false, err
		}
	}

	c, operatorErr := o.OperatorClient()
	if !asOperator && errors.Is(operatorErr, cli.ErrNoSecret) {
		return nil, false, err
	}
	return c, true, operatorErr
}

// setRunOnBucket makes a command act on one bucket, as its owner or as the operator. `action` gets the bucket's path in the API.
func setRunOnBucket(cmd *cobra.Command, action func(c *client.Client, path string) error) {
	o := addOwnOrOperatorFlags(cmd, 2, "as-operator")
	asOperator := cmd.Flags().Bool("as-operator", false, "use the admin token, which works for any account's bucket; the default if there is no API key")
	cli.IgnoreEnvironment(cmd.Flags(), "as-operator")
	cmd.Args = cobra.ExactArgs(1)

	cmd.RunE = func(_ *cobra.Command, args []string) error {
		name, err := bucketName(args[0])
		if err != nil {
			return err
		}

		c, operator, err := ownerOrOperatorClient(o, *asOperator)
		switch {
		case err != nil:
			return err
		case operator:
			return action(c, "/api/admin/buckets/"+url.PathEscape(name))
		}

		err = action(c, "/api/buckets/"+url.PathEscape(name))
		token, _ := o.OperatorToken()
		tokenMayHelp := err != nil && token != "" && exitcode.ForError(err) != exitcode.Unavailable
		if tokenMayHelp {
			return fmt.Errorf("%w. The request used your API key; --as-operator uses the admin token", err)
		}
		return err
	}
}

func bucketShowCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "show BUCKET", Short: "Show a bucket's size, quota and settings"}
	setRunOnBucket(cmd, func(c *client.Client, path string) error {
		return cli.PrintResponse(cmd, c, http.MethodGet, path, nil, func(w io.Writer, b bucket) {
			warnOfDeletedOwners(cmd, b)

			fields := [][2]string{
				{"name", b.Name},
				{"owner", strings.TrimSpace(b.AccountID + " " + cmp.Or(b.AccountEmail, b.OwnerEmail))},
				{"your access", b.Role},
				{"transfer", b.describeTransfer()},
				{"created", cli.FormatMoment(b.Created)},
				{"objects", fmt.Sprintf("%s (%s)", humanize.Comma(b.Objects), cli.FormatBytes(b.Bytes))},
				{"old versions", fmt.Sprintf("%s (%s)", humanize.Comma(b.OldVersions), cli.FormatBytes(b.OldBytes))},
				{"incomplete uploads", fmt.Sprintf("%s (%s)", humanize.Comma(b.Uploads), cli.FormatBytes(b.UsedBytes-b.Bytes-b.OldBytes))},
				{"quota", b.describeQuota()},
				{"versioning", b.describeVersioning()},
				{"state", b.state()},
				{"public access block", strings.Join(b.Block, ", ")},
				{"object ownership", b.Ownership},
			}
			for _, p := range b.People {
				if p.Role != objects.RoleOwner {
					fields = append(fields, [2]string{"shared with", fmt.Sprintf("%s (%s)", p.Who, p.Role)})
				}
			}
			for _, r := range b.Rules {
				fields = append(fields, [2]string{"lifecycle rule", r.describe()})
			}

			cli.PrintFields(w, fields)
		})
	})
	return cmd
}

func (b bucket) describeQuota() string {
	if b.QuotaBytes == nil {
		return "none"
	}
	text := fmt.Sprintf("%s, of which %s used", b.quota(), cli.FormatBytes(b.UsedBytes))
	if b.QuotaByOperator {
		text += ", set by the operator"
	}
	return text
}

func bucketQuotaCommand() *cobra.Command {
	var size int64
	cmd := &cobra.Command{
		Use:   "quota BUCKET",
		Short: "Show or set a bucket's quota",
		Long: "Show a bucket's quota, or change it with --set. The quota counts objects, old versions and incomplete uploads, and applies in " +
			"addition to the account's quota. Lowering it deletes nothing. The owner cannot change a quota that the operator has set.",
	}

	option.SizeVar(cmd.Flags(), &size, "set", 0, "new quota, such as 200GiB; 0 removes it")
	cli.IgnoreEnvironment(cmd.Flags(), "set")

	setRunOnBucket(cmd, func(c *client.Client, path string) error {
		show := func(w io.Writer, b bucket) { _, _ = fmt.Fprintf(w, "%s quota: %s\n", b.Name, b.describeQuota()) }
		if cmd.Flags().Changed("set") {
			warnOfTinyQuota(cmd, size)
			return cli.PrintResponse(cmd, c, http.MethodPatch, path, map[string]int64{"quota_bytes": size}, show)
		}
		return cli.PrintResponse(cmd, c, http.MethodGet, path, nil, show)
	})
	return cmd
}

// warnOfTinyQuota warns of a quota whose unit was probably forgotten.
func warnOfTinyQuota(cmd *cobra.Command, bytes int64) {
	if bytes > 0 && bytes < 1<<10 {
		cli.Warn(cmd, "the quota is only %d bytes: if you meant more, add a unit, as in %[1]dGiB", bytes)
	}
}

func bucketRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove BUCKET",
		Short: "Remove an empty bucket",
		Long: "Remove a bucket that has no objects, old versions or delete markers, and abort its incomplete uploads. " +
			"To empty a bucket first, use an S3 client or the dashboard.",
	}

	setRunOnBucket(cmd, func(c *client.Client, path string) error {
		type removal struct {
			Name    string `json:"name"`
			Deleted bool   `json:"deleted"`
		}
		return cli.PrintResponse(cmd, c, http.MethodDelete, path, nil, func(w io.Writer, r removal) {
			_, _ = fmt.Fprintln(w, "removed", r.Name)
		})
	})
	return cmd
}
