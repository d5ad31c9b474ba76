package coder

import (
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

func TestOnlyDrivesThatLeaveAGapPauseTheCoder(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		drive  storage.DriveStatus
		pauses bool
	}{
		"working":              {storage.DriveStatus{State: storage.DriveOK, Blobs: 1}, false},
		"failed":               {storage.DriveStatus{State: storage.DriveFailed}, true},
		"being removed":        {storage.DriveStatus{State: storage.DriveRemoving}, true},
		"replaced":             {storage.DriveStatus{State: storage.DriveMissing, Displaced: true, Blobs: 1}, true},
		"replaced and rebuilt": {storage.DriveStatus{State: storage.DriveMissing, Displaced: true}, false},
		"a clone":              {storage.DriveStatus{State: storage.DriveForeign, Conflict: storage.ConflictClone}, false},
	} {
		if fault := describeFault(peer.Status{Drives: []storage.DriveStatus{tc.drive}}); (fault != "") != tc.pauses {
			t.Errorf("%s: the fault is %q", name, fault)
		}
	}
}

func TestNewContentWaitsForAtMostADay(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for _, c := range []struct {
		age, grace time.Duration
		want       bool
	}{
		{time.Minute, time.Hour, true},
		{time.Hour, time.Hour, false},
		{day - time.Second, 7 * day, true},
		{day, 7 * day, false},
	} {
		if got := isRecent(c.age, c.grace); got != c.want {
			t.Errorf("content of the age %v, with a grace period of %v: recent is %t", c.age, c.grace, got)
		}
	}
}
