package peer

import (
	"slices"
	"time"

	"ringbin/storage"
)

// The calls about drives.
const (
	pathProbeDrives  = "/probe-drives"
	pathCheckDrives  = "/check-drives"
	pathRemoveDrive  = "/remove-drive"
	pathReclaimDrive = "/reclaim-drive"

	// driveTimeout lets a drive spin up, and is shorter than the command line waits for a response.
	driveTimeout = 15 * time.Second
	// reclaimTimeout lets a node list millions of files on a hard drive.
	reclaimTimeout = 10 * time.Minute
)

// RemoveDriveRequest asks a node to remove one of its drives.
type RemoveDriveRequest struct {
	Path  string `cbor:"1,keyasint"`
	Force bool   `cbor:"2,keyasint,omitempty"` // even if its blobs cannot be moved
}

// ReclaimDriveRequest asks a node what reclaiming one of its drives would erase.
type ReclaimDriveRequest struct {
	Path    string `cbor:"1,keyasint"`
	Confirm bool   `cbor:"2,keyasint,omitempty"` // and to reclaim it
}

// Space is the size of one volume or the sum of several, in bytes.
type Space struct {
	Free, Total int64
	Floor       int64 // the minimum free space
}

// UsesDrives reports whether the node sends new large blobs to drives instead of its data directory.
// That includes a node whose drives are all out of service, and which therefore rejects them.
func (s Status) UsesDrives() bool {
	return slices.ContainsFunc(s.Drives, storage.DriveStatus.TakesLargeBlobs)
}

// ContentSpace returns the node's space for content. That is the sum over the volumes of the drives that accept blobs
// or are about to, or else the data directory's volume, whose minimum free space is dataFloor.
func (s Status) ContentSpace(dataFloor int64) Space {
	usable := slices.DeleteFunc(slices.Clone(s.Drives), func(d storage.DriveStatus) bool { return !d.Writable() && d.State != storage.DriveWaiting })
	var sum Space
	for _, d := range storage.OnePerVolume(usable) {
		// One drive's deficit does not use up another's room, so count only the part of a floor that is free.
		sum = Space{sum.Free + d.FreeBytes, sum.Total + d.TotalBytes, sum.Floor + min(d.FloorBytes, d.FreeBytes)}
	}
	if sum.Total == 0 && !s.UsesDrives() {
		return Space{s.FreeBytes, s.TotalBytes, dataFloor}
	}
	return sum
}
