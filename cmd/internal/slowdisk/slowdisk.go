// Package slowdisk mounts ext4 on a simulated disk, which serves one request at a time, can be slowed down, and counts
// what reaches it. The disk is a file that this process serves with FUSE, behind a loop device. That needs Linux and root.
package slowdisk

import (
	"sync"
	"time"
)

// Speed is that of a disk. The zero value adds no delay.
type Speed struct {
	Flush          time.Duration // to empty its write cache
	BytesPerSecond int64         // for reads and writes; 0: unlimited
}

// Counts are what a disk has done since it was mounted.
type Counts struct{ Flushes, Written int64 }

// Disk is a mounted disk.
type Disk struct {
	unmount func() error

	busy sync.Mutex // held during a request

	mu     sync.Mutex // protects the fields below
	speed  Speed
	counts Counts
	dirty  bool // its write cache is not empty
}

// SetSpeed applies to the requests that begin afterwards.
func (d *Disk) SetSpeed(s Speed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.speed = s
}

// Counts returns the current counts.
func (d *Disk) Counts() Counts {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.counts
}

// Close unmounts the disk, which no process may use any more.
func (d *Disk) Close() error {
	d.SetSpeed(Speed{})
	return d.unmount()
}

// transfer takes as long as reading or writing some bytes.
func (d *Disk) transfer(bytes int, isWrite bool) {
	d.mu.Lock()
	rate := d.speed.BytesPerSecond
	if isWrite {
		d.counts.Written += int64(bytes)
		d.dirty = true
	}
	d.mu.Unlock()

	if rate > 0 {
		d.occupy(time.Duration(bytes) * time.Second / time.Duration(rate))
	}
}

// flush takes no time if the write cache is empty.
func (d *Disk) flush() {
	d.mu.Lock()
	wasDirty := d.dirty
	delay := d.speed.Flush
	if wasDirty {
		d.counts.Flushes++
		d.dirty = false
	}
	d.mu.Unlock()

	if wasDirty {
		d.occupy(delay)
	}
}

func (d *Disk) occupy(delay time.Duration) {
	d.busy.Lock()
	defer d.busy.Unlock()
	time.Sleep(delay)
}
