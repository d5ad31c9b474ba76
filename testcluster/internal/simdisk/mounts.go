package simdisk

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Mounts are the mount points of one machine, with the drives that are mounted there.
// They are numbered from 0, and are the only entries of one directory.
type Mounts struct {
	root string
	bare *Drive // the system disk, which has the directories that a mounted drive hides

	mu      sync.RWMutex // protects the fields below; read-locked during each operation on a drive, but not while it hangs
	drives  []*Drive
	process *process
	boots   int   // power losses so far
	trap    *trap // nil: none is set
}

// process is one run of a node, from its start to its end.
type process struct {
	ended chan struct{}
	boot  int // Mounts.boots at its start; after a power loss, its operations fail
}

// NewMounts returns a machine without drives, whose mount points will be in the directory root.
func NewMounts(root string) *Mounts {
	return &Mounts{root: root, bare: NewDrive(diskBytes), process: &process{ended: make(chan struct{})}}
}

// Root returns the directory of the mount points.
func (m *Mounts) Root() string { return m.root }

// Path returns the path of mount point i.
func (m *Mounts) Path(i int) string { return filepath.Join(m.root, strconv.Itoa(i)) }

// Drives returns the drives by mount point, including those that are pulled.
func (m *Mounts) Drives() []*Drive {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Clone(m.drives)
}

// Add mounts a drive at a new mount point and returns its number.
func (m *Mounts) Add(d *Drive) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := len(m.drives)
	m.drives = append(m.drives, d)
	return i, m.bare.Contents().MkdirAll(strconv.Itoa(i), 0o700)
}

// Replace mounts another drive at mount point i. Open files of the former drive fail from now on.
func (m *Mounts) Replace(i int, d *Drive) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drives[i].unmount()
	m.drives[i] = d
}

// Swap exchanges the drives of two mount points.
func (m *Mounts) Swap(i, j int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.drives[i].unmount()
	m.drives[j].unmount()
	m.drives[i], m.drives[j] = m.drives[j], m.drives[i]
}

// Strays lists what was written below the mount points while no drive was mounted there.
func (m *Mounts) Strays() (strays []string) {
	for i := range m.Drives() {
		names, _ := m.bare.Contents().List(strconv.Itoa(i)) // Add has created it
		for _, name := range names {
			strays = append(strays, filepath.Join(m.Path(i), name))
		}
	}
	return strays
}

// LosePower leaves on each drive what a power loss would leave: all synced data and a percentage of the rest.
// It calls cutDisk to do the same to the disk with the data directory. No operation reaches a drive in between,
// so all volumes lose power at one instant. Later operations of the running node fail.
func (m *Mounts) LosePower(percent int, rng *rand.Rand, cutDisk func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	cutDisk()
	for _, d := range m.drives {
		d.losePower(percent, rng)
	}
	m.boots++
	if m.trap != nil {
		close(m.trap.released)
		m.trap = nil
	}
	m.endProcess()
}

// EndProcess tells the machine that its node has exited or was killed. That node's operations on hanging drives
// fail, so that its goroutines can end.
func (m *Mounts) EndProcess() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endProcess()
}

func (m *Mounts) endProcess() {
	close(m.process.ended)
	m.process = &process{ended: make(chan struct{}), boot: m.boots}
}

// FS returns the machine's file system: the drives at their mount points, and disk everywhere else.
// A node must get a new one each time it starts.
func (m *Mounts) FS(disk vfs.FS) vfs.FS {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return mountFS{FS: disk, mounts: m, process: m.process}
}

// volume is a drive as one process sees it during one mount.
type volume struct {
	mounts   *Mounts
	process  *process
	drive    *Drive
	unmounts int
}

// resolve returns the volume of a path, and the path within it. The volume is nil for a path on the disk.
func (m *Mounts) resolve(p *process, name string) (*volume, string) {
	below, ok := strings.CutPrefix(filepath.Clean(name)+"/", m.root+"/")
	if !ok {
		return nil, name
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	point, within, _ := strings.Cut(below, "/")
	if i, err := strconv.Atoi(point); err == nil && i >= 0 && i < len(m.drives) {
		d := m.drives[i]
		d.mu.Lock()
		defer d.mu.Unlock()
		if !d.faults.Pulled {
			return &volume{m, p, d, d.unmounts}, filepath.Join("/", within)
		}
	}
	return &volume{m, p, m.bare, 0}, filepath.Join("/", below)
}

// runOnPath runs one operation on a path of the volume, unless the drive refuses that kind of access.
func (v *volume) runOnPath(needs access, name string, op func(Memory) error) error {
	if needs.changesDrive() {
		v.countWrite()
	}
	return v.runWithFaults(func(mem Memory) error {
		if err := v.drive.checkAccess(mem, needs, name); err != nil {
			return err
		}
		return op(mem)
	})
}

// runWithFaults runs one operation on the volume, subject to the drive's faults.
func (v *volume) runWithFaults(op func(Memory) error) error {
	for {
		hungUntil, err := v.runUnlessHanging(op)
		if hungUntil == nil {
			return err
		}
		select {
		case <-hungUntil:
		case <-v.process.ended:
			return syscall.EIO
		}
	}
}

// runUnlessHanging runs an operation unless the drive hangs. In that case it returns a channel that signals the drive's
// next change.
func (v *volume) runUnlessHanging(op func(Memory) error) (hungUntil <-chan struct{}, err error) {
	v.mounts.mu.RLock()
	defer v.mounts.mu.RUnlock()
	d := v.drive
	d.mu.Lock()
	d.accesses++
	mem, faults, changed, unmounted := d.mem, d.faults, d.changed, d.unmounts != v.unmounts
	d.mu.Unlock()
	switch {
	case v.process.boot != v.mounts.boots || unmounted || faults.Broken:
		return nil, syscall.EIO
	case faults.Hung:
		return changed, nil
	}
	defer d.dropCachedFiles()
	return nil, op(mem)
}
