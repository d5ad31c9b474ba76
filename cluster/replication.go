package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Limits for sending entries to followers.
const (
	// appendBytesMax is the maximum size of one AppendEntries request, unless a single entry is larger. It does not
	// bound memory: while a follower is unreachable, the leader holds up to appendEntriesMax entries for it.
	appendBytesMax = 1 << 20

	// heartbeatRPCTimeout is the timeout of a heartbeat request. Waiting longer is pointless,
	// because by then the follower has started an election.
	heartbeatRPCTimeout = 2 * heartbeatTimeout

	// heartbeatsPool is how many connections to each follower are kept open for heartbeats. One is for Raft's
	// own heartbeats, the other for those that ConfirmTerm sends before a linearizable read.
	heartbeatsPool = 2

	// Pauses between appends to a follower that answers heartbeats but does not accept entries. The
	// pause doubles from the first value to the last.
	retryPauseFirst = 10 * time.Millisecond
	retryPauseLast  = 250 * time.Millisecond
)

// replicationTransport is Raft's transport. It bypasses Raft's backoff after a failed append, which doubles
// up to 10 s. A follower that came back would get nothing until the backoff ends. So this transport does not
// report a failed append to Raft. It waits until there is contact with the follower again, and then resends
// the append at once. Contact means that the follower answers a heartbeat or opens a connection.
//
// An append stops waiting when this node no longer leads in the append's term, when the follower is
// removed, when leadership is transferred, and on close. Raft then gets the error of the last
// attempt.
type replicationTransport struct {
	*raft.NetworkTransport // for votes, and for the requests of other nodes
	entries, snapshots     *raft.NetworkTransport
	// heartbeats is the transport for heartbeats. Its timeout is short, so a follower that is back is noticed soon.
	heartbeats *raft.NetworkTransport
	leading    *leaderStream // dials for entries and heartbeats
	// linkTests dials for each request, through testing. A test on the connections for heartbeats could stall them.
	linkTests *raft.NetworkTransport
	testing   *leaderStream

	ctx    context.Context // ends all waiting and all connections
	cancel context.CancelFunc
	// The callback `sends` reports whether this node should still send a term's entries to the given
	// node. The callback `watch` returns a channel that is signaled whenever that answer changes.
	sends    func(id storage.NodeID, term uint64) bool
	watch    func() (ticks <-chan struct{}, stop func())
	lag      func(id storage.NodeID, sent *raft.AppendEntriesRequest) // delays the next append; see [Raft.delayNextAppend]
	nextTurn func(term uint64) bool                                   // see [Raft.awaitNextTurn]
	resigned func(term uint64) bool                                   // see [Raft.hasResigned]
	abstains func() bool                                              // see [Raft.isAbstaining]
	stalls   *stalls
	contacts *contacts
	inbound  *inbound
}

func newReplicationTransport(r *Raft, log hclog.Logger) *replicationTransport {
	t := &replicationTransport{
		sends: r.replicatesTo, watch: r.WatchLeadership, lag: r.delayNextAppend, nextTurn: r.awaitNextTurn, contacts: newContacts(),
		resigned: r.hasResigned, abstains: r.isAbstaining, stalls: &r.stalls,
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.inbound = &inbound{r: r, ctx: t.ctx, mainLoop: make(chan raft.RPC), commits: newLearnedCommits()}
	stream := &streamLayer{Listener: r.opts.Listener, o: r.opts, ctx: t.ctx, onOpen: t.contacts.recordContact, onClose: r.onPeerDisconnect, votes: r.mayVote}
	transport := func(s raft.StreamLayer, pool int, timeout time.Duration) *raft.NetworkTransport {
		return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: s, MaxPool: pool, Timeout: timeout, Logger: log, MsgpackUseNewTimeFormat: true,
		})
	}
	t.NetworkTransport = transport(stream, poolMax, rpcTimeout)
	t.leading = &leaderStream{streamLayer: stream}
	t.leading.disconnect()
	t.entries = transport(t.leading, 1, rpcTimeout)
	t.heartbeats = transport(t.leading, heartbeatsPool, r.scaleTimeout(heartbeatRPCTimeout))
	t.snapshots = transport(snapshotStream{t.leading}, 0, rpcTimeout)
	t.testing = &leaderStream{streamLayer: stream}
	t.testing.disconnect()
	t.linkTests = transport(t.testing, 0, r.scaleTimeout(linkTestTimeout))
	return t
}

// replicatesTo reports whether this node should still replicate to the node with this id. That requires that
// this node leads in the given term, is not transferring its leadership, and the other node is a member.
func (r *Raft) replicatesTo(id storage.NodeID, term uint64) bool {
	<-r.opened
	return r.IsLeader() && r.Term() == term && r.transfers.Load() == 0 &&
		slices.ContainsFunc(r.Servers(), func(s Server) bool { return s.ID == id })
}

// mayVote reports whether this node is a voter, or is still opening.
func (r *Raft) mayVote() bool {
	select {
	case <-r.opened:
		return slices.Contains(r.Voters(), r.opts.ID)
	default:
		return true
	}
}

// leaderStream opens the connections on which a leader sends entries and heartbeats. It does not
// accept connections.
type leaderStream struct {
	*streamLayer
	mu         sync.Mutex      // protects the fields below
	term       context.Context // ends the connections
	cancelTerm context.CancelFunc
	ahead      map[raft.ServerAddress][]*opening // connections that the next calls of Dial return
	opening    sync.WaitGroup
}

// opening is a connection that is still being dialed. Its fields `conn` and `err` are valid once `done` is closed.
type opening struct {
	done chan struct{}
	conn net.Conn
	err  error
}

// disconnect closes all connections of the leader, including those that are still being dialed.
// Otherwise a request to a follower that does not answer would continue after this node has stepped
// down.
func (l *leaderStream) disconnect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cancelTerm != nil {
		l.cancelTerm()
	}
	l.term, l.cancelTerm = context.WithCancel(l.ctx)
	l.ahead = map[raft.ServerAddress][]*opening{}
}

// Dial implements raft.StreamLayer.
func (l *leaderStream) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	l.mu.Lock()
	term, ahead := l.term, l.ahead[address]
	if len(ahead) > 0 {
		l.ahead[address] = ahead[1:]
	}
	l.mu.Unlock()
	if len(ahead) > 0 {
		if <-ahead[0].done; ahead[0].err == nil {
			return ahead[0].conn, nil
		}
	}
	return l.dial(term, address)
}

// predialPeer opens the connections that this node needs if it wins the election: one for entries, the
// others for heartbeats.
func (l *leaderStream) predialPeer(address raft.ServerAddress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil || len(l.ahead[address]) > 0 {
		return
	}
	term := l.term
	for range 1 + heartbeatsPool {
		o := &opening{done: make(chan struct{})}
		l.ahead[address] = append(l.ahead[address], o)
		l.opening.Go(func() {
			defer close(o.done)
			o.conn, o.err = l.dial(term, address)
		})
	}
}

// Accept implements net.Listener.
func (l *leaderStream) Accept() (net.Conn, error) {
	<-l.ctx.Done()
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (*leaderStream) Close() error { return nil }

// abortRequests cancels t's context, which ends all requests and retries that are waiting for other nodes.
func (t *replicationTransport) abortRequests() { t.cancel() }

// SetHeartbeatHandler implements raft.Transport.
func (t *replicationTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) { t.inbound.handleHeartbeat(rpc, handle) })
}

// Consumer implements raft.Transport.
func (t *replicationTransport) Consumer() <-chan raft.RPC { return t.inbound.mainLoop }

// Close implements raft.WithClose.
func (t *replicationTransport) Close() error {
	t.abortRequests()
	t.leading.disconnect()
	t.leading.opening.Wait()
	return errors.Join(t.linkTests.Close(), t.heartbeats.Close(), t.entries.Close(), t.snapshots.Close(), t.NetworkTransport.Close())
}

// CloseStreams implements raft's interface for transports that pool connections.
func (t *replicationTransport) CloseStreams() {
	t.heartbeats.CloseStreams()
	t.entries.CloseStreams()
	t.NetworkTransport.CloseStreams()
}

// RequestPreVote implements raft.WithPreVote. If the pre-vote is granted, it also opens the connections that
// this node will need as leader. A new leader must reach a majority within leaseTimeout. On a slow network
// the TLS handshake alone takes half of that, so without early dialing each new leader would step down.
//
// A refused request is repeated, because a follower refuses until its own turn to start an election. If its log
// is shorter, it can't win that election, and the cluster would have no leader until Raft's randomized timer fires.
func (t *replicationTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if t.abstains() {
		*resp = raft.RequestPreVoteResponse{Term: args.Term}
		return nil
	}
	err := t.NetworkTransport.RequestPreVote(id, target, args, resp)
	for range preVoteRetriesMax {
		if err != nil || resp.Granted || resp.Term > args.Term || !t.nextTurn(args.Term) {
			break
		}
		err = t.NetworkTransport.RequestPreVote(id, target, args, resp)
	}
	if err == nil && resp.Granted {
		t.leading.predialPeer(target)
	}
	return err
}

// AppendEntries implements raft.Transport. It splits a large append into several requests. Success
// means that the follower has all entries of args, because Raft then counts all of them. If a later
// request fails, AppendEntries resends that request only, so the follower gets each part once.
func (t *replicationTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.resigned(args.Term) {
		return errResigned
	}
	if isHeartbeat(args) {
		err := t.heartbeats.AppendEntries(id, target, args, resp)
		if err == nil {
			t.contacts.recordContact(storage.NodeID(id))
		}
		if err == nil && *overdueFlagOf(resp) {
			t.stalls.recordOverdue()
		}
		return err
	}
	part, rest := *args, args.Entries
	for {
		part.Entries = rest[:countFittingEntries(rest)]
		err := t.retry(storage.NodeID(id), args.Term, func() error {
			var response raft.AppendEntriesResponse
			err := t.entries.AppendEntries(id, target, &part, &response)
			if err == nil {
				*resp = response
			}
			return err
		})
		if err != nil || !resp.Success {
			return err
		}
		rest = rest[len(part.Entries):]
		if n := len(part.Entries); n > 0 {
			part.PrevLogEntry, part.PrevLogTerm = part.Entries[n-1].Index, part.Entries[n-1].Term
		}
		t.contacts.recordAckedIndex(storage.NodeID(id), part.PrevLogEntry)
		if len(rest) == 0 {
			t.lag(storage.NodeID(id), args)
			return nil
		}
	}
}

// AppendEntriesPipeline implements raft.Transport. It turns pipelining off. Pipelining would gain
// nothing, because only one entry is in flight at a time. It would also slow a lagging follower, to
// which Raft's pipeline sends only one request for each new entry.
func (*replicationTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// isHeartbeat reports whether a request is a heartbeat: it has no entries, no log position and no
// commit index. Raft's transport on the receiving node uses the same rule.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

// countFittingEntries returns how many of the entries fit into the next request.
func countFittingEntries(entries []*raft.Log) int {
	bytes := 0
	for i, e := range entries {
		if bytes += len(e.Data); i > 0 && bytes > appendBytesMax {
			return i
		}
	}
	return len(entries)
}

// retry calls the function `try` until it succeeds, or until this node stops replicating to the given node.
func (t *replicationTransport) retry(id storage.NodeID, term uint64, try func() error) error {
	for pause := retryPauseFirst; ; pause = min(2*pause, retryPauseLast) {
		began := time.Now()
		err := try()
		if err != nil && !errors.Is(err, errNotConnected) && t.sends(id, term) {
			err = try() // the first attempt may have used an idle connection to an ended process
		}
		if err == nil || !t.waitBeforeRetry(id, term, began, pause) {
			return err
		}
	}
}

// waitBeforeRetry delays a retry to a follower. It returns true once the follower has been in contact at or after the
// time `since`, and `pause` has elapsed. It returns false as soon as this node stops replicating to the follower.
func (t *replicationTransport) waitBeforeRetry(id storage.NodeID, term uint64, since time.Time, pause time.Duration) bool {
	ticks, stop := t.watch()
	defer stop()
	rested := time.NewTimer(pause)
	defer rested.Stop()
	contact, rest := t.contacts.notifyOnContact(id, since), rested.C
	for t.ctx.Err() == nil && t.sends(id, term) {
		select {
		case <-contact:
			contact = nil
		case <-rest:
			rest = nil
		case <-ticks:
		case <-t.ctx.Done():
		}
		if contact == nil && rest == nil {
			return true
		}
	}
	return false
}

// contacts records the last contact with each other node, and up to which index that node has the
// Raft log.
type contacts struct {
	mu          sync.Mutex // protects the fields below
	lastContact map[storage.NodeID]time.Time
	awaited     map[storage.NodeID]chan struct{} // closed at the next contact
	lastIndex   map[storage.NodeID]uint64        // the last log index that a node has acknowledged
	offered     map[storage.NodeID]uint64        // the end of the log when leadership was last offered to a node
}

func newContacts() *contacts {
	return &contacts{
		lastContact: map[storage.NodeID]time.Time{}, awaited: map[storage.NodeID]chan struct{}{},
		lastIndex: map[storage.NodeID]uint64{}, offered: map[storage.NodeID]uint64{},
	}
}

// recordAckedIndex records that a node has just acknowledged the log up to index.
func (c *contacts) recordAckedIndex(id storage.NodeID, index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastContact[id], c.lastIndex[id] = time.Now(), index
}

// ackedIndex returns the last log index that a node has acknowledged, or 0.
func (c *contacts) ackedIndex(id storage.NodeID) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastIndex[id]
}

// mostUpToDate returns the node with the highest acknowledged log index, among the given nodes that were
// in contact at time t or later and have caught up since the last offer of leadership. It returns ""
// if there is no such node.
func (c *contacts) mostUpToDate(nodes []storage.NodeID, t time.Time) (best storage.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range nodes {
		newest, ok := c.lastContact[id]
		if ok && !newest.Before(t) && c.lastIndex[id] >= c.offered[id] && (best == "" || c.lastIndex[id] > c.lastIndex[best]) {
			best = id
		}
	}
	return best
}

// recordTransferOffer records that leadership was offered to a node when the log ended at index.
func (c *contacts) recordTransferOffer(id storage.NodeID, index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offered[id] = index
}

// recordContact records contact with a node, and wakes the goroutines that wait for it.
func (c *contacts) recordContact(id storage.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastContact[id] = time.Now()
	if ch := c.awaited[id]; ch != nil {
		close(ch)
		delete(c.awaited, id)
	}
}

// notifyOnContact returns a channel that is closed once there was contact with the node at time t or later.
func (c *contacts) notifyOnContact(id storage.NodeID, t time.Time) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if newest, ok := c.lastContact[id]; ok && !newest.Before(t) {
		shown := make(chan struct{})
		close(shown)
		return shown
	}
	if c.awaited[id] == nil {
		c.awaited[id] = make(chan struct{})
	}
	return c.awaited[id]
}
