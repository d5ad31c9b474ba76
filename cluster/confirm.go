package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

var (
	errNewerTerm  = errors.New("a voter is in a newer term")
	errNoMajority = errors.New("no quorum of voters has confirmed this leader")
)

// confirmations asks voters for their current term. At most one request to each voter is in flight,
// so that requests to a frozen voter do not pile up. Callers that arrive during a request share the
// next one.
type confirmations struct {
	mu     sync.Mutex // protects the fields below
	rounds map[storage.NodeID]*SharedRound[uint64]
	closed bool

	quickest atomic.Pointer[[]storage.NodeID] // the voters that completed the last majority; needs no lock
}

// confirmPatience is how long ConfirmTerm waits for a bare majority before it asks all other voters, too.
const confirmPatience = 5 * time.Millisecond

// sortQuickestFirst moves the voters that completed the last majority to the front.
func (c *confirmations) sortQuickestFirst(voters []storage.NodeID) {
	quickest := c.quickest.Load()
	if quickest == nil {
		return
	}
	front := 0
	for i, id := range voters {
		if slices.Contains(*quickest, id) {
			voters[front], voters[i] = id, voters[front]
			front++
		}
	}
}

// trackRequest increments wg and returns true. Once the node is closing, it leaves wg alone and returns
// false, because Raft.Close may already be waiting for wg.
func (c *confirmations) trackRequest(wg *sync.WaitGroup) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		wg.Add(1)
	}
	return !c.closed
}

func (c *confirmations) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
}

// ConfirmTerm returns nil if a majority of the voters confirms that the current term is still the
// given one. ConfirmTerm asks the voters after the call began. So success proves that no other
// leader had been elected when ConfirmTerm was called. Otherwise it returns KindUnavailable
// (not_leader).
//
// Raft's own VerifyLeader is weaker. It counts any reply that is read after the call. Such a reply
// may come from a non-voter. A voter may also have sent it before this process was paused.
func (r *Raft) ConfirmTerm(ctx context.Context, term uint64) error {
	const op = "cluster.ConfirmTerm"
	if !r.IsLeader() || r.Term() != term {
		return notLeaderError(op, nil)
	}
	if !r.confirmations.trackRequest(&r.wg) {
		return notLeaderError(op, errClosing)
	}
	defer r.wg.Done()
	voters := r.Voters()
	missing := len(voters)/2 + 1
	if i := slices.Index(voters, r.opts.ID); i >= 0 {
		voters = slices.Delete(voters, i, i+1)
		missing--
	}
	if missing <= 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		from storage.NodeID
		err  error
	}
	results, asked := make(chan result, len(voters)), 0
	r.confirmations.sortQuickestFirst(voters)
	askUpTo := func(n int) {
		for ; asked < n; asked++ {
			id := voters[asked]
			r.wg.Go(func() { // the goroutine ends with ctx
				in, err := r.queryTerm(ctx, id)
				if err == nil && in != term {
					err = errNewerTerm
				}
				results <- result{id, err}
			})
		}
	}
	askUpTo(min(missing, len(voters)))
	late := time.NewTimer(confirmPatience)
	defer late.Stop()
	newer := false
	var confirmed []storage.NodeID
	for left := len(voters); len(confirmed)+left >= missing; {
		select {
		case <-late.C:
			askUpTo(len(voters))
		case a := <-results:
			left--
			if newer = newer || errors.Is(a.err, errNewerTerm); a.err != nil {
				askUpTo(len(voters))
			} else if confirmed = append(confirmed, a.from); len(confirmed) == missing {
				r.confirmations.quickest.Store(&confirmed)
				return nil
			}
		}
	}
	if newer {
		// VerifyLeader makes Raft find the newer term and step down at once.
		return errors.Join(notLeaderError(op, errNewerTerm), r.VerifyLeader(ctx))
	}
	return notLeaderError(op, errNoMajority)
}

// queryTerm returns the current term of a voter. The voter reports it in its reply to a heartbeat
// that is sent after the call.
func (r *Raft) queryTerm(ctx context.Context, id storage.NodeID) (uint64, error) {
	c := &r.confirmations
	c.mu.Lock()
	round := c.rounds[id]
	if round == nil {
		round = NewSharedRound(r.wg.Go, rpcTimeout, func(context.Context) (uint64, error) { return r.sendHeartbeat(id) })
		if c.rounds == nil {
			c.rounds = map[storage.NodeID]*SharedRound[uint64]{}
		}
		c.rounds[id] = round
	}
	c.mu.Unlock()
	return round.Get(ctx)
}

// sendHeartbeat sends one heartbeat and returns the term in the reply. Nodes of all versions reply
// to heartbeats at once, before they handle other Raft requests.
func (r *Raft) sendHeartbeat(id storage.NodeID) (uint64, error) {
	term := r.Term()
	if !r.IsLeader() || r.Term() != term || r.ctx.Err() != nil {
		return 0, notLeaderError("cluster.sendHeartbeat", nil) // a heartbeat would falsely claim that this node leads
	}
	req := &raft.AppendEntriesRequest{RPCHeader: r.rpcHeader(), Term: term}
	var resp raft.AppendEntriesResponse
	if err := r.transport.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), req, &resp); err != nil {
		return 0, err
	}
	return resp.Term, nil
}
