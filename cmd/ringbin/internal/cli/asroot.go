package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/shell"
	"ringbin/storage/drive"
)

// workplace is the data directory in which a command writes.
type workplace struct {
	dataDir string
	creates bool // the data directory may be new
}

// workplaceOf returns where a command writes. Any command with a data directory counts, unless it is listed here.
func workplaceOf(cmd *cobra.Command, args []string) workplace {
	switch cmd.CommandPath() {
	case "ringbin serve", "ringbin dev": // root is then the service's user
		return workplace{}
	case "ringbin init", "ringbin doctor", "ringbin secret recover", "ringbin drive add": // they leave nothing there
		return workplace{}
	case "ringbin backup restore", "ringbin standby follow":
		return workplace{dataDir: FlagText(cmd, "data-dir"), creates: true}
	case "ringbin backup refill":
		return sourceAsWorkplace(args[0])
	}

	if source := FlagText(cmd, "from-backup"); source != "" {
		return sourceAsWorkplace(source)
	}
	return workplace{dataDir: FlagText(cmd, "data-dir")}
}

// sourceAsWorkplace recognizes a data directory that is read like a backup, which opens its databases.
func sourceAsWorkplace(source string) workplace {
	if _, err := os.Stat(filepath.Join(source, datadir.IdentityFile)); err != nil {
		return workplace{}
	}
	return workplace{dataDir: source}
}

// runForService runs a command. If root runs it on the directories of another user's service, that user owns the files
// afterwards, also after a failure. The process remains root, so that it can read any secret and any backup.
func runForService(cmd *cobra.Command, args []string, run func(*cobra.Command, []string) error) error {
	if os.Geteuid() != 0 {
		return run(cmd, args)
	}
	if cmd.CommandPath() == "ringbin backup create" {
		defer giveFreshTarget(cmd, args[0])()
	}

	place := workplaceOf(cmd, args)
	owner := ServiceOwner(cmd, place.dataDir)
	if owner.IsRoot() {
		return run(cmd, args)
	}

	if place.creates && datadir.IsFresh(place.dataDir) && datadir.OwnerOf(place.dataDir).IsRoot() {
		PrintNotice(cmd, "%s is new, so its files will belong to the service's user, with id %d", place.dataDir, owner.UID)
		undoIfUnused, err := owner.GiveFresh(place.dataDir)
		defer undoIfUnused()
		warnIfNotGiven(cmd, owner, place.dataDir, err)
	}

	dirs := []string{place.dataDir}
	for _, path := range listOption(cmd, "drive") {
		warnIfNotGiven(cmd, owner, path, owner.GiveUnclaimedDrive(path))
		if datadir.OwnerOf(path).UID == owner.UID {
			dirs = append(dirs, path)
		}
	}

	for _, dir := range dirs {
		if err := owner.CheckLinks(dir); err != nil {
			return err
		}
	}

	err := run(cmd, args)
	for _, dir := range dirs {
		if isRingbinDirectory(dir) {
			warnIfNotGiven(cmd, owner, dir, owner.GiveFiles(dir))
		}
	}
	return err
}

// isRingbinDirectory keeps a mistyped path from changing the owner of another program's "logs" or "meta".
func isRingbinDirectory(dir string) bool {
	return slices.ContainsFunc([]string{datadir.IdentityFile, drive.MarkerFile}, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// giveFreshTarget gives the service a new volume that is its backup target. The backup's files inherit that owner.
func giveFreshTarget(cmd *cobra.Command, target string) (undoIfUnused func()) {
	config, _ := readNodeConfig(cmd) // an unreadable file names no target
	owner := ServiceOwner(cmd, config.Text("data-dir"))
	if owner.IsRoot() || !backup.IsDirectory(target) || !isSameLocation(target, config.Text("backup-to")) {
		return func() {}
	}

	undoIfUnused, err := owner.GiveFresh(target)
	warnIfNotGiven(cmd, owner, target, err)
	return undoIfUnused
}

// warnIfNotGiven only warns, because the exit status must tell whether the command has done its work.
func warnIfNotGiven(cmd *cobra.Command, owner datadir.Owner, dir string, err error) {
	if err != nil && !errors.Is(err, syscall.EROFS) { // nothing is written there, and the command says so
		Warn(cmd, `cannot give %s to the service's user: %v. Before you start the service, run "chown -R %d %s"`, dir, err, owner.UID, shell.Quote(dir+"/"))
	}
}
