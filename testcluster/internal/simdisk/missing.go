package simdisk

import (
	"sync/atomic"
	"testing"
)

// lastAsker is the test that got a missing disk last. Programs may compare such a disk with nil, so the disk itself
// cannot name its test.
var lastAsker atomic.Pointer[testing.TB]

// Missing returns the nil disk of a node that has none. Its methods fail the test.
func Missing(tb testing.TB) *Disk {
	tb.Helper()
	lastAsker.Store(&tb)
	tb.Cleanup(func() { lastAsker.CompareAndSwap(&tb, nil) })
	return nil
}

func (d *Disk) requireExists() {
	const advice = "the node has no simulated disk: start the cluster with Options.Disks"
	if d != nil {
		return
	}
	if tb := lastAsker.Load(); tb != nil {
		(*tb).Fatal(advice)
	}
	panic(advice)
}
