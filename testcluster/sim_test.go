package testcluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/cluster"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Sizes of a run of TestSim. The memory of a simulation is released late, so one
// process runs only a few.
const (
	simSeeds      = 2  // in a normal run of the tests
	simSeedsMax   = 10 // with RINGBIN_CHAOS_TIME
	simClients    = 4
	simOpWait     = 2 * time.Minute // virtual time after which an upload counts as stuck
	simPauseMax   = 800             // milliseconds between two operations of a client
	simBlobsKnown = 200             // contents from which the clients choose what to read
)

// simTuning makes every run take snapshots, and makes some followers need one.
var simTuning = cluster.Tuning{SnapshotThreshold: 60, SnapshotInterval: 3 * time.Second, TrailingLogs: 40, RetainedBytes: 32 << 10}

// simScenarios are tests of real clusters that also run in virtual time.
var simScenarios = []struct {
	name string
	long bool // only with RINGBIN_CHAOS_TIME
	run  func(t *testing.T)
}{
	{"five nodes", true, TestFiveNodes},
	{"lagging members read strongly", false, TestLaggingMembersReadStrongly},
	{"many clients", true, TestManyClients},
	{"poor accounts", true, TestPoorAccounts},
	{"join", false, TestJoin},
	{"uploads are cut off", false, TestUploadsAreCutOff},
	{"leader is killed", true, TestLeaderIsKilled},
	{"all are killed", true, TestAllAreKilled},
	{"no majority", false, TestNoMajority},
	{"node was away", false, TestNodeWasAway},
	{"unknown outcome", false, TestUnknownOutcome},
	{"revoked everywhere", false, TestRevokedEverywhere},
	{"bin updates", false, TestBinUpdates},
	{"burn races", true, TestBurnRaces},
	{"two dead are removed", true, TestTwoDeadAreRemoved},
	{"chaos", true, TestChaos},
}

// TestSimScenarios runs the tests of normal operation and of failures in virtual
// time.
func TestSimScenarios(t *testing.T) {
	testenv.Long(t)
	for i, s := range simScenarios {
		if s.long && simTime(t) == 0 {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			started := time.Now()
			r := testcluster.Simulate(t, uint64(i), s.run)
			t.Logf("%v in %v, %d requests, faults %v", r.Virtual.Round(time.Millisecond), time.Since(started).Round(time.Millisecond), r.Requests, r.Faults)
		})
	}
}

// simTime returns how long the simulations may run in real time. 0: as short as
// possible.
func simTime(t *testing.T) time.Duration {
	t.Helper()
	s := os.Getenv("RINGBIN_CHAOS_TIME")
	if s == "" {
		return 0
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		t.Fatalf("RINGBIN_CHAOS_TIME: %v", err)
	}
	return d
}

func simSeed(t *testing.T) uint64 {
	t.Helper()
	return testenv.Seed(t)
}

// TestSim causes faults in virtual time, one seed after the other. Clients
// upload, read and query balances while machines lose power, disks are slow or
// full, clocks jump and the network fails. Clients check their answers at once,
// and the oracles run at the end of each seed. RINGBIN_CHAOS_TIME sets the length
// of the run and RINGBIN_CHAOS_SEED the first seed.
func TestSim(t *testing.T) {
	testenv.Long(t)
	first, span, started := simSeed(t), simTime(t), time.Now()
	seeds := simSeeds
	if span > 0 {
		seeds = simSeedsMax
	}
	faults := map[string]int{}
	var virtual time.Duration
	requests, acked := 0, int64(0)
	for i := range seeds {
		seed := first + uint64(i)
		// A synctest bubble has no access to real time, so this timer runs
		// outside.
		var over atomic.Bool
		timer := time.AfterFunc(span/time.Duration(seeds), func() { over.Store(true) })
		more := func(done int) bool { return span == 0 && done < len(simFaults) || span > 0 && !over.Load() }
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			r := testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				acked += simRun(t, seed, more)
			})
			virtual += r.Virtual
			requests += r.Requests
			for f, n := range r.Faults {
				faults[f] += n
			}
		})
		timer.Stop()
		if t.Failed() || span > 0 && time.Since(started) > span {
			break
		}
	}
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	took := time.Since(started)
	t.Logf("seeds from %d; %v virtual in %v, x%.0f; %d requests, %d uploads acknowledged; %d MiB from the system",
		first, virtual.Round(time.Second), took.Round(time.Millisecond), virtual.Seconds()/took.Seconds(), requests, acked, mem.Sys>>20)
	for _, f := range slices.Sorted(maps.Keys(faults)) {
		t.Logf("%4d times: %s", faults[f], f)
	}
}

// simRun runs one seed. It returns the number of acknowledged uploads.
func simRun(t *testing.T, seed uint64, more func(done int) bool) int64 {
	t.Helper()
	n := 3
	if seed%3 == 0 {
		n = 5
	}
	rng := rand.New(rand.NewPCG(seed, 10))
	testcluster.SimOf(t).Tune(simTuning)
	testcluster.SimOf(t).UseLog(logKinds[seed%2])
	c := testcluster.Start(t, n, testcluster.Options{Drives: drivesOfMost})
	_, key := c.Account(10_000_000)
	l := startSimLoad(t, c, key, seed)
	var deck []int // each kind of fault comes once before any repeats
	// How long the cluster has peace, and how long a fault lasts, is random on
	// purpose.
	for done := 0; more(done) && !t.Failed(); done++ {
		time.Sleep(time.Duration(rng.IntN(3000)) * time.Millisecond)
		if len(deck) == 0 {
			deck = rng.Perm(len(simFaults))
		}
		f := simFaults[deck[0]]
		deck = deck[1:]
		if f.nodes > n {
			continue
		}
		c.Sim().Note(f.name)
		mend := f.do(c, rng)
		time.Sleep(time.Duration(rng.IntN(6000)) * time.Millisecond)
		mend()
		if rng.IntN(3) == 0 { // otherwise the next fault hits during the recovery
			c.WaitReady()
			l.progress(t)
		}
	}
	c.WaitReady()
	l.progress(t)
	l.stop(t)
	return l.acked()
}

// simFault is a fault and the function that mends it.
type simFault struct {
	name  string
	nodes int // nodes that the cluster needs for this fault; 0: any number
	do    func(c *testcluster.Cluster, r *rand.Rand) (mend func())
}

func anyOf(c *testcluster.Cluster, r *rand.Rand) int { return r.IntN(c.Len()) }

// simFaults has simulated versions of [testcluster.Faults], and faults that only
// a simulation can cause.
var simFaults = []simFault{
	{"a machine loses power", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		i := anyOf(c, r)
		c.PowerLoss(i)
		return func() { c.Restart(i) }
	}},
	{"the leader loses power", 0, func(c *testcluster.Cluster, _ *rand.Rand) func() {
		i := c.WaitLeader()
		c.PowerLoss(i)
		return func() { c.Restart(i) }
	}},
	{"all lose power", 0, func(c *testcluster.Cluster, _ *rand.Rand) func() {
		var g errgroup.Group
		for i := range c.Len() {
			g.Go(func() error { c.PowerLoss(i); return nil })
		}
		_ = g.Wait()
		return func() { restartAll(c) }
	}},
	{"a node is killed", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		i := anyOf(c, r)
		c.Kill(i)
		return func() { c.Restart(i) }
	}},
	{"a node is restarted", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		i := anyOf(c, r)
		c.Stop(i)
		return func() { c.Restart(i) }
	}},
	{"a node is isolated", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		c.Isolate(anyOf(c, r))
		return c.Heal
	}},
	{"the leader is isolated", 0, func(c *testcluster.Cluster, _ *rand.Rand) func() {
		c.Isolate(c.WaitLeader())
		return c.Heal
	}},
	{"one direction is cut", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		from := anyOf(c, r)
		c.Partition(from, (from+1+r.IntN(c.Len()-1))%c.Len())
		return c.Heal
	}},
	{"the leader hears nobody", 0, func(c *testcluster.Cluster, _ *rand.Rand) func() {
		leader := c.WaitLeader()
		for i := range c.Len() {
			if i != leader {
				c.Partition(i, leader)
			}
		}
		return c.Heal
	}},
	{"two halves with a bridge", 5, func(c *testcluster.Cluster, r *rand.Rand) func() {
		who := r.Perm(c.Len()) // the last node still reaches all others
		for _, a := range who[:2] {
			for _, b := range who[2:4] {
				c.Partition(a, b)
				c.Partition(b, a)
			}
		}
		return c.Heal
	}},
	{"the network is bad", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		c.Sim().SetLinkFaults(testcluster.LinkFaults{
			Delay: time.Duration(1+r.IntN(100)) * time.Millisecond, Loss: 0.1 * r.Float64(), Reset: 0.01 * r.Float64(),
		})
		return func() { c.Sim().SetLinkFaults(testcluster.LinkFaults{}) }
	}},
	{"leadership is handed over", 0, func(c *testcluster.Cluster, _ *rand.Rand) func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_ = c.Node(c.WaitLeader()).HandOver(ctx) // the node may have lost its leadership already
		return func() {}
	}},
	{"a disk is slow", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		i := anyOf(c, r)
		c.Sim().SlowDisk(i, time.Duration(1+r.IntN(1000))*time.Millisecond)
		return func() { c.Sim().SlowDisk(i, 0) }
	}},
	{"a disk is full", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		i := anyOf(c, r)
		c.Sim().FullDisk(i, true)
		return func() { c.Sim().FullDisk(i, false) }
	}},
	{"a clock jumps", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		i := anyOf(c, r)
		c.Sim().Clock(i, time.Duration(r.IntN(7200)-3600)*time.Second)
		return func() { c.Sim().Clock(i, 0) }
	}},
	simDriveFault("a drive is pulled", (*testcluster.Cluster).PullDrive, 8*time.Second),
	simDriveFault("a drive fails", (*testcluster.Cluster).BreakDrive, 8*time.Second),
	simDriveFault("a drive hangs", (*testcluster.Cluster).HangDrive, 40*time.Second),
	simDriveFault("all drives of a node are full", func(c *testcluster.Cluster, i, _ int) { c.FillDrive(i, 0); c.FillDrive(i, 1) }, time.Second),
	simDriveFault("drives swap paths", func(c *testcluster.Cluster, i, _ int) { c.SwapDrives(i, 0, 1) }, time.Second),
	// Faults follow each other before repair has finished, so only node 0 ever loses copies. Every acknowledged blob
	// has a copy on another node.
	{"a drive is corrupt", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		c.CorruptDrive(0, r.IntN(2), c.Acked()...)
		return func() {}
	}},
	{"a drive is replaced", 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		c.ReplaceDrive(0, r.IntN(2))
		return func() {}
	}},
}

// simDriveFault returns a fault of a drive of node 0 or 1 that lasts up to `extra` longer than other faults. So it
// sometimes outlasts the node's timeout for a drive, or its next look at the drive.
func simDriveFault(name string, inject func(c *testcluster.Cluster, i, d int), extra time.Duration) simFault {
	return simFault{name, 0, func(c *testcluster.Cluster, r *rand.Rand) func() {
		i := r.IntN(2)
		inject(c, i, r.IntN(2))
		time.Sleep(time.Duration(r.Int64N(int64(extra))))
		return func() { c.HealDrives(i) }
	}}
}

func restartAll(c *testcluster.Cluster) {
	for i := range c.Len() {
		c.Restart(i)
	}
}

// simLoad runs clients that upload and read content and query the balance of one
// account. They check the answers.
type simLoad struct {
	c      *testcluster.Cluster
	key    string
	cancel context.CancelFunc
	group  errgroup.Group

	mu    sync.Mutex // protects the fields below
	known []storage.CID
	tried int64 // uploads begun; each costs one cent
	acks  int64 // uploads acknowledged
}

// simOpening is the opening balance of a simLoad's account, in cents.
const simOpening = 10_000_000

func startSimLoad(t *testing.T, c *testcluster.Cluster, key string, seed uint64) *simLoad {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	l := &simLoad{c: c, key: key, cancel: cancel}
	for w := range simClients {
		r := rand.New(rand.NewPCG(seed, uint64(100+w)))
		l.group.Go(func() error {
			for ctx.Err() == nil {
				if err := l.step(ctx, r); err != nil && ctx.Err() == nil {
					t.Errorf("client %d: %v", w, err) // reported at once, because the other clients go on
					return err
				}
				select {
				case <-ctx.Done():
				case <-time.After(time.Duration(r.IntN(simPauseMax)) * time.Millisecond):
				}
			}
			return nil
		})
	}
	return l
}

func (l *simLoad) step(ctx context.Context, r *rand.Rand) error {
	switch r.IntN(10) {
	case 0:
		return l.balance(r)
	case 1, 2, 3:
		return l.read(r)
	}
	return l.upload(ctx, r)
}

func (l *simLoad) upload(ctx context.Context, r *rand.Rand) error {
	size := 65 + r.IntN(4000)
	if r.IntN(15) == 0 {
		size = (300 + r.IntN(2)*300) << 10 // several chunks; the larger size is stored on a drive
	}
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32())}).Read(b)
	l.mu.Lock()
	l.tried++
	l.mu.Unlock()
	trying, cancel := context.WithTimeout(ctx, simOpWait)
	defer cancel()
	u, err := l.c.PutUntil(trying, anyOf(l.c, r), l.key, b, 30)
	if err != nil {
		return fmt.Errorf("upload: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acks++
	if l.known = append(l.known, u.CID); len(l.known) > simBlobsKnown {
		l.known = l.known[1:]
	}
	return nil
}

// read reads acknowledged content. A node may fail to answer, but it must not answer that the
// content does not exist (invariant I1).
func (l *simLoad) read(r *rand.Rand) error {
	l.mu.Lock()
	known := l.known
	l.mu.Unlock()
	if len(known) == 0 {
		return nil
	}
	cid := known[r.IntN(len(known))]
	_, err := l.c.Client(anyOf(l.c, r), "").Get(cid)
	if errors.Is(err, client.ErrAbsent) || errors.Is(err, client.ErrWrongContent) {
		return fmt.Errorf("I1: acknowledged %s: %w", cid, err)
	}
	return nil
}

// balance queries the balance, which is a strong read: it must include every upload that was
// acknowledged before the request (invariant I4).
func (l *simLoad) balance(r *rand.Rand) error {
	l.mu.Lock()
	minimum := l.acks
	l.mu.Unlock()
	got, err := l.c.Client(anyOf(l.c, r), l.key).Balance()
	if err != nil {
		return nil //nolint:nilerr // a node that can't answer refuses
	}
	l.mu.Lock()
	maximum := l.tried
	l.mu.Unlock()
	if spent := simOpening - got; spent < minimum || spent > maximum {
		return fmt.Errorf("I4: the balance says that %d cents were spent, after %d were acknowledged and %d tried", spent, minimum, maximum)
	}
	return nil
}

func (l *simLoad) acked() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acks
}

// progress returns once three more uploads are acknowledged.
func (l *simLoad) progress(t *testing.T) {
	t.Helper()
	until := l.acked() + 3
	wait.For(t, simOpWait, "uploads", func() bool { return l.acked() >= until || t.Failed() })
}

func (l *simLoad) stop(t *testing.T) {
	t.Helper()
	l.cancel()
	if err := l.group.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestSimSnapshots isolates a leader that has uncommitted entries. The other nodes go on until they
// have replaced the entries that they share with it by a snapshot. The old leader must catch up, and
// restart afterwards.
func TestSimSnapshots(t *testing.T) {
	testenv.Long(t)
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) { simSnapshots(t, kind) })
	}
}

func simSnapshots(t *testing.T, kind cluster.LogKind) {
	t.Helper()
	r := testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		testcluster.SimOf(t).UseLog(kind)
		testcluster.SimOf(t).Tune(cluster.Tuning{SnapshotThreshold: 20, SnapshotInterval: time.Second, TrailingLogs: 10, RetainedBytes: -1})
		installed := &logLines{text: "Installed remote snapshot"}
		c := testcluster.Start(t, 3, testcluster.Options{Log: installed})
		_, key := c.Account(simOpening)
		l := startSimLoad(t, c, key, 1)
		for range 2 {
			l.progress(t)
			old := c.WaitLeader()
			c.Isolate(old)
			for until := l.acked() + 60; l.acked() < until && !t.Failed(); { // the other nodes take three snapshots
				l.progress(t)
			}
			c.Heal()
		}
		l.stop(t)
		c.WaitConverged()
		if installed.Load() == 0 {
			t.Error("nobody needed a snapshot: the test shows nothing")
		}
	})
	t.Logf("%v virtual, %d requests", r.Virtual.Round(time.Second), r.Requests)
}

// TestSimWithDisksKeepsTheLog restarts a node whose Raft log is on the disk of Options.Disks. It must keep its id until it
// loses that disk.
func TestSimWithDisksKeepsTheLog(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Joining: 1, Disks: true})
		id := c.ID(3)
		c.Stop(3)
		if c.Restart(3); c.ID(3) != id {
			t.Fatal("a restart has made it a new node")
		}
		c.Stop(3)
		c.Wipe(3)
		if c.Restart(3); c.ID(3) == id {
			t.Fatal("it has kept its id without its disk")
		}
	})
}

// TestSimStartsWithWrongClocks kills a cluster that has never flushed its metadata, and starts it with clocks that are far
// ahead. Its leader knows the cluster's times only after it has applied its log again. The jump must not count as time that
// has passed, or content would be erased for good.
func TestSimStartsWithWrongClocks(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		const jump = 40 * 24 * time.Hour
		warned := &logLines{text: "have moved"}
		c := testcluster.Start(t, 3, testcluster.Options{Log: warned})
		_, key := c.Account(simOpening)
		month := content(1, 5000)
		if _, _, err := c.Client(0, key).Put(month, 30); err != nil {
			t.Fatal(err)
		}
		before := c.Node(0).Times()
		for i := range c.Len() {
			c.Kill(i)
		}
		for i := range c.Len() {
			c.SetClock(i, jump)
		}
		restartAll(c)
		c.WaitReady()
		after := c.Node(0).Times()
		if maximum := time.Minute.Milliseconds(); after.Running-before.Running > maximum || after.Settled-before.Settled > maximum {
			t.Errorf("the cluster's times went from %+v to %+v", before, after)
		}
		if n := warned.Load(); n > 0 { // the nodes can't tell this from a cluster that was off
			t.Errorf("%d warnings about clocks at a start", n)
		}
		for i := range c.Len() {
			c.SetClock(i, 0)
		}
		c.WaitFor("content that is back", func() bool {
			_, err := c.Client(0, "").Get(storage.SumCID(month))
			return err == nil && warned.Load() > 0
		})
	})
}

// logLines counts the lines in the nodes' logs that contain a text.
type logLines struct {
	atomic.Int64

	text string
}

func (n *logLines) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(n.text)) {
		n.Add(1)
	}
	return len(p), nil
}

// TestSimSpeedOfIdleCluster measures how fast virtual time passes while a cluster is idle.
func TestSimSpeedOfIdleCluster(t *testing.T) {
	testenv.Long(t)
	started := time.Now()
	r := testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		time.Sleep(10 * time.Minute)
		if a, err := c.Client(0, "").Do(http.MethodGet, "/readyz", nil, nil); err != nil || a.Status != http.StatusOK {
			t.Errorf("after ten idle minutes: %v %d %s", err, a.Status, a.Body)
		}
	})
	took := time.Since(started)
	t.Logf("idle: %v in %v, x%.0f", r.Virtual, took, r.Virtual.Seconds()/took.Seconds())
}
