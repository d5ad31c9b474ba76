package node

import (
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
)

// updateOwnerAvailability records whether every partition has enough responding owners for downloads and for uploads.
func (mon *monitor) updateOwnerAvailability(statuses map[storage.NodeID]peer.Status) {
	responds, accepts := map[storage.NodeID]bool{}, map[storage.NodeID]bool{}
	for id, st := range statuses {
		responds[id], accepts[id] = true, health.HasSpaceForContent(st, st.FloorOr(mon.store.FloorBytes()))
	}
	cur, next := mon.fsm.Ring()
	mon.noReadOwner.Store(lacksOwners(cur, responds, func(int) int { return 1 }) || !mon.coding(statuses).ReachesEnoughShards())
	mon.noWriteQuorum.Store(lacksOwners(cur, accepts, storage.QuorumFor) || lacksOwners(next, accepts, storage.QuorumFor))
}

// lacksOwners reports whether any partition has fewer usable owners than it needs. The ring may be nil.
func lacksOwners(ring *storage.Ring, usable map[storage.NodeID]bool, needed func(owners int) int) bool {
	if ring == nil {
		return false
	}
	for _, owners := range ring.Owners {
		n := 0
		for _, i := range owners {
			n += boolToInt(usable[ring.Nodes[i].ID])
		}
		if n < needed(len(owners)) {
			return true
		}
	}
	return false
}

// CanWrite reports whether the node is ready and can store any upload. Ready does not require the latter, because a
// load balancer would then drop all nodes of a cluster that still serves reads and deletes.
func (s *Service) CanWrite() bool {
	return s.Ready() && !s.n.isLogFailing() && !s.n.monitor.noWriteQuorum.Load()
}

// CanRead reports whether the node has current metadata and reaches an owner of every partition, and enough owners
// of shards for any coded content.
func (s *Service) CanRead() bool {
	return len(s.n.monitor.notServingReasons()) == 0 && !s.n.monitor.noReadOwner.Load()
}
