package backup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestRestoredIdentityHasChecksum checks that damage of node.json is detected before the
// restored node has ever started.
func TestRestoredIdentityHasChecksum(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new")
	r, err := Restore(t.Context(), RestoreOptions{Dir: backupAt(t, meta.LevelNewest), DataDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	d, err := datadir.OpenExisting(dir)
	if err != nil {
		t.Fatal(err)
	}
	if id := d.Identity(); id.Node != r.Node || id.Cluster != r.Cluster {
		t.Errorf("node.json has %+v, the report %+v", id, r)
	}
	path := d.Path(datadir.IdentityFile)
	b, err := os.ReadFile(path)
	if err == nil {
		b = bytes.Replace(b, []byte(r.Node), []byte("another"), 1)
		err = os.WriteFile(path, b, 0o600)
	}
	if err = errors.Join(err, d.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := datadir.OpenExisting(dir); storage.CodeOf(err) != "identity_damaged" {
		t.Errorf("a damaged node.json: %v", err)
	}
}
