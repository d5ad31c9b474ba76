package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/storage/quantity"
)

// sourceOptions are the options that name the S3 server from which buckets are imported.
type sourceOptions struct {
	url, accessKey, secret, secretFile, token, tokenFile, caFile string
}

func bucketImportCommand() *cobra.Command {
	var in transfer.ServerOptions
	var from sourceOptions
	var dir string
	var yes bool
	cmd := &cobra.Command{
		Use:   "import [BUCKET...]",
		Short: "Copy buckets from another S3 server or from a backup",
		Args:  cobra.ArbitraryArgs,
		Long: "Copy the named buckets, or all, from another S3 server into your account, with their versions, metadata, tags, locks and configuration. " +
			"The source is only read, and can stay in use: another run copies only what has changed, and resumes an interrupted one. " +
			"It compares listings, so only --verify finds copies that ringbin cannot read: run that before you retire the source. " +
			"Objects that clients have written in ringbin are never replaced or deleted. With the admin token as well as your key, " +
			"the copies keep their Last-Modified. The exit status is 1 if anything was left out, unless you have accepted its loss.\n\n" +
			"With --from-backup, copy one bucket as it was at a past moment into a new, private bucket with its Deny statements, and without lifecycle rules.",
	}

	o := addKeyAndTokenFlags(cmd)
	options := addTransferFlags(cmd, 0)
	f := cmd.Flags()
	f.StringVar(&from.url, "from", "", "URL of the source's S3 API, without a bucket (required, or --from-backup)")
	f.StringVar(&from.accessKey, "from-access-key", "", "access key id at the source (required with --from)")
	cli.AddSecretOption(f, &from.secret, "from-secret", "from-secret-file", "the secret access key at the source")
	f.StringVar(&from.secretFile, "from-secret-file", "", "file with the secret access key at the source; RINGBIN_FROM_SECRET can hold the secret itself")
	cli.AddSecretOption(f, &from.token, "from-session-token", "from-session-token-file", "the session token at the source")
	f.StringVar(&from.tokenFile, "from-session-token-file", "", "file with the session token of temporary credentials at the source; RINGBIN_FROM_SESSION_TOKEN can hold the token itself")
	f.StringVar(&from.caFile, "from-ca-file", "", "additional certificate (PEM) to trust for the source")

	f.BoolVar(&in.DryRun, "dry-run", false, "only show what would be copied, whether it fits, and what cannot be carried over")
	f.BoolVar(&in.Verify, "verify", false, "only compare both sides byte for byte, with their metadata, tags, locks and configuration")
	f.BoolVar(&in.Delete, "delete", false, "for the last run: also delete the imported versions that the source has deleted, after showing their number; implies --compare-tags-and-locks")
	f.BoolVar(&yes, "yes", false, "with --delete: do not ask for confirmation")
	f.BoolVar(&in.CompareProperties, "compare-tags-and-locks", false, "also update the tags, locks and ACLs of versions that were copied before; needs requests for each version")
	f.BoolVar(&in.IgnoreETags, "ignore-etags", false, "do not verify objects by their ETags, for a source whose ETags are not MD5 digests")
	option.SizeVar(f, &in.Bandwidth, "bandwidth", 0, "maximum bytes per second to read from the source, such as 50MiB, at least 64KiB; 0: unlimited")
	f.StringVar(&dir, "version-ids-dir", "version-ids", "directory for the files that map the source's version ids to the new ones")
	for _, name := range []string{"from", "dry-run", "verify", "delete", "compare-tags-and-locks", "ignore-etags"} {
		cli.IgnoreEnvironment(f, name)
	}
	addLossFlags(cmd, &in.Accepted)

	past := cli.AddPastFlags(o)
	past.AddFlag(&past.As, "as", "name of the new bucket; default: its name in the backup")
	past.AddFlag(&past.Prefix, "prefix", "copy only the keys that begin with this text")
	f.BoolVar(&past.AllowLostSecret, "allow-lost-secret", false, "with --from-backup: continue without the cluster secret of that time, and leave out the objects that need it")

	o.SetRunWithClient(o.AccountClient, func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		if err := checkImportOptions(&in, args); err != nil {
			return err
		}

		fromBackup, err := past.IsChosen()
		if err == nil && !fromBackup {
			in.From, err = from.open(o)
		}
		if err != nil {
			return err
		}

		in.OperatorToken, err = o.OperatorToken()
		if err != nil && !errors.Is(err, cli.ErrNoSecret) {
			return err
		}

		in.Options = options(dir, c)
		in.Interactive = cli.IsTerminal(cmd.ErrOrStderr())
		in.ConfirmDeletions = func(plan []transfer.BucketPlan) error { return confirmImportDeletions(cmd, plan, yes) }
		in.Notify = func(line string) {
			if !cli.IsFlagTrue(cmd, "quiet") {
				o.Progress().PrintAbove(func() { _, _ = fmt.Fprintln(cmd.ErrOrStderr(), cli.SanitizeForTerminal(line)) })
			}
		}

		if fromBackup {
			return importBucketFromBackup(past, in)
		}
		report, err := transfer.ImportFromServer(cmd.Context(), in)
		return printImportResult(cmd, in, report, err)
	})
	return cmd
}

// checkImportOptions checks the options that do not name the source, and stores the operands in them.
func checkImportOptions(in *transfer.ServerOptions, args []string) error {
	switch {
	case in.Verify && (in.DryRun || in.Delete):
		return exitcode.Usagef("verify: cannot be combined with --dry-run or --delete, because it changes nothing")
	case in.Bandwidth != 0 && in.Bandwidth < transfer.BandwidthMin:
		return exitcode.Usagef("bandwidth: at least %s per second, with a unit, such as 50MiB", quantity.FormatSize(transfer.BandwidthMin))
	}

	for _, arg := range args {
		name, err := bucketName(arg)
		if err != nil {
			return exitcode.Usagef("BUCKET: expected the name of a bucket at the source, such as photos. An import from a server copies whole buckets under the same names")
		}
		in.Buckets = append(in.Buckets, name)
	}
	return in.Accepted.Check()
}

// open returns the source. Its client has neither the keys nor the certificates of the user's own cluster.
func (s sourceOptions) open(own *cli.ClientOptions) (source transfer.Source, err error) {
	u, err := url.Parse(s.url)
	switch {
	case s.url != "" && !strings.Contains(s.url, "://"):
		return source, exitcode.Usagef("from: the URL must begin with http:// or https://")
	case err != nil || !isPlainWebURL(u):
		return source, exitcode.Usagef("from: required: the URL of the source's S3 API, such as http://minio.example:9000, without a key in it")
	case strings.Trim(u.Path, "/") != "":
		return source, exitcode.Usagef("from: the URL must not have a path: use --from %s://%s, and name buckets as operands", u.Scheme, u.Host)
	case strings.TrimSpace(s.accessKey) == "":
		return source, exitcode.Usagef("from-access-key: required: the access key id at the source")
	}

	source.AccessKey = strings.TrimSpace(s.accessKey)
	if source.Secret, err = cli.SecretOrFile(s.secret, "from-secret-file", s.secretFile); err != nil {
		return source, err
	}
	if source.Secret == "" {
		return source, exitcode.Usagef("from-secret-file: required, or RINGBIN_FROM_SECRET: the secret access key at the source")
	}
	if source.SessionToken, err = cli.SecretOrFile(s.token, "from-session-token-file", s.tokenFile); err != nil {
		return source, err
	}

	// A signature covers the host as it is sent, and proxies drop a default port.
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	base := u.Scheme + "://" + strings.TrimSuffix(u.Host, defaultPort)
	o := own.ForOtherService(s.caFile)
	if source.Client, err = o.ClientWithKey([]string{base}, ""); err != nil {
		return source, exitcode.Usagef("from-%w", err) // only the certificate can be wrong
	}
	if source.Client.Waiting != nil {
		source.Client.Waiting = o.WaitingNotice(base)
	}
	return source, nil
}

// confirmImportDeletions shows what --delete removes, and returns an error unless the user agrees.
func confirmImportDeletions(cmd *cobra.Command, plan []transfer.BucketPlan, yes bool) error {
	w := cmd.ErrOrStderr()
	total := 0
	for _, p := range plan {
		total += p.Deletions
		if p.Deletions > 0 {
			_, _ = fmt.Fprintf(w, "bucket %s: the source has deleted %s with %s, and still has %s\n",
				p.Bucket, english.Plural(p.Deletions, "version", ""), cli.FormatBytes(p.DeletedBytes), humanize.Comma(int64(p.Unchanged+p.Versions)))
		}
	}

	question := fmt.Sprintf("Permanently delete %s in ringbin?", english.Plural(total, "version", ""))
	return cli.Confirm(cmd, yes, question, "nothing was copied or deleted")
}

// printImportResult is printTransferResult, with other tables for the modes that copy nothing.
func printImportResult(cmd *cobra.Command, in transfer.ServerOptions, r transfer.Report, err error) error {
	if errors.Is(err, transfer.ErrSuperseded) {
		return err
	}

	if !in.DryRun && !in.Verify {
		if err == nil && len(r.LeftOut) > 0 {
			return fmt.Errorf("%w. To finish without an object or a setting, add --accept-lost-object BUCKET/KEY or --accept-lost-setting BUCKET/NAME. "+
				"To skip a whole bucket, name the others as operands", printTransferResult(cmd, r, nil))
		}
		return printTransferResult(cmd, r, err)
	}

	if err != nil && len(r.Kinds)+len(r.Plan) == 0 {
		return err
	}

	label, summary := "would be left out", "items that the import would leave out"
	if in.Verify {
		label, summary = "differs", "items that differ"
	}

	printed := cli.PrintResult(cmd, r, func(w io.Writer) {
		if in.Verify {
			cli.PrintTable(w, "KIND\tEQUAL\tDIFFERENT", r.Kinds, func(c transfer.Count) []any {
				return []any{c.Kind, c.Unchanged, c.LeftOut}
			})
		} else {
			cli.PrintTable(w, "BUCKET\tTO COPY\tSIZE\tUNCHANGED\tDELETED AT SOURCE", r.Plan, func(p transfer.BucketPlan) []any {
				return []any{p.Bucket, p.Versions, cli.FormatBytes(p.Bytes), p.Unchanged, p.Deletions}
			})
		}
		printTransferDetails(w, r, label)
	})

	if err == nil && len(r.LeftOut) > 0 {
		err = fmt.Errorf("%s: %d", summary, r.LeftOutCount())
	}
	return cmp.Or(err, printed)
}
