package storage

import "time"

// DriveState says whether a node can use a drive.
type DriveState string

// The states of a drive. Only a drive that is DriveOK or DriveRemoving serves its blobs.
const (
	DriveOK       DriveState = "ok"
	DriveWaiting  DriveState = "waiting"  // added, but the node is no member yet, or the cluster level is too low
	DriveMissing  DriveState = "missing"  // the path has no marker: it is not mounted, or was never added
	DriveFailed   DriveState = "failed"   // an operation failed or did not return
	DriveForeign  DriveState = "foreign"  // the marker names another node or cluster
	DriveRemoving DriveState = "removing" // its blobs are moving elsewhere, and it gets no new ones
	DriveRemoved  DriveState = "removed"  // the node no longer needs it
)

// InService reports whether a drive in this state serves its blobs.
func (s DriveState) InService() bool { return s == DriveOK || s == DriveRemoving }

// DriveStatus describes one drive of a node. Producing it causes no I/O on the drive, so the
// free space is that of the node's last write or erasure there.
type DriveStatus struct {
	Path   string     `json:"path"`
	ID     string     `json:"id,omitempty"` // empty if the node never had a drive at this path
	State  DriveState `json:"state"`
	Reason string     `json:"reason,omitempty"` // why the drive is not in service, or why its removal is stuck
	Since  time.Time  `json:"since"`            // when it entered this state
	// Unlisted is true if the path is not among the node's options. The node keeps using such a
	// drive until it is removed, because it has blobs there.
	Unlisted bool `json:"unlisted,omitempty"`
	// Blobs and Bytes count what the index places on the drive. For a drive that is out of
	// service, they fall as repair stores the blobs elsewhere.
	Blobs int64 `json:"blobs"`
	Bytes int64 `json:"bytes"`
	// FreeBytes, TotalBytes and FloorBytes (the minimum free space) are 0 unless it is in service.
	FreeBytes  int64     `json:"free_bytes"`
	TotalBytes int64     `json:"total_bytes"`
	FloorBytes int64     `json:"floor_bytes"`
	Scrubbed   time.Time `json:"scrubbed,omitzero"` // when its last complete scrub ended
}
