package cli

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node/backup"
	"ringbin/node/optionfile"
)

// optionalTarget ends the usage line of a command whose operand defaults to the node's backup target.
const optionalTarget = " [DIR]"

// plainProbeWait limits the attempt to read a target without a key.
const plainProbeWait = 15 * time.Second

// WithDefaultBackupTarget makes the operand of a backup command optional.
func WithDefaultBackupTarget(cmd *cobra.Command) *cobra.Command {
	cmd.Use = cmd.Name() + optionalTarget
	cmd.Long += `

On a node, DIR defaults to backup-to in ` + PackagedConfig + ` or in the
file of --config. For that target, the command also uses the node's secrets.`

	check := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return check(cmd, args)
		}
		if !cmd.Flags().Changed("url") {
			delete(cmd.Annotations, AnnotationLogin) // a saved login may be for another cluster than the target's
		}
		return check(cmd, []string{"DIR"})
	}
	return cmd
}

func takesTarget(cmd *cobra.Command) bool { return strings.HasSuffix(cmd.Use, optionalTarget) }

// applyBackupDefaults completes the operands and options of a command that uses the node's backup target.
func applyBackupDefaults(cmd *cobra.Command, args []string) ([]string, error) {
	if takesTarget(cmd) {
		return defaultTargetOperand(cmd, args)
	}

	flag := cmd.Flags().Lookup("from-backup")
	if flag == nil {
		return args, nil
	}
	if target, ok := flag.Value.(*optionalBackup); ok && target.String() == NodeBackupTarget {
		return target.complete(cmd, args)
	}
	return args, defaultFromBackup(cmd)
}

// NodeBackupTarget is the value of an optionalBackup that was given without one.
const NodeBackupTarget = "backup-to"

// optionalBackup is --from-backup in a command with one operand and without --at. Alone, it selects the node's target.
// The flag parser then takes the DIR of "--from-backup DIR" for an operand.
type optionalBackup struct {
	pflag.Value

	flags *pflag.FlagSet
	next  int // position of the operand that follows the flag
}

// MakeBackupOptional lets --from-backup stand without a value. It then selects the node's backup target.
func MakeBackupOptional(f *pflag.FlagSet) {
	flag := f.Lookup("from-backup")
	flag.Value = &optionalBackup{Value: flag.Value, flags: f}
	flag.NoOptDefVal = NodeBackupTarget
}

// Set implements pflag.Value.
func (b *optionalBackup) Set(text string) error {
	b.next = b.flags.NArg()
	return b.Value.Set(text)
}

// complete gives the flag its value, and returns the remaining operands.
func (b *optionalBackup) complete(cmd *cobra.Command, args []string) ([]string, error) {
	at := b.next
	isDirAnOperand := len(args) > 1 && at < len(args)
	if isDirAnOperand {
		if err := b.Value.Set(args[at]); err != nil {
			return nil, err
		}
		return slices.Concat(args[:at], args[at+1:]), defaultFromBackup(cmd)
	}

	config, err := readNodeConfig(cmd)
	target := config.Text("backup-to")
	switch {
	case err != nil:
		return nil, exitcode.Usagef("from-backup: needs DIR, because the node's configuration %s cannot be read: %w", config.Path, err)
	case target == "":
		return nil, exitcode.Usagef("from-backup: needs DIR, for example --from-backup /backup/ringbin. On a node, it defaults to backup-to in %s", config.Path)
	}

	if err := b.Value.Set(target); err != nil {
		return nil, err
	}
	return args, useOptionsForOmittedTarget(cmd, config)
}

func defaultTargetOperand(cmd *cobra.Command, args []string) ([]string, error) {
	config, err := readNodeConfig(cmd)
	target := config.Text("backup-to")
	switch {
	case len(args) > 0:
		return args, useOptionsForNamedTarget(cmd, config, args[0])
	case err != nil:
		return nil, exitcode.Usagef("%s needs DIR, because the node's configuration %s cannot be read: %w", cmd.Name(), config.Path, err)
	case target == "":
		return nil, exitcode.Usagef("%s needs DIR, for example: %s /backup/ringbin. On a node, it defaults to backup-to in %s", cmd.Name(), cmd.CommandPath(), config.Path)
	}
	return []string{target}, useOptionsForOmittedTarget(cmd, config)
}

// defaultFromBackup lets --at alone select the node's target.
func defaultFromBackup(cmd *cobra.Command) error {
	f := cmd.Flags()
	config, _ := readNodeConfig(cmd) // without a target, the command asks for --from-backup
	if f.Changed("from-backup") {
		return useOptionsForNamedTarget(cmd, config, FlagText(cmd, "from-backup"))
	}

	target := config.Text("backup-to")
	if target == "" || !f.Changed("at") || f.Changed("from") {
		return nil
	}

	if err := f.Set("from-backup", target); err != nil {
		return err
	}
	return useOptionsForOmittedTarget(cmd, config)
}

// optionsForTarget returns the options of the node that a command needs for the node's target.
func optionsForTarget(cmd *cobra.Command) []string {
	options := []string{"backup-key-file", "backup-credentials-file", "backup-region", "backup-ca-file"}
	if !cmd.Flags().Changed("data-dir") { // a rehearsal in another directory must not get the node's drives
		options = append(options, "data-dir", "drive")
	}

	// An operator command finds the secret together with the node's address; see packagedOperatorToken.
	findsSecret := cmd.Flags().Lookup("url") != nil && !acceptsAPIKey(cmd)
	leavesMachine := slices.ContainsFunc(listOption(cmd, "url"), func(u string) bool { return !IsLoopbackURL(u) })
	if !findsSecret && !leavesMachine {
		options = append(options, "cluster-secret", "cluster-secret-file")
	}
	return options
}

// useOptionsForOmittedTarget adds the node's options.
func useOptionsForOmittedTarget(cmd *cobra.Command, config NodeConfig) error {
	return config.apply(cmd, optionsForTarget(cmd))
}

// useOptionsForNamedTarget adds the node's options if the command line names the node's target. It omits those that
// could break a command line which works without them.
func useOptionsForNamedTarget(cmd *cobra.Command, config NodeConfig, target string) error {
	if !isSameLocation(target, config.Text("backup-to")) {
		return nil
	}
	options := slices.DeleteFunc(optionsForTarget(cmd), func(option string) bool {
		overridesEnvironment := option == "backup-credentials-file" && os.Getenv("AWS_ACCESS_KEY_ID") != ""
		backdatesImport := strings.HasPrefix(option, "cluster-secret") && acceptsAPIKey(cmd)
		return option == "backup-key-file" || overridesEnvironment || backdatesImport || config.namesUnreadableFile(cmd, option)
	})

	if err := config.apply(cmd, options); err != nil {
		return err
	}

	hasKeyToAdd := config.Text("backup-key-file") != "" && !cmd.Flags().Changed("backup-key-file")
	if !hasKeyToAdd || holdsPlainBackup(cmd, target) {
		return nil
	}
	return config.apply(cmd, []string{"backup-key-file"})
}

// holdsPlainBackup recognizes a target that was written before the node got its key.
func holdsPlainBackup(cmd *cobra.Command, target string) bool {
	access := backup.Access{
		CredentialsFile: FlagText(cmd, "backup-credentials-file"),
		Region:          FlagText(cmd, "backup-region"),
		CAFile:          FlagText(cmd, "backup-ca-file"),
	}
	if info, err := os.Stat(access.CredentialsFile); err == nil && !info.Mode().IsRegular() {
		return false // a pipe can be read only once
	}

	ctx, cancel := context.WithTimeout(cmd.Context(), plainProbeWait)
	defer cancel()
	backups, err := backup.List(ctx, target, access)
	return err == nil && len(backups) > 0
}

func (c NodeConfig) namesUnreadableFile(cmd *cobra.Command, option string) bool {
	if !strings.HasSuffix(option, "-file") || cmd.Flags().Changed(option) {
		return false
	}
	_, err := optionfile.Read(c.Text(option))
	return err != nil
}
