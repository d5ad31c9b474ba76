package content

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Apply refuses a command with more than a page. The quota has room for one blob.
func TestExcessFitsIntoOneCommand(t *testing.T) {
	t.Parallel()
	s := newService(t)
	for i := range byte(2) {
		statetest.MustRun(t, s.state, meta.DeleteReference{Account: "a", CID: upload(t, s, blobOf(i)).CID})
	}
	statetest.MustRun(t, s.state, meta.UpdateAccount{ID: "a", QuotaBytes: new(blobOf(0).Size())})
	page, err := s.state.Applied.ExcessDeleted("a", new(meta.DeletedCursor))
	if err != nil {
		t.Fatal(err)
	}

	for pairs, want := range map[int]int{
		0:                       0,
		1:                       1,
		meta.DeletedPageMax / 2: meta.DeletedPageMax - 1,
		meta.DeletedPageMax:     meta.DeletedPageMax,
	} {
		tally, err := s.state.Applied.NewDeletedTally("a")
		if err != nil {
			t.Fatal(err)
		}
		spared := sparedBlobs{tally: tally}
		for range pairs {
			spared.addUsed(page, []storage.BlobUse{storage.BlobInRequest, storage.BlobInBackup})
		}

		if got := len(spared.excess()); got != want {
			t.Errorf("%d of %d blobs are erased, want %d", got, 2*pairs, want)
		}
	}
}
