package node

import (
	"context"
	"time"

	"ringbin/node/propose"
	"ringbin/node/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Batch sizes for marking dead content for erasure on all nodes, and for deleting its records later.
const (
	condemnBatch = 200 // CIDs that one command names
	dropBatch    = 500 // records that one command deletes
)

// sweepPause returns how long the leader waits between two searches for expired records and erasable content.
func (d *leaderDuties) sweepPause() time.Duration {
	grace := time.Duration(d.n.fsm.Settings().DeletionGraceSeconds) * time.Second
	return min(sweepEvery, grace/10)
}

// idleTick is the longest time without a log entry. The cluster's replicated clock advances only with log
// entries, so an idle leader commits an empty command at least this often.
const idleTick = time.Minute

// advanceTime updates the cluster's replicated clock, which advances only with log entries. It commits an empty
// command (a Tick) if nothing was committed for a while, or if the voters' wall clocks have jumped.
func (d *leaderDuties) advanceTime(ctx context.Context) error {
	s, now := d.n.fsm.Settings(), d.n.times()
	pause := min(idleTick.Milliseconds(), s.DeletionGraceSeconds*1000/4, s.ClockProofMillis()/4)
	idle := now.Running-d.n.fsm.Times().Running >= pause
	if !idle && !d.n.clocksMoved(ctx, now) {
		return nil
	}
	return d.n.state.Run(ctx, meta.Tick{})
}

// condemn marks content for erasure on all nodes, in batches of condemnBatch CIDs. It selects content that has been
// unreferenced or taken down for the whole deletion grace period. The selection uses this node's estimate of the
// cluster's clock, so the FSM checks each CID again against the timestamp of the log entry.
func (d *leaderDuties) condemn(ctx context.Context) error {
	for {
		cids, err := d.n.fsm.CondemnDue(d.n.running(), condemnBatch)
		if err != nil {
			return err
		}
		if len(cids) == 0 {
			break
		}
		r, err := state.Submit[meta.CondemnResult](ctx, d.n.state, state.Nobody{}, meta.Condemn{CIDs: cids})
		if err != nil {
			return err
		}
		if r.Condemned+r.Dropped == 0 {
			break // nothing was due yet at the log entry's running time, which was a little earlier
		}
	}
	return d.forget(ctx)
}

// forget deletes the records of content that was marked for erasure long ago.
func (d *leaderDuties) forget(ctx context.Context) error {
	for {
		due, err := d.n.fsm.DropDue(d.n.running())
		if err != nil || !due {
			return err
		}
		r, err := state.Submit[meta.DropResult](ctx, d.n.state, state.Nobody{}, meta.DropCondemned{Limit: dropBatch})
		if err != nil || r.Dropped == 0 {
			return err
		}
	}
}

// runCollect garbage-collects the blobs on this node until ctx ends. It first waits until the node has applied
// all committed log entries. After a crash, the local metadata may be older than it was when the node last
// confirmed storing a blob, and must not be used to erase that blob.
func (n *Node) runCollect(ctx context.Context) {
	for n.catchUp(ctx) != nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(leaderDutiesEvery):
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
