package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringbin/node/backup"
	"ringbin/node/offline"
)

// checkMounted returns an error if a location is on a volume that the system expects, but has not mounted.
func checkMounted(locations ...string) error {
	for _, location := range locations {
		if location == "" || !backup.IsDirectory(location) {
			continue
		}
		if point := offline.UnmountedVolume(resolvedPath(location)); point != "" {
			return fmt.Errorf("/etc/fstab lists %s, but nothing is mounted there: mount it, or remove that entry", point)
		}
	}
	return nil
}

// warnIfUnmounted does not refuse, because scripts may rely on a command that names its directories.
func warnIfUnmounted(cmd *cobra.Command, args []string) {
	locations := []string{workplaceOf(cmd, args).dataDir, flagText(cmd, "from-backup")}
	if takesTarget(cmd) {
		locations = append(locations, args[0])
	}
	if err := checkMounted(locations...); err != nil {
		warn(cmd, "%v", err)
	}
}
