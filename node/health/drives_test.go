package health

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

const gib = 1 << 30

// driveWith returns a drive of 100 GiB with a minimum of 2 GiB, and with `free` bytes free.
func driveWith(path string, free int64) storage.DriveStatus {
	return storage.DriveStatus{Path: path, State: storage.DriveOK, FreeBytes: free, TotalBytes: 100 * gib, FloorBytes: 2 * gib}
}

func TestDriveReasons(t *testing.T) {
	t.Parallel()
	unlisted := driveWith("/u", 50*gib)
	unlisted.Unlisted = true
	statuses := map[storage.NodeID]peer.Status{
		"1": {Name: "b", LargeBlobs: largeBlobsAdvised, Drives: []storage.DriveStatus{
			driveWith("/fine", 50*gib), driveWith("/full", 2*gib+1000), unlisted,
			{Path: "/failed", State: storage.DriveFailed, Reason: "input/output error"},
			{Path: "/other", State: storage.DriveForeign},
			{Path: "/moving", State: storage.DriveRemoving},
			{Path: "/stuck", State: storage.DriveRemoving, Reason: "no room"},
			{Path: "/gone", State: storage.DriveRemoved, Unlisted: true},
		}},
		"2": {Name: "a", Drives: []storage.DriveStatus{{Path: "/empty", State: storage.DriveMissing}, {Path: "/new", State: storage.DriveWaiting}}},
		"3": {Name: "c", LargeBlobs: largeBlobsAdvised},
		"4": {Name: "d", LargeBlobs: largeBlobsAdvised - 1},
	}
	var got strings.Builder
	for _, r := range DriveReasons(statuses) {
		fmt.Fprintf(&got, "%s %d %s\n", r.Code, r.Count, r.Text)
	}
	const want = `drive_out 2 drives are out of service: /empty on a (missing), /failed on b (failed: input/output error)
drive_foreign 1 drives belong to another node or cluster: /other on b (foreign)
drive_removal_stuck 1 the removal of drives is stuck: /stuck on b (removing: no room)
drive_full 1 drives have reached their minimum free space: /full on b
drive_unlisted 1 drives are in use but not listed in --drive: /u on b
drive_recommended 1 nodes without a drive store many large blobs: c (80000)
`
	if got.String() != want {
		t.Errorf("got:\n%swant:\n%s", &got, want)
	}
}

// Drives decide a node's room for content, and the data directory's volume of 10 GiB is still watched.
func TestSpaceWithDrives(t *testing.T) {
	t.Parallel()
	type drives = []storage.DriveStatus
	roomy, full := driveWith("/a", 50*gib), driveWith("/b", 2*gib)
	on := func(volume string, d storage.DriveStatus) storage.DriveStatus {
		d.Volume = volume
		return d
	}
	for name, c := range map[string]struct {
		dataFree            int64
		drives              drives
		totalGiB            int64
		takes, low, filling bool
	}{
		"no drives":           {5 * gib, nil, 10, true, false, false},
		"one of two is full":  {5 * gib, drives{roomy, full}, 200, true, false, false},
		"two share a volume":  {5 * gib, drives{on("v", full), on("w", full), on("v", roomy)}, 200, true, false, false},
		"all are full":        {5 * gib, drives{full, full}, 200, false, true, false},
		"nearly full":         {5 * gib, drives{driveWith("/a", 3*gib), full}, 200, true, false, true},
		"full data directory": {gib / 2, drives{roomy}, 100, false, true, false},
		"all have failed":     {5 * gib, drives{{State: storage.DriveFailed}}, 0, true, false, false}, // an outage is not a lack of space
		"the last is leaving": {5 * gib, drives{{State: storage.DriveRemoving, TotalBytes: 100 * gib}}, 10, true, false, false},
		"not claimed yet":     {5 * gib, drives{{State: storage.DriveWaiting, TotalBytes: 100 * gib}}, 100, true, false, false},
	} {
		st := peer.Status{FreeBytes: c.dataFree, TotalBytes: 10 * gib, FloorBytes: gib, Drives: c.drives}
		total, takes, low, filling := st.ContentSpace(gib).Total/gib, HasSpaceForContent(st, gib), IsDiskLow(st), IsDiskFilling(st)
		if total != c.totalGiB || takes != c.takes || low != c.low || filling != c.filling {
			t.Errorf("%s: %d GiB, takes content %t, low %t, filling %t", name, total, takes, low, filling)
		}
	}
}
