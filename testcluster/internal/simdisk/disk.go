// Package simdisk simulates the disk of a node in memory. The disk can lose power, be slow,
// stall, fill up or fail.
package simdisk

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Disk is the simulated disk of a node. Only a bbolt Raft log is in real files.
type Disk struct {
	data  string         // the node's data directory
	raft  string         // the folder of the Raft log
	onSet *func(Trouble) // may be nil; a pointer, because the covered name testcluster.Disk is comparable

	mu      sync.Mutex // protects the fields below
	mem     Memory
	trouble Trouble
	changed chan struct{} // closed and replaced at each change
	rng     *rand.Rand
}

// Trouble is the set of faults of a disk.
type Trouble struct {
	Sync     time.Duration // duration of each sync
	Stalled  bool          // writes and syncs block until Stalled is false again
	Full     bool          // free space is below the limit for uploads
	NoBlobs  bool          // staging a large blob fails with EIO
	BadReads float64       // probability that reading a blob's file fails with EIO
}

// Sizes that a simulated disk reports.
const (
	diskBytes     = 64 << 30
	diskFreeBytes = 32 << 30
	// FloorBytes is the minimum free space for a node with a simulated disk. With less, the node must refuse uploads.
	FloorBytes = 1 << 30
)

// New returns an empty disk for a node's data directory. The reads that fail are drawn from rng, which the disk then owns.
func New(dataDir string, rng *rand.Rand) *Disk {
	return &Disk{data: dataDir, raft: filepath.Join(dataDir, "raft"), mem: NewMemory(), changed: make(chan struct{}), rng: rng}
}

// Watch has a function called for each [Disk.Set]. The disk must not be in use yet.
func (d *Disk) Watch(onSet func(Trouble)) { d.onSet = &onSet }

// Set replaces the disk's faults. The zero value ends them.
func (d *Disk) Set(t Trouble) {
	d.requireExists()
	if d.onSet != nil {
		(*d.onSet)(t)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.trouble = t
	close(d.changed)
	d.changed = make(chan struct{})
}

// LosePower replaces the disk's contents with what a power loss at this moment
// would leave: all synced data and a percentage of the rest. Later writes of the
// running node do not reach the disk.
func (d *Disk) LosePower(percent int, rng *rand.Rand) {
	d.requireExists()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mem = d.mem.AfterPowerLoss(percent, rng)
}

// Stalled reports whether the disk blocks writes.
func (d *Disk) Stalled() bool {
	d.requireExists()
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.trouble.Stalled
}

// Release unblocks a stalled disk so that the node can close. The writes that were blocked are lost.
func (d *Disk) Release() {
	d.LosePower(100, rand.New(rand.NewPCG(0, 0)))
	d.Set(Trouble{})
}

// Wipe deletes a folder in the node's data directory. The node must be down.
func (d *Disk) Wipe(name string) error {
	fs := d.FS()
	return fs.RemoveAll(fs.PathJoin(d.data, name))
}

// FS returns the disk as a file system. A node must get a new one each time it starts.
func (d *Disk) FS() vfs.FS {
	d.requireExists()
	d.mu.Lock()
	defer d.mu.Unlock()
	return diskFS{FS: errorfs.Wrap(d.mem, errorfs.InjectorFunc(d.injectFault)), d: d}
}

// syncs are the operations that make data durable.
var syncs = []errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo}

func (d *Disk) injectFault(op errorfs.Op) error {
	for {
		d.mu.Lock()
		t, changed := d.trouble, d.changed
		d.mu.Unlock()
		write := op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose
		switch {
		case t.Stalled && write:
			<-changed
			continue
		case t.NoBlobs && write && strings.Contains(op.Path, "staging"):
			return syscall.EIO
		case t.BadReads > 0 && op.Kind == errorfs.OpFileReadAt && strings.Contains(op.Path, "/blobs/") && d.draw() < t.BadReads:
			return syscall.EIO
		}
		if t.Sync > 0 && slices.Contains(syncs, op.Kind) {
			time.Sleep(t.Sync)
		}
		return nil
	}
}

// draw returns a random number that is at least 0 and less than 1.
func (d *Disk) draw() float64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rng.Float64()
}

// diskFS is the file system of a Disk as the node uses it.
type diskFS struct {
	vfs.FS
	d *Disk
}

// Stat implements vfs.FS.
func (f diskFS) Stat(name string) (vfs.FileInfo, error) {
	info, err := f.FS.Stat(name)
	if err != nil && name == f.d.raft { // a Pebble log is on this disk, but a bbolt log is on the machine's own
		return vfs.Default.Stat(name)
	}
	return info, err
}

// GetDiskUsage implements vfs.FS.
func (f diskFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	free := uint64(diskFreeBytes)
	if f.d.trouble.Full {
		free = 1 << 20
	}
	return vfs.DiskUsage{AvailBytes: free, TotalBytes: diskBytes, UsedBytes: diskBytes - free}, nil
}

// Unwrap implements vfs.FS.
func (f diskFS) Unwrap() vfs.FS { return f.FS }
