package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/minioiam"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/errcode"
)

// keyImport is one run of "ringbin key import".
type keyImport struct {
	account, rootUser string
	dryRun, yes       bool
}

// keyImportReport is the result of a run.
type keyImportReport struct {
	DryRun   bool          `json:"dry_run,omitempty"`
	Keys     []importedKey `json:"keys"`
	External []string      `json:"external_users,omitempty"`
	Absent   []string      `json:"not_in_export,omitempty"` // keys from earlier imports; they stay, because they may be from another server
}

type importedKey struct {
	AccessKey string          `json:"access_key"`
	Name      string          `json:"name"`
	Parent    string          `json:"parent,omitempty"`
	Outcome   string          `json:"outcome"`
	Reason    string          `json:"reason,omitempty"`
	Losses    []minioiam.Loss `json:"losses,omitempty"`
}

// Outcomes of a key besides those of the server.
const (
	keySkipped = "skipped"
	keyLeftOut = "left out"
)

func keyImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import MinIO's users and service accounts as S3 keys",
		Args:  cobra.ExactArgs(1),
		Long: `Import the ZIP file that "mc admin cluster iam export" writes, or its unpacked directory. Each user and service account becomes an S3 key of one account, ` +
			"with its secret and its policies, including those of its groups. This requires the admin token.\n\n" +
			"No key can do more than it did at MinIO, and the report begins with the credentials that lose something. Another run updates the keys, " +
			"and suspends those that are disabled at the source. The exit status is 1 if a credential was left out.",
	}

	var run keyImport
	f := cmd.Flags()
	f.StringVar(&run.account, "account", "", "ID or email address of the account that owns the imported buckets (required)")
	f.StringVar(&run.rootUser, "root-user", "", "`name` of MinIO's root user, whose service accounts are otherwise left out")
	f.BoolVar(&run.dryRun, "dry-run", false, "only print the report")
	f.BoolVar(&run.yes, "yes", false, "continue even if the keys reach buckets that were not imported")
	for _, name := range []string{"root-user", "dry-run"} {
		cli.IgnoreEnvironment(f, name)
	}

	setRunAsOperator(cmd, func(cmd *cobra.Command, c *client.Client, args []string) error { return run.run(cmd, c, args[0]) })
	return cmd
}

func (r *keyImport) run(cmd *cobra.Command, c *client.Client, file string) error {
	if r.account == "" {
		return exitcode.Usagef("account: required. Name the account that owns the imported buckets")
	}

	export, err := minioiam.Read(file)
	if err != nil {
		return exitcode.Usagef(`cannot read the export: %v. Create it with "mc admin cluster iam export ALIAS"`, err)
	}

	if err := oldnodes.CheckCluster(cmd.Context(), c); err != nil {
		return err
	}
	keys := export.Keys(minioiam.Options{RootUser: r.rootUser, Now: time.Now()})
	if err := r.confirmOtherBuckets(cmd, c, keys); err != nil {
		return err
	}

	report := keyImportReport{DryRun: r.dryRun, Keys: []importedKey{}, External: export.ExternalNames()}
	if report.Absent, err = findImportedKeys(cmd.Context(), c, r.account, keys); err != nil {
		return err
	}

	for _, k := range keys {
		done, err := r.importKey(cmd.Context(), c, k)
		if err != nil {
			return fmt.Errorf("%s: %w. Run the command again to continue", cli.SanitizeForTerminal(k.AccessKey), err)
		}
		report.Keys = append(report.Keys, done)
	}

	if err := cli.PrintResult(cmd, report, report.print); err != nil {
		return err
	}
	if slices.ContainsFunc(report.Keys, func(k importedKey) bool { return k.Outcome == keyLeftOut }) {
		return errors.New(`some credentials were left out. Resolve the causes, or give their holders new keys with "ringbin key create"`)
	}
	return nil
}

// confirmOtherBuckets asks before a policy for all buckets opens some that MinIO never had.
func (r *keyImport) confirmOtherBuckets(cmd *cobra.Command, c *client.Client, keys []minioiam.Key) error {
	reach, err := fetchAccess(cmd.Context(), c, r.account)
	var others []string
	for _, b := range reach.Buckets {
		if !b.Imported || b.Role != objects.RoleOwner {
			others = append(others, b.Name)
		}
	}
	others = minioiam.Reached(keys, others)
	if err != nil || len(others) == 0 {
		return err
	}

	cli.Warn(cmd, `the policies also cover these buckets, which "ringbin bucket import" has not copied into this account: %s`, strings.Join(others, ", "))
	return cli.Confirm(cmd, r.yes || r.dryRun, "Give the imported keys access to them?", "nothing was imported")
}

func findImportedKeys(ctx context.Context, c *client.Client, account string, except []minioiam.Key) (ids []string, err error) {
	all, err := cli.FetchAllPages[credential](ctx, c, accountPath(account)+"/credentials", "credentials")
	for _, has := range all {
		if has.Imported && !slices.ContainsFunc(except, func(k minioiam.Key) bool { return k.AccessKey == has.ID }) {
			ids = append(ids, has.ID)
		}
	}
	return ids, err
}

func isRevokedSecret(err error) bool {
	e, responded := errors.AsType[*client.Error](err)
	return responded && e.Detail("reason") == errcode.KeyRevoked
}

// importKey imports one credential. If it cannot, it suspends the key of an earlier run, whose rights may be outdated.
func (r *keyImport) importKey(ctx context.Context, c *client.Client, k minioiam.Key) (done importedKey, err error) {
	done = importedKey{
		AccessKey: k.AccessKey,
		Name:      k.Name,
		Parent:    k.User,
		Reason:    cmp.Or(k.Inactive, k.LeftOut),
		Losses:    k.Losses,
	}

	if done.Reason == "" {
		done.Outcome, err = r.send(ctx, c, k, false)
		isRefused := cli.HasStatus(err, http.StatusBadRequest) || cli.HasStatus(err, http.StatusConflict)
		if !isRefused {
			return done, err
		}

		done.Reason = cli.ErrorLine(err)
		done.Losses = nil
		if isRevokedSecret(err) { // any key with this ID has another secret, from a later export
			done.Outcome = keyLeftOut
			return done, nil
		}
	}

	outcome, err := r.send(ctx, c, minioiam.Key{AccessKey: k.AccessKey}, true)
	if outcome == string(accounts.KeySuspended) {
		done.Reason += "; its key from an earlier import is now suspended"
	}

	done.Outcome = keyLeftOut
	if k.Inactive != "" {
		done.Outcome = keySkipped
	}
	return done, err
}

func (r *keyImport) send(ctx context.Context, c *client.Client, k minioiam.Key, suspend bool) (outcome string, err error) {
	in := struct {
		minioiam.Key

		Suspend bool `json:"suspend"`
		DryRun  bool `json:"dry_run"`
	}{k, suspend, r.dryRun}

	var out struct{ Outcome string }
	err = c.Call(ctx, http.MethodPost, accountPath(r.account)+"/imported-keys", in, &out)
	return out.Outcome, err
}

func (r keyImportReport) print(w io.Writer) {
	if r.DryRun {
		_, _ = fmt.Fprint(w, "This is a dry run, which changes nothing. A real run would report:\n\n")
	}

	r.printLosses(w)
	cli.PrintTable(w, "ACCESS KEY\tOF USER\tRESULT", r.Keys, func(k importedKey) []any {
		return []any{k.AccessKey, k.Parent, strings.TrimSuffix(k.Outcome+": "+k.Reason, ": ")}
	})

	list := func(names []string) string { return cli.SanitizeForTerminal(strings.Join(names, ", ")) }
	if len(r.External) > 0 {
		_, _ = fmt.Fprintf(w, "\nThese users and groups from LDAP or OpenID Connect have no secret to import: %s\n", list(r.External))
	}
	if len(r.Absent) > 0 {
		_, _ = fmt.Fprintf(w, "\nThese keys from an earlier import are not in this export, and still work. If MinIO has deleted them, use \"ringbin key revoke ACCOUNT ID\": %s\n", list(r.Absent))
	}
}

// printLosses prints a paragraph for each credential that can do less than its policies name.
func (r keyImportReport) printLosses(w io.Writer) {
	for _, k := range r.Keys {
		who := cli.SanitizeForTerminal(k.AccessKey + ", " + k.Name)
		if k.Outcome == keyLeftOut {
			_, _ = fmt.Fprintf(w, "Left out: %s\n  %s\n\n", who, cli.SanitizeForTerminal(k.Reason))
			continue
		}
		if len(k.Losses) == 0 {
			continue
		}

		_, _ = fmt.Fprintf(w, "Not carried over for %s:\n", who)
		for _, l := range k.Losses {
			_, _ = fmt.Fprintf(w, "  %s\n    (%s)\n", strings.Join(l.Actions, ", "), cli.SanitizeForTerminal(l.Reason))
		}
		_, _ = fmt.Fprintln(w)
	}
}
