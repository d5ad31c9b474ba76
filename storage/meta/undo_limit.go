package meta

import (
	"bytes"
	"cmp"

	"ringbin/storage/table"
)

// Limits of an account's displaced records.
const (
	undoRecordsDefault = 1_000_000
	undoRecordsCeiling = 100_000_000
	// undoCostPerItem is what records may cost for each item that a quota allows. A record adds less than a KiB to what
	// its original was charged for, so deleting everything costs at most two. The third is for what an undo displaces.
	undoCostPerItem = 3
	// undoOverrun is by which factor records that make no room may exceed the limit until sweeps have dropped the oldest.
	undoOverrun = 2
	// undoEvictionsMax is how many old records a new one may drop. Only a list of parts costs more, and sweeps do the rest.
	undoEvictionsMax = 16
)

// undoLimit returns the limit on the cost of an account's displaced records, and updates log.PeakItems.
//
// From Level8 on it follows the account's item limit, so that overwrites cannot fill the metadata. It always has room
// for all that the account has owned, unless the operator has set a lower undo_records_max. That covers paid items,
// which the free quota does not limit, and a quota that was lowered below the usage.
func (t *tx) undoLimit(log *undoLog) int64 {
	settings := &t.cache.settings
	limit := cmp.Or(settings.UndoRecordsMax, undoRecordsDefault)
	if t.level() < Level8 {
		return limit
	}

	a, _ := t.getAccount(log.Account)
	for _, q := range settings.quotas(a, true) {
		log.PeakItems = max(log.PeakItems, q.used.References)
		if q.bytes != 0 {
			items := max(q.maxReferences(), BucketsMax) // no quota counts buckets
			limit = min(limit, undoCostPerItem*items)
		}
	}

	limit = max(limit, undoCostPerItem*log.PeakItems)
	return min(limit, cmp.Or(settings.UndoRecordsMax, limit))
}

// makeUndoRoom drops an account's oldest records for a new one, and reports whether that may be added. A restoration
// drops none, because they may be what is to be restored next.
func (t *tx) makeUndoRoom(log *undoLog, cost, limit int64) bool {
	if t.level() < Level8 || t.restoring {
		return log.Cost < undoOverrun*limit
	}

	// A log that is above a lowered limit only must not grow. Sweeps shrink it.
	target := max(log.Cost, limit) - cost
	if log.Cost <= target {
		return true
	}
	for _, row := range oldestDisplaced(t, log.Account, int(min(cost, undoEvictionsMax))) {
		if log.Cost <= target {
			break
		}
		t.evictDisplaced(log, row, row.decode())
	}
	return true
}

// evictDisplaced is like dropDisplaced for a record that must make room.
func (t *tx) evictDisplaced(log *undoLog, row displacedRow, d displaced) {
	if t.undoGraceLeft(d) > 0 {
		_, order := splitRowOrder(row.key)
		log.IncompleteUntil = max(log.IncompleteUntil, order.time)
	}
	t.dropDisplaced(log, row, d)
}

// undoGraceLeft returns for how many more milliseconds a record is needed.
func (t *tx) undoGraceLeft(d displaced) int64 {
	return d.Since + t.cache.settings.deletionGraceMillis() - t.now.Running
}

// sweepUndoLog drops up to `most` of an account's oldest records, as far as they are above the limit or their grace
// period is over. It returns the work done.
func (t *tx) sweepUndoLog(account string, most int) (work int) {
	log := undoLogs.MustGet(t, account)
	log.Due = t.now.Settled
	limit := t.undoLimit(&log)

	for _, row := range oldestDisplaced(t, account, most) {
		d := row.decode()
		if graceLeft := t.undoGraceLeft(d); graceLeft > 0 && log.Cost <= limit {
			log.Due += graceLeft
			break
		}
		t.evictDisplaced(&log, row, d)
		work++
	}

	t.putUndoLog(log)
	return max(work, 1)
}

func oldestDisplaced(r table.Reader, account string, limit int) (rows []displacedRow) {
	table.Scan(r, displacedPrefix(account), func(k, v []byte) bool {
		rows = append(rows, displacedRow{bytes.Clone(k), bytes.Clone(v)})
		return len(rows) < limit
	})
	return rows
}
