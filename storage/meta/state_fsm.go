package meta

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
	"ringbin/storage/watch"
)

// Options configure the metadata. All fields are optional.
type Options struct {
	FS            vfs.FS // default: the operating system's
	Logger        *slog.Logger
	CacheBytes    int64  // 0: 64 MiB
	MemTableBytes uint64 // 0: 16 MiB
	// OnHalt is called with the reason when this node cannot apply a committed entry.
	// It must stop the node; nothing is applied afterwards. Default: panic.
	OnHalt func(error)
	// OnCommitted is called with the CIDs that got a new or extended reference in a
	// batch of log entries, before readers can see the batch. After a snapshot was
	// restored it is called with nil, because any CID may have got a reference. It must
	// not block. It may be nil.
	OnCommitted func([]storage.CID)
	// OnCondemned, if set, is called once a batch of log entries is visible to readers. It gets
	// the blobs that the batch has made erasable, or has replaced by another form. After a snapshot was restored it gets nil,
	// which means that any CID may have become erasable. It must not block.
	OnCondemned func([]storage.CID)
	// OnDiskSlow is called when a disk operation is slow, with its duration. It works like OnDiskSlow in
	// blob.Options.
	OnDiskSlow func(took time.Duration)
	// ReadOnly opens existing metadata for inspection. The FSM then applies nothing.
	ReadOnly bool
	// Brief is for metadata that is closed after a few writes; see [table.Options].
	Brief bool
	// Level is the highest feature level that this node pretends to know; nil:
	// LevelNewest. Tests use it to run a node of another version.
	Level *Level
}

// hashEvery is the number of entries between recorded hashes of the state.
const hashEvery = 4096

// FSM is the replicated metadata on this node. Raft calls Apply, ApplyBatch,
// Snapshot and Restore from one goroutine. All other methods may be called from
// any. Methods that read return errors of KindInternal when the database fails.
type FSM struct {
	opts Options
	db   *table.DB

	records recordCache
	parts   *partCache

	// Only the goroutine that applies entries uses these fields.
	queues  resultQueues
	halted  error
	watcher *Restrictions

	state   atomic.Pointer[state]
	waiters table.Waiters
	results table.PendingResults[RequestID, Result]
	watch   watch.List // ticks when the ring, the members or the settings change
}

// state is the part of the metadata that is also kept in memory, as of the last committed batch of log entries.
type state struct {
	cached

	at     table.Position
	now    clock.Times
	clocks clock.Record
	counts Counts
	hash   [32]byte
	check  Checkpoint
}

// Checkpoint is the state hash at a log index that is a multiple of hashEvery. All nodes record a hash
// at these indexes, so they can compare their states even if some have applied more entries. Index is
// 0 if this node has recorded no hash since it started.
type Checkpoint struct {
	Index uint64
	Hash  [32]byte
}

var _ raft.BatchingFSM = (*FSM)(nil)

// Open opens the metadata in dir, and creates it unless the options say ReadOnly. It
// returns KindCorrupt if the state cannot be read, and KindInternal for other failures.
// The error has the code [errcode.NewerLevel] if a newer program has written the state.
func Open(dir string, o Options) (*FSM, error) {
	o.FS = cmp.Or(o.FS, vfs.Default)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.OnHalt == nil {
		o.OnHalt = func(err error) { panic(err) }
	}
	f := &FSM{opts: o, parts: newPartCache()}
	db, err := table.Open(dir, table.Options{
		FS: o.FS, Logger: o.Logger, CacheBytes: o.CacheBytes, MemTableBytes: o.MemTableBytes, OnHalt: o.OnHalt, OnDiskSlow: o.OnDiskSlow,
		ReadOnly: o.ReadOnly, Brief: o.Brief, Derived: lists, Readable: f.checkLevelSupported, Load: f.load,
	})
	if err != nil {
		return nil, unreadableError("meta.Open", err)
	}
	f.db = db
	return f, nil
}

// unreadableError wraps an error from opening or restoring the database: as KindCorrupt if the data is damaged, and
// otherwise as KindInternal. An error with the code errcode.NewerLevel is returned unchanged.
func unreadableError(op string, err error) error {
	switch {
	case storage.CodeOf(err) == errcode.NewerLevel:
		return err
	case errors.Is(err, table.ErrDamaged):
		return storage.E(op, storage.KindCorrupt, err)
	}
	return storage.E(op, storage.KindInternal, err)
}

// newTx begins to apply a batch of log entries to s, the present state of the database.
func (f *FSM) newTx(s *state) *tx {
	queues := resultQueues{f.queues.results.Next(), f.queues.idem.Next()}
	return &tx{
		Tx: f.db.Begin(), now: s.now, clocks: s.clocks, queues: queues, newest: f.KnownLevel(), stored: s.counts,
		outcome: outcome{counts: s.counts, cache: &s.cached}, watcher: f.watcher,
	}
}

// load fills the in-memory state from a newly opened database. Readers without a
// lock see the former state until load is complete.
func (f *FSM) load(r table.Reader, at table.Position, hash [32]byte) error {
	f.queues = resultQueues{}
	f.records.clear() // first, so that no reader sees the new log index with old cached records
	f.parts.clear()
	return table.Try(func() {
		s := &state{cached: *readCachedRecords(r, nil, at.Index), at: at, now: readTimes(r), hash: hash}
		s.clocks, _ = table.Get[clock.Record](r, singletonKey(singleClocks))
		s.counts, _ = table.Get[Counts](r, singletonKey(singleCounts))
		f.state.Store(s)
	})
}

// Apply applies one log entry.
func (f *FSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies log entries in one database batch, which also contains the applied
// index. Answers to single commands go to the callers of ExpectResult. ApplyBatch returns
// nothing to Raft, except the error of a node that has halted.
func (f *FSM) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	err := f.halted
	if err == nil {
		err = f.applyBatch(logs, nil)
	}
	if err == nil {
		return results
	}
	if f.halted == nil {
		f.halted = err
		f.opts.OnHalt(err)
	}
	for i := range results {
		results[i] = err
	}
	return results
}

// ErrOtherHash means that entries have led to another state than on the node that sent them.
var ErrOtherHash = errors.New("the state hash differs")

// ApplyIfHash applies all of the entries or none. Unless `want` is nil, they must lead to that state hash. After an error
// the stored state is unchanged, but must be opened again before it applies more.
func (f *FSM) ApplyIfHash(logs []*raft.Log, want []byte) error {
	if f.halted == nil {
		f.halted = f.applyBatch(logs, want)
	}
	return f.halted
}

func (f *FSM) applyBatch(logs []*raft.Log, want []byte) error {
	defer f.db.HoldOpen()()
	was := f.state.Load()
	t := f.newTx(was)
	defer func() { _ = t.Close() }()
	at, check := was.at, was.check
	var results []applied
	err := table.Try(func() {
		for _, l := range logs {
			if l.Index <= was.at.Index {
				continue // replayed after a restart: the state contains it
			}
			at = table.Position{Index: l.Index, Term: l.Term}
			if l.Type != raft.LogCommand {
				continue
			}
			results = append(results, t.applyEntry(l.Index, l.Data)...)
			if l.Index%hashEvery == 0 {
				check = Checkpoint{Index: l.Index, Hash: t.RecordHashCheckpoint(l.Index)}
			}
		}
		t.requireHash(want)
	})
	if err != nil {
		return fmt.Errorf("entry %d: %w", at.Index, err)
	}
	if at == was.at {
		return nil
	}
	if f.opts.OnCommitted != nil && len(t.committed) > 0 {
		f.opts.OnCommitted(t.committed)
	}
	if err := f.commit(t, at, check); err != nil {
		return err
	}
	if f.opts.OnCondemned != nil && len(t.condemned) > 0 {
		f.opts.OnCondemned(t.condemned)
	}
	for _, a := range results {
		f.results.Resolve(a.id, a.result)
	}
	f.waiters.WakeUpTo(at.Index)
	if t.cacheChanged {
		f.watch.Notify()
	}
	return nil
}

func (t *tx) requireHash(want []byte) {
	if want == nil {
		return
	}
	if hash := t.Hash(); !bytes.Equal(hash[:], want) {
		table.AbortOnError(ErrOtherHash)
	}
}

// commit writes the batch to the database and publishes the new state.
func (f *FSM) commit(t *tx, at table.Position, check Checkpoint) error {
	var changed changedRecords
	if err := table.Try(func() { t.ForEachChanged(func(key []byte) { changed.add(t, key) }) }); err != nil {
		return err
	}
	hash, err := f.db.Commit(t.Tx, at)
	if err != nil {
		return err
	}
	f.records.update(changed)
	f.queues = t.queues
	f.state.Store(&state{cached: *t.cache, at: at, now: t.now, clocks: t.clocks, counts: t.counts, hash: hash, check: check})
	return nil
}

// Flush makes the state durable, at least up to the AppliedIndex at the time of
// the call.
func (f *FSM) Flush() error { return wrapInternalError("Flush", f.db.Flush()) }

// Sync is a cheaper Flush. It returns an index up to which the state is durable.
func (f *FSM) Sync() (uint64, error) {
	index := f.AppliedIndex()
	return index, wrapInternalError("Sync", f.db.Sync())
}

// CheckWAL is [table.DB.CheckWAL].
func (f *FSM) CheckWAL() { f.db.CheckWAL() }

// Close flushes and closes the database.
func (f *FSM) Close() error { return wrapInternalError("Close", f.db.Close()) }

func wrapInternalError(op string, err error) error {
	if err == nil {
		return nil
	}
	return storage.E("meta."+op, storage.KindInternal, err)
}

// snapshot is the state at one log index. Raft writes it to its snapshot store.
type snapshot struct{ *table.Snapshot }

// Snapshot opens a snapshot of the state. It flushes the state first, because Raft will
// then drop the log entries that the state contains. A node that has halted returns the
// error that halted it.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.halted != nil {
		return nil, f.halted
	}
	if err := f.Flush(); err != nil {
		return nil, err
	}
	s, err := f.db.Snapshot()
	return snapshot{s}, wrapInternalError("Snapshot", err)
}

// Persist writes the state to Raft's sink.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.Write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return fmt.Errorf("close snapshot: %w", err)
	}
	return nil
}

// Release closes the snapshot.
func (s snapshot) Release() { s.Close() }

// Restore replaces the whole state by a snapshot. If it fails, the old state stays. The error for a bad snapshot is of
// KindCorrupt.
func (f *FSM) Restore(from io.ReadCloser) error {
	const op = "meta.Restore"
	err := errors.Join(f.db.Restore(from), from.Close())
	switch {
	case errors.Is(err, table.ErrReplace):
		return storage.E(op, storage.KindInternal, err)
	case storage.CodeOf(err) == errcode.NewerLevel:
		return err
	case err != nil:
		return storage.E(op, storage.KindCorrupt, err)
	}
	f.halted = nil
	f.results.ResolveKnown(f.appliedResult)
	f.waiters.WakeUpTo(f.AppliedIndex())
	f.watch.Notify()
	if f.opts.OnCommitted != nil {
		f.opts.OnCommitted(nil)
	}
	if f.opts.OnCondemned != nil {
		f.opts.OnCondemned(nil)
	}
	return nil
}

// Stream is the state at one index, for a backup, in the format of Raft's
// snapshots. Close it after use: until then the database keeps that state.
type Stream = table.Snapshot

// OpenSnapshotStream returns the present state. Unlike Snapshot it may be called from any
// goroutine. It returns KindUnavailable if this node has applied nothing yet.
func (f *FSM) OpenSnapshotStream() (*Stream, error) {
	s, err := f.db.Snapshot()
	if err != nil {
		return nil, wrapInternalError("OpenSnapshotStream", err)
	}
	if s.Index() == 0 {
		s.Close()
		return nil, storage.E("meta.OpenSnapshotStream", storage.KindUnavailable, errors.New("nothing was applied yet"))
	}
	return s, nil
}

// CopyTo writes the present state into another directory, which [Open] can open. Where
// the file system allows it, it links sstables instead of copying them.
func (f *FSM) CopyTo(dir string) error { return wrapInternalError("CopyTo", f.db.CopyTo(dir)) }

// AppliedIndex returns the index of the last entry in the state. Raft's own applied
// index also counts entries that were passed to the state machine and not applied yet.
func (f *FSM) AppliedIndex() uint64 { return f.state.Load().at.Index }

// AppliedTerm returns the term of the last entry in the state.
func (f *FSM) AppliedTerm() uint64 { return f.state.Load().at.Term }

// Now returns the cluster's wall-clock time as of the last applied log entry, in Unix milliseconds.
func (f *FSM) Now() int64 { return f.Times().Date }

// WaitApplied returns when this node has applied the log entry at index. It returns
// KindUnavailable if ctx ends first.
func (f *FSM) WaitApplied(ctx context.Context, index uint64) error {
	ch := f.waiters.Add(index, f.AppliedIndex)
	select {
	case <-ch:
		return nil
	case <-ctx.Done():
		f.waiters.Cancel(ch)
		return storage.E("meta.WaitApplied", storage.KindUnavailable, ctx.Err())
	}
}

// Watch returns a channel that gets a tick after each change of ring, members or
// settings. Ticks that nobody has received are merged into one.
func (f *FSM) Watch() (ticks <-chan struct{}, stop func()) { return f.watch.Watch() }

// Pending is a future for the result of one command. It completes when this node has applied the command.
type Pending = table.Pending[RequestID, Result]

// ExpectResult returns a future for the result of the command with this id. Call ExpectResult before proposing the
// command, and cancel the future if the result is no longer needed.
func (f *FSM) ExpectResult(id RequestID) *Pending { return f.results.Expect(id) }

// StateHash returns the hash of the replicated state and the index that it belongs to. Two nodes at
// the same index must have the same hash (invariant I10).
func (f *FSM) StateHash() (index uint64, hash [32]byte, err error) {
	s := f.state.Load()
	return s.at.Index, s.hash, nil
}

// LastHashCheckpoint returns the newest periodic hash of the state, with its log index, that this node has
// recorded since it started.
func (f *FSM) LastHashCheckpoint() Checkpoint { return f.state.Load().check }

// RecomputeStateHash reads the whole state and compares its hash with the stored one.
// If they differ, it returns an error of KindCorrupt: a fault of this node's disk or
// memory has changed the state.
func (f *FSM) RecomputeStateHash(ctx context.Context) error {
	const op = "RecomputeStateHash"
	same, err := f.db.Verify(ctx)
	if err == nil && !same {
		return storage.E("meta."+op, storage.KindCorrupt, fmt.Errorf("state does not match its hash at index %d", f.AppliedIndex()))
	}
	return wrapInternalError(op, err)
}
