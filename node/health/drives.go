package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// largeBlobsAdvised is the number of large blobs in a data directory from which health recommends a
// drive. It leaves time to act before about 100,000, where memory use and startup time become a problem.
const largeBlobsAdvised = 80_000

// driveChecks are the health reasons that name single drives.
var driveChecks = []struct {
	code    string
	applies func(storage.DriveStatus) bool
	text    string
}{
	{CodeDriveOut, func(d storage.DriveStatus) bool { return d.Out() && d.State != storage.DriveForeign }, "drives are out of service"},
	{CodeDriveForeign, func(d storage.DriveStatus) bool { return d.State == storage.DriveForeign }, "drives belong to another node or cluster"},
	{CodeDriveStuck, func(d storage.DriveStatus) bool { return d.State == storage.DriveRemoving && d.Reason != "" }, "the removal of drives is stuck"},
	{CodeDriveFull, storage.DriveStatus.Full, "drives have reached their minimum free space"},
	{CodeDriveUnlisted, func(d storage.DriveStatus) bool { return d.Unlisted && d.State == storage.DriveOK }, "drives are in use but not listed in --drive"},
}

// DriveReasons returns the health reasons for the drives that the members report. It also
// recommends a drive for members that have none and store many large blobs.
func DriveReasons(statuses map[storage.NodeID]peer.Status) []Reason {
	name := func(st peer.Status) string { return cmp.Or(st.Name, string(st.ID)) }
	members := slices.SortedFunc(maps.Values(statuses), func(a, b peer.Status) int { return cmp.Compare(name(a), name(b)) })
	var reasons []Reason
	add := func(code, text string, named []string) {
		if len(named) > 0 {
			reasons = append(reasons, Reason{Code: code, Count: int64(len(named)), Text: AppendMemberNames(text, named)})
		}
	}
	for _, check := range driveChecks {
		var named []string
		for _, st := range members {
			for _, d := range st.Drives {
				if check.applies(d) {
					named = append(named, describeDrive(d, name(st)))
				}
			}
		}
		add(check.code, check.text, named)
	}
	var crowded []string
	for _, st := range members {
		if st.LargeBlobs >= largeBlobsAdvised && !st.UsesDrives() {
			crowded = append(crowded, fmt.Sprintf("%s (%d)", name(st), st.LargeBlobs))
		}
	}
	add(CodeDriveAdvised, "nodes without a drive store many large blobs", crowded)
	return reasons
}

// describeDrive names a drive and its node, and adds the drive's state unless that is ok.
func describeDrive(d storage.DriveStatus, node string) string {
	if d.State == storage.DriveOK {
		return d.Path + " on " + node
	}
	return fmt.Sprintf("%s on %s (%s)", d.Path, node, d.StateText())
}

// hasNoWritableDrive reports whether a node rejects large blobs because none of its drives is in service and has room.
func hasNoWritableDrive(st peer.Status) bool {
	return st.UsesDrives() && !slices.ContainsFunc(st.Drives, func(d storage.DriveStatus) bool { return d.State == storage.DriveOK && !d.Full() })
}

// drivesFull reports whether a node has working drives, and all of them are full.
func drivesFull(st peer.Status) bool {
	return hasNoWritableDrive(st) && slices.ContainsFunc(st.Drives, storage.DriveStatus.Full)
}

// areDrivesNearlyFull reports whether the free space of a node's drives is below twice the sum of their minimums.
func areDrivesNearlyFull(st peer.Status) bool {
	space := st.ContentSpace(0)
	return st.UsesDrives() && space.Free < 2*space.Floor
}
