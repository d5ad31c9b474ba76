package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Each append costs a follower two fsyncs and a database write, however few entries it carries. So the leader
// lets a follower lag if no commit and no client request depends on it. After each append to such a follower, the
// leader pauses for lagPause, and Raft then sends all new entries in one batch. To Raft this looks like a slow
// network, so it can't affect what is committed or what a linearizable read returns.
//
// The leader delays appends to a voter only if the last entry sent was committed without that voter. If one of the
// faster voters fails, the next commit needs the lagging ones, and from then on they get every entry at once.
const (
	lagPause       = 100 * time.Millisecond
	quickVoters    = 3                     // a cluster with no more voters than this lets none of them lag
	commitPatience = 25 * time.Millisecond // a commit that takes longer ends the pauses of all voters
)

// appendDelays is the leader's state for delaying appends to followers, so that they get entries in batches. It records
// which followers are being delayed, and which entry each follower needs without delay.
type appendDelays struct {
	mu     sync.Mutex                // protects the fields below
	needed map[storage.NodeID]uint64 // a request on this follower waits for the entry at this index
	paused map[storage.NodeID]*lagging
}

// lagging describes a follower whose next append the leader is delaying, to send more entries in one batch.
type lagging struct {
	has    uint64        // the follower's last log index
	resume chan struct{} // closed to end the pause early
}

func newAppendDelays() *appendDelays {
	return &appendDelays{needed: map[storage.NodeID]uint64{}, paused: map[storage.NodeID]*lagging{}}
}

// ExpediteEntry makes the leader send entries to a follower without the usual batching delay, until the follower
// has the entry at index. Call it when a client request on that follower waits for this entry.
func (r *Raft) ExpediteEntry(id storage.NodeID, index uint64) { r.lags.expedite(id, index) }

// ExpediteNextEntry makes the leader send its next log entry to a follower without a batching delay. See
// [Raft.ExpediteEntry].
func (r *Raft) ExpediteNextEntry(id storage.NodeID) { r.ExpediteEntry(id, r.raft.LastIndex()+1) }

// expediteToVoters makes the leader send all voters its entries without a batching delay, up to and including the next
// one.
func (r *Raft) expediteToVoters() {
	for _, id := range r.Voters() {
		r.ExpediteNextEntry(id)
	}
}

// delayNextAppend is called after a follower has accepted an append. If commits do not depend on this follower,
// delayNextAppend blocks for a short time, so that the next append carries more entries.
func (r *Raft) delayNextAppend(id storage.NodeID, sent *raft.AppendEntriesRequest) {
	<-r.opened
	if canDelayPeer(id, sent, r.Voters(), r.CommitIndex()) {
		r.lags.pause(r.ctx, id, sent)
	}
}

// canDelayPeer reports whether commits can go on without a follower that has just accepted an append.
func canDelayPeer(id storage.NodeID, sent *raft.AppendEntriesRequest, voters []storage.NodeID, committed uint64) bool {
	n := len(sent.Entries)
	if n == 0 || n == appendEntriesMax { // a full append means that the follower is catching up
		return false
	}
	return !slices.Contains(voters, id) || len(voters) > quickVoters && sent.Entries[n-1].Index <= committed
}

// pause delays the next append to a follower by lagPause. It returns early if a client request on the follower
// waits for an entry after those in `sent`, the previous append.
func (l *appendDelays) pause(ctx context.Context, id storage.NodeID, sent *raft.AppendEntriesRequest) {
	has := sent.Entries[len(sent.Entries)-1].Index
	p := &lagging{has: has, resume: make(chan struct{})}
	l.mu.Lock()
	if l.needed[id] > has {
		l.mu.Unlock()
		return
	}
	l.resume(id) // a pause from an earlier term may still last
	l.paused[id] = p
	l.mu.Unlock()

	over := time.NewTimer(lagPause)
	defer over.Stop()
	select {
	case <-over.C:
	case <-p.resume:
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.paused[id] == p {
		l.resume(id)
	}
}

func (l *appendDelays) expedite(id storage.NodeID, index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.needed[id] = max(l.needed[id], index)
	if p := l.paused[id]; p != nil && p.has < index {
		l.resume(id)
	}
}

// resume ends the pause of a follower, if it is in one. The caller holds l.mu.
func (l *appendDelays) resume(id storage.NodeID) {
	if p := l.paused[id]; p != nil {
		close(p.resume)
		delete(l.paused, id)
	}
}

// isDelayingEntry reports whether the leader is delaying appends to a follower that does not have the entry at index
// yet.
func (l *appendDelays) isDelayingEntry(id storage.NodeID, index uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.paused[id]
	return p != nil && p.has < index
}
