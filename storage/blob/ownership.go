package blob

import (
	"cmp"
	"fmt"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// Membership is what a store must know about its node to claim drives.
type Membership struct {
	Cluster    string
	Node       storage.NodeID
	WasRemoved func(storage.NodeID) bool // whether the cluster has removed a node for good
}

// encounter has all the facts that decide what a store may do with the drive that it finds at a path.
type encounter struct {
	marker  drive.Marker
	known   knownDrive  // zero if the database does not know the drive
	issued  bool        // this data directory has issued the marker's stamp, or there is none
	other   drive.Owner // the data directory that the marker names, unless it is this one
	locked  bool        // another process has the drive in service
	listed  bool        // the path is among the node's options
	self    storage.NodeID
	member  *Membership // nil while the node is starting
	offline bool        // the store is read-only, so it will never get a Membership
}

// verdict is the decision about a drive. If the state is out of service, the store changes nothing on it.
type verdict struct {
	state    storage.DriveState
	conflict storage.DriveConflict
	reason   string

	writable bool
	claim    bool // the marker must first name this node
	// protectFor names a former owner that may need blobs of which this node's metadata knows nothing.
	protectFor string
}

// namesSelf reports whether the marker names this node. The store keeps its drives if the node's id changes.
func (e encounter) namesSelf() bool {
	return e.marker.Node != "" && (e.marker.Node == e.self || e.marker.Node == e.known.Node)
}

// wasTakenFromSelf reports whether a takeover has released the drive from this node, or from a copy of it.
func (e encounter) wasTakenFromSelf() bool {
	return e.marker.Node == "" && e.marker.FormerNode == e.self
}

// showsOtherCopy reports whether the drive proves that another copy of this data directory has been in use.
func (e encounter) showsOtherCopy() bool {
	return (!e.issued || e.locked) && (e.namesSelf() || e.wasTakenFromSelf())
}

// judge is the complete rule for the ownership of drives. A node writes to a drive only if the operator
// has listed it or is removing it, and if it is free or this very data directory has used it last.
func (e encounter) judge() verdict {
	m := e.marker
	switch {
	case e.namesSelf():
		return e.judgeOwn()
	case m.Removal == drive.RemovalFinished && e.known.ID == 0: // another node's removal says nothing about this one's blobs
		return verdict{state: storage.DriveRemoved}
	case m.Node == "" && !e.listed:
		return verdict{state: storage.DriveMissing, reason: "the drive at this path has no owner, and the path is not listed in --drive"}
	case e.member == nil && e.listed && (m.Node == "" || !e.offline):
		return verdict{state: storage.DriveWaiting}
	case e.member == nil, !e.listed, m.Node != "" && (m.Cluster != e.member.Cluster || !e.member.WasRemoved(m.Node)):
		return verdict{state: storage.DriveForeign, reason: "it belongs to " + m.DescribeOwner()}
	}
	v := verdict{state: storage.DriveOK, writable: true, claim: true}
	switch {
	case m.Cluster == "":
		v.protectFor = "an unknown former owner"
	case m.Cluster != e.member.Cluster:
		v.protectFor = "cluster " + m.Cluster
	case m.FormerNode == e.member.Node && (!e.issued || e.other != drive.NoOtherOwner):
		v.protectFor = otherCopy
	}
	return v
}

// judgeOwn decides about a drive whose marker names this node, or a copy of it.
func (e encounter) judgeOwn() verdict {
	m := e.marker
	removal := cmp.Or(m.Removal, e.known.Removal)
	switch {
	case e.locked, e.other == drive.OwnerRunning: // versions up to 1.2.0 lock only their data directory
		return inUseVerdict(m)
	case !e.issued:
		reason := fmt.Sprintf("another copy of this data directory, at %s, has used the drive since this one did", m.DataDir)
		return verdict{state: storage.DriveForeign, conflict: storage.ConflictDataDirCopy, reason: reason}
	case m.Removal == drive.RemovalFinished, e.known.Removal == drive.RemovalFinished:
		return verdict{state: storage.DriveRemoved}
	}
	v := verdict{state: storage.DriveOK, writable: !e.offline && (e.listed || removal == drive.RemovalStarted)}
	if removal == drive.RemovalStarted {
		v.state = storage.DriveRemoving
	}
	switch {
	case e.other == drive.NoOtherOwner:
	case v.writable:
		v.protectFor = "the data directory " + m.DataDir + " or a copy of it"
	case e.other == drive.OwnerAbsent:
		v.reason = "it belongs to the data directory " + m.DataDir + ", from which this one was copied or moved"
	default:
		v.reason = "it belongs to the data directory " + m.DataDir + ", of which this one is a copy"
	}
	return v
}

// inUseVerdict is the verdict about a drive that another process has in service. Either of them may run on the original.
func inUseVerdict(m drive.Marker) verdict {
	reason := "another process uses it"
	if m.DataDir != "" {
		reason += ", with its own data directory at " + m.DataDir
	}
	return verdict{state: storage.DriveForeign, conflict: storage.ConflictInUse, reason: reason}
}

// cloneVerdict is the verdict about a drive that the store already uses at another path.
func cloneVerdict(inUseAt string) verdict {
	return verdict{state: storage.DriveForeign, conflict: storage.ConflictClone, reason: "it is a copy of " + inUseAt}
}
