package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/api/client"
	"ringbin/cluster"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node"
	"ringbin/node/backup"
)

func backupCommand() *cobra.Command {
	token := tokenCommand("Print a read-only token for creating backups", (*cluster.Trust).BackupToken)
	token.Long = `Print a token that grants read-only access for backups.

Pass it to "ringbin backup create" with --admin-token-file, so that the backup
machine needs neither the cluster secret nor the admin token.`
	return groupCommand("backup", "Back up and restore the cluster (operator)", backupCreateCommand(), backupListCommand(), backupVerifyCommand(), backupRestoreCommand(), backupRefillCommand(), backupUnfollowCommand(), backupKeyCommand(), token)
}

// addBackupAccessFlags adds the options for accessing a backup: encryption key, credentials, region and CA. The
// server and the backup commands share these options, so a node's configuration file works for both.
func addBackupAccessFlags(f *pflag.FlagSet, a *backup.Access) {
	f.StringVar(&a.KeyFile, "backup-key-file", "", "file with the encryption key from \"ringbin backup key\"; default: no encryption")
	f.StringVar(&a.CredentialsFile, "backup-credentials-file", "", "file with the access key ID and secret for the backup's bucket, separated by a space; default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	f.StringVar(&a.Region, "backup-region", "", "region of the backup's bucket; default: detected automatically")
	f.StringVar(&a.CAFile, "backup-ca-file", "", "additional certificate (PEM) to trust for the backup's S3 endpoint")
}

// addBackupScheduleFlags adds the options for a node's scheduled backups.
func addBackupScheduleFlags(f *pflag.FlagSet, s *node.BackupSchedule) {
	f.StringVar(&s.To, "backup-to", "", "destination for scheduled backups: a directory or s3:https://HOST/BUCKET/PREFIX")
	option.DurationVar(f, &s.Every, "backup-every", 0, "interval between scheduled backups; 0: daily (1d), at midnight UTC")
	option.DurationVar(f, &s.Keep, "backup-keep", 0, "remove backups older than this duration; 0: keep all")
	f.BoolVar(&s.Follow, "backup-follow", false, "also store every change between the scheduled backups, so that any moment can be restored")
	addBackupAccessFlags(f, &s.Access)
}

// aboutLocations is the last paragraph in the help of commands that take a backup location.
const aboutLocations = `

DIR is a local directory or an S3 location (s3:https://HOST/BUCKET/PREFIX).`

func backupKeyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "key", Short: "Generate a key for encrypted backups", Args: cobra.NoArgs,
		Long: `Generate a key for encrypted backups. The key is printed to standard output, or
written with -o to a file that only you can read.

Keep a copy outside the cluster. If you lose the key, the backup cannot be
restored.`,
	}
	var file string
	cmd.Flags().StringVarP(&file, "file", "o", "", "write to this new file, with mode 0600; default or -: standard output")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		key, err := backup.NewKey()
		if err != nil {
			return err
		}
		if file == "" {
			return printResult(cmd, map[string]string{"key": key}, func(w io.Writer) { _, _ = fmt.Fprintln(w, key) })
		}
		if _, err := os.Lstat(file); err == nil {
			return fmt.Errorf("%s already exists and may contain a backup key: choose another file", file)
		}
		return writeSecretFile(file, key, false)
	}
	return cmd
}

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
	o := addOperatorFlags(cmd)
	cmd.Flags().Lookup("admin-token-file").Usage = "file with the token from \"ringbin backup token\", or with the admin token"
	var b backup.FollowOptions
	var follow bool
	addRetentionFlags(cmd.Flags(), &b, &follow)
	addBackupAccessFlags(cmd.Flags(), &b.Access)
	cmd.Flags().BoolVar(&b.Check, "check", false, "also verify the content already in the backup, and replace damaged files")
	cmd.Flags().BoolVar(&b.Prune, "prune", false, "remove older backups and any content that is no longer referenced")
	cmd.Flags().BoolVar(&b.Adopt, "adopt", false, "take DIR over from the cluster from which this one was promoted or restored; needed only once")
	ignoreEnvironment(cmd.Flags(), "adopt")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkRetentionFlags(cmd, b, follow); err != nil {
			return err
		}
		source, err := client.NewSource(o.operatorClient) // reports wrong options before any file is created
		if err != nil {
			return err
		}
		b.Dir, b.Source, b.Logger, b.Prune = args[0], source, offlineLogger(cmd), b.Prune || b.Keep > 0
		if follow {
			return followCluster(cmd, source, b)
		}
		r, err := backup.Create(cmd.Context(), b.CreateOptions)
		if err != nil {
			return err
		}
		if b.Adopt {
			printNotice(cmd, "the target now belongs to this cluster; %s", backup.AfterAdoption)
		}
		return reportBackup(cmd.Context(), cmd, source, b.CreateOptions, r)
	}
	return cmd
}

// reportBackup tells the cluster and the user about a new backup. It returns an error if something was left undone.
func reportBackup(ctx context.Context, cmd *cobra.Command, source *client.Source, b backup.CreateOptions, r backup.CreateReport) error {
	if len(r.Missing) == 0 {
		// Report the finished backup to the cluster. A failure does not harm the backup; older
		// nodes refuse the call.
		if err := source.FinishBackup(ctx, backup.TargetName(b.Dir)); err != nil {
			b.Logger.Error("failed to record the backup in the cluster's activity log", "err", err)
		}
	}
	if err := printResult(cmd, r, func(w io.Writer) {
		printManifest(w, r.Manifest)
		_, _ = fmt.Fprintf(w, "fetched   %d blobs (%d bytes); %d were there\n", r.Fetched, r.FetchedBytes, r.Kept)
		if r.Damaged > 0 {
			_, _ = fmt.Fprintf(w, "damaged   %d blobs of the backup had wrong bytes\n", r.Damaged)
		}
		_, _ = fmt.Fprintf(w, "verified  the metadata and a sample of %d blobs\n", r.Verified)
		if b.Prune {
			_, _ = fmt.Fprintf(w, "pruned    %d files\n", r.Pruned)
		}
		if r.VersionsKept != "" {
			_, _ = fmt.Fprintln(w, "warning  ", r.VersionsKept)
		}
	}); err != nil {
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

func printManifest(w io.Writer, m backup.Manifest) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format+"\n", args...) }
	line("cluster   %s", m.Cluster)
	line("index     %d of term %d, cluster time %s", m.Index, m.Term, m.Time.Format(time.RFC3339))
	line("holds     %d accounts, %d keys, %d references, %d ledger entries", m.Counts.Accounts, m.Counts.Keys, m.Counts.References, m.Counts.Entries)
	line("content   %d blobs (%d bytes)", m.Blobs, m.BlobBytes)
	if len(m.Secrets) > 0 {
		line("needs     %v, for encrypted objects", m.Secrets)
	}
	for _, cid := range m.Missing {
		line("missing   %s", cid)
	}
}

// addBackupSelectionFlags adds the options that select one of the backups at a target.
func addBackupSelectionFlags(f *pflag.FlagSet, name *string, index *uint64, at *string) {
	f.StringVar(at, "at", "", "select a moment: "+atUsage)
	ignoreEnvironment(f, "at")
	f.StringVar(name, "backup-name", "", "select a backup by its name in \"ringbin backup list\"; default: the newest complete backup")
	f.Uint64Var(index, "index", 0, "select a backup by its Raft index; default: the newest complete backup")
}

// printSkippedBackups prints the newer backups that a command has passed over.
func printSkippedBackups(w io.Writer, skipped []string) {
	for _, s := range skipped {
		_, _ = fmt.Fprintf(w, "skipped   the newer backup %s\n", s)
	}
}

func backupListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list DIR", Short: "List the backups in a directory or bucket", Args: cobra.ExactArgs(1),
		Long: `List the backups in DIR, oldest first.

The "verify" and "restore" commands use the backup marked as the default, unless
you select another one with --backup-name or --index. For a continuous backup,
the list also shows the ranges of time that --at can select, and their gaps.` + aboutLocations,
	}
	var access backup.Access
	addBackupAccessFlags(cmd.Flags(), &access)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		backups, err := backup.List(cmd.Context(), args[0], access)
		if err != nil {
			return err
		}
		timeline, err := backup.ReadTimeline(cmd.Context(), args[0], access)
		if err != nil {
			return err
		}
		result := struct {
			*backup.Timeline

			Backups []backup.Listed `json:"backups"`
		}{timeline, backups}
		return printResult(cmd, result, func(w io.Writer) {
			const row = "%-17v  %-20v  %5v  %10v  %9v  %v\n"
			_, _ = fmt.Fprintf(w, row, "NAME", "CREATED", "EPOCH", "INDEX", "BLOBS", "STATE")
			for _, l := range backups {
				state := cmp.Or(l.IncompleteReason(), "complete")
				if l.Default {
					state += " (default)"
				}
				if l.Problem != "" {
					_, _ = fmt.Fprintf(w, row, l.Name, "-", "-", l.Index, "-", state)
					continue
				}
				_, _ = fmt.Fprintf(w, row, l.Name, l.Created.Format(time.RFC3339), l.Epoch, l.Index, l.Blobs, state)
			}
			printTimeline(w, timeline)
		})
	}
	return cmd
}

func backupVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify DIR", Short: "Check the integrity of a backup", Args: cobra.ExactArgs(1),
		Long: `Check the integrity of a backup by reading its metadata and content and
verifying their hashes. Use --sample to check only a random subset of the
content.` + aboutLocations,
	}
	var o backup.VerifyOptions
	addBackupAccessFlags(cmd.Flags(), &o.Access)
	addBackupSelectionFlags(cmd.Flags(), &o.Name, &o.Index, &o.At)
	cmd.Flags().IntVar(&o.Sample, "sample", 0, "verify only this many randomly chosen blobs; 0: all")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := refuseEmptyAt(cmd); err != nil {
			return err
		}
		o.Dir, o.Logger = args[0], offlineLogger(cmd)
		r, err := backup.Verify(cmd.Context(), o)
		if err != nil {
			return err
		}
		if err := printResult(cmd, r, func(w io.Writer) {
			printManifest(w, r.Manifest)
			printSkippedBackups(w, r.Skipped)
			if printPoint(w, r.Point); !r.LogReaches.IsZero() {
				_, _ = fmt.Fprintf(w, "log       replayed up to %s\n", r.LogReaches.Format(time.RFC3339))
			}
			for _, p := range r.Problems {
				_, _ = fmt.Fprintln(w, "PROBLEM  ", p)
			}
			_, _ = fmt.Fprintf(w, "checked   %d blobs (%d bytes): %d problems\n", r.Checked, r.CheckedBytes, len(r.Problems))
		}); err != nil {
			return err
		}
		switch {
		case len(r.Problems) > 0:
			return fmt.Errorf("the backup is damaged: %d problems", len(r.Problems))
		case len(r.Missing) > 0:
			return errBackupIncomplete
		}
		return nil
	}
	return cmd
}

func backupRestoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore DIR", Short: "Restore a backup as the first node of a new cluster", Args: cobra.ExactArgs(1),
		Long: `Restore the backup in DIR to a new data directory.

The result is a single-node cluster with a new cluster ID, and with the same
accounts, keys, balances and content as the backup. Start it with "ringbin
serve" and the original cluster secret, then add more nodes. Content is
replicated to them automatically.

With --at, the result is the cluster as it was at that moment, except that later
revocations, burns and takedowns stay in effect, and lifecycle rules that expire
objects are disabled. Use --at latest to get all that a continuous backup has.

If s3.encryption has ever been on, the restore needs the cluster secret from the
time of the backup, and checks it before it writes anything.

Intact files that already exist on the drives are reused. To recover lost
content in a running cluster, use "ringbin backup refill" instead.` + aboutLocations,
	}
	var o backup.RestoreOptions
	addBackupAccessFlags(cmd.Flags(), &o.Access)
	cmd.Flags().StringVar(&o.DataDir, "data-dir", "", "data directory to create (required)")
	option.AbsolutePathsVar(cmd.Flags(), &o.Drives, "drive", "restore large blobs to this drive, prepared with \"ringbin drive add\"; repeat for several")
	addBackupSelectionFlags(cmd.Flags(), &o.Name, &o.Index, &o.At)
	cmd.Flags().BoolVar(&o.AllowLost, "allow-lost", false, "continue even if some content is missing or damaged")
	var secret string
	addSecretOption(cmd.Flags(), &secret, "cluster-secret", "cluster-secret-file", "the cluster secret")
	cmd.Flags().StringVar(&o.SecretFile, "cluster-secret-file", "", "file with the cluster secret that encrypted objects need; RINGBIN_CLUSTER_SECRET can hold the secret itself")
	cmd.Flags().BoolVar(&o.AllowLostSecret, "allow-lost-secret", false, "continue without that secret; objects encrypted with SSE-S3 stay unreadable")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := refuseEmptyAt(cmd); err != nil {
			return err
		}
		o.Dir, o.Secret, o.Logger = args[0], []byte(secret), offlineLogger(cmd)
		r, err := backup.Restore(cmd.Context(), o)
		if err != nil {
			return err
		}
		return printResult(cmd, r, func(w io.Writer) {
			_, _ = fmt.Fprintf(w, "node      %s, the first of cluster %s\nfrom      cluster %s at index %d\n", r.Node, r.Cluster, r.From, r.Index)
			_, _ = fmt.Fprintf(w, "holds     %d accounts, %d keys, %d references, %d ledger entries\n", r.Counts.Accounts, r.Counts.Keys, r.Counts.References, r.Counts.Entries)
			_, _ = fmt.Fprintf(w, "content   %d blobs (%d bytes)\n", r.Blobs, r.BlobBytes)
			if r.Reused > 0 {
				_, _ = fmt.Fprintf(w, "reused    %d of these blobs (%d bytes) were intact on the drives\n", r.Reused, r.ReusedBytes)
			}
			if len(o.Drives) > 0 {
				_, _ = fmt.Fprintf(w, "drives    start the node with --drive %s\n", strings.Join(o.Drives, ","))
			}
			printSkippedBackups(w, r.Skipped)
			for _, cid := range r.Lost {
				_, _ = fmt.Fprintf(w, "lost      %s\n", cid)
			}
			if len(r.LostSecrets) > 0 {
				_, _ = fmt.Fprintf(w, "warning   objects encrypted with SSE-S3 are unreadable without %v\n", r.LostSecrets)
			}
			if len(r.PausedWebhooks) > 0 {
				_, _ = fmt.Fprintf(w, "S3 event delivery is paused for these targets: %s. If this cluster replaces the original one, start it and run \"ringbin s3 target resume\".\n",
					strings.Join(r.PausedWebhooks, ", "))
			}
			if printPoint(w, r.Point); r.HasLog {
				_, _ = fmt.Fprintln(w, "warning   this is only a snapshot of a continuous backup. To include the writes after it, restore again with --at latest")
			}
			printPendingDeletions(w, r.PendingDeletions)
		})
	}
	return cmd
}

// printPendingDeletions prints the command that keeps each account that a restored cluster would delete.
func printPendingDeletions(w io.Writer, pending []backup.PendingDeletion) {
	if len(pending) > 0 {
		_, _ = fmt.Fprintln(w, "These accounts were being deleted, and the cluster removes their data after a new grace period. To keep one, start the node and run:")
	}
	for _, d := range pending {
		flag, note := "", d.Email
		if d.Started {
			flag, note = " --keep-remaining", note+" (partly removed; an older backup may have all of its data)"
		}
		if note = strings.TrimSpace(note); note != "" {
			note = "  # " + sanitizeForTerminal(note)
		}
		_, _ = fmt.Fprintf(w, "  ringbin account delete --undo%s %s%s\n", flag, d.Account, note)
	}
}
