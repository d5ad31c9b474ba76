package testcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/api"
	"ringbin/api/chaos"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/testcluster/client"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Timeouts after which a test fails.
const (
	startWait    = 60 * time.Second
	convergeWait = 60 * time.Second
	closeWait    = 30 * time.Second
)

// rebalanceDelay is shorter than a node's default, because most tests change one member at a time.
const rebalanceDelay = 100 * time.Millisecond

// Options are the settings of a cluster. The zero value is a plain cluster.
type Options struct {
	// Log, when set, receives the nodes' logs. Otherwise the logs go to the file named by the
	// environment variable RINGBIN_TEST_LOG. Without that variable they are dropped.
	Log io.Writer
	// Configure, when not nil, changes a node's configuration before it opens.
	Configure func(i int, c *node.Config)
	// Joining is the number of extra nodes that join the cluster once its initial nodes have formed it.
	Joining int
	// Later is the number of extra nodes that are configured but not started. The test starts each with [Cluster.Join].
	Later int
	// Disks gives each node a disk in memory that can fail; see [Cluster.Disk]. In a simulation it takes the place of the
	// simulated disk, so the disk faults of [Sim] have no effect.
	Disks bool
	// Drives, when not nil, returns the sizes in bytes of the simulated drives of node i; see [Cluster.PullDrive].
	// Outside a simulation it implies Disks. Nodes that [Cluster.Grow] or [Cluster.JoinThrough] adds have no drives.
	Drives func(i int) []int64
	// Journal makes clients record acknowledged operations in an fsynced file outside the cluster.
	// The audits at the end of the test read that file, and search the nodes' logs for secrets. A workload creates
	// the file even without this option.
	Journal bool
	// Secret, when not nil, is the cluster secret. A restored cluster needs that of the original.
	Secret []byte
}

// Cluster is a cluster of N nodes in this process.
type Cluster struct {
	tb          testing.TB
	opts        Options
	dir         string
	secret      []byte
	environment environment
	log         io.Writer
	logPath     string // the nodes' log file, in which checkNoSecretLeaks looks for secrets; "" for none
	clients     *client.Factory
	faults      *faultLog
	chaosSeed   uint64 // of the latest run with faults

	relay         *chaos.Relay                // between the clients and all nodes
	breakingRelay atomic.Pointer[chaos.Relay] // before that, for the clients of Chaos.RetriedWrites

	// raftMultiplier also applies to nodes that are added later, because a node with shorter timeouts than its
	// leader would miss heartbeats.
	raftMultiplier int

	mu    sync.Mutex // protects nodes
	nodes []*member

	copying atomic.Int64 // nanoseconds spent on copying disks for simulated power losses
	faulted atomic.Bool  // there may have been a fault since the last restart of all nodes
}

// member is one node: its configuration, and the running node, which is nil while it is down.
type member struct {
	cfg    node.Config
	node   *node.Node
	id     storage.NodeID // set when the node is first opened
	gone   bool           // removed from the cluster, or not in it yet; Restart skips it
	disk   *simdisk.Disk  // nil: the machine's own disk
	mounts *simdisk.Mounts
	second *SecondProcess // nil unless one is running on the node's machine

	ahead atomic.Int64 // how far the node's clock is ahead, in nanoseconds
}

// Start forms a cluster of n nodes, and then lets opts.Joining more nodes join it. It returns once
// all of them are ready. When the test ends, [Cluster.Check] checks the cluster's invariants.
func Start(tb testing.TB, n int, opts Options) *Cluster {
	tb.Helper()
	if n < 1 || opts.Joining < 0 || opts.Later < 0 {
		tb.Fatalf("Start needs at least 1 node and no negative counts, and got %d nodes, %d joining and %d later", n, opts.Joining, opts.Later)
	}
	opts.Disks = opts.Disks || opts.Drives != nil && SimOf(tb) == nil
	c := &Cluster{tb: tb, opts: opts, dir: tb.TempDir(), secret: opts.Secret, log: opts.Log, faults: newFaultLog(tb)}
	c.raftMultiplier = testenv.RaftMultiplierFor(n + opts.Joining + opts.Later)
	tb.Cleanup(c.explainFailure) // runs after all checks
	if c.secret == nil {
		c.secret = []byte(cluster.NewSecret())
	}
	c.clients = client.New(tb, c, c.secret)
	c.environment = newEnvironment(tb, c.dir)
	c.relay = chaos.NewRelay(c.environment.randomSeed(), nil)
	c.faulted.Store(opts.Disks || c.Sim() != nil) // simulated disks exist for their faults
	if c.log == nil {
		c.log = logFile(tb)
	}
	tb.Cleanup(func() {
		c.closeAll()
		c.environment.finish(tb.Failed())
	})
	tb.Cleanup(func() { // runs first; the cleanup above still runs if a check calls Fatal
		if !tb.Failed() {
			c.Check()
		}
	})
	var join []string
	if opts.Journal {
		c.clients.Journal.CreateFile(tb)
		c.copyLogsToFile()
	}
	for i := range n + opts.Joining + opts.Later {
		c.nodes = append(c.nodes, c.newMember(i, n))
		c.nodes[i].gone = i >= n+opts.Joining
		c.addDrives(i)
		if i < n {
			join = append(join, joinAddr(&c.nodes[i].cfg))
		}
	}
	for i := range c.nodes {
		if n > 1 || i >= n {
			c.nodes[i].cfg.Join = join
		}
	}
	c.openAll(0, n)
	c.WaitReady()
	c.openAll(n, n+opts.Joining)
	c.WaitReady()
	for i := range n + opts.Joining {
		wait.Until(tb, startWait, "drives in service", func() string { return c.describeUnsettledDrive(i) })
	}
	return c
}

// copyLogsToFile makes the nodes also write their logs to a file outside the cluster.
func (c *Cluster) copyLogsToFile() {
	c.tb.Helper()
	c.logPath = filepath.Join(c.tb.TempDir(), "nodes.log")
	f, err := os.OpenFile(c.logPath, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		c.tb.Fatal(err)
	}
	c.tb.Cleanup(func() { _ = f.Close() })
	c.log = io.MultiWriter(c.log, f)
}

func logFile(tb testing.TB) io.Writer {
	tb.Helper()
	path := os.Getenv("RINGBIN_TEST_LOG")
	if path == "" {
		return io.Discard
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = f.Close() })
	return f
}

// newMember creates the configuration and, if needed, the simulated disk for node i. It does not start the node.
func (c *Cluster) newMember(i, founders int) *member {
	m := &member{cfg: c.nodeConfig(i, founders), mounts: c.newMounts(i)}
	machineClock := m.cfg.Clock
	if machineClock == nil {
		machineClock = time.Now
	}
	m.cfg.Clock = func() time.Time { return machineClock().Add(time.Duration(m.ahead.Load())) }
	if c.opts.Disks {
		m.disk = c.newDisk(i, m.cfg.DataDir)
		m.cfg.FreeFloorBytes = simdisk.FloorBytes
	}
	return m
}

// nodeConfig returns the configuration of node i, with ports that are free now. The node keeps these
// ports across restarts.
func (c *Cluster) nodeConfig(i, founders int) node.Config {
	name := fmt.Sprintf("n%d", i)
	cfg := node.Config{
		Name: name, Secret: c.secret, FreeFloorBytes: -1, CacheBytes: 8 << 20,
		Logger:  slog.New(slog.NewTextHandler(c.log, &slog.HandlerOptions{Level: slog.LevelDebug})).With("at", name),
		Version: "test",

		RebalanceDelay: rebalanceDelay,
	}
	if c.raftMultiplier > 1 {
		cfg.RaftMultiplier = c.raftMultiplier
	}
	c.environment.configure(i, &cfg)
	if i < founders && founders > 1 {
		cfg.BootstrapExpect = founders
	}
	if c.opts.Configure != nil {
		c.opts.Configure(i, &cfg)
	}
	c.keepOffRealDataDir(&cfg)
	return cfg
}

func (c *Cluster) openAll(from, to int) {
	c.tb.Helper()
	for i := from; i < to; i++ {
		c.open(i)
	}
}

func (c *Cluster) open(i int) {
	c.tb.Helper()
	if err := c.tryOpen(i); err != nil {
		c.tb.Fatal(err)
	}
}

// prepareMachine prepares the machine of node i for a start, and returns the configuration with its network and file
// system.
func (c *Cluster) prepareMachine(i int) node.Config {
	c.environment.beforeOpen(i, &c.nodes[i].cfg)
	cfg := c.nodes[i].cfg
	if disk := c.nodes[i].disk; disk != nil {
		cfg.FS = disk.FS()
		if sim := c.Sim(); sim != nil {
			cfg.FS = sim.machine(i).wrap(cfg.FS)
		}
	}
	if cfg.FS != nil {
		cfg.Raft.JournalBytes = cmp.Or(cfg.Raft.JournalBytes, memoryJournalBytes)
	}
	cfg.FS = c.fsWithDrives(i, cfg.FS)
	return cfg
}

// memoryJournalBytes is the size of the Raft log's journal on a disk in memory, which copies the whole file at each sync.
// It also makes checkpoints frequent.
const memoryJournalBytes = 64 << 10

// newHandlers returns production's handlers behind the relays. The journal sees the requests of the test's own clients.
func (c *Cluster) newHandlers(s *node.Service) node.Handlers {
	h := api.New(s)
	h.Public = c.behindRelays(s.Closing(), c.clients.Journal.WatchOtherClients(h.Public))
	h.Admin = c.clients.Journal.WatchOtherClients(h.Admin)
	return h
}

func (c *Cluster) tryOpen(i int) error {
	n, err := node.Open(context.Background(), c.prepareMachine(i), c.newHandlers)
	if err != nil {
		return fmt.Errorf("node %d: %w", i, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[i].node, c.nodes[i].id = n, n.ID()
	return nil
}

// Len returns the number of nodes, including those that are down.
func (c *Cluster) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.nodes)
}

// Node returns a running node. The test fails when the node is down.
func (c *Cluster) Node(i int) *node.Node {
	c.tb.Helper()
	n := c.Running(i)
	if n == nil {
		c.tb.Fatalf("node %d is down: call Restart first", i)
	}
	return n
}

// Running returns a node, or nil while it is down.
func (c *Cluster) Running(i int) *node.Node {
	c.tb.Helper()
	c.requireNodes(i)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[i].node
}

// Kill stops a node without a clean shutdown: the node neither finishes open requests nor hands
// over its leadership.
func (c *Cluster) Kill(i int) {
	c.tb.Helper()
	c.requireNodes(i)
	c.faults.addCall("Kill(%d)", i)
	c.crash(i, killed)
}

// crash takes a node down without a clean shutdown.
func (c *Cluster) crash(i int, how stopMode) {
	c.tb.Helper()
	if c.Running(i) == nil {
		return
	}
	c.crashProcessOrMachine(i, how)
	c.stop(cancelledContext(), i)
}

// Stop stops a node as SIGTERM does. The node has 30 seconds to close.
func (c *Cluster) Stop(i int) {
	c.tb.Helper()
	c.requireNodes(i)
	c.faults.addCall("Stop(%d)", i)
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(closeWait))
	defer cancel()
	c.stop(ctx, i)
}

func (c *Cluster) stop(ctx context.Context, i int) {
	c.tb.Helper()
	c.mu.Lock()
	n, gone := c.nodes[i].node, c.nodes[i].gone
	c.nodes[i].node = nil
	c.mu.Unlock()
	if n == nil {
		return
	}
	c.faulted.Store(true)
	if disk := c.nodes[i].disk; disk != nil && disk.Stalled() {
		c.unblockStalledDisk(i)
	}
	if sim := c.Sim(); sim != nil {
		sim.machine(i).stall.Store(false) // a node cannot close during a sync
	}
	defer c.nodes[i].mounts.EndProcess()
	if c.Sim() != nil && ctx.Err() == nil && !gone {
		select {
		case err := <-n.Failed(): // a node must survive every fault of a simulation
			c.tb.Errorf("node %d could not go on: %v", i, err)
		default:
		}
	}
	err := n.Close(ctx)
	if errors.Is(err, node.ErrBackupBehind) { // the node has closed, and a test may have broken the backup on purpose
		c.tb.Logf("closing node %d: %v", i, err)
	} else if err != nil && (c.Sim() == nil || ctx.Err() == nil) { // may fail after a simulated crash
		c.tb.Errorf("closing node %d: %v", i, err)
	}
}

// Disk returns a node's disk. Without Options.Disks it returns nil, whose methods fail the test.
func (c *Cluster) Disk(i int) *Disk {
	c.tb.Helper()
	c.requireNodes(i)
	if c.nodes[i].disk == nil {
		return simdisk.Missing(c.tb)
	}
	return c.nodes[i].disk
}

// Config returns the configuration that a node is started with.
func (c *Cluster) Config(i int) node.Config {
	c.tb.Helper()
	c.requireNodes(i)
	return c.nodes[i].cfg
}

// SetClock sets how far a node's clock is ahead of the machine's.
func (c *Cluster) SetClock(i int, ahead time.Duration) {
	c.tb.Helper()
	c.requireNodes(i)
	c.faults.addCall("SetClock(%d, %v)", i, ahead)
	c.nodes[i].ahead.Store(int64(ahead))
}

// latestClock returns the time on the clock that is furthest ahead.
func (c *Cluster) latestClock() time.Time {
	ahead := int64(0)
	for _, m := range c.nodes {
		ahead = max(ahead, m.ahead.Load())
	}
	return time.Now().Add(time.Duration(ahead))
}

// LosePower cuts the power of the given nodes at the same moment. The given percentage of a node's
// unsynced data reaches its disk and drives, and the rest is lost. If rng is nil, the test's seed chooses that data. The
// cluster needs Options.Disks or a simulation. A bbolt Raft log loses nothing, because it is not on a simulated disk.
func (c *Cluster) LosePower(percent int, rng *rand.Rand, nodes ...int) {
	c.tb.Helper()
	for _, i := range nodes {
		c.requireMemoryDisk(i, "LosePower")
	}
	if len(nodes) == 0 {
		c.tb.Logf("LosePower has no effect without the index of a node")
	}
	if rng == nil {
		rng = rand.New(rand.NewPCG(c.environment.randomSeed(), 0))
	}
	c.faults.addCall("LosePower(%d%%, %v)", percent, nodes)
	c.losePower(percent, rng, nodes...)
}

func (c *Cluster) losePower(percent int, rng *rand.Rand, nodes ...int) {
	c.tb.Helper()
	seeds := make(map[int]uint64, len(nodes))
	for _, i := range nodes {
		seeds[i] = rng.Uint64()
		if c.nodes[i].disk != nil {
			c.environment.crashNode(i, powerLost) // before the disks are copied: a node must not acknowledge writes that its disk loses
		}
	}
	began := time.Now()
	runConcurrently(nodes, func(i int) {
		m, r := c.nodes[i], rand.New(rand.NewPCG(seeds[i], 0))
		m.mounts.LosePower(percent, r, func() {
			if m.disk != nil {
				m.disk.LosePower(percent, r)
			} else {
				c.Sim().crashMachine(i, powerLost, percent)
			}
		})
	})
	c.copying.Add(int64(time.Since(began)))
	runConcurrently(nodes, func(i int) { c.stop(cancelledContext(), i) })
}

// runConcurrently calls do for several nodes at the same time and waits for all calls.
func runConcurrently(nodes []int, do func(i int)) {
	var all sync.WaitGroup
	for _, i := range nodes {
		all.Go(func() { do(i) })
	}
	all.Wait()
}

// WipeBlobs kills a node and deletes the blobs in its data directory. Its drives keep their files.
func (c *Cluster) WipeBlobs(i int) {
	c.tb.Helper()
	c.requireNodes(i)
	c.faults.addCall("WipeBlobs(%d)", i)
	defer c.faults.muteCalls()()
	c.Kill(i)

	// A single node refuses to start without the folder.
	fs, dir := c.dataFS(i), filepath.Join(c.DataDir(i), "blobs")
	if err := fs.RemoveAll(dir); err != nil {
		c.tb.Fatal(err)
	}
	if err := durable.MkdirAll(fs, dir); err != nil {
		c.tb.Fatal(err)
	}
}

// Restart starts a node that is down, with its data. It does nothing when the
// node runs or was removed.
func (c *Cluster) Restart(i int) {
	c.tb.Helper()
	c.requireNodes(i)
	c.faults.addCall("Restart(%d)", i)
	if c.Running(i) == nil && !c.isGone(i) {
		c.open(i)
	}
}

// restartAll starts all nodes that are down at the same time, as machines do when
// the power comes back.
func (c *Cluster) restartAll() {
	c.tb.Helper()
	var g errgroup.Group
	for i := range c.nodes {
		if c.Running(i) == nil && !c.isGone(i) {
			g.Go(func() error { return c.tryOpen(i) })
		}
	}
	if err := g.Wait(); err != nil {
		c.tb.Fatal(err)
	}
}

// Remove removes node i, which is down, from the cluster, even if coded content needs its shards. It sends the request
// to node number `through`. Restart does not start node i again.
func (c *Cluster) Remove(i, through int) {
	c.tb.Helper()
	c.requireNodes(i)
	c.requireRunning(through)
	c.faults.addCall("Remove(%d, %d)", i, through)
	c.mu.Lock()
	id := c.nodes[i].id
	c.nodes[i].gone = true
	c.mu.Unlock()
	a, err := c.Operator(through).Do(http.MethodDelete, "/api/admin/cluster/nodes/"+string(id)+"?force=true", nil, nil)
	if err != nil || a.Status != http.StatusOK {
		c.tb.Fatalf("removing node %d: %v %d %s", i, err, a.Status, a.Body)
	}
}

func (c *Cluster) isGone(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[i].gone
}

// WaitReady returns once every running node serves requests.
func (c *Cluster) WaitReady() {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(startWait))
	defer cancel()
	for i := range c.nodes {
		for n := c.Running(i); n != nil; n = c.Running(i) {
			err := n.WaitReady(ctx)
			if err == nil {
				break
			}
			if !errors.Is(err, node.ErrReopen) {
				c.tb.Fatalf("node %d is not ready, for which it must reach a majority of the nodes: %v", i, err)
			}
			c.Stop(i) // as ringbin serve does
			c.Restart(i)
		}
	}
}

// WaitConverged waits until three conditions hold. All running nodes have the same state at the same Raft log index.
// The hash ring contains exactly the current members. Each node stores all content that the ring assigns to it.
// A node with drives must also use each one that works, and have exactly the files there that its index lists.
func (c *Cluster) WaitConverged() {
	c.tb.Helper()
	wait.Until(c.tb, convergeWait, "convergence", c.unconvergedReason)
}

// unconvergedReason returns the reason why the cluster has not converged yet, or "".
func (c *Cluster) unconvergedReason() string {
	var index uint64
	var hash [32]byte
	first := true
	for i := range c.nodes {
		n := c.Running(i)
		if n == nil {
			continue
		}
		at, h, err := n.StateHash()
		switch {
		case err != nil:
			return fmt.Sprintf("node %d: %v", i, err)
		case !n.Settled():
			return fmt.Sprintf("node %d is not settled: %+v", i, n.Replication())
		case !n.Placed():
			return fmt.Sprintf("node %d is not placed", i)
		}
		if why := c.describeUnsettledDrive(i); why != "" {
			return why
		}
		if first {
			index, hash, first = at, h, false
			continue
		}
		if at != index {
			return fmt.Sprintf("node %d has applied %d, another %d", i, at, index)
		}
		if h != hash {
			c.tb.Fatalf("I10: node %d has another state hash at index %d", i, at)
		}
	}
	return ""
}

// Addr returns the address of a node's public API.
func (c *Cluster) Addr(i int) string {
	c.tb.Helper()
	c.requireNodes(i)
	return c.nodes[i].cfg.HTTP
}

// ID returns a node's id.
func (c *Cluster) ID(i int) storage.NodeID {
	c.tb.Helper()
	return c.Node(i).ID()
}

func (c *Cluster) closeAll() {
	defer c.faults.muteCalls()()
	for i := range c.nodes {
		c.Stop(i)
	}
}
