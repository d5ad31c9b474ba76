package cluster

import (
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// Limits of sending a snapshot to a member.
const (
	snapshotStallMax = 5 * time.Minute // a transfer without progress is given up after this time, or sooner if it is small
	// After a member has failed to store a snapshot, the leader pauses for a multiple of the transfer's duration.
	resendPauseFactor = 5
	resendPauseMax    = 30 * time.Minute
)

// InstallSnapshot implements raft.Transport. It can't resend a snapshot after a failure, because
// the reader `data` can be read only once. Instead it waits until there is contact with the
// follower again, and then returns the error. Raft then sends the newest snapshot.
//
// The transfer continues even if this node loses its leadership. A snapshot has only committed entries, so the follower
// can use it under any leader. Otherwise a leader that steps down for a moment would send gigabytes again.
func (t *replicationTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	began := time.Now()
	// If the response to an earlier transfer was lost, or the follower restarted while loading it, it has the snapshot.
	probe := raft.AppendEntriesRequest{RPCHeader: args.RPCHeader, Term: args.Term, PrevLogEntry: args.LastLogIndex, PrevLogTerm: args.LastLogTerm}
	var has raft.AppendEntriesResponse
	err := t.snapshots.AppendEntries(id, target, &probe, &has)
	if err == nil && (has.Success || has.Term > args.Term) {
		*resp = raft.InstallSnapshotResponse{Term: has.Term, Success: has.Success}
		return nil
	}
	if err == nil {
		err = t.snapshots.InstallSnapshot(id, target, args, resp, data)
	}
	if err != nil {
		pause := retryPauseFirst
		if responded := resp.Term != 0; responded {
			pause += min(resendPauseFactor*time.Since(began), resendPauseMax)
		}
		t.waitBeforeRetry(storage.NodeID(id), args.Term, began, pause)
	}
	return err
}

// snapshotStream opens a connection for each snapshot. It does not accept connections.
type snapshotStream struct{ *leaderStream }

// Dial implements raft.StreamLayer.
func (s snapshotStream) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	conn, err := s.dial(s.ctx, address)
	if request, ok := conn.(*requestConn); ok {
		setTCPUserTimeout(request.raw.Conn, snapshotStallMax) // it also counts while the receiver's window is closed
		conn = &snapshotConn{Conn: request}
	}
	return conn, err
}

// snapshotConn judges a transfer by its progress. Raft sets one deadline, in proportion to the snapshot's size. That
// time is allowed again for each write, and for the response, which comes after the member has loaded the snapshot.
type snapshotConn struct {
	net.Conn // hides ReadFrom, which would bypass Write

	began    time.Time
	patience time.Duration
}

// SetDeadline implements net.Conn.
func (c *snapshotConn) SetDeadline(t time.Time) error {
	c.began, c.patience = time.Now(), time.Until(t)
	return nil
}

// Write implements net.Conn.
func (c *snapshotConn) Write(p []byte) (int, error) {
	if err := c.Conn.SetDeadline(time.Now().Add(min(c.patience, snapshotStallMax))); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// Read implements net.Conn. On a slow link, the last bytes are still in the kernel's buffers.
func (c *snapshotConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.patience + time.Since(c.began))); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// Installation is the progress of a snapshot from the leader, in bytes. It is first received, and then loaded into
// the FSM. All are 0 if no snapshot is being installed.
type Installation struct{ Size, Received, Loaded int64 }

// installations tracks the snapshots that this node gets. Raft handles one at a time.
type installations struct {
	begun                  atomic.Int64
	size, received, loaded atomic.Int64
}

// Installation returns the progress of the snapshot that this node is installing.
func (r *Raft) Installation() Installation {
	in := &r.installations
	if size := in.size.Load(); size != 0 {
		return Installation{Size: size, Received: in.received.Load(), Loaded: in.loaded.Load()}
	}
	return Installation{}
}

// SnapshotsReceived returns how many transfers of a snapshot to this node have begun since it started.
func (r *Raft) SnapshotsReceived() int64 { return r.installations.begun.Load() }

// installSnapshot passes a leader's snapshot to Raft's main loop, which takes no other request until it has responded.
func (in *inbound) installSnapshot(rpc raft.RPC, size int64) {
	progress := &in.r.installations
	progress.begun.Add(1)
	progress.received.Store(0)
	progress.loaded.Store(0)
	progress.size.Store(size)
	defer progress.size.Store(0)
	done := make(chan raft.RPCResponse, 1)
	in.enqueue(raft.RPC{Command: rpc.Command, Reader: countingReader{io.NopCloser(rpc.Reader), &progress.received}, RespChan: done})
	select {
	case response := <-done:
		rpc.RespChan <- response
	case <-in.ctx.Done():
	}
}

type countingReader struct {
	io.ReadCloser

	bytes *atomic.Int64
}

// Read implements io.Reader.
func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.bytes.Add(int64(n))
	return n, err
}

// installer is the FSM as Raft sees it. It deletes obsolete entries after each snapshot that a leader has sent.
type installer struct {
	raft.BatchingFSM

	r *Raft
}

// Restore implements raft.FSM. Raft has stored the snapshot by now, and appends no entries until Restore returns.
// After an error the leader sends the snapshot again.
func (in installer) Restore(from io.ReadCloser) error {
	if err := in.BatchingFSM.Restore(countingReader{from, &in.r.installations.loaded}); err != nil {
		return err
	}
	in.r.log.inSnapshot.Store(in.r.log.disk.stored.Load())
	return in.r.log.deleteObsolete()
}
