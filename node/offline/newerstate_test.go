package offline

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/node/datadir"
	"ringbin/node/internal/statetest"
)

// newerDirectory makes a data directory with metadata of a newer version.
func newerDirectory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := statetest.NewMetaAtLevel(t, filepath.Join(dir, datadir.Meta), statetest.LevelNewer).Close(); err != nil {
		t.Fatal(err)
	}
	id, err := json.Marshal(datadir.Identity{Format: datadir.FormatLeveled, Node: "n1", Incarnation: 1, Cluster: "c"})
	if err == nil {
		err = errors.Join(os.WriteFile(filepath.Join(dir, datadir.IdentityFile), id, 0o600), os.Mkdir(filepath.Join(dir, datadir.Raft), 0o700))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// For the test of package offline_test, which may import package node.
var NewerDirectory = newerDirectory

// TestNewerDirectoryIsRefused checks that every function refuses and keeps a
// directory with metadata of a newer version.
func TestNewerDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	dir := newerDirectory(t)
	_, err := Recover(t.Context(), RecoverOptions{DataDir: dir, Do: true})
	statetest.AssertNeedsNewerVersion(t, "recover", err)
	r, err := Fsck(t.Context(), FsckOptions{DataDir: dir})
	if err != nil || !strings.Contains(strings.Join(r.Problems, "\n"), "use ringbin 7.0") {
		t.Errorf("fsck: %v, %q", err, r.Problems)
	}
}
