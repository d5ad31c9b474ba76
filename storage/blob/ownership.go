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

// applyTo records the verdict in a drive's marker. Only a claim needs the membership.
func (v verdict) applyTo(marker *drive.Marker, m *Membership) {
	if v.claim {
		marker.Cluster = m.Cluster
		marker.Node = m.Node
		marker.FormerNode = ""
		marker.Removal = ""
	}
	if v.state == storage.DriveRemoving {
		marker.Removal = drive.RemovalStarted
	}
	marker.ProtectedFor = cmp.Or(marker.ProtectedFor, v.protectFor)
}

// holdsWithOldMarker reports whether a drive may enter service although it has no room for a new marker.
func (v verdict) holdsWithOldMarker() bool { return !v.claim && v.protectFor == "" }

// namesSelf reports whether the marker names this node. The store keeps its drives if the node's id changes.
func (e encounter) namesSelf() bool {
	return e.marker.Node != "" && (e.marker.Node == e.self || e.marker.Node == e.known.Node)
}

// wasTakenFromSelf reports whether a takeover has released the drive from this node, or from a copy of it.
func (e encounter) wasTakenFromSelf() bool {
	return e.marker.Node == "" && e.marker.FormerNode == e.self
}

// isOrWasOwn reports whether this node, or a copy of it, is the last one that has claimed the drive.
func (e encounter) isOrWasOwn() bool { return e.namesSelf() || e.wasTakenFromSelf() }

// showsOtherCopy reports whether the drive proves that another copy of this data directory has been in use.
func (e encounter) showsOtherCopy() bool {
	return (!e.issued || e.locked) && e.isOrWasOwn()
}

// judge is the complete rule for the ownership of drives. A node writes to a drive only if the operator
// has listed it or is removing it, and if it is free or this very data directory has used it last.
func (e encounter) judge() verdict {
	m := e.marker
	switch {
	case e.namesSelf():
		return e.judgeOwn()
	case m.Removal == drive.RemovalFinished && e.known.ID == 0:
		// For a known drive, another node's removal says nothing about this one's blobs.
		return verdict{state: storage.DriveRemoved}
	case m.Node == "" && !e.listed:
		const reason = "the drive at this path has no owner, and the path is not listed in --drive"
		return verdict{state: storage.DriveMissing, reason: reason}
	case e.awaitsMembership():
		return verdict{state: storage.DriveWaiting}
	case !e.mayClaim():
		return verdict{state: storage.DriveForeign, reason: "it belongs to " + m.DescribeOwner()}
	}

	return verdict{state: storage.DriveOK, writable: true, claim: true, protectFor: e.formerOwner()}
}

// awaitsMembership reports whether the decision about a drive that does not name this node must wait for a Membership.
func (e encounter) awaitsMembership() bool {
	if e.member != nil || !e.listed {
		return false
	}
	return e.marker.Node == "" || !e.offline
}

// mayClaim reports whether the node may take a drive that does not name it.
func (e encounter) mayClaim() bool {
	if e.member == nil || !e.listed {
		return false
	}
	if e.marker.Node == "" {
		return true
	}
	return e.marker.Cluster == e.member.Cluster && e.member.WasRemoved(e.marker.Node)
}

// formerOwner names the owner for which a drive must be protected when the node claims it, or returns "".
func (e encounter) formerOwner() string {
	m := e.marker
	usedByOtherCopy := !e.issued || e.other != drive.NoOtherOwner
	switch {
	case m.Cluster == "":
		return "an unknown former owner"
	case m.Cluster != e.member.Cluster:
		return "cluster " + m.Cluster
	case m.FormerNode == e.member.Node && usedByOtherCopy:
		return otherCopy
	}
	return ""
}

// judgeOwn decides about a drive whose marker names this node, or a copy of it.
func (e encounter) judgeOwn() verdict {
	m := e.marker
	switch {
	case e.locked, e.other == drive.OwnerRunning: // versions up to 1.2.0 lock only their data directory
		return inUseVerdict(m)
	case !e.issued:
		reason := fmt.Sprintf("another copy of this data directory, at %s, has used the drive since this one did", m.DataDir)
		return verdict{state: storage.DriveForeign, conflict: storage.ConflictDataDirCopy, reason: reason}
	case m.Removal == drive.RemovalFinished, e.known.Removal == drive.RemovalFinished:
		return verdict{state: storage.DriveRemoved}
	}

	removing := cmp.Or(m.Removal, e.known.Removal) == drive.RemovalStarted
	v := verdict{state: storage.DriveOK, writable: !e.offline && (e.listed || removing)}
	if removing {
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
