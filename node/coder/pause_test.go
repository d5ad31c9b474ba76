package coder

import (
	"testing"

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
