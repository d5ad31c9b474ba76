package offline

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// TestTakeOverOfALockedDrive: only the running node's own data directory may release its drive. An equal path is not enough.
func TestTakeOverOfALockedDrive(t *testing.T) {
	t.Parallel()
	path, dataDir := t.TempDir(), datadir.PathForMarkers(vfs.Default, t.TempDir())
	_, errAdd := drive.Add(vfs.Default, path, drive.AddOptions{})
	stamps, errLoad := drive.LoadStamps(vfs.Default, dataDir)
	running := drive.New(path, drive.Options{FS: vfs.Default})
	defer running.Close()
	if err := errors.Join(errAdd, errLoad, running.LoadMarker(), running.Lock(), stamps.Apply(running, nil)); err != nil {
		t.Fatal(err)
	}
	check := func(when, dataDir string, wantRefusal bool) {
		t.Helper()
		err := checkOwnerIsStopped(running.Reopen(drive.Options{FS: vfs.Default, ReadOnly: true}), dataDir)
		if (err != nil) != wantRefusal || err != nil && storage.KindOf(err) != storage.KindConflict {
			t.Errorf("%s: %v", when, err)
		}
	}
	check("for the node itself", dataDir, false)
	check("for another node", t.TempDir(), true)
	if err := os.Remove(filepath.Join(dataDir, drive.StampsFile)); err != nil {
		t.Fatal(err)
	}
	check("for another directory at the same path", dataDir, true)
	running.Close()
	check("after the node has stopped", dataDir, false)
}
