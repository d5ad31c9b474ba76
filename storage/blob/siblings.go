package blob

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// The shards of one content are siblings. The store keeps them on different drives, so that a failed drive costs the
// content one shard. If no other drive has free space, siblings share one, because that is better than a missing shard.
// Maintenance separates them later.

// siblings is what a store knows about the drives of shards, beyond its index.
type siblings struct {
	shared atomic.Int64 // see [Store.SharedShards]

	recountDue atomic.Bool  // a shard was erased since the last pass began, and another is scheduled
	passNanos  atomic.Int64 // duration of the last pass

	mu     sync.Mutex            // protects staged
	staged map[*stagedTable]bool // the shards that are being written to drives
}

// SharedShards returns how many shards are on a drive that also has a sibling with a lower index. It is 0 unless the
// store has several drives. The number may be too high for a while after shards were erased.
func (s *Store) SharedShards() int64 { return s.siblings.shared.Load() }

// stageShard is like stageOnDrive, but chooses among the drives with the fewest of the shard's siblings.
func (s *Store) stageShard(shard storage.CID) (t *stagedTable, err error) {
	defer s.locks.lock(shard.ShardSet())() // only for the choice: one sender may be feeding several siblings
	taken, err := s.countSiblings(shard)
	if err != nil {
		return nil, err
	}
	for allowed := 0; ; allowed++ {
		crowded := s.drives.activeDrivesMatching(func(slot *driveSlot) bool { return taken[slot.handle.ID()] > allowed })
		if t, err = s.stageOnDrive(shard, crowded); err == nil {
			s.siblings.track(t)
		}
		if err == nil || len(crowded) == 0 {
			return t, err
		}
	}
}

func (x *siblings) track(t *stagedTable) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.staged == nil {
		x.staged = map[*stagedTable]bool{}
	}
	x.staged[t] = true
}

func (x *siblings) forget(t *stagedTable) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.staged, t)
}

// placedShard is one of some siblings, and its drive.
type placedShard struct {
	index int
	drive drive.ID
}

// countSiblings returns how many siblings of a shard each drive has, or is about to get. It reads the staged ones
// first, because they get their index rows before they are forgotten.
func (s *Store) countSiblings(shard storage.CID) (map[drive.ID]int, error) {
	found := map[placedShard]bool{}
	s.siblings.mu.Lock()
	for t := range s.siblings.staged {
		if t.cid.ShardSet() == shard.ShardSet() {
			found[placedShard{t.cid.ShardIndex(), t.drive.ID()}] = true
		}
	}
	s.siblings.mu.Unlock()
	return s.countIndexedSiblings(shard, found)
}

// countIndexedSiblings returns how many siblings of a shard each drive has according to the index and to `found`.
func (s *Store) countIndexedSiblings(shard storage.CID, found map[placedShard]bool) (map[drive.ID]int, error) {
	const op = "blob.countIndexedSiblings"
	prefix := append([]byte{classIndex}, shard.SiblingPrefix()...)
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: append(slices.Clone(prefix), storage.ShardCount)})
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	defer func() { _ = it.Close() }()
	for ok := it.First(); ok; ok = it.Next() {
		if row, err := parseIndexRow(it.Key(), it.Value()); err == nil { // otherwise repair replaces that sibling
			found[placedShard{int(it.Key()[len(prefix)]), row.place}] = true
		}
	}
	taken := map[drive.ID]int{}
	for p := range maps.Keys(found) {
		if p.index != shard.ShardIndex() {
			taken[p.drive]++
		}
	}
	return taken, s.requestRebuildIfCorrupt(iteratorError(op, it))
}

// recordIfShared counts a shard that was just stored on the drive of a sibling. The first one starts the periodic attempts
// to separate them. It asks the index now, because siblings need not be stored in the order in which they got their drives.
func (s *Store) recordIfShared(shard storage.CID, on drive.ID) {
	if !s.hasSeveralDrives() {
		return
	}
	taken, err := s.countIndexedSiblings(shard, map[placedShard]bool{})
	if (err != nil || taken[on] > 0) && s.siblings.shared.Add(1) == 1 {
		s.scheduleMaintenance()
	}
}

// The shortest pause between the erasure of a shard and the next pass over all shards.
const (
	recountPause     = 5 * time.Second
	recountPauseFold = 20 // times the duration of the last pass
)

// recordShardErasure schedules a pass while shards share drives, because the erasure may have ended that, or have freed a
// drive for a sibling.
func (s *Store) recordShardErasure() {
	if s.SharedShards() > 0 && !s.siblings.recountDue.Swap(true) {
		time.AfterFunc(max(recountPause, recountPauseFold*time.Duration(s.siblings.passNanos.Load())), s.scheduleMaintenance)
	}
}

func (s *Store) hasSeveralDrives() bool { return len(s.DrivePaths()) > 1 }

// errShardsShareDrives means that some siblings could not be separated, and that maintenance should try again.
var errShardsShareDrives = errors.New("shards of the same content share a drive")

// beforeShards sorts after every whole blob, and before every shard.
var beforeShards, _ = storage.CIDFromKey(append([]byte{0x7f}, bytes.Repeat([]byte{0xff}, storage.CIDBinaryMax-1)...))

// separateSiblings moves each shard that shares its drive with a sibling to a drive that has none, if one has free space. It
// reads only the index, unless there is a shard to move.
func (s *Store) separateSiblings(ctx context.Context) error {
	if !s.hasSeveralDrives() {
		return nil
	}
	var set storage.CID
	var places []drive.ID // of the shards of `set` so far
	var shared int64
	before, began := s.siblings.shared.Load(), time.Now()
	s.siblings.recountDue.Store(false)
	for after := beforeShards; ; {
		page, err := s.listPage(&after, s.opts.pageSize, func(l listed) bool { return !l.absent && s.drives.activeDrive(l.place) != nil })
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		for _, l := range page {
			if l.CID.ShardSet() != set {
				set, places = l.CID.ShardSet(), places[:0]
			}
			if slices.Contains(places, l.place) && !s.moveToOwnDrive(ctx, l) {
				shared++
			}
			places = append(places, l.place)
		}
		if len(page) < s.opts.pageSize {
			break
		}
		after = page[len(page)-1].CID
	}
	s.siblings.passNanos.Store(int64(time.Since(began)))
	switch left := s.siblings.shared.Add(shared - before); { // keeps what recordIfShared has added in the meantime
	case shared > 0:
		return errShardsShareDrives
	case left > 0: // this pass may have missed them, and has found no lack of room
		return errBusy
	}
	return nil
}

// moveToOwnDrive moves a shard to a drive without its siblings, and reports whether there was one.
func (s *Store) moveToOwnDrive(ctx context.Context, l listed) bool {
	taken, err := s.countSiblings(l.CID)
	hasRoom := func(d *drive.Drive) bool { return taken[d.ID()] == 0 && d.AvailableBytes() >= l.CID.Size() }
	if err != nil || !slices.ContainsFunc(s.drives.activeDrivesMatching(acceptsNewBlobs), hasRoom) {
		return false
	}
	if err := s.moveBlob(ctx, l.CID, l.place); err != nil && ctx.Err() == nil {
		s.logger.Warn("a shard still shares its drive with another shard of the same content", "blob", l.CID, "err", err)
	}
	taken, err = s.countSiblings(l.CID)
	return err == nil && taken[s.DriveIDOf(l.CID)] == 0
}
