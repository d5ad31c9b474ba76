package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
)

// RestoreSecretFile writes the result of [RequestSecret] to the secret file of the node in dataDir. Other lines of the file
// become comments, because they may be the only copy of another secret. It writes in place, so that links, mounts and
// permissions stay as they are.
func RestoreSecretFile(path, dataDir string, secrets []byte) (commented int, err error) {
	if err := CheckLink(path); err != nil {
		return 0, err
	}
	former, err := os.ReadFile(path) //nolint:forbidigo // its bytes are kept, whatever their encoding
	if err != nil && !isNotExist(err) {
		return 0, err
	}
	text, restored := bytes.Clone(secrets), bytes.Fields(secrets)
	for line := range bytes.Lines(former) {
		line = bytes.TrimSpace(line)
		if len(line) == 0 || slices.ContainsFunc(restored, func(secret []byte) bool { return bytes.Equal(secret, line) }) {
			continue
		}
		if line[0] != '#' {
			text, commented = append(text, "# "...), commented+1
		}
		text = append(append(text, line...), '\n')
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, secretMode)
	if err != nil {
		return 0, err
	}
	if _, err = f.Write(text); err == nil {
		err = errors.Join(f.Truncate(int64(len(text))), giveToOwnerOf(f, dataDir), f.Sync())
	}
	return commented, errors.Join(err, f.Close(), durable.SyncDir(vfs.Default, filepath.Dir(path)))
}

// giveToOwnerOf lets the owner of a directory read a file that only root can read.
func giveToOwnerOf(f *os.File, dir string) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	onlyRootReads := ownerIn(info).IsRoot() && info.Mode().Perm()&0o044 == 0
	if !onlyRootReads {
		return nil
	}
	return OwnerOf(dir).GiveOpenFile(f)
}
