package standby

import (
	"errors"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// errRetired is the error for a response of the old primary while the standby is copying its successor.
var errRetired = errors.New("the URL leads to the primary that was handed over: " +
	"stop that, or list only the URLs of its successor")

// hasAllWritesOf reports whether a cluster has every write of the state that records this handover.
func hasAllWritesOf(h meta.SiteHandover, clusterID string) bool {
	return h.Successor != "" && h.Successor == clusterID && !h.Forced
}

// mayFollowSuccessor reports whether a standby whose state records this handover may copy another cluster without --resync.
func mayFollowSuccessor(id datadir.Identity, h meta.SiteHandover, clusterID string) bool {
	awaitsOperator := id.Standby.Stopped != "" || id.Standby.Former.Exists()
	isOwnCopy := clusterID == id.Cluster // a promotion would create a second cluster with this id
	return hasAllWritesOf(h, clusterID) && !awaitsOperator && !isOwnCopy
}

// hasFoundSuccessor reports whether the standby should turn to the cluster that has sent a batch.
func (f *follower) hasFoundSuccessor(b feed.Batch) bool {
	if f.oneCommand || !hasPrimaryState(f.record()) {
		return false
	}
	return mayFollowSuccessor(f.dir.Identity(), f.current.fsm.Handover(), b.Cluster)
}

// turnToSuccessor does what --resync does at a start.
func (f *follower) turnToSuccessor() error {
	f.Logger.Info("following the successor of the primary", "cluster", f.current.Successor)
	f.view.setReporting(false, 0)
	f.upkeep.stop()

	if err := f.discardNext(); err != nil {
		return err
	}
	return f.recordResync()
}

// isFromRetired reports whether a standby that has turned to a successor has reached the old primary again.
func isFromRetired(r datadir.Standby, b feed.Batch) bool {
	hasTurned := r.Resync && r.State.Successor != ""
	isRetired := b.Cluster == r.State.Cluster && b.HandedTo != ""
	return hasTurned && isRetired
}

// supersedes reports whether the next state makes another one unnecessary.
func (f *follower) supersedes(old *state) bool {
	if old == nil {
		return false
	}
	hasAllWrites := hasAllWritesOf(old.fsm.Handover(), f.next.Cluster)
	return hasAllWrites && !mayNeedShards(f.next.StandbyState, f.store.Stats())
}

// mayNeedShards reports whether a store may have shards of content that the successor has lost. Only the old state
// protects them.
func mayNeedShards(successor datadir.StandbyState, stats storage.StoreStats) bool {
	return successor.Incomplete && (stats.Shards > 0 || !stats.Counted)
}
