package cluster

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// overdueAfter is how long a commit or a request to the leader may take before the leader tests its links.
	overdueAfter = time.Second
	// overdueLasts is how long overdue work still counts after it is done, so that a series of slow steps is one stall.
	overdueLasts = 2 * overdueAfter
	// retriedWithin is how long a failed request to the leader still counts as waiting. It covers the pause before a retry.
	retriedWithin = 3 * time.Second
)

// RequestKind is a kind of request that a follower sends to the leader. The kinds are tracked separately, because
// reads are small and can succeed while every write fails.
type RequestKind int

// The kinds of request.
const (
	ReadRequest RequestKind = iota
	WriteRequest
)

// stalls records which work is waiting without progress, and since when.
type stalls struct {
	quorumSilent atomic.Bool // see [Raft.ReportQuorumResponds]

	mu        sync.Mutex // protects the fields below
	entry     pendingEntry
	entryAt   time.Time // when entry was first seen
	requests  [WriteRequest + 1]pendingRequest
	overdueAt time.Time // when an entry or a member's request was last seen overdue
}

// pendingEntry identifies what a leader is waiting for. The zero value means nothing.
type pendingEntry struct {
	term, committed uint64
	replicating     bool // the entry waits for the followers; otherwise this node is storing or applying it
}

// pendingRequest is a series of requests to one leader, none of which has succeeded.
type pendingRequest struct {
	term   uint64
	since  time.Time
	failed time.Time // zero while a request is in flight
}

func (p pendingRequest) isWaiting(term uint64) bool {
	return !p.since.IsZero() && p.term == term && (p.failed.IsZero() || time.Since(p.failed) < retriedWithin)
}

// TrackRequest records that this node sends a request to the leader. The caller must pass the result to done, and
// send one request of each kind at a time.
func (r *Raft) TrackRequest(kind RequestKind) (done func(error)) {
	s, term := &r.stalls, r.Term()
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.requests[kind]
	if !p.isWaiting(term) {
		p.term, p.since = term, time.Now()
	}
	p.failed = time.Time{}
	return func(err error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if p.failed = time.Now(); err == nil {
			*p = pendingRequest{}
		}
	}
}

// requestStall returns how long this node has been sending one kind of request to the current leader without success.
func (r *Raft) requestStall(kind RequestKind) time.Duration {
	r.stalls.mu.Lock()
	defer r.stalls.mu.Unlock()
	if p := r.stalls.requests[kind]; p.isWaiting(r.Term()) {
		return time.Since(p.since)
	}
	return 0
}

func (r *Raft) hasOverdueRequest() bool {
	return max(r.requestStall(ReadRequest), r.requestStall(WriteRequest)) >= overdueAfter
}

// entryStall returns what this node is waiting for as the leader, and the time since the first call that saw it.
func (r *Raft) entryStall() (pendingEntry, time.Duration) {
	s := &r.stalls
	s.mu.Lock()
	defer s.mu.Unlock()
	e := pendingEntry{term: r.Term(), committed: r.CommitIndex()}
	e.replicating = r.raft.LastIndex() > e.committed
	if !r.IsLeader() || !e.replicating && r.inFlight.Load() == 0 {
		s.entry = pendingEntry{}
		return s.entry, 0
	}
	if e != s.entry {
		s.entry, s.entryAt = e, time.Now()
	}
	stall := time.Since(s.entryAt)
	if e.replicating && stall >= overdueAfter {
		s.overdueAt = time.Now()
	}
	return e, stall
}

// WriteStall returns how long this node's writes have made no progress, or 0 if none is waiting.
func (r *Raft) WriteStall() time.Duration {
	_, stall := r.entryStall()
	return max(stall, r.requestStall(WriteRequest))
}

// ReportQuorumResponds records whether a quorum of voters responds to this node's peer RPCs. Uploads need those
// before they reach the log, so they can all fail while no entry is overdue.
func (r *Raft) ReportQuorumResponds(responds bool) { r.stalls.quorumSilent.Store(!responds) }

// recordOverdue records that a member has reported an overdue request.
func (s *stalls) recordOverdue() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.overdueAt = time.Now()
}

// isWorkOverdue reports whether this leader's entries or RPCs, or a member's requests, have recently been overdue.
func (r *Raft) isWorkOverdue() bool {
	r.entryStall() // updates overdueAt
	r.stalls.mu.Lock()
	defer r.stalls.mu.Unlock()
	return r.stalls.quorumSilent.Load() || time.Since(r.stalls.overdueAt) < overdueLasts
}
