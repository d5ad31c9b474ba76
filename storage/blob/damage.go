package blob

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
)

// Limits for corrupt blocks. A database that reaches damagedTablesMax or damagedJobsMax is replaced.
const (
	damagedTablesMax = 16      // corrupt tables that hold several blobs
	damagedJobsMax   = 3       // compactions that failed on a corrupt block; Pebble retries for ever
	damagedRowsMax   = 1 << 16 // CIDs whose errors are remembered
	damageLogEvery   = 10 * time.Second
)

// damage tracks the corrupt blocks that were found in a store's database.
type damage struct {
	full   chan struct{} // has an element if the database must be replaced
	healed atomic.Int64  // counts the calls of damage.dropCachedErrors that dropped cached errors

	mu         sync.Mutex // protects the fields below
	tables     map[string]bool
	failures   int
	rows       map[storage.CID]map[string]error // the errors of corrupt rows, by CID and key
	logged     time.Time
	suppressed int // messages that were suppressed since the last one was logged
}

// onBackgroundError is called by Pebble when a flush or a compaction has failed. Pebble retries both
// without limit.
func (s *Store) onBackgroundError(err error) {
	s.wal.jobFailed.raise()
	s.mayHaveOwnStrays.Store(true)
	if n, ok := s.damage.mayLog(); ok {
		s.logger.Error("database background work failed", "path", s.path, "err", err, "not_logged", n)
	}
	if pebble.IsCorruptionError(err) {
		s.damage.addFailedCompactions(1)
	}
}

// onCorruptBlock is called by Pebble when the checksum of a block is wrong.
func (s *Store) onCorruptBlock(info pebble.DataCorruptionInfo) {
	if n, ok := s.damage.mayLog(); ok {
		s.logger.Error("a database block is corrupt", "path", info.Path, "err", info.Details, "not_logged", n)
	}
	cid, sole := cidOfCorruptTable(&info)
	if !sole && !s.damage.recordCorruptTable(info.Path) {
		return // already reported, or limit reached; each retry of a compaction would report the table again
	}
	if s.opts.OnCorrupt != nil {
		s.opts.OnCorrupt(cid, info.Details)
	}
}

// cidOfCorruptTable returns the CID of a large blob if the corrupt block is in that blob's own table. The CID
// comes from the table's bounds. The bool is false for a table of several blobs.
func cidOfCorruptTable(info *pebble.DataCorruptionInfo) (storage.CID, bool) {
	if info == nil {
		return storage.CID{}, false
	}
	first, errFirst := cidOfKey(info.Bounds.Start)
	last, errLast := cidOfKey(info.Bounds.End.Key)
	if errFirst != nil || errLast != nil || first != last {
		return storage.CID{}, false
	}
	return first, true
}

// addFailedCompactions adds to the number of compactions that failed on a corrupt block. At damagedJobsMax, it requests
// the replacement of the database.
func (d *damage) addFailedCompactions(failures int) {
	d.mu.Lock()
	d.failures += failures
	d.mu.Unlock()
	d.requestRebuildIfOverLimit()
}

// recordCorruptTable records a corrupt SSTable that holds several blobs. It returns true if the caller should report
// the table: it was not recorded before, and fewer than damagedTablesMax tables were.
func (d *damage) recordCorruptTable(path string) (first bool) {
	defer d.requestRebuildIfOverLimit()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.tables[path] || len(d.tables) >= damagedTablesMax {
		return false
	}
	d.tables[path] = true
	return true
}

// requestRebuildIfOverLimit requests the replacement of the database if it has reached a limit. It does not block.
func (d *damage) requestRebuildIfOverLimit() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failures < damagedJobsMax && len(d.tables) < damagedTablesMax {
		return
	}
	select {
	case d.full <- struct{}{}:
	default: // it is requested already
	}
}

// readRow reads a row that belongs to cid, and passes its value to the callback `use`. The value is
// valid only during that call. The error is pebble.ErrNotFound if there is no such row. It is
// KindCorrupt if the row can't be read or the callback returns an error.
//
// readRow remembers the errors of corrupt blocks, because a second read of such a block is expensive:
// Pebble searches for the flipped bit for a second or more.
func (s *Store) readRow(cid storage.CID, key []byte, use func([]byte) error) error {
	const op = "blob.readRow"
	healed := s.damage.healed.Load()
	if err := s.damage.cachedRowError(cid, key); err != nil {
		return storage.E(op, storage.KindCorrupt, err)
	}
	v, closer, err := s.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) { // IsCorruptionError is slow, and most keys do not exist
		return err
	}
	if err != nil && pebble.IsCorruptionError(err) && s.damage.healed.Load() != healed {
		// Read again: the key may have been rewritten while Pebble examined the corrupt block. The
		// new row is good, and must not be quarantined because of the old row's error.
		v, closer, err = s.db.Get(key)
	}
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return err
	case err != nil && pebble.IsCorruptionError(err):
		s.damage.cacheRowError(cid, key, err)
		return storage.E(op, storage.KindCorrupt, err)
	case err != nil:
		return storage.E(op, storage.KindInternal, err)
	}
	defer func() { _ = closer.Close() }()
	if err := use(v); err != nil {
		return storage.E(op, storage.KindCorrupt, err)
	}
	return nil
}

// cachedRowError returns the remembered error of a row, or nil.
func (d *damage) cachedRowError(cid storage.CID, key []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rows[cid][string(key)]
}

func (d *damage) cacheRowError(cid storage.CID, key []byte, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.rows) >= damagedRowsMax || d.rows[cid][string(key)] != nil {
		return
	}
	if d.rows[cid] == nil {
		d.rows[cid] = map[string]error{}
	}
	d.rows[cid][string(key)] = err
}

// dropCachedErrors drops the remembered errors of a CID. It is called after the CID's keys were written again
// or erased.
func (d *damage) dropCachedErrors(cid storage.CID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.rows[cid]; known {
		delete(d.rows, cid)
		d.healed.Add(1)
	}
}

// mayLog rate-limits messages that can repeat many times a second: it allows one per
// damageLogEvery. If ok is true, `suppressed` is the number of messages dropped since the last one.
func (d *damage) mayLog() (suppressed int, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if !d.logged.IsZero() && now.Sub(d.logged) < damageLogEvery {
		d.suppressed++
		return 0, false
	}
	suppressed, d.logged, d.suppressed = d.suppressed, now, 0
	return suppressed, true
}
