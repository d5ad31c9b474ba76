package blob

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// Limits of the compaction that frees the space of erased small blobs.
const (
	garbageShare   = 4 // garbage must reach 1/4 of the live bytes, which bounds write amplification
	garbageMin     = 16 << 20
	garbageMinFull = 1 << 20  // replaces both thresholds on a volume that is nearly full, or has less room than garbage
	nearlyFull     = 64 << 20 // free bytes above the floor

	// A compaction deletes its input only when its output is complete, so it needs free space.
	stepFreeShare = 4 // one step rewrites tables of about 1/4 of the free space
	stepBytesMin  = 256 << 20
	stepRoom      = 1 << 30 // Pebble may widen any step to its whole base level
)

// garbage caches what the tables say about erased small blobs. A restart loses nothing, because the zero value
// makes Reclaim measure the tables again.
type garbage struct {
	bytes  atomic.Int64
	needs  atomic.Int64 // see CompactionNeeds
	erased atomic.Bool  // a small blob was erased since Reclaim last looked

	// Only Reclaim uses these fields.
	measured  bool
	written   uint64 // bytes that Pebble had flushed and compacted at the last measurement
	live      int64  // bytes on disk that are not garbage
	flushed   bool   // nothing was erased since the last flush
	compacted bool   // nothing was erased since the last compaction, so another one would free nothing
}

// GarbageBytes returns the disk space that erased small blobs still occupy, as [Store.Reclaim] last estimated it.
func (s *Store) GarbageBytes() int64 { return s.garbage.bytes.Load() }

// CompactionNeeds returns the free bytes for which [Store.Reclaim] is waiting, or 0.
func (s *Store) CompactionNeeds() int64 { return s.garbage.needs.Load() }

// Reclaim frees the disk space of erased small blobs if there is enough to free. The bool reports
// whether there was enough. Erasing only marks rows as deleted. Without Reclaim, Pebble frees the
// space only after about as much new content was written. Reclaim takes long, but does not block
// other calls. It must not be called concurrently.
func (s *Store) Reclaim(ctx context.Context) (bool, error) {
	const op = "blob.Reclaim"
	if !s.counts.counted.Load() {
		return false, nil // blobs that are not counted yet would look like garbage
	}
	g := &s.garbage
	if g.erased.Swap(false) {
		g.measured, g.flushed, g.compacted = false, false, false
	}
	full := s.space.checkSpaceFor(nearlyFull) != nil
	needsFlush := full && !g.flushed
	if needsFlush && s.hasFreeBytes(2*int64(s.opts.MemTableBytes)) && s.wal.files.CanStartFlush(s.db) {
		// Live blobs in the memtables hide the same amount of garbage in the tables.
		if err := s.flush(ctx); err != nil {
			return false, storage.E(op, storage.KindInternal, err)
		}
		g.flushed = true
	}
	if err := s.measureGarbage(); err != nil {
		return false, storage.E(op, storage.KindInternal, err)
	}
	threshold := max(garbageMin, g.live/garbageShare)
	if exceedsRoom := s.space.checkSpaceFor(g.bytes.Load()) != nil; full || exceedsRoom {
		threshold = garbageMinFull
	}
	g.needs.Store(0)
	if g.compacted || g.bytes.Load() < threshold {
		return false, nil
	}
	if need := min(g.live, stepRoom); !s.hasFreeBytes(need) {
		g.needs.Store(need)
		return true, storage.E(op, storage.KindFull, fmt.Errorf("the compaction needs %d bytes of free space: delete large objects or other files first", need))
	}
	err := s.compactSmallBlobs(ctx)
	if err == nil {
		g.measured, g.compacted = false, true
		err = s.measureGarbage()
	}
	return true, storage.Wrap(op, storage.KindInternal, err)
}

// hasFreeBytes reports false only if the volume is known to have less than n bytes free. It ignores the floor.
func (s *Store) hasFreeBytes(n int64) bool {
	free, _, known, err := s.space.usage()
	return err != nil || !known || free >= n
}

// flush is a flush that can be canceled, because Pebble retries one for as long as the disk is full.
func (s *Store) flush(ctx context.Context) error {
	done, err := pebbledb.Unwrap(s.db).AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func smallBlobTables() pebble.SSTablesOption {
	return pebble.WithKeyRangeFilter([]byte{classSmall}, []byte{classSmall + 1})
}

// measureGarbage compares the values in the tables with the live small blobs, unless neither has changed. It compares
// uncompressed sizes, because live blobs that compress well would otherwise hide the garbage.
func (s *Store) measureGarbage() error {
	g, stats := &s.garbage, s.DiskStats()
	written := stats.Flushed + stats.Compacted
	if g.measured && g.written == written {
		return nil
	}
	levels, err := pebbledb.Unwrap(s.db).SSTables(smallBlobTables(), pebble.WithProperties(), pebble.WithApproximateSpanBytes())
	if err != nil {
		return err
	}
	var disk, values int64
	for _, level := range levels {
		for i := range level {
			t := &level[i]
			disk += int64(t.ApproximateSpanBytes)
			values += int64(t.Properties.RawValueSize)
			if t.Largest.UserKey[0] == classLarge { // the rest of the table may be large blobs
				values -= int64(t.Size) - int64(t.ApproximateSpanBytes)
			}
		}
	}
	small, _ := s.counts.copyOfCounters()
	g.measured, g.written, g.live = true, written, disk
	if live := max(0, small.bytes+small.blobs*(headerBytes+checksumBytes)); live < values {
		g.live = int64(float64(disk) * float64(live) / float64(values))
	}
	g.bytes.Store(disk - g.live)
	return nil
}

// compactSmallBlobs compacts the small blobs and their index rows, one key range at a time. A single compaction
// would need as much free space as all live small blobs take.
func (s *Store) compactSmallBlobs(ctx context.Context) error {
	levels, err := pebbledb.Unwrap(s.db).SSTables(smallBlobTables())
	if err != nil {
		return err
	}
	free, _, _, _ := s.space.usage() // if it is unknown, the steps are small
	start := []byte{classSmall}
	for _, end := range stepEnds(levels[len(levels)-1], max(stepBytesMin, free/stepFreeShare)) {
		if err := s.db.Compact(ctx, start, end, true); err != nil {
			return err
		}
		start = end
	}
	return nil
}

// stepEnds divides the sorted tables of a level into ranges of about stepBytes, and returns the end key of each.
func stepEnds(tables []pebble.SSTableInfo, stepBytes int64) (ends [][]byte) {
	var size int64
	for i := range tables {
		if size >= stepBytes {
			ends, size = append(ends, tables[i].Smallest.UserKey), 0
		}
		size += int64(tables[i].Size)
	}
	return append(ends, []byte{classIndex + 1})
}
