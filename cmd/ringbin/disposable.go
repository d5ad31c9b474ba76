package main

import (
	"errors"

	"github.com/spf13/cobra"

	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/pathcheck"
)

// checkOutlivesContainer returns an error for a directory that is lost with a container of ringbin's image. Other
// containers may be kept like machines. Callers only warn, because a test or a rehearsal needs no volume.
func checkOutlivesContainer(location string) error {
	if !inImage() || location == "" || !backup.IsDirectory(location) {
		return nil
	}
	return pathcheck.OutlivesContainer(location)
}

// logDisposablePaths warns of the directories of a node or a standby.
func logDisposablePaths(cfg node.Config) {
	problems := []error{
		inOption("data-dir", checkOutlivesContainer(cfg.DataDir)),
		inOption("backup-to", checkOutlivesContainer(cfg.Backup.To)),
	}
	for _, path := range cfg.Drives {
		problems = append(problems, inOption("drive", checkOutlivesContainer(path)))
	}
	if err := errors.Join(problems...); err != nil {
		cfg.Logger.Warn("data can be lost when this container is replaced", "err", errorLine(err))
	}
}

// warnIfDisposable warns of the directory in which a command leaves its result.
func warnIfDisposable(cmd *cobra.Command, args []string) {
	var location string
	switch cmd.CommandPath() {
	case "ringbin backup create", "ringbin account export":
		location = args[0]
	case "ringbin backup restore":
		location = flagText(cmd, "data-dir")
	}
	if err := checkOutlivesContainer(location); err != nil {
		warn(cmd, "warning: %v", err)
	}
}
