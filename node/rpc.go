package node

import (
	"context"
	"io"

	"github.com/fxamacker/cbor/v2"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/backup"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// rpcServer handles the RPCs that this node receives from other nodes.
type rpcServer struct{ n *Node }

var _ peer.Backend = rpcServer{}

func (s rpcServer) PutBlob(ctx context.Context, cid storage.CID, sealed io.Reader) (storage.Receipt, error) {
	return s.n.owner.ReceiveFramed(ctx, cid, sealed)
}

func (s rpcServer) PutBlobs(ctx context.Context, blobs []storage.VerifiedBlob) []storage.PutReply {
	return s.n.owner.ReceiveAll(ctx, blobs)
}

func (s rpcServer) ConfirmBlob(ctx context.Context, cid storage.CID) (storage.Receipt, bool, error) {
	return s.n.issueOwnReceipt(ctx, cid)
}

func (s rpcServer) OpenBlob(ctx context.Context, cid storage.CID, offset, length int64) (io.ReadCloser, error) {
	r, err := s.n.store.Open(ctx, cid, offset, length)
	if err != nil {
		if kind := storage.KindOf(err); kind == storage.KindNotFound || kind == storage.KindCorrupt {
			s.n.replicas.RequestRepair(cid) // fetch a good copy in the background; the calling node tries another owner
		}
		return nil, err
	}
	if length < 0 {
		length = cid.Size() - offset
	}
	return storage.NewFramedReader(cid, offset, length, r), nil
}

func (s rpcServer) ReadSmallBlob(ctx context.Context, cid storage.CID) ([]byte, error) {
	content, err := s.n.store.ReadSmall(ctx, cid)
	if err != nil && ctx.Err() == nil {
		s.n.replicas.OnReportedMissing(cid)
	}
	return content, err
}

func (s rpcServer) OpenRemnant(ctx context.Context, cid storage.CID, offset, length int64) (io.ReadCloser, error) {
	r, err := s.n.store.OpenRemnant(ctx, cid, offset, length)
	if err != nil {
		return nil, err
	}
	return storage.NewFramedReader(cid, offset, length, r), nil
}

func (s rpcServer) Remnants(ctx context.Context, contents []storage.CID) ([][]storage.Remnant, error) {
	return s.n.store.Remnants(ctx, contents)
}

func (s rpcServer) StatBlob(_ context.Context, cid storage.CID) (storage.BlobInfo, bool, error) {
	info, ok, err := s.n.store.CheckWitness(cid)
	if err == nil && (!ok || info.Corrupt) {
		s.n.replicas.RequestRepair(cid)
	}
	return info, ok, err
}

func (s rpcServer) CheckBlob(ctx context.Context, cid storage.CID) (bool, error) {
	err := s.n.replicas.CheckBlob(ctx, cid)
	return err == nil, err
}

func (s rpcServer) StatBlobs(ctx context.Context, cids []storage.CID) ([]storage.CopyStatus, error) {
	holdings := make([]storage.CopyStatus, len(cids))
	for i, cid := range cids {
		if err := ctx.Err(); err != nil {
			return nil, context.Cause(ctx)
		}
		h, err := s.n.store.CopyStatus(cid)
		if err != nil {
			return nil, err
		}
		if holdings[i] = h; h != storage.CopyGood {
			s.n.replicas.OnReportedMissing(cid)
		}
	}
	return holdings, nil
}

func (s rpcServer) Propose(ctx context.Context, p peer.ProposalBatch) (peer.ProposalReply, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return peer.ProposalReply{}, err
	}
	if leader, term, ok := s.n.relay.ForwardingTarget(ctx, p.Forward); ok {
		p.Forward, p.Term = false, term
		return s.n.peers.Propose(ctx, leader, p)
	}
	index, err := s.n.proposer.AcceptBatch(ctx, p)
	if err != nil {
		return peer.ProposalReply{}, err
	}
	reply := peer.ProposalReply{Index: index}
	if raft, ok := s.n.view.Raft(); ok {
		reply.Term = raft.Term()
	}
	return reply, nil
}

func (s rpcServer) ReadIndex(ctx context.Context, q peer.ReadIndexRequest) (peer.ReadIndexReply, error) {
	raft, ok := s.n.view.Raft()
	if leader, term, ok := s.n.relay.ForwardingTarget(ctx, q.Forward); ok {
		return s.n.peers.ReadIndex(ctx, leader, peer.ReadIndexRequest{Term: term})
	}
	if !ok || !raft.IsLeader() {
		return peer.ReadIndexReply{}, state.NoLeaderError("node.ReadIndex", nil)
	}
	asker, _ := peer.CallingNode(ctx)
	index, err := s.n.reads.ServeReadIndex(ctx, raft, asker, q.Term)
	if err == nil {
		raft.ExpediteEntry(asker, index)
	}
	return peer.ReadIndexReply{Index: index, Term: raft.Term()}, err
}

func (s rpcServer) Term(context.Context) (uint64, error) {
	raft, ok := s.n.view.Raft()
	if !ok {
		return 0, state.NoLeaderError("node.Term", nil)
	}
	return raft.Term(), nil
}

func (s rpcServer) Hello(ctx context.Context, body []byte) ([]byte, error) {
	const op = "node.Hello"
	var q cluster.HelloRequest
	if err := cbor.Unmarshal(body, &q); err != nil {
		return nil, storage.E(op, storage.KindInvalid, err)
	}
	response := s.n.addresses.ReplyToHello(ctx, q)
	reply, err := cbor.Marshal(response)
	return reply, storage.Wrap(op, storage.KindInternal, err)
}

// Join admits a node. It puts the node's address into the replicated member list, and
// adds the node to the Raft group as a non-voter. The node gets a vote once it has
// caught up, if another voter is needed.
func (s rpcServer) Join(ctx context.Context, q peer.JoinRequest) (peer.JoinReply, error) {
	const op = "node.Join"
	n := s.n
	if err := n.floor.Await(ctx); err != nil {
		return peer.JoinReply{}, err
	}
	raft, ok := n.view.Raft()
	if !ok {
		return peer.JoinReply{}, state.NoLeaderError(op, nil)
	}
	leader, _, ok := raft.Leader()
	switch {
	case !ok:
		return peer.JoinReply{}, state.NoLeaderError(op, nil)
	case leader != n.view.SelfID():
		return n.peers.ForwardJoin(ctx, leader, q)
	}
	if id, ok := peer.CallingNode(ctx); ok && id != q.ID && !n.view.IsMember(id) {
		return peer.JoinReply{}, &storage.Error{Op: op, Kind: storage.KindForbidden, Text: "a node can only join itself"}
	}
	n.addresses.RecordReported(q.ID, q.RPC)
	return n.manager.AddMember(ctx, raft, q)
}

func (s rpcServer) Remove(ctx context.Context, id storage.NodeID) error {
	if err := s.n.requireMember(ctx); err != nil {
		return err
	}
	if err := s.n.floor.Await(ctx); err != nil {
		return err
	}
	return s.n.manager.RemoveNode(ctx, id)
}

// Status returns the state of this node, and whether the calling peer was removed. A
// peer that was down when it was removed learns about the removal from this reply.
func (s rpcServer) Status(ctx context.Context) (peer.Status, error) {
	st := s.n.reporter.Status()
	if id, ok := peer.CallingNode(ctx); ok {
		gone, err := s.n.fsm.WasRemoved(id)
		if err != nil {
			return st, err
		}
		st.Removed = gone
	}
	if !st.Removed {
		return st, nil
	}

	epoch, err := s.n.fsm.Epoch()
	st.Recovery = peer.Recovery{Epoch: epoch.Number, Index: epoch.Index}
	return st, err
}

func (s rpcServer) RequestLogs(ctx context.Context, query []byte) ([]byte, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return nil, err
	}
	return s.n.service.Requests.Reply(ctx, query)
}

// RequestRateGrant counts API requests that another node serves, for a limit that applies
// to the whole cluster.
func (s rpcServer) RequestRateGrant(ctx context.Context, q peer.WindowRequest) (peer.WindowReply, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return peer.WindowReply{}, err
	}
	return s.n.service.Limits.CountWindow(ctx, q)
}

// requireMember returns KindForbidden (not_a_member) for callers that are not members. This check is
// needed because a removed node still has a valid certificate.
func (n *Node) requireMember(ctx context.Context) error {
	id, ok := peer.CallingNode(ctx)
	if !ok {
		return storage.E("node.requireMember", storage.KindUnauthenticated, nil)
	}
	if n.view.IsMember(id) || n.view.InRaftConfiguration(id) {
		return nil
	}
	return &storage.Error{Op: "node.requireMember", Kind: storage.KindForbidden, Code: errcode.NotAMember}
}

// RecordWithdrawal makes this node's local reads wait for a log index.
func (s rpcServer) RecordWithdrawal(ctx context.Context, index uint64) (bool, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return false, err
	}
	s.n.withdrawals.Record(index)
	return true, nil
}

// CheckDrives tests this node's drives for a member that measures the margin of coded content. It reports false if files
// have vanished, and the node does not know yet which.
func (s rpcServer) CheckDrives(ctx context.Context) (bool, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return false, err
	}
	s.n.store.CheckDrives()
	return s.n.store.SampleShards(), nil
}

// ProbeDrives tests this node's drives for the member that received the operator's request.
func (s rpcServer) ProbeDrives(ctx context.Context) (bool, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return false, err
	}
	s.n.drives.Probe(ctx)
	return true, nil
}

// ReclaimDrive reclaims one of this node's drives for the member that received the operator's request.
func (s rpcServer) ReclaimDrive(ctx context.Context, q peer.ReclaimDriveRequest) (storage.DriveReclaim, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return storage.DriveReclaim{}, err
	}
	return s.n.service.Operations.ReclaimOwnDrive(ctx, q)
}

// RemoveDrive starts to remove one of this node's drives for the member that received the operator's request.
func (s rpcServer) RemoveDrive(ctx context.Context, q peer.RemoveDriveRequest) (storage.DriveStatus, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return storage.DriveStatus{}, err
	}
	return s.n.service.Operations.RemoveOwnDrive(ctx, q)
}

// ScheduleRepair starts a repair pass for the member that received the operator's request.
func (s rpcServer) ScheduleRepair(ctx context.Context) (bool, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return false, err
	}
	s.n.replicas.ScheduleReconcile()
	return true, nil
}

// BlobUses tells another member which deleted blobs this node still needs.
func (s rpcServer) BlobUses(ctx context.Context, cids []storage.CID) ([]storage.BlobUse, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return nil, err
	}
	return s.n.localBlobUses(cids)
}

// FlushBackup serves a member that stops.
func (s rpcServer) FlushBackup(ctx context.Context) error {
	const op = "node.FlushBackup"
	if err := s.n.requireMember(ctx); err != nil {
		return err
	}
	raft, ok := s.n.view.Raft()
	if !ok {
		return storage.E(op, storage.KindUnavailable, nil)
	}

	if err := s.n.backups.Flush(ctx, raft); err != nil { // only an error's text reaches the other node
		return &storage.Error{Op: op, Kind: storage.KindUnavailable, Text: backup.ErrorMessage(err)}
	}
	return nil
}
