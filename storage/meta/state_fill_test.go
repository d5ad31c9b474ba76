package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

func TestFilledStateIsSound(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newStore(t)
	w.must(w.raise(LevelNewest))
	content := func(i int) storage.CID { return storage.SumCID(fmt.Appendf(nil, "%100d", i)) }
	w.must(PutObject{Bucket: "one", Key: "model", CID: content(-1), ETag: "e", Receipts: w.receipts(content(-1), "n1", "n2")})
	err := w.f.Fill("one", "model", func(yield func(FillObject) bool) {
		for i := range fillBatchRows {
			yield(FillObject{Key: fmt.Sprint(i), CID: content(i), ETag: "e"})
		}
	})
	if names := listAll(t, w.f, ObjectList{Bucket: "one", Limit: 1000}); err != nil || len(names) != 1+fillBatchRows {
		t.Fatalf("%d objects: %v", len(names), err)
	}
	w.sound(t)
}
