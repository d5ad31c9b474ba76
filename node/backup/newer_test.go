package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage/meta"
)

// backupAt makes a backup of a cluster that was raised to a level. It returns the
// backup's directory.
func backupAt(t *testing.T, level meta.Level) string {
	t.Helper()
	dir := t.TempDir()
	fsm := statetest.NewMetaAtLevel(t, t.TempDir(), level)
	state, err := fsm.OpenSnapshotStream()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	err = state.Write(&b)
	state.Close()
	m := manifestFromMetadata(fsm)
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
	dir := backupAt(t, statetest.LevelNewer)
	_, err := Verify(t.Context(), VerifyOptions{Dir: dir})
	statetest.AssertNeedsNewerVersion(t, "verify", err)
	into := filepath.Join(t.TempDir(), "new")
	_, err = Restore(t.Context(), RestoreOptions{Dir: dir, DataDir: into})
	statetest.AssertNeedsNewerVersion(t, "restore", err)
	if _, err := os.Stat(into); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("something was restored: %v", err)
	}
}
