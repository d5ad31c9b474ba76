package cluster

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft tells a follower of a commit with the next entry, or else after up to twice commitTimeout. A follower on which a
// request waits learns it sooner, from the leader's reply to that request (see [Raft.LearnCommit]). The others get an
// announcement, an empty AppendEntries.

// announceDelay is how long the leader waits for another entry before it announces a commit.
const announceDelay = 20 * time.Millisecond

// announcements is the leader's state for sending its newest commit index to the followers.
type announcements struct {
	due      *time.Timer // fires announceDelay after the newest commit
	newest   atomic.Uint64
	inFlight sync.Map // has the id of each follower that has not responded yet, so that nothing piles up for a frozen one
}

func newAnnouncements() *announcements {
	due := time.NewTimer(announceDelay)
	due.Stop()
	return &announcements{due: due}
}

// AnnounceCommit notifies the followers that the entry at index is committed, unless another commit follows soon.
func (r *Raft) AnnounceCommit(index uint64) {
	r.announcements.newest.Store(index)
	r.announcements.due.Reset(announceDelay)
}

// runAnnounceLoop sends the announcements until r closes.
func (r *Raft) runAnnounceLoop() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.announcements.due.C:
			r.announce(r.announcements.newest.Load())
		}
	}
}

// announce sends a commit index to the followers, if this node still leads in the term of that entry. It skips a follower
// from which the leader is still holding back the entry, because that one gets the index with its next entries.
// It makes one attempt, since Raft repeats the index.
func (r *Raft) announce(index uint64) {
	if r.raft.LastIndex() > index {
		return // the next entry carries it
	}
	var entry raft.Log
	if err := r.log.entries.GetLog(index, &entry); err != nil {
		return // compacted
	}
	if !r.IsLeader() || r.Term() != entry.Term {
		return
	}

	req := &raft.AppendEntriesRequest{RPCHeader: r.rpcHeader(), Term: entry.Term, PrevLogEntry: index, PrevLogTerm: entry.Term, LeaderCommitIndex: index}
	for _, s := range r.Servers() {
		if s.ID == r.opts.ID || r.lags.isDelayingEntry(s.ID, index) {
			continue
		}
		if _, busy := r.announcements.inFlight.LoadOrStore(s.ID, nil); busy {
			continue
		}
		r.wg.Go(func() {
			defer r.announcements.inFlight.Delete(s.ID)
			_ = r.transport.NetworkTransport.AppendEntries(raft.ServerID(s.ID), raft.ServerAddress(s.ID), req, new(raft.AppendEntriesResponse))
		})
	}
}

// rpcHeader returns the header of a request that this node sends without Raft's help.
func (r *Raft) rpcHeader() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(r.opts.ID), Addr: []byte(r.opts.ID)}
}

// LearnCommit lets this follower apply the log up to index as soon as it has those entries. Both arguments come from a
// reply of the leader, which must have read its term after the commit. A term of 0, from a 1.4.0 leader, is ignored.
func (r *Raft) LearnCommit(index, term uint64) {
	if term > 0 && index > r.CommitIndex() {
		r.transport.inbound.commits.learn(knownCommit{index: index, term: term})
	}
}

// knownCommit records that the log was committed up to index, in this term or an earlier one. Every leader from this term
// on has those entries, so each of its appends could have carried the index. An earlier leader may have other entries.
type knownCommit struct{ index, term uint64 }

// learnedCommits adds the commit index from the leader's replies to its appends. Raft still compares each append with
// the follower's log before it commits anything.
type learnedCommits struct {
	arrived chan struct{} // signals that newest has changed

	mu     sync.Mutex // protects newest
	newest knownCommit

	// tail is an append without entries that continues the newest entries, or nil once it has committed them. Only the
	// goroutine that forwards requests uses it.
	tail *raft.AppendEntriesRequest
}

func newLearnedCommits() *learnedCommits { return &learnedCommits{arrived: make(chan struct{}, 1)} }

func (l *learnedCommits) learn(c knownCommit) {
	l.mu.Lock()
	if c.index > l.newest.index {
		l.newest = c
	}
	l.mu.Unlock()

	select {
	case l.arrived <- struct{}{}:
	default:
	}
}

// indexFor returns the commit index that holds for the appends of a term, or 0.
func (l *learnedCommits) indexFor(term uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term < l.newest.term {
		return 0
	}
	return l.newest.index
}

// addToAppend raises the commit index of an append that arrives after the reply, and remembers where its entries end.
func (l *learnedCommits) addToAppend(a *raft.AppendEntriesRequest) {
	a.LeaderCommitIndex = max(a.LeaderCommitIndex, l.indexFor(a.Term))
	if len(a.Entries) == 0 {
		return
	}

	last := a.Entries[len(a.Entries)-1]
	isLate := l.tail != nil && cmp.Or(cmp.Compare(a.Term, l.tail.Term), cmp.Compare(last.Index, l.tail.PrevLogEntry)) < 0
	if !isLate {
		l.tail = &raft.AppendEntriesRequest{RPCHeader: a.RPCHeader, Term: a.Term, PrevLogEntry: last.Index, PrevLogTerm: last.Term}
	}
}

// nextAppend returns an append that commits the entries that arrived before the reply, or nil. Raft takes it as contact
// with the leader, so replies must not produce any more once entries have stopped arriving.
func (l *learnedCommits) nextAppend() *raft.AppendEntriesRequest {
	if l.tail == nil {
		return nil
	}
	a := *l.tail
	a.LeaderCommitIndex = l.indexFor(a.Term)
	if a.LeaderCommitIndex == 0 {
		return nil
	}
	if a.LeaderCommitIndex >= a.PrevLogEntry {
		l.tail = nil
	}
	return &a
}
