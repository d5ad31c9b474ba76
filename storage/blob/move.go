package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/errcode"
)

// moveToDrives moves the large blobs in the database to the drives.
func (s *Store) moveToDrives(ctx context.Context) error {
	if s.counts.largeBlobTally(inDatabase).blobs == 0 || len(s.drives.activeDrivesMatching(acceptsNewBlobs)) == 0 {
		return nil
	}
	return s.moveBlobsFrom(ctx, inDatabase)
}

// errBusy means that maintenance must wait for other work, and should be repeated soon.
var errBusy = errors.New("other work is in progress")

// corruptBlobsError is the number of blobs that could not be moved because they fail their checks. All others were moved.
type corruptBlobsError int

func (n corruptBlobsError) Error() string {
	return fmt.Sprintf("%d corrupt blobs cannot be moved until repair replaces them", int(n))
}

// moveBlobsFrom moves the blobs with files of their own from a place to where new blobs go. It skips those that are corrupt
// or do not fit, and then returns an error.
func (s *Store) moveBlobsFrom(ctx context.Context, from drive.ID) error {
	sizeMin := s.lay.mediumMin
	if from == inDatabase {
		sizeMin = s.lay.smallMax
	}

	p := s.newMovePass(ctx, from)
	err := s.forEachBlobAt(ctx, sizeMin, func(place drive.ID) bool { return place == from }, func(l listed) error {
		if l.Corrupt {
			s.Recheck(ctx, l.CID)
		}
		return p.move(l.CID)
	})
	return p.finish(err)
}

// Limits of the medium blobs that one pass moves concurrently, so that their fsyncs share the drive's flushes.
const (
	moversMin       = 4
	moversMax       = 16
	moverCacheBytes = 2 << 20 // of the cache size for each one, whose buffers take nearly as much
)

// movePass moves a series of blobs from one place, and remembers those that it had to skip.
type movePass struct {
	s      *Store
	ctx    context.Context // ends with the first failure
	from   drive.ID
	movers *errgroup.Group

	mu       sync.Mutex // protects the fields below
	corrupt  int
	skipped  error
	tooLarge int64 // no blob of this size fits
}

// newMovePass returns a pass whose method finish must be called.
func (s *Store) newMovePass(ctx context.Context, from drive.ID) *movePass {
	movers, ctx := errgroup.WithContext(ctx)
	movers.SetLimit(int(min(max(s.opts.CacheBytes/moverCacheBytes, moversMin), moversMax)))
	return &movePass{s: s, ctx: ctx, from: from, movers: movers, tooLarge: math.MaxInt64}
}

// move moves a large blob, or begins to move a medium one. It returns an error if the pass cannot continue.
func (p *movePass) move(cid storage.CID) error {
	if err := context.Cause(p.ctx); err != nil {
		return err
	}
	if p.from == inDatabase && !p.s.usesDrives() {
		return nil // the last drive is being removed
	}
	if !p.mayFit(cid) {
		return nil
	}

	work := func() error { return p.record(cid, p.s.moveBlob(p.ctx, cid, p.from)) }
	if !p.s.lay.isMedium(cid) {
		return work()
	}
	p.movers.Go(work)
	return nil
}

func (p *movePass) mayFit(cid storage.CID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return cid.Size() < p.tooLarge
}

// record returns the result of a move unless that concerns only this blob.
func (p *movePass) record(cid storage.CID, err error) error {
	wasErased := err != nil && storage.KindOf(err) == storage.KindNotFound && p.s.drives.isPlaceInService(p.from)
	if err == nil || wasErased {
		return nil
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	switch kind := storage.KindOf(err); kind { //nolint:exhaustive // the other kinds end the pass
	case storage.KindCorrupt:
		p.corrupt++
	case storage.KindUnavailable: // only this blob's directory may be unusable
		p.skipped = err
	case storage.KindFull: // smaller blobs follow, because shards are listed last
		p.skipped, p.tooLarge = err, min(p.tooLarge, cid.Size())
	default:
		return err
	}
	return nil
}

// finish waits for the moves in progress, and returns an error unless all blobs have moved. err is the caller's own.
func (p *movePass) finish(err error) error {
	moveErr := p.movers.Wait()
	if err = cmp.Or(err, moveErr, p.skipped); err == nil && p.corrupt > 0 {
		return corruptBlobsError(p.corrupt)
	}
	return err
}

// moveBlob moves one blob. Reads and writes continue during the move: the CID is locked only for the switch.
func (s *Store) moveBlob(ctx context.Context, cid storage.CID, from drive.ID) (err error) {
	held, ok, err := s.readCopyState(cid)
	switch {
	case err != nil:
		return err
	case !ok:
		return storage.E("blob.moveBlob", storage.KindNotFound, nil)
	case held.place != from:
		return nil
	case held.Corrupt:
		return storage.E("blob.moveBlob", storage.KindCorrupt, held.fault)
	}
	if s.lay.isMedium(cid) && !s.usesDrives() {
		return s.moveIntoDatabase(ctx, cid, from)
	}

	var t *stagedTable
	if from == inDatabase && s.IsLarge(cid) && !cid.IsShard() { // the drive of a shard depends on its siblings
		t = s.stageHardLink(ctx, cid)
	}
	linked := t != nil
	if t == nil {
		if t, err = s.stageTable(cid); err != nil {
			return err
		}
	}
	defer func() { err = errors.Join(err, s.releaseStagedTable(t)) }()
	if t.drive != nil && t.drive.ID() == from { // no better drive had room for a shard
		return nil
	}
	if !linked {
		if err := s.copyToStagedTable(ctx, t, held.mark()); err != nil {
			return err
		}
	}
	defer s.locks.lock(cid)()
	if held, ok, err = s.readCopyState(cid); err != nil || held.place != from {
		return err
	}
	if !ok {
		return storage.E("blob.moveBlob", storage.KindNotFound, nil)
	}
	return s.commitStagedTable(ctx, t, held.mark(), held, true)
}

// copyToStagedTable copies a blob into a staged table, and hashes it on the way.
func (s *Store) copyToStagedTable(ctx context.Context, t *stagedTable, m Mark) error {
	r, err := s.openCopy(ctx, t.cid, 0, -1)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	err = s.writeChunks(ctx, t, newVerifier(t.cid, r), m)
	if storage.CodeOf(err) == errcode.HashMismatch {
		return s.quarantineCorrupt(t.cid, err)
	}
	return err
}

// stageHardLink stages a hard link to a blob's table, which needs no space. It returns nil if no drive is on
// the data directory's volume, or if the table is not as blobTable writes it: a compaction may have
// rewritten it. So it checks every chunk through the link.
func (s *Store) stageHardLink(ctx context.Context, cid storage.CID) *stagedTable {
	for {
		d := s.drives.reserveByWeight(0, func(d *drive.Drive) int64 {
			if !d.MayLink() || d.HasBadDirectory(cid) {
				return 0
			}
			return max(d.AvailableBytes(), 1)
		})
		if d == nil {
			return nil
		}
		t := &stagedTable{cid: cid, drive: d}
		table, ok := s.openLargeBlobTable(cid)
		var err error
		if ok {
			t.path, err = d.LinkStaged(table)
		}
		if !ok || err != nil {
			d.Release(0)
			if d.MayLink() {
				return nil
			}
			continue
		}
		if s.verifyStagedChunks(ctx, t) != nil {
			_ = s.releaseStagedTable(t) // never fails on a drive
			return nil
		}
		return t
	}
}

func (s *Store) verifyStagedChunks(ctx context.Context, t *stagedTable) error {
	buf := readBuffers.get(s.lay)
	for at := int64(0); at < t.cid.Size(); {
		i := at / s.lay.chunk
		b, err := t.drive.Read(t.path, func(f io.ReaderAt) ([]byte, error) { return s.lay.readChunks(f, t.cid, i, t.cid.Size(), buf) })
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err // without returning the buffer, which a hanging read may still use
		}
		at += int64(len(b))
	}
	readBuffers.put(buf)
	return nil
}

// dropRowsOfForgottenDrives deletes the index rows that name a drive which was removed. If
// such a drive returns, its files are adopted.
func (s *Store) dropRowsOfForgottenDrives(ctx context.Context) error {
	_, large := s.counts.copyOfCounters()
	if !slices.ContainsFunc(slices.Collect(maps.Keys(large)), s.drives.isForgotten) {
		return nil
	}
	return s.forEachBlobAt(ctx, s.lay.mediumMin, s.drives.isForgotten, func(l listed) error {
		return s.ForgetAbsentCopy(ctx, l.CID)
	})
}
