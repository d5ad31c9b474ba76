package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// announcements tracks the messages that send a new commit index to followers. One announcement is
// in flight to each follower at a time, so that announcements do not pile up for a frozen follower.
// If newer commits arrive in the meantime, only the newest of them is announced next.
type announcements struct {
	mu    sync.Mutex // protects newer
	newer map[storage.NodeID]*raft.AppendEntriesRequest
}

// begin reports whether req can be sent to the follower now. If another request is in flight, it queues req
// instead, replacing any request that was queued before. [announcements.next] returns the queued request.
func (p *announcements) begin(id storage.NodeID, req *raft.AppendEntriesRequest) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.newer == nil {
		p.newer = map[storage.NodeID]*raft.AppendEntriesRequest{}
	}
	_, busy := p.newer[id]
	p.newer[id] = nil
	if busy {
		p.newer[id] = req
	}
	return !busy
}

// next returns the newest request that arrived while another one was in flight, or nil.
func (p *announcements) next(id storage.NodeID) *raft.AppendEntriesRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	req := p.newer[id]
	if req == nil {
		delete(p.newer, id)
	} else {
		p.newer[id] = nil
	}
	return req
}

// replaced reports whether a newer request than the one in flight waits for its turn.
func (p *announcements) replaced(id storage.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.newer[id] != nil
}

// AnnounceCommit sends all followers an AppendEntries without entries, which says that an index is
// committed. Otherwise the followers receive the new commit index with the next entries or
// heartbeat, up to twice commitTimeout later. A lagging follower that lacks the entry gets the index with its next entries.
func (r *Raft) AnnounceCommit(index uint64) {
	var l raft.Log
	if err := r.log.entries.GetLog(index, &l); err != nil || !r.IsLeader() || r.Term() != l.Term {
		return // compacted, or not the leader any more: Raft informs the followers later
	}
	req := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(r.opts.ID), Addr: []byte(r.opts.ID)},
		Term:      l.Term, PrevLogEntry: index, PrevLogTerm: l.Term, LeaderCommitIndex: index,
	}
	for _, s := range r.Servers() {
		if s.ID == r.opts.ID || r.lags.lacks(s.ID, index) || !r.announcements.begin(s.ID, req) {
			continue
		}
		r.wg.Go(func() {
			for req := req; req != nil; req = r.announcements.next(s.ID) {
				r.announce(s.ID, req)
			}
		})
	}
}

// Retries of an announcement that reaches a follower before the entry itself does. The pause
// doubles, so that all retries together take less time than commitTimeout.
const (
	announceTries = 6
	announcePause = 4 * time.Millisecond
)

// announce sends req to one follower. The entries go over another connection, so the announcement
// may arrive before the entry that it is about, and the follower refuses it. Then announce repeats
// it. If that fails too, Raft informs the follower later.
func (r *Raft) announce(id storage.NodeID, req *raft.AppendEntriesRequest) {
	pause := announcePause
	for range announceTries {
		var resp raft.AppendEntriesResponse
		err := r.transport.NetworkTransport.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), req, &resp)
		if err != nil || resp.Success || resp.Term > req.Term || r.announcements.replaced(id) || !r.pause(pause) {
			return
		}
		pause *= 2
	}
}
