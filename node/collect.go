package node

import (
	"context"
	"time"

	"ringbin/node/internal/propose"
	"ringbin/storage"
)

// catchUpRetryPause is the time between two attempts to apply all committed log entries.
const catchUpRetryPause = time.Second

// runGarbageCollection garbage-collects the blobs on this node until ctx ends. It first waits until the node has
// applied all committed log entries. After a crash, the local metadata may be older than it was when the node last
// confirmed storing a blob, and must not be used to erase that blob.
func (n *Node) runGarbageCollection(ctx context.Context) {
	if n.awaitCurrentMetadata(ctx) {
		n.replicas.RunGarbageCollection(ctx)
	}
}

// awaitCurrentMetadata waits until the node has applied all committed log entries. It reports false if ctx ends first.
func (n *Node) awaitCurrentMetadata(ctx context.Context) bool {
	for n.reads.CatchUp(ctx) != nil {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(catchUpRetryPause):
		}
	}
	return true
}

// erasureStandings returns, for each CID, the metadata that decides whether this node may erase its copy.
// If the nodes' replicated states have diverged, it returns an error, so that nothing is erased.
func (n *Node) erasureStandings(cids []storage.CID) ([]storage.Standing, error) {
	if n.proposer.IsFrozen() {
		return nil, storage.E("node.erasureStandings", storage.KindUnavailable, propose.ErrDiverged)
	}
	return n.fsm.Standings(n.view.SelfID(), cids)
}
