package simdisk

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const sectorBytes = 512

// Overwrites tracks the unsynced writes to the Raft log's journal, which relies on whole sectors to recognize them.
// A MemFS loses whole blocks of 4 KiB, but a disk can stop after any sector. The zero value is ready for use.
type Overwrites struct {
	mu      sync.Mutex // held during each write and sync of the journal, and during a power loss
	pending []overwrite
}

type overwrite struct {
	path          string
	offset        int64
	before, after []byte
}

// Track returns fs with its journal's writes tracked.
func (o *Overwrites) Track(fs vfs.FS) vfs.FS { return trackingFS{fs, o} }

// AfterPowerLoss returns a copy of mem with all synced data and a percentage of the rest.
func (o *Overwrites) AfterPowerLoss(mem *vfs.MemFS, percent int, rng *rand.Rand) (*vfs.MemFS, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	clone := mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng})
	for _, w := range o.pending {
		if err := w.tear(clone, percent, rng); err != nil {
			return nil, err
		}
	}
	return clone, nil
}

// IsPending reports whether a power loss at this moment could tear a write.
func (o *Overwrites) IsPending() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.pending) > 0
}

func (w overwrite) tear(fs vfs.FS, percent int, rng *rand.Rand) error {
	torn := append([]byte(nil), w.before...)
	for at := 0; at < len(torn); at += sectorBytes {
		if rng.IntN(100) < percent {
			copy(torn[at:min(at+sectorBytes, len(torn))], w.after[at:])
		}
	}

	f, err := fs.OpenReadWrite(w.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(torn, w.offset)
	return errors.Join(err, f.Sync(), f.Close())
}

type trackingFS struct {
	vfs.FS

	overwrites *Overwrites
}

func (fs trackingFS) track(name string, f vfs.File, err error) (vfs.File, error) {
	if err != nil || filepath.Ext(name) != ".journal" {
		return f, err
	}
	return trackedFile{f, name, fs.overwrites}, nil
}

// Create implements vfs.FS.
func (fs trackingFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, c)
	return fs.track(name, f, err)
}

// OpenReadWrite implements vfs.FS.
func (fs trackingFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, c, opts...)
	return fs.track(name, f, err)
}

// Unwrap implements vfs.FS.
func (fs trackingFS) Unwrap() vfs.FS { return fs.FS }

type trackedFile struct {
	vfs.File

	path       string
	overwrites *Overwrites
}

// WriteAt implements vfs.File.
func (f trackedFile) WriteAt(p []byte, offset int64) (int, error) {
	f.overwrites.mu.Lock()
	defer f.overwrites.mu.Unlock()
	w := overwrite{path: f.path, offset: offset, before: make([]byte, len(p)), after: append([]byte(nil), p...)}
	if _, err := f.ReadAt(w.before, offset); err != nil {
		return 0, err
	}

	f.overwrites.pending = append(f.overwrites.pending, w)
	return f.File.WriteAt(p, offset)
}

// SyncData implements vfs.File.
func (f trackedFile) SyncData() error {
	f.overwrites.mu.Lock()
	defer f.overwrites.mu.Unlock()
	f.overwrites.pending = nil
	return f.File.SyncData()
}
