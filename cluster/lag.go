package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// An append costs a follower two fsyncs and a database batch, however few entries it has. So a follower
// that no commit and no request waits for gets the log in batches: after each append the leader pauses for
// lagPause, and Raft then sends all new entries together. To Raft this looks like a slow network, so it
// can't affect what is committed or what a strong read returns.
//
// A voter lags only after an entry was committed without it. If a quick voter fails, the lagging ones are
// needed for the next commit, and from then on they get every entry at once.
const (
	lagPause       = 100 * time.Millisecond
	quickVoters    = 3                     // a cluster with no more voters than this lets none of them lag
	commitPatience = 25 * time.Millisecond // a commit that takes longer ends the pauses of all voters
)

// lags records, on the leader, which followers are in a pause and which ones are waiting for an entry.
type lags struct {
	mu     sync.Mutex                // protects the fields below
	needed map[storage.NodeID]uint64 // a request on this follower waits until it knows this index to be committed
	paused map[storage.NodeID]*lagging
}

// lagging is a follower in a pause between two appends.
type lagging struct {
	has, committed uint64        // the follower's last log index, and the commit index that it was sent
	end            chan struct{} // closed to end the pause early
}

func newLags() *lags {
	return &lags{needed: map[storage.NodeID]uint64{}, paused: map[storage.NodeID]*lagging{}}
}

// Hurry sends a follower each entry at once, until the follower knows that the entry at index is
// committed. The leader calls it when a request on that follower waits for this entry.
func (r *Raft) Hurry(id storage.NodeID, index uint64) { r.lags.hurry(id, index) }

// HurryNext is like Hurry for the next entry that the leader appends.
func (r *Raft) HurryNext(id storage.NodeID) { r.Hurry(id, r.raft.LastIndex()+1) }

// hurryVoters ends the pauses of all voters.
func (r *Raft) hurryVoters() { r.lags.resume(r.Voters()...) }

// lag is called after a follower has accepted an append. It returns after a pause if the follower may
// lag, and otherwise at once.
func (r *Raft) lag(id storage.NodeID, sent *raft.AppendEntriesRequest) {
	<-r.opened
	if r.transfers.Load() == 0 && mayLag(id, sent, r.Voters(), r.CommitIndex()) {
		r.lags.pause(r.ctx, id, sent)
	}
}

// mayLag reports whether commits can go on without a follower that has just accepted an append.
func mayLag(id storage.NodeID, sent *raft.AppendEntriesRequest, voters []storage.NodeID, committed uint64) bool {
	n := len(sent.Entries)
	if n == 0 || n == appendEntriesMax { // a full append means that the follower is catching up
		return false
	}
	return !slices.Contains(voters, id) || len(voters) > quickVoters && sent.Entries[n-1].Index <= committed
}

// pause waits for lagPause, or until a request on the follower needs a newer commit index than it was sent.
func (l *lags) pause(ctx context.Context, id storage.NodeID, sent *raft.AppendEntriesRequest) {
	p := &lagging{has: sent.Entries[len(sent.Entries)-1].Index, committed: sent.LeaderCommitIndex, end: make(chan struct{})}
	l.mu.Lock()
	if l.needed[id] > p.committed {
		l.mu.Unlock()
		return
	}
	l.end(id) // a pause from an earlier term may still last
	l.paused[id] = p
	l.mu.Unlock()

	over := time.NewTimer(lagPause)
	defer over.Stop()
	select {
	case <-over.C:
	case <-p.end:
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.paused[id] == p {
		l.end(id)
	}
}

func (l *lags) hurry(id storage.NodeID, index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.needed[id] = max(l.needed[id], index)
	if p := l.paused[id]; p != nil && p.committed < index {
		l.end(id)
	}
}

// resume ends the pauses of the given followers.
func (l *lags) resume(ids ...storage.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		l.end(id)
	}
}

// end ends the pause of a follower, if it is in one. The caller holds l.mu.
func (l *lags) end(id storage.NodeID) {
	if p := l.paused[id]; p != nil {
		close(p.end)
		delete(l.paused, id)
	}
}

// lacks reports whether a follower is in a pause and does not have the entry at index yet.
func (l *lags) lacks(id storage.NodeID, index uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.paused[id]
	return p != nil && p.has < index
}
