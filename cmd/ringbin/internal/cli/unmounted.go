package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/pathcheck"
)

// checkMounted returns an error if a command would keep data on a volume that the system expects, but has not mounted.
func checkMounted(cmd *cobra.Command, args []string) error {
	for _, path := range lastingPaths(cmd, args) {
		if path == "" || path == StdinName {
			continue
		}
		if err := pathcheck.Mounted(path); err != nil {
			return err
		}
	}
	return nil
}

// lastingPaths returns the paths at which a command leaves data, and the backup that it reads: what is found underneath
// an unmounted disk is not the current one.
func lastingPaths(cmd *cobra.Command, args []string) []string {
	paths := []string{FlagText(cmd, "file"), FlagText(cmd, "version-ids-dir")}
	target := FlagText(cmd, "from-backup")
	if takesTarget(cmd) {
		target = args[0]
	}
	if backup.IsDirectory(target) {
		paths = append(paths, target)
	}

	switch cmd.CommandPath() {
	case "ringbin serve", "ringbin standby follow":
		if isFirstStart(FlagText(cmd, "data-dir")) { // later, the node serves without a drive that is missing
			paths = append(paths, nodePaths(cmd)...)
		}
	case "ringbin backup restore", "ringbin dev":
		paths = append(paths, nodePaths(cmd)...)
	case "ringbin account export", "ringbin account fetch":
		paths = append(paths, args[len(args)-1])
	}
	return paths
}

func nodePaths(cmd *cobra.Command) []string {
	return append([]string{FlagText(cmd, "data-dir"), FlagText(cmd, "audit-log")}, listOption(cmd, "drive")...)
}

func isFirstStart(dataDir string) bool {
	_, err := os.Stat(filepath.Join(dataDir, datadir.IdentityFile))
	return errors.Is(err, fs.ErrNotExist)
}
