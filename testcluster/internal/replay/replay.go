// Package replay replays the Raft log of a stopped node onto empty metadata, and checks that the
// same state results.
package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/cluster"
	"ringbin/storage/meta"
	"ringbin/testcluster/internal/simdisk"
)

// Result counts what happened while a Raft log was replayed several times, and how many replays ended in a wrong state.
type Result struct {
	Entries int `json:"entries"` // Raft log entries applied each time
	Ways    int `json:"ways"`    // number of replays, each with other batches and interruptions
	Differ  int `json:"differ"`  // replays that ended in a state other than the cluster's
	Crashes int `json:"power_losses"`
	Moves   int `json:"snapshots_restored"`
}

// Limits of replays.
const (
	ways     = 4  // times that a log is applied
	batchMax = 64 // most entries in a batch
	turnsMax = 12 // most interruptions (snapshot, restart, power loss) in one replay
)

// Run replays a node's Raft log several times onto empty metadata, with different batches each
// time. At random points it restarts the metadata, moves it to another disk by snapshot, or
// simulates a power loss. Every replay must end with the hash `state`, which the node had at the
// log index `index`. The error lists the replays that ended in another state.
//
// The node must be down, and dir is the folder of its Raft log. If the log has no entries after the
// newest snapshot, Run does nothing.
func Run(fs vfs.FS, dir string, index uint64, state [32]byte, r *rand.Rand) (Result, error) {
	var res Result
	log, err := readLog(fs, dir, index)
	if err != nil {
		return res, err
	}
	if res.Entries = len(log.entries); res.Entries == 0 {
		return res, nil
	}
	var errs []error
	for range ways {
		res.Ways++
		p := &replayer{r: r, res: &res, disk: simdisk.NewMemory()}
		if err := p.run(log, state); err != nil {
			res.Differ++
			errs = append(errs, fmt.Errorf("way %d: %w", res.Ways, err))
		}
	}
	return res, errors.Join(errs...)
}

// runLog is the tail of a Raft log, together with the snapshot that precedes it.
type runLog struct {
	snapshot raft.SnapshotStore
	id       string // id of the snapshot; "": the log is complete
	entries  []*raft.Log
}

func readLog(fs vfs.FS, dir string, upTo uint64) (runLog, error) {
	var l runLog
	log, err := cluster.OpenOfflineLogIn(fs, dir, slog.New(slog.DiscardHandler))
	if err != nil {
		return l, err
	}
	defer func() { _ = log.Close() }()
	if l.entries, err = contiguousEntries(log, upTo); err != nil {
		return l, err
	}
	first := upTo + 1 - uint64(len(l.entries))
	if first == 1 {
		return l, nil
	}
	l.snapshot = log.Snapshots()
	kept, err := l.snapshot.List() // newest first
	if err != nil {
		return l, err
	}
	for _, s := range slices.Backward(kept) {
		if s.Index+1 >= first {
			l.id, l.entries = s.ID, l.entries[min(s.Index+1-first, uint64(len(l.entries))):]
			return l, nil
		}
	}
	return l, fmt.Errorf("the log lacks entry %d, and no snapshot has it", first-1)
}

// contiguousEntries returns the longest run of consecutive log entries that ends at the index upTo. A log can have a
// gap: when a node receives a snapshot, Raft keeps the older entries and continues after the snapshot's index.
func contiguousEntries(log *cluster.OfflineLog, upTo uint64) ([]*raft.Log, error) {
	var entries []*raft.Log
	for at := upTo; at > 0; at-- {
		entry := new(raft.Log)
		err := log.ReadEntry(at, entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", at, err)
		}
		entries = append(entries, entry)
	}
	slices.Reverse(entries)
	return entries, nil
}

// replayer performs one replay of a log, with its own random batches and interruptions.
type replayer struct {
	r    *rand.Rand
	res  *Result
	disk simdisk.Memory
	fsm  *meta.FSM
}

func (p *replayer) open() error {
	var err error
	p.fsm, err = meta.Open("meta", meta.Options{FS: p.disk, CacheBytes: 4 << 20, MemTableBytes: 1 << 20})
	return err
}

func (p *replayer) run(l runLog, want [32]byte) error {
	if err := p.open(); err != nil {
		return err
	}
	if err := p.restoreInitialSnapshot(l); err != nil {
		return errors.Join(err, p.fsm.Close())
	}
	turns := 0
	for {
		at := p.fsm.AppliedIndex()
		rest := l.entries
		for len(rest) > 0 && rest[0].Index <= at {
			rest = rest[1:]
		}
		if len(rest) == 0 {
			break
		}
		n := min(len(rest), 1+p.r.IntN(batchMax))
		for _, result := range p.fsm.ApplyBatch(rest[:n]) {
			if err, ok := result.(error); ok && err != nil {
				return errors.Join(err, p.fsm.Close())
			}
		}
		if turns < turnsMax && p.r.IntN(1+len(l.entries)/(batchMax*4)) == 0 {
			turns++
			if err := p.interruptRandomly(); err != nil {
				return err
			}
		}
	}
	_, got, err := p.fsm.StateHash()
	if err == nil && got != want {
		err = errors.New("it ends in another state")
	}
	return errors.Join(err, p.fsm.RecomputeStateHash(context.Background()), p.fsm.Close())
}

// restoreInitialSnapshot restores the snapshot that the log starts from. It does nothing if the log is complete without
// a snapshot.
func (p *replayer) restoreInitialSnapshot(l runLog) error {
	if l.id == "" {
		return nil
	}
	_, from, err := l.snapshot.Open(l.id)
	if err != nil {
		return err
	}
	return p.fsm.Restore(from)
}

// interruptRandomly interrupts the replay in one of three random ways. It closes and reopens the database,
// moves it to a new disk through a snapshot, or simulates a power loss.
func (p *replayer) interruptRandomly() error {
	switch p.r.IntN(3) {
	case 0:
		if err := p.fsm.Close(); err != nil {
			return err
		}
	case 1:
		return p.restoreSnapshot()
	case 2:
		p.res.Crashes++
		left := p.disk.AfterPowerLoss(p.r.IntN(101), p.r)
		if err := p.fsm.Close(); err != nil { // data that Close writes is lost
			return err
		}
		p.disk = left
	}
	return p.open()
}

// restoreSnapshot takes a snapshot of the database and restores it into a new, empty one. The replay continues on the new one.
func (p *replayer) restoreSnapshot() error {
	p.res.Moves++
	was := p.fsm
	snap, err := was.Snapshot()
	if err != nil {
		return errors.Join(err, was.Close())
	}
	pipe, into := io.Pipe()
	sink := &pipeSink{PipeWriter: into}
	persisted := make(chan error, 1)
	go func() { persisted <- snap.Persist(sink) }()
	p.disk = simdisk.NewMemory()
	if err = p.open(); err == nil {
		err = p.fsm.Restore(pipe)
	}
	err = errors.Join(err, pipe.Close(), <-persisted)
	snap.Release()
	return errors.Join(err, was.Close())
}

// pipeSink is a raft.SnapshotSink that writes to a pipe, so that a snapshot can be restored while it is being written.
type pipeSink struct{ *io.PipeWriter }

// ID implements raft.SnapshotSink.
func (*pipeSink) ID() string { return "replay" }

// Cancel implements raft.SnapshotSink.
func (s *pipeSink) Cancel() error { return s.CloseWithError(io.ErrUnexpectedEOF) }
