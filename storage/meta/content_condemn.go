package meta

import (
	"encoding/binary"
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/storage/table"
)

// Content is deleted in three steps, each of which changes its blobRecord:
//
//   1. The content loses its last reference, or the operator takes it down. The field Unreferenced is set,
//      and the record is queued in tableUnreferenced.
//   2. After a grace period ([Settings].DeletionGraceSeconds), a Condemn command allows all nodes to erase their
//      copies. Its log index and time go into Condemned and CondemnedAt, and the record is queued in tableCondemned.
//   3. After two more grace periods, a DropCondemned command removes the record. The Condemn's log index is kept
//      in singleFloor, one maximum for all removed records.
//
// A [CondemnEarly] command shortens both waits for an account that has too much deleted content.
//
// A new reference cancels the deletion at any step. It is accepted only with copies that nodes have confirmed after the
// last Condemn. The record of content that was taken down is never removed.

// Limits of the commands Condemn and DropCondemned.
const (
	condemnMax       = 500  // CIDs of one Condemn
	dropRefsMax      = 2000 // references that one Condemn removes from content that was taken down
	dropCondemnedMax = 2000 // records that one DropCondemned drops
)

// deletionGraceMillis returns how long content is kept after it was deleted, in milliseconds.
func (s Settings) deletionGraceMillis() int64 { return s.DeletionGraceSeconds * 1000 }

// receiptValidityMillis returns for how long a receipt is valid, in milliseconds. A receipt is
// a node's confirmation that it has stored a copy.
func (s Settings) receiptValidityMillis() int64 { return min(receiptMaxAge, s.deletionGraceMillis()/2) }

// UnclaimedMillis returns how long a node keeps an unreferenced blob after it last issued a receipt for it. A receipt
// proves that the node has a copy, and an upload needs unexpired receipts to commit. The blob outlives its receipt by a
// third, so that a slow upload has time to renew the receipt.
func (s Settings) UnclaimedMillis() int64 { return s.receiptValidityMillis() * 4 / 3 }

// erasedRecordRetentionMillis returns how long a blob's record is kept after a Condemn command has allowed nodes to
// erase the blob. A node that comes back online within this time learns from the record that it may erase its copy. The
// record also makes Apply refuse receipts (confirmations of a stored copy) from before the Condemn. When it is dropped,
// those have expired.
func (s Settings) erasedRecordRetentionMillis() int64 { return 2 * s.deletionGraceMillis() }

// oldestValidReceiptTime returns the earliest issue time of a receipt (a node's confirmation of a stored copy) that is
// still valid, on the cluster's monotonic clock. Receipts expire with age, and also whenever DeletionGraceSeconds
// changes. That setting decides when nodes erase unreferenced copies (see UnclaimedMillis). A lagging node might still
// use the old value, and so might already have erased a copy that it confirmed before the change. A new ring expires
// receipts, too: see [ringStatus.receiptFence].
func (t *tx) oldestValidReceiptTime() int64 {
	return max(t.now.Running-t.cache.settings.receiptValidityMillis(), t.cache.receiptsSince)
}

// putBlob writes the record of a blob. It also updates tableUnreferenced and tableCondemned,
// the queues of deleted content.
func (t *tx) putBlob(cid storage.CID, b blobRecord) {
	old, _ := readBlobRecord(t, cid)
	t.updateErasureQueues(cid, old, b)
	t.updateDeletedIndex(cid, old.Deleted, b.Deleted)
	t.updateCodedContent(cid, old, b)
	table.Put(t, key(tableBlobs).cid(cid), b)
}

// updateErasureQueues updates tableUnreferenced and tableCondemned after a change of a blob's
// record.
func (t *tx) updateErasureQueues(cid storage.CID, old, now blobRecord) {
	for _, q := range []struct {
		table    byte
		was, now int64
	}{{tableUnreferenced, old.Unreferenced, now.Unreferenced}, {tableCondemned, old.CondemnedAt, now.CondemnedAt}} {
		if q.was == q.now {
			continue
		}
		if q.was != 0 {
			t.Del(key(q.table).time(q.was).cid(cid))
		}
		if q.now != 0 {
			t.Set(key(q.table).time(q.now).cid(cid), nil)
		}
	}
}

// cidFromErasureQueueKey returns the CID in a key of tableUnreferenced or tableCondemned.
func cidFromErasureQueueKey(k []byte) storage.CID {
	if len(k) < 1+8 {
		table.AbortDamaged("key %x", k)
	}
	return cidFromKey(k[1+8:])
}

// oldestQueuedCIDs returns up to `limit` CIDs from tableUnreferenced or tableCondemned, the oldest first. It
// returns only those that were queued at or before the time `until`. The result `more` reports
// whether further CIDs are due.
func oldestQueuedCIDs(r table.Reader, letter byte, until int64, limit int) (cids []storage.CID, more bool) {
	if until < 0 {
		return nil, false
	}
	table.ScanRange(r, []byte{letter}, key(letter).time(until+1), func(k, _ []byte) bool {
		if len(cids) == limit {
			more = true
			return false
		}
		cid := cidFromErasureQueueKey(k)
		cids = append(cids, cid)
		return true
	})
	return cids, more
}

// Condemn allows all nodes to erase the listed content (at most 500 CIDs), which was deleted at least a grace period
// ago. A node may erase only copies that it stored or confirmed before it applied this command. Apply skips content
// that is referenced again, or that was deleted too recently. Applying it returns a [CondemnResult].
type Condemn struct {
	CIDs []storage.CID `cbor:"1,keyasint"`
}

// CondemnResult is the result of Condemn.
type CondemnResult struct {
	Condemned int  `cbor:"1,keyasint"`
	Dropped   int  `cbor:"2,keyasint"` // references that were removed from content that was taken down
	More      bool `cbor:"3,keyasint"` // some of the CIDs still have references: repeat the command for them
}

func (t *tx) condemn(_ Header, c Condemn) CondemnResult {
	refuseInvalidIf(len(c.CIDs) > condemnMax, "cids", "at most 500")
	var res CondemnResult
	for _, cid := range c.CIDs {
		b, known := readBlobRecord(t, cid)
		if !known || !b.isGraceOver(t.now.Running, t.cache.settings) {
			continue // it has a reference again, was condemned already, or was deleted too recently
		}
		if b.References > 0 { // only content that was taken down can still have references here
			was := b.References
			var kept bool
			b, kept = t.dropReferences(cid, dropRefsMax-res.Dropped)
			res.Dropped += int(was - b.References)
			if kept { // an object lock keeps a reference: try again after another grace period
				b.Unreferenced = t.now.Running
				t.putBlob(cid, b)
				continue
			}
		}
		if b.References > 0 {
			res.More = true
			continue
		}
		t.markCondemned(cid, b, t.now.Running)
		res.Condemned++
	}
	return res
}

// isGraceOver reports whether the content is deleted or taken down, and has been for a whole grace period.
func (b blobRecord) isGraceOver(running int64, s Settings) bool {
	return b.Unreferenced != 0 && running-b.Unreferenced >= s.deletionGraceMillis()
}

// markCondemned allows all nodes to erase content that has no references. The retention of its record starts at `at`.
func (t *tx) markCondemned(cid storage.CID, b blobRecord, at int64) {
	t.releaseDeletedQuota(cid, &b, nil)
	b.Unreferenced, b.Condemned = 0, t.index
	if !b.Blocked {
		b.CondemnedAt = at
	}
	t.condemned = append(t.condemned, b.Shards.names(cid)...)
	b.Shards = shardRecord{}
	t.putBlob(cid, b)
	if !cid.Inline() {
		t.condemned = append(t.condemned, cid)
	}
}

// dropReferences removes up to `limit` references to a CID, and updates the pastes, bins and notes
// that they belong to. It returns the changed record of the blob. The result `kept` is true if S3
// object locks prevented the removal of some references.
func (t *tx) dropReferences(cid storage.CID, limit int) (b blobRecord, kept bool) {
	for _, id := range t.referencesOf(cid, limit) {
		if t.isProtectedByLock(id) {
			kept = true
			continue
		}
		r, ok := t.findReference(id)
		abortDamagedIf(!ok, "reference that is not there")
		t.markHolderTakenDown(id)
		t.dropRef(id, r)
	}
	b, known := readBlobRecord(t, cid)
	abortDamagedIf(!known, "reference without its blob")
	return b, kept
}

// referencesOf returns up to limit references to a CID.
func (t *tx) referencesOf(cid storage.CID, limit int) []refID {
	b, _ := readBlobRecord(t, cid)
	if limit <= 0 {
		return nil
	}
	if b.Only.Kind != 0 {
		return []refID{b.Only.id(cid)}
	}
	prefix := key(tableRefs).cid(cid)
	keys := table.Keys(t, prefix, table.PrefixEnd(prefix), limit)
	all := make([]refID, len(keys))
	for i, k := range keys {
		all[i] = splitRefID(k[1:])
	}
	return all
}

// markHolderTakenDown updates the bin, note or object to which a reference belongs, because its
// content was taken down for good. The record of a paste needs no update: dropRef
// removes it.
func (t *tx) markHolderTakenDown(id refID) {
	switch id.kind {
	case refBin:
		t.markTakenDown(id.holder)
		return
	case refNote:
		t.removeTakenDownNote(id.holder)
		return
	case refObject:
		t.markObjectTakenDown(id.holder)
	}
}

// DropCondemned removes the metadata records of up to Limit blobs that a Condemn command has allowed nodes to erase. A
// record is needed to refuse receipts (confirmations of a stored copy) issued before that Condemn. So it is removed
// only after all such receipts have expired. Applying it returns a [DropResult].
type DropCondemned struct {
	Limit int `cbor:"1,keyasint"`
}

// DropResult is the result of DropCondemned.
type DropResult struct {
	Dropped int  `cbor:"1,keyasint"`
	More    bool `cbor:"2,keyasint"`
}

// dropCondemned removes the records of blobs that a Condemn command marked for erasure at least
// erasedRecordRetentionMillis ago. Apply used each record to refuse receipts (confirmations of a stored copy) issued
// before that Condemn. Such receipts must still be refused, so the highest log index of these Condemn commands is kept
// in singleFloor. From then on, Apply refuses receipts older than that index for every blob.
func (t *tx) dropCondemned(_ Header, c DropCondemned) DropResult {
	limit := min(max(c.Limit, 1), dropCondemnedMax)
	cids, more := oldestQueuedCIDs(t, tableCondemned, t.now.Running-t.cache.settings.erasedRecordRetentionMillis(), limit)
	if len(cids) == 0 {
		return DropResult{}
	}
	floor, _ := table.Get[uint64](t, singletonKey(singleFloor))
	for _, cid := range cids {
		b, known := readBlobRecord(t, cid)
		abortDamagedIf(!known, "condemned blob without its record")
		floor = max(floor, b.Condemned)
		t.updateErasureQueues(cid, b, blobRecord{})
		t.Del(key(tableBlobs).cid(cid))
		t.counts.Blobs--
	}
	table.Put(t, singletonKey(singleFloor), floor)
	return DropResult{Dropped: len(cids), More: more}
}

// CIDsDueForErasure returns up to limit CIDs of deleted content whose grace period is over. The leader passes them to a
// Condemn command, which lets nodes erase the content. `now` is the cluster's monotonic time in Unix milliseconds.
func (f *FSM) CIDsDueForErasure(now int64, limit int) (cids []storage.CID, err error) {
	until := now - f.Settings().deletionGraceMillis()
	err = f.view("CIDsDueForErasure", func(r table.Reader) {
		cids, _ = oldestQueuedCIDs(r, tableUnreferenced, until, min(limit, condemnMax))
	})
	return cids, err
}

// HasExpiredErasureRecords reports whether any record of erased content is old enough for a DropCondemned command to
// remove it. `now` is the cluster's monotonic time in Unix milliseconds.
func (f *FSM) HasExpiredErasureRecords(now int64) (found bool, err error) {
	until := now - f.Settings().erasedRecordRetentionMillis()
	err = f.view("HasExpiredErasureRecords", func(r table.Reader) {
		cids, _ := oldestQueuedCIDs(r, tableCondemned, until, 1)
		found = len(cids) > 0
	})
	return found, err
}

// Standings returns, for each CID, the facts that decide whether the node `self` may erase its copy. cids must be
// sorted, so that one pass over tableBlobs is enough.
func (f *FSM) Standings(self storage.NodeID, cids []storage.CID) ([]storage.Standing, error) {
	// Load the time and the placement rings before reading the blob records. If the records were older than the time
	// and the rings, a copy that is needed again could be erased.
	s := f.state.Load()
	all := make([]storage.Standing, len(cids))
	err := f.view("Standings", func(r table.Reader) {
		it := table.Iterate(r, []byte{tableBlobs}, []byte{tableBlobs + 1})
		defer it.Close()
		for i, cid := range cids {
			content, b := seekContent(it, cid)
			all[i] = s.erasureStanding(self, cid, content, b)
		}
	})
	return all, err
}

// erasureStanding collects the facts that decide whether the node `self` may erase its copy of the blob `name`, which
// is the content itself or one of its shards. The argument b is the content's record, or zero.
func (s *state) erasureStanding(self storage.NodeID, name, content storage.CID, b blobRecord) storage.Standing {
	st := storage.Standing{
		Now: s.now.Running, Grace: s.settings.deletionGraceMillis(), Unclaimed: s.settings.UnclaimedMillis(), Epoch: s.epoch.Time,
		Referenced: b.References > 0, Waiting: b.Unreferenced != 0, Condemned: b.Condemned,
	}
	if s.ring == nil {
		return st
	}
	form := s.formOf(content, b)
	st.Replaced = st.Referenced && !slices.Contains(form.Blobs(), name)
	isAssigned := s.ring.Owns(self, name) || s.next != nil && s.next.Owns(self, name)
	st.Owned = isAssigned && !st.Replaced
	st.Changed = max(s.ringStatus.Since, b.Shards.Since)
	st.Settled = s.next == nil && s.now.Running-st.Changed >= st.Grace
	if !isAssigned && s.level >= Level8 {
		st.Fence = s.ringStatus.receiptFence(s.now.Running)
	}
	if st.Replaced && form.Scheme.IsCoded() {
		st.Fallback = !s.wantedScheme(content).IsCoded() || !s.ring.Protects(content.Partition(), form.Scheme)
	}
	for _, o := range s.ring.OwnersOf(name) {
		st.Owners = append(st.Owners, o.ID)
	}
	if st.IsLeftover() {
		st.Witnesses = witnessesOf(s.ring, form)
		st.Vulnerable = !s.isProtectedBy(s.ring, form) || s.next != nil && !s.isProtectedBy(s.next, form)
	}
	return st
}

// isProtectedBy reports whether a ring gives content all the replicas that the settings ask for, or spreads its shards
// so that they survive the loss of a zone.
func (s *state) isProtectedBy(ring *storage.Ring, form storage.Form) bool {
	if form.Scheme.IsCoded() {
		return ring.Protects(form.Content.Partition(), form.Scheme)
	}
	return len(ring.OwnersOf(form.Content)) >= s.settings.Copies
}

// witnessesOf returns every blob of a form on each of its owners. It returns none if a blob has no owner, because a
// shorter list would not prove that the form is complete.
func witnessesOf(ring *storage.Ring, form storage.Form) (all []storage.Witness) {
	for _, name := range form.Blobs() {
		owners := ring.OwnersOf(name)
		if len(owners) == 0 {
			return nil
		}
		for _, o := range owners {
			all = append(all, storage.Witness{Node: o.ID, CID: name})
		}
	}
	return all
}

// checkErasureQueue checks one of the queues of deleted content, tableUnreferenced or tableCondemned. Each queued blob
// must have a record, with the same time as in the queue.
func checkErasureQueue(r table.Reader, letter byte) {
	table.Scan(r, []byte{letter}, func(k, _ []byte) bool {
		cid := cidFromErasureQueueKey(k)
		b, found := readBlobRecord(r, cid)
		at := int64(binary.BigEndian.Uint64(k[1:]))
		switch {
		case !found, letter == tableUnreferenced && b.Unreferenced != at, letter == tableCondemned && b.CondemnedAt != at:
			table.AbortOnError(fmt.Errorf("blob %s waits in table %x since %d, its record says %+v", cid.LogValue(), letter, at, b))
		}
		return true
	})
}
