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

// beginOrQueue reports whether req can be sent to the follower now. If another request is in flight, it queues req
// instead, replacing any request that was queued before. [announcements.dequeue] returns the queued request.
func (p *announcements) beginOrQueue(id storage.NodeID, req *raft.AppendEntriesRequest) bool {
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

// dequeue dequeues and returns the request that is queued for a follower. If there is none, it returns nil and
// records that no request to this follower is in flight any more.
func (p *announcements) dequeue(id storage.NodeID) *raft.AppendEntriesRequest {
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

// hasNewerQueued reports whether a newer request is queued for a follower, behind the one that is in flight.
func (p *announcements) hasNewerQueued(id storage.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.newer[id] != nil
}

// AnnounceCommit notifies the followers at once that the entry at index is committed, by sending them an empty
// AppendEntries. Raft alone would take up to twice commitTimeout. AnnounceCommit skips a follower from which the
// leader is still holding back that entry: the follower gets the commit index with its next batch of entries.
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
		if s.ID == r.opts.ID || r.lags.isDelayingEntry(s.ID, index) || !r.announcements.beginOrQueue(s.ID, req) {
			continue
		}
		r.wg.Go(func() {
			for req := req; req != nil; req = r.announcements.dequeue(s.ID) {
				r.sendCommitIndex(s.ID, req)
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

// sendCommitIndex sends a new commit index (req) to one follower. Log entries use another connection, so req may
// arrive before the committed entry does. The follower then rejects req, and sendCommitIndex retries. If all retries
// fail, Raft sends the commit index later.
func (r *Raft) sendCommitIndex(id storage.NodeID, req *raft.AppendEntriesRequest) {
	pause := announcePause
	for range announceTries {
		var resp raft.AppendEntriesResponse
		err := r.transport.NetworkTransport.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), req, &resp)
		if err != nil || resp.Success || resp.Term > req.Term || r.announcements.hasNewerQueued(id) || !r.sleep(pause) {
			return
		}
		pause *= 2
	}
}
