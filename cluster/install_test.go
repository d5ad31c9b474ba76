package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// pipes is a network in memory, for virtual time. A node that is cut off can't
// dial or be dialed, and its connections are closed.
type pipes struct {
	mu        sync.Mutex // protects the fields below
	listeners map[string]*bubbleListener
	conns     map[net.Conn][2]string
	cut       map[string]bool
	silent    silence
}

type bubbleListener struct {
	net  *pipes
	addr string
	ch   chan net.Conn
	once sync.Once
	done chan struct{}
}

type bubbleAddr string

func (bubbleAddr) Network() string  { return "pipe" }
func (a bubbleAddr) String() string { return string(a) }

func (p *pipes) listen(addr string) *bubbleListener {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &bubbleListener{net: p, addr: addr, ch: make(chan net.Conn), done: make(chan struct{})}
	p.listeners[addr] = l
	return l
}

func (l *bubbleListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.ch:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *bubbleListener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *bubbleListener) Addr() net.Addr { return bubbleAddr(l.addr) }

// from dials for one node.
type from struct {
	net *pipes
	me  string
}

func (f from) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	f.net.mu.Lock()
	l, cut := f.net.listeners[addr], f.net.cut[f.me] || f.net.cut[addr]
	f.net.mu.Unlock()
	if l == nil || cut {
		return nil, net.ErrClosed
	}
	if f.net.silent.dropped(f.me, addr) {
		<-ctx.Done() // no answer to the SYN, and TCP's next one comes too late
		return nil, ctx.Err()
	}
	time.Sleep(2 * f.net.silent.latency()) // TCP's handshake
	mine, theirs := f.net.silent.pipe(f.me, addr)
	select {
	case l.ch <- theirs:
	case <-l.done:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	f.net.mu.Lock()
	defer f.net.mu.Unlock()
	f.net.conns[mine] = [2]string{f.me, addr}
	return mine, nil
}

func (p *pipes) set(addr string, cut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut[addr] = cut
	for c, ends := range p.conns {
		if cut && (ends[0] == addr || ends[1] == addr) {
			_ = c.Close()
			delete(p.conns, c)
		}
	}
}

// tailTest is three nodes in virtual time that keep few entries behind a
// snapshot.
type tailTest struct {
	t     *testing.T
	trust *Trust
	net   *pipes
	nodes []*tailNode

	kind      LogKind                  // "": the default kind
	threshold uint64                   // entries between snapshots; 0: the tests take all snapshots themselves
	trailing  uint64                   // entries kept before a snapshot; 0: tailTrailing
	archives  bool                     // the nodes archive their logs, and keep them for each other
	volume    atomic.Pointer[LogSpace] // nil: ample
}

type tailNode struct {
	id    storage.NodeID
	fs    vfs.FS
	dir   string
	fsm   *listFSM
	mux   *Mux
	raft  *Raft
	stuck chan error

	multiplier int // of Raft's timeouts

	logFull atomic.Bool   // its log can't delete entries, like bbolt on a full disk
	logMax  atomic.Uint64 // its log refuses entries after this index; 0: none
	logHeld atomic.Bool   // its log does not finish a write
	logSync atomic.Int64  // how long each write to its log takes

	logReads atomic.Int64 // entries that were read from its log
}

// faultyLog is the log of a node whose disk can be made to fail or to hang.
type faultyLog struct {
	raft.LogStore
	node *tailNode
}

// GetLog implements raft.LogStore.
func (l faultyLog) GetLog(index uint64, e *raft.Log) error {
	l.node.logReads.Add(1)
	return l.LogStore.GetLog(index, e)
}

// StoreLogs implements raft.LogStore.
func (l faultyLog) StoreLogs(logs []*raft.Log) error {
	time.Sleep(time.Duration(l.node.logSync.Load()))
	for l.node.logHeld.Load() {
		time.Sleep(10 * time.Millisecond)
	}
	if last := l.node.logMax.Load(); last != 0 && logs[len(logs)-1].Index > last {
		return errors.New("no room")
	}
	return l.LogStore.StoreLogs(logs)
}

// DeleteRange implements raft.LogStore.
func (l faultyLog) DeleteRange(first, last uint64) error {
	if l.node.logFull.Load() {
		return syscall.ENOSPC
	}
	return l.LogStore.DeleteRange(first, last)
}

const tailTrailing = 8

func newTailTest(t *testing.T) *tailTest {
	t.Helper()
	return newTailTestOn(t, LogBolt)
}

// onBothLogs runs a test in virtual time, once with each kind of log.
func onBothLogs(t *testing.T, test func(t *testing.T, tt *tailTest)) {
	t.Helper()
	for _, kind := range []LogKind{LogBolt, LogPebble} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				tt := newTailTestOn(t, kind)
				defer tt.stopAll()
				test(t, tt)
			})
		})
	}
}

func newTailTestOn(t *testing.T, kind LogKind) *tailTest {
	t.Helper()
	tt := &tailTest{t: t, kind: kind, trust: mustTrust(t, secretLine(1)), net: &pipes{
		listeners: map[string]*bubbleListener{}, conns: map[net.Conn][2]string{}, cut: map[string]bool{},
	}}
	var ids []storage.NodeID
	for range 3 {
		node := tt.blank()
		ids = append(ids, node.id)
		tt.start(node)
	}
	for _, node := range tt.nodes {
		if err := node.raft.Bootstrap(ids); err != nil && storage.KindOf(err) != storage.KindConflict {
			t.Fatal(err)
		}
	}
	return tt
}

// blank returns a new node that was not started yet.
func (tt *tailTest) blank() *tailNode {
	node := &tailNode{id: nodeID(len(tt.nodes)), fs: vfs.NewMem(), dir: tt.t.TempDir(), fsm: newListFSM(), stuck: make(chan error, 1)}
	tt.nodes = append(tt.nodes, node)
	return node
}

// fill applies commands of the given size in total.
func (tt *tailTest) fill(size int) {
	tt.t.Helper()
	leader := tt.leader(nil)
	const each = 512 << 10
	for range size / each {
		if _, err := leader.raft.Apply(tt.t.Context(), bytes.Repeat([]byte("x"), each)); err != nil {
			tt.t.Fatal(err)
		}
	}
}

func (tt *tailTest) start(node *tailNode) {
	tt.t.Helper()
	identity := mustIssue(tt.t, tt.trust, node.id)
	logger := slog.New(slog.DiscardHandler)
	node.mux = NewMux(tt.net.listen(string(node.id)), identity, logger)
	_, index, _ := node.fsm.state()
	log, err := OpenLog(LogOptions{FS: node.fs, Dir: node.dir, Kind: tt.kind, Logger: logger})
	if err != nil {
		tt.t.Fatal(err)
	}
	log.entries = faultyLog{log.entries, node}
	node.raft, err = OpenRaft(Options{
		ID: node.id, Log: log, FSM: node.fsm, FSMIndex: index, Identity: identity,
		Listener: node.mux.RaftListener(), Dial: from{tt.net, string(node.id)}, Logger: logger, Multiplier: node.multiplier,
		Resolve:   func(id storage.NodeID) (string, bool) { return string(id), true },
		Tuning:    Tuning{TrailingLogs: cmp.Or(tt.trailing, tailTrailing), SnapshotThreshold: cmp.Or(tt.threshold, 1<<20), JournalBytes: 8 * blockBytes},
		Retention: tt.retentionOf(node),
		OnStuck: func(err error) {
			select {
			case node.stuck <- err:
			default:
			}
		},
	})
	if err != nil {
		tt.t.Fatal(err)
	}
	node.raft.startJournalIfSpace()
}

func (tt *tailTest) stop(node *tailNode) {
	tt.t.Helper()
	if err := node.raft.Close(); err != nil {
		tt.t.Error(err)
	}
	// Requests that are in progress while a node closes may still reach its log.
	if entries := node.raft.LogEntryCount(); entries != 0 {
		tt.t.Errorf("%d entries in a closed log", entries)
	}
	if _, err := node.raft.ReadIndex(); storage.KindOf(err) != storage.KindUnavailable {
		tt.t.Errorf("read index of a closed log: %v", err)
	}
	node.raft.AnnounceCommit(1)
	if err := node.mux.Close(); err != nil {
		tt.t.Error(err)
	}
}

func (tt *tailTest) restart(node *tailNode) {
	tt.t.Helper()
	tt.stop(node)
	tt.start(node)
}

// stopAll stops all nodes, then waits for the timeouts of everything that can't be
// stopped.
func (tt *tailTest) stopAll() {
	for _, node := range tt.nodes {
		tt.stop(node)
	}
	// Raft sets no deadline for its replies. Unlike a socket, this network has no buffer that would take them.
	tt.net.silent.change(func() { clear(tt.net.silent.of) })
	time.Sleep(time.Minute)
}

func (tt *tailTest) leader(not *tailNode) *tailNode {
	tt.t.Helper()
	for range 600 {
		for _, node := range tt.nodes {
			if node != not && node.raft.IsLeader() && node.raft.VerifyLeader(tt.t.Context()) == nil {
				return node
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	tt.t.Fatal("no leader in a minute")
	return nil
}

func (tt *tailTest) apply(node *tailNode, n int, what string) {
	tt.t.Helper()
	for i := range n {
		if _, err := node.raft.Apply(tt.t.Context(), fmt.Appendf(nil, "%s %d", what, i)); err != nil {
			tt.t.Fatal(err)
		}
	}
}

// deadTail cuts the leader off and gives it n entries that will never be
// committed. The other nodes go on, and drop the entries that they have in
// common with the old leader. At the end it moves leadership to a node that
// never had an append waiting for the old leader: such an append would still
// carry the dropped entries.
func (tt *tailTest) deadTail(n int) (old, leader *tailNode) {
	tt.t.Helper()
	old = tt.leader(nil)
	tt.apply(old, 5, "common")
	tt.net.set(string(old.id), true)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { _, _ = old.raft.Apply(tt.t.Context(), fmt.Appendf(nil, "dead %d", i)) })
	}
	leader = tt.leader(old)
	wg.Wait()
	tt.apply(leader, 30, "live")
	for _, node := range tt.nodes {
		if node == old {
			continue
		}
		if !tt.caughtUp(node, leader, time.Minute) {
			tt.t.Fatal("a follower is behind")
		}
		if err := node.raft.Snapshot(tt.t.Context()); err != nil {
			tt.t.Fatal(err)
		}
	}
	if err := leader.raft.TransferLeadership(tt.t.Context()); err != nil {
		tt.t.Fatal(err)
	}
	leader = tt.leader(old)
	tt.net.set(string(old.id), false)
	return old, leader
}

// caughtUp waits until a node has everything that the leader has.
func (tt *tailTest) caughtUp(node, leader *tailNode, within time.Duration) bool {
	_, want, _ := leader.fsm.state()
	for until := time.Now().Add(within); time.Now().Before(until); time.Sleep(100 * time.Millisecond) {
		if _, got, _ := node.fsm.state(); got == want && node.raft.raft.LastIndex() <= leader.raft.raft.LastIndex() {
			return true
		}
	}
	return false
}

// checkAgreement commits one more command, and checks that all nodes have then applied the same commands.
func (tt *tailTest) checkAgreement() {
	tt.t.Helper()
	leader := tt.leader(nil)
	tt.apply(leader, 1, "last")
	want, _, _ := leader.fsm.state()
	for _, node := range tt.nodes {
		if !tt.caughtUp(node, leader, time.Minute) {
			tt.t.Errorf("%s did not catch up", node.id)
		} else if got, _, _ := node.fsm.state(); !slices.Equal(got, want) {
			tt.t.Errorf("the nodes have applied different commands: %.30q on %s, %.30q on the leader", got, node.id, want)
		}
	}
}

// TestLogOfRestartingNodes checks that nodes compact their logs although none of them runs until
// Raft looks at the length of its log.
func TestLogOfRestartingNodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		tt.threshold = 20
		const rounds, each = 10, 15
		for range rounds {
			leader := tt.leader(nil)
			tt.apply(leader, each, "command")
			time.Sleep(20 * time.Second)
			for _, node := range tt.nodes {
				tt.stop(node)
			}
			for _, node := range tt.nodes {
				tt.start(node)
			}
		}
		tt.leader(nil)
		for _, node := range tt.nodes {
			if n := node.raft.LogEntryCount(); n > rounds*each/2 {
				t.Errorf("%s has a log of %d entries", node.id, n)
			}
		}
		tt.stopAll()
	})
}

// TestDeadTail checks that a former leader catches up through a snapshot whether its uncommitted entries end before,
// at or after the snapshot's index. None of them may be applied or stay in its log, and it must restart afterwards.
func TestDeadTail(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, dead := range []int{tailTrailing - 2, 30, 31, 32, 100} {
		t.Run(strconv.Itoa(dead), func(t *testing.T) {
			t.Parallel()
			onBothLogs(t, func(t *testing.T, tt *tailTest) {
				t.Helper()
				old, leader := tt.deadTail(dead)
				tt.apply(leader, 1, "later")
				if !tt.caughtUp(old, leader, time.Minute) {
					t.Fatal("the former leader did not catch up")
				}
				for i := uint64(1); i <= old.raft.raft.LastIndex(); i++ {
					var e raft.Log
					if old.raft.log.disk.GetLog(i, &e) == nil && bytes.HasPrefix(e.Data, []byte("dead")) {
						t.Errorf("entry %d was never committed and is still in the log", i)
					}
				}
				tt.restart(old)
				tt.checkAgreement()
			})
		})
	}
}

// TestInFlightMax checks that a leader without followers takes inFlightMax entries and refuses
// more. It takes entries again once Raft has answered the first ones (invariant I19).
func TestInFlightMax(t *testing.T) {
	t.Parallel()
	if inFlightMax*8 > trailingLogs {
		t.Errorf("%d entries may be in flight, and %d are kept: far fewer were promised", inFlightMax, trailingLogs)
	}
	synctest.Test(t, func(t *testing.T) {
		const more = 50
		tt := newTailTest(t)
		old := tt.leader(nil)
		tt.net.set(string(old.id), true)
		var refused atomic.Int64
		var wg sync.WaitGroup
		for i := range inFlightMax + more {
			wg.Go(func() {
				if _, err := old.raft.Apply(t.Context(), fmt.Appendf(nil, "%d", i)); storage.CodeOf(err) == "overloaded" {
					refused.Add(1)
				}
			})
		}
		wg.Wait()
		if got := refused.Load(); got != more {
			t.Errorf("%d of %d entries were refused, want %d", got, inFlightMax+more, more)
		}
		tt.net.set(string(old.id), false)
		tt.apply(tt.leader(nil), 1, "afterwards")
		if n := old.raft.inFlight.Load(); n != 0 {
			t.Errorf("%d entries are counted as in flight, and all were answered", n)
		}
		tt.stopAll()
	})
}

// TestSnapshotOutlivesTerm checks that a new member receives its snapshot once, although
// the leader steps down in the middle.
func TestSnapshotOutlivesTerm(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, rate = 12 << 20, 1 << 20 // bytes, and bytes a second
		tt := newTailTest(t)
		tt.fill(size)
		leader := tt.leader(nil)
		for _, node := range tt.nodes {
			if !tt.caughtUp(node, leader, time.Minute) {
				t.Fatal("a follower is behind")
			}
			if err := node.raft.Snapshot(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		tt.apply(leader, 2*tailTrailing, "after the snapshot")
		joiner := tt.blank()
		tt.start(joiner)
		if silent := joiner.raft.leaderSilence(); silent != 0 {
			t.Errorf("a node that never had a leader finds it silent for %v", silent)
		}
		tt.net.silent.throttle(string(joiner.id), rate)
		if err := leader.raft.AddNonvoter(t.Context(), joiner.id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(size / rate * time.Second / 2)
		others := tt.nodes[:3]
		for _, node := range others {
			tt.net.silent.set(string(node.id), frozen)
		}
		for leader.raft.IsLeader() {
			time.Sleep(time.Millisecond)
		}
		for _, node := range others {
			tt.net.silent.set(string(node.id), heard)
		}
		if !tt.caughtUp(joiner, tt.leader(nil), size/rate*time.Second*3/4) {
			t.Error("the snapshot was sent again")
		}
		tt.stopAll()
	})
}
