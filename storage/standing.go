package storage

// Standing has all the facts from the metadata that decide whether a node may erase its copy of a CID.
// They are read while the CID is locked in the store. The time and the placement rings must be read before
// the content's metadata record. Otherwise a stale record could be combined with a newer time or ring, and
// a copy that is needed again could be erased.
type Standing struct {
	Now   int64 // the cluster's running time (see package clock) in Unix milliseconds
	Grace int64 // milliseconds of running time that a former owner keeps a copy after last confirming it

	// Unclaimed is how long a node keeps a copy that nothing refers to, in milliseconds since it last received or
	// confirmed the copy. A confirmation (a [Receipt]) expires sooner than that. So an upload that commits with
	// a valid Receipt can rely on the copy still being there.
	Unclaimed int64
	// Epoch is when the cluster was restored from a backup or from one surviving node, on the same clock as Now;
	// 0 means never. The restore may have lost references, so unreferenced copies from before it are kept for Grace.
	Epoch int64

	Referenced bool   // a reference names the CID, even if it is taken down
	Waiting    bool   // unreferenced or taken down, but not yet marked for erasure
	Condemned  uint64 // Raft index of the last command to erase the content; 0: none is recorded

	Owned   bool     // this node owns the CID in the current ring or the next one, and it is not Replaced
	Settled bool     // the ring and the content's form are not about to change, and are at least as old as Grace
	Owners  []NodeID // in the current ring
	Changed int64    // when the ring or the content's form last changed

	// Fence is a time before which this node's receipts for the blob can never count again. It is 0 if a ring assigns
	// the blob to this node, and below cluster level 8.
	Fence int64
	// ShortOfSpace lets a leftover go before its grace period is over. It is the only fact that is not from the metadata.
	ShortOfSpace bool
	// Vulnerable is set if the rings give the content less protection than the settings ask for, as after a recovery.
	// Its leftovers are then worth more than their space.
	Vulnerable bool

	Replaced bool // the content is referenced, but this blob is no part of its [Form]
	Fallback bool // it is Replaced by shards that are about to be decoded, or would not survive the loss of a zone
	// Witnesses has every blob of the content's form on each of its owners in the current ring. It is empty unless the
	// content is referenced and the blob is not Owned, and also if a blob of the form has no owner.
	Witnesses []Witness
}

// IsLeftover reports whether the copy belongs to referenced content, and remains from an earlier ring or form.
func (s Standing) IsLeftover() bool { return s.Referenced && !s.Owned }

// Witness is a blob on a node. A node gives up a blob of referenced content only if it has witnesses, and all are good.
type Witness struct {
	Node NodeID
	CID  CID
}

// Fate is the decision about a copy: keep it, or erase it for one of several reasons.
type Fate uint8

// Values of Fate. Each reason to erase a copy has its own value, so that erasures can be counted by reason.
const (
	FateKeep      Fate = iota
	FateCondemned      // no reference names it, and a command to erase it is newer than the copy
	FateOrphan         // no reference names it, and all receipts for the copy have expired
	FateMoved          // other nodes or other blobs hold the content; erase once all witnesses are good
)

// String names a fate for logs and metrics.
func (f Fate) String() string {
	return [...]string{FateKeep: "keep", FateCondemned: "condemned", FateOrphan: "orphan", FateMoved: "moved"}[f]
}

// Fate decides whether a copy may be erased. It is the complete rule for erasing copies (invariant
// I13). The caller holds the CID's lock from before it reads s until the copy is erased.
// The number of other copies plays no part: missing copies are never a reason to erase one.
//
// No committed reference ever points at erased bytes. To commit a reference, an upload needs receipts, in which
// nodes confirm that they store a copy. Each receipt carries a Raft index and a time, which are at most
// copied.Generation and copied.Time. For each reason to erase, later commits refuse this copy's receipts:
//
//   - FateCondemned: the content has no reference, and a command to erase it has a higher Raft index than
//     the copy. An earlier commit would be visible in s. A later commit refuses receipts below the index
//     of that command. It finds the index in the content's record. If the record was dropped, it uses a
//     cluster-wide minimum index, which was raised to at least that index at the time. The node can't issue
//     a new receipt either: that needs the CID's lock, and by then the copy is gone. None of this depends
//     on time, so it also holds for content that is condemned before its grace period is over.
//   - FateOrphan: the content has no reference, and the copy is at least Unclaimed old. A later commit
//     happens at s.Now or after, and accepts only receipts younger than three quarters of Unclaimed. If the
//     grace period is raised in between, commits accept only receipts issued since that change.
//   - FateMoved: neither the current nor the next ring makes this node an owner, and only the receipts of
//     owners count. A later ring makes the node an owner only after it has reported that it holds the copies
//     assigned to it. The node checks that only after all erasures decided earlier have ended. Receipts from
//     when the node was an owner before have expired, as for FateOrphan. Or they are older than s.Fence: only a
//     later command that sets a ring can make the node an owner again, and that expires all such receipts.
//     A recovery or a restore also sets a ring, but no upload outlives those.
//   - FateMoved of a Replaced blob: a form becomes current only through a command with valid receipts for its blobs.
//     An earlier command would be visible in s. A later one refuses this copy's receipts, which have expired as for
//     FateOrphan, and a new receipt needs the CID's lock. A restore needs no receipts, but stores its replicas anew.
//
// The witnesses and the age of the ring and the form are no part of these proofs. They guard against failing
// disks and bugs. A node that is short of space does without the age, but never without the witnesses.
func (s Standing) Fate(copied BlobInfo) Fate {
	age := s.Now - copied.Time
	untouched := age >= s.Grace
	hasServedGrace := s.Settled && untouched
	hasNoValidReceipt := age >= s.Unclaimed || copied.Time < s.Fence
	mayGoEarly := s.ShortOfSpace && !s.Vulnerable && hasNoValidReceipt

	switch {
	case s.IsLeftover() && !s.Fallback && (hasServedGrace || mayGoEarly):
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
