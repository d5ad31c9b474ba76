// Package slowdisk mounts a real file system on a simulated disk, which serves one request at a time, can be slowed down,
// can lose power, and counts what reaches it. The disk is a file that this process serves with FUSE, behind a loop
// device. That needs Linux and root.
package slowdisk

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// FileSystem is the name of a file system, as mount knows it.
type FileSystem string

// The supported file systems.
const (
	Ext4 FileSystem = "ext4"
	XFS  FileSystem = "xfs"
)

// Options describe a disk.
type Options struct {
	FileSystem FileSystem
	// Volatile lets a power cut lose the writes since the last flush. It costs a read for each write.
	Volatile bool
}

// Speed is that of a disk. The zero value adds no delay.
type Speed struct {
	Flush          time.Duration // to empty its write cache
	BytesPerSecond int64         // for reads and writes; 0: unlimited
}

// Counts are what a disk has done since it was mounted.
type Counts struct{ Flushes, Written int64 }

// Disk is a mounted disk.
type Disk struct {
	remount func(context.Context) error
	unmount func() error

	busy sync.Mutex // held during a request

	mu     sync.Mutex // protects the fields below
	speed  Speed
	counts Counts
	dirty  bool // it was written to since the last flush
	cache  *writeCache
	stall  func() // if not nil, each flush calls it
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

// StallFlushes makes all further flushes wait for [Disk.CutPower]. The channel is closed when the first one waits.
func (d *Disk) StallFlushes() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()

	stalled := make(chan struct{})
	report := sync.OnceFunc(func() { close(stalled) })
	off := d.cache.off
	d.stall = func() {
		report()
		<-off
	}
	return stalled
}

// CutPower loses each sector of 512 bytes that has not been flushed with a chance from 0 to 1, and returns their number.
// All requests then fail until [Disk.PowerOn], including a flush in progress. It does nothing to a disk that is off.
func (d *Disk) CutPower(chance float64, random *rand.Rand) (lostSectors int, _ error) {
	d.mu.Lock()
	cache := d.cache
	d.mu.Unlock()
	return cache.cut(chance, random)
}

// PowerOn mounts a disk again after [Disk.CutPower], at full speed. No process may use it any more. As after a reboot,
// the page cache is empty, and the file system replays its journal.
func (d *Disk) PowerOn(ctx context.Context) error {
	d.SetSpeed(Speed{})
	return d.remount(ctx)
}

func (d *Disk) useCache(c *writeCache) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cache = c
	d.stall = nil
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
	stall := d.stall
	if wasDirty {
		d.counts.Flushes++
		d.dirty = false
	}
	d.mu.Unlock()

	if stall != nil {
		stall()
	}
	if wasDirty {
		d.occupy(delay)
	}
}

func (d *Disk) occupy(delay time.Duration) {
	d.busy.Lock()
	defer d.busy.Unlock()
	time.Sleep(delay)
}
