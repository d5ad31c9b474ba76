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
	return name == IdentityFile || name == IdentityCopy || name == SecretFile || slices.Contains(managedNames, name)
}

// NestedFolder is the data directory within a volume whose other folders stand for buckets, as they do for MinIO.
const NestedFolder = ".ringbin"

const (
	minioFolder    = ".minio.sys"
	lostAndFound   = "lost+found"
	databaseMarker = "marker.manifest." // begins the name of a file in every Pebble database
)

// CheckFirstUse returns an error if a directory that is new to ringbin belongs to MinIO, or has files where ringbin
// keeps its own. It changes nothing. Other files, such as a configuration file, are allowed and never touched.
func CheckFirstUse(fs vfs.FS, path string) error {
	d := &Dir{fs: fs, path: path}
	if d.Exists(IdentityFile) {
		return nil
	}
	wasUsedByNode := slices.ContainsFunc([]string{Meta, Blobs, Logs}, d.hasDatabase) && !d.Exists(minioFolder)
	if wasUsedByNode {
		return nil
	}

	if err := CheckNotMinIO(fs, path); err != nil {
		return err
	}
	if d.isOccupied(NestedFolder) { // its node.json may be closed to this user
		return firstUseError("%s has the data of a node that took MinIO's place: use --data-dir %s, or an empty directory", path, d.Path(NestedFolder))
	}
	if i := slices.IndexFunc(managedNames, d.isOccupied); i >= 0 {
		return firstUseError("data directory %s is not empty: it has no %s, and ringbin would overwrite %s. Use an empty directory, or move that elsewhere",
			path, IdentityFile, d.Path(managedNames[i]))
	}
	return nil
}

// CheckNotMinIO returns an error if a directory is a drive of MinIO, has one as a folder, or is a folder of one. A node
// would close such a directory to MinIO's user, or appear as a bucket.
func CheckNotMinIO(fs vfs.FS, path string) error {
	names, _ := fs.List(path) // the first write reports the error
	for _, name := range append([]string{".", ".."}, names...) {
		marker := fs.PathJoin(path, name, minioFolder)
		if _, err := fs.Stat(marker); err == nil {
			return firstUseError(`%s is a MinIO volume (it contains %s), which ringbin cannot read, so nothing was changed. `+
				`Give ringbin a new volume or directory, start MinIO on this one again, and copy the buckets with "ringbin bucket import" (docs/use/migration.md)`,
				fs.PathDir(marker), minioFolder)
		}
	}
	return nil
}

func firstUseError(format string, args ...any) error {
	return &storage.Error{Op: "datadir.CheckFirstUse", Kind: storage.KindConflict, Text: fmt.Sprintf(format, args...)}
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
