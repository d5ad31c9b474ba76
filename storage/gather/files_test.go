package gather

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// flushesOfFiles is how many flushes in a row a group of files takes.
const flushesOfFiles = 5

// uploadFiles returns the flushes of the disk for each upload, and the uploads that have waited at the gate.
func uploadFiles(t *testing.T, l load) (flushes float64, waits int64) {
	t.Helper()
	c := newCluster(t, 1, slowFlush)
	disk := &c.nodes[0].disk
	gate := New[chan struct{}](Files)
	var flushing, waited atomic.Int64

	l.run(func(client int) {
		flushed, began := make(chan struct{}), time.Now()
		group, done := gate.Join(flushed)
		if time.Since(began) > 0 {
			waited.Add(1)
		}
		if group != nil {
			if flushing.Add(1) > 1 {
				t.Error("two groups are flushed concurrently")
			}
			for range flushesOfFiles {
				disk.flush()
			}
			flushing.Add(-1)
		}
		for _, member := range group {
			close(member)
		}
		<-flushed
		done()
		c.delete(client) // the log entry
	})
	return float64(disk.flushes.Load()) / float64(l.clients*l.requests), waited.Load()
}

// TestFilesShareFlushes: a lone upload takes six flushes, and four that never wait for each other take three each.
func TestFilesShareFlushes(t *testing.T) {
	t.Parallel()
	sending := func(r *rand.Rand) time.Duration { return slowFlush + upTo(3*slowFlush)(r) }
	for name, c := range map[string]struct {
		load    load
		flushes float64
	}{
		"one client":   {load{1, 50, sending}, 6},
		"two clients":  {load{2, 100, sending}, 3.2},
		"four clients": {load{4, 100, sending}, 1.7},
		"slow clients": {load{4, 100, upTo(9 * slowFlush)}, 1.7},
		"many clients": {load{32, 50, sending}, 0.3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				flushes, waits := uploadFiles(t, c.load)
				t.Logf("an upload takes %.2f flushes", flushes)
				if flushes > c.flushes {
					t.Errorf("the files do not share their flushes: want at most %v", c.flushes)
				}
				if c.load.clients == 1 && waits > 0 {
					t.Errorf("a single client has waited %d times", waits)
				}
			})
		})
	}
}
