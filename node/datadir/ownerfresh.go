package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/drive"
	"ringbin/storage/durable"
)

// IsFresh reports whether a directory is missing, or as empty as a new file system.
func IsFresh(path string) bool {
	dir, err := os.OpenRoot(path)
	if err != nil {
		return isNotExist(err)
	}
	defer func() { _ = dir.Close() }() // it was only read
	return isEmptyVolume(dir)
}

func isEmptyVolume(dir *os.Root) bool {
	list, err := dir.Open(".")
	if err != nil {
		return false
	}
	defer func() { _ = list.Close() }() // it was only read

	names, err := list.Readdirnames(namesPerRead)
	if err != nil {
		return errors.Is(err, io.EOF)
	}
	return !slices.ContainsFunc(names, func(name string) bool { return name != lostAndFound })
}

// GiveFresh creates a directory for o, or gives o an empty one of root. It leaves any other directory alone. The result
// undoes that if the directory is still empty, because it may be the mount point of a missing disk.
func (o Owner) GiveFresh(path string) (undoIfUnused func(), err error) {
	nothing := func() {}
	before := OwnerOf(path)
	if !before.IsRoot() || !IsFresh(path) {
		return nothing, nil
	}
	if err := refuseRedirection(path); err != nil {
		return nothing, err
	}

	info, err := os.Stat(path)
	missing := isNotExist(err)
	if err == nil && info.Mode()&os.ModeSticky != 0 {
		return nothing, errShared
	}
	if missing && makeReachable(filepath.Clean(path), dirMode) != nil {
		return nothing, nil //nolint:nilerr // the command explains why the directory cannot be created
	}

	dir, err := openFresh(path)
	if err != nil {
		return nothing, err
	}
	return func() { // a failure leaves only an empty directory
		switch {
		case missing && isEmptyVolume(dir):
			_ = os.Remove(path)
		case isEmptyVolume(dir):
			_ = dir.Chown(".", before.UID, before.GID)
		}
		_ = dir.Close()
	}, dir.Chown(".", o.UID, o.GID)
}

// openFresh repeats the checks on the open directory, because the owner of its parent may have replaced it by a link.
func openFresh(path string) (*os.Root, error) {
	dir, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	opened, openedErr := dir.Stat(".")
	named, namedErr := os.Lstat(filepath.Clean(path))
	if err := errors.Join(openedErr, namedErr); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	isRootsLink := named.Mode()&os.ModeSymlink != 0 && ownerIn(named).IsRoot()
	isIntended := isRootsLink || os.SameFile(opened, named)
	if !isIntended || !isEmptyVolume(dir) {
		return nil, errors.Join(errors.New("another process has changed it"), dir.Close())
	}
	return dir, nil
}

// makeReachable creates a directory, and missing parents through which any user can reach it, whatever the umask.
func makeReachable(path string, mode os.FileMode) error {
	above := filepath.Dir(path)
	if _, err := os.Lstat(above); isNotExist(err) && above != path {
		if err := makeReachable(above, 0o755); err != nil {
			return err
		}
	}
	parent, err := os.OpenRoot(above)
	if err != nil {
		return err
	}
	defer func() { _ = parent.Close() }() // it has no buffered writes

	if err := parent.Mkdir(filepath.Base(path), mode); err != nil {
		return err
	}
	if err := parent.Chmod(filepath.Base(path), mode); err != nil {
		return err
	}
	return durable.SyncDir(vfs.Default, above)
}

// refuseRedirection returns an error if a user's symbolic link leads a path to a directory of another user.
func refuseRedirection(path string) error {
	for at := absolute(path); at != filepath.Dir(at); at = filepath.Dir(at) {
		info, err := os.Lstat(at)
		if err == nil && isUsersSymlink(info) && OwnerOf(at).UID != ownerIn(info).UID {
			return fmt.Errorf("%s is a symbolic link that root does not own", at)
		}
	}
	return nil
}

// GiveUnclaimedDrive gives o a drive that root has prepared, unless a node has claimed it.
func (o Owner) GiveUnclaimedDrive(path string) error {
	d := drive.New(path, drive.Options{FS: vfs.Default, ReadOnly: true})
	unclaimed := d.LoadMarker() == nil && !d.Marker().Claimed()
	if !unclaimed || !OwnerOf(path).IsRoot() {
		return nil
	}
	return o.GiveDrive(path)
}

// GiveDrive makes o the owner of a drive's directory, marker and blobs, and closes the directory to other users.
func (o Owner) GiveDrive(path string) error {
	if err := o.GiveFiles(path); err != nil {
		return err
	}
	if os.Geteuid() != 0 && OwnerOf(path).UID != o.UID {
		return nil // other users may have access through their group, as in a Kubernetes pod
	}
	dir, err := os.OpenRoot(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Chown(".", o.UID, o.GID), dir.Chmod(".", dirMode), dir.Close())
}
