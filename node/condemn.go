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

// idleTick is how far the cluster's times may lag behind while nothing is written.
const idleTick = time.Minute

// advanceTime commits a Tick, a command without data, when nothing else was committed
// for a while, or when the clocks have moved. The cluster's times advance only with log
// entries.
func (d *leaderDuties) advanceTime(ctx context.Context) error {
	s, now := d.n.fsm.Settings(), d.n.times()
	pause := min(idleTick.Milliseconds(), s.DeletionGraceSeconds*1000/4, s.ClockProofMillis()/4)
	idle := now.Running-d.n.fsm.Times().Running >= pause
	if !idle && !d.n.clocksMoved(ctx, now) {
		return nil
	}
	return d.n.state.Run(ctx, meta.Tick{})
}

// condemn marks dead content for erasure on all nodes after the deletion grace period. Dead content has
// no live reference, or was taken down. Each command names at most condemnBatch CIDs. The content is
// selected by this node's running time. The FSM checks it again, using the running time in the log entry.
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

// runCollect erases copies that this node need not keep, until ctx ends. It first waits until the
// node has applied all committed log entries. The wait is needed after a crash, when the metadata
// may be older than what this node has already reported to others about its copies.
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

// standings returns the facts that decide whether this node's copies may be erased.
// If nodes disagree about the state it returns an error, so nothing is erased.
func (n *Node) standings(cids []storage.CID) ([]storage.Standing, error) {
	if n.proposer.Frozen() {
		return nil, storage.E("node.standings", storage.KindUnavailable, propose.ErrDiverged)
	}
	return n.fsm.Standings(n.self(), cids)
}
