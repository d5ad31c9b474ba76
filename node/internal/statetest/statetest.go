// Package statetest gives tests a [state.State] over in-memory metadata, with a fake Raft log. The
// log normally commits at once. A test can make it lose answers or act as if there were no leader.
package statetest

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// Log implements [state.Log].
type Log struct {
	FSM *meta.FSM

	mu      sync.Mutex // protects the fields below
	index   uint64
	entries int
	lose    bool // entries are kept back, and their outcome is unknown
	lost    [][]byte
	down    bool // there is no leader
	before  func(entry int) error
}

// New returns a State that never lags behind its fake Raft log, and that log. The database is closed when the test ends.
func New(tb testing.TB) (*state.State, *Log) {
	tb.Helper()
	fsm, err := meta.Open("meta", meta.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := fsm.Close(); err != nil {
			tb.Error(err)
		}
	})
	l := &Log{FSM: fsm}
	return state.New(state.Options{
		Applied: fsm, Log: l,
		CatchUp: func(context.Context) error { return nil }, Within: func(context.Context, time.Duration) error { return nil },
		Leaderless: func() bool { return false }, Now: func() int64 { return time.Now().UnixMilli() },
	}), l
}

// MustRun runs a command, and fails the test if the command fails.
func MustRun(tb testing.TB, s *state.State, c meta.Command) {
	tb.Helper()
	if err := s.RunCommand(tb.Context(), c); err != nil {
		tb.Fatalf("%T: %v", c, err)
	}
}

// WithRequestID implements state.Log.
func (l *Log) WithRequestID(h meta.Header) meta.Header {
	now := max(time.Now().UnixMilli(), l.FSM.Now())
	h.ID, h.NotAfter = ids.NewRequestID(now), now+time.Minute.Milliseconds()
	return h
}

// The timeout and retry pause of a proposal, the same as in a real node. The log applies an entry before append
// returns, so only a proposal with an injected fault waits.
const (
	timeout    = 10 * time.Second
	retryPause = 20 * time.Millisecond
)

// Propose implements state.Log. It retries a command with the same request id, as a real node does.
func (l *Log) Propose(ctx context.Context, h meta.Header, c meta.Command) (meta.Result, error) {
	if h.ID == (meta.RequestID{}) {
		h = l.WithRequestID(h)
	}
	b, err := meta.EncodeCommand(h, c)
	if err != nil {
		return meta.Result{}, err
	}
	pending := l.FSM.ExpectResult(h.ID)
	defer pending.Cancel()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	unknown := false
	for {
		err := l.append(table.EncodeEntry(clock.Stamp{Running: time.Now().UnixMilli()}, [][]byte{b}))
		unknown = unknown || storage.KindOf(err) == storage.KindUnknown
		select { // on a busy machine the pause below may be over already, and tests count the entries
		case r := <-pending.Done():
			return r, nil
		default:
		}
		select {
		case r := <-pending.Done():
			return r, nil
		case <-ctx.Done():
			if unknown {
				return meta.Result{}, &storage.Error{Op: "statetest", Kind: storage.KindUnknown, Code: errcode.OutcomeUnknown}
			}
			return meta.Result{}, state.NoLeaderError("statetest", ctx.Err())
		case <-time.After(retryPause):
		}
	}
}

func (l *Log) append(entry []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.down:
		return state.NoLeaderError("statetest", nil)
	case l.lose:
		l.lost = append(l.lost, bytes.Clone(entry))
		return &storage.Error{Op: "statetest", Kind: storage.KindUnknown, Code: errcode.OutcomeUnknown}
	}
	l.entries++
	if l.before != nil {
		if err := l.before(l.entries); err != nil {
			return err
		}
	}
	l.apply(entry)
	return nil
}

func (l *Log) apply(entry []byte) {
	l.index++
	l.FSM.Apply(&raft.Log{Index: l.index, Term: 1, Type: raft.LogCommand, Data: entry})
}

// SetFaults injects faults into later proposals. If `lose` is true, a proposal fails with an unknown outcome, and
// its entry is saved for [Log.CommitUnknownOutcomeEntries]. If `down` is true, a proposal fails because there is no
// leader.
func (l *Log) SetFaults(lose, down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lose, l.down = lose, down
}

// SetBeforeCommitHook installs a hook that runs just before each log entry is committed, and gets the entry's
// number. The hook may call [Log.CommitCompetingCommand]. If the hook returns an error, the entry is not committed.
func (l *Log) SetBeforeCommitHook(f func(entry int) error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.before = f
}

// CommitCompetingCommand commits a command ahead of the entry that is being proposed, as if another client had
// been faster. It may be called only from the hook installed with [Log.SetBeforeCommitHook].
func (l *Log) CommitCompetingCommand(c meta.Command) error {
	b, err := meta.EncodeCommand(l.WithRequestID(meta.Header{}), c)
	if err == nil {
		l.apply(table.EncodeEntry(clock.Stamp{Running: time.Now().UnixMilli()}, [][]byte{b}))
	}
	return err
}

// CommitUnknownOutcomeEntries commits the entries whose proposals failed with an unknown outcome because of
// [Log.SetFaults]. It imitates a leader that received these entries and commits them, although its replies never
// reached the node.
func (l *Log) CommitUnknownOutcomeEntries(tb testing.TB) {
	tb.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lost) == 0 {
		tb.Fatal("nothing was lost")
	}
	for _, entry := range l.lost {
		l.apply(entry)
	}
	l.lost = nil
}

// SetClock sets the metadata's clock, in Unix milliseconds.
func (l *Log) SetClock(millis int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply(table.EncodeEntry(clock.Stamp{Running: millis}, nil))
}

// EntryCount returns how many entries were committed.
func (l *Log) EntryCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.entries
}
