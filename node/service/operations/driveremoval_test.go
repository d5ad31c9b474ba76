package operations

import (
	"io"
	"strconv"
	"strings"
	"testing"

	"ringbin/storage"
)

func TestDriveRemovalRisk(t *testing.T) {
	t.Parallel()
	type drives = []storage.DriveStatus
	holding := func(id string, state storage.DriveState, bytes int64) storage.DriveStatus {
		return storage.DriveStatus{ID: id, Path: "/" + id, State: state, Blobs: bytes / 10, Bytes: bytes}
	}
	withRoom := func(room int64) storage.DriveStatus {
		return storage.DriveStatus{ID: "other", State: storage.DriveOK, FreeBytes: room + 50, FloorBytes: 50}
	}
	shared := withRoom(60)
	shared.Volume = "v"
	full := holding("a", storage.DriveOK, 100)
	for name, c := range map[string]struct {
		drives   drives // the first one is removed
		dataRoom int64
		want     string
	}{
		"fits on another drive":       {drives{full, withRoom(100)}, 0, ""},
		"does not fit":                {drives{full, withRoom(99)}, 1000, "other drives have only 99 B free"},
		"another removal needs room":  {drives{full, withRoom(100), holding("b", storage.DriveRemoving, 30)}, 0, "only 70 B free"},
		"two on one volume":           {drives{full, shared, shared}, 0, "only 60 B free"},
		"the other has failed":        {drives{full, holding("b", storage.DriveFailed, 0)}, 1000, "only 0 B free"},
		"the last drive fits":         {drives{full}, 100, ""},
		"the last drive does not fit": {drives{full}, 99, "the data directory has only 99 B free"},
		"out of service":              {drives{holding("a", storage.DriveMissing, 100), withRoom(1000)}, 0, "10 of its blobs (100 B), so it may hold their only replicas"},
		"out of service and replaced": {drives{holding("a", storage.DriveFailed, 0)}, 0, ""},
	} {
		if got := driveRemovalRisk(c.drives[0], c.drives, c.dataRoom, "replicas"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestSharedDriveRisk(t *testing.T) {
	t.Parallel()
	const ok, failed, removing = storage.DriveOK, storage.DriveFailed, storage.DriveRemoving
	type states = []storage.DriveState
	for name, c := range map[string]struct {
		states   states // the first drive is removed
		siblings int
		risky    bool
	}{
		"enough drives are left":   {states{ok, ok, ok}, 2, false},
		"too few are left":         {states{ok, ok, ok}, 3, true},
		"another has failed":       {states{ok, ok, failed}, 2, true},
		"another is being removed": {states{ok, ok, removing}, 2, true},
		"nothing is coded":         {states{ok, ok}, 0, false},
		"the last drive":           {states{ok}, 2, false},
		"it has failed itself":     {states{failed, ok}, 2, false},
		"it is being removed":      {states{removing, ok}, 2, false},
	} {
		var drives []storage.DriveStatus
		for i, state := range c.states {
			drives = append(drives, storage.DriveStatus{Path: "/" + strconv.Itoa(i), State: state, Blobs: 1})
		}
		if got := sharedDriveRisk(drives[0], drives, c.siblings); (got != "") != c.risky {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestCloneRemovalRiskText(t *testing.T) {
	t.Parallel()
	if risk := cloneRemovalRisk("/clone", 0, nil, "replicas"); risk != "" {
		t.Errorf("the original has all blobs: %q", risk)
	}
	if risk := cloneRemovalRisk("/clone", 0, io.EOF, "replicas"); !strings.Contains(risk, "could not be checked") {
		t.Errorf("an unreadable clone: %q", risk)
	}
}
