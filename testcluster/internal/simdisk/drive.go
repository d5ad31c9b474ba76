package simdisk

import (
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"path"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Drive is a simulated volume for large blobs. It has a size, and its files use up its space.
// A node reaches it through [Mounts].
type Drive struct {
	size int64

	mu       sync.Mutex // protects the fields below; never held while waiting
	mem      Memory
	files    map[string]int64 // cached result of Files; each operation resets it to nil
	used     int64            // at least the size of all files: writes raise it, and only a recount lowers it
	faults   DriveFaults
	unmounts int             // a file that was opened before an unmount stays unusable
	changed  chan struct{}   // closed and replaced at each change of faults or unmounts
	accesses int64           // operations that have reached the drive
	flipped  map[string]byte // by path: the damaged byte that FlipBit has left
	reowned  map[string]bool // the files and directories that belong to another user
	locks    []io.Closer     // taken since the last unmount; closing one again does nothing
}

// DriveFaults is the set of faults of a drive.
type DriveFaults struct {
	Pulled bool // the drive is not mounted, so its path is an empty directory
	Broken bool // every operation fails with EIO
	Hung   bool // every operation blocks
	Full   bool // other files take all free space

	ReadOnly bool // every change fails with EROFS
	NoInodes bool // creating a file or directory fails with ENOSPC, although there is free space

	Taken int64 // bytes that other files take
}

// NewDrive returns an empty drive with a size in bytes.
func NewDrive(size int64) *Drive {
	return &Drive{size: size, mem: NewMemory(), changed: make(chan struct{}), flipped: map[string]byte{}, reowned: map[string]bool{}}
}

// Clone returns a drive with the same size and files, and without faults.
func (d *Drive) Clone() *Drive {
	clone := NewDrive(d.Size())
	d.mu.Lock()
	clone.mem = d.mem
	d.mu.Unlock()
	clone.losePower(100, rand.New(rand.NewPCG(0, 0))) // it continues on a copy
	return clone
}

// Size returns the size of the drive in bytes.
func (d *Drive) Size() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.size
}

// Resize changes the drive's size, and keeps its files.
func (d *Drive) Resize(size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.size = size
}

// Faults returns the drive's current faults.
func (d *Drive) Faults() DriveFaults {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.faults
}

// ChangeFaults calls change with the drive's faults, and applies the result.
func (d *Drive) ChangeFaults(change func(*DriveFaults)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if change(&d.faults); d.faults.Pulled {
		d.unmounts++
	}
	d.wakeWaiters()
}

// track returns a lock that also ends when the drive is unmounted, because locks do not travel with a drive.
func (d *Drive) track(lock io.Closer) io.Closer {
	d.mu.Lock()
	defer d.mu.Unlock()
	lock = closerFunc(sync.OnceValue(lock.Close))
	d.locks = append(d.locks, lock)
	return lock
}

type closerFunc func() error

func (f closerFunc) Close() error { return f() }

// unmount makes the drive's open files and blocked operations fail, and releases its locks.
func (d *Drive) unmount() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, lock := range d.locks {
		_ = lock.Close() // in memory, that cannot fail
	}
	d.locks = nil
	d.unmounts++
	d.wakeWaiters()
}

func (d *Drive) wakeWaiters() {
	close(d.changed)
	d.changed = make(chan struct{})
}

// Accesses returns the number of operations that nodes have sent to the drive, including those that only read metadata.
func (d *Drive) Accesses() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.accesses
}

// Contents returns the drive's files with "/" as their root. It ignores the drive's faults and counts no access.
// Callers may write to it only before the drive is mounted.
func (d *Drive) Contents() vfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem
}

// Files returns the sizes of the drive's files by their paths in [Drive.Contents].
func (d *Drive) Files() map[string]int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.cachedFiles())
}

// cachedFiles saves tests that poll a drive from listing its hundreds of directories each time.
func (d *Drive) cachedFiles() map[string]int64 {
	if d.files == nil {
		d.files = fileSizes(d.mem, "/")
	}
	return d.files
}

func (d *Drive) dropCachedFiles() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files = nil
}

// fileSizes returns the sizes of the files below a directory. It skips files that disappear meanwhile.
func fileSizes(fs vfs.FS, root string) map[string]int64 {
	sizes := map[string]int64{}
	for dirs := []string{root}; len(dirs) > 0; dirs = dirs[1:] {
		names, _ := fs.List(dirs[0]) // in memory, the only error is that it has disappeared
		for _, name := range names {
			name = path.Join(dirs[0], name)
			switch info, err := fs.Stat(name); {
			case err != nil:
			case info.IsDir():
				dirs = append(dirs, name)
			default:
				sizes[name] = info.Size()
			}
		}
	}
	return sizes
}

// Usage returns the drive's used and free space.
func (d *Drive) Usage() vfs.DiskUsage {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.recount()
	used := min(d.used+d.faults.Taken, d.size)
	if d.faults.Full {
		used = d.size
	}
	return vfs.DiskUsage{TotalBytes: uint64(d.size), UsedBytes: uint64(used), AvailBytes: uint64(d.size - used)}
}

func (d *Drive) recount() {
	d.used = 0
	for _, size := range d.cachedFiles() {
		d.used += size
	}
}

// allocate takes space for a write, or returns ENOSPC or EROFS.
func (d *Drive) allocate(bytes int) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faults.ReadOnly {
		return syscall.EROFS
	}
	limit := d.size - d.faults.Taken - int64(bytes)
	if d.used > limit {
		d.recount()
	}
	if d.faults.Full || d.used > limit {
		return syscall.ENOSPC
	}
	d.used += int64(bytes)
	return nil
}

func (d *Drive) losePower(percent int, rng *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mem, d.files = d.mem.AfterPowerLoss(percent, rng), nil
	d.recount()
}

// FlipBit damages one of [Drive.Files]. A file that is still damaged stays as it is.
func (d *Drive) FlipBit(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return ChangeMiddleByte(d.mem, name, func(b byte) byte {
		if damaged, ok := d.flipped[name]; !ok || b != damaged {
			d.flipped[name] = b ^ 1
		}
		return d.flipped[name]
	})
}

// RestoreBits undoes [Drive.FlipBit] in the files that have not been replaced or deleted since.
func (d *Drive) RestoreBits() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, damaged := range d.flipped {
		_ = ChangeMiddleByte(d.mem, name, func(b byte) byte { // it fails only if the file is gone
			if b == damaged {
				return b ^ 1
			}
			return b
		})
	}
	clear(d.flipped)
}

// ChangeMiddleByte replaces the byte in the middle of a file by the result of change, durably.
func ChangeMiddleByte(fs vfs.FS, name string, change func(byte) byte) error {
	info, err := fs.Stat(name) // OpenReadWrite would create a missing file
	if err != nil {
		return err
	}
	f, err := fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	b := make([]byte, 1)
	if _, err = f.ReadAt(b, info.Size()/2); err == nil {
		_, err = f.WriteAt([]byte{change(b[0])}, info.Size()/2)
	} else if errors.Is(err, io.EOF) && info.Size() > 0 {
		err = errors.Join(err, fs.Remove(name)) // it was deleted after Stat, so OpenReadWrite has created it
	}
	return errors.Join(err, f.Sync(), f.Close())
}
