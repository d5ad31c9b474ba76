package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"

	"ringbin/node/datadir"
	"ringbin/storage"
)

// A target may have other files, but a backup replaces manifest.json, empties LOCK, and clears tmp/ in a directory and
// locks/ in a bucket. Other programs use these names too.

var (
	// scratchName matches the random names of unfinished files and of a bucket's locks.
	scratchName = regexp.MustCompile(`[/-][A-Z2-7]{26}(\.prune)?$`)
	// summedSnapshotName matches the snapshots that have a checksum in their name.
	summedSnapshotName = regexp.MustCompile(`^snapshots/\d+-[0-9a-f]{16}\.snap(\.age)?$`)
)

// rejectForeignFiles returns an error if a backup would destroy a file of another program. It writes nothing. Among the
// files of a backup, an invalid manifest.json counts as damaged, so that the next backup repairs it.
func (tg *target) rejectForeignFiles(ctx context.Context) error {
	scratchDir := locksDir
	if d, local := tg.files.(*directory); local {
		scratchDir = tmpDir
		lock, err := os.Stat(d.localPath(datadir.LockFile))
		if err == nil && lock.Size() > 0 { // ringbin's is always empty
			return tg.foreignFileError(datadir.LockFile)
		}
	}

	var suspect string
	switch err := tg.checkHeadManifest(ctx); {
	case err == nil, storage.KindOf(err) == storage.KindConflict: // the run itself refuses a newer format
		return nil
	case storage.KindOf(err) == storage.KindCorrupt:
		suspect = manifestFile
	case isAbsentOrDenied(err):
		suspect, err = tg.findFile(ctx, scratchDir, func(name string) bool { return !scratchName.MatchString(name) })
		if err != nil && !isAbsentOrDenied(err) {
			return err
		}
	default:
		return err
	}
	if suspect == "" {
		return nil
	}

	if isBackup, err := tg.hasBackupFiles(ctx); err != nil || isBackup {
		return err
	}
	return tg.foreignFileError(suspect)
}

// isAbsentOrDenied recognizes files that are safe from a backup, which stops at the same denial with better advice.
func isAbsentOrDenied(err error) bool {
	return storage.KindOf(err) == storage.KindNotFound || storage.KindOf(err) == storage.KindForbidden
}

// checkHeadManifest returns nil if manifest.json is a valid manifest or a [cover].
func (tg *target) checkHeadManifest(ctx context.Context) error {
	inClear := target{address: tg.address, files: tg.files}
	var c cover
	if err := inClear.readJSON(ctx, manifestFile, &c); err != nil || c.Encryption == encryptionAge {
		return err
	}

	_, err := inClear.readManifest(ctx, manifestFile)
	return err
}

// hasBackupFiles reports whether the target has a file whose name only a backup would choose.
func (tg *target) hasBackupFiles(ctx context.Context) (bool, error) {
	isOurs := func(name string) bool {
		isBlob, _ := classifyBlobFile(name)
		return isBlob || summedSnapshotName.MatchString(name)
	}
	for _, folder := range []string{snapshotsDir, chunksDir, blobsDir} {
		if name, err := tg.findFile(ctx, folder, isOurs); err != nil || name != "" {
			return name != "", err
		}
	}
	return false, nil
}

var errFileFound = errors.New("the listing has found its file")

// findFile returns the first file below a folder that matches, or "".
func (tg *target) findFile(ctx context.Context, folder string, matches func(name string) bool) (string, error) {
	var found string
	err := tg.files.list(ctx, folder, func(name string, _ int64) error {
		if !matches(name) {
			return nil
		}
		found = name
		return errFileFound
	})
	if found != "" {
		return found, nil
	}
	return "", err
}

func (tg *target) foreignFileError(name string) error {
	const form = "%s has the file %q, which is not ringbin's and which a backup would destroy: choose an empty location, or move that file away"
	return &storage.Error{Op: "backup.rejectForeignFiles", Kind: storage.KindConflict, Text: fmt.Sprintf(form, tg.address, name)}
}
