package membermanager

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
)

// Limits of the search for replicas that only one member has.
const (
	// searchPage is how many blobs are checked together. A peer must find that many files on a hard disk before its RPC
	// times out.
	searchPage = 256
	// searchWithin is the time after which no further page begins, so that the cost does not grow with the content.
	searchWithin = 3 * time.Second
)

// DescribeLossByRemoval explains which content may be lost with a member, and what to do instead of removing it. It
// returns "" if the members that respond have a replica or enough shards of everything that it has.
func (mm *Manager) DescribeLossByRemoval(ctx context.Context, id storage.NodeID) (string, error) {
	cluster := mm.monitor.MeasureCoding(ctx)
	if loss := cluster.DescribeLossByRemoval(id); loss != "" || cluster.Ring == nil {
		return loss, nil
	}

	search := replicaSearch{stat: mm.statBlobs, cluster: cluster, removed: id}
	settled := mm.view.FSM.Times().Settled
	err := search.run(ctx, searchWithin, func(after *storage.CID) ([]storage.CID, error) {
		return mm.view.FSM.StoredBlobs(after, searchPage, settled)
	})
	if err != nil {
		return "", err
	}
	return search.describeLoss(), nil
}

// statBlobs asks a member, which may be this node, for the state of its copies.
func (mm *Manager) statBlobs(ctx context.Context, id storage.NodeID, cids []storage.CID) ([]storage.CopyStatus, error) {
	if id != mm.view.SelfID() {
		return mm.peers.StatBlobs(ctx, id, cids)
	}

	statuses := make([]storage.CopyStatus, len(cids))
	for i, cid := range cids {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		var err error
		if statuses[i], err = mm.store.CopyStatus(cid); err != nil {
			return nil, err
		}
	}
	return statuses, nil
}

// replicaSearch looks for the blobs of which only the member `removed` may have a replica.
type replicaSearch struct {
	stat    func(context.Context, storage.NodeID, []storage.CID) ([]storage.CopyStatus, error)
	cluster health.Coding
	removed storage.NodeID

	blobs    int // found so far
	bytes    int64
	complete bool // all blobs were checked
}

// run checks the pages that `list` returns, which has the replicated blobs before the shards.
func (s *replicaSearch) run(ctx context.Context, limit time.Duration, list func(after *storage.CID) ([]storage.CID, error)) error {
	var after *storage.CID
	for began := time.Now(); time.Since(began) < limit; {
		page, err := list(after)
		if err != nil {
			return err
		}
		page = slices.DeleteFunc(page, storage.CID.IsShard)
		if len(page) == 0 {
			s.complete = true
			break
		}
		after = new(page[len(page)-1])

		for _, cid := range s.selectWithoutOtherReplica(ctx, s.selectHeld(ctx, page)) {
			s.blobs++
			s.bytes += cid.Size()
		}
	}
	return context.Cause(ctx)
}

// selectHeld returns the blobs that the member has. If it cannot be asked, those are the ones that it owns.
func (s *replicaSearch) selectHeld(ctx context.Context, cids []storage.CID) []storage.CID {
	if good, err := s.findGood(ctx, s.removed, cids); err == nil {
		return slices.DeleteFunc(cids, func(cid storage.CID) bool { return !good[cid] })
	}
	return slices.DeleteFunc(cids, func(cid storage.CID) bool { return !s.cluster.Ring.Owns(s.removed, cid) })
}

// selectWithoutOtherReplica asks the other owners of the blobs, and then the remaining members, which seldom have them.
func (s *replicaSearch) selectWithoutOtherReplica(ctx context.Context, cids []storage.CID) []storage.CID {
	for _, owners := range []bool{true, false} {
		for _, m := range s.cluster.Members {
			if m.ID == s.removed {
				continue
			}
			asked := slices.DeleteFunc(slices.Clone(cids), func(cid storage.CID) bool { return s.cluster.Ring.Owns(m.ID, cid) != owners })
			good, _ := s.findGood(ctx, m.ID, asked) // a member that fails vouches for nothing
			cids = slices.DeleteFunc(cids, func(cid storage.CID) bool { return good[cid] })
		}
	}
	return cids
}

// findGood returns the blobs of which a member reports a good replica.
func (s *replicaSearch) findGood(ctx context.Context, id storage.NodeID, cids []storage.CID) (map[storage.CID]bool, error) {
	if _, responds := s.cluster.Statuses[id]; !responds {
		return nil, &storage.Error{Op: "membermanager.findGood", Kind: storage.KindUnavailable, Text: "the member does not respond"}
	}
	good := map[storage.CID]bool{}
	if len(cids) == 0 {
		return good, nil
	}

	ctx, cancel := context.WithTimeout(ctx, searchWithin)
	defer cancel()
	statuses, err := s.stat(ctx, id, cids)
	for i, status := range statuses {
		good[cids[i]] = status == storage.CopyGood
	}
	return good, err
}

// describeLoss returns "" if the removal is safe. For blobs that the search has not reached, it relies on the repair
// passes of their other owners.
func (s *replicaSearch) describeLoss() string {
	found := fmt.Sprintf("%s (%s)", english.Plural(s.blobs, "blob", ""), humanize.IBytes(uint64(s.bytes)))
	switch {
	case s.blobs > 0 && s.complete:
		return s.cluster.DescribeLossOfReplicas(s.removed, "no other reachable member has a replica of "+found)
	case s.blobs > 0:
		return s.cluster.DescribeLossOfReplicas(s.removed, "no other reachable member has a replica of at least "+found)
	case s.complete:
		return ""
	}

	if partitions := s.countUncoveredPartitions(); partitions > 0 {
		cause := "no other reachable member is known to have all replicas of " + english.Plural(partitions, "partition", "")
		return s.cluster.DescribeLossOfReplicas(s.removed, cause)
	}
	return ""
}

// countUncoveredPartitions counts the member's partitions for which no other owner reports all of its replicas.
func (s *replicaSearch) countUncoveredPartitions() (uncovered int) {
	isRemoved := func(n storage.RingNode) bool { return n.ID == s.removed }
	covers := func(n storage.RingNode) bool {
		st, responds := s.cluster.Statuses[n.ID]
		return responds && !isRemoved(n) && reportsAllReplicas(st, n)
	}
	for p := range storage.Partitions {
		owners := s.cluster.Ring.PartitionOwners(p)
		if slices.ContainsFunc(owners, isRemoved) && !slices.ContainsFunc(owners, covers) {
			uncovered++
		}
	}
	return uncovered
}

// reportsAllReplicas reports whether an owner has checked its replicas since its start, and lacks none. Unlike
// hasAllCopies, it accepts a check for an earlier ring, because a partition changes its owners only once they have it.
func reportsAllReplicas(st peer.Status, owner storage.RingNode) bool {
	hasChecked := st.Incarnation == owner.Incarnation && st.SyncedRing > 0 && !st.Rebuilding
	lacksDrive := slices.ContainsFunc(st.Drives, func(d storage.DriveStatus) bool { return d.Out() && d.Blobs > 0 })
	return hasChecked && !lacksDrive && st.Missing == 0 && st.Corrupt == 0
}
