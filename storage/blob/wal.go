package blob

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

// Operators delete write-ahead logs (WALs) by mistake; see [pebbledb.WALWatch]. The store therefore flushes its memtables
// to a table when it closes, and when it finds that a WAL is gone. A flush also starts a new WAL.

// unflushedFile is an empty file in a database whose WALs may have blobs that are in no table. It exists from Open until
// Close has flushed. If it is missing, [CheckWALs] only notices less.
const unflushedFile = "UNFLUSHED"

// CheckWALs returns KindCorrupt if a closed store needs its WALs and has none. Call it before Open if no other node has
// the content: Open would succeed without those blobs, and Pebble would then delete the WALs as obsolete if they returned.
func CheckWALs(fs vfs.FS, dir string) error {
	names, _ := fs.List(dir) // Open reports an error
	numbers := dbNumbers(names)
	if len(numbers) == 0 {
		return nil
	}

	path := fs.PathJoin(dir, dbName(slices.Max(numbers)))
	files, _ := fs.List(path)
	if !slices.Contains(files, unflushedFile) || slices.ContainsFunc(files, pebbledb.IsWAL) {
		return nil
	}
	return &storage.Error{
		Op: "blob.CheckWALs", Kind: storage.KindCorrupt,
		Text: fmt.Sprintf("the *.log files of %s are missing, and may hold the newest content: put them back and start the node. "+
			`If they are gone, delete %s to start without that content, which "ringbin cluster lost" then lists`, path, fs.PathJoin(path, unflushedFile)),
	}
}

func (s *Store) markUnflushed() {
	f, err := s.fs.Create(s.fs.PathJoin(s.path, unflushedFile), vfs.WriteCategoryUnspecified)
	if err == nil {
		err = errors.Join(f.Close(), durable.SyncDir(s.fs, s.path))
	}
	if err != nil { // a store must open on a full disk
		s.logger.Warn("the blob store would not notice the deletion of its *.log files", "path", s.path, "err", err)
	}
}

// walState is what the store knows about the WALs of its database.
type walState struct {
	files     *pebbledb.WALWatch
	broken    atomic.Bool // Pebble has reported that it can't continue
	jobFailed signal      // a flush or a compaction has failed
}

func (s *Store) onFatal(err error) {
	s.wal.broken.Store(true)
	if s.opts.OnFatal != nil {
		s.opts.OnFatal(err)
	}
}

// CheckWAL begins to save the newest writes again if a WAL was deleted. It is cheap otherwise.
func (s *Store) CheckWAL() {
	if s.isWritable() {
		s.wal.files.FlushIfDeleted(s.db)
	}
}

func (s *Store) isWritable() bool { return !s.opts.ReadOnly && !s.wal.broken.Load() }

// flushBeforeClose leaves no write only in a WAL, unless the disk is full or fails. The next Open then replays the WAL.
func (s *Store) flushBeforeClose() {
	if !s.isWritable() || !s.wal.files.CanStartFlush(s.db) {
		return
	}
	hasRoom := s.space.checkNotFull() == nil && s.hasFreeBytes(2*int64(s.opts.MemTableBytes))
	if !hasRoom && !s.wal.files.IsAnyDeleted() {
		return
	}

	select {
	case <-s.wal.jobFailed: // an earlier failure says nothing about this flush
	default:
	}
	done, err := pebbledb.Unwrap(s.db).AsyncFlush()
	if err != nil {
		s.logger.Warn("the blob store closes without a flush", "path", s.path, "err", err)
		return
	}
	select {
	case <-done:
		_ = s.fs.Remove(s.fs.PathJoin(s.path, unflushedFile)) // if it stays, CheckWALs is only too careful
	case <-s.wal.jobFailed: // Pebble would retry without limit
	}
}
