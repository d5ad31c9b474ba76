// Package inflight decides how many files a command transfers concurrently.
//
// Concurrent files share round trips and disk flushes, so a fast link needs many. On a slow link they would wait in
// buffers until their requests time out. A Window therefore limits their total size, and adapts it to the link.
package inflight

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// Limits of a Window.
const (
	// FilesDefault is the usual limit on concurrent files. A node admits twice as many requests of an anonymous client.
	FilesDefault = 32
	// BytesMax is the largest size of a window. Larger files gain nothing from each other, and make a hard drive seek.
	BytesMax = 64 << 20

	bytesMin = 256 << 10       // passes at the lowest rate that a node accepts before its grace period is over
	quickMax = 2 * time.Second // a transfer that takes longer shrinks the window
)

// Window admits files in the order of their arrival. It may be used by several goroutines.
type Window struct {
	slots     *semaphore.Weighted // each stands for an equal share of the window's bytes
	slotCount int64
	weightMax int64

	turn sync.Mutex // makes a file wait for the earlier ones before it is weighed, because the window may grow meanwhile

	mu       sync.Mutex // protects the fields below
	bytes    int64
	underWay int64 // bytes of the transfers that are being measured
}

// New returns a Window for at most filesMax concurrent files, which admits filesMin of them whatever their size.
func New(filesMin, filesMax int) *Window {
	return &Window{
		slots:     semaphore.NewWeighted(int64(filesMax)),
		slotCount: int64(filesMax),
		weightMax: int64(max(1, filesMax/filesMin)),
		bytes:     bytesMin,
	}
}

// Acquire waits until there is room for a file of `size` bytes. The caller calls `release` when it is done with the file.
func (w *Window) Acquire(ctx context.Context, size int64) (release func(), err error) {
	w.turn.Lock()
	defer w.turn.Unlock()

	weight := w.weigh(size)
	if err := w.slots.Acquire(ctx, weight); err != nil {
		return nil, context.Cause(ctx)
	}
	return func() { w.slots.Release(weight) }, nil
}

func (w *Window) weigh(size int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()

	slotBytes := w.bytes / w.slotCount
	return min(max(size-1, 0)/slotBytes+1, w.weightMax)
}

// Measure calls `transfer`, which must send or receive `size` bytes, and adapts the window to the time that this takes.
// Only a success makes it grow, because a failure may have transferred nothing. It grows to at most twice the bytes in
// flight, because quick small files do not show that the link has the bandwidth for large ones.
func (w *Window) Measure(size int64, transfer func() error) error {
	w.mu.Lock()
	w.underWay += size
	bytesProven := w.underWay
	w.mu.Unlock()

	began := time.Now()
	err := transfer()
	took := time.Since(began)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.underWay -= size
	if took > quickMax {
		w.bytes = max(w.bytes/2, bytesMin)
	} else if err == nil {
		grown := min(w.bytes+size, 2*bytesProven, BytesMax)
		w.bytes = max(w.bytes, grown)
	}
	return err
}
