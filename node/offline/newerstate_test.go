package offline

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// levelNewer is a level that only a future version knows.
const levelNewer = meta.LevelNewest + 5

// stateAt makes metadata whose cluster was raised to a level.
func stateAt(t *testing.T, dir string, level meta.Level) *meta.FSM {
	t.Helper()
	fsm, err := meta.Open(dir, meta.Options{FS: vfs.Default, Level: &level})
	if err != nil {
		t.Fatal(err)
	}
	self := meta.Node{ID: "n1", Name: "n1", Incarnation: 1, Capacity: 1, Version: "7.0"}
	known := self
	known.Level = level
	for i, c := range []meta.Command{
		meta.PutNode{Node: self}, meta.RaiseLevel{Level: level, Members: []storage.NodeID{self.ID}}, meta.PutNode{Node: known},
	} {
		command, err := meta.Encode(meta.Header{ID: meta.RequestID{byte(i + 1)}}, c)
		if err == nil {
			err = cluster.ApplyOffline(fsm, uint64(i)+1, 1, table.Pack(clock.Stamp{Running: 1_700_000_000_000}, [][]byte{command}))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if fsm.Level() != level {
		t.Fatalf("the state is at level %d", fsm.Level())
	}
	return fsm
}

// refusesNewer fails the test unless an error names the version that is needed.
func refusesNewer(t *testing.T, what string, err error) {
	t.Helper()
	if e, _ := errors.AsType[*storage.Error](err); e == nil || e.Code != meta.CodeNewerLevel || !strings.Contains(e.Text, "use ringbin 7.0") {
		t.Errorf("%s: %v", what, err)
	}
}

// newerDirectory makes a data directory with metadata of a newer version.
func newerDirectory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := stateAt(t, filepath.Join(dir, datadir.Meta), levelNewer).Close(); err != nil {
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
var NewerDirectory, RefusesNewer = newerDirectory, refusesNewer

// TestNewerDirectoryIsRefused checks that every function refuses and keeps a
// directory with metadata of a newer version.
func TestNewerDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	dir := newerDirectory(t)
	_, err := Recover(t.Context(), RecoverOptions{DataDir: dir, Do: true})
	refusesNewer(t, "recover", err)
	r, err := Fsck(t.Context(), FsckOptions{DataDir: dir})
	if err != nil || !strings.Contains(strings.Join(r.Problems, "\n"), "use ringbin 7.0") {
		t.Errorf("fsck: %v, %q", err, r.Problems)
	}
}

// backupAt makes a backup of a cluster that was raised to a level. It returns the
// backup's directory.
func backupAt(t *testing.T, level meta.Level) string {
	t.Helper()
	dir := t.TempDir()
	fsm := stateAt(t, t.TempDir(), level)
	state, err := fsm.Stream()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	err = state.Write(&b)
	state.Close()
	m := describe(fsm)
	m.Snapshot = fmt.Sprintf("%d.snap", m.Index)
	sum := sha256.Sum256(b.Bytes())
	m.SnapshotBytes, m.SnapshotSHA256 = int64(b.Len()), hex.EncodeToString(sum[:])
	text, jsonErr := json.Marshal(m)
	if err = errors.Join(err, jsonErr, fsm.Close()); err != nil {
		t.Fatal(err)
	}
	for path, content := range map[string][]byte{manifestFile: text, filepath.Join(snapshotsDir, m.Snapshot): b.Bytes()} {
		path = filepath.Join(dir, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestNewerBackupIsRefused(t *testing.T) {
	t.Parallel()
	dir := backupAt(t, levelNewer)
	_, err := VerifyBackup(t.Context(), VerifyOptions{Dir: dir})
	refusesNewer(t, "verify", err)
	into := filepath.Join(t.TempDir(), "new")
	_, err = RestoreBackup(t.Context(), RestoreOptions{Dir: dir, DataDir: into})
	refusesNewer(t, "restore", err)
	if _, err := os.Stat(into); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("something was restored: %v", err)
	}
}
