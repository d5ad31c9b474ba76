package blob

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb"
)

// Pebble names its write-ahead logs (WALs) *.log, so operators mistake them for log files and delete them. Pebble does
// not notice that, and goes on writing to the deleted file. The store therefore flushes its memtables to a table when it
// closes, and when it finds that its WAL is gone. A flush also starts a new WAL.

// walState is what the store knows about the WAL of its database.
type walState struct {
	path      atomic.Pointer[string] // of the current WAL; nil in a store that is only read
	broken    atomic.Bool            // Pebble has reported that it can't continue
	jobFailed signal                 // a flush or a compaction has failed
}

func (w *walState) onCreated(info pebble.WALCreateInfo) {
	if info.Err == nil {
		w.path.Store(&info.Path)
	}
}

func (s *Store) onFatal(err error) {
	s.wal.broken.Store(true)
	if s.opts.OnFatal != nil {
		s.opts.OnFatal(err)
	}
}

// CheckWAL begins to save the newest writes again if the WAL that has them was deleted. It is cheap otherwise.
func (s *Store) CheckWAL() {
	if !s.isWALDeleted() || !s.canStartFlush() {
		return
	}
	s.logger.Error("the write-ahead log of the blob store was deleted, so its content is saved again from memory: "+
		"never delete *.log files in the data directory", "path", s.path)
	if _, err := pebbledb.Unwrap(s.db).AsyncFlush(); err != nil {
		s.logger.Error("the content of the deleted write-ahead log can't be saved", "path", s.path, "err", err)
	}
}

func (s *Store) isWALDeleted() bool {
	path := s.wal.path.Load()
	if path == nil {
		return false
	}
	_, err := s.fs.Stat(*path)
	return isNotExist(err) && s.wal.path.Load() == path // Pebble itself removes a WAL that it has replaced
}

// canStartFlush reports false if Pebble would panic or block instead of starting a new WAL.
func (s *Store) canStartFlush() bool {
	if s.opts.ReadOnly || s.wal.broken.Load() {
		return false
	}
	if _, err := s.fs.Stat(s.path); err != nil { // the directory was moved, together with its WAL
		return false
	}
	m := pebbledb.Unwrap(s.db).Metrics()
	return m.MemTable.Size < memTablesMax*s.opts.MemTableBytes && m.Levels[0].Sublevels < sublevelsMax
}

// flushBeforeClose leaves no write only in a WAL, unless the disk is full or fails. The next Open then replays the WAL.
func (s *Store) flushBeforeClose() {
	if !s.canStartFlush() {
		return
	}
	hasRoom := s.space.checkNotFull() == nil && s.hasFreeBytes(2*int64(s.opts.MemTableBytes))
	if !hasRoom && !s.isWALDeleted() {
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
	case <-s.wal.jobFailed: // Pebble would retry without limit
	}
}
