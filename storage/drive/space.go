package drive

import (
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// DefaultMinFreePercent is the share of a volume that stays free unless the marker says otherwise.
// It is lower than for the data directory, because files need no room for compactions.
const DefaultMinFreePercent = 2

const (
	usageTTL = time.Second
	// unlimitedRoom is the room on a file system that does not report its usage.
	unlimitedRoom = 1 << 50
)

// MeasureUsage asks the file system for the drive's free space.
func (d *Drive) MeasureUsage() {
	usage, err := runWithTimeout(d, func() (vfs.DiskUsage, error) { return d.fs.GetDiskUsage(d.blobDir()) })
	if err != nil && !errors.Is(err, vfs.ErrUnsupported) {
		_ = d.failOnWriteError(err) // the next operation returns the failure
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usage, d.measured = usage, time.Now()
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
func (d *Drive) Usage() (free, total, floor int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return int64(d.usage.AvailBytes), int64(d.usage.TotalBytes), d.minFreeBytes()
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
