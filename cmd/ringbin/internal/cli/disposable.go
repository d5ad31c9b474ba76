package cli

import (
	"github.com/spf13/cobra"

	"ringbin/node/backup"
	"ringbin/node/pathcheck"
)

// CheckOutlivesContainer returns an error for a directory that is lost with a container of ringbin's image. Other
// containers may be kept like machines. Callers only warn, because a test or a rehearsal needs no volume.
func CheckOutlivesContainer(location string) error {
	if !InImage() || location == "" || !backup.IsDirectory(location) {
		return nil
	}
	return pathcheck.OutlivesContainer(location)
}

// warnIfDisposable warns of the directory in which a command leaves its result.
func warnIfDisposable(cmd *cobra.Command, args []string) {
	var location string
	switch cmd.CommandPath() {
	case "ringbin backup create", "ringbin account export":
		location = args[0]
	case "ringbin backup restore":
		location = FlagText(cmd, "data-dir")
	}

	if err := CheckOutlivesContainer(location); err != nil {
		Warn(cmd, "warning: %v", err)
	}
}
