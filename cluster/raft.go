package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/watch"
)

// Timeouts and limits of Raft. The first three are multiplied by Options.Multiplier.
const (
	heartbeatTimeout = 500 * time.Millisecond
	electionTimeout  = 500 * time.Millisecond
	leaseTimeout     = 250 * time.Millisecond
	rpcTimeout       = 5 * time.Second
	// commitTimeout is how long Raft waits before it sends followers a new commit index on its own.
	// Usually the next entry, LearnCommit or AnnounceCommit delivers the index sooner. Raft's default of 50 ms
	// caused 15 % of the work of idle nodes.
	commitTimeout = 250 * time.Millisecond
	poolMax       = 3 // idle connections to each member

	// trailingLogs is how many entries from before a snapshot Raft keeps in the log, so that a
	// follower that was away briefly needs no snapshot.
	trailingLogs     = 10240
	appendEntriesMax = 128 // entries that Raft reads from its log for one append
	logCacheEntries  = 128

	// inFlightMax is how many entries this node may have in flight as a leader. It bounds the
	// uncommitted entries at the end of the log.
	inFlightMax = 1024
)

// Options configure Raft on one node.
type Options struct {
	ID       storage.NodeID
	Log      *Log // from OpenLog; OpenRaft closes it, also if it returns an error
	FSM      raft.BatchingFSM
	FSMIndex uint64 // the last index that the FSM has applied
	Identity *Identity
	Listener net.Listener // from Mux.RaftListener
	Dial     Dialer
	// Resolve returns the host:port of a node. The bool is false if it is not known.
	Resolve func(storage.NodeID) (string, bool)
	// OnDial is called with the result of each attempt to connect to a resolved address. It may be
	// nil.
	OnDial     func(id storage.NodeID, addr string, err error)
	Multiplier int // multiplies the timeouts; 0 counts as 1
	Logger     *slog.Logger
	Tuning     Tuning
	Retention  Retention // nil: the log has no archive and no readers
	// IsRemoved reports whether a node was removed from the cluster. Connections from such a node
	// are dropped. It may be nil.
	IsRemoved func(storage.NodeID) bool
	OnRemoved func()      // called when the cluster has removed this node
	OnStuck   func(error) // called when Raft can make no progress until the node restarts; may be nil
}

// Tuning lets tests take snapshots and checkpoints early. Zero values mean the defaults.
type Tuning struct {
	SnapshotThreshold uint64        // new entries that trigger a snapshot, if the last snapshot was small
	SnapshotInterval  time.Duration // between checks of the threshold
	TrailingLogs      uint64        // entries from before a snapshot that are kept
	RetainedBytes     int64         // of older entries that are kept for readers; negative: none
	JournalBytes      int           // size of the journal's file
}

// Dialer opens connections. Simulations use their own.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Raft runs consensus on this node.
type Raft struct {
	opts      Options
	raft      *raft.Raft
	opened    chan struct{} // closed once the field raft is set; the library's goroutines start earlier
	started   time.Time     // when the library began to accept a leader's messages
	log       *Log
	logInUse  sync.RWMutex // protects logClosed; see holdLog
	logClosed bool
	transport *replicationTransport
	compactor *compactor
	warnings  hclog.Logger // drops repetitions

	inFlight      atomic.Int64
	knownCommand  atomic.Uint64 // the index of a committed command that ReadIndex has found; 0: none
	installations installations
	announcements *announcements
	journalWanted chan struct{} // see [Raft.StartJournal]
	lags          *appendDelays
	electing      atomic.Bool
	transfers     atomic.Int32 // calls of TransferLeadership in progress
	demotions     atomic.Int32 // calls of DemoteVoter in progress
	transferWatch transferWatch
	stalls        stalls
	resigned      atomic.Pointer[resignation] // the last one; nil: none
	verified      atomic.Pointer[time.Time]   // when the last successful check by runLeadershipCheckLoop began
	observer      *raft.Observer
	watchers      watch.List
	futures       futures
	confirmations confirmations
	ctx           context.Context // the lifetime of goroutines
	cancel        context.CancelFunc
	wg            sync.WaitGroup
	closeOnce     sync.Once
	closeErr      error
}

// OpenRaft starts Raft. A blank node does nothing until it is bootstrapped or a leader adds it. The
// error is KindCorrupt if the FSM needs a snapshot or an archived entry that is damaged.
func OpenRaft(o Options) (*Raft, error) {
	const op = "cluster.OpenRaft"
	if o.OnStuck == nil {
		o.OnStuck = func(error) {}
	}
	o.Retention = cmp.Or[Retention](o.Retention, withoutArchive{})
	r := &Raft{
		opts: o, log: o.Log, announcements: newAnnouncements(), lags: newAppendDelays(), opened: make(chan struct{}),
		transferWatch: transferWatch{stuck: o.OnStuck}, journalWanted: make(chan struct{}, 1),
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	if err := r.log.requireEntriesThrough(o.FSMIndex); err != nil {
		return nil, logError(op, errors.Join(err, r.log.Close()))
	}
	if err := r.log.restoreIfBehind(o.FSM, o.FSMIndex); err != nil {
		return nil, storage.E(op, storage.KindCorrupt, errors.Join(err, r.log.Close()))
	}
	start, err := r.log.startingPoint(o.FSMIndex)
	if err != nil {
		return nil, storage.E(op, storage.KindCorrupt, errors.Join(fmt.Errorf("the Raft log cannot rebuild the metadata: %w", err), r.log.Close()))
	}
	r.log.snapshots.start.Store(start)
	hlog := newHCLog(o.Logger, "raft")
	r.compactor, r.warnings = newCompactor(r), hlog
	r.transport = newReplicationTransport(r, hlog)
	entries := &truncationWatch{LogStore: newEarlyCopier(r), stuck: o.OnStuck}
	rf, err := raft.NewRaft(r.raftConfig(hlog), installer{o.FSM, r}, entries, r.log.stable, r.log.snapshots, r.transport)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, errors.Join(err, r.transport.Close(), r.log.Close()))
	}
	r.raft, r.started = rf, time.Now()
	close(r.opened)
	r.observeStateChanges()
	r.wg.Go(func() { r.transport.inbound.forwardRequests(r.transport.NetworkTransport.Consumer()) })
	r.wg.Go(r.runLeadershipCheckLoop)
	r.wg.Go(r.runAnnounceLoop)
	r.wg.Go(r.watchLeader)
	r.wg.Go(r.watchOwnDisk)
	r.wg.Go(r.watchOwnLinks)
	r.wg.Go(r.electAtStart)
	r.wg.Go(r.compactor.run)
	r.wg.Go(r.runJournalStarter)
	return r, nil
}

func (r *Raft) raftConfig(hlog hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.opts.ID)
	c.HeartbeatTimeout = r.scaleTimeout(heartbeatTimeout)
	c.ElectionTimeout = r.scaleTimeout(electionTimeout)
	c.LeaderLeaseTimeout = r.scaleTimeout(leaseTimeout)
	c.CommitTimeout = commitTimeout
	c.TrailingLogs, c.SnapshotThreshold = math.MaxUint64, math.MaxUint64 // the compactor decides both
	c.MaxAppendEntries = appendEntriesMax
	// Turn off Raft's queue for commands. It would gain nothing, because the proposer has only one
	// entry in flight. Without the queue, an entry that Raft can't accept at once is certainly not
	// applied, and no entry is left queued without an answer.
	c.BatchApplyCh = false
	c.NoSnapshotRestoreOnStart = true // the FSM keeps its own state
	c.NoLegacyTelemetry = true
	c.Logger = hlog
	return c
}

func (r *Raft) scaleTimeout(d time.Duration) time.Duration { return r.opts.scaleTimeout(d) }

func (o Options) scaleTimeout(d time.Duration) time.Duration {
	return d * time.Duration(max(1, o.Multiplier))
}

// Apply adds data to the Raft log as one entry. It returns the entry's index once this node's FSM
// has applied the data. After KindUnavailable (not_leader, overloaded) the data is certainly not
// applied. After KindUnknown (outcome_unknown) it is unknown whether the data is or will be
// applied.
func (r *Raft) Apply(ctx context.Context, data []byte) (uint64, error) {
	if err := ctx.Err(); err != nil {
		return 0, notLeaderError("cluster.Apply", err)
	}
	if r.inFlight.Add(1) > inFlightMax {
		r.inFlight.Add(-1)
		return 0, &storage.Error{Op: "cluster.Apply", Kind: storage.KindUnavailable, Code: errcode.Overloaded}
	}
	defer time.AfterFunc(commitPatience, r.expediteToVoters).Stop()
	var f raft.ApplyFuture
	err := r.futures.submitAndWait(ctx, func() raft.Future {
		f = r.raft.Apply(data, applyTimeout(ctx))
		return inFlightEntry{f, &r.inFlight}
	})
	r.transferWatch.recordProposal(r.Term(), err)
	if err != nil {
		return 0, classifyError("cluster.Apply", err)
	}
	// The FSM returns an error when the node has halted.
	if err, ok := f.Response().(error); ok && err != nil {
		return 0, classifyError("cluster.Apply", err)
	}
	return f.Index(), nil
}

// Barrier returns once the leader's FSM has applied all entries that are in its log, also those of earlier
// terms. It returns KindUnavailable (not_leader) if this node does not lead, or stops leading meanwhile.
func (r *Raft) Barrier(ctx context.Context) error {
	if err := r.futures.submitAndWait(ctx, func() raft.Future { return r.raft.Barrier(applyTimeout(ctx)) }); err != nil {
		return notLeaderError("cluster.Barrier", err)
	}
	return nil
}

// inFlightEntry is the future of a log entry. The entry counts as in flight until Raft has
// answered, even if its caller has stopped waiting.
type inFlightEntry struct {
	raft.ApplyFuture
	inFlight *atomic.Int64
}

// Error implements raft.Future.
func (c inFlightEntry) Error() error {
	defer c.inFlight.Add(-1)
	return c.ApplyFuture.Error()
}

// applyTimeout returns how long Apply may wait until Raft accepts the entry.
func applyTimeout(ctx context.Context) time.Duration {
	if at, ok := ctx.Deadline(); ok {
		return max(time.Until(at), time.Millisecond)
	}
	return rpcTimeout
}

// classifyError classifies an error from Raft: not_leader if the entry was certainly not applied,
// otherwise outcome_unknown.
func classifyError(op string, err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, raft.ErrNotVoter),
		errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, errClosing):
		return notLeaderError(op, err)
	default:
		return &storage.Error{Op: op, Kind: storage.KindUnknown, Code: errcode.OutcomeUnknown, Err: err}
	}
}

func notLeaderError(op string, err error) error {
	return &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.NotLeader, Err: err}
}

// ReadIndex returns the index of the newest command that this node knows to be committed, or 0 if
// its log has none. It skips configuration entries and the no-op entry of a new leader. These never
// reach the FSM, so a wait for the FSM to apply them could last for ever. Before the caller uses
// the index for a read, it must call [Raft.ConfirmTerm].
func (r *Raft) ReadIndex() (uint64, error) {
	const op = "cluster.ReadIndex"
	if !r.holdLog() {
		return 0, notLeaderError(op, errClosing)
	}
	defer r.releaseLog()
	// A committed entry never changes. Reading it again would often mean decoding it, because compaction empties the
	// log's cache, and only appends refill it.
	commit := r.raft.CommitIndex()
	if commit == r.knownCommand.Load() {
		return commit, nil
	}
	first, err := r.log.disk.FirstIndex()
	if err != nil {
		return 0, storage.E(op, storage.KindInternal, err)
	}
	for i := commit; i > 0 && i >= first; i-- {
		var l raft.Log
		if err := r.log.entries.GetLog(i, &l); err != nil {
			if errors.Is(err, raft.ErrLogNotFound) {
				break // compacted in the meantime: the snapshot has it
			}
			return 0, storage.E(op, storage.KindInternal, err)
		}
		if l.Type == raft.LogCommand {
			r.knownCommand.Store(i)
			return i, nil
		}
	}
	return 0, nil
}

// holdLog keeps the log open until releaseLog, or returns false if it is closed already. Every exported method that
// reads or changes the log's entries needs it: Close does not wait for their callers, and a closed Pebble log panics.
func (r *Raft) holdLog() bool {
	r.logInUse.RLock()
	if r.logClosed {
		r.logInUse.RUnlock()
		return false
	}
	return true
}

func (r *Raft) releaseLog() { r.logInUse.RUnlock() }

// Close stops Raft and closes its log.
func (r *Raft) Close() error {
	r.closeOnce.Do(func() {
		r.cancel()
		r.log.snapshots.closing.Store(true)
		r.confirmations.close()
		r.raft.DeregisterObserver(r.observer)
		r.futures.close(futuresTimeout)
		down := r.raft.Shutdown()
		r.transport.abortRequests()
		err := down.Error()
		err = errors.Join(err, r.transport.Close())
		r.transport.CloseStreams()
		r.wg.Wait()
		r.transport.inbound.close()
		r.logInUse.Lock()
		r.logClosed = true
		r.logInUse.Unlock()
		err = errors.Join(err, r.log.journal.stopUnlessDiskFull())
		if err = errors.Join(err, r.log.Close()); err != nil {
			r.closeErr = storage.E("cluster.Raft.Close", storage.KindInternal, err)
		}
	})
	return r.closeErr
}
