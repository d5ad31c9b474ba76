package table

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb"
)

// Tx is the state while a batch of log entries is applied. Reads see what the batch
// has written so far. Writes are buffered in memory, so that each row is encoded,
// hashed and written to the database once, however many commands change it. Rows
// are written in key order, which is the cheapest.
type Tx struct {
	db        pebbledb.DB
	b         pebbledb.Batch    // filled by Tx.flushRows; the first scan turns it into an indexed batch
	was       pebbledb.Iterator // iterates over the state before the batch; opened when needed
	tables    pebbledb.Iterator // like the field `was`, but reads only sstables; opened when needed
	hashes    *hashes           // hashes of the tables, including the rows that are in b
	memtables *memtableFilter   // shared with the DB
	derived   *Derived
	counted   map[string]rowChange // changed rows of the tables in derived.Counters
	gaps      batchGaps

	known      map[string]*row
	carried    map[string]carriedRow // from the previous batch; never changed
	dirty      []*row                // changed since the last write
	undo       []former              // undo log of the running command; nil between commands
	read       int                   // number of entries of the undo log that Tx.flushRows has completed
	slab       []row
	undoBuffer []former        // backing array that the undo log reuses
	names      strings.Builder // shared allocation for the keys of several rows
	pair       []byte          // buffer for a key, or for a pair to be hashed
}

// row is the batch's cached state of one database key. The field `now` is the current value. It is
// nil if the key does not exist, and empty but not nil if the key has an empty value.
type row struct {
	key     string
	was     []byte // value at the last Tx.flushRows, or else before the batch
	now     []byte
	record  any  // decoded form of `now`, for [Plain] records
	loaded  bool // `was` has been read from the database
	written bool // changed since the last write
	encoded bool // `now` is up to date with `record`
}

// former is an entry of the undo log: a row as it was before a change.
type former struct {
	row     *row
	now     []byte
	record  any
	encoded bool
	unread  bool // the row was not read yet, so `now` is unknown
}

// Plain is a marker interface for record types whose shallow copies are safe to share, because nobody modifies
// their slices, maps or pointer targets. A Tx caches such records in decoded form, so it decodes them only once, and
// passes them on to the next batch. Commands must treat an empty slice of such a record like a nil one, because
// only some nodes see the record after it was encoded and decoded.
type Plain interface{ Plain() }

// carriedRow is a committed row with a [Plain] record. With few clients, batches have only a few commands, and the
// next batch probably needs the same key, account and bucket.
type carriedRow struct {
	value  []byte
	record any
}

// carriedMax limits the rows that a batch passes on.
const carriedMax = 256

// rowsToCarry returns the rows for the next batch. The batch must be committed.
func (t *Tx) rowsToCarry() map[string]carriedRow {
	rows := map[string]carriedRow{}
	for key, r := range t.known {
		if r.record != nil && len(rows) < carriedMax {
			rows[key] = carriedRow{r.now, r.record}
		}
	}
	return rows
}

// Rows and their keys are allocated in blocks of these sizes, which saves allocations.
const (
	slabRows  = 64
	slabNames = 8 << 10 // bytes
)

func (t *Tx) tx() *Tx { return t }

// RunWithRollback runs one command, the function `do`. If [AbortOnError] aborts it, RunWithRollback rolls back its writes
// and returns the error.
func (t *Tx) RunWithRollback(do func()) error {
	t.undo, t.read = t.undoBuffer[:0], 0
	err := Try(do)
	if err != nil {
		for _, f := range slices.Backward(t.undo) {
			if f.unread {
				f.row.written = false
			} else {
				t.markDirty(f.row)
			}
			f.row.now, f.row.record, f.row.encoded = f.now, f.record, f.encoded
		}
	}
	t.undoBuffer, t.undo, t.read = t.undo, nil, 0
	return err
}

// LastWritten returns the keys that the last [Tx.RunWithRollback] has written or removed, in that order.
func (t *Tx) LastWritten() []string {
	keys := make([]string, len(t.undoBuffer))
	for i, f := range t.undoBuffer {
		keys[i] = f.row.key
	}
	return keys
}

// cachedRow returns the batch's cache entry for a key. If the batch has not used the key
// before, it adds a row, which is empty unless the previous batch has passed it on.
func (t *Tx) cachedRow(key []byte) *row {
	if r := t.known[string(key)]; r != nil {
		return r
	}
	if len(t.slab) == 0 {
		t.slab = make([]row, slabRows)
	}
	r := &t.slab[0]
	t.slab = t.slab[1:]
	r.key, r.encoded = t.internKey(key), true
	if c, ok := t.carried[r.key]; ok {
		r.was, r.now, r.record, r.loaded = c.value, c.value, c.record, true
	}
	t.known[r.key] = r
	return r
}

// internKey converts a key to a string. To save allocations, it stores many keys in one shared buffer.
func (t *Tx) internKey(key []byte) string {
	if t.names.Cap()-t.names.Len() < len(key) {
		t.names = strings.Builder{} // a new buffer, because earlier keys still point into the old one
		t.names.Grow(max(slabNames, len(key)))
	}
	from := t.names.Len()
	t.names.Write(key)
	return t.names.String()[from:]
}

// loadOriginal reads the value that a row had before the batch, unless it is already cached.
func (t *Tx) loadOriginal(r *row) {
	if r.loaded {
		return
	}
	t.pair = append(t.pair[:0], r.key...)
	r.was, r.loaded = t.originalValue(t.pair), true
	if !r.written {
		r.now = r.was
	}
}

// encode updates a row's bytes from its record.
func (r *row) encode() {
	if r.encoded {
		return
	}
	b, err := encMode.Marshal(r.record)
	AbortOnError(err)
	r.now, r.encoded = b, true
}

// loadCurrent makes sure that r.now holds the row's current encoded value. It reads the value from the database,
// or encodes the cached record, if necessary.
func (t *Tx) loadCurrent(r *row) {
	if !r.written {
		t.loadOriginal(r)
	}
	r.encode()
}

func (t *Tx) value(key []byte) ([]byte, bool) {
	r := t.cachedRow(key)
	t.loadCurrent(r)
	return r.now, r.now != nil
}

// originalValue returns the value that a key had before the batch, or nil. Most keys that a
// batch looks up are new. Pebble's bloom filters show cheaply that such a key does not
// exist. The look-up uses an iterator, because Pebble's Get skips the filters of the last LSM level.
func (t *Tx) originalValue(key []byte) []byte {
	it := t.lookupIterator(key)
	if !it.SeekPrefixGE(key) {
		abortIfUnreadable(it.Error())
		return nil
	}
	v, err := it.ValueAndErr()
	abortIfUnreadable(err)
	return append([]byte{}, v...)
}

// Options of a batch's iterators. Pebble copies them, so all batches share them.
var (
	baseLookups    = pebble.IterOptions{UseL6Filters: true}
	sstableLookups = pebble.IterOptions{UseL6Filters: true, OnlyReadGuaranteedDurable: true}
)

// lookupIterator returns the iterator with which a key is looked up. Unless a memtable may
// contain the key, the iterator reads only sstables, which is faster.
func (t *Tx) lookupIterator(key []byte) pebbledb.Iterator {
	if t.memtables.mayContain(key) {
		return t.baseIterator()
	}
	if t.tables == nil {
		var err error
		t.tables, err = t.db.NewIter(&sstableLookups)
		abortIfUnreadable(err)
		if t.memtables.needsFlushedIndexRefresh() {
			t.memtables.setFlushedIndex(t.tables)
		}
	}
	if !t.memtables.coversUnflushedBatches() {
		return t.baseIterator()
	}
	return t.tables
}

// baseIterator returns an iterator over the state before the batch.
func (t *Tx) baseIterator() pebbledb.Iterator {
	if t.was == nil {
		var err error
		t.was, err = t.db.NewIter(&baseLookups)
		abortIfUnreadable(err)
	}
	return t.was
}

// Close releases the batch and its iterators.
func (t *Tx) Close() error {
	err := t.b.Close()
	for _, it := range []pebbledb.Iterator{t.was, t.tables} {
		if it != nil {
			err = errors.Join(err, it.Close())
		}
	}
	return err
}

// markDirty records that a row will be changed.
func (t *Tx) markDirty(r *row) {
	if !r.written {
		r.written = true
		t.dirty = append(t.dirty, r)
	}
}

// saveUndo prepares a row for a new value, and saves the current one in the undo log.
func (t *Tx) saveUndo(r *row) {
	if t.undo != nil {
		t.undo = append(t.undo, former{r, r.now, r.record, r.encoded, !r.loaded && !r.written})
	}
	t.markDirty(r)
	r.record, r.encoded = nil, true
}

// Set writes a value. The caller must not change it afterwards.
func (t *Tx) Set(key, value []byte) {
	r := t.cachedRow(key)
	t.saveUndo(r)
	if r.now = value; value == nil {
		r.now = []byte{}
	}
}

// Add is like Set, for a row that can't exist yet. It does not look up the old value,
// which saves a read.
func (t *Tx) Add(key, value []byte) {
	if r := t.cachedRow(key); !r.written {
		r.loaded = true
	}
	t.Set(key, value)
}

// Del removes a row, if there is one.
func (t *Tx) Del(key []byte) {
	r := t.cachedRow(key)
	t.saveUndo(r)
	r.now = nil
}

// DeleteKnown deletes an existing row whose value the caller knows. Unlike Del, it need not read the old value.
func (t *Tx) DeleteKnown(key, value []byte) {
	if r := t.cachedRow(key); !r.loaded && !r.written {
		r.was, r.loaded = append([]byte{}, value...), true
		r.now = r.was
	}
	t.Del(key)
}

// Put stores a record under a key.
func Put[T any](tx interface{ tx() *Tx }, key []byte, v T) {
	t := tx.tx()
	if _, ok := any(v).(Plain); ok {
		r := t.cachedRow(key)
		t.saveUndo(r)
		r.record, r.encoded = v, false
		return
	}
	b, err := encMode.Marshal(v)
	AbortOnError(err)
	t.Set(key, b)
}

// flushRows writes all changed rows to the database batch and updates the hashes
// of their tables.
func (t *Tx) flushRows() {
	for ; t.read < len(t.undo); t.read++ { // only if a command scans rows after it has written some
		if f := &t.undo[t.read]; f.unread {
			t.loadOriginal(f.row)
			f.now, f.unread = f.row.was, false
		}
	}
	slices.SortFunc(t.dirty, func(a, b *row) int { return strings.Compare(a.key, b.key) })
	for _, r := range t.dirty {
		if !r.written {
			continue // rolled back, or listed twice
		}
		t.loadOriginal(r)
		r.encode()
		r.written = false
		if (r.was == nil) == (r.now == nil) && bytes.Equal(r.was, r.now) {
			continue
		}
		if err := t.flushRow(r); err != nil {
			AbortOnError(fmt.Errorf("write state: %w", err))
		}
		r.was = r.now
	}
	t.dirty = t.dirty[:0]
}

// flushRow writes one changed row to the database batch and updates the hash of its
// table.
func (t *Tx) flushRow(r *row) error {
	if err := t.derived.applyRowChange(t.b, r); err != nil {
		return err
	}
	t.trackCountedRow(r)
	l := &t.hashes[r.key[0]]
	var sum lanes
	t.pair = append(t.pair[:0], r.key...)
	t.memtables.add(t.pair)
	if r.was != nil {
		t.pair, sum = hashPairWithBuffer(t.pair, r.key, r.was)
		l.sub(sum)
	}
	if r.now == nil {
		return t.b.Delete(append(t.pair[:0], r.key...), nil)
	}
	t.pair, sum = hashPairWithBuffer(t.pair, r.key, r.now)
	l.add(sum)
	return t.b.Set(append(t.pair[:0], r.key...), r.now, nil)
}

// pebbleReader returns a Pebble reader for range scans. It sees the database with this batch's changes applied.
func (t *Tx) pebbleReader() pebbledb.Reader {
	t.flushRows()
	if !t.b.Indexed() {
		indexed := t.db.NewIndexedBatch()
		abortIfUnreadable(errors.Join(pebbledb.UnwrapBatch(indexed).Apply(pebbledb.UnwrapBatch(t.b), nil), t.b.Close()))
		t.b = indexed
	}
	return t.b
}

func (t *Tx) openIterator(i *Iterator) {
	i.openOn(t.pebbleReader())
	t.gaps.splitAtNewWrites(t.b.Reader())
	checked := t.gaps.checked
	i.cache, i.gaps, i.record = t.gaps.cache, t.gaps.all, func(g gap) { t.gaps.add(g, checked) }
}

// firstRowFrom returns the first row at or after the key `from`, in the same table. It skips rows that
// this batch has removed, and returns a nil key if no row is left. Rows that the batch has written
// are included only if the argument `fresh` is true, which is slower.
func (t *Tx) firstRowFrom(from []byte, fresh bool) (k, v []byte) {
	it := t.baseIterator()
	if fresh {
		withBatch := Iterate(t, from[:1], nil)
		defer withBatch.Close()
		it = withBatch.it
	}
	for ok := it.SeekGE(from); ok && it.Key()[0] == from[0]; ok = it.Next() {
		if r := t.known[string(it.Key())]; r != nil && r.now == nil && (r.written || r.loaded) {
			continue
		}
		v, err := it.ValueAndErr()
		abortIfUnreadable(err)
		return append([]byte(nil), it.Key()...), append([]byte{}, v...)
	}
	abortIfUnreadable(it.Error())
	return nil, nil
}

// ForEachChanged calls the function `each` with the key of every row that the batch changes. The batch
// must not be changed afterwards.
func (t *Tx) ForEachChanged(each func(key []byte)) {
	t.flushRows()
	for r := t.b.Reader(); ; {
		_, key, _, more, err := r.Next()
		if abortIfUnreadable(err); !more {
			return
		}
		each(key)
	}
}

// NewScratchTx returns a Tx over the given in-memory state, for tests that try many states. db must be empty.
func NewScratchTx(db pebbledb.DB, state map[string]string) *Tx {
	t := &Tx{db: db, b: db.NewIndexedBatch(), hashes: &hashes{}, memtables: &memtableFilter{}, known: map[string]*row{}, undoBuffer: []former{}}
	for k, v := range state {
		t.known[k] = &row{key: k, was: []byte(v), now: []byte(v), loaded: true, encoded: true}
		abortIfUnreadable(t.b.Set([]byte(k), []byte(v), nil))
	}
	return t
}
