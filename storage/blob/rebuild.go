package blob

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/errcode"
	"ringbin/storage/pebbledb"
)

// A database with corrupt files can't be repaired in place. Pebble would retry the compaction of
// the corrupt table for ever, and every list would fail at it. So the store creates an empty
// database beside it, and asks to be opened again. From then on the new database takes all writes.
// The old one is only read, for blobs that the new one lacks. The node copies what it needs with
// Adopt, and fetches the rest from its peers. When nothing is missing, FinishRebuild removes the old
// database.
//
// Stat, List and Confirm see only the new database. So the node never gives a receipt (its
// confirmation of a stored copy) for a copy in the old database.

// waitUntilRebuildNeeded waits until the database must be replaced. It then creates the next database, which
// the next Open uses. The switch takes effect when the new database is renamed to its final
// name. If power is lost before that, the store opens with only the old database.
func (s *Store) waitUntilRebuildNeeded(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.damage.full:
		}
		if old, done := s.acquireReplacedStore(); old != nil {
			done()
			continue // FinishRebuild checks again whether the current database must be replaced
		}
		if err := s.makeDatabase(s.number + 1); err != nil {
			s.logger.Error("a corrupt database can't be replaced", "path", s.path, "err", err)
			continue
		}
		s.logger.Error("a database is corrupt: a new one replaces it once the store is opened again", "path", s.path)
		if s.opts.OnDamaged != nil {
			s.opts.OnDamaged()
		}
		return
	}
}

// openReplacedDatabase opens the corrupt database that is being replaced, read-only. `numbers` holds its number, or is
// empty if there is none. openReplacedDatabase sets s.rebuilding if that database exists, or one that
// QuarantineDatabase has renamed.
func (s *Store) openReplacedDatabase(numbers []int) error {
	aside, err := ListQuarantinedDirs(s.fs, s.fs.PathJoin(s.dir, storeAsideDBDir))
	if err != nil {
		return err
	}
	if len(numbers) > 0 {
		if s.old, err = s.openAsReplaced(numbers[0]); err != nil {
			return err
		}
	}
	s.rebuilding.Store(s.old != nil || len(aside) > 0)
	return nil
}

// openAsReplaced opens a database read-only, even if tables are missing or truncated. A read that needs such a table
// fails like one of a corrupt block, so it never reports that a blob does not exist.
func (s *Store) openAsReplaced(number int) (*Store, error) {
	o := s.opts
	o.ReadOnly, o.replaced, o.CacheBytes, o.ExtraBlockBytes = true, true, memTableBytesMin, 0
	old := newStore(s.dir, o)
	if err := old.open(number); err != nil {
		return nil, err
	}
	return old, nil
}

// IsReplaceable reports whether a store that [Open] found corrupt would open after [ReplaceDatabase]. That is so
// if it has one database, of which only tables are damaged. It changes nothing.
func IsReplaceable(fs vfs.FS, dir string) bool {
	names, err := fs.List(dir)
	numbers := dbNumbers(names)
	if err != nil || len(numbers) != 1 {
		return false
	}
	old, err := newStore(dir, Options{FS: fs}.withDefaults()).openAsReplaced(numbers[0])
	return err == nil && old.Close() == nil
}

// ReplaceDatabase creates the next database of a closed store, for which [IsReplaceable] must be true. As for
// [QuarantineDatabase], the caller must first increment the node's incarnation number.
func ReplaceDatabase(fs vfs.FS, dir string) error {
	s := newStore(dir, Options{FS: fs}.withDefaults())
	names, err := fs.List(dir)
	if err == nil {
		err = s.makeDatabase(slices.Max(dbNumbers(names)) + 1)
	}
	return storage.Wrap("blob.ReplaceDatabase", storage.KindInternal, err)
}

// acquireReplacedStore returns the store of the database that is being replaced, or nil. If there is one, the
// caller must call done when it does not use the store any more.
func (s *Store) acquireReplacedStore() (old *Store, done func()) {
	if !s.oldUse.TryRLock() {
		return nil, nil // FinishRebuild is removing it, since nobody needs it any more
	}
	if s.old == nil {
		s.oldUse.RUnlock()
		return nil, nil
	}
	return s.old, s.oldUse.RUnlock
}

// Rebuilding reports whether the files of a replaced database still exist. That includes a database
// that could not be opened and was set aside.
func (s *Store) Rebuilding() bool { return s.rebuilding.Load() }

// SalvageSmall copies those of the small blobs that are intact in the database that is being replaced, with one fsync.
// All get the newest of their marks, which can only delay an erasure.
func (s *Store) SalvageSmall(ctx context.Context, cids []storage.CID) {
	old, done := s.acquireReplacedStore()
	if old == nil {
		return
	}
	defer done()
	var blobs []storage.VerifiedBlob
	var newest Mark
	for _, cid := range cids { // SalvageBlob reports the errors
		info, _, err := old.Stat(cid)
		content, _ := old.readSuspectSmall(ctx, cid)
		if blob, mismatch := storage.VerifyBlob(cid, content); err == nil && mismatch == nil {
			blobs, newest = append(blobs, blob), Mark{max(newest.Generation, info.Generation), max(newest.Time, info.Time)}
		}
	}
	s.PutAll(ctx, blobs, newest)
}

// readSuspectSmall is like ReadSmall, but ignores what is known about the copy. The caller must verify the result.
func (s *Store) readSuspectSmall(ctx context.Context, cid storage.CID) ([]byte, error) {
	r, err := s.openSuspect(ctx, nil, cid, 0, -1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // never fails

	content := make([]byte, cid.Size())
	_, err = io.ReadFull(r, content)
	return content, err
}

// salvageKey stands for a whole blob among the remembered errors of its rows.
var salvageKey = []byte("salvage")

// SalvageBlob copies a blob from the database that is being replaced, or else from a drive that is out of service. The
// error is KindNotFound if there is no such copy, and KindCorrupt if the copy failed a check.
//
// Only the hash decides whether the old database's copy is good, because a quarantine or an unreadable mark can be due
// to the damage of another table. A lost mark permits no erasure: the content is condemned after this call, if ever.
func (s *Store) SalvageBlob(ctx context.Context, cid storage.CID) error {
	const op = "blob.SalvageBlob"
	old, done := s.acquireReplacedStore()
	if old == nil {
		return s.copySpareFile(ctx, cid)
	}
	defer done()
	if err := old.damage.cachedRowError(cid, salvageKey); err != nil {
		return storage.E(op, storage.KindCorrupt, err)
	}
	info, held, err := old.Stat(cid)
	if err != nil {
		return err
	}
	if !held {
		return storage.E(op, storage.KindNotFound, nil)
	}

	fault, err := s.copySuspect(ctx, old, info)
	if fault != nil {
		old.damage.cacheRowError(cid, salvageKey, fault)
		return old.quarantineCorrupt(cid, fault)
	}
	if ProvesNoGoodCopy(err) { // it concerns the new database
		return storage.E(op, storage.KindInternal, err)
	}
	return err
}

// copySuspect copies a blob from the old database. A `fault` proves that its bytes there are incomplete or wrong.
func (s *Store) copySuspect(ctx context.Context, old *Store, info storage.BlobInfo) (fault, err error) {
	r, err := old.openSuspect(ctx, nil, info.CID, 0, -1)
	if ProvesNoGoodCopy(err) {
		return err, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // never fails

	body := &watchedReader{Reader: r}
	_, err = s.Put(ctx, info.CID, body, Mark{Generation: info.Generation, Time: info.Time})
	if ProvesNoGoodCopy(body.err) || storage.CodeOf(err) == errcode.HashMismatch {
		return err, nil
	}
	return nil, err
}

// watchedReader remembers the error of its last read.
type watchedReader struct {
	io.Reader

	err error
}

// Read implements io.Reader.
func (w *watchedReader) Read(p []byte) (n int, _ error) {
	n, w.err = w.Reader.Read(p)
	return n, w.err
}

// FinishRebuild removes the corrupt database that was replaced, and any database that QuarantineDatabase has renamed.
// The caller must have made sure that the current database has every copy that is still needed. While somebody
// still reads from the old database, FinishRebuild does nothing, and Rebuilding stays true.
func (s *Store) FinishRebuild() error {
	if !s.oldUse.TryLock() {
		return nil
	}
	defer s.oldUse.Unlock()
	if err := s.removeReplacedDatabase(); err != nil {
		return storage.E("blob.FinishRebuild", storage.KindInternal, err)
	}
	s.rebuilding.Store(false)
	s.damage.requestRebuildIfOverLimit() // the current database may have to be replaced, too
	return nil
}

// removeReplacedDatabase deletes the corrupt database that was replaced. It renames the directory before closing the
// database, so that a later Open finds neither the database nor half-deleted remains of it.
func (s *Store) removeReplacedDatabase() error {
	if s.old != nil {
		erased := s.fs.PathJoin(s.dir, storeErasedDir)
		if err := s.removeAll(erased); err != nil {
			return err
		}
		if err := durable.Rename(s.fs, s.old.path, erased); err != nil && !isNotExist(err) {
			return err
		}
		if err := s.old.Close(); err != nil {
			s.logger.Warn("failed to close the old database", "err", err)
		}
		s.old = nil
		if err := s.removeAll(erased); err != nil {
			return err
		}
		s.logger.Info("the corrupt database is replaced", "path", s.path)
	}
	return removeQuarantinedDirs(s.fs, s.fs.PathJoin(s.dir, storeAsideDBDir))
}

// HasStore reports whether a directory has the database of a store. If not, Open creates an
// empty store there.
func HasStore(fs vfs.FS, dir string) (bool, error) {
	names, err := fs.List(dir)
	if isNotExist(err) {
		return false, nil
	}
	if err != nil {
		return false, storage.E("blob.HasStore", storage.KindInternal, err)
	}
	return len(dbNumbers(names)) > 0, nil
}

// QuarantineDatabase renames a database that can't be opened, so that the next Open creates an empty
// one. [Store.FinishRebuild] removes the renamed database. A database that was set aside earlier is
// removed at once.
//
// The caller must first increment the node's incarnation number. That invalidates the node's earlier
// confirmations (see [storage.Receipt]) that it stores the blobs in this database.
func QuarantineDatabase(fs vfs.FS, corrupt *pebbledb.CorruptError) error {
	return storage.Wrap("blob.QuarantineDatabase", storage.KindInternal, QuarantineDir(fs, corrupt.Path, fs.PathJoin(fs.PathDir(corrupt.Path), storeAsideDBDir)))
}

// QuarantineDir renames a directory with corrupt files. The new path begins with prefix. QuarantineDir first
// removes what it renamed earlier with the same prefix.
func QuarantineDir(fs vfs.FS, path, prefix string) error {
	if err := removeQuarantinedDirs(fs, prefix); err != nil {
		return err
	}
	return durable.Rename(fs, path, prefix+"1")
}

func removeQuarantinedDirs(fs vfs.FS, prefix string) error {
	before, err := ListQuarantinedDirs(fs, prefix)
	if err != nil {
		return err
	}
	for _, path := range before {
		if err := fs.RemoveAll(path); err != nil {
			return fmt.Errorf("remove %s: %w", path, err)
		}
	}
	return nil
}

// ListQuarantinedDirs returns the paths of the existing directories that QuarantineDir has renamed with this prefix.
func ListQuarantinedDirs(fs vfs.FS, prefix string) ([]string, error) {
	names, err := fs.List(fs.PathDir(prefix))
	if err != nil {
		return nil, fmt.Errorf("look for %s*: %w", prefix, err)
	}
	var paths []string
	for _, name := range names {
		if strings.HasPrefix(name, fs.PathBase(prefix)) {
			paths = append(paths, fs.PathJoin(fs.PathDir(prefix), name))
		}
	}
	return paths, nil
}
