// Package propose sends the commands of all nodes to the leader and commits them in the
// replicated log. Commands that wait at the same time share a log entry, which saves
// disk syncs and network round trips. No command is carried out twice.
package propose

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/gather"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// Limits and times of proposing. A batch is the commands that one node sends to the leader in one request.
const (
	batchCommandsMax = 1024 // commands in a batch
	waitingMax       = 8192 // commands that wait for a batch on one node
	batchesMax       = 256  // groups of batches that wait on the leader

	// Largest size of a batch and of a log entry. A follower on a slow link must receive
	// each entry within a timeout.
	batchBytesMax = 512 << 10
	entryBytesMax = 512 << 10

	Timeout      = 10 * time.Second      // time limit of Propose, unless the caller's deadline is earlier
	BatchTimeout = 5 * time.Second       // for sending a batch to the leader and committing it
	RetryPause   = 20 * time.Millisecond // after a failed attempt, for example during an election
	applyCheck   = time.Second           // between checks whether this node can still apply what is committed
	NotAfterSpan = 60 * time.Second      // age at which a command that is not yet in the log is refused
)

// Log is the part of the Raft group that a Proposer uses.
type Log interface {
	Apply(ctx context.Context, data []byte) (uint64, error)
	Barrier(ctx context.Context) error
	IsLeader() bool
	Leader() (storage.NodeID, uint64, bool)
	Term() uint64
	AnnounceCommit(index uint64)
	ExpediteNextEntry(to storage.NodeID)
}

// Options are the dependencies of a Proposer.
type Options struct {
	Self storage.NodeID
	FSM  *meta.FSM
	Raft func() (Log, bool) // false before the Raft group is open
	// Send sends a batch of commands to the leader and returns when it is committed.
	Send func(ctx context.Context, leader storage.NodeID, p peer.ProposalBatch) (peer.ProposalReply, error)
	// Running returns the cluster's monotonic time in Unix milliseconds. If it is nil, this machine's clock is used.
	Running func() int64
	// Stamp returns the timestamps that this node writes into a Raft log entry when it is the leader.
	Stamp  func(ctx context.Context) clock.Stamp
	CutOff func() bool // reports that waiting for a leader is useless; nil: never
	// LogFails reports whether this node's disk refuses Raft log entries. The node then can't apply
	// a command, even if the leader commits it. Nil means never.
	LogFails func() bool
	// Behind returns the names of the members whose ringbin version is too old for the given feature level.
	Behind func(meta.Level) []string
	Logger *slog.Logger
}

// Proposer commits commands to the Raft log. Each node batches the commands of concurrent requests, and
// sends one batch at a time to the leader. The leader merges the waiting batches into one log
// entry, and appends one entry at a time. A command is finished only when this node's own state machine
// has applied it, whatever the RPC returned. So a request can read its own writes.
type Proposer struct {
	Options

	// frozen makes this node refuse all commands. It is set when the states of nodes
	// differ and no majority agrees on one.
	frozen atomic.Bool

	mu      sync.Mutex // protects the fields below
	waiting []*proposal
	seq     uint64
	abandon context.CancelFunc // cancels the request with the current batch of commands; nil: there is none

	// A log entry costs a sync on each node and some RPCs, whether it has one command or a hundred.
	commandGate *gather.Gate[*proposal]
	batchGate   *gather.Gate[*queuedBatch] // on the leader

	wake  chan struct{}       // signals that a proposal waits
	queue chan []*queuedBatch // batches of commands that wait on this node as the leader

	appliedBefore uint64 // the FSM has applied all entries from before this term; only runCommitLoop uses it

	committed struct{ entries, commands atomic.Int64 } // by this node as the leader
}

// proposal is a command that is being proposed. The channel `tried` receives the result of sending
// the batch that contains the command.
type proposal struct {
	command []byte
	tried   chan error
}

func newProposal(command []byte) *proposal {
	return &proposal{command: command, tried: make(chan error, 1)}
}

// queuedBatch is a batch of commands that one node has sent to the leader, and that waits there to be committed.
type queuedBatch struct {
	origin   storage.NodeID
	term     uint64
	commands [][]byte
	done     chan batchResult
}

func (r *queuedBatch) size() int {
	n := 0
	for _, c := range r.commands {
		n += len(c)
	}
	return n
}

type batchResult struct {
	index uint64
	err   error
}

// New returns a Proposer. It sends nothing until Run is called.
func New(o Options) *Proposer {
	if o.Running == nil {
		o.Running = func() int64 { return time.Now().UnixMilli() }
	}
	return &Proposer{
		Options: o, commandGate: gather.New[*proposal](gather.Log), batchGate: gather.New[*queuedBatch](gather.Log),
		wake: make(chan struct{}, 1), queue: make(chan []*queuedBatch, batchesMax),
	}
}

// SetFrozen makes this node refuse all commands if frozen is true, and accept them again if it is false.
func (p *Proposer) SetFrozen(frozen bool) { p.frozen.Store(frozen) }

// IsFrozen reports whether this node refuses all commands.
func (p *Proposer) IsFrozen() bool { return p.frozen.Load() }

// CommitCounts returns how many entries this node has committed as the leader, and the
// number of commands in them.
func (p *Proposer) CommitCounts() (entries, commands int64) {
	return p.committed.entries.Load(), p.committed.commands.Load()
}

// Run sends this node's commands to the leader in batches. While this node is the
// leader, it also commits the batches of all nodes. It returns when ctx ends.
func (p *Proposer) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { p.runBatcher(ctx) })
	wg.Go(func() { p.runCommitLoop(ctx) })
}

// Propose returns the result of a command once this node has applied it. If the FSM refuses the
// command, the refusal is in Result.Err. The error is KindUnavailable if the command was certainly
// not carried out, and KindUnknown if that is not known. A header without a request id gets a new
// one. To retry safely after an unknown outcome, get a header from [Proposer.WithRequestID] and pass it in
// every attempt.
func (p *Proposer) Propose(ctx context.Context, h meta.Header, c meta.Command) (meta.Result, error) {
	const op = "propose.Propose"
	if p.frozen.Load() {
		return meta.Result{}, state.NoLeaderError(op, ErrDiverged)
	}
	if p.LogFails != nil && p.LogFails() {
		return meta.Result{}, state.NoLeaderError(op, ErrLogFails)
	}
	if p.FSM.Level() < meta.LevelFloor && !meta.MayPrecedeFloor(c) { // Apply would decide it by an old rule
		return meta.Result{}, state.NoLeaderError(op, ErrBelowFloor)
	}
	if err := p.checkLevel(op, meta.RequiredLevel(c)); err != nil {
		return meta.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if h.ID != (meta.RequestID{}) {
		return p.propose(ctx, h, c)
	}
	r, err := p.propose(ctx, p.WithRequestID(h), c)
	if err == nil && r.Err != nil && r.Err.Code == errcode.TooLate {
		// The command's deadline was computed from this node's view of the cluster's clock, which was stale
		// after downtime. Applying the refused command has updated that view, so retry with a new deadline.
		return p.propose(ctx, p.WithRequestID(h), c)
	}
	return r, err
}

// propose does the work of Propose for a header that already has a request id. It retries failed attempts.
func (p *Proposer) propose(ctx context.Context, h meta.Header, c meta.Command) (meta.Result, error) {
	command, err := meta.EncodeCommand(h, c)
	if err != nil {
		return meta.Result{}, err
	}
	pending := p.FSM.ExpectResult(h.ID)
	defer pending.Cancel()

	if err := p.checkRoom(); err != nil {
		return meta.Result{}, err
	}
	pr := newProposal(command)
	group, done := p.commandGate.Join(pr)
	defer done()
	p.enqueue(group...)

	// All attempts have the same request id, and the FSM carries out an id only once (invariant
	// I8). So an attempt with an unknown outcome can simply be repeated.
	unknown := false
	for {
		select {
		case r := <-pending.Done():
			return r, nil
		case err := <-pr.tried:
			if err == nil {
				return p.awaitApply(ctx, pending)
			}
			unknown = unknown || storage.KindOf(err) == storage.KindUnknown
		case <-ctx.Done():
			return meta.Result{}, p.finalError(unknown || p.withdraw(pr), ctx.Err())
		}
		if p.CutOff != nil && p.CutOff() {
			return meta.Result{}, p.finalError(unknown, ErrCutOff)
		}
		select {
		case r := <-pending.Done():
			return r, nil
		case <-ctx.Done():
			return meta.Result{}, p.finalError(unknown, ctx.Err())
		case <-time.After(RetryPause):
		}

		if err := p.checkRoom(); err != nil && unknown {
			return meta.Result{}, p.finalError(unknown, err)
		} else if err != nil {
			return meta.Result{}, err
		}
		pr = newProposal(command)
		p.enqueue(pr)
	}
}

// awaitApply returns the result of a committed command, which this node's FSM will apply soon.
func (p *Proposer) awaitApply(ctx context.Context, pending *meta.Pending) (meta.Result, error) {
	for {
		select {
		case r := <-pending.Done():
			return r, nil
		case <-time.After(applyCheck):
			if p.LogFails != nil && p.LogFails() {
				return meta.Result{}, p.finalError(true, ErrLogFails)
			}
		case <-ctx.Done():
			return meta.Result{}, p.finalError(true, ctx.Err())
		}
	}
}

// WithRequestID returns h with a new request id and a deadline (NotAfter), after which the command is
// refused.
func (p *Proposer) WithRequestID(h meta.Header) meta.Header {
	now := max(p.Running(), p.FSM.Times().Running)
	h.ID, h.NotAfter = ids.NewRequestID(now), now+NotAfterSpan.Milliseconds()
	return h
}

// finalError returns the error for a command that is not retried. The argument `unknown` is true if the
// command may have been carried out.
func (p *Proposer) finalError(unknown bool, err error) error {
	const op = "propose.propose"
	if unknown {
		return &storage.Error{Op: op, Kind: storage.KindUnknown, Code: errcode.OutcomeUnknown, Err: err}
	}
	return state.NoLeaderError(op, err)
}

// checkRoom returns KindUnavailable (overloaded) if too many commands wait for a batch.
func (p *Proposer) checkRoom() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) >= waitingMax {
		return &storage.Error{Op: "propose.checkRoom", Kind: storage.KindUnavailable, Code: errcode.Overloaded}
	}
	return nil
}

// enqueue queues proposals in one step, so that they go into the same batch.
func (p *Proposer) enqueue(group ...*proposal) {
	if len(group) == 0 {
		return
	}
	p.mu.Lock()
	p.waiting = append(p.waiting, group...)
	p.mu.Unlock()

	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// withdraw removes a proposal from the queue. It returns true if the proposal was already sent, or if it is
// still at the gate, from where it will be sent.
func (p *Proposer) withdraw(pr *proposal) (sent bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, w := range p.waiting {
		if w == pr {
			p.waiting = append(p.waiting[:i], p.waiting[i+1:]...)
			return false
		}
	}
	return true
}

// runBatcher sends batches of commands to the leader, one at a time, until ctx ends.
func (p *Proposer) runBatcher(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
		for {
			batch := p.takeBatch()
			if len(batch) == 0 {
				break
			}
			err := p.sendBatch(ctx, batch)
			for _, pr := range batch {
				pr.tried <- err
			}
			if ctx.Err() != nil {
				return
			}
		}
	}
}

// takeBatch removes the commands for the next batch from the waiting ones, and returns them.
func (p *Proposer) takeBatch() []*proposal {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, bytes := 0, 0
	for n < len(p.waiting) && n < batchCommandsMax {
		bytes += len(p.waiting[n].command)
		if n > 0 && bytes > batchBytesMax {
			break
		}
		n++
	}
	batch := p.waiting[:n:n]
	p.waiting = p.waiting[n:]
	return batch
}

// sendBatch sends a batch of commands to the leader and waits until it is committed. A
// change of leader ends the wait at once, since a machine that has died does not close
// its connections.
func (p *Proposer) sendBatch(ctx context.Context, batch []*proposal) error {
	ctx, cancel := context.WithTimeout(ctx, BatchTimeout)
	defer cancel()
	raft, ok := p.Raft()
	if !ok {
		return state.NoLeaderError("propose.sendBatch", nil)
	}
	leader, term, ok := raft.Leader()
	if !ok {
		return state.NoLeaderError("propose.sendBatch", nil)
	}
	p.mu.Lock()
	p.seq++
	seq := p.seq
	p.abandon = cancel
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		p.abandon = nil
		p.mu.Unlock()
	}()
	commands := make([][]byte, len(batch))
	for i, pr := range batch {
		commands[i] = pr.command
	}
	wire := peer.ProposalBatch{Origin: p.Self, Seq: seq, Term: term, Commands: commands}
	if leader == p.Self {
		_, err := p.AcceptBatch(ctx, wire)
		return err
	}
	_, err := p.Send(ctx, leader, wire)
	return err
}

// OnLeaderChange cancels the request that sends commands to the old leader, so that they
// can go to the new one at once.
func (p *Proposer) OnLeaderChange() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.abandon != nil {
		p.abandon()
	}
}

// AcceptBatch queues a batch of commands from one node on the leader. It returns the
// index of the log entry with the batch once this node has applied that entry. AcceptBatch
// returns KindUnavailable if this node is not the leader (not_leader) or has too many
// batches waiting (overloaded). It returns KindUnknown (outcome_unknown) if ctx ends
// first.
func (p *Proposer) AcceptBatch(ctx context.Context, batch peer.ProposalBatch) (uint64, error) {
	const op = "propose.AcceptBatch"
	raft, ok := p.Raft()
	if !ok || !raft.IsLeader() || raft.Term() != batch.Term {
		return 0, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.NotLeader}
	}
	if len(batch.Commands) == 0 || len(batch.Commands) > batchCommandsMax {
		return 0, storage.Invalid(op, "", "commands", "1 to 1024")
	}
	for _, c := range batch.Commands {
		need, err := meta.ValidateCommand(c)
		if err == nil {
			err = p.checkLevel(op, need)
		}
		if err != nil {
			return 0, err
		}
	}
	r := &queuedBatch{origin: batch.Origin, term: batch.Term, commands: batch.Commands, done: make(chan batchResult, 1)}
	group, done := p.batchGate.Join(r)
	defer done()
	p.queueBatches(group)
	select {
	case res := <-r.done:
		return res.index, res.err
	case <-ctx.Done():
		return 0, &storage.Error{Op: op, Kind: storage.KindUnknown, Code: errcode.OutcomeUnknown, Err: ctx.Err()}
	}
}

// queueBatches queues batches in one step, so that they go into the same entry.
func (p *Proposer) queueBatches(group []*queuedBatch) {
	if len(group) == 0 {
		return
	}
	select {
	case p.queue <- group:
	default:
		deliverResult(group, batchResult{err: &storage.Error{Op: "propose.queueBatches", Kind: storage.KindUnavailable, Code: errcode.Overloaded}})
	}
}

// runCommitLoop commits the batches of commands that wait on this node as the leader, until ctx
// ends. It commits one entry at a time. So the uncommitted entries are always far fewer than the
// entries that Raft keeps after a snapshot (invariant I19).
func (p *Proposer) runCommitLoop(ctx context.Context) {
	var batches []*queuedBatch // taken from the queue, and not yet in an entry
	for {
		if len(batches) == 0 {
			select {
			case <-ctx.Done():
				p.failQueuedBatches()
				return
			case batches = <-p.queue:
			}
		}
		for len(p.queue) > 0 && countFitting(batches) == len(batches) {
			batches = append(batches, <-p.queue...)
		}

		n := countFitting(batches)
		p.commit(ctx, batches[:n])
		batches = slices.Delete(batches, 0, n)
	}
}

// countFitting returns how many of the first batches fit into one log entry. The first always does.
func countFitting(batches []*queuedBatch) int {
	bytes := 0
	for i, r := range batches {
		bytes += r.size()
		if i > 0 && bytes > entryBytesMax {
			return i
		}
	}
	return len(batches)
}

func (p *Proposer) commit(ctx context.Context, batches []*queuedBatch) {
	raft, ok := p.Raft()
	if !ok {
		deliverResult(batches, batchResult{err: state.NoLeaderError("propose.commit", nil)})
		return
	}
	// Refuse batches that were sent for another Raft term. Their senders will retry, perhaps with another
	// leader. That may reorder commands, which is allowed: the Proposer guarantees no order.
	term := raft.Term()
	var commands [][]byte
	var live []*queuedBatch
	for _, r := range batches {
		if r.term != term {
			deliverResult([]*queuedBatch{r}, batchResult{err: &storage.Error{Op: "propose.commit", Kind: storage.KindUnavailable, Code: errcode.NotLeader}})
			continue
		}
		live = append(live, r)
		raft.ExpediteNextEntry(r.origin) // its requests wait until it has applied the entry
		commands = append(commands, r.commands...)
	}
	if len(live) == 0 {
		return
	}
	// An entry's times are computed from the FSM. After a crash the FSM may be far behind the log, or empty. The
	// leader would then take its own clock for the cluster's running time, and a wrong clock could erase content.
	if p.appliedBefore != term {
		if err := raft.Barrier(ctx); err != nil {
			deliverResult(live, batchResult{err: err})
			return
		}
		p.appliedBefore = term
	}
	index, err := raft.Apply(ctx, table.EncodeEntry(p.Stamp(ctx), commands))
	if err == nil {
		p.committed.entries.Add(1)
		p.committed.commands.Add(int64(len(commands)))
	}
	deliverResult(live, batchResult{index: index, err: err})
	if err == nil {
		raft.AnnounceCommit(index)
	}
}

func (p *Proposer) failQueuedBatches() {
	for {
		select {
		case group := <-p.queue:
			deliverResult(group, batchResult{err: state.NoLeaderError("propose.failQueuedBatches", errors.New("closing"))})
		default:
			return
		}
	}
}

func deliverResult(batches []*queuedBatch, res batchResult) {
	for _, r := range batches {
		r.done <- res
	}
}

// ErrDiverged is the reason why a node refuses commands after [Proposer.SetFrozen]: the nodes disagree on their state.
var ErrDiverged = errors.New("the replicated states of nodes differ")

// ErrBelowFloor is the reason why a node refuses commands until it has applied [meta.LevelFloor].
var ErrBelowFloor = errors.New("this node has not applied the cluster's level yet")

// ErrCutOff is the reason why a node gives up on a command when it can't reach the leader.
var ErrCutOff = errors.New("other members follow a leader that this node can't reach")

// ErrLogFails is the reason why a node gives up on a command when its disk is too full for Raft log entries.
var ErrLogFails = errors.New("this node cannot write log entries to its disk")

// checkLevel returns an error if a command needs a feature level that the cluster has not reached, because
// some member still runs an older version. The error is KindUnavailable (errcode.UpgradeUnfinished).
func (p *Proposer) checkLevel(op string, need meta.Level) error {
	if need <= p.FSM.Level() {
		return nil
	}
	var behind []string
	if p.Behind != nil {
		behind = p.Behind(need)
	}
	return &storage.Error{
		Op: op, Kind: storage.KindUnavailable, Code: errcode.UpgradeUnfinished,
		Text: "This feature is unavailable until all members of the cluster are upgraded: \"ringbin cluster status\" shows the remaining ones",
		Err:  errors.New("cluster level " + fmt.Sprint(need) + " is needed; held back by " + strings.Join(behind, ", ")),
	}
}
