package coder

import (
	"testing"
	"testing/synctest"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// withDrives returns the status of a node whose drives have 1000 bytes each, of which the given numbers are used.
func withDrives(used ...int64) (st peer.Status) {
	for _, bytes := range used {
		st.Drives = append(st.Drives, storage.DriveStatus{State: storage.DriveOK, Bytes: bytes, FreeBytes: 1000 - bytes, TotalBytes: 1000})
	}
	return st
}

func TestAllowanceLeavesRoomForUploadsAndRebuilds(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		st   peer.Status
		want int64
	}{
		"no drives":              {peer.Status{FreeBytes: 500, TotalBytes: 1000, FloorBytes: 100}, 200},
		"below its minimum":      {peer.Status{FreeBytes: 50, TotalBytes: 1000, FloorBytes: 100}, 0},
		"one drive":              {withDrives(720), 140},
		"room for both":          {withDrives(100, 100, 100), 1350},
		"half would be too much": {withDrives(550, 550, 550), 350},
		"hardly any to spare":    {withDrives(660, 660, 660), 127},
		"no room for a rebuild":  {withDrives(800, 800, 800), 300},
	} {
		if got := Allowance(tc.st); got != tc.want {
			t.Errorf("%s: %d, want %d", name, got, tc.want)
		}
	}
}

func TestRoundLastsUntilTheOldFormsAreErased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var r round
		grace := time.Hour
		want := func(when string, st peer.Status, bytes int64) {
			t.Helper()
			r.renewIfOver(grace)
			if got := r.available("n", st, 3); got != bytes {
				t.Errorf("%s: %d bytes, want %d", when, got, bytes)
			}
		}
		want("at first", withDrives(400), 100)
		r.spend(grant{"n": {left: 40, total: 1000}})
		want("with an outdated status", withDrives(400), 40)
		want("after uploads", withDrives(940), 10)
		want("with another drive", withDrives(1000, 400), 100)
		time.Sleep(time.Hour)
		want("before the erasure", withDrives(400), 40)
		time.Sleep(time.Hour)
		want("after it", withDrives(400), 100)

		r.spend(grant{"n": {left: 40, total: 1000}})
		time.Sleep(2 * time.Minute)
		want("in the next round", withDrives(400), 40)
		grace = time.Minute
		want("with a shorter grace period", withDrives(400), 100)
	})
}
