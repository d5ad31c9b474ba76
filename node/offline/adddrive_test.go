package offline

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"ringbin/node/internal/disk"
)

// A drive that root adds belongs to the node's user, including blobs that came from another machine.
func TestAddDriveAsRoot(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can give files to another user")
	}
	path, dataDir := t.TempDir(), t.TempDir()
	if err := os.Chown(dataDir, 4321, -1); err != nil {
		t.Skipf("this root cannot change owners: %v", err)
	}
	add := func(o AddDriveOptions, want int) string {
		t.Helper()
		added, err := AddDrive(o)
		if err != nil {
			t.Fatal(err)
		}
		err = filepath.WalkDir(path, func(name string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := entry.Info()
			if err != nil {
				return err
			}
			if owner, _ := disk.FileOwner(info); owner != want || name == path && info.Mode().Perm() != 0o700 {
				t.Errorf("%s has owner %d and mode %s, want owner %d", name, owner, info.Mode(), want)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return added.ID
	}
	id := add(AddDriveOptions{Path: path, DataDir: dataDir, SameVolume: true}, 4321)
	if err := os.MkdirAll(filepath.Join(path, id, "0a"), 0o700); err != nil {
		t.Fatal(err)
	}
	if again := add(AddDriveOptions{Path: path, DataDir: dataDir, TakeOver: true, Owner: "4322"}, 4322); again != id {
		t.Errorf("taking the drive over changed its id from %s to %s", id, again)
	}
}
