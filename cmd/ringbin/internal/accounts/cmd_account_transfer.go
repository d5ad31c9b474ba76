package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/node/optionfile"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// Defaults of "ringbin account fetch". They keep the load on a third-party service low.
const (
	fetchPerMinute = 30
	fetchTimeout   = 10 * time.Minute
)

// idFileMax is the size of the largest file for --ids, in bytes. It fits a link to each item of the largest export.
const idFileMax = 1 << 30

// leftOutShown is the maximum number of skipped items that the text form of a report lists.
const leftOutShown = 20

// addTransferFlags adds the options that the account commands export, fetch and import share. It returns a
// function that builds their transfer.Options, with progress going to standard error.
func addTransferFlags(cmd *cobra.Command, perMinute uint32) func(dir string, c *client.Client) transfer.Options {
	cmd.Flags().Uint32Var(&perMinute, "per-minute", perMinute, "maximum requests per minute, including retries; 0: unlimited")
	return func(dir string, c *client.Client) transfer.Options {
		return transfer.Options{
			Dir:       dir,
			Client:    c,
			PerMinute: int(perMinute),
			Progress: func(items int) {
				_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "%d items so far\n", items)
			},
		}
	}
}

// addLossFlags adds the options with which the user agrees to do without a part of a bucket.
func addLossFlags(cmd *cobra.Command, l *transfer.Losses) {
	f := cmd.Flags()
	f.BoolVar(&l.Versions, "accept-lost-versions", false, "skip old versions that cannot be copied, and copy the later ones; they cannot be inserted afterwards")
	f.StringArrayVar(&l.Objects, "accept-lost-object", nil, "do without the object `BUCKET/KEY` if it cannot be copied; a final * makes KEY a prefix (can be repeated)")
	f.StringArrayVar(&l.Settings, "accept-lost-setting", nil, "do without what cannot be carried over of the setting `BUCKET/NAME`; BUCKET can be * (can be repeated)")
	for _, name := range []string{"accept-lost-versions", "accept-lost-object", "accept-lost-setting"} {
		cli.IgnoreEnvironment(f, name)
	}
}

// printTransferResult prints the report of an export, fetch or import that ended with err. It also returns an
// error if items were skipped, so that a script does not go on to delete the source.
func printTransferResult(cmd *cobra.Command, r transfer.Report, err error) error {
	if err != nil && len(r.Kinds)+len(r.Remarks) == 0 {
		return err
	}

	printed := printTransferReport(cmd, r)
	switch {
	case err != nil && len(r.Kinds) > 0:
		return fmt.Errorf("%w. Run the same command again to resume", err)
	case err == nil && len(r.LeftOut) > 0:
		return fmt.Errorf("items that were left out: %d. All others are copied", r.LeftOutCount())
	}
	return cmp.Or(err, printed)
}

func printTransferReport(cmd *cobra.Command, r transfer.Report) error {
	return cli.PrintResult(cmd, r, func(w io.Writer) {
		if len(r.Kinds) > 0 {
			cli.PrintTable(w, "KIND\tCOPIED\tUNCHANGED\tLEFT OUT", r.Kinds, func(c transfer.Count) []any {
				return []any{c.Kind, c.Copied, c.Unchanged, c.LeftOut}
			})
		}
		for _, c := range r.Kinds {
			if c.Deleted > 0 {
				_, _ = fmt.Fprintf(w, "deleted %s that the source no longer has\n", english.Plural(c.Deleted, "version", ""))
			}
		}

		printTransferDetails(w, r, "left out")
		if r.CostCents > 0 {
			_, _ = fmt.Fprintln(w, "the files cost", cli.FormatDollars(r.CostCents))
		}
	})
}

// printTransferDetails prints the items that were left out, each after the label, the accepted losses and the remarks.
func printTransferDetails(w io.Writer, r transfer.Report, label string) {
	printLeftOut(w, r.LeftOut, label)
	printLeftOut(w, r.Accepted, "accepted loss")
	for _, remark := range r.Remarks {
		_, _ = fmt.Fprintln(w, cli.SanitizeForTerminal(remark))
	}
}

func printLeftOut(w io.Writer, all []transfer.LeftOut, label string) {
	for _, l := range all[:min(len(all), leftOutShown)] {
		_, _ = fmt.Fprintln(w, cli.SanitizeForTerminal(fmt.Sprintf("%s: %s %s: %s", label, l.Kind, l.ID, l.Reason)))
	}
	if more := len(all) - leftOutShown; more > 0 {
		_, _ = fmt.Fprintf(w, "and %d more, which --output json lists\n", more)
	}
}

func accountExportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export DIR",
		Short: "Export your account to a directory",
		Args:  cobra.ExactArgs(1),
		Long: "Write the account's files, pastes, short links, notes, bins, buckets and ledger into DIR, as ordinary files and JSON. " +
			"A second run downloads only what is new. The exit status is 1 if any item was skipped.\n\n" +
			"With --from-backup, write an account as it was at a past moment, without its buckets. That needs neither a key nor a running cluster. " +
			"The account \"anonymous\" stands for the pastes that have no account.",
	}

	o := cli.AddClientFlags(cmd)
	options := addTransferFlags(cmd, 0)
	past := cli.AddPastFlags(o)
	past.AddFlag(&past.Account, "account", `id or email address of the account, or "anonymous" for the pastes without one (required)`)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fromBackup, err := past.IsChosen()
		if err != nil {
			return err
		}
		if fromBackup {
			return exportAccountFromBackup(past, options(args[0], nil))
		}

		c, err := o.AccountClient()
		if err != nil {
			return err
		}
		report, err := transfer.Export(cmd.Context(), options(args[0], c))
		return printTransferResult(cmd, report, err)
	}
	return cmd
}

func exportAccountFromBackup(s *cli.PastSource, o transfer.Options) error {
	if s.Account == "" {
		return exitcode.Usagef("account: required with --from-backup: the id or email address of the account, or %q", meta.AnonymousOwner)
	}

	return s.WithNode(accounts.NewKey{API: accounts.APIHashBin}, func(ctx context.Context, n cli.PastNode) error {
		n.Client.Key = n.Secret
		o.Client = n.Client
		report, err := transfer.ExportFromBackup(ctx, o, n.Name, n.References)

		for _, c := range n.Corrections {
			switch {
			case c.Account == n.Account:
				report.Remarks = append(report.Remarks, "stays restricted: "+cli.DescribeCorrection(c))
			case c.Account == "" && slices.Contains([]string{"note", "content", "destination"}, c.Kind):
				report.Remarks = append(report.Remarks, fmt.Sprintf("not exported, if the account had it: %s %s was %s later", c.Kind, c.ID, c.Text))
			case c.Kind == "paste":
				report.Remarks = append(report.Remarks, fmt.Sprintf("not exported: paste %s is %s", c.ID, c.Text))
			}
		}
		return printTransferResult(s.Connection.Cmd, report, err)
	})
}

func accountImportCommand() *cobra.Command {
	var in transfer.ImportOptions
	cmd := &cobra.Command{
		Use:   "import DIR",
		Short: "Import an exported or fetched directory into your account",
		Args:  cobra.ExactArgs(1),
		Long: "Import the items in DIR that are not in your account yet. Pastes, short links, notes and bins keep their original ids; " +
			"importing them requires the admin token as well as your key. Files are charged to your balance. Nothing is imported " +
			"if the quota or balance is insufficient. The exit status is 1 if any item was skipped.",
	}

	o := addKeyAndTokenFlags(cmd)
	options := addTransferFlags(cmd, 0)
	cmd.Flags().BoolVar(&in.DryRun, "dry-run", false, "only check the files, the quota and the balance, and print what the import would add and cost")
	cmd.Flags().BoolVar(&in.AcceptEdits, "accept-edits", false, "import files that were edited after the export, instead of leaving them out as damaged")
	cli.IgnoreEnvironment(cmd.Flags(), "dry-run")
	cli.IgnoreEnvironment(cmd.Flags(), "accept-edits")
	addLossFlags(cmd, &in.Accepted)

	o.SetRunWithClient(o.AccountClient, func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		if err := in.Accepted.Check(); err != nil {
			return err
		}

		in.OperatorToken, err = o.OperatorToken()
		if err != nil && !errors.Is(err, cli.ErrNoSecret) {
			return err
		}

		in.Options = options(args[0], c)
		report, err := transfer.Import(cmd.Context(), in)
		if in.DryRun && len(report.LeftOut) > 0 {
			if err := printTransferReport(cmd, report); err != nil {
				return err
			}
			if err != nil {
				return err
			}
			return fmt.Errorf("items that the import would leave out: %d", len(report.LeftOut))
		}
		return printTransferResult(cmd, report, err)
	})
	return cmd
}

func accountFetchCommand() *cobra.Command {
	var from, key, keyFile, idsFile string
	cmd := &cobra.Command{
		Use:   "fetch jsonbin|paste69|pastewizard DIR",
		Short: "Download an account from a hosted service to a directory",
		Args:  cobra.ExactArgs(2),
		Long: `Download your data from a hosted service into DIR, which you can then pass to "ringbin account import". ` +
			"An interrupted run resumes where it stopped. The exit status is 1 if any item was skipped.",
	}

	// Do not call cli.AddClientFlags here. It would load the URLs and keys of the user's own cluster, and those
	// keys must not be sent to a third-party service.
	o := &cli.ClientOptions{Cmd: cmd}
	options := addTransferFlags(cmd, fetchPerMinute)
	f := cmd.Flags()
	f.StringVar(&from, "from", "", "URL of the service (required)")
	cli.AddSecretOption(f, &key, "from-key", "from-key-file", "the account's key at the service")
	f.StringVar(&keyFile, "from-key-file", "", "file with the account's key at the service, for jsonbin the master key; RINGBIN_FROM_KEY can hold the key itself")
	f.StringVar(&idsFile, "ids", "", "file with a link or id on each line: the pastes of pastewizard (required), the XL bins of jsonbin, or pastes of paste69 that its API does not list")
	f.StringVar(&o.CAFile, "ca-file", "", "additional certificate (PEM) to trust")
	option.DurationVar(f, &o.Timeout, "timeout", fetchTimeout, "how long to keep retrying each request")
	cli.SetFlagGroup(f, cli.GroupConnection, "ca-file", "timeout")
	cli.IgnoreEnvironment(f, "from")
	cli.IgnoreEnvironment(f, "ids")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		base, err := parseServiceURL(from)
		if err != nil {
			return err
		}
		ids, err := readIDFile(idsFile)
		if err != nil {
			return err
		}

		o.URLs = []string{base}
		c, err := o.Client()
		if err != nil {
			return err
		}
		c.Key, err = cli.SecretOrFile(key, "from-key-file", keyFile)
		if err != nil {
			return err
		}
		if c.Key == "" {
			return exitcode.Usagef("from-key-file: required, or RINGBIN_FROM_KEY: the account's key at the service")
		}
		c.Waiting = o.WaitingNotice(base)

		report, err := transfer.Fetch(cmd.Context(), options(args[1], c), args[0], ids)
		return printTransferResult(cmd, report, err)
	}
	return cmd
}

// parseServiceURL returns the base URL of a service. It strips the API path (/v3, /api/v1), which users often include.
func parseServiceURL(text string) (string, error) {
	u, err := url.Parse(text)
	if err != nil || !isPlainWebURL(u) {
		return "", exitcode.Usagef("from: required: the URL of the service, such as https://paste.example, without a key in it")
	}

	base := strings.TrimRight(text, "/")
	base = strings.TrimSuffix(base, "/v3")
	return strings.TrimSuffix(base, "/api/v1"), nil
}

// isPlainWebURL reports whether an HTTP or HTTPS URL has a host, and no user, query or fragment.
func isPlainWebURL(u *url.URL) bool {
	isWeb := u.Scheme == "http" || u.Scheme == "https"
	return isWeb && u.Host != "" && u.User == nil && u.RawQuery+u.Fragment == ""
}

// readIDFile parses the file that the --ids flag names. It returns nil if file is "".
func readIDFile(file string) (ids []string, err error) {
	if file == "" {
		return nil, nil
	}

	text, err := optionfile.ReadBytes(file, idFileMax)
	if err == nil {
		ids, err = transfer.ParseIDs(text)
	}
	if err != nil {
		return nil, exitcode.Usagef("ids: %w", err)
	}
	return ids, nil
}
