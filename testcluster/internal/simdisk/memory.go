package simdisk

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Memory is a file system in memory that can lose power while it is in use.
type Memory struct {
	*vfs.MemFS
	mu *sync.Mutex // keeps AfterPowerLoss from overlapping Link or ReuseForWrite, which deadlocks MemFS
}

// NewMemory returns an empty file system.
func NewMemory() Memory { return Memory{vfs.NewCrashableMem(), &sync.Mutex{}} }

// AfterPowerLoss returns a copy with what a power loss at this moment would
// leave: all synced data and a percentage of the rest.
func (m Memory) AfterPowerLoss(percent int, rng *rand.Rand) Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Memory{m.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng}), &sync.Mutex{}}
}

// Create implements vfs.FS.
func (m Memory) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := m.MemFS.Create(name, c)
	if err == nil && slices.Contains(tables, filepath.Ext(name)) {
		file = newTableFile(file)
	}
	return file, err
}

// tables are the file name extensions of sstables and blob files, the files that Pebble writes once, from start to end.
var tables = []string{".sst", ".blob"}

// tableFile buffers an sstable or blob file, and writes and syncs it on Close. This saves time:
// Pebble writes and syncs such a file in many small steps, and MemFS copies the file each time it
// is synced or outgrows its memory. Only the last sync matters for durability: Pebble closes the
// file right after it, and adds the file to its manifest later.
type tableFile struct {
	vfs.File
	written *bytes.Buffer
}

// tableBuffers is a pool of write buffers for sstable and blob files, which saves allocating one for each file.
var tableBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func newTableFile(f vfs.File) tableFile {
	written, _ := tableBuffers.Get().(*bytes.Buffer) // the pool has nothing else
	return tableFile{f, written}
}

// Write implements vfs.File.
func (f tableFile) Write(p []byte) (int, error) { return f.written.Write(p) }

// Sync implements vfs.File. It does nothing, because Close syncs the file.
func (tableFile) Sync() error { return nil }

// SyncData implements vfs.File. It does nothing, because Close syncs the file.
func (tableFile) SyncData() error { return nil }

// Close implements vfs.File.
func (f tableFile) Close() error {
	_, err := f.File.Write(f.written.Bytes())
	f.written.Reset()
	tableBuffers.Put(f.written)
	return errors.Join(err, f.File.Sync(), f.File.Close())
}

// Link implements vfs.FS.
func (m Memory) Link(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.MemFS.Link(from, to)
}

// ReuseForWrite implements vfs.FS.
func (m Memory) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.MemFS.ReuseForWrite(from, to, c)
}
