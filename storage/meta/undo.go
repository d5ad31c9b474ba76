package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"ringbin/storage/table"
)

// While the setting undo is on, a command that deletes or overwrites an item keeps the displaced record for the
// deletion grace period, during which the bytes are kept anyway.
//
// A displaced record holds no reference, and counts only toward [tx.undoLimit]. It neither delays erasure nor proves that the
// bytes exist, so it is restored like any new write: with receipts, and with the permissions and quotas of that moment.
//
// Each displacement writes one row. An account's rows are sorted by time slot, so the oldest are dropped without an
// index. Within a slot they form groups of one place and one author, each sorted by name. A reader therefore needs a
// seek for each group, and never visits an item that has not changed.

// PlaceKind says what kind of item was displaced. Its values are stored.
type PlaceKind byte

// The values of PlaceKind.
const (
	InBucket  PlaceKind = 'o' // the objects of one bucket
	InBuckets PlaceKind = 'k' // an account's buckets
	InUploads PlaceKind = 'h' // its HashBin uploads
	InPastes  PlaceKind = 'p' // its pastes of Paste69
	InNotes   PlaceKind = 'n' // its pastes of PasteWizard
	InBins    PlaceKind = 'j'
)

// place is a namespace of an account.
type place struct {
	kind  PlaceKind
	scope int64 // see [Bucket.undoPlace]; 0 for the other kinds
}

// Author is who made a change.
type Author struct {
	Account string `cbor:"1,keyasint,omitempty"` // empty: a lifecycle rule
	Key     string `cbor:"2,keyasint,omitempty"` // id of the key
	Undo    bool   `cbor:"3,keyasint,omitempty"` // the change restored an earlier record
}

// displacement says what happened to a record. Its values are stored.
type displacement byte

const (
	wasDeleted     displacement = 'd'
	wasOverwritten displacement = 'w'
	wasErased      displacement = 'e' // a version was deleted by its id; see [BucketUndo]
)

// undoSlotMillis is the length of a time slot. Groups of adjacent slots are listed as one change.
const undoSlotMillis = 10_000

// changeGroup identifies the rows of one author in one place and time slot.
type changeGroup struct {
	owner  string
	slot   int64
	place  place
	author Author
}

func displacedPrefix(owner string) keyBuilder { return key(tableDisplaced).str(owner) }

func (g changeGroup) slotPrefix() keyBuilder { return displacedPrefix(g.owner).time(g.slot) }

func (g changeGroup) placePrefix() keyBuilder {
	return g.slotPrefix().byte(byte(g.place.kind)).u64(uint64(g.place.scope))
}

func (g changeGroup) prefix() keyBuilder {
	var undo byte
	if g.author.Undo {
		undo = 1
	}
	return g.placePrefix().str(g.author.Account).str(g.author.Key).byte(undo)
}

// displacedID is the key of a row of tableDisplaced.
type displacedID struct {
	group changeGroup
	name  string
	rowOrder
}

// rowOrder is the end of a key. Of the rows of one name, undo restores the one that sorts first.
type rowOrder struct {
	rank     uint64 // rankOrdinary, or lower the newer an erased version is
	sequence uint64 // unique in the account, and ascending
	time     int64
	what     displacement
}

const (
	rankOrdinary  = 1 << 63
	rowOrderBytes = 3*8 + 1
)

func (o rowOrder) isBefore(other rowOrder) bool {
	return cmp.Or(cmp.Compare(o.rank, other.rank), cmp.Compare(o.sequence, other.sequence)) < 0
}

func (id displacedID) key() []byte {
	return id.group.prefix().str(id.name).u64(id.rank).u64(id.sequence).time(id.time).byte(byte(id.what))
}

// splitRowOrder returns the end of a key of tableDisplaced, and what precedes the name's terminator.
func splitRowOrder(k []byte) (head []byte, o rowOrder) {
	abortDamagedIf(len(k) <= rowOrderBytes, "short key of a displaced record")
	end := k[len(k)-rowOrderBytes:]
	o.rank = binary.BigEndian.Uint64(end)
	o.sequence = binary.BigEndian.Uint64(end[8:])
	o.time = int64(binary.BigEndian.Uint64(end[16:]))
	o.what = displacement(end[24])
	return k[:len(k)-rowOrderBytes-1], o
}

func splitDisplacedKey(k []byte) (id displacedID) {
	const slotAndPlaceBytes = 8 + 1 + 8
	head, order := splitRowOrder(k)
	owner, rest, _ := bytes.Cut(head[1:], []byte{0})
	abortDamagedIf(len(rest) < slotAndPlaceBytes, "displaced record without a place")
	id.group.owner = string(owner)
	id.group.slot = int64(binary.BigEndian.Uint64(rest))
	id.group.place = place{PlaceKind(rest[8]), int64(binary.BigEndian.Uint64(rest[9:]))}

	account, rest, _ := bytes.Cut(rest[slotAndPlaceBytes:], []byte{0})
	keyID, rest, _ := bytes.Cut(rest, []byte{0})
	abortDamagedIf(len(rest) == 0, "displaced record without an author")
	id.group.author = Author{Account: string(account), Key: string(keyID), Undo: rest[0] != 0}

	id.name, id.rowOrder = string(rest[1:]), order
	return id
}

// displaced is a displaced record. Exactly one of its pointers is set, the one for the kind of its place.
type displaced struct {
	Since int64 `cbor:"1,keyasint"` // running time of the displacement

	Object *displacedObject `cbor:"2,keyasint,omitempty"`
	Bucket *displacedBucket `cbor:"3,keyasint,omitempty"`
	Upload *displacedUpload `cbor:"4,keyasint,omitempty"`
	Paste  *Paste           `cbor:"5,keyasint,omitempty"`
	Note   *Note            `cbor:"6,keyasint,omitempty"`
	Bin    *Bin             `cbor:"7,keyasint,omitempty"`
}

// displacedRow is a row of tableDisplaced.
type displacedRow struct{ key, value []byte }

func (r displacedRow) decode() displaced { return table.Decode[displaced](r.key, r.value) }

// cost returns what a row counts toward the cap: one for each KiB, and one for each part or version that it keeps.
func (r displacedRow) cost(d displaced) int64 {
	_, parts := d.partList()
	return quotaCostOfText(len(r.key)+len(r.value)) + parts
}

// undoLog describes the displaced records of an account. It exists as long as there are any.
type undoLog struct {
	Account  string `cbor:"1,keyasint"`
	Cost     int64  `cbor:"2,keyasint"`
	Sequence uint64 `cbor:"3,keyasint"` // of the newest row
	Due      int64  `cbor:"4,keyasint"` // settled date of the next sweep
	// IncompleteUntil is the time of the newest change that the cap has dropped, or 0.
	IncompleteUntil int64 `cbor:"5,keyasint,omitempty"`
	// PeakItems is the most items that the account has had at a displacement. From Level8 on.
	PeakItems int64 `cbor:"6,keyasint,omitempty"`
}

// Plain marks the type as safe to cache. See [table.Plain].
func (undoLog) Plain() {}

var undoLogs = table.Table[undoLog]{
	Name: "undo log", Letter: tableUndoLogs, ID: func(l undoLog) string { return l.Account },
	Key: func(account string) []byte { return key(tableUndoLogs).str(account) },
	Rows: func(l undoLog) []table.Row {
		return []table.Row{{Key: scheduledRemovalKey(l.Due, dueUndoLog, []byte(l.Account))}}
	},
}

// change describes a displacement that the current command makes.
type change struct {
	owner string
	place place
	name  string
	what  displacement
	rank  uint64 // 0: rankOrdinary
}

// remember keeps a displaced record. It never refuses the command.
func (t *tx) remember(c change, d displaced) {
	log, found := undoLogs.Get(t, c.owner)
	scheduled := log.Due
	if !found {
		log = undoLog{Account: c.owner, Due: t.now.Settled + t.cache.settings.deletionGraceMillis()}
	}

	limit := t.undoLimit(&log)
	row := t.newDisplacedRow(c, log.Sequence+1, d)
	if t.makeUndoRoom(&log, row.cost(d), limit) {
		t.addDisplaced(&log, row, d)
	} else {
		log.IncompleteUntil = max(log.IncompleteUntil, t.now.Date)
	}
	if log.Cost > limit {
		log.Due = min(log.Due, t.now.Settled)
	}

	if log.Due == scheduled {
		table.Put(t, undoLogs.Key(c.owner), log) // faster, because it skips the index
		return
	}
	undoLogs.Set(t, log)
}

func (t *tx) newDisplacedRow(c change, sequence uint64, d displaced) displacedRow {
	author := Author{Account: t.actor.Account, Key: t.actor.Key, Undo: t.restoring}
	id := displacedID{
		group:    changeGroup{owner: c.owner, slot: t.now.Date / undoSlotMillis, place: c.place, author: author},
		name:     c.name,
		rowOrder: rowOrder{rank: cmp.Or(c.rank, rankOrdinary), sequence: sequence, time: t.now.Date, what: c.what},
	}
	d.Since = t.now.Running
	value, err := table.Marshal(d)
	table.AbortOnError(err)
	return displacedRow{id.key(), value}
}

// addDisplaced writes a row, and adds it to the log, which the caller stores.
func (t *tx) addDisplaced(log *undoLog, row displacedRow, d displaced) {
	t.Add(row.key, row.value)
	t.retainPartList(d)
	log.Sequence++
	log.Cost += row.cost(d)
}

// dropDisplaced removes a row that must exist, and subtracts it from the log, which the caller stores.
func (t *tx) dropDisplaced(log *undoLog, row displacedRow, d displaced) {
	t.DeleteKnown(row.key, row.value)
	t.releasePartList(d)
	log.Cost -= row.cost(d)
}

// forget removes rows of one account that must exist.
func (t *tx) forget(owner string, rows ...displacedRow) {
	if len(rows) == 0 {
		return
	}
	log := undoLogs.MustGet(t, owner)
	for _, row := range rows {
		t.dropDisplaced(&log, row, row.decode())
	}
	t.putUndoLog(log)
}

func (t *tx) putUndoLog(log undoLog) {
	if log.Cost == 0 {
		undoLogs.Delete(t, log.Account)
		return
	}
	undoLogs.Set(t, log)
}

func (s *purgeStep) removeDisplaced() (done bool) {
	return s.walk(displacedPrefix(s.job.Account), func(k []byte) bool {
		v, _ := table.Value(s.tx, k)
		s.forget(s.job.Account, displacedRow{k, v})
		return true
	})
}

// checkDisplaced checks that the logs and the lists of parts agree with the displaced records.
func (c *check) checkDisplaced() {
	costs, users := map[string]int64{}, map[string]int64{}
	c.scanTable(tableDisplaced, func(k, v []byte) {
		row := displacedRow{k, v}
		d := row.decode()
		costs[splitDisplacedKey(k).group.owner] += row.cost(d)
		if list, _ := d.partList(); list != "" {
			users[list]++
		}
	})

	forEachRecord(c, tableUndoLogs, func(_ []byte, log undoLog) {
		c.expectScheduledRemoval(log.Due, dueUndoLog, []byte(log.Account), "the undo log of account "+log.Account)
		if log.Cost != costs[log.Account] {
			c.reportProblem("the undo log of account %s counts %d, and its records %d", log.Account, log.Cost, costs[log.Account])
		}
	})
	c.expectRowCount(tableUndoLogs, int64(len(costs)), "the table of undo logs")
	c.checkPartLists(users)
}
