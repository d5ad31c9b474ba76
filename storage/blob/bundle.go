package blob

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// A bundle is a group of small blobs that are stored or sent together. Each blob has its own
// result. All blobs share one batch and one fsync.

// PutResult is the result of PutAll for one blob.
type PutResult struct {
	Info storage.BlobInfo
	Err  error
}

// PutAll stores blobs as [Store.Put] does, but writes all small ones in one batch with one fsync.
// The results are in the order of blobs. An error of one blob does not affect the others, unless it
// is a disk error.
func (s *Store) PutAll(ctx context.Context, verified []storage.VerifiedBlob, m Mark) []PutResult {
	blobs := make([]bundledBlob, len(verified))
	for i, v := range verified {
		blobs[i] = bundledBlob{cid: v.CID(), content: v.Content()}
	}
	return s.putAll(ctx, blobs, m)
}

// IsSmall reports whether PutAll stores a blob together with others.
func (s *Store) IsSmall(cid storage.CID) bool { return s.lay.sizeClass(cid.Size()) == classSmall }

// ReadSmall returns a whole blob that the caller knows to be small. Its errors are those of [Store.Open].
func (s *Store) ReadSmall(ctx context.Context, cid storage.CID) ([]byte, error) {
	r, err := s.Open(ctx, cid, 0, -1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // never fails
	content := make([]byte, cid.Size())
	if _, err := io.ReadFull(r, content); err != nil {
		return nil, err
	}
	return content, nil
}

// bundledBlob is a blob whose content has been verified against its CID.
type bundledBlob struct {
	cid     storage.CID
	content []byte
}

func (s *Store) putAll(ctx context.Context, blobs []bundledBlob, m Mark) []PutResult {
	b := bundle{s: s, m: m, blobs: blobs, results: make([]PutResult, len(blobs)), order: make([]int, 0, len(blobs))}
	for i, p := range blobs {
		r := &b.results[i]
		switch {
		case p.cid.Inline():
			r.Info = b.newInfo(p.cid)
		case s.lay.sizeClass(p.cid.Size()) == classSmall:
			b.order = append(b.order, i)
		default:
			r.Info, r.Err = s.Put(ctx, p.cid, bytes.NewReader(p.content), m)
		}
	}
	if slices.ContainsFunc(blobs, func(p bundledBlob) bool { return s.lay.isMedium(p.cid) }) {
		s.medium.awaitRoom(ctx)
	}
	if len(b.order) > 0 {
		b.storeSmallBlobs(ctx)
	}
	return b.results
}

// bundle has the state of one PutAll call, which stores a group of small blobs with one fsync.
type bundle struct {
	s       *Store
	m       Mark
	blobs   []bundledBlob
	results []PutResult
	order   []int // indexes of the small blobs, sorted by CID
	writes  []bundleWrite
}

// bundleWrite describes what to write for one blob. If the store has a good copy already, that is
// only a newer mark (the row with the copy's generation and time). Otherwise it is the whole blob.
type bundleWrite struct {
	i     int
	whole bool
	old   copyState // what the whole blob replaces
	held  bool      // that is a copy
}

func (b *bundle) newInfo(cid storage.CID) storage.BlobInfo {
	return storage.BlobInfo{CID: cid, Generation: b.m.Generation, Time: b.m.Time}
}

// storeSmallBlobs stores the small blobs of the bundle. It locks their CIDs in ascending order, so that two
// bundles can't deadlock. No other caller holds more than one of these locks.
func (b *bundle) storeSmallBlobs(ctx context.Context) {
	slices.SortFunc(b.order, func(i, j int) int { return b.blobs[i].cid.Compare(b.blobs[j].cid) })
	same := func(i, j int) bool { return b.blobs[i].cid == b.blobs[j].cid }
	once := slices.CompactFunc(slices.Clone(b.order), same)
	unlocks := make([]func(), len(once))
	for k, i := range once {
		unlocks[k] = b.s.locks.lock(b.blobs[i].cid)
	}
	for _, i := range once {
		b.planWrite(ctx, i)
	}
	if len(b.writes) > 0 {
		b.recordResults(b.commit())
	}
	for _, unlock := range unlocks {
		unlock()
	}
	for k := 1; k < len(b.order); k++ { // duplicates share one result
		if i, before := b.order[k], b.order[k-1]; same(i, before) {
			b.results[i] = b.results[before]
		}
	}
}

// planWrite determines what to write for one verified blob. If the store has a good copy, at most the
// copy's mark (its generation and time) is written. The whole blob is written if the copy is
// missing or corrupt.
func (b *bundle) planWrite(ctx context.Context, i int) {
	cid, r := b.blobs[i].cid, &b.results[i]
	held, ok, err := b.s.readCopyStateAndCompare(ctx, b.blobs[i])
	switch {
	case err != nil:
		r.Err = err
	case ok && !held.Corrupt:
		r.Info = held.BlobInfo
		if b.m.Generation > held.Generation || b.m.Time > held.Time {
			r.Info.Generation, r.Info.Time = max(held.Generation, b.m.Generation), max(held.Time, b.m.Time)
			b.writes = append(b.writes, bundleWrite{i: i})
		}
	default:
		if r.Err = b.s.space.checkSpaceFor(cid.Size()); r.Err != nil {
			return
		}
		r.Info = b.newInfo(cid)
		if !ok && held.place != inDatabase { // receipts for the copy on the absent drive are still valid
			r.Info.Generation, r.Info.Time = max(held.Generation, b.m.Generation), max(held.Time, b.m.Time)
		}
		b.writes = append(b.writes, bundleWrite{i: i, whole: true, old: held, held: ok})
	}
}

// commit writes all blobs and marks of the bundle in one batch, and returns after the fsync.
func (b *bundle) commit() error {
	size := 0
	for _, w := range b.writes {
		size += smallBatchBytes(b.blobs[w.i].content)
	}
	batch := b.s.db.NewBatchWithSize(size)
	defer func() { _ = batch.Close() }()
	indexed, done := b.s.index.beginWrite()
	defer done()
	for _, w := range b.writes {
		if err := b.addToBatch(batch, w, indexed); err != nil {
			return err
		}
	}
	if err := b.s.commitWithOthers(batch); err != nil {
		return fmt.Errorf("commit %d blobs: %w", len(b.writes), err)
	}
	return nil
}

func (b *bundle) addToBatch(batch pebbledb.Batch, w bundleWrite, indexed bool) error {
	info := b.results[w.i].Info
	m := Mark{Generation: info.Generation, Time: info.Time}
	if w.whole && indexed {
		if err := b.s.addIndexRow(batch, info.CID, indexRow{Mark: m}); err != nil {
			return err
		}
	}
	if w.whole {
		return b.s.addSmallBlobToBatch(batch, info.CID, b.blobs[w.i].content, m, w.old)
	}
	key, value := b.s.encodeMarkRow(info)
	return batch.Set(key, value, nil)
}

// recordResults updates each blob's result and the store's counters after the batch commit. err is the commit's error.
func (b *bundle) recordResults(err error) {
	for _, w := range b.writes {
		cid, r := b.blobs[w.i].cid, &b.results[w.i]
		switch {
		case err != nil:
			r.Info, r.Err = storage.BlobInfo{}, DiskError("blob.PutAll", err)
		case w.whole && b.s.lay.isMedium(cid):
			w.old.CID = cid
			b.s.recountAndRemoveOldCopy(w.old, w.held, inDatabase)
			b.s.medium.enqueue(cid)
		case w.whole:
			b.s.damage.dropCachedErrors(cid)
			if !w.held {
				b.s.counts.add(cid, inDatabase, 1)
			}
		}
	}
}
