package node

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/wait"
)

func TestCloneRemovalRisk(t *testing.T) {
	t.Parallel()
	original, clone := t.TempDir(), t.TempDir()
	marker, err := drive.Add(vfs.Default, original, drive.AddOptions{MinFree: 1})
	viewtest.Must(t, err)
	n := openReady(t, original, clone)
	wait.For(t, partsTimeout, "the drive", func() bool {
		d, _ := operations.DriveAt(n.Drives(), original)
		return d.State.InService()
	})
	data := driveBlob()
	_, err = n.store.Put(t.Context(), storage.SumCID(data), bytes.NewReader(data), freshMark(n))
	viewtest.Must(t, err)

	blobs := filepath.Join(original, marker.ID.String())
	viewtest.Must(t, os.CopyFS(filepath.Join(clone, marker.ID.String()), os.DirFS(blobs)))
	text, err := fs.ReadFile(os.DirFS(original), drive.MarkerFile)
	viewtest.Must(t, err)
	viewtest.Must(t, os.WriteFile(filepath.Join(clone, drive.MarkerFile), text, 0o600))
	wait.For(t, partsTimeout, "the clone", func() bool {
		n.ProbeDrives(t.Context())
		d, _ := operations.DriveAt(n.Drives(), clone)
		return d.Conflict == storage.ConflictClone
	})

	if only, err := n.store.CountBlobsOnlyOnClone(t.Context(), clone); only != 0 || err != nil {
		t.Errorf("the original has all blobs: %d, %v", only, err)
	}
	if only, err := n.store.CountBlobsOnlyOnClone(t.Context(), t.TempDir()); err == nil {
		t.Errorf("an unreadable clone: %d blobs, and no error", only)
	}

	files, err := filepath.Glob(filepath.Join(blobs, "??", "*"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	viewtest.Must(t, os.Remove(files[0]))
	_, err = n.service.Operations.RemoveDrive(t.Context(), accounts.Caller{Operator: true}, n.ID(), clone, false)
	if storage.KindOf(err) != storage.KindConflict || !strings.Contains(err.Error(), "other drives lack") {
		t.Errorf("the original lacks a blob: %v", err)
	}
}

func TestMissingDriveIsRemovedOnlyByForce(t *testing.T) {
	t.Parallel()
	n, path := openWithProtectedDrive(t)
	commitUpload(t, n, storage.SumCID(driveBlob()))
	viewtest.Must(t, os.Remove(filepath.Join(path, drive.MarkerFile)))
	n.ProbeDrives(t.Context())

	operator := accounts.Caller{Operator: true}
	_, err := n.service.Operations.RemoveDrive(t.Context(), operator, n.ID(), path, false)
	if storage.KindOf(err) != storage.KindConflict || !strings.Contains(err.Error(), "--force") {
		t.Errorf("without force: %v", err)
	}
	_, err = n.service.Operations.RemoveDrive(t.Context(), operator, n.ID(), path, true)
	viewtest.Must(t, err)
}
