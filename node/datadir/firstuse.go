package datadir

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// Every release writes node.json before any of the managedNames. Without that file, they therefore never stem from an
// interrupted first start: they are another program's, or those of a node that has lost its identity.

// managedNames are the entries of a data directory that ringbin may overwrite, move or erase.
var managedNames = []string{
	Raft, Meta, Blobs, Logs, Spool, Ballast, States, DriveStamps, LockFile, RestoreWork, RecoverWork,
	Logs + pebbledb.TempSuffix, Meta + ForgottenSuffix, Raft + ForgottenSuffix,
}

// IsOwnName reports whether ringbin writes the entry of a data directory that has this name.
func IsOwnName(name string) bool {
	return name == IdentityFile || name == SecretFile || slices.Contains(managedNames, name)
}

const (
	minioFolder    = ".minio.sys"
	lostAndFound   = "lost+found"
	databaseMarker = "marker.manifest." // begins the name of a file in every Pebble database
)

// CheckFirstUse returns an error if a directory that is new to ringbin belongs to MinIO, or has files where ringbin
// keeps its own. It changes nothing. Other files, such as a configuration file, are allowed and never touched.
func CheckFirstUse(fs vfs.FS, path string) error {
	refuse := func(format string, args ...any) error {
		return &storage.Error{Op: "datadir.CheckFirstUse", Kind: storage.KindConflict, Text: fmt.Sprintf(format, args...)}
	}
	d := &Dir{fs: fs, path: path}
	if d.Exists(IdentityFile) {
		return nil
	}
	if d.Exists(minioFolder) {
		return refuse(`data directory %s is a MinIO volume (it contains %s), which ringbin cannot read: `+
			`use an empty directory, and copy the buckets from the running MinIO server with "ringbin bucket import"`, path, minioFolder)
	}

	wasUsedByNode := slices.ContainsFunc([]string{Meta, Blobs, Logs}, d.hasDatabase)
	if wasUsedByNode {
		return nil
	}
	if i := slices.IndexFunc(managedNames, d.isOccupied); i >= 0 {
		return refuse("data directory %s is not empty: it has no %s, and ringbin would overwrite %s. Use an empty directory, or move that elsewhere",
			path, IdentityFile, d.Path(managedNames[i]))
	}
	return nil
}

// isOccupied reports whether an entry may have content. An empty folder has none, even if it is the root of a volume.
func (d *Dir) isOccupied(name string) bool {
	info, err := d.fs.Stat(d.Path(name))
	if err != nil {
		isUnreachable := errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOTDIR) // for a write, too
		return !isNotExist(err) && !isUnreachable
	}
	if !info.IsDir() {
		return name != LockFile || info.Size() > 0
	}
	names, err := d.fs.List(d.Path(name))
	return err != nil || slices.ContainsFunc(names, func(inner string) bool { return inner != lostAndFound })
}

// hasDatabase reports whether a folder is a database, or has one under the name that ringbin's stores use.
func (d *Dir) hasDatabase(folder string) bool {
	names, _ := d.fs.List(d.Path(folder)) // an error is no evidence
	return slices.ContainsFunc(names, func(name string) bool {
		if strings.HasPrefix(name, "db") {
			return d.hasDatabase(d.fs.PathJoin(folder, name))
		}
		return strings.HasPrefix(name, databaseMarker)
	})
}

// hasState reports whether the directory has metadata or content.
func (d *Dir) hasState() bool {
	return slices.ContainsFunc([]string{States, Meta, Raft, Blobs}, d.isOccupied)
}
