package backup

import (
	"os"
	"path/filepath"
	"strings"

	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/node/pathcheck"
	"ringbin/storage/drive"
)

const (
	bucketScheme = "s3:"                   // begins the address of a backup in S3
	theAddress   = "the backup's location" // names the address in error messages
)

// IsDirectory reports whether the address of a backup is a local path. Anything that looks like a URL is not. Otherwise
// a mistyped S3 address would silently put the backup into a local directory.
func IsDirectory(address string) bool {
	return !strings.HasPrefix(address, bucketScheme) && !strings.Contains(address, "://")
}

// invalidAddressReason returns "" if the address of a backup is well-formed, and otherwise describes valid addresses.
// The text does not repeat the address, which may contain a secret.
//
// It rejects relative paths that scp, rsync, restic, rclone or a shell would interpret, because the backup would
// end up on the local disk while the operator believes that it is elsewhere.
func invalidAddressReason(address string) (want string) {
	if !IsDirectory(address) {
		_, want = parseBucketAddress(address)
		return want
	}
	const local = "For a local directory of that name, begin the path with ./"
	first, _, _ := strings.Cut(filepath.ToSlash(address), "/")
	switch {
	case address == "":
		return "a directory, or " + bucketForm
	case filepath.VolumeName(address) != "": // a drive or a share on Windows
		return ""
	case strings.ContainsAny(first, ":@") || strings.HasPrefix(first, `\\`):
		return "a directory, or " + bucketForm + ". Other remote targets are not supported: mount them, or run the command on that machine. " + local
	}
	return optionfile.InvalidPathReason(address)
}

// InvalidTargetReason returns "" if backups may be written to an address, and otherwise describes valid targets. A
// target must not be inside a data directory, with which it would be lost or wiped. That applies to any existing data
// directory, and to dataDir, which may be "" and need not exist yet. Reading a backup from there is allowed.
func InvalidTargetReason(address, dataDir string) (want string) {
	if want = invalidAddressReason(address); want != "" || !IsDirectory(address) {
		return want
	}
	if dataDir != "" {
		dataDir = pathcheck.RealPath(dataDir)
	}
	for dir := pathcheck.RealPath(address); ; dir = filepath.Dir(dir) {
		if dir == dataDir || isDataDir(dir) {
			return "a directory outside the data directory " + dir + ", preferably on another disk"
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// TargetName returns how a valid address appears to the operator as the target of a backup. A directory gets the name of
// this machine, because the backup may have run anywhere. A valid address contains no credentials.
func TargetName(address string) string {
	if !IsDirectory(address) {
		return address
	}
	path, _ := filepath.Abs(address) // the backup was written, so there is a working directory
	if host, err := os.Hostname(); err == nil {
		return host + ":" + path
	}
	return path
}

// MayHaveCredentials reports whether the name of a target is a URL with a part that can hold a password or a signature.
func MayHaveCredentials(name string) bool {
	return strings.Contains(name, "://") && strings.ContainsAny(name, "@?#")
}

// checkOffDrives returns an error if a backup at an address would be on a node's drive.
func checkOffDrives(address string) error {
	for dir := pathcheck.RealPath(address); IsDirectory(address) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, drive.MarkerFile)); err == nil {
			return badOptionError(theAddress, "the backup is on the node's drive %s, and would be lost with it: move it to another disk", dir)
		}
	}
	return nil
}

func isDataDir(dir string) bool {
	_, noIdentity := os.Lstat(filepath.Join(dir, datadir.IdentityFile))
	_, noLog := os.Lstat(filepath.Join(dir, datadir.Raft))
	return noIdentity == nil && noLog == nil
}
