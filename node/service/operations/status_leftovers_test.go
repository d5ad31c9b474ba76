package operations

import (
	"testing"

	"ringbin/cluster/peer"
)

func TestWhoKeepsLeftovers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		free            int64
		weakRing, keeps bool
	}{
		"enough space":                 {free: 900, keeps: true},
		"short of space":               {free: 150},
		"short of space, in weak ring": {free: 150, weakRing: true, keeps: true},
	} {
		left := peer.Leftovers{Blobs: 1, Bytes: 1, WaitMillis: 1000, WeakRing: c.weakRing}
		got := describeLeftovers(peer.Status{FreeBytes: c.free, TotalBytes: 1000, FloorBytes: 100, Leftovers: left}, 0)
		if keeps := got.KeptUntil != nil; keeps != c.keeps || got.WeakRing != c.weakRing {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
