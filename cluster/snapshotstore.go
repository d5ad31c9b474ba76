package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// snapshotSyncBytes is how much of a snapshot is written between two syncs. One sync of gigabytes would delay those
// of the log, and with them all writes.
const snapshotSyncBytes = 8 << 20

// snapshotStore adds what large snapshots need to the store of either kind of log.
type snapshotStore struct {
	raft.SnapshotStore

	fs  vfs.FS
	dir string

	start      atomic.Pointer[raft.SnapshotMeta] // see [snapshotStore.List]
	unreadable atomic.Pointer[string]            // id of the last snapshot that did not open
	closing    atomic.Bool                       // fails reads and writes, for which Raft's shutdown would wait
	written    atomic.Int64                      // bytes
}

// List implements raft.SnapshotStore. Raft's first call gets the result of [Log.startingPoint] instead, if there is one.
// Raft does not open that snapshot, because the FSM keeps its own state.
func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	if start := s.start.Swap(nil); start != nil {
		return []*raft.SnapshotMeta{start}, nil
	}
	return s.SnapshotStore.List()
}

// newest describes the newest snapshot. The result is zero if there is none.
func (s *snapshotStore) newest() (raft.SnapshotMeta, error) {
	list, err := s.SnapshotStore.List()
	if err != nil {
		return raft.SnapshotMeta{}, fmt.Errorf("list snapshots: %w", err)
	}
	if len(list) == 0 {
		return raft.SnapshotMeta{}, nil
	}
	return *list[0], nil
}

// Open implements raft.SnapshotStore. Both stores verify the whole snapshot first.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, from, err := s.SnapshotStore.Open(id)
	if err == nil && isPlaceholder(*meta) {
		err = errors.Join(errPlaceholder, from.Close())
	}
	if err != nil {
		s.unreadable.Store(&id)
		return nil, nil, err
	}
	return meta, interruptibleReader{from, s}, nil
}

func (s *snapshotStore) isUnreadable(id string) bool {
	bad := s.unreadable.Load()
	return bad != nil && *bad == id
}

func (s *snapshotStore) verify(id string) error {
	_, from, err := s.Open(id)
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	return from.Close()
}

func (s *snapshotStore) path(id string) string {
	if files, ok := s.SnapshotStore.(*snapshotFiles); ok {
		return files.path(id)
	}
	return s.fs.PathJoin(s.dir, id)
}

// blame is for the error of opening a snapshot that the FSM needs.
func (s *snapshotStore) blame(id string, err error) error {
	if errors.Is(err, os.ErrPermission) {
		return err
	}
	return damageIn(s.path(id), err)
}

// removeOlder deletes all snapshots but the newest, provided that this one is intact.
func (s *snapshotStore) removeOlder() error {
	list, err := s.SnapshotStore.List()
	if err != nil || len(list) < 2 {
		return err
	}
	if err := s.verify(list[0].ID); err != nil {
		return err
	}
	for _, older := range list[1:] {
		path := s.path(older.ID)
		if err := s.fs.Rename(path, path+snapshotTmp); err != nil { // so that a crash leaves no half of a snapshot
			return err
		}
		if err := s.fs.RemoveAll(path + snapshotTmp); err != nil {
			return err
		}
	}
	return nil
}

type interruptibleReader struct {
	io.ReadCloser

	store *snapshotStore
}

// Read implements io.Reader.
func (r interruptibleReader) Read(p []byte) (int, error) {
	if r.store.closing.Load() {
		return 0, errClosing
	}
	return r.ReadCloser.Read(p)
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, c, at, t)
	if err != nil {
		return nil, err
	}
	return &pacedSink{SnapshotSink: sink, store: s}, nil
}

// pacedSink writes a snapshot no faster than the disk stores it.
type pacedSink struct {
	raft.SnapshotSink

	store    *snapshotStore
	unsynced int
}

// Write implements raft.SnapshotSink.
func (w *pacedSink) Write(p []byte) (int, error) {
	if w.store.closing.Load() {
		return 0, errClosing
	}
	n, err := w.SnapshotSink.Write(p)
	w.store.written.Add(int64(n))
	w.unsynced += n
	if err == nil && w.unsynced >= snapshotSyncBytes {
		err = w.sync()
		w.unsynced = 0
	}
	return n, err
}

func (w *pacedSink) sync() error {
	if file, ok := w.SnapshotSink.(*snapshotFile); ok {
		return file.f.SyncData()
	}
	f, err := os.OpenFile(filepath.Join(w.unfinishedDir(), snapshotStateFile), os.O_WRONLY, 0) // Raft's sink has no such method
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Cancel implements raft.SnapshotSink. On a full disk, Raft's own sink fails to flush its buffer, and keeps the file.
func (w *pacedSink) Cancel() error {
	err := w.SnapshotSink.Cancel()
	if _, own := w.SnapshotSink.(*snapshotFile); own {
		return err
	}
	return errors.Join(err, os.RemoveAll(w.unfinishedDir()))
}

// unfinishedDir is where Raft's own store writes the snapshot.
func (w *pacedSink) unfinishedDir() string { return filepath.Join(w.store.dir, w.ID()+snapshotTmp) }
