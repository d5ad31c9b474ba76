package operate

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/backup"
)

// restoreOutageWait is how long a restore waits for a store that has stopped responding.
const restoreOutageWait = 30 * time.Minute

func backupRestoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore DIR", Short: "Restore a backup as the first node of a new cluster", Args: cobra.ExactArgs(1),
		Long: `Restore the backup in DIR to a new data directory.

The result is a single-node cluster with a new cluster ID, and with the same
accounts, keys, balances and content as the backup. Start it with "ringbin
serve" and the original cluster secret, then add more nodes. Content is
replicated to them automatically.

By default, the command restores the newest moment that the backup has, including
the log of a continuous backup. If it cannot read that moment, it refuses.

With --at, --backup-name or --index, the result is the cluster as it was at that
moment, with the data that was deleted later. Whatever the backup knows to have
been revoked, burned, taken down or restricted later stays so, and lifecycle rules
that expire objects are disabled. The command lists each of these changes.

If the backup has S3 keys, encrypted objects or other stored secrets, the restore
refuses without the cluster secret from the time of the backup.

If the restore is interrupted, run it again: it continues where it stopped. No
node starts in the data directory until the restore has finished.

Intact files that already exist on the drives are reused. To recover lost
content in a running cluster, use "ringbin backup refill" instead.` + aboutLocations,
	}

	var o backup.RestoreOptions
	cli.AddBackupAccessFlags(cmd.Flags(), &o.Access)
	cmd.Flags().StringVar(&o.DataDir, "data-dir", "", "data directory to create or fill (required)")
	option.AbsolutePathsVar(cmd.Flags(), &o.Drives, "drive", "restore large blobs to this drive, prepared with \"ringbin drive add\"; repeat for several")
	addBackupSelectionFlags(cmd.Flags(), &o.Name, &o.Index, &o.At)
	cmd.Flags().BoolVar(&o.AllowLost, "allow-lost", false, "continue even if some content is missing or damaged")
	cmd.Flags().BoolVar(&o.AllowLostHistory, cli.LostHistoryFlag, false, cli.LostHistoryUsage)

	var secret string
	cli.AddSecretOption(cmd.Flags(), &secret, "cluster-secret", "cluster-secret-file", "the cluster secret")
	cmd.Flags().StringVar(&o.SecretFile, "cluster-secret-file", "", "file with the cluster secret from the time of the backup; RINGBIN_CLUSTER_SECRET can hold the secret itself")
	cmd.Flags().BoolVar(&o.AllowLostSecret, "allow-lost-secret", false, "continue without that secret; S3 keys and objects encrypted with SSE-S3 are then unusable")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cli.RefuseEmptyAt(cmd); err != nil {
			return err
		}

		o.Dir = args[0]
		o.Secret = []byte(secret)
		o.Logger = cli.OfflineLogger(cmd)
		o.OutageWait = restoreOutageWait

		display := startRestoreDisplay(cmd)
		o.Progress = display.update
		o.Notice = display.notify
		r, err := backup.Restore(cli.ExitIfFull(cmd.Context(), display.bar.Hide), o)
		display.stop()
		if err != nil {
			return err
		}

		return cli.PrintResult(cmd, r, func(w io.Writer) { printRestoreReport(w, r, o.Drives) })
	}
	return cmd
}

func printRestoreReport(w io.Writer, r backup.RestoreReport, drives []string) {
	_, _ = fmt.Fprintf(w, "node      %s, the first of cluster %s\nfrom      cluster %s at index %d\n", r.Node, r.Cluster, r.From, r.Index)
	_, _ = fmt.Fprintf(w, "holds     %d accounts, %d keys, %d references, %d ledger entries\n", r.Counts.Accounts, r.Counts.Keys, r.Counts.References, r.Counts.Entries)
	_, _ = fmt.Fprintf(w, "content   %d blobs (%d bytes)\n", r.Blobs, r.BlobBytes)
	if r.Resumed && r.Reused > 0 {
		_, _ = fmt.Fprintf(w, "resumed   %d of these blobs (%d bytes) were already in place\n", r.Reused, r.ReusedBytes)
	} else if r.Reused > 0 {
		_, _ = fmt.Fprintf(w, "reused    %d of these blobs (%d bytes) were intact on the drives\n", r.Reused, r.ReusedBytes)
	}
	if len(drives) > 0 {
		_, _ = fmt.Fprintf(w, "drives    start the node with --drive %s\n", strings.Join(drives, ","))
	}

	for _, cid := range r.Lost {
		_, _ = fmt.Fprintf(w, "lost      %s\n", cid)
	}
	if len(r.LostSecrets) > 0 {
		_, _ = fmt.Fprintf(w, "warning   objects encrypted with SSE-S3 are unreadable without %v\n", r.LostSecrets)
	}
	if warning := r.SecretsWarning(); warning != "" {
		_, _ = fmt.Fprintf(w, "warning   %s\n", warning)
	}

	if r.DigestPaused {
		_, _ = fmt.Fprintln(w, `The expiry digest is paused. If this cluster replaces the original one, start it and run "ringbin s3 target resume".`)
	}
	if len(r.PausedWebhooks) > 0 {
		_, _ = fmt.Fprintf(w, "S3 event delivery is paused for these targets: %s. If this cluster replaces the original one, start it and run \"ringbin s3 target resume\".\n",
			strings.Join(r.PausedWebhooks, ", "))
	}

	printPoint(w, r.Point)
	printEndOfBackup(w, r.Point)
	printPendingDeletions(w, r.PendingDeletions)
}

// printEndOfBackup names what no restore can list, because it happened after the backup's last write.
func printEndOfBackup(w io.Writer, p *backup.Point) {
	if p == nil {
		return
	}

	_, _ = fmt.Fprintf(w, "The backup has nothing after %s. Repeat any later deposits and reversals from your payment provider's records, and any later revocations and takedowns.\n",
		p.ProtectedUntil.Format(time.RFC3339))
}

// printPendingDeletions prints the command that keeps each account that a restored cluster would delete.
func printPendingDeletions(w io.Writer, pending []backup.PendingDeletion) {
	if len(pending) > 0 {
		_, _ = fmt.Fprintln(w, "These accounts were being deleted, and the cluster removes their data after a new grace period. To keep one, start the node and run:")
	}

	for _, d := range pending {
		flag := ""
		note := d.Email
		if d.Started {
			flag = " --keep-remaining"
			note += " (partly removed; an older backup may have all of its data)"
		}

		note = strings.TrimSpace(note)
		if note != "" {
			note = "  # " + cli.SanitizeForTerminal(note)
		}
		_, _ = fmt.Fprintf(w, "  ringbin account delete --undo%s %s%s\n", flag, d.Account, note)
	}
}
