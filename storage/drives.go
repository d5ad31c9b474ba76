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
	DriveForeign  DriveState = "foreign"  // the marker names another node or cluster, or there is a DriveConflict
	DriveRemoving DriveState = "removing" // its blobs are moving elsewhere, and it gets no new ones
	DriveRemoved  DriveState = "removed"  // the node no longer needs it
)

// InService reports whether a drive in this state serves its blobs.
func (s DriveState) InService() bool { return s == DriveOK || s == DriveRemoving }

// DriveConflict says why a drive is DriveForeign although its marker names the node.
type DriveConflict string

// The conflicts. Each one means that a drive or a data directory was copied.
const (
	ConflictClone       DriveConflict = "clone"         // the node uses the same drive at another path
	ConflictInUse       DriveConflict = "in_use"        // a process on another copy of the data directory uses the drive
	ConflictDataDirCopy DriveConflict = "data_dir_copy" // another copy of the data directory has used the drive since this one did
)

// DriveStatus describes one drive of a node. Producing it causes no I/O on the drive, so the
// free space is that of the node's last write or erasure there.
type DriveStatus struct {
	Path   string     `json:"path"`
	ID     string     `json:"id,omitempty"` // empty if the node never had a drive at this path
	State  DriveState `json:"state"`
	Reason string     `json:"reason,omitempty"` // why the drive is not in service, or why its removal is stuck
	Since  time.Time  `json:"since"`            // when it entered this state
	// Conflict is empty unless the state is DriveForeign.
	Conflict DriveConflict `json:"conflict,omitempty"`
	// Unlisted is true if the path is not among the node's options. The node keeps reading the blobs
	// that it has there, but changes nothing on the drive unless the operator removes it.
	Unlisted bool `json:"unlisted,omitempty"`
	// Displaced is true for a missing drive whose path now has another drive.
	Displaced bool `json:"displaced,omitempty"`
	// ProtectedFor names a former owner whose blobs may be on the drive. Until the operator reclaims
	// the drive, the node deletes no file on it.
	ProtectedFor string `json:"protected_for,omitempty"`
	// Unreadable counts the files and directories that exist but could not be read, and
	// UnreadableCause is the error of one of them.
	Unreadable      int64  `json:"unreadable,omitempty"`
	UnreadableCause string `json:"unreadable_cause,omitempty"`
	// Blobs and Bytes count what the index places on the drive. For a drive that is out of
	// service, they count what the node still needs, and fall as repair stores the blobs elsewhere.
	Blobs int64 `json:"blobs"`
	Bytes int64 `json:"bytes"`
	// FreeBytes, TotalBytes and FloorBytes (the minimum free space) are 0 unless it is in service.
	FreeBytes  int64     `json:"free_bytes"`
	TotalBytes int64     `json:"total_bytes"`
	FloorBytes int64     `json:"floor_bytes"`
	Scrubbed   time.Time `json:"scrubbed,omitzero"` // when its last complete scrub ended
	// Volume is equal for those drives of a node that share their space, and empty if it is unknown. Only nodes exchange it.
	Volume string `cbor:"volume,omitempty" json:"-"`
}

// Name returns what commands and metrics call the drive: its path, or its id if it is displaced.
func (d DriveStatus) Name() string {
	if d.Displaced {
		return d.ID
	}
	return d.Path
}

// DriveReclaim describes what reclaiming a protected drive erases.
type DriveReclaim struct {
	Path         string `json:"path"`
	ProtectedFor string `json:"protected_for"` // empty if the drive was not protected
	// Blobs and Bytes count all blobs on the drive.
	Blobs int64 `json:"blobs"`
	Bytes int64 `json:"bytes"`
	// UnneededBlobs and UnneededBytes count those that the cluster's metadata does not refer to.
	UnneededBlobs int64 `json:"unneeded_blobs"`
	UnneededBytes int64 `json:"unneeded_bytes"`
	Reclaimed     bool  `json:"reclaimed"`
}
