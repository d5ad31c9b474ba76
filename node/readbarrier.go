package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/propose"
	"ringbin/node/service/state"
	"ringbin/storage"
)

// readIndexTimeout is the timeout of one request for the read index: the index of the
// newest committed command. A node that has applied the log up to there can answer a
// read.
const readIndexTimeout = 2 * time.Second

// readBarrier makes reads linearizable: it delays a read until this node has applied every entry that
// was committed before the read began. Concurrent reads share one request to the leader.
type readBarrier struct {
	*localView

	peers *peer.Client
	relay *relay

	ownReads    *cluster.SharedRound[uint64]
	leaderReads *cluster.SharedRound[uint64]
	// caughtUp is the last time at which this node was known to be up to date. It has applied every
	// entry that was committed before then.
	caughtUp atomic.Pointer[time.Time]

	mu       sync.Mutex    // protects the fields below
	tickTerm uint64        // the term whose Tick this node has applied as the leader
	ticked   chan struct{} // closed when tickTerm changes
}

// newReadBarrier returns a readBarrier whose requests run in goroutines of wg.
func newReadBarrier(view *localView, peers *peer.Client, relay *relay, wg *sync.WaitGroup) *readBarrier {
	b := &readBarrier{localView: view, peers: peers, relay: relay, ticked: make(chan struct{})}
	b.ownReads = cluster.NewSharedRound(wg, readIndexTimeout, b.requestReadIndex)
	b.leaderReads = cluster.NewSharedRound(wg, readIndexTimeout, b.confirmReadIndex)
	return b
}

// cancelReadIndexRequests cancels the requests for the read index that are in progress, after a change of leader.
func (b *readBarrier) cancelReadIndexRequests() {
	b.ownReads.Abandon()
	b.leaderReads.Abandon()
}

// hasCaughtUp reports whether this node has been up to date at least once since its start.
func (b *readBarrier) hasCaughtUp() bool { return b.caughtUp.Load() != nil }

// recordCaughtUp records that this node has applied every entry that was committed before the given time.
func (b *readBarrier) recordCaughtUp(at time.Time) { b.caughtUp.Store(&at) }

// catchUp returns once this node's FSM has applied everything that was committed when catchUp was
// called (invariant I4). Without a leader it returns KindUnavailable, no_leader.
func (b *readBarrier) catchUp(ctx context.Context) error {
	const op = "node.catchUp"
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for {
		asked := time.Now()
		index, err := b.ownReads.Get(ctx)
		if err == nil {
			if b.fsm.AppliedIndex() < index && b.isLogFailing() {
				return state.NoLeaderError(op, propose.ErrLogFails)
			}
			if err := b.fsm.WaitApplied(ctx, index); err != nil {
				return state.NoLeaderError(op, err)
			}
			b.recordCaughtUp(asked)
			return nil
		}
		if b.relay.isLeaderUnreachable() {
			return state.NoLeaderError(op, propose.ErrCutOff)
		}
		select {
		case <-ctx.Done():
			return state.NoLeaderError(op, err)
		case <-time.After(propose.RetryPause):
		}
	}
}

// catchUpTimeout is how long a read waits for this node to apply all committed log entries. It is long
// enough for an election, so that the read waits for the new leader instead of failing.
const catchUpTimeout = 5 * time.Second

// waitFreshWithin returns once this node's metadata is out of date by at most the duration `age`.
func (b *readBarrier) waitFreshWithin(ctx context.Context, age time.Duration) error {
	if at := b.caughtUp.Load(); at != nil && time.Since(*at) <= age {
		return nil
	}
	return b.catchUp(ctx)
}

// requestReadIndex asks the leader for the read index, the index of the newest committed
// command.
func (b *readBarrier) requestReadIndex(ctx context.Context) (uint64, error) {
	raft, ok := b.raft()
	if !ok {
		return 0, state.NoLeaderError("node.requestReadIndex", nil)
	}
	if b.isSoleVoterWithFailingLog() {
		return raft.SoleVoterReadIndex()
	}
	leader, _, ok := raft.Leader()
	switch {
	case !ok:
		return 0, state.NoLeaderError("node.requestReadIndex", nil)
	case leader == b.selfID():
		return b.leaderReads.Get(ctx)
	}
	r, err := sendToLeader(ctx, b.relay, leader, cluster.ReadRequest, func(ctx context.Context, to storage.NodeID, forward bool) (peer.ReadIndexReply, error) {
		return b.peers.ReadIndex(ctx, to, peer.ReadIndexRequest{Term: raft.Term(), Forward: forward})
	})
	return r.Index, err
}

// serveReadIndex answers another node's request for the read index, the index of the newest committed
// command. The leader must first have a majority confirm that it still leads. A request with the leader's own
// term counts as the sender's confirmation. If these two nodes are a majority of the voters, no others are asked.
func (b *readBarrier) serveReadIndex(ctx context.Context, raft *cluster.Raft, asker storage.NodeID, term uint64) (uint64, error) {
	voters := raft.Voters()
	two := slices.Contains(voters, asker) && slices.Contains(voters, b.selfID()) && len(voters) <= 3
	if !two || term != raft.Term() {
		return b.leaderReads.Get(ctx)
	}
	return b.readIndex(ctx, func(_ context.Context, now uint64) error {
		if now != term {
			return state.NoLeaderError("node.serveReadIndex", nil)
		}
		return nil
	})
}

// confirmReadIndex returns the index of the newest committed command, after a majority of the voters has
// confirmed that this node still leads. It serves the leader's own reads. It also serves another node's
// request if that node and the leader are not a majority by themselves.
func (b *readBarrier) confirmReadIndex(ctx context.Context) (uint64, error) {
	raft, ok := b.raft()
	if !ok {
		return 0, state.NoLeaderError("node.confirmReadIndex", nil)
	}
	return b.readIndex(ctx, raft.ConfirmTerm)
}

// readIndex returns the index of the newest committed command. It must run on the leader, and first waits
// until the leader has applied the first command of its term (a meta.Tick). The callback `confirm` must
// check that no other leader had been elected when the request arrived.
func (b *readBarrier) readIndex(ctx context.Context, confirm func(ctx context.Context, term uint64) error) (uint64, error) {
	const op = "node.readIndex"
	raft, ok := b.raft()
	if !ok || !raft.IsLeader() {
		return 0, state.NoLeaderError(op, nil)
	}
	term := raft.Term()
	if err := b.waitTermStart(ctx, term); err != nil {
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

// isLeaderless reports whether there has been no leader for so long that requests
// should fail at once. Requests still wait during an election or a start.
func (b *readBarrier) isLeaderless() bool {
	raft, ok := b.raft()
	if !ok {
		return true
	}
	if b.isSoleVoterWithFailingLog() {
		return false
	}
	_, _, led := raft.Leader()
	return b.relay.isLeaderUnreachable() || !led && raft.WaitedForLeader() > propose.Timeout
}

// staleness returns the time since this node last had all committed entries.
func (b *readBarrier) staleness() time.Duration {
	at := b.caughtUp.Load()
	if at == nil {
		return time.Since(b.opened)
	}
	return time.Since(*at)
}

// waitTermStart returns once this node has applied the Tick, the empty command with which the leader begins the
// given term. From then on this node's FSM has everything that earlier leaders committed.
func (b *readBarrier) waitTermStart(ctx context.Context, term uint64) error {
	for {
		b.mu.Lock()
		now, changed := b.tickTerm, b.ticked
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

func (b *readBarrier) markTermStarted(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tickTerm = term
	close(b.ticked)
	b.ticked = make(chan struct{})
}

// hasTermStarted reports whether this node has applied the Tick with which it began the given term as the leader.
func (b *readBarrier) hasTermStarted(term uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.tickTerm == term
}
