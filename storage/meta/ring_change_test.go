package meta

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

func partitionSet(partitions ...int) PartitionSet {
	s := NewPartitionSet()
	for _, p := range partitions {
		s.Add(p)
	}
	return s
}

// allPartitions returns the set of all partitions.
func allPartitions() PartitionSet {
	s := NewPartitionSet()
	for p := range storage.Partitions {
		s.Add(p)
	}
	return s
}

func (w *world) synced(id storage.NodeID, version uint64, s PartitionSet) Handover {
	w.t.Helper()
	h, ok := w.must(PartitionsSynced{Node: id, Incarnation: 1, Version: version, Partitions: s}).(Handover)
	if !ok {
		w.t.Fatal("PartitionsSynced has another value")
	}
	return h
}

// ringOwnedBy returns a ring in which every partition has the same owners.
func ringOwnedBy(version uint64, nodes []storage.NodeID, owners ...storage.NodeID) storage.Ring {
	ring := testRing(version, len(owners), nodes...)
	for p := range ring.Owners {
		ring.Owners[p] = nil
		for _, id := range owners {
			ring.Owners[p] = append(ring.Owners[p], uint16(slices.Index(nodes, id)))
		}
	}
	return ring
}

// TestMoveByPartition checks that a partition is moved as soon as its
// new owner reports it, and that the others stay. Earlier reports keep counting.
// The last partition makes next the current ring.
func TestMoveByPartition(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(PutNode{Node: testNode("n4", 1)})
	next := ringOwnedBy(2, []storage.NodeID{"n1", "n2", "n3", "n4"}, "n1", "n2", "n4")
	w.now += minute
	w.must(SetRing{From: 1, Ring: next})
	equal(t, "change", w.f.RingChange(), RingChange{Since: w.now, Left: storage.Partitions})
	none := Header{}
	w.refused(none, PartitionsSynced{Node: "n4", Incarnation: 1, Version: 1}, storage.KindConflict, "ring_changed")
	w.refused(none, PartitionsSynced{Node: "n4", Incarnation: 2, Version: 2}, storage.KindConflict, "ring_names_stranger")
	w.refused(none, PartitionsSynced{Node: "n9", Incarnation: 1, Version: 2}, storage.KindConflict, "ring_names_stranger")
	w.refused(none, PartitionsSynced{Node: "n4", Incarnation: 1, Version: 2, Partitions: PartitionSet{1}}, storage.KindInvalid, "invalid_parameter")
	equal(t, "words of who owns it already", w.synced("n1", 2, allPartitions()), Handover{Left: storage.Partitions})
	w.now += minute
	equal(t, "words of the new owner", w.synced("n4", 2, partitionSet(5, 700)), Handover{Flipped: 2, Left: storage.Partitions - 2})
	equal(t, "change", w.f.RingChange(), RingChange{Since: w.now, Left: storage.Partitions - 2, Mixed: true})
	cur, pending := w.f.Ring()
	if pending == nil || cur.Version != 1 {
		t.Fatal("the ring flips with two partitions")
	}
	for p := range storage.Partitions {
		if got := cur.SameOwners(pending, p); got != (p == 5 || p == 700) {
			t.Fatalf("partition %d moved: %t", p, got)
		}
	}
	equal(t, "said again", w.synced("n4", 2, partitionSet(5)), Handover{Left: storage.Partitions - 2})
	version, left, err := w.f.UnsyncedPartitions("n4", 1)
	if err != nil || version != 2 || len(left) != storage.Partitions-2 || slices.Contains(left, 5) {
		t.Fatalf("n4 still has to say %d partitions of ring %d: %v", len(left), version, err)
	}
	if _, all, err := w.f.UnsyncedPartitions("n4", 2); err != nil || len(all) != 0 {
		t.Errorf("a blank n4 still has to say %d partitions: the ring does not name it", len(all))
	}
	if err := restore(w.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	equal(t, "the rest", w.synced("n4", 2, allPartitions()), Handover{Flipped: storage.Partitions - 2, Done: true})
	cur, pending = w.f.Ring()
	equal(t, "current ring", *cur, next)
	if pending != nil {
		t.Error("a next ring is left")
	}
	equal(t, "change", w.f.RingChange(), RingChange{Since: w.now})
	for k := range w.content() {
		if k[0] == tableSynced {
			t.Errorf("what was said is left: %q", k)
		}
	}
}

// TestMoveToFewer checks a change from three copies to two. Both remaining
// owners must report, because a blob may be only on the leaving one and on one of
// them.
func TestMoveToFewer(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(SetRing{From: 1, Ring: ringOwnedBy(2, []storage.NodeID{"n1", "n2", "n3"}, "n1", "n2")})
	equal(t, "one word", w.synced("n1", 2, allPartitions()), Handover{Left: storage.Partitions})
	equal(t, "both", w.synced("n2", 2, allPartitions()), Handover{Flipped: storage.Partitions, Done: true})
}

// TestNothingToMove checks that a ring which moves nothing becomes current with
// the first report of any node.
func TestNothingToMove(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	next := testRing(2, 3, "n1", "n2", "n3")
	next.Nodes[0].Capacity = 7
	w.must(SetRing{From: 1, Ring: next})
	equal(t, "no word", w.synced("n3", 2, nil), Handover{Done: true})
	cur, _ := w.f.Ring()
	equal(t, "current ring", *cur, next)
}

// TestBlankNodeIsAnother checks that a node which lost its blobs counts as a new
// owner, and that its earlier reports do not count.
func TestBlankNodeIsAnother(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(PutNode{Node: testNode("n4", 1)})
	w.must(SetRing{From: 1, Ring: ringOwnedBy(2, []storage.NodeID{"n1", "n2", "n3", "n4"}, "n1", "n2", "n4")})
	w.synced("n4", 2, partitionSet(3))
	w.must(PutNode{Node: testNode("n4", 2)})
	w.refused(Header{}, PartitionsSynced{Node: "n4", Incarnation: 1, Version: 2, Partitions: allPartitions()}, storage.KindConflict, "ring_names_stranger")
	w.must(AbortRing{Version: 2})
	next := ringOwnedBy(4, []storage.NodeID{"n1", "n2", "n3", "n4"}, "n1", "n2", "n4")
	next.Nodes[3].Incarnation = 2
	w.must(SetRing{From: 3, Ring: next})
	cur, _ := w.f.Ring()
	if cur.SameOwners(&next, 3) {
		t.Error("a blank node counts as the owner that it was")
	}
	if v, left, err := w.f.UnsyncedPartitions("n4", 2); err != nil || v != 4 || len(left) != storage.Partitions {
		t.Errorf("the blank node has to say %d partitions of ring %d: %v", len(left), v, err)
	}
	w.must(PartitionsSynced{Node: "n4", Incarnation: 2, Version: 4, Partitions: partitionSet(100)})
	cur, _ = w.f.Ring()
	seen := 0
	for _, n := range cur.Nodes {
		if n.ID == "n4" {
			seen++
		}
	}
	if seen != 2 || !cur.OwnsPartition(3, "n4", 1) || !cur.OwnsPartition(100, "n4", 2) {
		t.Errorf("the mixed ring names n4 %d times", seen)
	}
}

// TestHold checks that holding the ring drops the change, keeps partitions that
// were moved, and lasts until the operator ends it or the members change.
func TestHold(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(PutNode{Node: testNode("n4", 1)})
	nodes := []storage.NodeID{"n1", "n2", "n3", "n4"}
	w.must(SetRing{From: 1, Ring: ringOwnedBy(2, nodes, "n1", "n2", "n4")})
	w.synced("n4", 2, partitionSet(3))
	w.must(HoldRing{Hold: true})
	equal(t, "change", w.f.RingChange(), RingChange{Since: w.now, Mixed: true, Held: true})
	cur, next := w.f.Ring()
	if next != nil || cur.Version != 3 || !cur.OwnsPartition(3, "n4", 1) || cur.OwnsPartition(4, "n4", 1) {
		t.Error("the hold does not leave the ring as far as it was")
	}
	again := SetRing{From: 3, Ring: ringOwnedBy(4, nodes, "n1", "n2", "n4")}
	w.refused(Header{}, again, storage.KindConflict, "ring_held")
	w.must(PutNode{Node: testNode("n1", 1)}) // the same record changes nothing
	w.refused(Header{}, again, storage.KindConflict, "ring_held")
	w.must(DrainNode{ID: "n3", Drain: true})
	w.must(again)
	w.must(HoldRing{Hold: true})
	w.must(HoldRing{})
	w.must(SetRing{From: 5, Ring: ringOwnedBy(6, nodes, "n1", "n2", "n4")})
}

func TestRingIsSoundWhileItsReplicasChange(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(PutNode{Node: testNode("n4", 1)})
	w.must(SetRing{From: 1, Ring: ringOwnedBy(2, []storage.NodeID{"n1", "n2", "n3", "n4"}, "n1", "n4")})
	w.synced("n4", 2, partitionSet(5))
	w.synced("n1", 2, partitionSet(5))

	current, _ := w.f.Ring()
	equal(t, "owners", []int{len(current.Owners[4]), len(current.Owners[5])}, []int{3, 2})
	w.sound(t)
}

// TestDrainAndReplace checks that drains and replacements are part of the state,
// so they survive any leader.
func TestDrainAndReplace(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	none := Header{}
	w.refused(none, DrainNode{ID: "n9", Drain: true}, storage.KindNotFound, "not_found")
	w.must(DrainNode{ID: "n2", Drain: true})
	since := w.now
	w.now += minute
	w.must(DrainNode{ID: "n2", Drain: true, Force: true})
	w.must(DrainNode{ID: "n3", Drain: true})
	equal(t, "leaving", w.f.DrainingNodes(), map[storage.NodeID]Drain{"n2": {Since: since, Force: true}, "n3": {Since: w.now}})
	w.refused(none, DrainNode{ID: "n1", Drain: true}, storage.KindConflict, "last_node")
	w.must(DrainNode{ID: "n3"})
	w.must(DrainNode{ID: "n3"}) // again, which changes nothing
	w.must(RemoveNode{ID: "n2"})
	equal(t, "leaving", w.f.DrainingNodes(), map[storage.NodeID]Drain{})
	replacement := testNode("n4", 1)
	replacement.Name = "node n3"
	w.must(PutNode{Node: replacement})
	w.refused(none, ReplaceNode{Old: "n9", New: "n4"}, storage.KindNotFound, "not_found")
	w.refused(none, ReplaceNode{Old: "n1", New: "n4"}, storage.KindConflict, "other_name")
	w.refused(none, ReplaceNode{Old: "n4", New: "n4"}, storage.KindConflict, "other_name")
	w.refused(none, ReplaceNode{Old: "n3", New: "n4", Cancel: true}, storage.KindNotFound, "not_found")
	w.must(ReplaceNode{Old: "n3", New: "n4"})
	equal(t, "replaced", w.f.Replacements(), map[storage.NodeID]storage.NodeID{"n3": "n4"})
	w.must(ReplaceNode{Old: "n3", New: "n4", Cancel: true})
	equal(t, "replaced", w.f.Replacements(), map[storage.NodeID]storage.NodeID{})
	w.must(ReplaceNode{Old: "n3", New: "n4"})
	w.must(RemoveNode{ID: "n3"})
	equal(t, "replaced", w.f.Replacements(), map[storage.NodeID]storage.NodeID{})
	if gone, err := w.f.WasRemoved("n3"); err != nil || !gone {
		t.Errorf("removed: %t, %v", gone, err)
	}
	if gone, err := w.f.WasRemoved("n4"); err != nil || gone {
		t.Errorf("removed: %t, %v", gone, err)
	}
}

// ringModel is a cluster whose nodes follow the protocol: they keep what they are
// sent, and report a partition once they hold it. The state machine must then
// keep W holders of each committed blob among its present owners.
type ringModel struct {
	*world
	rt        *rapid.T
	nodes     []storage.NodeID
	holds     map[storage.NodeID]map[storage.CID]bool
	committed map[storage.CID]bool
	sent      map[storage.CID][]storage.NodeID // uploads before their commit -> nodes that gave receipts
	seeds     byte
}

// TestModelOfMoves checks I12: each committed blob always has W holders among
// its owners in the current ring, and each shard its one owner. That must hold for any order of uploads, changes of form, rings,
// reports, aborts and holds, and for any change of R.
func TestModelOfMoves(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		f, err := Open(testDir, testOptions(vfs.NewMem()))
		if err != nil {
			rt.Fatal(err)
		}
		defer func() { _ = f.Close() }()
		m := &ringModel{
			world: &world{t: rt, f: f, now: testStart}, rt: rt, nodes: []storage.NodeID{"n1", "n2", "n3", "n4"},
			holds: map[storage.NodeID]map[storage.CID]bool{}, committed: map[storage.CID]bool{}, sent: map[storage.CID][]storage.NodeID{},
		}
		for _, id := range m.nodes {
			m.must(PutNode{Node: testNode(id, 1)})
			m.holds[id] = map[storage.CID]bool{}
		}
		m.must(CreateAccount{ID: "ann", Email: "ann@example.org", Name: "Ann", BalanceCents: 1 << 40, EntryID: "opening-ann"})
		m.must(m.raise(Level5))
		m.must(SetRing{Ring: m.drawRing(1)})
		// rapid makes too few steps by itself: a ring, reports, uploads between them
		// and the last report must come together.
		for range 4 {
			rt.Repeat(map[string]func(*rapid.T){
				"send":   m.send,
				"commit": m.commit,
				"upload": func(rt *rapid.T) { m.send(rt); m.commit(rt) },
				"code":   m.code,
				"ring":   m.ring,
				"say":    m.report,
				"more":   m.report,
				"repair": m.repair,
				"drop":   m.drop,
				"":       func(*rapid.T) { m.check() },
			})
		}
	})
}

// drawRing returns a ring whose partitions alternate between two random sets of
// owners.
func (m *ringModel) drawRing(version uint64) storage.Ring {
	r := rapid.IntRange(1, 3).Draw(m.rt, "R")
	ring := testRing(version, r, m.nodes...)
	var sets [][]uint16
	for i := range 2 {
		sets = append(sets, rapid.Permutation([]uint16{0, 1, 2, 3}).Draw(m.rt, fmt.Sprint("owners ", i))[:r])
	}
	for p := range ring.Owners {
		ring.Owners[p] = sets[p%len(sets)]
	}
	if rapid.IntRange(0, 5).Draw(m.rt, "has shards") > 0 {
		ring = withShards(ring, rapid.Permutation([]uint16{0, 0, 0, 1, 1, 2, 2, 3, 3}).Draw(m.rt, "shards")[:storage.ShardCount]...)
	}
	return ring
}

// send is the first half of an upload: some owners in the present rings store the
// bytes, not necessarily enough of them.
func (m *ringModel) send(rt *rapid.T) {
	m.seeds++
	cid := sized(storage.CodedMin, m.seeds%8) // so that coded content is uploaded again
	cur, next := m.f.Ring()
	for _, ring := range []*storage.Ring{cur, next} {
		if ring == nil {
			continue
		}
		for _, o := range ring.OwnersOf(cid) {
			if rapid.IntRange(0, 3).Draw(rt, "takes") > 0 && !slices.Contains(m.sent[cid], o.ID) {
				m.sent[cid] = append(m.sent[cid], o.ID)
				m.holds[o.ID][cid] = true
			}
		}
	}
}

// commit is the second half of an upload. The rings may have changed since send.
func (m *ringModel) commit(rt *rapid.T) {
	if len(m.sent) == 0 {
		rt.Skip()
	}
	cid := rapid.SampledFrom(slices.SortedFunc(maps.Keys(m.sent), storage.CID.Compare)).Draw(rt, "cid")
	c := m.upload("ann", cid, 30)
	c.Receipts = m.receipts(cid, m.sent[cid]...)
	delete(m.sent, cid)
	if r := m.do(Header{}, c); r.Err == nil {
		m.committed[cid] = true
	} else if r.Err.Code != "not_enough_replicas" {
		rt.Fatalf("upload: %v", r.Err)
	}
}

// code stores the shards of committed content on nearly all of their owners, and proposes them as its form.
func (m *ringModel) code(rt *rapid.T) {
	if len(m.committed) == 0 {
		rt.Skip()
	}
	cid := rapid.SampledFrom(slices.SortedFunc(maps.Keys(m.committed), storage.CID.Compare)).Draw(rt, "cid")
	c := m.coding(cid, rapid.SampledFrom([]storage.Scheme{storage.Scheme33, storage.Scheme42}).Draw(rt, "scheme"))
	if skip := rapid.IntRange(0, 3*len(c.Receipts)).Draw(rt, "fails"); skip < len(c.Receipts) {
		c.Receipts = slices.Delete(c.Receipts, skip, skip+1)
	}
	for _, r := range c.Receipts {
		m.holds[r.Node][r.CID] = true
	}
	if r := m.do(Header{}, c); r.Err != nil && r.Err.Code != "not_enough_replicas" && r.Err.Code != "ring_changed" {
		rt.Fatalf("coding: %v", r.Err)
	}
}

// blobs returns the blobs that nodes must store.
func (m *ringModel) blobs() []storage.CID {
	all, err := m.f.StoredBlobs(nil, 1000, m.f.Now())
	if err != nil || len(all) < len(m.committed) {
		m.rt.Fatalf("%d blobs for %d contents: %v", len(all), len(m.committed), err)
	}
	return all
}

func (m *ringModel) ring(*rapid.T) {
	cur, next := m.f.Ring()
	ring := m.drawRing(cur.Version + 1)
	r := m.do(Header{}, SetRing{From: cur.Version, Ring: ring})
	orphans := ring.Shards == nil && slices.ContainsFunc(m.blobs(), storage.CID.IsShard)
	if held := m.f.RingChange().Held; (r.Err != nil) != (next != nil || held || orphans) {
		m.rt.Fatalf("ring: %v with next %v, held %t", r.Err, next != nil, held)
	}
}

// report lets a node read the catalogue, fetch what it lacks of some partitions,
// and report them.
func (m *ringModel) report(rt *rapid.T) {
	id := rapid.SampledFrom(m.nodes).Draw(rt, "node")
	version, left, err := m.f.UnsyncedPartitions(id, 1)
	if err != nil {
		rt.Fatal(err)
	}
	if version == 0 {
		rt.Skip()
	}
	part := rapid.IntRange(0, 2).Draw(rt, "part") // even ones, odd ones, or all
	s := NewPartitionSet()
	for _, p := range left {
		if part == 2 || p%2 == part {
			s.Add(p)
		}
	}
	_, next := m.f.Ring()
	for _, cid := range m.blobs() {
		if s.Has(cid.Partition()) && next.Owns(id, cid) {
			m.holds[id][cid] = true
		}
	}
	m.synced(id, version, s)
}

// repair lets a present owner fetch what it lacks, like a repair pass.
func (m *ringModel) repair(rt *rapid.T) {
	id := rapid.SampledFrom(m.nodes).Draw(rt, "node")
	cur, _ := m.f.Ring()
	for _, cid := range m.blobs() {
		if cur.Owns(id, cid) {
			m.holds[id][cid] = true
		}
	}
}

func (m *ringModel) drop(rt *rapid.T) {
	_, next := m.f.Ring()
	switch {
	case rapid.IntRange(0, 2).Draw(rt, "what") > 0: // most changes continue
	case rapid.Bool().Draw(rt, "hold"):
		m.must(HoldRing{Hold: rapid.Bool().Draw(rt, "held")})
	case next != nil:
		m.must(AbortRing{Version: next.Version})
	}
	if _, next := m.f.Ring(); next == nil && rapid.Bool().Draw(rt, "erase") {
		m.erase()
	}
}

// erase removes replaced blobs, and copies on nodes that do not own them, as deletion may while no
// ring change is under way. It keeps those with a fresh receipt.
func (m *ringModel) erase() {
	cur, _ := m.f.Ring()
	needed := m.blobs()
	for id, held := range m.holds {
		for cid := range held {
			if !slices.Contains(m.sent[cid], id) && (!slices.Contains(needed, cid) || !cur.Owns(id, cid)) {
				delete(held, cid)
			}
		}
	}
}

func (m *ringModel) check() {
	cur, _ := m.f.Ring()
	for _, cid := range m.blobs() {
		holders := 0
		for _, o := range cur.OwnersOf(cid) {
			if m.holds[o.ID][cid] {
				holders++
			}
		}
		if w := cur.WriteQuorum(cid); holders < w {
			m.rt.Fatalf("I12: %s has %d holders among the owners of its partition, W is %d", cid, holders, w)
		}
	}
}
