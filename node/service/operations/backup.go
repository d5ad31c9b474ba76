package operations

import (
	"context"
	"io"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The functions in this file return the metadata and the content that a backup of the
// cluster contains.

// Snapshot is all replicated metadata at one index of the Raft log, ready to be
// streamed. The caller must close it.
type Snapshot struct {
	Cluster string
	stream  *meta.Stream
	release func()
	sent    func() // is called when the whole snapshot was streamed
}

// Index returns the index of the last log entry in the snapshot.
func (s *Snapshot) Index() uint64 { return s.stream.Index() }

// Write streams the snapshot. Its trailer lets the reader check that it is
// complete.
func (s *Snapshot) Write(w io.Writer) error {
	err := s.stream.Write(w)
	if err == nil {
		s.sent()
	}
	return err
}

// Close releases the database snapshot from which Write reads.
func (s *Snapshot) Close() { s.release() }

// Snapshot returns the metadata. It includes every write that was acknowledged before
// the call.
func (s *Service) Snapshot(ctx context.Context, c accounts.Caller) (*Snapshot, error) {
	const op = "operations.Snapshot"
	if err := accounts.RequireBackupAccess(op, c); err != nil {
		return nil, err
	}
	if err := s.reads.CatchUp(ctx); err != nil {
		return nil, err
	}

	stream, err := s.fsm.OpenSnapshotStream()
	if err != nil {
		return nil, err
	}

	release := s.snapshots.keep(stream)
	sent := func() {
		s.snapshots.recordRead()
		s.reporter.RecordBackupRead()
	}
	return &Snapshot{Cluster: s.view.ClusterID(), stream: stream, release: release, sent: sent}, nil
}

// StoredBlob returns stored content for a backup, including content that was taken
// down or has expired since. The caller must close it.
//
// If no copy can be read, the error is KindNotFound (content_not_found) if nothing refers to the
// content any more, and KindUnavailable otherwise. That is how a backup tells deleted from lost content.
func (s *Service) StoredBlob(ctx context.Context, c accounts.Caller, cid storage.CID) (*content.Content, error) {
	const op = "operations.StoredBlob"
	if err := accounts.RequireBackupAccess(op, c); err != nil {
		return nil, err
	}

	s.snapshots.recordRead()
	stored := s.content.Open(ctx, cid, "")
	unreadable := stored.Prepare()
	if unreadable == nil {
		return stored, nil
	}

	if !s.isStoppingAlone() {
		if err := s.reads.CatchUp(ctx); err != nil {
			return nil, unreadable
		}
	}

	// Backups select their blobs by the settled date, too.
	blob, _, err := s.fsm.Blob(cid, s.fsm.Times().Settled)
	if err != nil || blob.Alive {
		return nil, unreadable
	}
	return nil, &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.ContentNotFound}
}
