package propose

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/cluster/peer"
	"ringbin/node/internal/ids"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// oneLog replaces the Raft group. It applies entries to the FSM at once.
type oneLog struct {
	fsm  *meta.FSM
	self storage.NodeID

	mu      sync.Mutex // protects the fields below
	leader  storage.NodeID
	term    uint64
	index   uint64
	entries int
	largest int // size of the largest entry in bytes
	// before and after are called around each entry. If before returns an error, the
	// entry is not applied.
	before, after func(entry int) error
}

func (l *oneLog) Apply(_ context.Context, data []byte) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries++
	l.largest = max(l.largest, len(data))
	if l.before != nil {
		if err := l.before(l.entries); err != nil {
			return 0, err
		}
	}
	l.index++
	l.fsm.Apply(&raft.Log{Index: l.index, Term: l.term, Type: raft.LogCommand, Data: data})
	if l.after != nil {
		return l.index, l.after(l.entries)
	}
	return l.index, nil
}

func (l *oneLog) IsLeader() bool {
	id, _, _ := l.Leader()
	return id == l.self
}

func (l *oneLog) Leader() (storage.NodeID, uint64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leader, l.term, l.leader != ""
}

func (l *oneLog) Term() uint64 {
	_, term, _ := l.Leader()
	return term
}

func (l *oneLog) Barrier(context.Context) error { return nil }

func (l *oneLog) AnnounceCommit(uint64) {}

func (l *oneLog) ExpediteNextEntry(storage.NodeID) {}

func (l *oneLog) elect(id storage.NodeID, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leader, l.term = id, term
}

// raiseToFloor applies the first entry of a log, which lets a proposer accept all commands.
func raiseToFloor(t *testing.T, fsm *meta.FSM) {
	t.Helper()
	header := meta.Header{ID: ids.NewRequestID(time.Now().UnixMilli())}
	raise, err := meta.EncodeCommand(header, meta.RaiseLevel{Level: meta.LevelFloor})
	if err != nil {
		t.Fatal(err)
	}
	entry := table.EncodeEntry(clock.Stamp{Running: time.Now().UnixMilli()}, [][]byte{raise})
	fsm.Apply(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: entry})
}

func openProposer(t *testing.T) (*Proposer, *oneLog) {
	t.Helper()
	p, l := openProposerBelowFloor(t)
	raiseToFloor(t, l.fsm)
	l.index = 1
	return p, l
}

func openProposerBelowFloor(t *testing.T) (*Proposer, *oneLog) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	fsm, err := meta.Open("meta", meta.Options{FS: vfs.NewMem(), Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	l := &oneLog{fsm: fsm, self: "self", leader: "self", term: 1}
	p := New(Options{Self: "self", FSM: fsm, Logger: logger})
	p.Raft = func() (Log, bool) { return l, true }
	p.Stamp = func(context.Context) clock.Stamp { return clock.Stamp{Running: p.Running()} }
	p.Send = func(context.Context, storage.NodeID, peer.ProposalBatch) (peer.ProposalReply, error) {
		return peer.ProposalReply{}, storage.E("test", storage.KindUnavailable, errors.New("nobody else"))
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { p.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		wg.Wait()
		if err := fsm.Close(); err != nil {
			t.Error(err)
		}
	})
	return p, l
}

func deposit(reference string) meta.Deposit {
	return meta.Deposit{EntryID: ids.New("txn"), Account: "a", AmountCents: 5, Reference: reference}
}

func mustPropose(t *testing.T, p *Proposer, c meta.Command) {
	t.Helper()
	res, err := p.Propose(t.Context(), meta.Header{}, c)
	if err != nil || res.Err != nil {
		t.Fatalf("%T: %v %v", c, err, res.Err)
	}
}

func balanceOf(t *testing.T, p *Proposer) int64 {
	t.Helper()
	a, found, err := p.FSM.Account("a")
	if err != nil || !found {
		t.Fatalf("account: %v %v", found, err)
	}
	return a.BalanceCents
}

// TestProposalsShareEntries checks that simultaneous commands share entries, and
// that each caller gets its own result.
func TestProposalsShareEntries(t *testing.T) {
	t.Parallel()
	p, l := openProposer(t)
	mustPropose(t, p, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
	const callers = 200
	queued := func() int {
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.waiting)
	}
	slowEntry := make(chan struct{}) // has the first caller's command, and lasts until the others have arrived
	l.mu.Lock()
	l.before = func(entry int) error {
		if entry == 2 {
			close(slowEntry)
			for queued() < callers-1 {
				runtime.Gosched()
			}
		}
		return nil
	}
	l.mu.Unlock()
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			if i > 0 {
				<-slowEntry
			}
			res, err := p.Propose(t.Context(), meta.Header{}, deposit(fmt.Sprint("ref ", i)))
			if err != nil || res.Err != nil {
				t.Errorf("%v %v", err, res.Err)
				return
			}
			if v, ok := res.Value.(meta.DepositResult); !ok || v.Reference != fmt.Sprint("ref ", i) {
				t.Errorf("caller %d got %+v", i, res.Value)
			}
		})
	}
	wg.Wait()
	if got := balanceOf(t, p); got != 5*callers {
		t.Errorf("balance %d, want %d", got, 5*callers)
	}
	if l.entries > callers/2 {
		t.Errorf("%d entries for %d commands proposed at once", l.entries, callers)
	}
	// An entry has been counted when the next one is applied.
	want := int64(l.entries)
	mustPropose(t, p, meta.Tick{})
	if entries, commands := p.committed.entries.Load(), p.committed.commands.Load(); entries < want || entries-want != commands-callers-1 {
		t.Errorf("counted are %d commands in %d entries, not %d in %d", commands, entries, callers+1, want)
	}
}

// TestEntriesAreSmall checks that waiting batches are merged into entries of limited
// size, and that no batch is lost between two entries.
func TestEntriesAreSmall(t *testing.T) {
	t.Parallel()
	p, l := openProposer(t)
	const batches = 40
	var all []*queuedBatch
	for i := range batches {
		r := &queuedBatch{origin: storage.NodeID(fmt.Sprint(i)), term: 1, done: make(chan batchResult, 1)}
		for range 3 {
			c, err := meta.EncodeCommand(p.WithRequestID(meta.Header{}), meta.CreateAccount{ID: ids.New("acc"), Name: strings.Repeat("x", 50<<10)})
			if err != nil {
				t.Fatal(err)
			}
			r.commands = append(r.commands, c)
		}
		all = append(all, r)
	}
	for _, r := range all { // the others wait while the first one is applied
		p.queue <- []*queuedBatch{r}
	}
	for _, r := range all {
		if res := <-r.done; res.err != nil {
			t.Error(res.err)
		}
	}
	const room = 1 << 10 // for the bytes around the commands
	if l.largest > entryBytesMax+room {
		t.Errorf("the largest entry has %d bytes", l.largest)
	}
	if n := p.committed.commands.Load(); n != 3*batches {
		t.Errorf("%d commands are in the log, want %d", n, 3*batches)
	}
}

// TestUnknownOutcomesAreTriedAgain checks that a command takes effect once if its entry or the
// answer is lost (invariant I8).
func TestUnknownOutcomesAreTriedAgain(t *testing.T) {
	t.Parallel()
	lost := &storage.Error{Op: "test", Kind: storage.KindUnknown, Code: "outcome_unknown"}
	first := func(entry int) error {
		if entry == 2 {
			return lost
		}
		return nil
	}
	for name, spoil := range map[string]func(*oneLog){
		"entry lost":  func(l *oneLog) { l.before = first },
		"answer lost": func(l *oneLog) { l.after = first },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, l := openProposer(t)
			spoil(l)
			mustPropose(t, p, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
			mustPropose(t, p, deposit("once"))
			if got := balanceOf(t, p); got != 5 {
				t.Errorf("balance %d after one deposit of 5", got)
			}
		})
	}
}

// TestOutcomeIsTold checks that the error says whether a command may have been
// carried out.
func TestOutcomeIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, l := openProposer(t)
		// The deadline falls between two attempts. During an attempt the outcome is always unknown.
		short := func() (context.Context, context.CancelFunc) {
			return context.WithTimeout(t.Context(), 4*RetryPause+RetryPause/2)
		}
		ctx, cancel := short()
		defer cancel()
		l.elect("", 1)
		if _, err := p.Propose(ctx, meta.Header{}, meta.Tick{}); storage.KindOf(err) != storage.KindUnavailable || storage.CodeOf(err) != "no_leader" {
			t.Errorf("without a leader: %v", err)
		}
		l.elect("self", 2)
		l.mu.Lock()
		l.before = func(int) error { return &storage.Error{Op: "test", Kind: storage.KindUnknown} }
		l.mu.Unlock()
		ctx, cancel = short()
		defer cancel()
		if _, err := p.Propose(ctx, meta.Header{}, meta.Tick{}); storage.KindOf(err) != storage.KindUnknown {
			t.Errorf("with answers lost: %v", err)
		}
	})
}

// TestLeaderChangeFreesBatches checks that a batch for a dead leader is sent to the new
// one at once, without waiting for its timeout.
func TestLeaderChangeFreesBatches(t *testing.T) {
	t.Parallel()
	p, l := openProposer(t)
	l.elect("other", 1)
	sent := make(chan struct{})
	var once sync.Once
	p.Send = func(ctx context.Context, _ storage.NodeID, _ peer.ProposalBatch) (peer.ProposalReply, error) {
		once.Do(func() { close(sent) })
		<-ctx.Done() // a dead machine does not close its connections
		return peer.ProposalReply{}, &storage.Error{Op: "test", Kind: storage.KindUnknown, Err: ctx.Err()}
	}
	done := make(chan error, 1)
	start := time.Now()
	go func() {
		_, err := p.Propose(context.Background(), meta.Header{}, meta.Tick{})
		done <- err
	}()
	<-sent
	l.elect("self", 2)
	p.OnLeaderChange()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took >= BatchTimeout {
		t.Errorf("took %v: the pack's own timeout ended it", took)
	}
}

func TestAcceptRefuses(t *testing.T) {
	t.Parallel()
	p, l := openProposer(t)
	command, err := meta.EncodeCommand(meta.Header{ID: meta.RequestID{1}}, meta.Tick{})
	if err != nil {
		t.Fatal(err)
	}
	for name, batch := range map[string]peer.ProposalBatch{
		"a pack for another term": {Term: 7, Commands: [][]byte{command}},
		"an empty pack":           {Term: 1},
		"too many commands":       {Term: 1, Commands: make([][]byte, batchCommandsMax+1)},
	} {
		if _, err := p.AcceptBatch(t.Context(), batch); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	l.elect("other", 1)
	if _, err := p.AcceptBatch(t.Context(), peer.ProposalBatch{Term: 1, Commands: [][]byte{command}}); storage.CodeOf(err) != "not_leader" {
		t.Errorf("a follower accepted a pack: %v", err)
	}
}

func TestFrozenWritesNothing(t *testing.T) {
	t.Parallel()
	p, l := openProposer(t)
	p.SetFrozen(true)
	if _, err := p.Propose(t.Context(), meta.Header{}, meta.Tick{}); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("proposed while frozen: %v", err)
	}
	if l.entries != 0 {
		t.Errorf("%d entries", l.entries)
	}
}

// TestFullDiskProposesNothing checks that a node whose log takes no entries refuses a
// command without trying.
func TestFullDiskProposesNothing(t *testing.T) {
	t.Parallel()
	p, l := openProposer(t)
	p.LogFails = func() bool { return true }
	if _, err := p.Propose(t.Context(), meta.Header{}, meta.Tick{}); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("proposed with a full disk: %v", err)
	}
	if l.entries != 0 {
		t.Errorf("%d entries", l.entries)
	}
}

// TestDiskBecomesFull checks that a client does not wait until the timeout for a command
// that others have committed and this node can't apply.
func TestDiskBecomesFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, l := openProposer(t)
		l.elect("other", 1)
		var fails atomic.Bool
		p.LogFails = fails.Load
		p.Send = func(context.Context, storage.NodeID, peer.ProposalBatch) (peer.ProposalReply, error) {
			fails.Store(true)
			return peer.ProposalReply{}, nil
		}
		began := time.Now()
		_, err := p.Propose(t.Context(), meta.Header{}, meta.Tick{})
		if took := time.Since(began); storage.KindOf(err) != storage.KindUnknown || took > 2*applyCheck {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

// TestUnreadableCommandsStayOut checks that a command that would halt every node
// does not get into the log. Both the proposing node and the leader refuse it.
func TestUnreadableCommandsStayOut(t *testing.T) {
	t.Parallel()
	p, l := openProposer(t)
	if _, err := p.Propose(t.Context(), meta.Header{}, meta.RevokeKey{Account: "a", ID: "\xff"}); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("text that is no UTF-8: %v", err)
	}
	batch := peer.ProposalBatch{Term: 1, Commands: [][]byte{{0xee, 1, 0xa0}}}
	if _, err := p.AcceptBatch(t.Context(), batch); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("an unknown type of command: %v", err)
	}
	if l.entries != 0 {
		t.Errorf("%d entries", l.entries)
	}
	mustPropose(t, p, meta.Tick{})
}

func TestOnlyTheStartPrecedesTheFloor(t *testing.T) {
	t.Parallel()
	p, l := openProposerBelowFloor(t)
	_, err := p.Propose(t.Context(), meta.Header{}, meta.SetSettings{})
	if storage.KindOf(err) != storage.KindUnavailable || !errors.Is(err, ErrBelowFloor) || l.entries != 0 {
		t.Fatalf("a command below the floor: %v, and %d entries", err, l.entries)
	}

	for _, c := range []meta.Command{
		meta.Tick{},
		meta.PutNode{Node: meta.Node{ID: "self", Incarnation: 1}},
		meta.RaiseLevel{Level: meta.LevelFloor, Members: []storage.NodeID{"self"}},
		meta.SetSettings{},
	} {
		if r, err := p.Propose(t.Context(), meta.Header{}, c); err != nil || r.Err != nil {
			t.Errorf("%T: %v, %v", c, err, r.Err)
		}
	}
}
