package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// A node may receive the leader's messages and still be unable to connect to it: a
// firewall allows only one direction, or an address is wrong. Another member then
// forwards this node's commands and read requests to the leader. Forwarded requests are
// never forwarded a second time. A command keeps its request id, so it takes effect only
// once even if the leader receives it twice.

// Timeouts and limits for reaching the leader through another member when a direct connection fails.
const (
	leaderPatience  = 500 * time.Millisecond // after this long without a reply, a Term request probes the leader
	termWithin      = 300 * time.Millisecond // timeout of that request
	leaderHeard     = 250 * time.Millisecond // a leader whose last message is no older than this is alive
	refusalsWithin  = 5 * time.Second        // failed dials within this time form one series
	relayCheckEvery = time.Second            // interval of checks whether the leader can be reached directly
	relayTries      = 2                      // members that are asked to forward one request

	// cutOffAfter is how long a node goes without contact with a leader before it asks whether
	// other members have one. It is long enough for the others to notice a dead leader, too.
	cutOffAfter = 2 * time.Second
)

var errOneWay = errors.New("this node receives messages from the leader but cannot connect to it")

// Relay routes requests through other members when this node can't connect to the leader. It
// records that leader and its term. A relay begins only after a direct connection has failed.
type Relay struct {
	view *localview.View

	peers      *peer.Client
	multiplier int // of the timeouts, see node.Config.RaftMultiplier

	mu      sync.Mutex // protects the fields below
	leader  storage.NodeID
	term    uint64
	since   time.Time
	refused time.Time // when the first dial of a series to the leader failed

	closed atomic.Bool // no member forwarded the last request
	cutOff atomic.Bool // others follow a leader with which this node has no contact
}

// NewRelay returns a Relay whose timeouts are multiplied like Raft's.
func NewRelay(view *localview.View, peers *peer.Client, multiplier int) *Relay {
	return &Relay{view: view, peers: peers, multiplier: multiplier}
}

// recordDialFailure records a failed dial to the leader, and reports whether the leader is alive although it can't be
// dialed. That is so if its last message (received at `heard`) came more than `margin` after the dials began to fail.
func (r *Relay) recordDialFailure(heard time.Time, margin time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); now.Sub(r.refused) > refusalsWithin {
		r.refused = now
	}
	return heard.After(r.refused.Add(margin))
}

func (r *Relay) activate(leader storage.NodeID, term uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leader = leader
	r.term = term
	r.since = time.Now()
	r.closed.Store(false)
}

func (r *Relay) isActive(leader storage.NodeID, term uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leader == leader && r.term == term
}

// Propose sends commands to the leader, or has another member forward them.
func (r *Relay) Propose(ctx context.Context, leader storage.NodeID, p peer.ProposalBatch) (peer.ProposalReply, error) {
	send := func(ctx context.Context, to storage.NodeID, forward bool) (peer.ProposalReply, error) {
		p.Forward = forward
		return r.peers.Propose(ctx, to, p)
	}
	reply, err := sendToLeader(ctx, r, leader, cluster.WriteRequest, send)
	if raft, ok := r.view.Raft(); ok && err == nil {
		raft.LearnCommit(reply.Index, reply.Term)
	}
	return reply, err
}

// sendToLeader sends a request to the leader, or has another member forward it.
func sendToLeader[A any](
	ctx context.Context, r *Relay, leader storage.NodeID, kind cluster.RequestKind,
	call func(ctx context.Context, to storage.NodeID, forward bool) (A, error),
) (a A, err error) {
	raft, ok := r.view.Raft()
	if !ok {
		return a, state.NoLeaderError("consensus.sendToLeader", nil)
	}

	done := raft.TrackRequest(kind)
	defer func() { done(err) }()
	term := raft.Term()
	var direct error
	if !r.isActive(leader, term) {
		a, err = sendDirectlyToLeader(ctx, r, raft, leader, call)
		if !errors.Is(err, errOneWay) {
			return a, err
		}
		r.view.Logger.Warn("can't reach the leader: other members forward requests to it",
			"leader", string(leader), "err", err)
		r.activate(leader, term)
		direct = err
	}

	a, err = relayThroughPeers(ctx, r, leader, call)
	r.closed.Store(err != nil && ctx.Err() == nil)
	if err != nil && storage.KindOf(direct) == storage.KindUnknown {
		return a, direct // the leader may have received the request nevertheless
	}
	return a, err
}

// sendDirectlyToLeader sends a request directly to the leader. The error wraps errOneWay if this node still
// receives the leader's messages, but its own requests do not get through.
func sendDirectlyToLeader[A any](
	ctx context.Context, r *Relay, raft *cluster.Raft, leader storage.NodeID,
	call func(context.Context, storage.NodeID, bool) (A, error),
) (A, error) {
	direct, cancel := context.WithCancelCause(ctx)
	checked := make(chan struct{})
	watch := time.AfterFunc(leaderPatience, func() {
		defer close(checked)
		reachable := r.isReachable(direct, leader)
		if !reachable && direct.Err() == nil && r.hasLeaderContact(raft) {
			cancel(errOneWay)
		}
	})

	a, err := call(direct, leader, false)
	cancel(nil)
	if !watch.Stop() {
		<-checked
	}
	if err == nil || ctx.Err() != nil {
		return a, err
	}

	oneWay := errors.Is(context.Cause(direct), errOneWay)
	if !oneWay && storage.CodeOf(err) == errcode.Unreachable {
		oneWay = r.recordDialFailure(raft.LastContact(), r.leaderContactWindow()/2)
	}

	if oneWay {
		return a, &storage.Error{
			Op:   "consensus.sendDirectlyToLeader",
			Kind: storage.KindOf(err),
			Code: storage.CodeOf(err),
			Err:  errors.Join(errOneWay, err),
		}
	}
	return a, err
}

func (r *Relay) leaderContactWindow() time.Duration {
	return leaderHeard * time.Duration(r.multiplier)
}

func (r *Relay) hasLeaderContact(raft *cluster.Raft) bool {
	return time.Since(raft.LastContact()) < r.leaderContactWindow()
}

func (r *Relay) isReachable(ctx context.Context, id storage.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, termWithin)
	defer cancel()
	_, err := r.peers.Term(ctx, id)
	return err == nil
}

// relayThroughPeers asks other members to forward a request to the leader. A member refuses if it is not
// following the leader.
func relayThroughPeers[A any](
	ctx context.Context, r *Relay, leader storage.NodeID, call func(context.Context, storage.NodeID, bool) (A, error),
) (a A, err error) {
	err = state.NoLeaderError("consensus.relayThroughPeers", errOneWay)
	others := slices.DeleteFunc(r.view.OtherMembers(), func(id storage.NodeID) bool { return id == leader })
	for _, id := range others[:min(len(others), relayTries)] {
		a, err = call(ctx, id, true)
		if err == nil || storage.KindOf(err) != storage.KindUnavailable {
			return a, err
		}
	}
	return a, err
}

// ForwardingTarget returns the leader to which this node forwards a peer's request. It
// forwards only when asked to, and never a request that was forwarded already.
func (r *Relay) ForwardingTarget(ctx context.Context, asked bool) (leader storage.NodeID, term uint64, ok bool) {
	raft, open := r.view.Raft()
	if !open || !asked {
		return "", 0, false
	}
	leader, term, ok = raft.Leader()
	caller, _ := peer.CallingNode(ctx)
	return leader, term, ok && leader != r.view.SelfID() && leader != caller
}

// MonitorLeaderReachability checks, until ctx ends, whether the leader can be reached directly
// again, and whether this node is cut off from a leader that others follow.
func (r *Relay) MonitorLeaderReachability(ctx context.Context, raft *cluster.Raft) {
	periodic.Repeat(ctx, relayCheckEvery, nil, func(ctx context.Context) {
		leader, term, led := raft.Leader()
		if led && r.isActive(leader, term) && r.isReachable(ctx, leader) {
			r.activate("", 0)
		}
		r.cutOff.Store(r.lacksLeaderContact(raft) && r.anyPeerHasLeader(ctx, raft.Term()))
	})
}

func (r *Relay) lacksLeaderContact(raft *cluster.Raft) bool {
	return raft.WaitedForLeader() > cutOffAfter*time.Duration(r.multiplier)
}

// anyPeerHasLeader reports whether a member follows a leader of this term or a later one.
func (r *Relay) anyPeerHasLeader(ctx context.Context, term uint64) bool {
	others := r.view.OtherMembers()
	ctx, cancel := context.WithTimeout(ctx, relayCheckEvery)
	defer cancel()
	for _, a := range peer.FanOut(ctx, others, len(others), r.peers.Status) {
		hasOtherLeader := a.Value.Leader != "" && a.Value.Leader != r.view.SelfID()
		if a.Err == nil && hasOtherLeader && a.Value.Term >= term {
			return true
		}
	}
	return false
}

// IsLeaderUnreachable reports whether waiting for a leader is useless: there is one, and this
// node reaches it neither directly nor through other members.
func (r *Relay) IsLeaderUnreachable() bool {
	raft, ok := r.view.Raft()
	if !ok {
		return false
	}

	r.mu.Lock()
	since := r.since
	r.mu.Unlock()

	forwardingFails := r.closed.Load() && time.Since(since) > relayCheckEvery
	if forwardingFails && r.hasLeaderContact(raft) {
		leader, term, led := raft.Leader()
		return led && r.isActive(leader, term)
	}
	return r.cutOff.Load() && r.lacksLeaderContact(raft)
}
