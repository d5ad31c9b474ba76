package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/drive"
)

func TestRemovalSparesDrives(t *testing.T) {
	t.Parallel()
	id := drive.ID(7).String()
	for path, permitted := range map[string]bool{
		"other":                          true,
		"other/" + id:                    true,
		"missing":                        true,
		"link":                           true,
		"work/drive/tmp":                 true, // of a backup on the same disk
		"work":                           false,
		"work/drive":                     false,
		"link/drive":                     false,
		"work/drive/" + id:               false,
		"work/drive/" + drive.MarkerFile: false,
	} {
		dir := t.TempDir()
		ofDrive := []string{"work/drive/" + drive.MarkerFile, "work/drive/" + id + "/blob"}
		for _, name := range append([]string{"other/" + id + "/file", "work/drive/tmp/file"}, ofDrive...) {
			file := filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink("work", filepath.Join(dir, "link")); err != nil {
			t.Fatal(err)
		}

		err := InheritingFS(vfs.Default).RemoveAll(filepath.Join(dir, path))
		_, left := os.Lstat(filepath.Join(dir, path))
		if refused := storage.KindOf(err) == storage.KindConflict; refused == permitted || isNotExist(left) != permitted {
			t.Errorf("%s: %v, and afterwards: %v", path, err, left)
		}
		for _, name := range ofDrive {
			if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
}
