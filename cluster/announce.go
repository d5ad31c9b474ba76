package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// announceDelay is how long the leader waits for another entry before it announces a commit to the followers on
// which no request is waiting. The next entry carries the commit index, which saves a message to each of them.
const announceDelay = 20 * time.Millisecond

// announcements tracks the messages that send a new commit index to followers. One announcement is
// in flight to each follower at a time, so that announcements do not pile up for a frozen follower.
// If newer commits arrive in the meantime, only the newest of them is announced next.
type announcements struct {
	due    *time.Timer   // fires announceDelay after the newest commit
	urgent chan struct{} // signals that a follower needs the newest commit before then

	mu        sync.Mutex                 // protects the fields below
	newest    *raft.AppendEntriesRequest // announces the newest commit; nil before the first one
	announced map[storage.NodeID]uint64  // the highest commit index that was sent or queued for each follower
	newer     map[storage.NodeID]*raft.AppendEntriesRequest
}

func newAnnouncements() *announcements {
	due := time.NewTimer(announceDelay)
	due.Stop()
	return &announcements{
		due: due, urgent: make(chan struct{}, 1),
		announced: map[storage.NodeID]uint64{}, newer: map[storage.NodeID]*raft.AppendEntriesRequest{},
	}
}

// schedule makes req the newest announcement, and restarts the delay.
func (p *announcements) schedule(req *raft.AppendEntriesRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.newest = req
	p.due.Reset(announceDelay)
}

func (p *announcements) newestRequest() *raft.AppendEntriesRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.newest
}

// expedite ends the delay if it keeps a follower from learning that the entry at index is committed.
func (p *announcements) expedite(id storage.NodeID, index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.newest == nil || p.newest.LeaderCommitIndex < index || p.announced[id] >= index {
		return
	}
	select {
	case p.urgent <- struct{}{}:
	default:
	}
}

// beginOrQueue reports whether the caller must send req to the follower now. If another request is in flight, it queues
// req instead, replacing any request that was queued before. [announcements.dequeue] returns the queued request.
func (p *announcements) beginOrQueue(id storage.NodeID, req *raft.AppendEntriesRequest) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.announced[id] >= req.LeaderCommitIndex {
		return false
	}
	p.announced[id] = req.LeaderCommitIndex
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

// AnnounceCommit notifies the followers that the entry at index is committed, by sending them an empty AppendEntries.
// Raft alone would take up to twice commitTimeout. Followers on which a request waits for the entry (see
// [Raft.ExpediteEntry]) are notified immediately, and the others after announceDelay.
func (r *Raft) AnnounceCommit(index uint64) {
	if !r.holdLog() {
		return
	}
	var l raft.Log
	err := r.log.entries.GetLog(index, &l)
	r.releaseLog()
	if err != nil {
		return // compacted: Raft informs the followers later
	}
	req := &raft.AppendEntriesRequest{RPCHeader: r.rpcHeader(), Term: l.Term, PrevLogEntry: index, PrevLogTerm: l.Term, LeaderCommitIndex: index}
	r.announcements.schedule(req) // first, so that either this call or a concurrent ExpediteEntry sees the other
	r.announceTo(req, func(id storage.NodeID) bool { return r.lags.isAwaited(id, index) })
}

// runAnnounceLoop sends the delayed announcements until r closes.
func (r *Raft) runAnnounceLoop() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.announcements.due.C:
		case <-r.announcements.urgent:
		}
		r.announceTo(r.announcements.newestRequest(), func(storage.NodeID) bool { return true })
	}
}

// announceTo sends req to the selected followers, if this node still leads in its term. It skips a follower from which the
// leader is still holding back the entry, because that follower gets the commit index with its next batch of entries.
func (r *Raft) announceTo(req *raft.AppendEntriesRequest, selected func(storage.NodeID) bool) {
	if !r.IsLeader() || r.Term() != req.Term {
		return
	}
	for _, s := range r.Servers() {
		if s.ID == r.opts.ID || !selected(s.ID) || r.lags.isDelayingEntry(s.ID, req.LeaderCommitIndex) || !r.announcements.beginOrQueue(s.ID, req) {
			continue
		}
		r.wg.Go(func() {
			for req := req; req != nil; req = r.announcements.dequeue(s.ID) {
				r.sendCommitIndex(s.ID, req)
			}
		})
	}
}

// rpcHeader returns the header of a request that this node sends without Raft's help.
func (r *Raft) rpcHeader() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(r.opts.ID), Addr: []byte(r.opts.ID)}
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
