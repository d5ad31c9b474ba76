package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"ringbin/storage"
)

// hashingUpload is an Upload to a cluster that accepts every complete blob.
func hashingUpload(_ context.Context, cid storage.CID, open func() (io.ReadCloser, error)) (Outcome, error) {
	body, err := open()
	if err != nil {
		return "", fmt.Errorf("open: %w", err)
	}
	b, err := io.ReadAll(body)
	if err != nil && int64(len(b)) >= cid.Size() || err == nil && storage.SumCID(b) != cid {
		return "", errors.New("the cluster has received a complete body with wrong bytes")
	}
	return Refilled, errors.Join(err, body.Close())
}

// newRefiller makes a backup without content, and opens it for a refill.
func newRefiller(t *testing.T, access Access) (*Refiller, *directory) {
	t.Helper()
	dir := t.TempDir()
	created(t, CreateOptions{Dir: dir, Access: access, Source: sourceAt(t, 10, 0)})
	r, err := OpenRefiller(t.Context(), dir, access, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r, newDirectory(dir)
}

// addBlob writes a blob to a target, as a backup does.
func addBlob(t *testing.T, tg *target, seed byte) storage.CID {
	t.Helper()
	b := bytes.Repeat([]byte{seed}, 200_000)
	cid := storage.SumCID(b)
	err := tg.files.withLock(t.Context(), adding, func(ctx context.Context) error {
		return tg.writeFile(ctx, tg.blobName(cid), bytes.NewReader(b), cid.Size())
	})
	if err != nil {
		t.Fatal(err)
	}
	return cid
}

func TestDamagedFileCostsOnlyItsBlob(t *testing.T) {
	t.Parallel()
	for _, access := range []Access{{}, {KeyFile: fileWith(t, newKey(t))}} {
		r, dir := newRefiller(t, access)
		want := map[storage.CID]Outcome{addBlob(t, r.tg, 0): Refilled, storage.SumCID(make([]byte, 99)): NotInBackup}
		for i, damage := range []func([]byte) []byte{
			func(b []byte) []byte { b[0] ^= 1; return b },
			func(b []byte) []byte { b[len(b)-1] ^= 1; return b },
			func(b []byte) []byte { return b[:len(b)/2] },
			func([]byte) []byte { return nil },
		} {
			cid := addBlob(t, r.tg, byte(i+1))
			path := dir.localPath(r.tg.storedName(r.tg.blobName(cid)))
			b, err := os.ReadFile(path)
			if err = errors.Join(err, os.WriteFile(path, damage(b), 0o600)); err != nil {
				t.Fatal(err)
			}
			want[cid] = Damaged
		}
		got, err := r.Refill(t.Context(), slices.Collect(maps.Keys(want)), hashingUpload)
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("with %+v: %v, want %v: %v", access, got, want, err)
		}
	}
}

// breakingFiles is a store whose next transfers break off.
type breakingFiles struct {
	files

	breaks atomic.Int64
}

func (f *breakingFiles) open(ctx context.Context, name string) (io.ReadCloser, error) {
	if f.breaks.Add(-1) >= 0 {
		return io.NopCloser(iotest.ErrReader(storage.E("test", storage.KindUnavailable, io.ErrUnexpectedEOF))), nil
	}
	return f.files.open(ctx, name)
}

// TestBrokenTransferIsNoDamage checks that a failing store is retried, and then ends the refill.
func TestBrokenTransferIsNoDamage(t *testing.T) {
	t.Parallel()
	r, dir := newRefiller(t, Access{})
	cid := addBlob(t, r.tg, 1)
	store := &breakingFiles{files: dir}
	r.tg.files = store
	store.breaks.Store(fetchTriesMax - 1)
	if got, err := r.Refill(t.Context(), []storage.CID{cid}, hashingUpload); err != nil || got[cid] != Refilled {
		t.Errorf("%v: %v", got, err)
	}
	store.breaks.Store(fetchTriesMax)
	if got, err := r.Refill(t.Context(), []storage.CID{cid}, hashingUpload); storage.KindOf(err) != storage.KindUnavailable || len(got) > 0 {
		t.Errorf("%v: %v", got, err)
	}
}

// TestRefillNeedsNoManifest checks that content is found without its manifests, and that a wrong target is not taken
// for one without content.
func TestRefillNeedsNoManifest(t *testing.T) {
	t.Parallel()
	if _, err := OpenRefiller(t.Context(), t.TempDir(), Access{}, nil); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("an empty directory: %v", err)
	}
	access := Access{KeyFile: fileWith(t, newKey(t))}
	r, dir := newRefiller(t, access)
	cid := addBlob(t, r.tg, 1)
	for _, name := range []string{snapshotsDir, manifestFile, r.tg.storedName(manifestFile)} {
		if err := os.RemoveAll(dir.localPath(name)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := OpenRefiller(t.Context(), dir.path, Access{}, nil); err == nil {
		t.Error("an encrypted target was opened without its key")
	}
	r, err := OpenRefiller(t.Context(), dir.path, access, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := r.Refill(t.Context(), []storage.CID{cid}, hashingUpload); err != nil || got[cid] != Refilled {
		t.Errorf("%v: %v", got, err)
	}
}
