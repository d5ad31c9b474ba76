package cli

import "github.com/spf13/cobra"

// AdaptToLocalNode makes all commands use the backup options of this machine's node, and leave files that it can use.
func AdaptToLocalNode(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		AdaptToLocalNode(sub)
	}

	run := cmd.RunE
	if run == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		args, err := applyBackupDefaults(cmd, args)
		if err != nil {
			return err
		}

		if err := checkBackupVolume(cmd, args); err != nil {
			return err
		}
		if err := checkMounted(cmd, args); err != nil {
			return err
		}

		warnIfDisposable(cmd, args)
		return runForService(cmd, args, run)
	}
}
