package bins

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// Turns keep updates that depend on a bin's revision from racing, so that none stores a refused record or loses every
// race. They only save work: Apply checks the revision, so an update may proceed without its turn or outlast it.
const (
	turnMax     = 3 * time.Second // a turn ends after this time, because its holder may be dead
	turnWaitMax = 2 * time.Second // how long a conditional update waits for its turn
	turnEndMax  = time.Second     // how long a node tries to end a turn at the leader
)

// Cluster lets a node ask the leader for turns. With the zero value, it never does.
type Cluster struct {
	// OtherLeader returns the leader, and whether it is known and another node.
	OtherLeader func() (id storage.NodeID, isOther bool)
	// Ask calls [Service.ServeTurn] on another node.
	Ask func(ctx context.Context, to storage.NodeID, q peer.BinTurnRequest) (ticket uint64, err error)
}

// awaitLocalTurn waits for a bin's turn on this node until ctx is done, and returns the function that ends it.
func (s *Service) awaitLocalTurn(ctx context.Context, bin string) (end func()) {
	ticket := s.localTurns.await(ctx, bin)
	return func() { s.localTurns.end(bin, ticket) }
}

// awaitClusterTurn is [Service.awaitLocalTurn] for the whole cluster. Take the local turn first, so that each node has
// at most one call for a bin waiting at the leader.
func (s *Service) awaitClusterTurn(ctx context.Context, bin string) (end func()) {
	var leader storage.NodeID
	var isOther bool
	if s.cluster.OtherLeader != nil {
		leader, isOther = s.cluster.OtherLeader()
	}
	if !isOther {
		ticket := s.clusterTurns.await(ctx, bin)
		return func() { s.clusterTurns.end(bin, ticket) }
	}

	ticket, err := s.cluster.Ask(ctx, leader, peer.BinTurnRequest{Bin: bin})
	if err != nil || ticket == 0 {
		return func() {} // the leader may be busy or gone, or run 1.4.0
	}
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), turnEndMax)
		defer cancel()
		_, _ = s.cluster.Ask(ctx, leader, peer.BinTurnRequest{Bin: bin, End: ticket}) // otherwise it ends after turnMax
	}
}

// ServeTurn begins or ends a turn for another node. It returns the ticket of a turn that has begun, or 0.
func (s *Service) ServeTurn(ctx context.Context, q peer.BinTurnRequest) (ticket uint64) {
	if q.End != 0 {
		s.clusterTurns.end(q.Bin, q.End)
		return 0
	}
	return s.clusterTurns.await(ctx, q.Bin)
}

// turns admits the writers of each bin one at a time, in the order of their arrival.
type turns struct {
	mu         sync.Mutex         // protects the fields below, and each turn's expiry
	queues     map[string][]*turn // by bin; the first turn has begun
	lastTicket uint64
}

type turn struct {
	ticket uint64
	begun  chan struct{}
	expiry *time.Timer // nil until it has begun
}

// await returns the ticket of a turn that has begun, or 0 if ctx is done first.
func (t *turns) await(ctx context.Context, bin string) (ticket uint64) {
	own := t.enqueue(bin)
	select {
	case <-own.begun:
		return own.ticket
	case <-ctx.Done():
		t.end(bin, own.ticket)
		return 0
	}
}

func (t *turns) enqueue(bin string) *turn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queues == nil {
		t.queues = map[string][]*turn{}
	}
	t.lastTicket++
	own := &turn{ticket: t.lastTicket, begun: make(chan struct{})}
	t.queues[bin] = append(t.queues[bin], own)
	t.beginFirst(bin)
	return own
}

// end removes a turn from its queue, unless it has ended already.
func (t *turns) end(bin string, ticket uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	queue := t.queues[bin]
	i := slices.IndexFunc(queue, func(other *turn) bool { return other.ticket == ticket })
	if i < 0 {
		return
	}
	if expiry := queue[i].expiry; expiry != nil {
		expiry.Stop()
	}

	if len(queue) == 1 {
		delete(t.queues, bin)
		return
	}
	t.queues[bin] = slices.Delete(queue, i, i+1)
	t.beginFirst(bin)
}

func (t *turns) beginFirst(bin string) {
	first := t.queues[bin][0]
	if first.expiry == nil {
		first.expiry = time.AfterFunc(turnMax, func() { t.end(bin, first.ticket) })
		close(first.begun)
	}
}
