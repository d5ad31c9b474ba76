package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Heartbeats are small and need no disk, so they keep a leader in office that can't commit anything. This file makes such
// a leader resign, but only if the fault is its own: any other leader would have to wait for slow followers, too.
//
// Raft has no call to step down, and a leadership transfer needs working replication. A leader resigns by sending nothing
// more in its term, which to Raft is a network partition and therefore safe.

// Limits for a leader without progress. The last three are multiplied by Options.Multiplier.
const (
	progressCheckEvery = 250 * time.Millisecond
	resignVotersMin    = 3 // with fewer voters, the others are no quorum
	// linkTestBytes is sent in each direction. A link of linkBytesMin passes the test with a second to spare.
	linkTestBytes   = linkBytesMin
	linkTestTimeout = 3 * time.Second
	// ownDiskStallMax is how long a leader may take to store or to apply one entry. A disk that is merely slow stays below it.
	ownDiskStallMax = 7 * time.Second
	// abstainMax ends the abstention of a former leader if the others elect no successor, because its log may be the only
	// one that can win.
	abstainMax = 5 * time.Second
)

var errResigned = errors.New("this leader has resigned")

// resignation is a leader's decision to give up its term.
type resignation struct {
	term         uint64
	abstainUntil time.Time
}

func (r *Raft) resign(term uint64, cause string) {
	r.resigned.Store(&resignation{term: term, abstainUntil: time.Now().Add(r.scaleTimeout(abstainMax))})
	r.opts.Logger.Warn("giving up leadership because writes make no progress", "term", term, "likely_cause", cause)
}

// ResignedTerm returns the last term in which this node has resigned as the leader, or 0.
func (r *Raft) ResignedTerm() uint64 {
	if last := r.resigned.Load(); last != nil {
		return last.term
	}
	return 0
}

func (r *Raft) hasResigned(term uint64) bool {
	last := r.resigned.Load()
	return last != nil && last.term == term
}

// isAbstaining reports whether this node stays out of elections. With the longest log, it could win the next one.
func (r *Raft) isAbstaining() bool {
	last := r.resigned.Load()
	return last != nil && time.Now().Before(last.abstainUntil)
}

// stopAbstainingIfReplaced lets this node take part in elections again once it follows a successor.
func (r *Raft) stopAbstainingIfReplaced() {
	last := r.resigned.Load()
	if leader, _, _ := r.Leader(); last != nil && r.isLedBy(leader) {
		r.resigned.CompareAndSwap(last, &resignation{term: last.term})
	}
}

func (r *Raft) canResign(term uint64) bool {
	return r.IsLeader() && r.Term() == term && !r.hasResigned(term) && len(r.Voters()) >= resignVotersMin
}

// watchOwnDisk resigns whenever this leader's disk hangs. It returns when r closes.
func (r *Raft) watchOwnDisk() {
	for r.sleep(progressCheckEvery) {
		if e, stall := r.entryStall(); !e.replicating && stall >= r.scaleTimeout(ownDiskStallMax) && r.canResign(e.term) {
			r.resign(e.term, "the disk of this node's data directory does not respond")
		}
	}
}

// watchOwnLinks resigns whenever work is overdue before and after a failed test of this leader's links. It returns when r closes.
func (r *Raft) watchOwnLinks() {
	for r.sleep(progressCheckEvery) {
		term := r.Term()
		if !r.canResign(term) || !r.isWorkOverdue() {
			continue
		}
		voters := r.Voters()
		failed := r.testLinks(term, voters)
		if len(voters)-len(failed) <= len(voters)/2 && r.ctx.Err() == nil && r.isWorkOverdue() && r.canResign(term) {
			r.resign(term, fmt.Sprintf("the links to voters %v drop large packets or are very slow: check the MTU and bandwidth of this node's network", failed))
		}
	}
}

// testLinks exchanges a padded heartbeat with each other voter, and returns those with which that failed. A heartbeat
// needs no disk, so only the network can fail the test. testLinks always takes linkTestTimeout, which limits its traffic.
func (r *Raft) testLinks(term uint64, voters []storage.NodeID) (failed []storage.NodeID) {
	ctx, cancel := context.WithTimeout(r.ctx, r.scaleTimeout(linkTestTimeout))
	defer cancel()
	req := &raft.AppendEntriesRequest{RPCHeader: r.rpcHeader(), Term: term}
	*paddingOf(req) = make([]byte, linkTestBytes)
	passed := make([]bool, len(voters))
	var wg sync.WaitGroup
	for i, id := range voters {
		wg.Go(func() {
			for id != r.opts.ID && r.transport.linkTests.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), req, new(raft.AppendEntriesResponse)) != nil {
				if !r.sleep(retryPauseLast) || ctx.Err() != nil || !r.canResign(term) {
					return
				}
			}
			passed[i] = true
		})
	}
	<-ctx.Done()
	r.transport.testing.disconnect()
	wg.Wait()
	for i, id := range voters {
		if !passed[i] {
			failed = append(failed, id)
		}
	}
	return failed
}

// Heartbeats carry the padding and the follower's report in fields that Raft ignores there.

func paddingOf(req *raft.AppendEntriesRequest) *[]byte {
	return &req.Leader //nolint:staticcheck // unused, because the header names the leader
}

func overdueFlagOf(resp *raft.AppendEntriesResponse) *bool { return &resp.NoRetryBackoff }

// extendHeartbeatResponse returns the padding of a link test, and reports whether this node's requests to the leader are
// overdue. A leader that does not receive them has nothing to commit, and would notice no fault.
func (r *Raft) extendHeartbeatResponse(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	if padding := *paddingOf(req); len(padding) >= linkTestBytes {
		resp.Addr = padding
	}
	*overdueFlagOf(resp) = r.hasOverdueRequest()
}
