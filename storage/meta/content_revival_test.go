package meta

import (
	"slices"
	"testing"

	"ringbin/storage"
)

// newRevivalWorld returns a cluster in which ann has deleted the object "film", whose content is coded with 4+2.
func newRevivalWorld(t *testing.T, level Level) (w *world, film storage.CID) {
	t.Helper()
	w = newUndoWorld(t)
	w.must(w.raise(level))
	w.must(SetRing{From: 1, Ring: withShards(testRing(2, 3, "n1", "n2", "n3"), 0, 0, 1, 1, 2, 2)})
	w.synced("n1", 2, nil)

	put := w.object("film", storage.CodedMin)
	w.must(put)
	w.must(w.coding(put.CID, storage.Scheme42))
	w.deleteAs(asAnn, "film")
	return w, put.CID
}

// revival returns the command that restores the only deleted object, with receipts for all shards in both rings.
func (w *world) revival(cid storage.CID) RestoreObject {
	w.t.Helper()
	p := w.onlyRestoration(asAnn, inOne)
	return RestoreObject{Record: p.Record, Bucket: "one", Match: p.Match, Receipts: ShardReceipts(cid, w.coding(cid, storage.Scheme42).Receipts)}
}

func (w *world) lacksReceipts(c RestoreObject) {
	w.t.Helper()
	w.refused(asAnn, c, storage.KindUnavailable, "not_enough_replicas")
}

func TestRevivalKeepsShards(t *testing.T) {
	t.Parallel()
	w, film := newRevivalWorld(t, Level8)
	before := w.form(film)

	c := w.revival(film)
	c.Receipts = c.Receipts[:1+storage.Scheme42.Data()] // n3 is down
	w.mustAs(asAnn, c)

	equal(t, "form", w.form(film), before)
	w.mustCount(CodedContent{With42: oneCodable})
	followed, _ := newContentOf(c)
	equal(t, "what backups and standbys fetch", followed, film)

	w.passGrace(3)
	equal(t, "the fate of a shard without a receipt", w.standingOn("n3", before.Shards[5]).Fate(storage.BlobInfo{}), storage.FateKeep)
}

func TestRevivalNeedsEnoughValidShardReceipts(t *testing.T) {
	t.Parallel()
	w, film := newRevivalWorld(t, Level8)

	for name, spoil := range map[string]func(r []storage.Receipt){
		"not the owner":       func(r []storage.Receipt) { r[1].Node = "n3" },
		"another incarnation": func(r []storage.Receipt) { r[1].Incarnation++ },
		"expired":             func(r []storage.Receipt) { r[1].Time -= receiptMaxAge + 1000 },
		"one shard twice":     func(r []storage.Receipt) { r[1] = r[2] },
		"another scheme":      func(r []storage.Receipt) { r[1] = w.coding(film, storage.Scheme33).Receipts[0] },
		"no name":             func(r []storage.Receipt) { r[0] = r[1] },
	} {
		t.Log(name)
		c := w.revival(film)
		c.Receipts = c.Receipts[:1+storage.Scheme42.Data()]
		spoil(c.Receipts)
		w.lacksReceipts(c)
	}

	w.undo(asAnn, inOne)
	equal(t, "with receipts for replicas", w.form(film).Scheme, storage.Replicated)
}

func TestShardReceiptsNeedLevel8(t *testing.T) {
	t.Parallel()
	w, film := newRevivalWorld(t, Level7)
	w.lacksReceipts(w.revival(film))
}

func TestRevivalDuringRingChangeNeedsShardsInBothRings(t *testing.T) {
	t.Parallel()
	w, film := newRevivalWorld(t, Level8)
	early := w.revival(film)

	w.must(SetRing{From: 2, Ring: withShards(testRing(3, 3, "n1", "n2", "n3"), 0, 1, 1, 2, 2, 0)})
	w.lacksReceipts(early)

	onlyNext := w.revival(film)
	cur, _ := w.f.Ring()
	onlyNext.Receipts = slices.DeleteFunc(onlyNext.Receipts, func(r storage.Receipt) bool {
		return r.CID.IsShard() && r.CID.ShardIndex()%2 == 1 && cur.Owns(r.Node, r.CID)
	})
	w.lacksReceipts(onlyNext)

	w.mustAs(asAnn, w.revival(film))
	w.mustCount(CodedContent{With42: oneCodable})
}

// TestRevivalNeverRestsOnErasableShards covers the two ways in which a node may erase a shard that it has confirmed.
func TestRevivalNeverRestsOnErasableShards(t *testing.T) {
	t.Parallel()
	w, film := newRevivalWorld(t, Level8)
	putAs := func(name string) PutObject {
		return PutObject{Bucket: "one", Key: name, CID: film, ETag: "e", Receipts: w.proof(film)}
	}

	w.wait(w.f.Settings().deletionGraceMillis() - minute)
	c := w.revival(film)
	w.wait(minute)
	equal(t, "condemned", valueOf[CondemnResult](t, w.must(Condemn{CIDs: []storage.CID{film}})).Condemned, 1)
	w.lacksReceipts(c)
	w.lacksReceipts(w.revival(film))

	w.must(putAs("again"))
	w.must(w.coding(film, storage.Scheme42))
	w.lacksReceipts(c) // the shards have the same names, but the receipts precede the Condemn

	c = w.revival(film)
	w.must(w.coding(film, storage.Scheme33))
	w.lacksReceipts(c)
	w.must(SetForm{CID: film, Receipts: w.proof(film)})
	w.lacksReceipts(c)
}
