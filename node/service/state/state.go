// Package state gives the services of a node access to the replicated metadata. They can read this
// node's copy, submit commands, and get the current time for expiry checks.
//
// Reads of [State.Applied] are local and may be outdated. A service that must not
// answer from outdated data uses [LookUp] or [LookUpLatest], or calls [State.CatchUp]
// first.
package state

import (
	"context"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// Log proposes commands for the Raft log.
type Log interface {
	// Propose returns the result of a command once this node has applied it. If the FSM refuses the
	// command, the refusal is in Result.Err. The error is KindUnavailable when the command was
	// certainly not carried out, and KindUnknown when that is not known.
	Propose(ctx context.Context, h meta.Header, c meta.Command) (meta.Result, error)
	// WithRequestID returns h with a new request id and a deadline, after which the command is refused. The id makes
	// retries safe: a command that is proposed several times with the same id runs only once.
	WithRequestID(h meta.Header) meta.Header
}

// Options are the dependencies of a State.
type Options struct {
	Applied *meta.FSM
	Log     Log
	// CatchUp waits until this node has applied every write that was committed before the call. Reads after it are
	// linearizable (invariant I4). Its error is KindUnavailable (no_leader).
	CatchUp func(ctx context.Context) error
	// Within returns once this node's state lags behind the committed log by at most the duration `age`.
	Within func(ctx context.Context, age time.Duration) error
	// AwaitWithdrawals returns once this node has applied the acknowledged deletes and takedowns, which it normally
	// has. Call it before serving an item from local state. Nil means that there are no other nodes.
	AwaitWithdrawals func(ctx context.Context) error
	// Leaderless reports whether there has been no leader for so long that requests should
	// fail at once.
	Leaderless func() bool
	Now        func() int64 // the date by which this node judges expiry, in Unix milliseconds
	Running    func() int64 // the running time, for durations, see package clock; nil: Now
}

// State lets the services of a node read and change the replicated metadata.
type State struct {
	Options

	mu       sync.Mutex // protects inFlight
	inFlight map[requestKey]struct{}

	factsUntil table.Recent[string, int64] // by key id; see factsKept
}

// New returns a State.
func New(o Options) *State {
	if o.Running == nil {
		o.Running = o.Now
	}
	if o.AwaitWithdrawals == nil {
		o.AwaitWithdrawals = func(context.Context) error { return nil }
	}
	o.CatchUp = shareBarrier(o.CatchUp)
	return &State{Options: o, inFlight: map[requestKey]struct{}{}}
}

// Settings returns this node's copy of the cluster's settings.
func (s *State) Settings() meta.Settings { return s.Applied.Settings() }

// ClusterTime returns the current time in Unix milliseconds, but never a time before that
// of the newest applied log entry.
func (s *State) ClusterTime() int64 { return max(s.Now(), s.Applied.Now()) }

// RunCommand executes a command on behalf of the node itself, not of a client. If the FSM refuses the
// command, RunCommand returns the refusal as its error.
func (s *State) RunCommand(ctx context.Context, c meta.Command) error {
	return s.RunCommandFor(ctx, Nobody{}, c)
}

// RunCommandFor executes a command on behalf of a caller. If the FSM refuses the command, the refusal is the error.
func (s *State) RunCommandFor(ctx context.Context, a Actor, c meta.Command) error {
	_, err := s.propose(ctx, a, c, nil)
	return err
}

// LookUp calls the callback `lookup` to read from this node's metadata. If that finds nothing, LookUp
// waits until this node has applied all that was committed before the call, and looks again.
func LookUp[T any](ctx context.Context, s *State, lookup func() (T, bool, error)) (v T, found bool, err error) {
	if v, found, err = lookup(); err != nil || found {
		return v, found, err
	}
	if err := s.CatchUp(ctx); err != nil {
		return v, false, err
	}
	return lookup()
}

// LookUpLatest waits until this node has applied all that was committed before the call. It then
// returns the result of the callback `lookup`. If that finds nothing, the error is the argument
// `missing`.
func LookUpLatest[T any](ctx context.Context, s *State, missing error, lookup func() (T, bool, error)) (T, error) {
	var none T
	if err := s.CatchUp(ctx); err != nil {
		return none, err
	}
	v, found, err := lookup()
	if err == nil && !found {
		err = missing
	}
	if err != nil {
		return none, err
	}
	return v, nil
}

// NotFoundError is the error for a thing that does not exist.
func NotFoundError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NotFound}
}

// NoLeaderError is the error of an operation that needs a leader while none can be reached.
func NoLeaderError(op string, err error) error {
	return &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.NoLeader, Err: err}
}

// Page is a page of a list.
type Page[T any] struct {
	Items []T
	Next  string // cursor; "" on the last page
}

// PageMax is how many entries a page has at most.
const PageMax = 100

// ReadPage waits until this node has applied all that was committed before the call. It then gets
// one page from the callback `read`, with the limit capped at PageMax.
func ReadPage[T any](ctx context.Context, s *State, limit int, read func(limit int) (items []T, next string, err error)) (Page[T], error) {
	if err := s.CatchUp(ctx); err != nil {
		return Page[T]{}, err
	}
	items, next, err := read(min(limit, PageMax))
	if err != nil {
		return Page[T]{}, err
	}
	return Page[T]{Items: items, Next: next}, nil
}

// DayMillis is a day in milliseconds.
const DayMillis = 86_400_000

// TruncateToSecond rounds a time in milliseconds down to a whole second. Lifetimes start at such a time, because
// clients see only whole seconds.
func TruncateToSecond(millis int64) int64 { return millis / 1000 * 1000 }
