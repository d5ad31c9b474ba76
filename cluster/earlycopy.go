package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// The library replicates an entry only after the leader has synced it, although Raft allows both to overlap (section
// 10.2.1 of Ongaro's thesis). Returning from StoreLogs before the sync would be unsafe, because the library then counts the
// leader toward the quorum. So the leader sends the voters a copy first, and ignores their responses. The library's own
// append finds the entry present, and succeeds without another sync.
//
//   - Only the library's responses count toward a commit, and only after the leader's own write.
//   - A leader that crashes or fails to write never leads in that term again, so no other entry gets the same index and term.
//   - A follower can commit such an entry as the next leader, so the outcome of a failed write is unknown.

const (
	// earlyCopyFrom is the duration of a write to the log from which the second request pays.
	earlyCopyFrom = 2 * time.Millisecond
	// earlyCopyBytesMax limits the entries that are sent twice. At 100 Mbit/s, this size takes less than earlyCopyFrom.
	earlyCopyBytesMax = 16 << 10
	// earlyCopiesMax limits the copies in flight to one voter. The next entry can begin before the last response arrives.
	earlyCopiesMax = 2
)

// earlyCopier is the log as Raft's main loop writes it.
type earlyCopier struct {
	raft.LogStore

	r      *Raft
	isSlow atomic.Bool // the last write took earlyCopyFrom or longer

	mu       sync.Mutex // protects inFlight
	inFlight map[storage.NodeID]int
}

func newEarlyCopier(r *Raft) *earlyCopier {
	return &earlyCopier{LogStore: r.log.entries, r: r, inFlight: map[storage.NodeID]int{}}
}

// StoreLogs implements raft.LogStore.
func (c *earlyCopier) StoreLogs(logs []*raft.Log) error {
	if c.isSlow.Load() && len(logs) == 1 {
		c.copyToVoters(*logs[0])
	}

	began := time.Now()
	err := c.LogStore.StoreLogs(logs)
	c.isSlow.Store(time.Since(began) >= earlyCopyFrom)
	return err // unwrapped, because raft compares errors
}

// copyToVoters sends an entry that this node has just created as the leader. It runs in Raft's main loop, the only place
// where the role and the term change (see [inbound.handleHeartbeat]).
func (c *earlyCopier) copyToVoters(e raft.Log) {
	r := c.r
	<-r.opened
	isOwnEntry := r.IsLeader() && r.Term() == e.Term
	if !isOwnEntry || r.hasResigned(e.Term) || e.Type != raft.LogCommand || len(e.Data) > earlyCopyBytesMax {
		return
	}

	var previous raft.Log
	if err := c.GetLog(e.Index-1, &previous); err != nil {
		return // the library sends the entry anyway
	}
	req := &raft.AppendEntriesRequest{
		RPCHeader:         r.rpcHeader(),
		Term:              e.Term,
		PrevLogEntry:      previous.Index,
		PrevLogTerm:       previous.Term,
		Entries:           []*raft.Log{&e},
		LeaderCommitIndex: r.CommitIndex(),
	}

	for _, id := range r.Voters() {
		if !c.isReadyFor(id, e.Index) || !c.begin(id) {
			continue
		}
		r.wg.Go(func() {
			defer c.finish(id)
			var ignored raft.AppendEntriesResponse
			_ = r.transport.NetworkTransport.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), req, &ignored)
		})
	}
}

// isReadyFor reports whether a voter is likely to accept the entry at index. Its response to the entry before may still be on its way.
func (c *earlyCopier) isReadyFor(id storage.NodeID, index uint64) bool {
	isCaughtUp := c.r.transport.contacts.ackedIndex(id)+2 >= index
	return id != c.r.opts.ID && isCaughtUp && !c.r.lags.isDelayingEntry(id, index)
}

// begin returns false if too many copies are in flight to the voter, so that none pile up for a frozen one.
func (c *earlyCopier) begin(id storage.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inFlight[id] >= earlyCopiesMax {
		return false
	}
	c.inFlight[id]++
	return true
}

func (c *earlyCopier) finish(id storage.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight[id]--
}
