package meta

import (
	"slices"
	"testing"
	"time"

	"ringbin/storage"
)

func (w *world) listUnused(limit int) (all []storage.CID) {
	w.t.Helper()
	for after := (*storage.CID)(nil); ; {
		page, next, err := w.f.UnusedBlobs(after, limit)
		if err != nil {
			w.t.Fatal(err)
		}
		all = append(all, page...)
		if next == nil {
			return all
		}
		after = next
	}
}

func TestUnusedBlobsAreDeletedOrExpired(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	inline, deleted, live, expired := sized(3, 2), sized(100, 3), sized(200, 4), sized(300, 5)
	w.mustUpload(w.upload("ann", inline, 30))
	w.mustUpload(w.upload("ann", deleted, 90))
	w.mustUpload(w.upload("ann", live, 90))
	w.mustUpload(w.upload("ann", expired, 30))
	w.must(w.coding(codable, storage.Scheme42))
	equal(t, "while all is live", len(w.listUnused(1)), 0)

	w.must(DeleteReference{Account: "ann", CID: deleted})
	w.now += (31 * 24 * time.Hour).Milliseconds()
	w.must(Tick{})
	want := slices.Concat([]storage.CID{deleted, expired}, w.form(codable).Shards)
	for limit := 1; limit < 7; limit++ {
		equal(t, "unused", w.listUnused(limit), want)
	}

	w.must(Condemn{CIDs: []storage.CID{deleted}})
	equal(t, "after the grace period", w.listUnused(2), want[1:])
}
