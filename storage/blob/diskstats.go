package blob

import (
	"ringbin/storage/pebbledb"
)

// DiskStats counts the bytes that a Store's database has written since it was opened, and the
// work in progress.
type DiskStats struct {
	Logged    uint64 // into write-ahead logs
	Flushed   uint64 // from memory into tables
	Ingested  uint64 // as tables of large blobs
	Compacted uint64 // into tables that were merged from others
	Unflushed uint64 // the part of Logged that is not in a table yet
	Running   int64  // flushes and compactions in progress
}

// DiskStats returns the write counters since the Store was opened.
func (s *Store) DiskStats() DiskStats {
	m := pebbledb.Unwrap(s.db).Metrics()
	d := DiskStats{
		Logged: m.WAL.BytesWritten, Unflushed: m.WAL.Size,
		Running: m.Compact.NumInProgress + m.Flush.NumInProgress,
	}
	for i := range m.Levels {
		l := &m.Levels[i]
		d.Flushed += l.TableBytesFlushed + l.BlobBytesFlushed
		d.Ingested += l.TableBytesIngested
		d.Compacted += l.TableBytesCompacted + l.BlobBytesCompacted
	}
	return d
}
