package meta

import (
	"encoding/binary"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Kinds of scheduled removals. [Sweep] commands remove records whose time is over. For
// references, tableExpiry is the schedule; for all other records it is tableDue. Each
// row of tableDue has a time, one of these kinds, and the id of the record.
const (
	dueLink       byte = 'l' // a short link expires
	dueClicks     byte = 'c' // the counters of a deleted short link are removed
	dueKeyRequest byte = 'k' // a key request expires
	dueDay        byte = 'd' // a day's hashes of link visitors, and their salt, are erased
	dueVersions   byte = 'v' // deleted versions of a bin are removed
	dueCollection byte = 'b' // the bins of a deleted collection move to the list of bins without one
	dueNote       byte = 'n' // the record of an expired note is removed
	dueSession    byte = 's' // a session expires
	dueUpload     byte = 'u' // the parts of an ended multipart upload are removed
	dueBucket     byte = 'm' // the unfinished uploads of a deleted bucket end
	dueCall       byte = 'r' // the result that was stored for retries of an S3 request is dropped
	dueEvents     byte = 'e' // the events of a removed event target are removed
	dueActivity   byte = 'a' // an entry of the cluster's activity log is removed
	dueFilenames  byte = 'f' // the filenames of an upload that is gone are removed
	duePurge      byte = 'z' // the next records of a deleted account are removed
	dueMembership byte = 'g' // a role that no login has confirmed lapses
	dueTransfer   byte = 't' // the next charges of a bucket move to its new owner
	dueLapsed     byte = 'x' // an expired upload can no longer be extended
	dueUndoLog    byte = 'o' // the oldest displaced records of an account are dropped
	dueKeptParts  byte = 'p' // the parts that no displaced record needs are dropped
)

// sweepMax is the largest number of records that one Sweep removes.
const sweepMax = 2000

func scheduledRemovalKey(at int64, kind byte, id []byte) []byte {
	return key(tableDue).time(at).byte(kind).raw(id)
}

// scheduleRemoval schedules the removal of a record, and cancelRemoval cancels it. Time 0 means
// never.
func (t *tx) scheduleRemoval(at int64, kind byte, id []byte) {
	if at == 0 {
		return
	}
	t.Set(scheduledRemovalKey(at, kind, id), nil)
}

func (t *tx) cancelRemoval(at int64, kind byte, id []byte) {
	if at == 0 {
		return
	}
	t.Del(scheduledRemovalKey(at, kind, id))
}

// expiryMax is the last second of the year 9999, the latest time that API responses can
// show.
const expiryMax = 253_402_300_799_000

// requireFutureExpiry refuses an expiry that is not in the future, or after expiryMax. 0 means
// never and is allowed.
func (t *tx) requireFutureExpiry(at int64) {
	if at != 0 && (at <= t.now.Date || at > expiryMax) {
		table.AbortOnError(&storage.Error{Kind: storage.KindInvalid, Code: errcode.ExpiryNotFuture, Field: "expires"})
	}
}

// splitScheduledRemovalKey splits a key of tableDue.
func splitScheduledRemovalKey(k []byte) (at int64, kind byte, id []byte) {
	if len(k) <= 1+8+1 {
		table.AbortDamaged("key %x", k)
	}
	return int64(binary.BigEndian.Uint64(k[1:])), k[1+8], k[1+8+1:]
}

// Sweep removes up to Limit records that have expired or whose removal is due, expired
// references first. Applying it returns a [SweepResult].
type Sweep struct {
	Limit int `cbor:"1,keyasint"`
}

// SweepResult is the result of Sweep.
type SweepResult struct {
	Removed int  `cbor:"1,keyasint"`
	More    bool `cbor:"2,keyasint"`
}

// sweep removes expired records: first references, then all others, the oldest first. It also deletes
// their rows from the expiry indexes, so the next sweep needs no cursor.
func (t *tx) sweep(_ Header, c Sweep) SweepResult {
	limit := min(max(c.Limit, 1), sweepMax)
	removed := t.sweepReferences(limit)
	others := t.sweepScheduledRemovals(limit - removed)
	more := hasDueRemoval(t, t.now.Settled)
	return SweepResult{Removed: removed + others, More: more}
}

func (t *tx) sweepReferences(limit int) int {
	due := table.Keys(t, []byte{tableExpiry}, key(tableExpiry).time(t.now.Settled+1), limit)
	for _, k := range due {
		id := splitExpiryKey(k)
		r, ok := t.findReference(id)
		abortDamagedIf(!ok, "expiry without its reference")
		t.expireReference(id, r)
		if id.kind == refNote {
			t.clearExpiredNote(id.holder)
		}
	}
	return len(due)
}

// sweepScheduledRemovals carries out the removals in tableDue that are due, and returns the number of removed records.
// Expired references are not in that table; sweepReferences removes them.
func (t *tx) sweepScheduledRemovals(limit int) (removed int) {
	due := table.Keys(t, []byte{tableDue}, key(tableDue).time(t.now.Settled+1), limit)
	for _, k := range due {
		if removed >= limit {
			break
		}
		n := t.runScheduledRemoval(k, limit-removed)
		removed += n
	}
	return removed
}

// runScheduledRemoval carries out the removal that a row of tableDue has scheduled. It removes up to
// limit records and returns their number. After the last record it also removes the row
// itself.
func (t *tx) runScheduledRemoval(row []byte, limit int) int {
	_, kind, id := splitScheduledRemovalKey(row)
	if d := recordTypeForRemovalKind(kind); d != nil {
		d.remove(t, string(id))
		return 1
	}
	switch kind {
	case dueClicks:
		return t.removeRows(row, limit, key(tableClicks).str(string(id)))
	case dueDay:
		return t.removeRows(row, limit, key(tableSalts).raw(id), key(tableVisitors).raw(id))
	case dueVersions:
		return t.removeDetachedVersions(row, id, limit)
	case dueCollection:
		return t.detachCollectionBins(row, id, limit)
	case dueFilenames:
		return t.removeFilenameSet(row, id, limit)
	case dueLapsed:
		t.sweepLapsedUpload(string(id))
		return 1
	case dueUndoLog:
		return t.sweepUndoLog(string(id), limit)
	case dueKeptParts:
		return t.removeRows(row, limit, keptPartsPrefix(string(id)))
	case dueNote:
		t.removeExpiredNote(row, string(id))
		return 1
	case dueUpload:
		return t.removeUploadParts(row, string(id), limit)
	case dueBucket:
		return t.abortBucketUploads(row, id, limit)
	case duePurge:
		t.continuePurge(string(id), limit)
		return limit // ends the sweep, whose other rows may be for records that are gone now
	case dueTransfer:
		t.continueTransfer(string(id), limit)
		return limit
	case dueEvents:
		return t.removeRows(row, limit, key(tableEvents).raw(id))
	case dueCall:
		abortDamagedIf(len(id) != len(Call{}), "removal of a result with a wrong id")
		t.takeStoredS3Result(Call(id))
		t.Del(row)
		return 1
	}
	table.AbortDamaged("key %x", row)
	return 0
}

// removeRows removes up to limit rows under the prefixes. After the last one it also removes `row`,
// the row of tableDue that scheduled the removal.
func (t *tx) removeRows(row []byte, limit int, prefixes ...[]byte) int {
	n := 0
	for _, p := range prefixes {
		keys := table.Keys(t, p, table.PrefixEnd(p), limit-n)
		for _, k := range keys {
			t.Del(k)
		}
		if n += len(keys); n == limit {
			return n // there may be more
		}
	}
	t.Del(row)
	return n + 1
}

// hasDueRemoval reports whether any scheduled removal is due at the time `now`.
func hasDueRemoval(r table.Reader, now int64) bool {
	return slices.ContainsFunc([]byte{tableExpiry, tableDue}, func(letter byte) bool {
		return len(table.Keys(r, []byte{letter}, key(letter).time(now+1), 1)) > 0
	})
}

// IsSweepDue reports whether a [Sweep] command would remove anything at the time now, in
// Unix milliseconds.
func (f *FSM) IsSweepDue(now int64) bool {
	due := false
	err := f.view("IsSweepDue", func(r table.Reader) {
		due = hasDueRemoval(r, now)
	})
	return err == nil && due
}

// expectScheduledRemoval reports a problem if the removal of a record is not scheduled in tableDue.
func (c *check) expectScheduledRemoval(at int64, kind byte, id []byte, what string) {
	if at == 0 {
		return
	}
	c.expectRow(scheduledRemovalKey(at, kind, id), nil, "the end of %s", what)
}

// checkRemovals checks that each removal in tableDue is for an existing record. For the counters
// of a deleted short link, it checks that the link is gone.
func (c *check) checkRemovals() {
	c.scanTable(tableDue, func(k, _ []byte) {
		if at, kind, id := splitScheduledRemovalKey(k); !c.isRemovalValid(at, kind, id) {
			c.reportProblem("key %x schedules the removal of a record that does not exist", k)
		}
	})
}

// isRemovalValid reports whether a removal in tableDue is valid: the record that it names must exist, and
// must be due for removal at the time `at`.
func (c *check) isRemovalValid(at int64, kind byte, id []byte) bool {
	if d := recordTypeForRemovalKind(kind); d != nil {
		return d.existsWithExpiry(c.r, at, string(id))
	}
	switch kind {
	case dueClicks:
		return !table.Has(c.r, linkKey(string(id)))
	case dueDay:
		return len(id) == 4 && at == visitorErasureTime(int32(binary.BigEndian.Uint32(id)))
	case dueVersions:
		return c.isVersionCleanupJobValid(id)
	case dueCollection:
		return c.isCollectionCleanupJobValid(id)
	case dueLapsed:
		l, ok := lapsedUploads.Get(c.r, string(id))
		return ok && l.Due == at
	case dueUndoLog:
		log, ok := undoLogs.Get(c.r, string(id))
		return ok && log.Due == at
	case dueKeptParts:
		return len(id) > 1
	case dueNote:
		n, ok := table.Get[Note](c.r, noteKey(string(id)))
		return ok && n.RemovalTime == at
	case dueUpload:
		u, ok := table.Get[Upload](c.r, uploadKey(string(id)))
		return ok && u.Expires == at
	case duePurge:
		p, ok := purges.Get(c.r, string(id))
		return ok && p.Due == at
	case dueTransfer:
		b, _ := buckets.Get(c.r, string(id))
		return b.Transfer != nil && b.Transfer.Due == at
	case dueFilenames:
		return len(id) > 8
	case dueBucket, dueEvents:
		return len(id) == 8
	case dueCall:
		r, ok := table.Get[callRecord](c.r, key(tableCalls).raw(id))
		return ok && r.Expires == at
	}
	return false
}
