// Package node runs one member of the cluster.
//
// [Open] starts a node; the program and the tests both call it. [Service] has the
// operations that the HTTP APIs call. Authentication, scopes, prices, quotas,
// expiry, limits and ids are decided here or in the replicated metadata, never in the
// package of an API.
//
// Package node connects the packages below it. Consensus (cluster) replicates the
// commands of the metadata (storage/meta) without interpreting them. Replication
// (storage/replica) copies content between nodes by RPC (cluster/peer), to the nodes
// that the replicated ring names.
//
// A node's own parts are below node/internal. Each imports only those before it:
//
//   - faults: the errors after which the node must stop
//   - localview: what the node knows about the cluster without asking
//   - addresses: where the node and its peers are reached
//   - consensus: the read barrier, the relay to the leader, and the cluster's clock
//   - floor: the lowest cluster level at which the node works
//   - keyring: the cluster secret, and the keys derived from it
//   - membership: founding, joining, and the node's own record
//   - backupschedule: scheduled backups
//   - monitor: status, health and readiness
//   - drivemanager: attaching and testing the node's drives
//   - membermanager: how the leader admits, promotes, replaces and removes members
//   - leader: the loops that work only on the leader
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"ringbin/cluster"
	"ringbin/cluster/drain"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/httpserver"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/backupschedule"
	"ringbin/node/internal/coder"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/drivemanager"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/floor"
	"ringbin/node/internal/keyring"
	"ringbin/node/internal/leader"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/membermanager"
	"ringbin/node/internal/membership"
	"ringbin/node/internal/monitor"
	"ringbin/node/internal/propose"
	"ringbin/node/internal/stores"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/counters"
	"ringbin/node/service/operations"
	"ringbin/node/service/spool"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/pebbledb"
	"ringbin/storage/replica"
	"ringbin/storage/table"
	"ringbin/storage/watch"
	"ringbin/storage/workers"
)

// Node is one running member of a cluster. It opens, connects and closes the parts that do the work.
// No part refers back to the Node, except [Service] and the RPC server.
type Node struct {
	view *localview.View

	cfg    Config
	logger *slog.Logger
	memory memoryPlan
	fs     vfs.FS

	trust     *cluster.Trust
	identity  *cluster.Identity
	listeners httpserver.Listeners

	dir       *datadir.Dir
	fsm       *meta.FSM
	ballast   *disk.Ballast
	diskFS    vfs.FS // like fs, but takes space from the ballast when the volume is full
	slow      disk.Slow
	logWrites disk.Writes // to the Raft log
	store     *blob.Store
	owner     *replica.Owner
	replicas  *replica.Replicator

	driveChanges watch.List // notified when the state of a drive may have changed

	// replicasNow holds the same pointer as the field `replicas`, for atomic access. Database
	// callbacks use it, because they may run before that field is set.
	replicasNow atomic.Pointer[replica.Replicator]
	peers       *peer.Client
	mux         *cluster.Mux
	server      *peer.Server

	raftLog *cluster.Log // nil after openRaft has passed it to Raft

	// The parts of the node. Each depends only on those above it, except where buildConsensus says otherwise.
	faults      *faults.Recorder
	addresses   *addresses.Book
	relay       *consensus.Relay
	reads       *consensus.ReadBarrier
	withdrawals *consensus.Withdrawals
	clock       *consensus.Clock
	proposer    *propose.Proposer
	state       *state.State // gives the services access to the replicated metadata
	floor       *floor.Gate
	logCheck    *consensus.LogCheck
	keys        *keyring.Keyring
	membership  *membership.Member
	backups     *backupschedule.Scheduler
	coder       *coder.Coder
	reporter    *monitor.Reporter
	digest      *accounts.DigestSender
	monitor     *monitor.Monitor
	drives      *drivemanager.Manager
	manager     *membermanager.Manager
	leader      *leader.Loops

	registry *prometheus.Registry
	service  *Service
	certs    *httpserver.Certificate // nil without TLS on the public port
	public   *drain.Server
	admin    *drain.Server

	ctx          context.Context // the lifetime of the node's own goroutines
	stop         context.CancelCauseFunc
	closing      context.Context // ends when Close begins
	beginClosing context.CancelFunc
	wg           workers.Group
	closeOnce    sync.Once
	closeErr     error
}

// Open starts a node. It returns once the node listens and has opened its
// databases. A node that is not a member yet joins in the background, and
// [Node.WaitReady] waits for that. Package api makes the handlers.
//
// Each error is one line, for example that the data directory or a port is in use,
// or that the secret or an address is invalid.
func Open(ctx context.Context, cfg Config, handlers func(*Service) Handlers) (*Node, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	n := &Node{
		view:     &localview.View{Logger: cfg.Logger, Opened: time.Now()},
		cfg:      cfg,
		logger:   cfg.Logger,
		memory:   planMemory(cfg),
		fs:       datadir.SparingDrives(cfg.FS),
		registry: prometheus.NewRegistry(),
		faults:   faults.New(cfg.Logger, cfg.OnFatal),
	}
	n.ctx, n.stop = context.WithCancelCause(context.WithoutCancel(ctx))
	n.closing, n.beginClosing = context.WithCancel(n.ctx)
	if err := n.open(ctx, handlers); err != nil {
		err = n.faults.Announce(datadir.ExplainAccessError(cfg.DataDir, err))
		closing, cancel := context.WithCancel(context.Background())
		cancel()                                       // nothing to drain
		return nil, errors.Join(err, n.Close(closing)) // closing without draining, whatever ctx is
	}
	return n, nil
}

// open starts the parts from the bottom up: disk, trust, ports, consensus, HTTP.
func (n *Node) open(ctx context.Context, handlers func(*Service) Handlers) error {
	if datadir.IsNew(n.fs, n.cfg.DataDir) && len(n.cfg.Join) == 0 { // before anything is written to what may be a mount point
		if err := membership.CheckMayFoundCluster(n.cfg.forMembership()); err != nil {
			return err
		}
	}
	if err := n.refuseOlderNodes(ctx); err != nil {
		return err
	}
	var err error
	if n.dir, err = datadir.Open(n.fs, n.cfg.DataDir); err != nil {
		return err
	}
	n.view.Dir = n.dir
	if err := membership.ClearRemovalMark(n.dir); err != nil {
		return err
	}
	createdSecret, err := n.openTrust()
	if err == nil {
		err = n.openCertificate()
	}
	if err != nil {
		return err
	}
	geoIP, err := counters.OpenGeoIP(n.cfg.GeoIPFile)
	if err != nil {
		return err
	}
	if err := n.listen(ctx); err != nil {
		return err
	}
	// Probe the other nodes concurrently with opening the databases. Either step can take up to a second: the
	// probe if nodes are down, and the opening if this node has much data.
	probing, cancel := context.WithCancel(ctx)
	defer cancel()
	probed := make(chan struct{})
	n.wg.Go(func() {
		defer close(probed)
		n.addresses.ProbeAtStart(probing)
	})
	if err := n.openDisks(probed); err != nil { // a store outlives the call that opens it
		return err
	}
	n.buildConsensus()
	n.buildReplication()
	if err := n.openService(geoIP); err != nil {
		return err
	}
	n.buildBackgroundLoops()
	n.buildOperations()
	n.serveRPC()
	<-probed
	if err := n.addresses.MarkInConsensus(ctx); err != nil {
		return err
	}
	if err := n.openRaft(); err != nil {
		return err
	}
	if err := n.keepSecret(createdSecret); err != nil { // a restored node has no metadata until Raft has loaded its snapshot
		return err
	}
	n.registerMetrics()
	n.startBackgroundLoops()
	n.warnOfFilePermissions() // last, so that a node that can't start prints one line
	if limit := n.cfg.MemoryBytes; limit > 0 {
		n.logger.Info("caches and buffers are sized for the memory limit", "limit_bytes", limit, "source", cmp.Or(n.cfg.MemorySource, "configuration"))
	}
	if full := n.Full(); full != "" {
		n.logger.Warn("the disk has no free space for content", "why", full)
	}
	n.serveHTTP(handlers(n.service))
	return nil
}

func (n *Node) openTrust() (createdSecret []byte, err error) {
	if n.trust, createdSecret, err = n.loadTrust(); err != nil {
		return nil, err
	}
	n.identity, err = n.trust.IssueIdentity(n.view.SelfID())
	return createdSecret, err
}

// openDisks opens the databases. The channel `probed` is closed when the search for a running original has ended.
func (n *Node) openDisks(probed <-chan struct{}) error {
	var err error
	if n.ballast, err = disk.OpenBallast(n.fs, n.dir.Path(datadir.Ballast), n.cfg.BallastBytes, n.logger); err != nil {
		return err
	}
	n.diskFS = n.ballast.WrapFS()
	fs := n.diskFS
	var all errgroup.Group
	begin := func(open func() error) { // a disk that fails one database may hang another
		all.Go(func() error { return n.faults.Announce(open()) })
	}
	begin(func() error {
		if len(n.cfg.Drives) > 0 { // a copy of a running node's data directory must not take its drives
			<-probed
			if err := n.addresses.CheckNotACopy(); err != nil {
				return err
			}
		}
		var err error
		n.store, err = n.openStore(fs)
		return err
	})
	var metaErr error
	begin(func() error {
		metaErr = n.openMetadata(fs)
		return metaErr
	})
	begin(func() error { return n.ballast.RetryWhileFull(n.openRaftLog) }) // bbolt writes when it opens, and bypasses fs
	err = all.Wait()
	if storage.CodeOf(metaErr) == errcode.NewerLevel { // the other files of a newer version may only seem damaged
		return metaErr
	}
	if err != nil {
		return err
	}
	n.ballast.AttachStore(n.store.SetFull)
	return nil
}

func (n *Node) openRaftLog() error {
	var err error
	n.raftLog, err = cluster.OpenLog(cluster.LogOptions{
		FS: n.diskFS, Dir: n.dir.Path(datadir.Raft), Kind: n.cfg.RaftLog, MemTableBytes: n.memory.memTable, Logger: n.logger, CheckCommand: table.VerifyChecksum,
		OnFatal: func(err error) { n.faults.RecordFatal("the Raft log failed", stores.ExplainLogDamage(n.dir, err)) }, OnWrite: n.logWrites.Add,
		IsMember: n.dir.Identity().Cluster != "",
	})
	if err != nil {
		return stores.ExplainLogDamage(n.dir, err)
	}
	n.raftLog.RetryWhenDiskFull(n.ballast)
	return nil
}

func (n *Node) openMetadata(fs vfs.FS) error {
	var err error
	n.fsm, err = meta.Open(n.dir.Path(datadir.Meta), meta.Options{
		FS: fs, OnDiskSlow: n.slow.Add, Logger: n.logger, Level: n.cfg.Level, CacheBytes: n.memory.metaCache, MemTableBytes: n.memory.memTable,
		OnHalt: func(err error) {
			n.faults.RecordFatal("the metadata database failed", n.dir.ExplainDamage(err))
		},
		OnCommitted: func(cids []storage.CID) {
			if r := n.replicasNow.Load(); r != nil {
				r.OnCommit(cids)
			}
		},
		OnCondemned: func(cids []storage.CID) {
			if r := n.replicasNow.Load(); r != nil {
				r.OnCondemn(cids)
			}
		},
	})
	if err != nil {
		return n.dir.ExplainDamage(err)
	}
	n.view.FSM = n.fsm
	return nil
}

// buildConsensus creates the parts through which this node reads and changes the replicated metadata.
func (n *Node) buildConsensus() {
	n.relay = consensus.NewRelay(n.view, n.peers, n.cfg.RaftMultiplier)
	n.reads = consensus.NewReadBarrier(n.view, n.peers, n.relay, &n.wg)
	n.clock = consensus.NewClock(n.view, n.peers, n.reads, n.cfg.Clock, n.cfg.Monotonic)
	n.proposer = propose.New(propose.Options{
		Self:     n.view.SelfID(),
		FSM:      n.fsm,
		Running:  n.clock.MonotonicMillis,
		Stamp:    n.clock.EntryTimestamps,
		CutOff:   n.relay.IsLeaderUnreachable,
		LogFails: n.view.IsLogFailing,
		Behind:   func(level meta.Level) []string { return n.monitor.MembersBelowLevel(level) }, // the monitor is built later
		Logger:   n.logger,
		Raft: func() (propose.Log, bool) {
			r, ok := n.view.Raft()
			return r, ok
		},
		Send: n.relay.Propose,
	})

	n.withdrawals = consensus.NewWithdrawals(n.ctx, n.proposer, n.reads, n.cfg.RaftMultiplier, &n.wg)
	n.state = state.New(state.Options{
		Applied:          n.fsm,
		Log:              n.withdrawals,
		CatchUp:          n.reads.CatchUp,
		Within:           n.reads.WaitFreshWithin,
		AwaitWithdrawals: n.withdrawals.Await,
		Leaderless:       n.reads.IsLeaderless,
		Now:              n.clock.NowForExpiry,
		Running:          n.clock.MonotonicMillis,
	})

	n.state.Log = &content.QuotaLog{Log: n.state.Log, Applied: n.fsm, Uses: n.clusterBlobUses}
	n.floor = floor.New(floor.Options{
		View:       n.view,
		Peers:      n.peers,
		State:      n.state,
		CatchUp:    n.reads.CatchUp,
		Leaderless: n.reads.IsLeaderless,
		OwnStatus:  func() peer.Status { return n.reporter.Status() }, // the reporter is built later
	})
	n.logCheck = consensus.NewLogCheck(n.view, n.reads, n.state)
	n.logCheck.SetAwaitsInit(n.cfg.Init.isSet())
	n.keys = keyring.New(n.view, n.cfg.forKeyring(), n.trust, n.state)
}

// openService creates the Service that the HTTP APIs call.
func (n *Node) openService(geoIP *counters.Countries) error {
	var bodies *spool.Spool
	err := n.ballast.RetryWhileFull(func() (err error) { // Open creates a directory
		bodies, err = spool.Open(n.fs, n.dir.Path(datadir.Spool), n.store, n.memory.spool, n.logger)
		return err
	})
	if err != nil {
		return err
	}
	n.service = newService(n, geoIP, bodies)
	n.digest = accounts.NewDigestSender(n.service.Accounts, n.clock.EstimateTimes)
	return nil
}

// buildBackgroundLoops creates the parts that manage and watch the cluster in the background.
// [Node.startBackgroundLoops] runs them.
func (n *Node) buildBackgroundLoops() {
	n.membership = membership.New(membership.Options{
		View:      n.view,
		Config:    n.cfg.forMembership(),
		Addresses: n.addresses,
		Peers:     n.peers,
		State:     n.state,
		Reads:     n.reads,
		Replicas:  n.replicas,
		Keys:      n.keys,
		Faults:    n.faults,
	})

	n.backups = backupschedule.New(n.view, backupschedule.Config(n.cfg.Backup), n.state, ownSource{n.service, n.Full})
	n.coder = n.newCoder()
	n.reporter = monitor.NewReporter(monitor.ReporterOptions{
		View:            n.view,
		Version:         n.cfg.Version,
		Membership:      n.membership,
		Clock:           n.clock,
		Store:           n.store,
		Replicas:        n.replicas,
		Ballast:         n.ballast,
		Slow:            &n.slow,
		LogWrites:       &n.logWrites,
		Certs:           n.certs,
		RequestLogFails: n.service.Requests.Failing,
		CoderStatus:     n.coder.Status,
		Keys:            n.keys,
		CanMail:         n.service.Accounts.CanMail,
		MailFails:       n.service.Accounts.IsMailFailing,
	})

	n.monitor = monitor.New(monitor.Options{
		View:       n.view,
		Config:     n.cfg.forMonitor(),
		Reporter:   n.reporter,
		Addresses:  n.addresses,
		Membership: n.membership,
		Keys:       n.keys,
		Clock:      n.clock,
		Reads:      n.reads,
		LogCheck:   n.logCheck,
		Floor:      n.floor,
		Proposer:   n.proposer,
		Backups:    n.backups,
		Store:      n.store,
		LogWrites:  &n.logWrites,
		Faults:     n.faults,
	})

	n.drives = drivemanager.New(drivemanager.Options{
		View:       n.view,
		Store:      n.store,
		Replicas:   n.replicas,
		State:      n.state,
		Reads:      n.reads,
		Monitor:    n.monitor,
		Changes:    &n.driveChanges,
		CheckEvery: n.cfg.DriveCheckEvery,
	})

	n.manager = membermanager.New(membermanager.Options{
		View:     n.view,
		Version:  n.cfg.Version,
		Replace:  n.cfg.Replace,
		Peers:    n.peers,
		Store:    n.store,
		State:    n.state,
		Proposer: n.proposer,
		Reads:    n.reads,
		Reporter: n.reporter,
		Monitor:  n.monitor,
	})

	n.leader = leader.New(leader.Options{
		View:     n.view,
		Peers:    n.peers,
		State:    n.state,
		Reads:    n.reads,
		Clock:    n.clock,
		Reporter: n.reporter,
		Monitor:  n.monitor,
		Manager:  n.manager,
		Uploads:  n.service.Content.Retention(),

		RebalanceDelay: n.cfg.RebalanceDelay,
	})
}

// buildOperations completes the Service with the operator's operations, which use nearly all other parts.
func (n *Node) buildOperations() {
	n.service.Operations = operations.New(operations.Options{
		View:     n.view,
		Config:   n.cfg.forOperations(),
		State:    n.state,
		Reads:    n.reads,
		Clock:    n.clock,
		Peers:    n.peers,
		Trust:    n.trust,
		Keys:     n.keys,
		Store:    n.store,
		Replicas: n.replicas,
		Drives:   n.drives,
		Backups:  n.backups,
		Reporter: n.reporter,
		Monitor:  n.monitor,
		Manager:  n.manager,
		Accounts: n.service.Accounts,
		Content:  n.service.Content,
	})
}

// serveRPC starts serving the requests of other nodes. Every part that they call must exist.
func (n *Node) serveRPC() {
	n.mux = cluster.NewMux(n.listeners.RPC, n.identity, n.logger)
	n.server = peer.NewServer(rpcServer{n}, peer.ServerOptions{Logger: n.logger, PeerID: cluster.PeerID, OnPanic: n.handlePanic})
	n.wg.Go(func() {
		if err := n.server.Serve(n.mux.PeerListener()); err != nil && n.ctx.Err() == nil {
			n.faults.RecordFatal("the peer RPC server failed", err)
		}
	})
}

// openRaft starts Raft, which gets the log that openDisks opened.
func (n *Node) openRaft() error {
	log := n.raftLog
	n.raftLog = nil
	raft, err := cluster.OpenRaft(cluster.Options{
		ID: n.view.SelfID(), Log: log, FSM: n.fsm, FSMIndex: n.fsm.AppliedIndex(),
		Identity: n.identity, Listener: n.mux.RaftListener(), Dial: n.cfg.Network, Resolve: n.addresses.Resolve, OnDial: n.addresses.RecordDial,
		Multiplier: n.cfg.RaftMultiplier, Tuning: n.cfg.Raft, Retention: n.monitor.LogRetention(), Logger: n.logger,
		IsRemoved: n.view.WasRemoved,
		OnRemoved: func() { n.membership.StopAfterRemoval(peer.Recovery{}) }, // by an entry of its own log, so the cluster has all earlier ones
		OnStuck:   func(err error) { n.faults.RecordFatal("Raft is stuck", raftStuckError(err)) },
	})
	if err != nil {
		return stores.ExplainLogDamage(n.dir, err)
	}
	n.view.SetRaft(raft)
	return nil
}

func raftStuckError(err error) error {
	return &storage.Error{
		Op: "node.openRaft", Kind: storage.KindInternal, Err: err,
		Text: "Raft cannot make progress on this node: restart the node, after freeing disk space if the disk is full",
	}
}

// handlePanic handles a panic that a server of this node has recovered. After a panic
// inside a database the node must stop: the database's locks may never be released.
func (n *Node) handlePanic(value any, stack []byte) {
	if pebbledb.PanickedInDatabase(stack) && n.closing.Err() == nil {
		n.faults.RecordFatal("a database panicked", fmt.Errorf("%v", value))
	}
}

// ErrLeft is sent on [Node.Failed] when the node has left the cluster on request. It is not a
// failure: the node has nothing more to do.
var ErrLeft = membership.ErrLeft

// ErrRemoved means that other members have removed this node from the cluster. The error on [Node.Failed] wraps it.
var ErrRemoved = membership.ErrRemoved

// Failed returns a channel that yields one error: the fault after which the node must stop
// (invariant I16), an error that wraps [ErrRemoved], or [ErrLeft]. If the error wraps [ErrReopen], the
// caller closes the node and opens it again with the same configuration.
func (n *Node) Failed() <-chan error { return n.faults.Failed() }

// ID returns the node's id.
func (n *Node) ID() storage.NodeID { return n.view.SelfID() }

// Service returns the operations that the HTTP APIs call.
func (n *Node) Service() *Service { return n.service }

// AdminToken returns the operator's token.
func (n *Node) AdminToken() string { return n.trust.AdminToken() }

// WaitReady returns once the node serves reads and writes: it is a member, has a
// ring, has applied all committed entries and receives new ones. It returns the
// fault when the node must stop, and KindUnavailable when ctx ends first.
func (n *Node) WaitReady(ctx context.Context) error {
	for {
		if cur, _ := n.fsm.Ring(); cur != nil && n.logCheck.HasPassed() && n.reads.CatchUp(ctx) == nil {
			n.monitor.CheckHealth(ctx)
			return nil
		}
		select {
		case <-ctx.Done():
			return storage.E("node.WaitReady", storage.KindUnavailable, ctx.Err())
		case err := <-n.faults.Failed():
			n.faults.SignalFailed(err) // [Node.Failed] still yields it, or a fault that came after it
			return err
		case <-time.After(propose.RetryPause):
		}
	}
}

// Close stops the node. Until ctx ends it waits for requests under way, completes the continuous
// backups, and hands over leadership. With a ctx that has ended it skips these steps, as if the
// process had been killed, but still closes the files. See also [ErrBackupBehind].
func (n *Node) Close(ctx context.Context) error {
	n.closeOnce.Do(func() { n.closeErr = n.close(ctx) })
	return n.closeErr
}

// close stops the node's components from the top down. The comment on each step explains its position in the order.
func (n *Node) close(ctx context.Context) error {
	// 1. Not ready: load balancers choose other nodes while requests drain.
	n.beginClosing()
	if n.monitor != nil {
		n.monitor.MarkClosing()
	}
	// 2. and 3. Finish the clients' work while the Raft log still accepts writes.
	httpErr, backupErr := n.finishServing(ctx)
	errs := []error{httpErr}
	// 4. Leadership is handed over before Raft stops, so that the others need not
	// wait for an election timeout.
	raft, haveRaft := n.view.Raft()
	if haveRaft && ctx.Err() == nil && raft.IsLeader() {
		if err := consensus.TransferLeadership(ctx, raft); err != nil {
			n.logger.Warn("leadership not handed over", "err", err)
		}
	}
	// 5. The node's own goroutines stop while everything that they call is still
	// open.
	n.stop(errClosed)
	if g := n.view.Gossip(); g != nil {
		errs = append(errs, g.Close())
	}
	// 6. Stop serving other nodes. Their RPCs in progress, such as confirming a stored blob or proposing
	// commands, get a short time to finish.
	if n.server != nil {
		draining, cancel := context.WithTimeout(ctx, peerDrain)
		_ = n.server.Shutdown(draining) // the close below cuts what did not finish in time
		cancel()
	}
	if n.store != nil {
		n.store.CloseDrives() // so that the steps below wait for no operation on a hanging drive
	}
	// 7. Close Raft, and only then the listener from which it accepts connections.
	if haveRaft {
		errs = append(errs, raft.Close())
	}
	if n.mux != nil {
		errs = append(errs, n.mux.Close())
	}
	errs = append(errs, shutdownHTTP(ctx, n.admin)) // metrics stay available until here
	n.wg.Wait()
	// 8. Wait for pending emails. Their links are stored already, and work even if the result is not recorded.
	if n.service != nil {
		n.service.Accounts.Close(ctx)
	}
	// 9. Databases last, when nothing writes any more.
	if n.replicas != nil {
		n.replicas.Close()
	}
	if n.peers != nil {
		n.peers.CloseIdle()
	}
	if n.raftLog != nil {
		errs = append(errs, n.raftLog.Close())
	}
	if n.fsm != nil {
		errs = append(errs, n.fsm.Close())
	}
	if n.store != nil {
		errs = append(errs, n.store.Close())
	}
	if n.service != nil {
		n.service.Requests.Close()
	}
	errs = append(errs, n.listeners.Close())
	// 10. Release the lock on the data directory. From here on another process may use the directory.
	if n.dir != nil {
		errs = append(errs, n.dir.Close())
	}
	return cmp.Or(errors.Join(errs...), backupErr)
}

// Timeouts for the steps of shutting down a node.
const (
	flushTimeout = time.Second
	peerDrain    = 5 * time.Second
)

var errClosed = errors.New("node is closing")

// HandOver transfers leadership to another voter if this node is the leader.
func (n *Node) HandOver(ctx context.Context) error {
	raft, ok := n.view.Raft()
	if !ok || !raft.IsLeader() {
		return nil
	}
	return consensus.TransferLeadership(ctx, raft)
}

// warnOfFilePermissions logs a warning for each private file that other users of this machine can read.
func (n *Node) warnOfFilePermissions() {
	if err := n.dir.RestrictPermissions(); err != nil {
		n.logger.Warn("other users may have access to the data directory", "err", err)
	}
	for _, s := range health.WorldReadableSecrets(n.cfg.secretFiles()...) {
		n.logger.Warn("every user of this machine can read a secret", "file", s.File, "run", s.Mend)
	}
}

// Full returns a message that explains why this node's disk has no room for content, and names
// the option that sets the limit. It returns "" if there is room.
func (n *Node) Full() string {
	if n.store.CheckFreeSpace() == nil {
		return ""
	}
	free, _, err := n.store.FreeBytes()
	if err != nil {
		return fmt.Sprintf("the free space is not known: takes no content: %v", err)
	}
	kept, option := n.store.FloorBytes(), "free-floor-bytes"
	if free >= kept {
		kept, option = n.ballast.FreeSpaceNeeded(kept), "ballast-bytes"
	}
	return fmt.Sprintf("%s free, %s are kept free: takes no content (--%s)", humanize.IBytes(uint64(free)), humanize.IBytes(uint64(kept)), option)
}
