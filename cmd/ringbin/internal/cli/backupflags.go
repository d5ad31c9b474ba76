package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node/backup"
	"ringbin/storage/meta"
)

// AtUsage describes the values of --at.
const AtUsage = `a time such as 2026-12-30T14:00:00Z or "20 minutes ago", "latest", or a name from "ringbin backup list"`

// The name and the description of the option with which a command reads a backup whose end is unreadable.
const (
	LostHistoryFlag  = "allow-lost-history"
	LostHistoryUsage = "continue although a later part of the backup cannot be read; its writes, revocations and restrictions are lost"
)

// AddBackupAccessFlags adds the options for accessing a backup: encryption key, credentials, region and CA. The
// server and the backup commands share these options, so a node's configuration file works for both.
func AddBackupAccessFlags(f *pflag.FlagSet, a *backup.Access) {
	f.StringVar(&a.KeyFile, "backup-key-file", "", "file with the encryption key from \"ringbin backup key\"; default: no encryption")
	f.StringVar(&a.CredentialsFile, "backup-credentials-file", "", "file with the access key ID and secret for the backup's bucket, separated by a space; default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	f.StringVar(&a.Region, "backup-region", "", "region of the backup's bucket; default: detected automatically")
	f.StringVar(&a.CAFile, "backup-ca-file", "", "additional certificate (PEM) to trust for the backup's S3 endpoint")
	SetFlagGroup(f, GroupBackupAccess, "backup-key-file", "backup-credentials-file", "backup-region", "backup-ca-file")
}

// RefuseEmptyAt keeps a script with an unset variable from restoring another moment than it meant.
func RefuseEmptyAt(cmd *cobra.Command) error {
	if at := cmd.Flags().Lookup("at"); at.Changed && at.Value.String() == "" {
		return exitcode.Usagef("at: must not be empty: give %s", AtUsage)
	}
	return nil
}

// DescribeCorrection returns one line about a later decision that a restore keeps.
func DescribeCorrection(c meta.Correction) string {
	return SanitizeForTerminal(c.Kind + " " + c.ID + ": " + c.Text)
}
