package datadir

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// SparingDrives returns a file system whose RemoveAll refuses to erase a drive. Checking the options is not enough,
// because a link or a mount gives a drive a second path, and a command need not know the node's drives.
func SparingDrives(base vfs.FS) vfs.FS {
	if vfs.Root(base) != vfs.Default {
		return base
	}
	return sparingFS{base}
}

type sparingFS struct{ vfs.FS }

// Unwrap implements vfs.FS.
func (s sparingFS) Unwrap() vfs.FS { return s.FS }

// RemoveAll implements vfs.FS.
func (s sparingFS) RemoveAll(path string) error {
	if err := CheckHasNoDrive(path); err != nil {
		return err
	}
	return s.FS.RemoveAll(path)
}

// CheckHasNoDrive returns an error if removing a path would erase files of a drive. Like the removal, it does not
// follow the symbolic links that it finds.
func CheckHasNoDrive(path string) error {
	return filepath.WalkDir(path, func(inner string, _ iofs.DirEntry, err error) error {
		switch {
		case isNotExist(err), errors.Is(err, iofs.ErrPermission): // the removal cannot get there either
			return nil
		case err != nil:
			return err
		case BelongsToDrive(inner):
			return driveInTheWayError(filepath.Dir(inner))
		}
		return nil
	})
}

// BelongsToDrive reports whether a path is the marker of a drive, or the folder beside it that has the blobs.
func BelongsToDrive(path string) bool {
	dir, name := filepath.Split(path)
	isDriveID := new(drive.ID).UnmarshalText([]byte(name)) == nil
	if !isDriveID {
		return name == drive.MarkerFile
	}
	_, err := os.Lstat(filepath.Join(dir, drive.MarkerFile))
	return err == nil
}

func driveInTheWayError(path string) error {
	return &storage.Error{
		Op: "datadir.CheckHasNoDrive", Kind: storage.KindConflict,
		Text: fmt.Sprintf("the drive %s is in a folder that ringbin must empty: move or mount it elsewhere, and give the new path as --drive", path),
	}
}
