package testcluster

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/testcluster/internal/leaks"
	"ringbin/testcluster/internal/links"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/testenv"
)

// Simulate runs a test in virtual time. Clusters that the test starts consist of
// complete nodes, with a network in memory ([simnet.Network]) and disks in memory.
// The disks lose unsynced data when power is lost. The clock advances as soon as
// all goroutines are waiting.
//
// The seed determines the faults of network and disks, and the results of [Sim.Rand]. It does not
// make a run repeatable, because the order of goroutines still varies. A run that fails saves its
// history to a file.
func Simulate(t *testing.T, seed uint64, test func(t *testing.T)) SimReport {
	t.Helper()
	if test == nil {
		t.Fatal("Simulate needs the function of the test")
	}
	if testenv.HasRaceDetector() {
		defer useOneThread()()
	}
	defer leaks.Pause()()
	var report SimReport
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, seed)
		sims.Store(t.Context(), s)
		defer sims.Delete(t.Context())
		t.Cleanup(func() { // runs after all other cleanups
			report = s.report()
			time.Sleep(simDrainTime)
		})
		test(t)
	})
	return report
}

// oneThread counts the simulations that need GOMAXPROCS to be 1.
var oneThread struct {
	mu       sync.Mutex
	users    int
	previous int // GOMAXPROCS before the first of them started
}

// useOneThread sets GOMAXPROCS to 1 until every caller has called release. Go 1.26 runs all timers of a synctest
// bubble with one race detector context, and crashes if two threads use that context concurrently.
func useOneThread() (release func()) {
	oneThread.mu.Lock()
	defer oneThread.mu.Unlock()
	if oneThread.users++; oneThread.users == 1 {
		oneThread.previous = runtime.GOMAXPROCS(1)
	}
	return func() {
		oneThread.mu.Lock()
		defer oneThread.mu.Unlock()
		if oneThread.users--; oneThread.users == 0 {
			runtime.GOMAXPROCS(oneThread.previous)
		}
	}
}

// simDrainTime is how much virtual time a test sleeps at its end, so that goroutines that wait for a
// timeout can exit. They could not do so later, because virtual time stops when the test returns.
const simDrainTime = 5 * time.Minute

// SimReport summarizes a simulation.
type SimReport struct {
	Virtual  time.Duration // virtual time that passed
	Requests int
	Faults   map[string]int
}

// sims maps tests to their simulations. A cluster that such a test starts runs in
// the simulation's environment. The key is the test's context, which a wrapper of testing.TB shares.
var sims sync.Map

// SimOf returns the simulation that a test runs in, or nil.
func SimOf(tb testing.TB) *Sim {
	tb.Helper()
	s, _ := sims.Load(tb.Context())
	sim, _ := s.(*Sim)
	return sim
}

// Sim is a simulation that provides test clusters with an in-memory network and in-memory disks.
// Its methods inject faults, such as slow or full disks.
type Sim struct {
	tb      testing.TB
	seed    uint64
	started time.Time
	net     *simnet.Network
	clients *simnet.Host
	history *simHistory
	faults  *faultLog

	mu       sync.Mutex // protects the fields below; never held while waiting
	rng      *rand.Rand
	nodes    int // how many have been configured
	machines map[int]*machine
	raft     cluster.Tuning
	log      cluster.LogKind
}

// machine is the simulated computer of one node.
type machine struct {
	syncDelays

	host  *simnet.Host // the machine's network endpoint since its last boot
	mem   *vfs.MemFS
	torn  atomic.Pointer[simdisk.Overwrites] // of mem since the last boot
	full  atomic.Bool
	noLog atomic.Bool  // appends to the Raft log's journal fail, as on a full copy-on-write file system
	clock atomic.Int64 // how far the machine's clock is ahead, in nanoseconds
}

// simDiskBytes is the size of a simulated disk; no test fills it. A node refuses uploads when less
// than simFloorBytes is free.
const (
	simDiskBytes  = 1 << 40
	simFloorBytes = 1 << 20
)

// updateFreeSpace sets the free space that the disk reports.
func (m *machine) updateFreeSpace() {
	u := vfs.DiskUsage{TotalBytes: simDiskBytes, AvailBytes: simDiskBytes}
	if m.full.Load() {
		u.AvailBytes = 0
	}
	u.UsedBytes = u.TotalBytes - u.AvailBytes
	m.mem.TestingSetDiskUsage(u)
}

func newSim(tb testing.TB, seed uint64) *Sim {
	tb.Helper()
	n := simnet.New(rand.New(rand.NewPCG(seed, 1)))
	return &Sim{
		tb: tb, seed: seed, started: time.Now(), net: n, clients: n.Start(simnet.ClientMachine), history: newSimHistory(),
		rng: rand.New(rand.NewPCG(seed, 2)), machines: map[int]*machine{}, log: cluster.LogPebble, faults: &faultLog{started: time.Now()},
	}
}

// Rand returns a random number below n, drawn from the seed.
func (s *Sim) Rand(n int) int {
	s.tb.Helper()
	if n < 1 {
		s.tb.Fatalf("Rand needs a limit of at least 1, and got %d", n)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rng.IntN(n)
}

// Tune sets how often nodes take Raft snapshots, and how many log entries they keep after a
// snapshot. It applies to nodes that are opened after the call.
func (s *Sim) Tune(t cluster.Tuning) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.raft = t
}

// SetLinkFaults sets the delay, loss and connection failures of the whole network.
func (s *Sim) SetLinkFaults(f LinkFaults) {
	s.faults.addCall("Sim.SetLinkFaults(%+v)", f)
	if f != (LinkFaults{}) {
		s.history.recordFault("link faults", simnet.ClientMachine)
	}
	s.net.SetFaults(f)
}

// SlowDisk delays each sync of a node's Raft log and staging files by a random time below d. If d
// is 0, SlowDisk ends the delays.
func (s *Sim) SlowDisk(i int, d time.Duration) {
	s.tb.Helper()
	s.requireNodes(i)
	s.faults.addCall("Sim.SlowDisk(%d, %v)", i, d)
	if d > 0 {
		s.history.recordFault("slow disk", i)
	}
	s.machine(i).slow.Store(int64(d))
}

// StallDisks blocks the syncs that [Sim.SlowDisk] would delay, until resume is called or the node goes down.
func (s *Sim) StallDisks(nodes ...int) (resume func()) {
	s.tb.Helper()
	s.requireNodes(nodes...)
	s.faults.addCall("Sim.StallDisks(%v)", nodes)
	set := func(stalled bool) {
		for _, i := range nodes {
			s.machine(i).stall.Store(stalled)
		}
	}
	set(true)
	return func() { set(false) }
}

// FullDisk makes a node's disk report no free space. Writes of incoming uploads then fail with
// ENOSPC. If the argument `full` is false, FullDisk ends the fault.
func (s *Sim) FullDisk(i int, full bool) {
	s.tb.Helper()
	s.requireNodes(i)
	s.faults.addCall("Sim.FullDisk(%d, %v)", i, full)
	if full {
		s.history.recordFault("full disk", i)
	}
	m := s.machine(i)
	m.full.Store(full)
	m.updateFreeSpace()
}

// Clock sets how far a node's wall clock is ahead. Timers are not affected.
func (s *Sim) Clock(i int, ahead time.Duration) {
	s.tb.Helper()
	s.requireNodes(i)
	s.faults.addCall("Sim.Clock(%d, %v)", i, ahead)
	if ahead != 0 {
		s.history.recordFault("clock jump", i)
	}
	s.machine(i).clock.Store(int64(ahead))
}

func (s *Sim) report() SimReport {
	requests, faults := s.history.counts()
	return SimReport{Virtual: time.Since(s.started), Requests: requests, Faults: faults}
}

func (s *Sim) machine(i int) *machine {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.machines[i]
	if m == nil {
		m = &machine{mem: vfs.NewCrashableMem()}
		s.machines[i] = m
	}
	return m
}

var _ environment = (*Sim)(nil)

func (s *Sim) configure(i int, c *node.Config) {
	at := func(port string) string { return net.JoinHostPort(simnet.IP(i), port) }
	c.DataDir = simDataDir
	c.HTTP, c.RPC, c.Gossip, c.Admin = at("8080"), at("8081"), at("8082"), at("8083")
	s.mu.Lock()
	c.RaftLog = s.log
	s.nodes = max(s.nodes, i+1)
	s.mu.Unlock()
	if c.RaftLog == cluster.LogBolt {
		c.DataDir = s.tb.TempDir()
	}
	c.FreeFloorBytes, c.NoLibraryMetrics = simFloorBytes, true
	m := s.machine(i)
	c.Clock = func() time.Time { return time.Now().Add(time.Duration(m.clock.Load())) }
}

// simDataDir is the data directory on a simulated disk.
const simDataDir = "/data"

// keepOffRealDataDir gives a temporary directory to a simulated node that the test has configured for bbolt. That log
// is in real files, which the cluster would otherwise write and delete in the machine's own simDataDir.
func (c *Cluster) keepOffRealDataDir(cfg *node.Config) {
	if c.Sim() != nil && cfg.RaftLog != cluster.LogPebble && cfg.DataDir == simDataDir {
		cfg.DataDir = c.tb.TempDir()
	}
}

// simMoveBy is added to a machine's port numbers to simulate a move to another host. Changing the
// ports is enough, because the old addresses stop working either way.
const simMoveBy = 100

func (s *Sim) readdress(_ int, c *node.Config) {
	s.tb.Helper()
	for _, addr := range []*string{&c.HTTP, &c.RPC, &c.Gossip, &c.Admin} {
		host, text, err := net.SplitHostPort(*addr)
		port, notANumber := strconv.Atoi(text)
		if err = errors.Join(err, notANumber); err != nil {
			s.tb.Fatal(err)
		}
		*addr = net.JoinHostPort(host, strconv.Itoa(port+simMoveBy))
	}
}

func (s *Sim) beforeOpen(i int, c *node.Config) {
	m := s.machine(i)
	m.host = s.net.Start(i)
	m.torn.Store(new(simdisk.Overwrites))
	m.updateFreeSpace()
	if log := filepath.Join(c.DataDir, datadir.Raft); c.RaftLog == cluster.LogBolt && exists(log) {
		if err := m.mem.MkdirAll(log, 0o700); err != nil { // the node looks for its log on the simulated disk
			s.tb.Error(err)
		}
	}
	c.Network, c.FS = m.host, m.disk()
	s.mu.Lock()
	c.Raft = s.raft
	s.mu.Unlock()
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// crashNode crashes node i. It copies the node's disk at this moment, and the node restarts from that
// copy. So anything that the old instance writes later is lost, even what it writes while closing.
func (s *Sim) crashNode(i int, how stopMode) {
	kept := 100
	if how == powerLost {
		kept = s.Rand(101)
	}
	s.crashMachine(i, how, kept)
}

// crashMachine is crashNode with the percentage of unsynced data that reaches the disk.
func (s *Sim) crashMachine(i int, how stopMode, kept int) {
	m := s.machine(i)
	if m.host == nil {
		return // it has never booted
	}
	switch how {
	case stopped:
		return
	case powerLost:
		s.history.recordFault("power loss", i)
	case killed:
		s.history.recordFault("kill", i)
	}
	s.mu.Lock()
	rng := rand.New(rand.NewPCG(s.rng.Uint64(), 3))
	s.mu.Unlock()
	m.host.Disconnect(how == powerLost)
	mem, err := m.torn.Swap(new(simdisk.Overwrites)).AfterPowerLoss(m.mem, kept, rng)
	if err != nil {
		s.tb.Error(err)
		return
	}
	m.mem = mem
	m.slow.Store(0)
	m.full.Store(false)
}

func (s *Sim) network() *links.Links { return s.net.Links }

func (s *Sim) setCut(from, to int, cut links.Cuts) {
	if was, _ := s.net.Links.Blocked(from, to); cut.Streams && !was {
		s.history.recordFault("cut", from)
	}
	s.net.Links.Cut(from, to, cut)
}

func (s *Sim) transport() http.RoundTripper {
	// Like the Go client, it waits for "100 Continue". Otherwise a refused body could break before the refusal is read.
	return s.history.recordingTransport(&http.Transport{DisableKeepAlives: true, DialContext: s.clients.DialContext, ExpectContinueTimeout: time.Second})
}

func (s *Sim) finish(failed bool) {
	if failed {
		s.tb.Logf("seed %d failed; its history is in %s", s.seed, s.history.save(s.tb, s.seed))
	}
}

// slowPaths are the only folders in which a slow disk delays syncs, because no contended mutex is held during
// those syncs. Virtual time stops while a goroutine waits for a mutex, so a delay under such a mutex would
// never end. That rules out the other folders, where Pebble holds a mutex while it rotates its log file.
var (
	slowPaths = []string{"/raft/", "/staging/"}
	slowOps   = []errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo}
)

// syncDelays make a disk slow or stalled without stopping virtual time, because they apply only to slowPaths.
type syncDelays struct {
	slow  atomic.Int64 // upper bound of a sync's duration, in nanoseconds
	stall atomic.Bool  // syncs do not finish
}

func (d *syncDelays) delay(op errorfs.Op) {
	if !slices.Contains(slowOps, op.Kind) || !isInFolders(op.Path, slowPaths) {
		return
	}

	for d.stall.Load() {
		time.Sleep(time.Second)
	}
	if slow := d.slow.Load(); slow > 0 {
		h := fnv.New64()
		_, _ = fmt.Fprint(h, op.Path, time.Now().UnixNano())
		time.Sleep(time.Duration(h.Sum64() % uint64(slow)))
	}
}

// wrap returns a file system that has these delays.
func (d *syncDelays) wrap(fs vfs.FS) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		d.delay(op)
		return nil
	}))
}

// fullDiskPaths are the only folders in which a simulated full disk makes writes fail. Other writes
// still succeed, because Pebble does not survive a full disk. A real node protects Pebble by
// refusing writes once free space falls below a limit.
var (
	fullDiskPaths = []string{"/spool/", "/staging/"}
	fullDiskOps   = []errorfs.OpKind{errorfs.OpFileWrite, errorfs.OpCreate}
)

func isInFolders(path string, folders []string) bool {
	return slices.ContainsFunc(folders, func(f string) bool { return strings.Contains(path, f) })
}

// disk returns the machine's file system with its faults.
func (m *machine) disk() vfs.FS {
	return errorfs.Wrap(m.torn.Load().Track(m.mem), errorfs.InjectorFunc(func(op errorfs.Op) error {
		m.delay(op)
		if m.full.Load() && slices.Contains(fullDiskOps, op.Kind) && isInFolders(op.Path, fullDiskPaths) {
			return syscall.ENOSPC
		}
		if m.noLog.Load() && op.Kind == errorfs.OpFileWriteAt && strings.HasSuffix(op.Path, ".journal") {
			return syscall.ENOSPC
		}
		return nil
	}))
}

// PowerLoss cuts the power of a node's machine. A random share of its unsynced data is lost, and in a simulation its
// peers get no TCP reset. Without a simulation or Options.Disks it can only kill the node, and logs that.
func (c *Cluster) PowerLoss(i int) {
	c.tb.Helper()
	c.faults.addCall("PowerLoss(%d)", i)
	if c.Running(i) != nil && c.nodes[i].disk != nil {
		r := rand.New(rand.NewPCG(c.environment.randomSeed(), uint64(i)))
		c.losePower(r.IntN(101), r, i)
		return
	}
	if c.memoryFS(i) == nil {
		c.tb.Logf("PowerLoss only kills node %d: losing unsynced data needs Options.Disks or Simulate", i)
	}
	c.crash(i, powerLost)
}

// Sim returns the simulation that the cluster runs in, or nil.
func (c *Cluster) Sim() *Sim {
	s, _ := c.environment.(*Sim)
	return s
}

// cancelledContext returns a cancelled context. A node that closes with it does not wait for open requests.
func cancelledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
