package monitor

import (
	"slices"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/consensus"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

// IsReady reports whether the node should get requests now.
func (mon *Monitor) IsReady() bool { return len(mon.notReadyReasons()) == 0 }

// CanWrite reports whether the node is ready, and every partition has enough owners for an upload.
func (mon *Monitor) CanWrite() bool {
	return mon.IsReady() && !mon.view.IsLogFailing() && !mon.noWriteQuorum.Load()
}

// CanRead reports whether the node has current metadata, and reaches enough owners to read any content.
func (mon *Monitor) CanRead() bool {
	return len(mon.notServingReasons()) == 0 && !mon.noReadOwner.Load()
}

// MarkClosing makes the node unready because it is shutting down.
func (mon *Monitor) MarkClosing() { mon.shutdown.Store(true) }

// notReadyReasons returns the reasons why this node should get no requests now. It asks no
// other node, so load balancers may call it often. A full disk is no reason: the node
// still serves reads, and deletions that make room.
func (mon *Monitor) notReadyReasons() []health.Reason {
	reasons := mon.notServingReasons()
	if raft, ok := mon.view.Raft(); ok && len(reasons) == 0 && raft.WriteStall() > consensus.BehindMax {
		return []health.Reason{{
			Code:  health.CodeBehind,
			Count: 1,
			Text:  "this node's writes are not being committed: check the disks of the voters and the network between them",
		}}
	}
	return reasons
}

// notServingReasons returns the reasons why this node should get neither reads nor writes.
func (mon *Monitor) notServingReasons() []health.Reason {
	var reasons []health.Reason
	add := func(holds bool, code, text string) {
		if holds {
			reasons = append(reasons, health.Reason{Code: code, Text: text, Count: 1})
		}
	}

	add(mon.shutdown.Load(), health.CodeClosing, "this node is shutting down")
	raft, ok := mon.view.Raft()
	if !ok || !mon.view.HasJoined() {
		text := "this node is not a member of a cluster yet"
		if why := mon.membership.JoinProblem(); why != "" {
			text += ": " + why
		}
		add(true, health.CodeNotMember, text)
		return reasons
	}

	if r, wrong := mon.addresses.WrongClusterReasons(); wrong {
		reasons = append(reasons, r)
	}

	if older := mon.floor.DescribeOlderNodes(); older != "" {
		add(true, health.CodeOlderNode, older)
		return reasons
	}

	cur, _ := mon.view.FSM.Ring()
	lacksContact := time.Since(raft.LastContact()) > mon.cfg.MaxStale && !mon.view.IsSoleVoterWithFailingLog()
	leaderless := cur == nil || lacksContact
	why := "no leader, or this node cannot reach a quorum"
	if cur == nil && mon.noMemberStoresContent() {
		why = "every member runs with --no-content: start a node that stores content"
	}
	if cur == nil && !lacksContact && mon.view.MemberIDs(raft) == nil {
		why = "the new cluster waits for one of its initial nodes: start it, or start all of them again with empty data directories"
	}
	if !mon.floor.IsOpen() && lacksContact {
		why += "; it has not applied its log yet, so it serves no content either"
	}

	add(leaderless, health.CodeNoLeader, why)

	behind := !mon.logCheck.IsProven(raft) || mon.reads.Staleness() > consensus.BehindMax
	add(behind && !leaderless, health.CodeBehind, "this node has not applied all committed entries yet")
	if skew := mon.skew.Load(); skew != 0 {
		reasons = append(reasons, health.Reason{
			Code:  health.CodeSkew,
			Text:  "this node's clock differs from those of the other nodes",
			Count: skew,
		})
	}

	add(mon.proposer.IsFrozen(), health.CodeDiverged,
		"nodes disagree about the state and no state has a quorum: writes are stopped")

	if h := mon.view.FSM.Handover(); h.Successor != "" { // until then, the standby may need the load balancer to reach a node
		reasons = append(reasons, health.HandoverReason(h))
	}
	return reasons
}

// noMemberStoresContent reports whether there are members, and none of them stores content.
func (mon *Monitor) noMemberStoresContent() bool {
	members := mon.view.FSM.Nodes()
	return len(members) > 0 && !slices.ContainsFunc(members, func(m meta.Node) bool { return m.Capacity > 0 })
}

// updateReadiness updates two inputs of this node's readiness from the members' statuses: its clock skew,
// and whether too few members have free space for a write quorum.
func (mon *Monitor) updateReadiness(statuses map[storage.NodeID]peer.Status) {
	skew := health.MedianSkew(statuses)
	if skew <= clock.SkewMax && skew >= -clock.SkewMax {
		skew = 0
	}

	mon.skew.Store(skew.Milliseconds())

	cur, next := mon.view.FSM.Ring()
	mon.noFreeSpace.Store(mon.lacksRoom(cur, statuses) || mon.lacksRoom(next, statuses))
}

// lacksRoom reports whether so many owners of any partition are full that its uploads fail. The ring may be nil.
func (mon *Monitor) lacksRoom(ring *storage.Ring, statuses map[storage.NodeID]peer.Status) bool {
	if ring == nil {
		return false
	}

	hasRoom := map[storage.NodeID]bool{}
	for _, m := range ring.Nodes {
		st, known := statuses[m.ID]
		floor := st.FloorBytes
		if mon.noFreeSpace.Load() {
			floor = health.FloorAfterFull(floor)
		}
		hasRoom[m.ID] = !known || health.HasSpaceForContent(st, floor)
	}
	return health.LacksOwners(ring, hasRoom, storage.QuorumFor)
}

// updateOwnerAvailability records whether every partition has enough responding owners for downloads and for uploads.
func (mon *Monitor) updateOwnerAvailability(statuses map[storage.NodeID]peer.Status) {
	responds := map[storage.NodeID]bool{}
	accepts := map[storage.NodeID]bool{}
	for id, st := range statuses {
		responds[id] = true
		accepts[id] = health.HasSpaceForContent(st, st.FloorBytes)
	}
	cur, next := mon.view.FSM.Ring()
	lacksReplicas := health.LacksOwners(cur, responds, func(int) int { return 1 })
	mon.noReadOwner.Store(lacksReplicas || !mon.view.Coding(statuses).ReachesEnoughShards())
	lacksQuorum := health.LacksOwners(cur, accepts, storage.QuorumFor) || health.LacksOwners(next, accepts, storage.QuorumFor)
	mon.noWriteQuorum.Store(lacksQuorum)
}
