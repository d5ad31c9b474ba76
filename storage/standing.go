package storage

// Standing has the facts from the metadata that decide whether a node may erase its copy of a CID.
// Nothing else plays a part in the decision. The facts are read while the CID is locked in the
// store. The time and the placement rings must be read before the content's record. Otherwise the
// record could be older than they are, and a copy that is needed again could be erased.
type Standing struct {
	Now   int64 // the cluster's running time (see package clock) in Unix milliseconds
	Grace int64 // milliseconds of running time that a former owner keeps a copy after last confirming it

	// Unclaimed is how long an unreferenced copy is kept after it was last received or confirmed,
	// in milliseconds of running time. A node's receipt for a copy expires sooner than that. So the
	// copy still exists when an upload commits with that receipt.
	Unclaimed int64
	// Epoch is the running time at which the cluster was restored from one survivor or from a backup; 0
	// means never. References to older bytes may have been lost, so these bytes are kept for Grace.
	Epoch int64

	Referenced bool   // a reference names the CID, even if it is taken down
	Waiting    bool   // unreferenced or taken down, but not yet marked for erasure
	Condemned  uint64 // Raft index of the last command to erase the content; 0: none is recorded

	Owned   bool     // this node owns the CID in the current ring or the next one
	Settled bool     // the ring is not changing, and is at least as old as Grace
	Owners  []NodeID // in the current ring
}

// Fate is the decision about a copy: keep it, or erase it for one of several reasons.
type Fate uint8

// Values of Fate. Each reason to erase a copy has its own value, so that erasures can be counted by reason.
const (
	FateKeep      Fate = iota
	FateCondemned      // no reference names it, and a command to erase it is newer than the copy
	FateOrphan         // no reference names it, and all receipts for the copy have expired
	FateMoved          // other nodes own the content; erase once each of them has shown a good copy
)

// String names a fate for logs and metrics.
func (f Fate) String() string {
	return [...]string{FateKeep: "keep", FateCondemned: "condemned", FateOrphan: "orphan", FateMoved: "moved"}[f]
}

// Fate decides whether a copy may be erased. It is the complete rule for erasing copies (invariant
// I13). The caller holds the CID's lock from before the standing is read until the copy is erased.
// The number of other copies plays no part: missing copies are never a reason to erase one.
//
// The following shows why no committed reference ever points at erased bytes. The commit of a
// reference requires receipts, in which nodes confirm that they store a copy. The copy has
// generation g and mark time m. Fate judges it by the state at Raft index a and running time A.
//
//   - Condemned (marked for erasure) at index c, with g < c <= a, and without a
//     reference at a. Each receipt that was given for this copy has a generation
//     of at most g. A commit after a refuses such receipts. It finds c in the
//     record. If the record was dropped, it finds the cluster-wide floor, which
//     rose to c at that moment. A commit before a would be visible at a. A new
//     receipt needs the lock, and then finds no copy.
//   - Orphaned: without a reference at a, and A - m is at least Unclaimed.
//     Receipts for this copy carry a time of at most m. A commit after a happens
//     at running time A or later, and requires receipts younger than three quarters of
//     Unclaimed. If the grace was raised in between, at running time S >= A, the
//     commit requires receipts from S or later. So it refuses the old ones.
//   - Moved: receipts of a node that owns nothing do not count, and no ring at a
//     makes this node an owner. A later ring does so only after the node has
//     reported that it holds the copies assigned to it. That report is based on a
//     check that began after all erasures decided earlier had ended. Receipts
//     from the time when the node was an owner are too old, as above.
func (s Standing) Fate(copied BlobInfo) Fate {
	age := s.Now - copied.Time
	untouched := age >= s.Grace
	switch {
	case s.Referenced && !s.Owned && s.Settled && untouched:
		return FateMoved
	case s.Referenced || s.Waiting:
		return FateKeep
	case copied.Generation < s.Condemned:
		return FateCondemned
	case untouched, age >= s.Unclaimed && (s.Epoch == 0 || copied.Time > s.Epoch):
		return FateOrphan
	}
	return FateKeep
}
