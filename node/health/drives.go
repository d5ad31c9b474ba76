package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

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
	{CodeDriveForeign, isForeign(""), "drives belong to another node or cluster"},
	{CodeDataDirCopy, isForeign(storage.ConflictDataDirCopy), "drives are newer than their node's data directory"},
	{CodeDriveInUse, isForeign(storage.ConflictInUse), "drives are in use by a second process of their node"},
	{CodeDriveClone, isForeign(storage.ConflictClone), "drives are clones of other drives"},
	{CodeDriveUnreadable, func(d storage.DriveStatus) bool { return d.Unreadable > 0 }, "drives have files or directories that cannot be read"},
	{CodeDriveProtected, func(d storage.DriveStatus) bool { return d.ProtectedFor != "" && d.Writable() }, "drives may hold a former owner's blobs, so nothing on them is erased"},
	{CodeDriveStuck, func(d storage.DriveStatus) bool { return d.State == storage.DriveRemoving && d.Reason != "" }, "the removal of drives is stuck"},
	{CodeDriveFull, storage.DriveStatus.Full, "drives have reached their minimum free space"},
	{CodeDriveUnlisted, func(d storage.DriveStatus) bool { return d.Unlisted && d.State == storage.DriveOK }, "drives are in use but not listed in --drive"},
}

func isForeign(conflict storage.DriveConflict) func(storage.DriveStatus) bool {
	return func(d storage.DriveStatus) bool { return d.State == storage.DriveForeign && d.Conflict == conflict }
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

// mediumAdvisedParts is the share of a data directory's volume, 1/100, from which health recommends moving its medium blobs.
const mediumAdvisedParts = 100

// MediumBlobReasons returns the health reason for a cluster whose setting medium_blobs_on_drives is off.
func MediumBlobReasons(statuses map[storage.NodeID]peer.Status) []Reason {
	var named []string
	for _, st := range statuses {
		if st.UsesDrives() && st.MediumBytes > st.TotalBytes/mediumAdvisedParts {
			named = append(named, fmt.Sprintf("%s (%s)", cmp.Or(st.Name, string(st.ID)), formatBytes(st.MediumBytes)))
		}
	}
	if named == nil {
		return nil
	}

	slices.Sort(named)
	text := AppendMemberNames("nodes with drives keep blobs of 64 to 512 KiB in their data directories", named)
	return []Reason{{Code: CodeMediumBlobs, Count: int64(len(named)), Text: text}}
}

// describeDrive names a drive and its node, and adds what is unusual about the drive.
func describeDrive(d storage.DriveStatus, node string) string {
	if notes := d.Notes(); len(notes) > 0 {
		return fmt.Sprintf("%s on %s (%s)", d.Path, node, strings.Join(notes, "; "))
	}
	return d.Path + " on " + node
}

// drivesFull reports whether a node has working drives, and all of them are full. A drive that is out of
// service is not a lack of space.
func drivesFull(st peer.Status) bool {
	hasRoom := func(d storage.DriveStatus) bool { return d.Writable() && !d.Full() }
	return !slices.ContainsFunc(st.Drives, hasRoom) && slices.ContainsFunc(st.Drives, storage.DriveStatus.Full)
}

// areDrivesNearlyFull reports whether the free space of a node's drives is below twice the sum of their minimums.
func areDrivesNearlyFull(st peer.Status) bool {
	space := st.ContentSpace(0)
	return st.UsesDrives() && space.Free < 2*space.Floor
}
