package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage"
)

// A node may receive the leader's messages and still be unable to connect to it: a
// firewall allows only one direction, or an address is wrong. Another member then
// forwards this node's commands and read requests to the leader. Forwarded requests are
// never forwarded a second time. A command keeps its request id, so it takes effect only
// once even if the leader receives it twice.

// Timeouts and limits for reaching the leader through another member when a direct connection fails.
const (
	leaderPatience = 500 * time.Millisecond // after this long without a reply, a Term request probes the leader
	termWithin     = 300 * time.Millisecond // timeout of that request
	leaderHeard    = 250 * time.Millisecond // a leader whose last message is no older than this is alive
	refusalsWithin = 5 * time.Second        // failed dials within this time form one series
	checkEvery     = time.Second            // interval of checks whether the leader can be reached directly
	detourTries    = 2                      // members that are asked to forward one request

	// cutOffAfter is how long a node goes without contact with a leader before it asks whether
	// other members have one. It is long enough for the others to notice a dead leader, too.
	cutOffAfter = 2 * time.Second
)

var errOneWay = errors.New("this node gets messages of the leader and can't connect to it")

// detour routes requests through other members when this node can't connect to the leader. It
// records that leader and its term. A detour begins only after a direct connection has failed.
type detour struct {
	n *Node

	mu      sync.Mutex // protects the fields below
	leader  storage.NodeID
	term    uint64
	since   time.Time
	refused time.Time // when the first dial of a series to the leader failed

	closed atomic.Bool // no member forwarded the last request
	cutOff atomic.Bool // others follow a leader with which this node has no contact
}

// dialFailed records a failed dial to the leader, and reports whether the leader is alive although it can't be dialed.
// That is so if its last message (received at `heard`) came more than `margin` after the dials began to fail.
func (d *detour) dialFailed(heard time.Time, margin time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); now.Sub(d.refused) > refusalsWithin {
		d.refused = now
	}
	return heard.After(d.refused.Add(margin))
}

func (d *detour) begin(leader storage.NodeID, term uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leader, d.term, d.since = leader, term, time.Now()
	d.closed.Store(false)
}

func (d *detour) active(leader storage.NodeID, term uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.leader == leader && d.term == term
}

// toLeader sends a request to the leader, or has another member forward it.
func toLeader[A any](
	ctx context.Context, d *detour, leader storage.NodeID, call func(ctx context.Context, to storage.NodeID, forward bool) (A, error),
) (A, error) {
	raft, ok := d.n.raft()
	if !ok {
		var none A
		return none, state.NoLeader("node.toLeader", nil)
	}
	term := raft.Term()
	var direct error
	if !d.active(leader, term) {
		a, err := callLeader(ctx, d, raft, leader, call)
		if !errors.Is(err, errOneWay) {
			return a, err
		}
		d.n.logger.Warn("can't reach the leader: other members forward requests to it", "leader", string(leader), "err", err)
		d.begin(leader, term)
		direct = err
	}
	a, err := throughOthers(ctx, d, leader, call)
	d.closed.Store(err != nil && ctx.Err() == nil)
	if err != nil && storage.KindOf(direct) == storage.KindUnknown {
		return a, direct // the leader may have received the request nevertheless
	}
	return a, err
}

// callLeader sends a request directly to the leader. The error wraps errOneWay if this node still
// receives the leader's messages, but its own requests do not get through.
func callLeader[A any](
	ctx context.Context, d *detour, raft *cluster.Raft, leader storage.NodeID, call func(context.Context, storage.NodeID, bool) (A, error),
) (A, error) {
	direct, cancel := context.WithCancelCause(ctx)
	checked := make(chan struct{})
	watch := time.AfterFunc(leaderPatience, func() {
		defer close(checked)
		if !d.answersTerm(direct, leader) && direct.Err() == nil && d.hasLeaderContact(raft) {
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
	if errors.Is(context.Cause(direct), errOneWay) || storage.CodeOf(err) == "unreachable" && d.dialFailed(raft.LastContact(), d.leaderHeard()/2) {
		return a, &storage.Error{Op: "node.callLeader", Kind: storage.KindOf(err), Code: storage.CodeOf(err), Err: errors.Join(errOneWay, err)}
	}
	return a, err
}

func (d *detour) leaderHeard() time.Duration {
	return leaderHeard * time.Duration(d.n.cfg.RaftMultiplier)
}

func (d *detour) hasLeaderContact(raft *cluster.Raft) bool {
	return time.Since(raft.LastContact()) < d.leaderHeard()
}

func (d *detour) answersTerm(ctx context.Context, id storage.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, termWithin)
	defer cancel()
	_, err := d.n.peers.Term(ctx, id)
	return err == nil
}

// throughOthers asks other members to forward a request to the leader. A member refuses if it runs an
// older version or is not following the leader.
func throughOthers[A any](
	ctx context.Context, d *detour, leader storage.NodeID, call func(context.Context, storage.NodeID, bool) (A, error),
) (a A, err error) {
	err = state.NoLeader("node.throughOthers", errOneWay)
	others := slices.DeleteFunc(d.n.otherMembers(), func(id storage.NodeID) bool { return id == leader })
	for _, id := range others[:min(len(others), detourTries)] {
		if a, err = call(ctx, id, true); err == nil || storage.KindOf(err) != storage.KindUnavailable {
			return a, err
		}
	}
	return a, err
}

// forwardTo returns the leader to which this node forwards a peer's request. It
// forwards only when asked to, and never a request that was forwarded already.
func (d *detour) forwardTo(ctx context.Context, asked bool) (leader storage.NodeID, term uint64, ok bool) {
	raft, open := d.n.raft()
	if !open || !asked {
		return "", 0, false
	}
	leader, term, ok = raft.Leader()
	caller, _ := peer.Caller(ctx)
	return leader, term, ok && leader != d.n.self() && leader != caller
}

// watch checks, until ctx ends, whether the leader can be reached directly
// again, and whether this node is cut off from a leader that others follow.
func (d *detour) watch(ctx context.Context, raft *cluster.Raft) {
	periodic.Repeat(ctx, checkEvery, nil, func(ctx context.Context) {
		leader, term, led := raft.Leader()
		if led && d.active(leader, term) && d.answersTerm(ctx, leader) {
			d.begin("", 0)
		}
		d.cutOff.Store(d.lacksLeaderContact(raft) && d.othersFollowLeader(ctx, raft.Term()))
	})
}

func (d *detour) lacksLeaderContact(raft *cluster.Raft) bool {
	heard := raft.LastContact()
	if heard.Before(d.n.opened) {
		heard = d.n.opened // this node has just started
	}
	return time.Since(heard) > cutOffAfter*time.Duration(d.n.cfg.RaftMultiplier)
}

// othersFollowLeader reports whether a member follows a leader of this term or a later one.
func (d *detour) othersFollowLeader(ctx context.Context, term uint64) bool {
	others := d.n.otherMembers()
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	for _, a := range peer.FanOut(ctx, others, len(others), d.n.peers.Status) {
		if a.Err == nil && a.Value.Leader != "" && a.Value.Leader != d.n.self() && a.Value.Term >= term {
			return true
		}
	}
	return false
}

// isCutOff reports whether waiting for a leader is useless: there is one, and this
// node reaches it neither directly nor through other members.
func (d *detour) isCutOff() bool {
	raft, ok := d.n.raft()
	if !ok {
		return false
	}
	d.mu.Lock()
	since := d.since
	d.mu.Unlock()
	if d.closed.Load() && time.Since(since) > checkEvery && d.hasLeaderContact(raft) {
		leader, term, led := raft.Leader()
		return led && d.active(leader, term)
	}
	return d.cutOff.Load() && d.lacksLeaderContact(raft)
}
