package meta

import (
	"cmp"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Changing the ring. A ring assigns each partition of the content to several nodes, its owners.
// During a change there are two rings, cur and next, and partitions are moved one by one.
// Once enough of next's owners of a partition have reported that they hold its content, cur gets
// next's owners for that partition. So cur becomes a mixture of both rings. The rules for two rings
// still apply, partition by partition: writes need W owners in each ring (invariant I12), and reads
// try the owners in cur, then those in next. When no partition differs any more, next becomes cur.
//
// This must hold at every log index, for each partition p:
//
//	(*) at least W of the nodes that own p in cur hold each committed blob of p
//
// W is the write quorum for the number of those owners. Each step keeps (*):
//
//   - Commit. Apply counts the receipts against cur and next at the commit's own log
//     index, not as the rings were when the bytes were sent. So (*) holds for cur as it
//     is at that index. It also holds after a later move, because blobs committed
//     while next exists are held by W of next's owners, too.
//   - SetRing leaves cur unchanged. From then on each commit also needs W owners
//     in next.
//   - PartitionsSynced. Blobs committed after SetRing are held by W of next's
//     owners. For older blobs, let C be cur's owners, N next's owners, S the owners in
//     N that have reported p, and Q the owners in both C and N that have not. At least
//     W(C) of C hold each blob. All of S hold it, since each of them read the catalogue
//     at or after SetRing. At least W(C) - |C without Q| of Q hold it. So at least |S|
//     + max(0, W(C) - |C without Q|) of N hold it, and p is moved when that is
//     W(N) or more. R is the number of copies. If R stays the same, this takes exactly
//     the reports of all new owners. If R falls from 3 to 2, it takes those of both
//     remaining owners. New owners must report in any case, so that the partition has R
//     copies again and not only W.
//   - An upload during a move. Before the move its commit needs W
//     owners in cur and in next. Afterwards cur equals next in this partition,
//     and the commit needs no more than that. An upload that began before SetRing
//     and commits after it may lack receipts of new owners. Its commit is
//     refused. The node then asks the present owners for receipts, and owners
//     without the bytes fetch them from others first.
//   - AbortRing and HoldRing drop next. cur stays a mixture: partitions that were
//     moved stay so, and (*) was about cur all the time. The version of cur
//     rises above next's, so that no report about the dropped ring counts for a
//     later one.
//   - A node that lost its blobs, for example with its disk, gets a higher incarnation
//     number and counts as another node. It is not among the remaining owners, and its
//     earlier reports do not count.
//   - A node that leaves the address book stays an owner in cur until the
//     move. Its receipts no longer count. Its copies are lost as if its disk
//     had failed.
//
// For coded content, (*) says that the owner of each shard in cur holds it. [SetForm] needs receipts for the whole new
// form in both rings, like a commit. A shard has no other owner that could vouch for it, so p is moved only after
// every new owner of one of its shards has reported. If cur has no places for p's shards, no content of p can be coded.
// A next ring without places is accepted only while no content is coded, and no content can be coded while it exists.
// Deleted content is not moved, so its new reference needs [ShardReceipts] in both rings. Owners that gave none then
// count as having lost their shard.

// PartitionSet is a set of partitions. Partition p is bit p%8 of byte p/8, the
// lowest bit first. An empty set may have no bytes.
type PartitionSet []byte

const partitionSetBytes = storage.Partitions / 8

// NewPartitionSet returns an empty set that Add can fill.
func NewPartitionSet() PartitionSet { return make(PartitionSet, partitionSetBytes) }

// Add puts a partition into the set.
func (s PartitionSet) Add(p int) { s[p/8] |= 1 << (p % 8) }

// Has reports whether a partition is in the set.
func (s PartitionSet) Has(p int) bool { return p/8 < len(s) && s[p/8]&(1<<(p%8)) != 0 }

// Handover is the result of [PartitionsSynced].
type Handover struct {
	Flipped int  `cbor:"1,keyasint"` // partitions that this command moved
	Left    int  `cbor:"2,keyasint"` // partitions still to be moved
	Done    bool `cbor:"3,keyasint"` // the next ring has become the current one
}

// ringStatus is the stored status of changes to the placement ring. The current and next ring are stored separately.
type ringStatus struct {
	Since int64 `cbor:"1,keyasint"`           // running time when the current or the next ring last changed
	Mixed bool  `cbor:"2,keyasint,omitempty"` // the current ring has owners from more than one SetRing
	Held  bool  `cbor:"3,keyasint,omitempty"` // the operator allows no new ring
}

// fenceLagMillis spares the receipts of uploads in progress when one change of the ring closely follows another.
const fenceLagMillis = 5000

// receiptFence returns the time before which receipts expire if a ring is set at the running time `now`. Within an
// epoch it never falls. So a node that no ring assigns a blob to can erase a copy from before the present fence: the ring that
// makes it an owner again expires its receipts for that copy.
func (s ringStatus) receiptFence(now int64) int64 { return min(s.Since, now-fenceLagMillis) }

// partitionsRecord lists the partitions that a node has finished copying during a change of the placement ring.
type partitionsRecord struct {
	Version     uint64       `cbor:"1,keyasint"`
	Incarnation uint64       `cbor:"2,keyasint"`
	Partitions  PartitionSet `cbor:"3,keyasint"`
}

// recordRingChangeTime records the current time as the time of the last ring change. The callback `change`,
// if not nil, edits the other fields of the status.
func (t *tx) recordRingChangeTime(change func(*ringStatus)) {
	n := t.cache.ringStatus
	n.Since = t.now.Running
	if change != nil {
		change(&n)
	}
	table.Put(t, singletonKey(singleRingStatus), n)
}

// checkRing refuses a ring that is malformed.
func checkRing(r storage.Ring) {
	if err := r.Validate(); err != nil {
		table.AbortOnError(storage.E("", storage.KindInvalid, err))
	}
}

// SetRing proposes a ring, which assigns each partition of the content to several
// nodes. The leader computed it from the ring of version From (0: none). The first ring
// becomes current at once. A later one becomes the next ring, and nodes begin to copy
// content for it. Applying it returns nothing.
type SetRing struct {
	From uint64       `cbor:"1,keyasint"`
	Ring storage.Ring `cbor:"2,keyasint"`
}

// setRing stores a new placement ring that the leader has computed from the current one. Apply only validates the ring
// and never computes one, so two versions of the program cannot disagree about it (invariant I11).
func (t *tx) setRing(_ Header, c SetRing) none {
	var from uint64
	if t.cache.ring != nil {
		from = t.cache.ring.Version
	}
	refuseIf(c.From != from || t.cache.next != nil || c.Ring.Version != from+1, storage.KindConflict, errcode.RingChanged)
	refuseIf(t.cache.ringStatus.Held, storage.KindConflict, errcode.RingHeld)
	checkRing(c.Ring)
	t.requireShardPlaces(&c.Ring)
	for _, n := range c.Ring.Nodes {
		if known, ok := t.cache.nodes[n.ID]; !ok || known.Incarnation != n.Incarnation {
			refuse(storage.KindConflict, errcode.RingNamesStranger, nil)
		}
	}
	name := singleNextRing
	if t.cache.ring == nil {
		name = singleRing
	}
	if fence := t.cache.ringStatus.receiptFence(t.now.Running); t.level() >= Level8 && fence > t.cache.receiptsSince {
		table.Put(t, singletonKey(singleReceiptsSince), fence)
	}
	table.Put(t, singletonKey(name), c.Ring)
	t.recordRingChangeTime(nil)
	t.reloadCache()
	return none{}
}

// PartitionsSynced reports, during a change of the placement ring, that a node has finished copying some of the
// partitions that the new ring assigns to it. The node must hold all content of those partitions that was committed
// before the change began. A partition moves to its new owners once enough of them have reported it. When all
// partitions have moved, the new ring becomes current. Applying it returns a [Handover].
type PartitionsSynced struct {
	Node        storage.NodeID `cbor:"1,keyasint"`
	Incarnation uint64         `cbor:"2,keyasint"`
	Version     uint64         `cbor:"3,keyasint"`
	Partitions  PartitionSet   `cbor:"4,keyasint"` // empty: only check whether anything is left to move
}

// recordPartitionsSynced records which partitions a node has finished copying during a ring change. Each partition that
// enough of its new owners have copied is then assigned to them in the current ring.
func (t *tx) recordPartitionsSynced(_ Header, c PartitionsSynced) Handover {
	next := t.cache.next
	refuseIf(next == nil || next.Version != c.Version, storage.KindConflict, errcode.RingChanged)
	if n, ok := t.cache.nodes[c.Node]; !ok || n.Incarnation != c.Incarnation {
		refuse(storage.KindConflict, errcode.RingNamesStranger, nil)
	}
	refuseInvalidIf(len(c.Partitions) != 0 && len(c.Partitions) != partitionSetBytes, "partitions", "one bit for each partition")
	if len(c.Partitions) > 0 {
		t.addSyncedPartitions(c)
	}
	reports := syncedPartitionsByNode(t, next.Version)
	h := Handover{}
	flip := NewPartitionSet()
	for p := range storage.Partitions {
		switch {
		case t.cache.ring.SameOwners(next, p):
		case canMovePartition(t.cache.ring, next, p, reports):
			flip.Add(p)
			h.Flipped++
		default:
			h.Left++
		}
	}
	switch {
	case h.Left == 0:
		h.Done = true
		t.finishRingChange(next)
	case h.Flipped > 0:
		table.Put(t, singletonKey(singleRing), mergeRings(t.cache.ring, next, flip))
		t.recordRingChangeTime(func(n *ringStatus) { n.Mixed = true })
	default:
		return h
	}
	t.reloadCache()
	return h
}

// addSyncedPartitions adds c.Partitions to the stored set of partitions that a node has copied for the next placement
// ring.
func (t *tx) addSyncedPartitions(c PartitionsSynced) {
	at := key(tableSynced).str(string(c.Node))
	report, _ := table.Get[partitionsRecord](t, at)
	if report.Version != c.Version || report.Incarnation != c.Incarnation || len(report.Partitions) != partitionSetBytes {
		report = partitionsRecord{Version: c.Version, Incarnation: c.Incarnation, Partitions: NewPartitionSet()}
	}
	for i, b := range c.Partitions {
		report.Partitions[i] |= b
	}
	table.Put(t, at, report)
}

// syncedPartitionsByNode returns the partitions that each node has finished copying for the ring with this version.
func syncedPartitionsByNode(r table.Reader, version uint64) map[storage.NodeID]partitionsRecord {
	reports := map[storage.NodeID]partitionsRecord{}
	table.Scan(r, []byte{tableSynced}, func(k, v []byte) bool {
		rec := table.Decode[partitionsRecord](k, v)
		if rec.Version == version {
			reports[storage.NodeID(k[1:len(k)-1])] = rec // the conversion copies the key
		}
		return true
	})
	return reports
}

// canMovePartition reports whether partition p can move from its owners in the ring `cur` to those in `next`. Every new
// owner must have reported that it has copied p. In addition, each blob must be certain to be on a write quorum of the
// owners in `next`, no matter which owners in `cur` stored it. The proof is at the top of this file.
func canMovePartition(cur, next *storage.Ring, p int, reports map[storage.NodeID]partitionsRecord) bool {
	hasReported := func(o storage.RingNode) bool {
		rec, ok := reports[o.ID]
		return ok && rec.Incarnation == o.Incarnation && rec.Partitions.Has(p)
	}
	for _, o := range cur.NewShardOwners(next, p) {
		if !hasReported(o) {
			return false
		}
	}
	reported, silent := 0, 0
	for _, o := range next.PartitionOwners(p) {
		switch {
		case hasReported(o):
			reported++
		case cur.OwnsPartition(p, o.ID, o.Incarnation):
			silent++
		default:
			return false
		}
	}
	had, have := len(cur.Owners[p]), len(next.Owners[p])
	certain := reported + max(0, storage.QuorumFor(had)-(had-silent))
	return certain >= storage.QuorumFor(have)
}

// mergeRings returns a copy of the ring `cur` in which the partitions in the set `flip` have their owners
// from the ring `next`.
func mergeRings(cur, next *storage.Ring, flip PartitionSet) storage.Ring {
	out := storage.Ring{Version: cur.Version, R: cur.R, W: cur.W, Owners: make([][]uint16, storage.Partitions)}
	order := func(a, b storage.RingNode) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Incarnation, b.Incarnation))
	}
	out.Nodes = slices.Clone(next.Nodes)
	for _, n := range cur.Nodes {
		if i, there := slices.BinarySearchFunc(out.Nodes, n, order); !there {
			out.Nodes = slices.Insert(out.Nodes, i, n)
		}
	}
	if len(cur.Shards) > 0 || len(next.Shards) > 0 {
		out.Shards = make([][]uint16, storage.Partitions)
	}
	placesOf := func(owners []storage.RingNode) (places []uint16) {
		for _, o := range owners {
			at, _ := slices.BinarySearchFunc(out.Nodes, o, order) // always found, since o is in cur or next
			places = append(places, uint16(at))
		}
		return places
	}
	for p := range out.Owners {
		from := cur
		if flip.Has(p) {
			from = next
		}
		out.Owners[p] = placesOf(from.PartitionOwners(p))
		if out.Shards != nil {
			out.Shards[p] = placesOf(from.ShardOwners(p))
		}
	}
	return out
}

// finishRingChange completes a ring change by making `next` the current ring. All partitions must have been
// copied to their new owners.
func (t *tx) finishRingChange(next *storage.Ring) {
	t.dropNextRing()
	table.Put(t, singletonKey(singleRing), *next)
	t.recordRingChangeTime(func(n *ringStatus) { n.Mixed = false })
}

// dropNextRing removes the pending placement ring, and the nodes' reports of what they have copied for it.
func (t *tx) dropNextRing() {
	var gone [][]byte
	table.Scan(t, []byte{tableSynced}, func(k, _ []byte) bool {
		gone = append(gone, append([]byte(nil), k...))
		return true
	})
	for _, k := range append(gone, singletonKey(singleSynced), singletonKey(singleNextRing)) {
		t.Del(k)
	}
}

// AbortRing cancels a change of the placement ring by discarding the pending ring, which must have the given Version.
// Applying it returns nothing.
type AbortRing struct {
	Version uint64 `cbor:"1,keyasint"`
}

// abortRing cancels a ring change by discarding the next ring. The current ring gets a version above the discarded one.
// So that version is never reused, and a late progress report for it can't count for a later ring.
func (t *tx) abortRing(_ Header, c AbortRing) none {
	next := t.cache.next
	refuseIf(next == nil || next.Version != c.Version, storage.KindConflict, errcode.RingChanged)
	t.abortNextRing()
	t.recordRingChangeTime(nil)
	t.reloadCache()
	return none{}
}

func (t *tx) abortNextRing() {
	cur := *t.cache.ring
	cur.Version = t.cache.next.Version + 1
	t.dropNextRing()
	table.Put(t, singletonKey(singleRing), cur)
}

// HoldRing blocks changes of the placement ring and cancels any change in progress. The block lasts until the members
// change, or until the operator sends the command with Hold false. Applying it returns nothing.
type HoldRing struct {
	Hold bool `cbor:"1,keyasint"`
}

// holdRing blocks ring changes on the operator's request, or allows them again.
func (t *tx) holdRing(_ Header, c HoldRing) none {
	if c.Hold && t.cache.next != nil {
		t.abortNextRing()
	}
	if c.Hold == t.cache.ringStatus.Held && t.cache.next == nil {
		return none{}
	}
	t.recordRingChangeTime(func(n *ringStatus) { n.Held = c.Hold })
	t.reloadCache()
	return none{}
}

// releaseRing lifts the operator's block on ring changes. It is called when the members change,
// because the block was meant for the former set of members only.
func (t *tx) releaseRing() {
	if !t.cache.ringStatus.Held {
		return
	}
	n := t.cache.ringStatus
	n.Held = false
	table.Put(t, singletonKey(singleRingStatus), n)
}

// RingChange is the progress of a ring change.
type RingChange struct {
	Since int64 // date in Unix milliseconds when the ring last changed; 0: never
	Left  int   // partitions still to be moved; 0 without a change
	Mixed bool  // the current ring has owners from a change that is in progress, or was aborted half-way
	Held  bool  // the operator has stopped ring changes
}

// RingChange returns the progress of the present ring change.
func (f *FSM) RingChange() RingChange {
	s := f.state.Load()
	c := RingChange{Since: s.toWallClock(s.ringStatus.Since), Mixed: s.ringStatus.Mixed, Held: s.ringStatus.Held}
	for p := range storage.Partitions {
		if s.next != nil && !s.ring.SameOwners(s.next, p) {
			c.Left++
		}
	}
	return c
}

// RingChangedAt returns the running time when the current or the next ring last changed.
func (f *FSM) RingChangedAt() int64 { return f.state.Load().ringStatus.Since }

// UnsyncedPartitions returns the version of the next placement ring, and the partitions that a node must still copy and
// report for it. It omits partitions that the node has reported, or whose owners are the same in both rings.
// `incarnation` is the number that changes when the node's disk is replaced. If no ring change is in progress, the
// result is version 0 and no partitions.
func (f *FSM) UnsyncedPartitions(id storage.NodeID, incarnation uint64) (version uint64, partitions []int, err error) {
	s := f.state.Load()
	if s.next == nil {
		return 0, nil, nil
	}
	var reports map[storage.NodeID]partitionsRecord
	err = f.view("ToSync", func(r table.Reader) {
		reports = syncedPartitionsByNode(r, s.next.Version)
	})
	if err != nil {
		return 0, nil, err
	}
	own, self := reports[id], storage.RingNode{ID: id, Incarnation: incarnation}
	for p := range storage.Partitions {
		involved := s.next.OwnsPartition(p, id, incarnation) && !s.ring.SameOwners(s.next, p) ||
			slices.ContainsFunc(s.ring.NewShardOwners(s.next, p), self.IsSame)
		if involved && (own.Incarnation != incarnation || !own.Partitions.Has(p)) {
			partitions = append(partitions, p)
		}
	}
	return s.next.Version, partitions, nil
}
