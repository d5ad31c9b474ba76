package drive

import (
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// DefaultMinFreePercent is the share of a volume that stays free unless the marker says otherwise.
// It is lower than for the data directory, because files need no room for compactions.
const DefaultMinFreePercent = 2

const (
	usageTTL = time.Second
	// refusalTTL is how long a drive counts as full after a write has found no space. The free bytes do
	// not show a lack of inodes or a quota, so only another write can tell that there is room again.
	refusalTTL = time.Minute
	// unlimitedRoom is the room on a file system that does not report its usage.
	unlimitedRoom = 1 << 50
)

// MeasureUsage asks the file system for the drive's free space.
func (d *Drive) MeasureUsage() {
	d.RetestIfRefusing(refusalTTL)
	usage, err := runWithTimeout(d, func() (vfs.DiskUsage, error) { return d.fs.GetDiskUsage(d.blobDir()) })
	if err != nil && !errors.Is(err, vfs.ErrUnsupported) {
		_ = d.failOnWriteError(err) // the next operation returns the failure
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usage, d.measured = usage, time.Now()
}

func (d *Drive) setRefusing(refusing bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.refused = (time.Time{}); refusing {
		d.refused = time.Now()
	}
}

// RetestIfRefusing tests a write if the last one found no space, at least the given time ago.
func (d *Drive) RetestIfRefusing(after time.Duration) {
	d.mu.Lock()
	due := !d.refused.IsZero() && time.Since(d.refused) >= after
	d.mu.Unlock()
	if due {
		_ = d.Probe() // the next operation returns a failure
	}
}

// LoadDevice asks the file system which device the drive is on.
func (d *Drive) LoadDevice() error {
	info, err := runWithTimeout(d, func() (vfs.FileInfo, error) { return d.fs.Stat(d.blobDir()) })
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.device = info.DeviceID()
	return nil
}

// HasDevice reports whether the file system has named a device, without which Volume cannot tell volumes of one size apart.
func (d *Drive) HasDevice() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.device != vfs.DeviceID{}
}

// Volume describes the drive's file system as of LoadDevice. If it differs from that of an earlier period
// of use, the files may have been copied to another volume.
func (d *Drive) Volume() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return fmt.Sprintf("%s/%d", d.device, d.usage.TotalBytes)
}

// RefreshUsage calls MeasureUsage unless the last measurement is recent.
func (d *Drive) RefreshUsage() {
	d.mu.Lock()
	stale := time.Since(d.measured) > usageTTL
	d.mu.Unlock()
	if stale {
		d.MeasureUsage()
	}
}

// Usage returns the free and total bytes of the last measurement, and the bytes that must stay free.
// A drive that refuses writes for lack of space has no free bytes.
func (d *Drive) Usage() (free, total, floor int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.refused.IsZero() {
		free = int64(d.usage.AvailBytes)
	}
	return free, int64(d.usage.TotalBytes), d.minFreeBytes()
}

// minFreeBytes returns the bytes that must stay free. The caller holds d.mu.
func (d *Drive) minFreeBytes() int64 {
	if d.marker.MinFree > 0 {
		return d.marker.MinFree
	}
	return int64(d.usage.TotalBytes) / 100 * DefaultMinFreePercent
}

// AvailableBytes returns how many more bytes may be reserved. It is negative below the minimum free space.
func (d *Drive) AvailableBytes() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.refused.IsZero() {
		return -1
	}
	if d.usage.TotalBytes == 0 {
		return unlimitedRoom
	}
	return int64(d.usage.AvailBytes) - d.minFreeBytes() - d.reserved
}

// Reserve sets space aside for a file, until Release is called with the same size.
func (d *Drive) Reserve(size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reserved += size
	d.writers++
}

// Release ends a reservation.
func (d *Drive) Release(size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reserved -= size
	d.writers--
}

// HasReservations reports whether any reservation has not been released.
func (d *Drive) HasReservations() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.writers > 0
}
