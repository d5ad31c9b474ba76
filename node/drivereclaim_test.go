package node

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/testcluster/wait"
)

// openWithProtectedDrive returns a node whose drive it has taken over from another cluster, with one blob.
func openWithProtectedDrive(t *testing.T) (n *Node, path string) {
	t.Helper()
	path = t.TempDir()
	m, err := drive.Add(vfs.Default, path, drive.AddOptions{MinFree: 1})
	viewtest.Must(t, err)
	m.Cluster = "former"
	m.ProtectedFor = "cluster former"
	marker, err := json.Marshal(m)
	viewtest.Must(t, err)
	viewtest.Must(t, os.WriteFile(filepath.Join(path, drive.MarkerFile), marker, 0o600))

	n = openReady(t, path)
	wait.For(t, partsTimeout, "the drive", func() bool { return n.Drives()[0].State.InService() })
	data := driveBlob()
	_, err = n.store.Put(t.Context(), storage.SumCID(data), bytes.NewReader(data), freshMark(n))
	viewtest.Must(t, err)
	return n, path
}

func TestWhenADriveIsReclaimed(t *testing.T) {
	t.Parallel()
	n, path := openWithProtectedDrive(t)
	for _, step := range []struct {
		name                          string
		confirm, reclaimed, protected bool
	}{
		{name: "not confirmed", protected: true},
		{name: "confirmed", confirm: true, reclaimed: true},
		{name: "not protected", confirm: true},
	} {
		r, err := n.service.Operations.ReclaimDrive(t.Context(), accounts.Caller{Operator: true}, n.ID(), path, step.confirm)
		viewtest.Must(t, err)
		protected := n.Drives()[0].ProtectedFor != ""
		if r.Reclaimed != step.reclaimed || protected != step.protected {
			t.Errorf("%s: %+v, protected %t", step.name, r, protected)
		}
		if protected && r.UnneededBlobs != 1 {
			t.Errorf("%s: %d blobs would be erased, want 1", step.name, r.UnneededBlobs)
		}
	}
}

// driveBlob returns content that is large enough to be stored on a drive.
func driveBlob() []byte { return make([]byte, 2<<20) }

// freshMark keeps the node from collecting a blob that nothing refers to while the test runs.
func freshMark(n *Node) blob.Mark {
	return blob.Mark{Generation: n.fsm.AppliedIndex(), Time: n.Times().Running}
}
