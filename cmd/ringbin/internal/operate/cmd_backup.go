package operate

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cluster"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
)

// BackupCommand returns the command "backup".
func BackupCommand() *cobra.Command {
	token := tokenCommand("Print a read-only token for creating backups", (*cluster.Trust).BackupToken)
	token.Long = `Print a token that grants read-only access for backups.

Pass it to "ringbin backup create" with --admin-token-file, so that the backup
machine needs neither the cluster secret nor the admin token.`

	return cli.ParentCommand("backup", "Back up and restore the cluster (operator)",
		cli.WithDefaultBackupTarget(backupCreateCommand()),
		cli.WithDefaultBackupTarget(backupListCommand()),
		cli.WithDefaultBackupTarget(backupVerifyCommand()),
		cli.WithDefaultBackupTarget(backupRestoreCommand()),
		cli.WithDefaultBackupTarget(backupRefillCommand()),
		backupUnfollowCommand(),
		backupKeyCommand(),
		token,
	)
}

// aboutLocations is the last paragraph in the help of commands that take a backup location.
const aboutLocations = `

DIR is a local directory or an S3 location (s3:https://HOST/BUCKET/PREFIX).`

func backupKeyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "key", Short: "Generate a key for encrypted backups", Args: cobra.NoArgs,
		Long: `Generate a key for encrypted backups. The key is printed to standard output, or
written with -o to a file that only its owner can read.

Keep a copy outside the cluster. If you lose the key, the backup cannot be
restored.` + aboutFileOwner,
	}

	var file string
	cmd.Flags().StringVarP(&file, "file", "o", "", "write to this new file, with mode 0600; default or -: standard output")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		key, err := backup.NewKey()
		if err != nil {
			return err
		}
		if file == "" {
			return cli.PrintResult(cmd, map[string]string{"key": key}, func(w io.Writer) { _, _ = fmt.Fprintln(w, key) })
		}

		if _, err := os.Lstat(file); err == nil {
			return fmt.Errorf("%s already exists and may contain a backup key: choose another file", file)
		}
		return cli.WriteServiceSecret(cmd, file, key, false)
	}
	return cmd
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
	f.StringVar(at, "at", "", "select a moment: "+cli.AtUsage)
	cli.IgnoreEnvironment(f, "at")
	f.StringVar(name, "backup-name", "", "select a backup by its name in \"ringbin backup list\"; default: the newest moment")
	f.Uint64Var(index, "index", 0, "select a backup by its Raft index; default: the newest moment")
}

// printSkippedBackups prints the newer backups that a command has passed over.
func printSkippedBackups(w io.Writer, skipped []string) {
	for _, s := range skipped {
		_, _ = fmt.Fprintf(w, "skipped   the newer backup %s\n", s)
	}
}
