package meta

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
)

var codable = sized(storage.CodedMin, 1)

func shardHashes(seed byte) []byte {
	return bytes.Repeat([]byte{seed}, storage.ShardCount*storage.ShardHashBytes)
}

// withShards gives all partitions of a ring the same places for their shards.
func withShards(r storage.Ring, places ...uint16) storage.Ring {
	r.Shards = slices.Repeat([][]uint16{places}, storage.Partitions)
	return r
}

// newCodingCluster returns a cluster in which n1, n2 and n3 own two shards each, and ann has uploaded `codable`.
func newCodingCluster(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level5))
	w.must(SetRing{From: 1, Ring: withShards(testRing(2, 3, "n1", "n2", "n3"), 0, 0, 1, 1, 2, 2)})
	equal(t, "adding places moves nothing", w.synced("n1", 2, nil).Done, true)
	w.mustUpload(w.upload("ann", codable, 30))
	return w
}

// coding returns the command that codes content, with receipts from the owners in both rings.
func (w *world) coding(cid storage.CID, s storage.Scheme) SetForm {
	c := SetForm{CID: cid, Scheme: s, Hashes: shardHashes(byte(s))}
	cur, next := w.f.Ring()
	for _, name := range (shardRecord{Scheme: s, Hashes: c.Hashes}).names(cid) {
		for _, ring := range []*storage.Ring{cur, next} {
			if ring != nil && len(ring.OwnersOf(name)) > 0 {
				c.Receipts = append(c.Receipts, w.receipts(name, ring.OwnersOf(name)[0].ID)...)
			}
		}
	}
	return c
}

func (w *world) form(name storage.CID) storage.Form {
	w.t.Helper()
	form, err := w.f.Form(name)
	if err != nil {
		w.t.Fatal(err)
	}
	return form
}

func (w *world) standingOn(id storage.NodeID, name storage.CID) storage.Standing {
	w.t.Helper()
	all, err := w.f.Standings(id, []storage.CID{name})
	if err != nil {
		w.t.Fatal(err)
	}
	return all[0]
}

// mustCount checks the count of coded content, and the whole state.
func (w *world) mustCount(want CodedContent) {
	w.t.Helper()
	got, err := w.f.CodedContent()
	if err == nil {
		err = w.f.Check(context.Background(), func(problem string) { w.t.Errorf("%s", problem) })
	}
	if err != nil || got != want {
		w.t.Errorf("coded content is %+v, want %+v: %v", got, want, err)
	}
}

// passGrace lets the given number of grace periods pass.
func (w *world) passGrace(n int64) {
	w.now += n * w.f.Settings().deletionGraceMillis()
	w.must(Tick{})
}

var oneCodable = CodedTally{Contents: 1, Bytes: storage.CodedMin}

func TestFormChangesInEveryDirection(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	w.must(w.coding(codable, storage.Scheme42))
	w.mustCount(CodedContent{With42: oneCodable})
	first := w.form(codable).Shards
	equal(t, "the form by a shard's name", w.form(first[5]), storage.Form{Content: codable, Scheme: storage.Scheme42, Shards: first})

	w.must(w.coding(codable, storage.Scheme33))
	w.mustCount(CodedContent{With33: oneCodable})
	second := w.form(codable).Shards
	equal(t, "replaced", []bool{w.standingOn("n1", first[0]).Replaced, w.standingOn("n1", second[0]).Replaced, w.standingOn("n1", codable).Replaced}, []bool{true, false, true})

	w.must(Extend{Account: "ann", CID: codable, Days: 30, EntryID: "more"})
	equal(t, "after a command without receipts", w.form(codable).Scheme, storage.Scheme33)

	w.must(SetForm{CID: codable, Receipts: w.receipts(codable, "n1", "n3")})
	w.mustCount(CodedContent{})
	equal(t, "decoded", w.form(codable), storage.Form{Content: codable, Shards: second})

	w.must(w.coding(codable, storage.Scheme42))
	w.mustUpload(w.upload("", codable, 30))
	w.mustCount(CodedContent{})
	equal(t, "after an upload", w.form(codable).Blobs(), []storage.CID{codable})
}

func TestSetFormRefusals(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	with := func(change func(*SetForm)) SetForm {
		c := w.coding(codable, storage.Scheme42)
		change(&c)
		return c
	}
	for name, c := range map[string]SetForm{
		"five receipts":      with(func(c *SetForm) { c.Receipts = c.Receipts[:5] }),
		"not the owner":      with(func(c *SetForm) { c.Receipts[0].Node = "n2" }),
		"an old receipt":     with(func(c *SetForm) { c.Receipts[3].Time -= receiptMaxAge + 1000 }),
		"other shards":       with(func(c *SetForm) { c.Hashes[95]++ }),
		"replicas' receipts": with(func(c *SetForm) { c.Receipts = w.receipts(codable, "n1", "n2", "n3") }),
		"one replica":        {CID: codable, Receipts: w.receipts(codable, "n1")},
	} {
		t.Log(name)
		w.refused(Header{}, c, storage.KindUnavailable, "not_enough_replicas")
	}
	for _, c := range []SetForm{
		with(func(c *SetForm) { c.Scheme = 5 }), with(func(c *SetForm) { c.Scheme = 0 }), with(func(c *SetForm) { c.Hashes = c.Hashes[1:] }),
		with(func(c *SetForm) { c.CID = c.Receipts[0].CID }), w.coding(sized(storage.CodedMin-1, 1), storage.Scheme42),
	} {
		w.refused(Header{}, c, storage.KindInvalid, "invalid_parameter")
	}
	w.refused(Header{}, w.coding(sized(storage.CodedMin, 2), storage.Scheme42), storage.KindNotFound, "not_found")

	before := w.coding(codable, storage.Scheme33)
	w.must(SetRing{From: 2, Ring: withShards(testRing(3, 3, "n1", "n2", "n3"), 0, 0, 1, 1, 1, 0)})
	w.refused(Header{}, before, storage.KindUnavailable, "not_enough_replicas")
	w.refused(Header{}, w.coding(codable, storage.Scheme42), storage.KindConflict, "ring_changed") // three on a node
	w.must(w.coding(codable, storage.Scheme33))
}

func TestRingKeepsPlacesWhileContentIsCoded(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	coding, without := w.coding(codable, storage.Scheme42), testRing(3, 3, "n1", "n2", "n3")
	w.must(coding)
	w.refused(Header{}, SetRing{From: 2, Ring: without}, storage.KindConflict, "ring_lacks_shards")
	w.refused(Header{}, NewEpoch{Node: testNode("n1", 1), Ring: testRing(3, 1, "n1")}, storage.KindConflict, "ring_lacks_shards")
	w.mustUpload(w.upload("ann", codable, 30))
	w.must(SetRing{From: 2, Ring: without})
	w.refused(Header{}, coding, storage.KindUnavailable, "not_enough_replicas")
}

func TestHandOverWaitsForEveryNewOwnerOfAShard(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	fourth := testNode("n4", 1)
	fourth.Level = Level5
	w.must(PutNode{Node: fourth})
	next := withShards(testRing(3, 3, "n1", "n2", "n3"), 0, 3, 1, 1, 2, 0) // the replicas stay
	next.Nodes = append(next.Nodes, storage.RingNode{ID: "n4", Incarnation: 1, Capacity: 1})
	w.must(SetRing{From: 2, Ring: next})
	_, todo, _ := w.f.UnsyncedPartitions("n4", 1)
	equal(t, "partitions of a node that gets only shards", len(todo), storage.Partitions)
	for _, id := range []storage.NodeID{"n2", "n3"} {
		equal(t, "the old owners", w.synced(id, 3, allPartitions()).Flipped, 0)
	}
	equal(t, "one of two new owners", w.synced("n4", 3, allPartitions()).Flipped, 0)
	equal(t, "both", w.synced("n1", 3, partitionSet(7)).Flipped, 1)
	w.must(AbortRing{Version: 3})
	cur, _ := w.f.Ring()
	equal(t, "places after an abort", [][]uint16{cur.Shards[6], cur.Shards[7]}, [][]uint16{{0, 0, 1, 1, 2, 2}, {0, 3, 1, 1, 2, 0}})
}

// TestRestoreMakesReplicasTheForm covers the node that has just been filled from a backup, and has no shard.
func TestRestoreMakesReplicasTheForm(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	w.must(w.coding(codable, storage.Scheme42))
	shards := w.form(codable).Shards
	w.must(NewEpoch{Node: testNode("n9", 1), Ring: testRing(3, 1, "n9"), Former: "cluster"})
	w.passGrace(3)
	w.mustCount(CodedContent{})
	equal(t, "form", w.form(codable), storage.Form{Content: codable, Shards: shards})
	equal(t, "the replica's fate", w.standingOn("n9", codable).Fate(storage.BlobInfo{}), storage.FateKeep)
	listed, _ := w.f.StoredBlobs(nil, 10, w.f.Now())
	equal(t, "what repair keeps", listed, []storage.CID{codable})
}

func TestRecoveryKeepsShards(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	w.must(w.coding(codable, storage.Scheme42))
	w.must(NewEpoch{Node: testNode("n2", 1), Ring: withShards(testRing(3, 1, "n2"), 0, 0, 0, 0, 0, 0)})
	w.passGrace(3)
	w.mustCount(CodedContent{With42: oneCodable})
	for _, shard := range w.form(codable).Shards {
		equal(t, "owned", w.standingOn("n2", shard).Owned, true)
	}
}

func TestShardsShareTheFateOfTheirContent(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	w.must(w.coding(codable, storage.Scheme42))
	shard, held := w.form(codable).Shards[2], storage.BlobInfo{Generation: w.f.AppliedIndex(), Time: w.f.Now()}

	// A takedown of a mistyped CID leaves records that sort just before and after the real one, and are condemned.
	var typos []storage.CID
	for _, last := range []byte{0, 2} {
		b, _ := codable.AppendBinary(nil)
		b[len(b)-1] = last
		typos = append(typos, cidFromKey(b))
		w.must(BlockContent{CID: cidFromKey(b), Block: true, Reason: "typo"})
	}
	w.passGrace(1)
	equal(t, "typos", w.must(Condemn{CIDs: typos}), CondemnResult{Condemned: 2})
	equal(t, "on its owner", w.standingOn("n2", shard).Fate(held), storage.FateKeep)
	equal(t, "on another node", w.standingOn("n1", shard).Fate(held), storage.FateMoved)
	equal(t, "witnesses", len(w.standingOn("n1", shard).Witnesses), storage.ShardCount)

	w.must(DeleteReference{Account: "ann", CID: codable})
	w.mustCount(CodedContent{})
	equal(t, "in the grace period", w.standingOn("n2", shard).Fate(held), storage.FateKeep)
	w.passGrace(1)
	w.must(Condemn{CIDs: []storage.CID{codable}})
	equal(t, "condemned", w.standingOn("n2", shard).Fate(held), storage.FateCondemned)
	equal(t, "form", w.form(codable), storage.Form{Content: codable})
}

// TestReplacedReplicaGoesLast checks each condition under which coded content keeps a replica (invariant I13).
func TestReplacedReplicaGoesLast(t *testing.T) {
	t.Parallel()
	set := func(value CodingSetting) SetSettings { return SetSettings{Patch: SettingsPatch{ErasureCoding: &value}} }
	for name, c := range map[string]struct {
		change func(w *world, held *storage.BlobInfo)
		want   storage.Fate
	}{
		"all conditions hold":    {func(*world, *storage.BlobInfo) {}, storage.FateMoved},
		"it has a fresh receipt": {func(w *world, held *storage.BlobInfo) { held.Time = w.f.Now() }, storage.FateKeep},
		"the form is new":        {func(w *world, _ *storage.BlobInfo) { w.must(w.coding(codable, storage.Scheme42)) }, storage.FateKeep},
		"coding was turned off":  {func(w *world, _ *storage.BlobInfo) { w.must(set("off")) }, storage.FateKeep},
		"another scheme is set":  {func(w *world, _ *storage.BlobInfo) { w.must(set("3+3")) }, storage.FateMoved},
		"the ring is changing": {func(w *world, _ *storage.BlobInfo) {
			w.must(SetRing{From: 2, Ring: withShards(testRing(3, 3, "n1", "n2", "n3"), 1, 1, 0, 0, 2, 2)})
			w.passGrace(2)
		}, storage.FateKeep},
		"a node has three shards": {func(w *world, _ *storage.BlobInfo) {
			w.must(SetRing{From: 2, Ring: withShards(testRing(3, 3, "n1", "n2", "n3"), 0, 0, 1, 1, 2, 0)})
			w.must(set("3+3"))
			equal(w.t, "moved", w.synced("n1", 3, allPartitions()).Done, true)
			w.passGrace(2)
		}, storage.FateKeep},
	} {
		w := newCodingCluster(t)
		held := storage.BlobInfo{Generation: w.f.AppliedIndex(), Time: w.f.Now()}
		w.must(set("4+2"))
		w.must(w.coding(codable, storage.Scheme42))
		w.passGrace(1)
		c.change(w, &held)
		st := w.standingOn("n1", codable)
		equal(t, name, st.Fate(held), c.want)
		equal(t, name+": witnesses", len(st.Witnesses), storage.ShardCount)
	}
}

func TestStoredBlobsArePagedInOrder(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	want := []storage.CID{codable}
	for i, size := range []int64{3, 100, storage.CodedMin, storage.CodedMin, storage.CodedMin + 1, 1 << 24} {
		cid := sized(size, byte(10-i))
		w.mustUpload(w.upload("ann", cid, 30))
		if i > 2 {
			w.must(w.coding(cid, storage.Scheme33+storage.Scheme(i%2)))
		}
		if !cid.Inline() {
			want = append(want, w.form(cid).Blobs()...)
		}
	}
	slices.SortFunc(want, storage.CID.Compare)
	for limit := 1; limit < 9; limit++ {
		var got []storage.CID
		for after := (*storage.CID)(nil); ; after = &got[len(got)-1] {
			page, err := w.f.StoredBlobs(after, limit, w.f.Now())
			if got = append(got, page...); err != nil || len(page) < limit {
				break
			}
		}
		equal(t, "blobs", got, want)
	}
	forms, _ := w.f.CodableContent(&codable, 3, w.f.Now())
	equal(t, "codable", []int64{forms[0].Content.Size(), forms[2].Content.Size(), int64(len(forms))}, []int64{storage.CodedMin, storage.CodedMin + 1, 3})
}

func TestCodingAddsLittleMetadata(t *testing.T) {
	t.Parallel()
	w := newCodingCluster(t)
	size := func() (n int) {
		_ = w.f.view("size", func(r table.Reader) {
			v, _ := table.Value(r, key(tableBlobs).cid(codable))
			n = len(v)
		})
		return n
	}
	before := size()
	w.must(w.coding(codable, storage.Scheme42))
	t.Logf("coding adds %d bytes of metadata", size()-before)
	if added := size() - before; added < 96 || added > 150 {
		t.Errorf("coding adds %d bytes to the record", added)
	}
}
