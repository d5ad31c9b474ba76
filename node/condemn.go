package node

import (
	"context"
	"time"

	"ringbin/node/internal/propose"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// idleTick is the longest time without a log entry. The cluster's replicated clock advances only with log
// entries, so an idle leader commits an empty command at least this often.
const idleTick = time.Minute

// advanceTime updates the cluster's replicated clock, which advances only with log entries. It commits an empty
// command (a Tick) if nothing was committed for a while, or if the voters' wall clocks have jumped.
func (l *leaderLoop) advanceTime(ctx context.Context) error {
	s, now := l.fsm.Settings(), l.clock.times()
	pause := min(idleTick.Milliseconds(), s.DeletionGraceSeconds*1000/4, s.ClockProofMillis()/4)
	idle := now.Running-l.fsm.Times().Running >= pause
	if !idle && !l.clock.clocksMoved(ctx, now) {
		return nil
	}
	return l.state.Run(ctx, meta.Tick{})
}

// runCollect garbage-collects the blobs on this node until ctx ends. It first waits until the node has applied
// all committed log entries. After a crash, the local metadata may be older than it was when the node last
// confirmed storing a blob, and must not be used to erase that blob.
func (n *Node) runCollect(ctx context.Context) {
	for n.reads.catchUp(ctx) != nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(leaderLoopEvery):
		}
	}
	n.replicas.RunCollect(ctx)
}

// standings returns, for each CID, the metadata that decides whether this node may erase its copy.
// If the nodes' replicated states have diverged, it returns an error, so that nothing is erased.
func (n *Node) standings(cids []storage.CID) ([]storage.Standing, error) {
	if n.proposer.Frozen() {
		return nil, storage.E("node.standings", storage.KindUnavailable, propose.ErrDiverged)
	}
	return n.fsm.Standings(n.self(), cids)
}
