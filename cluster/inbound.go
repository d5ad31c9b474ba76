package cluster

import (
	"context"
	"errors"
	"sync"

	"github.com/hashicorp/raft"
)

// inbound passes the requests of other nodes to Raft. It corrects the places where hashicorp/raft, as the receiver of
// an append, differs from the Raft paper. Because the receiver corrects them, they hold for leaders of any version.
type inbound struct {
	r        *Raft
	ctx      context.Context // cancelled once Raft's main loop takes no more requests
	mainLoop chan raft.RPC
	commits  *learnedCommits

	handling sync.RWMutex // held for reading while a heartbeat is handled outside the main loop
	closed   bool         // protected by handling
}

// forwardRequests passes requests to Raft's main loop until the transport closes.
func (in *inbound) forwardRequests(requests <-chan raft.RPC) {
	for {
		select {
		case rpc := <-requests:
			in.forward(rpc)
		case <-in.commits.arrived:
			if a := in.commits.nextAppend(); a != nil {
				in.forward(raft.RPC{Command: a, RespChan: make(chan raft.RPCResponse, 1)})
			}
		case <-in.ctx.Done():
			return
		}
	}
}

func (in *inbound) forward(rpc raft.RPC) {
	switch request := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		in.commits.addToAppend(request)
		clampCommitIndex(request)
		in.trimCompactedEntries(request)
	case *raft.InstallSnapshotRequest:
		in.installSnapshot(rpc, request.Size)
		return
	}
	in.enqueue(rpc)
}

func (in *inbound) enqueue(rpc raft.RPC) {
	select {
	case in.mainLoop <- rpc:
	case <-in.ctx.Done():
	}
}

// clampCommitIndex lowers the commit index of an append to its last entry, as figure 2 of the Raft paper requires. Raft
// would commit up to the end of the follower's log, where an entry may remain that a later append replaces.
func clampCommitIndex(a *raft.AppendEntriesRequest) {
	a.LeaderCommitIndex = min(a.LeaderCommitIndex, a.PrevLogEntry+uint64(len(a.Entries)))
}

// trimCompactedEntries makes an append acceptable whose previous entry this node has only in a snapshot. Raft would
// reject it, and the leader would send the same snapshot again and again. Applied entries are committed, so they match
// those of every leader whose term Raft accepts, and need no comparison.
func (in *inbound) trimCompactedEntries(a *raft.AppendEntriesRequest) {
	applied := in.r.raft.AppliedIndex()
	if a.PrevLogEntry == 0 || a.PrevLogEntry > applied {
		return
	}
	archived := a.PrevLogEntry <= in.r.log.archive.lastIndex() // the archive can have gaps
	if archived || errors.Is(in.r.log.entries.GetLog(a.PrevLogEntry, new(raft.Log)), raft.ErrLogNotFound) {
		a.Entries = a.Entries[min(applied-a.PrevLogEntry, uint64(len(a.Entries))):]
		a.PrevLogEntry, a.PrevLogTerm = 0, 0
	}
}

// handleHeartbeat calls Raft's handler in the connection's goroutine, so that a follower responds even while its main
// loop waits for the disk. A heartbeat that changes the term or the role goes to the main loop instead. Otherwise a
// deposed leader could append an entry under its successor's term, and apply it (hashicorp/raft issue 695).
func (in *inbound) handleHeartbeat(rpc raft.RPC, handle func(raft.RPC)) {
	<-in.r.opened
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || a.Term > in.r.Term() || in.r.raft.State() != raft.Follower {
		in.enqueue(rpc)
		return
	}
	in.handling.RLock()
	defer in.handling.RUnlock()
	if in.closed {
		return
	}
	handled := make(chan raft.RPCResponse, 1)
	handle(raft.RPC{Command: a, RespChan: handled})
	select {
	case result := <-handled:
		if resp, ok := result.Response.(*raft.AppendEntriesResponse); ok {
			in.r.extendHeartbeatResponse(a, resp)
		}
		rpc.RespChan <- result
	default: // Raft has shut down
	}
}

// close ignores further heartbeats, and returns once none is being handled. Raft's Shutdown does not wait for the
// handler, which may use the log, so the log must be closed only after this call.
func (in *inbound) close() {
	in.handling.Lock()
	defer in.handling.Unlock()
	in.closed = true
}
