package table

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/pebbledb"
	"ringbin/storage/pebbledb/manifest"
	"ringbin/storage/pebbledb/quickopen"
)

// Options configure a [DB]. Readable and Load are required.
type Options struct {
	FS            vfs.FS
	Logger        *slog.Logger
	CacheBytes    int64                    // 0: 64 MiB
	MemTableBytes uint64                   // 0: 16 MiB
	OnHalt        func(error)              // called when the database can't go on, for example because a block is corrupt
	OnDiskSlow    func(took time.Duration) // called when a disk operation is slow, as in blob.Options
	ReadOnly      bool                     // open an existing database for inspection
	Brief         bool                     // it is closed after a few writes, so it starts no compaction, which Close would wait for

	Derived *Derived // an index that each node computes from the records; nil: none
	// Readable returns an error for a state that this program can't read.
	Readable func(Reader) error
	// Load is called after opening the database and after restoring a snapshot, before anybody can read the
	// new state. It gets the log position of the last applied entry, and the hash of the state.
	Load func(r Reader, at Position, hash [32]byte) error
}

// format is the Pebble format version of new metadata databases. The blob database has its own, in package storage.
const format = pebble.FormatTableFormatV6

const (
	defaultCacheBytes    = 64 << 20
	defaultMemTableBytes = 16 << 20
)

// Local is the key prefix of the table for node-local data. The hash of the replicated state leaves it out.
const Local byte = 0xf0

// Keys in the table Local.
var (
	appliedKey = localKey("applied") // -> Position of the last applied entry
	hashesKey  = localKey("hashes")  // -> the encoded hashes of all tables
	historyKey = localKey("history") // + log index -> hash of the state at that index
)

func localKey(name string) []byte { return append(append([]byte{Local}, name...), 0) }

// Position identifies an entry of the Raft log.
type Position struct{ Index, Term uint64 }

func (p Position) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, p.Index), p.Term)
}

func parsePosition(b []byte) Position {
	if len(b) != 8+8 {
		AbortDamaged("position %x", b)
	}
	return Position{Index: binary.BigEndian.Uint64(b), Term: binary.BigEndian.Uint64(b[8:])}
}

// DB is a database with its directory. One goroutine applies the Raft log with Begin, Commit and
// Restore. Any goroutine may call the other methods.
type DB struct {
	opts Options
	dir  string

	// The lock `life` keeps db open. Users of db hold it for reading; Restore and Close hold it for writing.
	life sync.RWMutex
	db   pebbledb.DB
	name string             // name of the database's folder in dir
	gaps *gapCache          // of db
	used *usedTables        // of db
	wals *pebbledb.WALWatch // of db

	snapshots openSnapshots

	// Only the goroutine that applies entries uses these fields.
	hashes    hashes
	memtables memtableFilter
	carried   map[string]carriedRow
}

// Open opens the database in dir, and creates it unless the options say ReadOnly.
func Open(dir string, o Options) (*DB, error) {
	d := &DB{opts: o, dir: dir}
	prepare := d.ensureActiveDB
	if o.ReadOnly {
		prepare = d.readActiveName
	}
	name, err := prepare()
	if err == nil && name == "" {
		err = errors.New("there is none") // only with ReadOnly; otherwise prepare creates one
	}
	if err != nil {
		return nil, err
	}
	if d.db, err = d.openDB(name, false); err != nil {
		return nil, err
	}
	d.name = name
	if err := d.load(); err != nil {
		return nil, errors.Join(err, d.db.Close())
	}
	return d, nil
}

// openDB opens a database. While one is `loading` a snapshot, a full disk is fatal, because a start may be waiting for it.
func (d *DB) openDB(name string, loading bool) (pebbledb.DB, error) {
	cacheBytes, memTable := d.opts.CacheBytes, d.opts.MemTableBytes
	cacheBytes = cmp.Or(cacheBytes, defaultCacheBytes)
	memTable = cmp.Or(memTable, defaultMemTableBytes)
	cache := pebble.NewCache(cacheBytes)
	defer cache.Unref()
	log := pebbledb.Log{Logger: d.opts.Logger, Fatal: d.opts.OnHalt, Slow: d.opts.OnDiskSlow}
	o := &pebble.Options{
		FS: pebbledb.OrderedFS(d.opts.FS), Cache: cache, FormatMajorVersion: format, MemTableSize: memTable, L0CompactionThreshold: 4,
		Logger: log, ReadOnly: d.opts.ReadOnly, DisableWAL: loading, // a load ends with a flush
		EventListener: &pebble.EventListener{
			BackgroundError: log.BackgroundError,
			FlushEnd:        log.WatchFlushes(!loading),
			DiskSlow:        log.DiskSlow,
			DataCorruption: func(i pebble.DataCorruptionInfo) {
				d.opts.OnHalt(fmt.Errorf("metadata block in %s is corrupt: %w", i.Path, i.Details))
			},
		},
	}
	if d.opts.Brief { // a write must not wait for a compaction either
		o.DisableAutomaticCompactions, o.L0StopWritesThreshold = true, math.MaxInt32
	}
	const bloomBits = 10
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBits)
	}
	path := d.opts.FS.PathJoin(d.dir, name)
	if err := manifest.Check(d.opts.FS, path); err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	if !loading {
		d.wals = pebbledb.WatchWALs(path, o, d.opts.Logger)
	}
	db, err := quickopen.Open(path, o)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return pebbledb.Wrap(db), nil
}

// load checks a newly opened database, builds its derived index, and initializes the in-memory state from it.
func (d *DB) load() error {
	d.gaps = &gapCache{minSteps: gapSteps}
	d.used = &usedTables{}
	r := NewReader(d.db)
	if err := d.opts.Readable(r); err != nil {
		return err
	}
	if !d.opts.ReadOnly {
		if err := d.opts.Derived.rebuildIfStale(d.db, d.opts.Logger); err != nil {
			return err
		}
	}
	var at Position
	err := Try(func() {
		d.hashes, d.memtables, d.carried = hashes{}, memtableFilter{}, nil
		if b, ok := Value(r, appliedKey); ok {
			at = parsePosition(b)
		}
		b, _ := Value(r, hashesKey)
		d.hashes.decode(b)
		d.used.add(&d.hashes)
	})
	if err != nil {
		return err
	}
	if !d.opts.ReadOnly {
		d.memtables.reset(at.Index)
	}
	return d.opts.Load(r, at, d.hashes.combine())
}

// HoldOpen blocks Restore and Close until release is called, so that the current database stays open.
func (d *DB) HoldOpen() (release func()) {
	d.life.RLock()
	return d.life.RUnlock
}

// View calls the function `read` with the current state. If `read` aborts through [AbortOnError], View
// returns that error. The reads are not isolated: log entries can be applied between two of them.
func (d *DB) View(read func(Reader)) error {
	defer d.HoldOpen()()
	return Try(func() { read(view{Reader: d.db, cache: d.gaps, used: d.used}) })
}

// ViewSnapshot is like View, but all reads see the same state.
func (d *DB) ViewSnapshot(read func(Reader)) error {
	defer d.HoldOpen()()
	var snap pebbledb.Reader
	known := d.gaps.openAndGetGaps(func() { snap = d.db.NewSnapshot() })
	return errors.Join(Try(func() { read(view{Reader: snap, cache: d.gaps, fixed: &known, used: d.used}) }), snap.Close())
}

// Begin starts a batch of changes. The caller must keep the database open with [DB.HoldOpen] until the batch is closed.
func (d *DB) Begin() *Tx {
	h := d.hashes
	return &Tx{
		db: d.db, b: d.db.NewBatch(), hashes: &h, memtables: &d.memtables, derived: d.opts.Derived,
		gaps: batchGaps{cache: d.gaps, all: d.gaps.load()}, known: map[string]*row{}, carried: d.carried, undoBuffer: []former{},
	}
}

// Hash returns the hash that the state would have after the batch.
func (t *Tx) Hash() [32]byte {
	t.flushRows()
	return t.hashes.combine()
}

// RecordHashCheckpoint records the hash of the state after the entry at index, and returns it.
func (t *Tx) RecordHashCheckpoint(index uint64) (hash [32]byte) {
	hash = t.Hash()
	abortIfUnreadable(t.b.Set(binary.BigEndian.AppendUint64(slices.Clip(historyKey), index), hash[:], nil))
	return hash
}

// Commit writes a batch to the database, with the position of its last entry. It does not fsync,
// because the Raft log is the durable copy. Commit returns the hash of the new state.
func (d *DB) Commit(t *Tx, at Position) (hash [32]byte, err error) {
	if err := Try(t.flushRows); err != nil {
		return hash, err
	}
	if err := Try(t.updateCounters); err != nil {
		return hash, err
	}
	b := pebbledb.UnwrapBatch(t.b)
	err = errors.Join(b.Set(appliedKey, at.encode(), nil), b.Set(hashesKey, t.hashes.encode(), nil), d.opts.Derived.markUpToDate(t.b, at))
	if err == nil {
		err = Try(func() {
			t.gaps.splitAtNewWrites(t.b.Reader())
			d.gaps.splitAtWrites(t.b.Reader())
		})
	}
	if err == nil {
		d.used.add(t.hashes) // before any reader can see the rows
		err = t.b.Commit(pebble.NoSync)
	}
	if err != nil {
		return hash, fmt.Errorf("commit: %w", err)
	}
	d.gaps.onCommit(t.gaps.found)
	d.memtables.onCommit(at.Index)
	d.hashes, d.carried = *t.hashes, t.rowsToCarry()
	return d.hashes.combine(), nil
}

// Verify reads the whole state and compares its hash with the stored one. If they differ, a fault of this node's disk
// or memory has changed the state.
func (d *DB) Verify(ctx context.Context) (same bool, err error) {
	err = d.ViewSnapshot(func(r Reader) {
		_, wrong := Rehash(r, ctx.Err)
		same = len(wrong) == 0
	})
	return same, err
}

// Rehash recomputes the hash of every table from its rows. It returns the number of rows in each table, and the
// tables whose stored hash differs. It calls `stop` for each row, and aborts if that returns an error.
// It reads every entry of the database, and relies on no recorded gap.
func Rehash(r Reader, stop func() error) (rows map[byte]int64, wrong []byte) {
	rows = map[byte]int64{}
	var kept, found hashes
	ScanRange(NewReader(r.pebbleReader()), nil, nil, func(k, v []byte) bool {
		AbortOnError(stop())
		rows[k[0]]++
		if k[0] != Local {
			found[k[0]].add(hashPair(k, v))
		} else if string(k) == string(hashesKey) {
			kept.decode(v)
		}
		return true
	})
	for t := range found {
		if found[t] != kept[t] {
			wrong = append(wrong, byte(t))
		}
	}
	return rows, wrong
}

// Flush makes all changes durable that were applied before the call.
func (d *DB) Flush() error {
	defer d.HoldOpen()()
	return d.flushInPlace()
}

func (d *DB) flushInPlace() error {
	if err := d.wals.CheckFolder(); err != nil {
		return err
	}
	return d.db.Flush()
}

// Sync is like Flush, but syncs the write-ahead log instead of writing a table.
func (d *DB) Sync() error {
	defer d.HoldOpen()()
	return pebbledb.Unwrap(d.db).LogData(nil, pebble.Sync)
}

// CheckWAL begins a flush if a write-ahead log was deleted. After a crash, Pebble would otherwise replay the newer ones
// alone, and the state would claim entries that it lacks.
func (d *DB) CheckWAL() {
	defer d.HoldOpen()()
	d.wals.FlushIfDeleted(d.db)
}

// Close flushes and closes the database.
func (d *DB) Close() error {
	d.life.Lock()
	defer d.life.Unlock()
	if d.opts.ReadOnly {
		return d.db.Close()
	}
	err := d.flushInPlace()
	return errors.Join(err, d.db.Close())
}

// Pebble returns the current Pebble database, for tests that change it directly.
func (d *DB) Pebble() pebbledb.DB { return d.db }

// IteratorSteps returns the total of [Iterator] seeks and steps, including those over tombstones, in views and batches.
// Tests use it to measure work independently of the machine's speed.
func (d *DB) IteratorSteps() uint64 {
	defer d.HoldOpen()()
	return d.gaps.steps.Load()
}
