// Package consensus is a node's access to the Raft log, whether or not it leads: the [ReadBarrier] for linearizable
// reads, the [Relay] to the leader, the cluster's [Clock], the announcement of [Withdrawals], and the [LogCheck].
package consensus

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/propose"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/timing"
	"ringbin/storage/workers"
)

// readIndexTimeout is the timeout of one request for the read index: the index of the
// newest committed command. A node that has applied the log up to there can answer a
// read.
const readIndexTimeout = 2 * time.Second

// ReadBarrier makes reads linearizable: it delays a read until this node has applied every entry that
// was committed before the read began. Concurrent reads share one request to the leader.
type ReadBarrier struct {
	view *localview.View

	peers *peer.Client
	relay *Relay

	ownReads    *cluster.SharedRound[uint64]
	leaderReads *cluster.SharedRound[uint64]
	// caughtUp is the last time at which this node was known to be up to date. It has applied every
	// entry that was committed before then.
	caughtUp atomic.Pointer[time.Time]

	mu       sync.Mutex    // protects the fields below
	tickTerm uint64        // the term whose Tick this node has applied as the leader
	ticked   chan struct{} // closed when tickTerm changes
}

// NewReadBarrier returns a ReadBarrier whose requests run in goroutines of wg.
func NewReadBarrier(view *localview.View, peers *peer.Client, relay *Relay, wg *workers.Group) *ReadBarrier {
	b := &ReadBarrier{view: view, peers: peers, relay: relay, ticked: make(chan struct{})}
	b.ownReads = cluster.NewSharedRound(wg.Go, readIndexTimeout, b.requestReadIndex)
	b.leaderReads = cluster.NewSharedRound(wg.Go, readIndexTimeout, b.confirmReadIndex)
	return b
}

// CancelReadIndexRequests cancels the requests for the read index that are in progress, after a change of leader.
func (b *ReadBarrier) CancelReadIndexRequests() {
	b.ownReads.Abandon()
	b.leaderReads.Abandon()
}

// HasCaughtUp reports whether this node has been up to date at least once since its start.
func (b *ReadBarrier) HasCaughtUp() bool { return b.caughtUp.Load() != nil }

// recordCaughtUp records that this node has applied every entry that was committed before the given time.
func (b *ReadBarrier) recordCaughtUp(at time.Time) { b.caughtUp.Store(&at) }

// CatchUp returns once this node's FSM has applied everything that was committed when CatchUp was
// called (invariant I4). Without a leader it returns KindUnavailable, no_leader.
func (b *ReadBarrier) CatchUp(ctx context.Context) error {
	const op = "consensus.CatchUp"
	defer timing.From(ctx).Record(timing.CatchUp, time.Now())

	ctx, cancel := context.WithTimeout(ctx, CatchUpTimeout)
	defer cancel()
	for {
		asked := time.Now()
		index, err := b.ownReads.Get(ctx)
		if err == nil {
			if b.view.FSM.AppliedIndex() < index && b.view.IsLogFailing() {
				return state.NoLeaderError(op, propose.ErrLogFails)
			}
			if err := b.view.FSM.WaitApplied(ctx, index); err != nil {
				return state.NoLeaderError(op, err)
			}
			b.recordCaughtUp(asked)
			return nil
		}

		if b.relay.IsLeaderUnreachable() {
			return state.NoLeaderError(op, propose.ErrCutOff)
		}

		select {
		case <-ctx.Done():
			return state.NoLeaderError(op, err)
		case <-time.After(propose.RetryPause):
		}
	}
}

// CatchUpTimeout is how long a read waits for this node to apply all committed log entries. It is long
// enough for an election, so that the read waits for the new leader instead of failing.
const CatchUpTimeout = 5 * time.Second

// WaitFreshWithin returns once this node's metadata is out of date by at most the duration `age`.
func (b *ReadBarrier) WaitFreshWithin(ctx context.Context, age time.Duration) error {
	if at := b.caughtUp.Load(); at != nil && time.Since(*at) <= age {
		return nil
	}
	return b.CatchUp(ctx)
}

// requestReadIndex asks the leader for the read index, the index of the newest committed
// command.
func (b *ReadBarrier) requestReadIndex(ctx context.Context) (uint64, error) {
	raft, ok := b.view.Raft()
	if !ok {
		return 0, state.NoLeaderError("consensus.requestReadIndex", nil)
	}
	if b.view.IsSoleVoterWithFailingLog() {
		return raft.SoleVoterReadIndex()
	}

	leader, _, ok := raft.Leader()
	switch {
	case !ok:
		return 0, state.NoLeaderError("consensus.requestReadIndex", nil)
	case leader == b.view.SelfID():
		return b.leaderReads.Get(ctx)
	}

	ask := func(ctx context.Context, to storage.NodeID, forward bool) (peer.ReadIndexReply, error) {
		return b.peers.ReadIndex(ctx, to, peer.ReadIndexRequest{Term: raft.Term(), Forward: forward})
	}
	r, err := sendToLeader(ctx, b.relay, leader, cluster.ReadRequest, ask)
	if err != nil {
		return 0, err
	}
	raft.LearnCommit(r.Index, r.Term)
	return r.Index, nil
}

// ServeReadIndex answers another node's request for the read index, the index of the newest committed
// command. The leader must first have a majority confirm that it still leads. A request with the leader's own
// term counts as the sender's confirmation. If these two nodes are a majority of the voters, no others are asked.
func (b *ReadBarrier) ServeReadIndex(
	ctx context.Context, raft *cluster.Raft, asker storage.NodeID, term uint64,
) (uint64, error) {
	if !isPairAMajority(raft.Voters(), b.view.SelfID(), asker) || term != raft.Term() {
		return b.leaderReads.Get(ctx)
	}
	return b.readIndex(ctx, func(_ context.Context, now uint64) error {
		if now != term {
			return state.NoLeaderError("consensus.ServeReadIndex", nil)
		}
		return nil
	})
}

// isPairAMajority reports whether the leader and one other node are a majority of the voters.
func isPairAMajority(voters []storage.NodeID, leader, other storage.NodeID) bool {
	return slices.Contains(voters, other) && slices.Contains(voters, leader) && len(voters) <= 3
}

// confirmReadIndex returns the index of the newest committed command, after a majority of the voters has
// confirmed that this node still leads. It serves the leader's own reads. It also serves another node's
// request if that node and the leader are not a majority by themselves.
func (b *ReadBarrier) confirmReadIndex(ctx context.Context) (uint64, error) {
	raft, ok := b.view.Raft()
	if !ok {
		return 0, state.NoLeaderError("consensus.confirmReadIndex", nil)
	}
	return b.readIndex(ctx, raft.ConfirmTerm)
}

// readIndex returns the index of the newest committed command. It must run on the leader, and first waits
// until the leader has applied the first command of its term (a meta.Tick). The callback `confirm` must
// check that no other leader had been elected when the request arrived.
func (b *ReadBarrier) readIndex(ctx context.Context, confirm func(ctx context.Context, term uint64) error) (uint64, error) {
	const op = "consensus.readIndex"
	raft, ok := b.view.Raft()
	if !ok || !raft.IsLeader() {
		return 0, state.NoLeaderError(op, nil)
	}

	term := raft.Term()
	if err := b.WaitTermStart(ctx, term); err != nil {
		return 0, state.NoLeaderError(op, err)
	}

	index, err := raft.ReadIndex()
	if err != nil {
		return 0, state.NoLeaderError(op, err)
	}
	if err := confirm(ctx, term); err != nil {
		return 0, state.NoLeaderError(op, err)
	}
	if raft.Term() != term || !raft.IsLeader() {
		return 0, state.NoLeaderError(op, nil)
	}
	return index, nil
}

// IsLeaderless reports whether there has been no leader for so long that requests
// should fail at once. Requests still wait during an election or a start.
func (b *ReadBarrier) IsLeaderless() bool {
	raft, ok := b.view.Raft()
	if !ok {
		return true
	}
	if b.view.IsSoleVoterWithFailingLog() {
		return false
	}

	_, _, led := raft.Leader()
	if b.relay.IsLeaderUnreachable() {
		return true
	}
	return !led && raft.WaitedForLeader() > propose.Timeout
}

// Staleness returns the time since this node last had all committed entries.
func (b *ReadBarrier) Staleness() time.Duration {
	at := b.caughtUp.Load()
	if at == nil {
		return time.Since(b.view.Opened)
	}
	return time.Since(*at)
}

// WaitTermStart returns once this node has applied the Tick, the empty command with which the leader begins the
// given term. From then on this node's FSM has everything that earlier leaders committed.
func (b *ReadBarrier) WaitTermStart(ctx context.Context, term uint64) error {
	for {
		b.mu.Lock()
		now := b.tickTerm
		changed := b.ticked
		b.mu.Unlock()

		if now == term {
			return nil
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// MarkTermStarted records that this node has applied the Tick with which it began a term as the leader.
func (b *ReadBarrier) MarkTermStarted(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tickTerm = term
	close(b.ticked)
	b.ticked = make(chan struct{})
}

// HasTermStarted reports whether this node has applied the Tick with which it began the given term as the leader.
func (b *ReadBarrier) HasTermStarted(term uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.tickTerm == term
}
