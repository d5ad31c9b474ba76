package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
	"ringbin/node/datadir"
)

// errBackupIncomplete makes the command exit with a failure status when a backup lacks
// some content.
var errBackupIncomplete = errors.New("the backup is incomplete, because some content has no readable replica or too few shards: see the manifest for a list")

func backupCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create DIR", Short: "Create or update a backup", Args: cobra.ExactArgs(1),
		Long: `Back up the cluster's metadata and content to DIR.

Backups are incremental: only content that is missing from DIR is copied, so an
interrupted run resumes where it stopped. The previous backup remains valid
until the new one is complete and a sample of it has been verified.

With --follow, the command keeps running and stores every change within seconds.
DIR then holds everything that was written during the period of --keep, even if
it was deleted again.` + aboutLocations,
	}

	o := cli.AddOperatorFlags(cmd)
	cmd.Flags().Lookup("admin-token-file").Usage = "file with the token from \"ringbin backup token\", or with the admin token"
	var b backup.FollowOptions
	var follow bool
	addRetentionFlags(cmd.Flags(), &b, &follow)
	cli.AddBackupAccessFlags(cmd.Flags(), &b.Access)
	cmd.Flags().BoolVar(&b.Check, "check", false, "also verify the content already in the backup, and replace damaged files")
	cmd.Flags().BoolVar(&b.Prune, "prune", false, "remove older backups and any content that is no longer referenced")
	cmd.Flags().BoolVar(&b.Adopt, "adopt", false, "take DIR over from the cluster from which this one was promoted or restored, or confirm that DIR was emptied on purpose; needed only once")
	cli.IgnoreEnvironment(cmd.Flags(), "adopt")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkRetentionFlags(cmd, b, follow); err != nil {
			return err
		}
		source, err := client.NewSource(o.OperatorClient) // reports wrong options before any file is created
		if err != nil {
			return err
		}

		mentionSecretInDataDir(cmd, o.SecretFile)

		b.Dir = args[0]
		b.Source = source
		b.Logger = cli.OfflineLogger(cmd)
		b.Prune = b.Prune || b.Keep > 0
		if follow {
			return followCluster(cmd, source, b)
		}

		r, err := backup.Create(cli.ExitIfFull(cmd.Context()), b.CreateOptions)
		if err != nil {
			return err
		}
		if b.Adopt {
			cli.PrintNotice(cmd, "the target now belongs to this cluster; %s", backup.AfterAdoption)
		}
		return reportBackup(cmd.Context(), cmd, source, b.CreateOptions, r)
	}
	return cmd
}

// mentionSecretInDataDir advises a copy of a secret file that would be lost together with the node.
func mentionSecretInDataDir(cmd *cobra.Command, secretFile string) {
	isInDataDir := secretFile != "" && datadir.PeekIdentity(filepath.Dir(secretFile)).Node != ""
	if isInDataDir {
		cli.PrintNotice(cmd, "a restore needs the cluster secret, which backups do not contain: keep a copy of %s on another machine", secretFile)
	}
}

// reportBackup tells the cluster and the user about a new backup. It returns an error if something was left undone.
func reportBackup(ctx context.Context, cmd *cobra.Command, source *client.Source, b backup.CreateOptions, r backup.CreateReport) error {
	finish := source.FinishBackup
	if !r.FoundEmpty.IsZero() {
		finish = source.FinishBackupToEmptyTarget
		cli.Warn(cmd, "warning: %s. %s", backup.DescribeEmptyTarget(b.Dir), backup.AcceptEmptyTarget)
	}
	if len(r.Missing) == 0 {
		// Report the finished backup to the cluster. A failure does not harm the backup.
		if err := finish(ctx, backup.TargetName(b.Dir)); err != nil {
			b.Logger.Error("failed to record the backup in the cluster's activity log", "err", err)
		}
	}

	if err := cli.PrintResult(cmd, r, func(w io.Writer) { printCreateReport(w, r, b.Prune) }); err != nil {
		return err
	}

	if len(r.Missing) > 0 {
		return errBackupIncomplete
	}
	if r.NotPruned != "" {
		return errors.New("the backup is complete, but pruning failed: " + r.NotPruned)
	}
	return nil
}

func printCreateReport(w io.Writer, r backup.CreateReport, prune bool) {
	printManifest(w, r.Manifest)
	_, _ = fmt.Fprintf(w, "fetched   %d blobs (%d bytes); %d were there\n", r.Fetched, r.FetchedBytes, r.Kept)

	if r.Damaged > 0 {
		_, _ = fmt.Fprintf(w, "damaged   %d blobs of the backup had wrong bytes\n", r.Damaged)
	}
	if r.RepairedSegments > 0 {
		_, _ = fmt.Fprintf(w, "repaired  %d segments of the log\n", r.RepairedSegments)
	}
	if r.LostSegments > 0 {
		_, _ = fmt.Fprintf(w, "warning   %d segments of the log are beyond repair: the moments from each to the next snapshot cannot be restored\n", r.LostSegments)
	}
	_, _ = fmt.Fprintf(w, "verified  the metadata and a sample of %d blobs\n", r.Verified)

	if prune {
		_, _ = fmt.Fprintf(w, "pruned    %d files\n", r.Pruned)
	}
	if r.VersionsKept != "" {
		_, _ = fmt.Fprintln(w, "warning  ", r.VersionsKept)
	}
}
