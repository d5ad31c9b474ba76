package blob

import (
	"bytes"
	"context"
	"crypto/sha512"
	"encoding/binary"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/pebbledb"
)

// defaultPageSize is how many blobs the store's own background work lists at a time.
const defaultPageSize = 1000

// List returns up to limit blobs in the order of CID.Compare. It begins after the given CID, or
// with the first blob for nil. It omits the blobs on drives that are out of service, but not those that
// move during the call. A KindCorrupt error means that some blobs can't be listed any more, and that
// the database is going to be replaced.
func (s *Store) List(after *storage.CID, limit int) ([]storage.BlobInfo, error) {
	return s.listOnDrivesMatching(after, limit, s.drives.inServiceNowOrLater())
}

// ListOnDrive is like List for the drive with this id, or for the data directory if id is 0.
func (s *Store) ListOnDrive(id drive.ID, after *storage.CID, limit int) ([]storage.BlobInfo, error) {
	return s.listOnDrivesMatching(after, limit, func(place drive.ID) bool { return place == id })
}

func (s *Store) listOnDrivesMatching(after *storage.CID, limit int, include func(place drive.ID) bool) ([]storage.BlobInfo, error) {
	if after == nil && !include(inDatabase) {
		after = beforeSize(s.lay.mediumMin)
	}
	page, err := s.listPage(after, limit, func(l listed) bool { return !l.absent && include(l.place) })
	if len(page) == 0 {
		return nil, err
	}
	infos := make([]storage.BlobInfo, len(page))
	for i := range page {
		infos[i] = page[i].BlobInfo
	}
	return infos, err
}

// forEachBlobAt calls `each` for every blob of at least sizeMin bytes whose place `include` accepts, the smallest first,
// until it returns an error. Until the index is complete, `include` must reject inDatabase.
func (s *Store) forEachBlobAt(ctx context.Context, sizeMin int64, include func(place drive.ID) bool, each func(listed) error) error {
	for after := beforeSize(sizeMin); ; {
		page, err := s.listPage(after, s.opts.pageSize, func(l listed) bool { return !l.absent && l.CID.Size() >= sizeMin && include(l.place) })
		for i := 0; err == nil && i < len(page); i++ {
			if err = ctx.Err(); err == nil {
				err = each(page[i])
			}
		}
		if err != nil || len(page) < s.opts.pageSize {
			return err
		}
		after = &page[len(page)-1].CID
	}
}

// BeforeLargeBlobs returns the name after which a listing has only the blobs with files of their own, and shards.
func (s *Store) BeforeLargeBlobs() *storage.CID { return beforeSize(s.lay.smallMax) }

// beforeSize returns a name that sorts after every smaller blob, and before every other.
func beforeSize(size int64) *storage.CID {
	key := append(binary.BigEndian.AppendUint64(nil, uint64(size-1)), bytes.Repeat([]byte{0xff}, sha512.Size)...)
	cid, _ := storage.CIDFromKey(key[len(key)-storage.CIDBinaryMax:]) // it has the length of a key
	return &cid
}

// listPage is listInView with a view of its own.
func (s *Store) listPage(after *storage.CID, limit int, keep func(listed) bool) ([]listed, error) {
	if !s.index.complete.Load() {
		defer s.lockTables(tablesShared)()
	}
	v := s.newView()
	defer v.close()
	return s.listInView(v, after, limit, keep)
}

// Modes of lockTables.
const (
	tablesShared    = 1
	tablesExclusive = math.MaxInt64
)

// lockTables keeps listings that read headers (shared) apart from moves and replacements of tables (exclusive). Pebble
// also removes an excised table from existing snapshots, so such a listing would find neither the old copy nor the
// new one. An erasure needs no lock, because a listing may omit its blob. The holder must not wait for a CID's lock.
func (s *Store) lockTables(mode int64) (unlock func()) {
	_ = s.tables.Acquire(context.Background(), mode) // fails only if the context ends
	return func() { s.tables.Release(mode) }
}

// listed is one entry of a listing.
type listed struct {
	storage.BlobInfo
	place   drive.ID
	pending bool
	absent  bool // there is an index row, but no blob
}

// view is a snapshot of the database, with the state of the index before it was taken.
type view struct {
	snapshot          pebbledb.Reader
	enabled, complete bool
}

func (s *Store) newView() view {
	v := view{enabled: s.index.enabled.Load(), complete: s.index.complete.Load()}
	v.snapshot = s.db.NewSnapshot()
	s.opts.betweenReads()
	return v
}

func (v view) close() { _ = v.snapshot.Close() }

// listInView returns up to limit entries that `keep` accepts. Until the index is complete, it also
// reads the headers of the blobs in the database, of which `keep` must accept all or none.
func (s *Store) listInView(v view, after *storage.CID, limit int, keep func(listed) bool) ([]listed, error) {
	var page []listed
	var err error
	if v.enabled {
		if page, err = s.listIndex(v.snapshot, after, limit, keep); err != nil || v.complete {
			return page, s.requestRebuildIfCorrupt(err)
		}
	}
	infos, err := s.listHeaders(v.snapshot, after, limit)
	if err != nil {
		return nil, err
	}
	for _, info := range infos {
		if l := (listed{BlobInfo: info}); keep(l) {
			page = append(page, l)
		}
	}
	slices.SortStableFunc(page, func(a, b listed) int { return a.CID.Compare(b.CID) })
	page = slices.CompactFunc(page, func(a, b listed) bool { return a.CID == b.CID }) // keeps the index's entry
	return page[:min(len(page), limit)], nil
}

// requestRebuildIfCorrupt requests the replacement of the database if err means corruption, because every later
// listing would fail, too. Storing a good copy again does not help: iterators still read the corrupt block.
func (s *Store) requestRebuildIfCorrupt(err error) error {
	if err != nil && storage.KindOf(err) == storage.KindCorrupt {
		s.damage.addFailedCompactions(damagedJobsMax)
	}
	return err
}

// listIndex reads the index and the marks in one pass.
func (s *Store) listIndex(snapshot pebbledb.Reader, after *storage.CID, limit int, keep func(listed) bool) ([]listed, error) {
	const op = "blob.List"
	marks, err := newMarks(snapshot, after)
	if err != nil {
		return nil, err
	}
	defer func() { _ = marks.it.Close() }()
	bounds := &pebble.IterOptions{LowerBound: []byte{classIndex}, UpperBound: []byte{classIndex + 1}}
	if after != nil {
		bounds.LowerBound = append(indexKey(*after), 0)
	}
	it, err := snapshot.NewIter(bounds)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	defer func() { _ = it.Close() }()
	page := make([]listed, 0, min(limit, defaultPageSize))
	for ok := it.First(); ok && len(page) < limit; ok = it.Next() {
		l, err := s.entryFromIndexRow(it, &marks)
		if err != nil {
			return nil, err
		}
		if keep(l) {
			page = append(page, l)
		}
	}
	return page, iteratorError(op, it)
}

// entryFromIndexRow returns the entry for the index row at the iterator's position.
func (s *Store) entryFromIndexRow(it pebbledb.Iterator, marks *marks) (listed, error) {
	cid, err := cidOfKey(it.Key())
	if err != nil {
		return listed{}, storage.E("blob.List", storage.KindCorrupt, err)
	}
	var row indexRow
	value, err := it.ValueAndErr()
	if err == nil {
		row, err = parseIndexRow(it.Key(), value)
	}
	newer, flags, markErr := marks.readMarkOf(cid)
	if err != nil || markErr != nil || row.pending { // readCopyState finds out which row is corrupt, or whether the table exists
		c, ok, err := s.readCopyState(cid)
		c.CID = cid
		return listed{BlobInfo: c.BlobInfo, place: c.place, pending: row.pending, absent: !ok && c.place == inDatabase}, err
	}
	return listed{place: row.place, BlobInfo: storage.BlobInfo{
		CID: cid, Generation: max(row.Generation, newer.Generation), Time: max(row.Time, newer.Time), Corrupt: flags&flagCorrupt != 0,
	}}, nil
}

func iteratorError(op string, it pebbledb.Iterator) error {
	err := it.Error()
	if err != nil && pebble.IsCorruptionError(err) {
		return storage.E(op, storage.KindCorrupt, err)
	}
	return storage.Wrap(op, storage.KindInternal, err)
}
