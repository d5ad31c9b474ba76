package offline

import (
	"bytes"
	"log/slog"
	"slices"
	"testing"

	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// TestFsckReportsOtherBytes checks the problem that fsck reports for a copy that can be
// read but has the bytes of other content.
func TestFsckReportsOtherBytes(t *testing.T) {
	t.Parallel()
	store, err := stores.OpenBlobs(t.TempDir(), "", nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	cid := storage.SumCID(bytes.Repeat([]byte("a"), 1000))
	info, err := store.PutVerified(t.Context(), cid, bytes.NewReader(bytes.Repeat([]byte("b"), 1000)), blob.Mark{Generation: 1})
	if err != nil {
		t.Fatal(err)
	}
	var f fsck
	if err := f.verifyBlob(t.Context(), store, info); err != nil {
		t.Error(err)
	}
	if want := []string{"blob " + cid.String() + ": its content does not match its CID"}; !slices.Equal(f.report.Problems, want) {
		t.Errorf("got %q, want %q", f.report.Problems, want)
	}
	if err := store.Close(); err != nil {
		t.Error(err)
	}
}
