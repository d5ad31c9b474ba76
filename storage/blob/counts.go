package blob

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// tally is the number and size of some blobs.
type tally struct{ blobs, bytes int64 }

func (t tally) plus(cid storage.CID, n int64) tally {
	return tally{t.blobs + n, t.bytes + n*cid.Size()}
}

// counts has the counters that Stats reports. countBlobsAtStartup adds the blobs that existed at startup, and
// every later write keeps them up to date.
type counts struct {
	lay     layout
	counted atomic.Bool

	mu     sync.Mutex         // protects the fields below
	small  tally              // in the database
	medium tally              // the part of `small` that could move to drives
	large  map[drive.ID]tally // the blobs with a file of their own, by place, including drives that are out of service
	shards map[drive.ID]tally // the part of `large` that is shards
}

// add adds a blob at a place to the counters if n is 1, and subtracts it if n is -1.
func (c *counts) add(cid storage.CID, place drive.ID, n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addLocked(cid, place, n)
}

// moveBetweenDrives changes the place of a blob in one step, so that the sum is always right.
func (c *counts) moveBetweenDrives(cid storage.CID, from, to drive.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addLocked(cid, from, -1)
	c.addLocked(cid, to, 1)
}

func (c *counts) addLocked(cid storage.CID, place drive.ID, n int64) {
	if c.lay.sizeClass(cid.Size()) == classSmall && place == inDatabase {
		c.small = c.small.plus(cid, n)
		if c.lay.isMedium(cid) {
			c.medium = c.medium.plus(cid, n)
		}
		return
	}
	addToPlace(c.large, cid, place, n)
	if cid.IsShard() {
		addToPlace(c.shards, cid, place, n)
	}
}

func addToPlace(byPlace map[drive.ID]tally, cid storage.CID, place drive.ID, n int64) {
	byPlace[place] = byPlace[place].plus(cid, n)
	if byPlace[place] == (tally{}) {
		delete(byPlace, place)
	}
}

func (c *counts) copyOfShardCounters() map[drive.ID]tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.shards)
}

func (c *counts) largeBlobTally(place drive.ID) tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.large[place]
}

func (c *counts) smallBlobTallies() (all, medium tally) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.small, c.medium
}

// copyOfCounters returns a copy of all counters.
func (c *counts) copyOfCounters() (small tally, large map[drive.ID]tally) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.small, maps.Clone(c.large)
}

// Stats returns the number and size of the stored blobs, without those on drives that are out of
// service. It only reads counters.
func (s *Store) Stats() storage.StoreStats {
	counted := s.counts.counted.Load()
	inService := s.drives.inServiceNowOrLater()
	sum, large := s.counts.copyOfCounters()
	shards := s.counts.copyOfShardCounters()
	s.opts.betweenReads()
	stats := storage.StoreStats{Blobs: sum.blobs, Bytes: sum.bytes, Counted: counted}
	for place, t := range large {
		if inService(place) {
			stats.Blobs, stats.Bytes = stats.Blobs+t.blobs, stats.Bytes+t.bytes
			stats.Shards, stats.ShardBytes = stats.Shards+shards[place].blobs, stats.ShardBytes+shards[place].bytes
		}
	}
	return stats
}

// StatsOfDrive is like Stats for the drive with this id, or for the data directory if id is 0.
func (s *Store) StatsOfDrive(id drive.ID) storage.StoreStats {
	counted := s.counts.counted.Load()
	small, large := s.counts.copyOfCounters()
	sum := large[id]
	if id == inDatabase {
		sum = tally{sum.blobs + small.blobs, sum.bytes + small.bytes}
	}
	shards := s.counts.copyOfShardCounters()[id]
	return storage.StoreStats{Blobs: sum.blobs, Bytes: sum.bytes, Counted: counted, Shards: shards.blobs, ShardBytes: shards.bytes}
}

// countBlobsAtStartup counts the blobs that exist at startup, and returns those whose index rows are pending.
// It also adds their metadata rows to s.rows, the filter that lets look-ups skip rows that do not
// exist. A blob that is written just as the count starts may be counted twice, or not at all. The
// next start corrects that.
func (s *Store) countBlobsAtStartup(ctx context.Context, v view) (pending []storage.CID, err error) {
	defer v.close()
	var after *storage.CID
	for {
		page, err := s.listInView(v, after, s.opts.pageSize, func(listed) bool { return true })
		if err != nil {
			return nil, err
		}
		for i := range page {
			l := &page[i]
			s.rows.Add(blobRowHash(l.CID))
			if l.pending {
				pending = append(pending, l.CID)
			}
			if !l.absent {
				s.counts.add(l.CID, l.place, 1)
			}
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if len(page) < s.opts.pageSize {
			break
		}
		after = &page[len(page)-1].CID
	}
	marks, err := newMarks(v.snapshot, nil)
	if err != nil {
		return nil, err
	}
	for ; marks.ok && ctx.Err() == nil; marks.ok = marks.it.Next() {
		if cid, err := cidOfKey(marks.it.Key()); err == nil {
			s.rows.Add(markRowHash(cid))
		}
	}
	if err := errors.Join(marks.it.Close(), ctx.Err()); err != nil {
		return nil, err
	}
	s.rows.MarkComplete()
	return pending, nil
}

// isKnownEmpty reports whether the blobs are counted, and the index places none on a drive.
func (c *counts) isKnownEmpty(id drive.ID) bool {
	return c.counted.Load() && c.largeBlobTally(id).blobs == 0
}
