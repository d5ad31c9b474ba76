package blob

import (
	"errors"
	"fmt"
	"sync/atomic"

	"ringbin/storage/pebbledb"
)

// Operators delete write-ahead logs (WALs) by mistake; see [pebbledb.WALWatch]. The store therefore flushes its memtables
// to a table when it closes, and when it finds that a WAL is gone. A flush also starts a new WAL.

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

// CheckWAL begins to save the newest writes again if a WAL was deleted. It is cheap otherwise. If the whole database is
// gone or replaced, it calls OnFatal, because further writes would go to files that the next Open does not find.
func (s *Store) CheckWAL() {
	if !s.isWritable() {
		return
	}
	if err := s.wal.files.CheckFolder(); errors.Is(err, pebbledb.ErrDisplaced) {
		s.onFatal(fmt.Errorf("%w, and only the original has the newest writes: "+
			"unless it was deleted, put it back before you start the node again, and move or copy it only while the node is stopped", err))
		return
	}
	s.wal.files.FlushIfDeleted(s.db)
}

func (s *Store) isWritable() bool { return !s.opts.ReadOnly && !s.wal.broken.Load() }

// flushBeforeClose leaves no write only in a WAL, unless the disk is full or fails. The next Open then replays the WAL.
func (s *Store) flushBeforeClose() (isFlushed bool) {
	if !s.isWritable() || !s.wal.files.CanStartFlush(s.db) {
		return false
	}
	hasRoom := s.space.checkNotFull() == nil && s.hasFreeBytes(2*int64(s.opts.MemTableBytes))
	if !hasRoom && !s.wal.files.IsAnyDeleted() {
		return false
	}

	select {
	case <-s.wal.jobFailed: // an earlier failure says nothing about this flush
	default:
	}
	done, err := pebbledb.Unwrap(s.db).AsyncFlush()
	if err != nil {
		s.logger.Warn("the blob store closes without a flush", "path", s.path, "err", err)
		return false
	}
	select {
	case <-done:
		return true
	case <-s.wal.jobFailed: // Pebble would retry without limit
		return false
	}
}
