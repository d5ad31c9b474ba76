package serve

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/datadir"
	"ringbin/storage/meta"
)

// imageUser is the user that the Dockerfile creates.
var imageUser = datadir.Owner{UID: 10001, GID: 10001}

// dataDirInVolume returns the node's directory in MinIO's, or why no node may start there. It changes nothing.
func dataDirInVolume(volume string, mountPoints []string) (string, error) {
	nested := filepath.Join(volume, datadir.NestedFolder)
	if info, err := os.Lstat(nested); err == nil && !info.IsDir() { // root must not follow a link of the volume's owner
		return "", exitcode.Usagef("%s is a link or a file: mount the node's directory there instead", nested)
	}

	existing := findNodeDir(nested, volume) // the main image and a restore use the volume itself
	err := datadir.CheckNotMinIO(vfs.Default, volume)
	switch {
	case err != nil && existing != "":
		return "", exitcode.Attach(exitcode.Refused, fmt.Errorf("%s. The volume also has a ringbin node, which the main image starts with --data-dir %s", cli.ErrorLine(err), existing))
	case err != nil || existing != "":
		return existing, err
	}

	for _, mount := range mountPoints {
		info, err := os.Stat(mount)
		isBucketFolder := err == nil && info.IsDir() && filepath.Dir(mount) == volume && meta.IsBucketName(filepath.Base(mount))
		if isBucketFolder {
			return "", exitcode.Usagef("%s is mounted as a bucket, but ringbin keeps all objects in %s: mount the volume at %s instead", mount, nested, volume)
		}
	}
	return nested, datadir.CheckFirstUse(vfs.Default, nested)
}

// findNodeDir returns the first directory that has a node, or "".
func findNodeDir(dirs ...string) string {
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(dir, datadir.IdentityFile)); err == nil {
			return dir
		}
	}
	return ""
}

// dropRoot continues as the owner of the data directory. Where it cannot, it remains root, as MinIO does, and says so.
func dropRoot(log *slog.Logger, volume, dataDir string) error {
	if os.Geteuid() != 0 {
		return nil
	}

	owner, err := prepareForUser(volume, dataDir)
	if err != nil {
		return remainRoot(log, dataDir, err)
	}

	groups, err := syscall.Getgroups()
	if err != nil {
		return err
	}
	groups = slices.DeleteFunc(groups, func(id int) bool { return id == 0 })
	if err := syscall.Setgroups(groups); err != nil {
		return fmt.Errorf("leave root's group: %w", err)
	}
	if err := syscall.Setgid(owner.GID); err != nil {
		return fmt.Errorf("change to group %d: %w", owner.GID, err)
	}
	if err := syscall.Setuid(owner.UID); err != nil {
		return fmt.Errorf("change to user %d: %w", owner.UID, err)
	}
	return nil
}

// remainRoot refuses links of other users, which could lead root's writes anywhere.
func remainRoot(log *slog.Logger, dataDir string, why error) error {
	for at := dataDir; at != "/"; at = filepath.Dir(at) {
		if err := datadir.CheckLink(at); err != nil {
			return err
		}
	}
	if owner := datadir.OwnerOf(dataDir); !owner.IsRoot() {
		return exitcode.Usagef(`%s belongs to another user, and %w: start the container with "--user %d:%d"`, dataDir, why, owner.UID, owner.GID)
	}

	log.Warn("the node runs as root", "why", why)
	return nil
}

// prepareForUser returns the node's user, and gives it the data directory if that is new. Nothing else gets a new owner.
func prepareForUser(volume, dataDir string) (datadir.Owner, error) {
	owner := cli.FirstOtherOwner(filepath.Join(dataDir, datadir.IdentityFile), dataDir)
	switch {
	case !mayChangeUser():
		return owner, errors.New("the container lacks the capabilities SETUID and SETGID")
	case !owner.IsRoot():
		return owner, nil
	case !datadir.IsFresh(dataDir):
		return owner, fmt.Errorf("%s belongs to root", dataDir)
	}

	owner = datadir.OwnerOf(volume)
	if owner.IsRoot() {
		owner = imageUser
	}

	for dir := volume; dir != "/"; dir = filepath.Dir(dir) {
		const othersMayList = 0o005
		info, err := os.Stat(dir)
		isClosed := err == nil && info.Mode()&othersMayList != othersMayList && datadir.OwnerOf(dir).UID != owner.UID
		if isClosed {
			return owner, fmt.Errorf("%s is closed to other users", dir)
		}
	}

	_, err := owner.GiveFresh(dataDir)
	return owner, err
}

// checkVolumeWritable gives advice for MinIO's directory. The node's own would ask for a volume at the nested one.
func checkVolumeWritable(dataDir string) error {
	dir := cli.NearestExisting(dataDir)
	if err := unix.Access(dir, unix.W_OK); err != nil {
		return exitcode.Attach(exitcode.Denied, fmt.Errorf("user %d cannot write to %s, which belongs to user %d: %w. "+
			"Mount a writable volume at the server's directory, and run the container as its owner", os.Geteuid(), dir, datadir.OwnerOf(dir).UID, err))
	}
	return nil
}

func mayChangeUser() bool {
	const needed = 1<<unix.CAP_SETUID | 1<<unix.CAP_SETGID
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[0].Effective&needed == needed
}

// watchNewEntries returns a file from which a read succeeds whenever a directory has gained entries.
func watchNewEntries(dir string) (*os.File, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, err
	}

	events := os.NewFile(uintptr(fd), dir)
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_CREATE|unix.IN_MOVED_TO); err != nil {
		return nil, errors.Join(err, events.Close())
	}
	return events, nil
}
