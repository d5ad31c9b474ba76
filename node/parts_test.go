package node

import (
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/coder"
	"ringbin/node/datadir"
	"ringbin/node/httpserver"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/propose"
	"ringbin/node/service/state"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
	"ringbin/testcluster/wait"
)

// partsTimeout limits each wait in the tests of single parts.
const partsTimeout = time.Minute

// testParts are the parts of one node, built by their constructors and not by Open. Only Raft and the
// proposer run, so each test drives the part that it checks.
type testParts struct {
	*localView

	faults     *faults
	addresses  *addressBook
	relay      *relay
	reads      *readBarrier
	clock      *clusterClock
	proposer   *propose.Proposer
	state      *state.State
	logCheck   *logCheck
	membership *membership
	monitor    *monitor
	manager    *memberManager
	loop       *leaderLoop
	group      *cluster.Raft

	wallAhead, monotonicAhead atomic.Int64 // nanoseconds by which a test has advanced each clock
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func closeLater(t *testing.T, c io.Closer) {
	t.Helper()
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}

func parseTrust(t *testing.T, secrets ...string) *cluster.Trust {
	t.Helper()
	trust, err := cluster.ParseTrust([]byte(strings.Join(secrets, "\n")))
	mustSucceed(t, err)
	return trust
}

// newTestView returns the view of a new node with empty metadata.
func newTestView(t *testing.T) *localView {
	t.Helper()
	v := &localView{logger: slog.New(slog.DiscardHandler), opened: time.Now()}
	var err error
	v.dir, err = datadir.Open(vfs.Default, t.TempDir())
	mustSucceed(t, err)
	closeLater(t, v.dir)
	v.fsm, err = meta.Open(v.dir.Path(datadir.Meta), meta.Options{Logger: v.logger})
	mustSucceed(t, err)
	closeLater(t, v.fsm)
	return v
}

// newTestAddressBook returns an address book for ports on the loopback interface.
func newTestAddressBook(t *testing.T, v *localView) *addressBook {
	t.Helper()
	secret := cluster.NewSecret()
	o := addressBookOptions{
		localView: v, cfg: partsConfig.forAddresses(), trust: parseTrust(t, secret),
		listeners: &httpserver.Listeners{}, faults: newFaults(v.logger, nil),
	}
	var err error
	o.identity, err = o.trust.IssueIdentity(v.selfID())
	mustSucceed(t, err)
	closeLater(t, o.listeners)
	const anyPort = "127.0.0.1:0"
	mustSucceed(t, o.listeners.Open(t.Context(), o.cfg.Network, Addresses{HTTP: anyPort, RPC: anyPort, Gossip: anyPort}))
	return newAddressBook(t.Context(), o)
}

// newTestParts returns the parts of a node that is not a member yet.
func newTestParts(t *testing.T) *testParts {
	t.Helper()
	v := newTestView(t)
	ab := newTestAddressBook(t, v)
	p := &testParts{localView: v, addresses: ab, faults: ab.faults, relay: newRelay(v, ab.peers, 1)}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	p.reads = newReadBarrier(v, ab.peers, p.relay, &wg)
	p.clock = newClusterClock(v, ab.peers, p.reads,
		func() time.Time { return time.Now().Add(time.Duration(p.wallAhead.Load())) },
		func() time.Time { return time.Now().Add(time.Duration(p.monotonicAhead.Load())) })
	p.proposer = propose.New(propose.Options{
		Self: v.selfID(), FSM: v.fsm, Running: p.clock.monotonicMillis, Stamp: p.clock.entryTimestamps, Logger: v.logger,
		Raft: func() (propose.Log, bool) { return v.raft() },
	})
	p.state = state.New(state.Options{
		Applied: v.fsm, Log: p.proposer, CatchUp: p.reads.catchUp, Within: p.reads.waitFreshWithin, Leaderless: p.reads.isLeaderless,
		Now: p.clock.nowForExpiry, Running: p.clock.monotonicMillis,
	})
	p.logCheck = newLogCheck(v, p.reads, p.state)
	p.buildLoops(t)

	log, err := cluster.OpenLog(cluster.LogOptions{Dir: v.dir.Path(datadir.Raft), Logger: v.logger})
	mustSucceed(t, err)
	mux := cluster.NewMux(ab.listeners.RPC, ab.identity, v.logger)
	closeLater(t, mux)
	p.group, err = cluster.OpenRaft(cluster.Options{
		ID: v.selfID(), Log: log, FSM: v.fsm, Identity: ab.identity, Listener: mux.RaftListener(), Dial: ab.cfg.Network, Resolve: ab.resolve, Logger: v.logger,
	})
	mustSucceed(t, err)
	closeLater(t, p.group)
	v.setRaft(p.group)
	wg.Go(func() { p.proposer.Run(t.Context()) })
	return p
}

func (p *testParts) buildLoops(t *testing.T) {
	t.Helper()
	v, ab := p.localView, p.addresses
	store, err := blob.Open(v.dir.Path(datadir.Blobs), blob.Options{Logger: v.logger, FreeFloorBytes: -1})
	mustSucceed(t, err)
	closeLater(t, store)
	replicas := replica.New(replica.Options{
		Owner: replica.NewOwner(v.selfID(), store, nil), Peers: ab.peers, Placement: v.placement(), Logger: v.logger,
	})
	t.Cleanup(replicas.Close)
	keys := newKeyring(v, keyringConfig{SecretGiven: true}, ab.trust, p.state)
	p.membership = newMembership(membershipOptions{
		localView: v, cfg: partsConfig.forMembership(), addresses: ab, peers: ab.peers, state: p.state, reads: p.reads, replicas: replicas, keys: keys, faults: p.faults,
	})
	reporter := &statusReporter{
		localView: v, membership: p.membership, clock: p.clock, store: store, replicas: replicas,
		ballast: &disk.Ballast{}, slow: &disk.Slow{}, logWrites: &disk.Writes{}, requestLogFails: func() bool { return false },
		coderStatus: func() coder.Status { return coder.Status{} }, keys: keys,
		canSendDigests: func() bool { return false }, digestsFail: func() bool { return false },
	}
	p.monitor = newMonitor(monitorOptions{
		localView: v, cfg: partsConfig.forMonitor(), reporter: reporter, addresses: ab, membership: p.membership, keys: keys, clock: p.clock, reads: p.reads,
		logCheck: p.logCheck, proposer: p.proposer, backups: newScheduledBackups(v, backupConfig{}, nil, nil), store: store,
		logWrites: reporter.logWrites, faults: p.faults,
	})
	p.manager = newMemberManager(memberManagerOptions{
		localView: v, peers: ab.peers, state: p.state, proposer: p.proposer, reads: p.reads, reporter: reporter, monitor: p.monitor,
	})
	p.loop = newLeaderLoop(leaderLoopOptions{
		localView: v, peers: ab.peers, state: p.state, reads: p.reads, clock: p.clock, reporter: reporter, monitor: p.monitor, manager: p.manager, store: store,
	})
}

// elect makes the node the only voter of a new cluster, and waits until it leads.
func (p *testParts) elect(t *testing.T) {
	t.Helper()
	mustSucceed(t, p.membership.bootstrapOrJoin(t.Context(), p.group))
	p.markJoined()
	wait.For(t, partsTimeout, "leadership", p.group.IsLeader)
}

// newFoundedParts returns the parts of the only member of a cluster that has its first ring.
func newFoundedParts(t *testing.T) *testParts {
	t.Helper()
	p := newTestParts(t)
	p.elect(t)
	wait.For(t, partsTimeout, "the first ring", func() bool {
		p.membership.runTasksOnce(t.Context())
		p.loop.runTasksOnce(t.Context(), p.group)
		ring, _ := p.fsm.Ring()
		return ring != nil
	})
	return p
}

// fault returns the error that would stop the node, or nil.
func (p *testParts) fault() error {
	select {
	case err := <-p.faults.Failed():
		return err
	default:
		return nil
	}
}

var partsConfig = Config{Name: "first"}.withDefaults()
