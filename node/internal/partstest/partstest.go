// Package partstest builds the parts of one node, up to its monitor, for tests of the code that drives them.
package partstest

import (
	"sync/atomic"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/httpserver"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/backupschedule"
	"ringbin/node/internal/coder"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/floor"
	"ringbin/node/internal/keyring"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/membership"
	"ringbin/node/internal/monitor"
	"ringbin/node/internal/propose"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/replica"
	"ringbin/storage/workers"
)

// Parts are the parts of a node named "first". Only Raft and the proposer run, so each test drives what it checks.
type Parts struct {
	View       *localview.View
	Raft       *cluster.Raft
	Faults     *faults.Recorder
	Addresses  *addresses.Book
	Relay      *consensus.Relay
	Reads      *consensus.ReadBarrier
	Clock      *consensus.Clock
	Proposer   *propose.Proposer
	State      *state.State
	LogCheck   *consensus.LogCheck
	Floor      *floor.Gate
	Store      *blob.Store
	Membership *membership.Member
	Reporter   *monitor.Reporter
	Monitor    *monitor.Monitor

	WallAhead, MonotonicAhead atomic.Int64 // nanoseconds by which a test has advanced each clock
}

// New returns the parts of a node that is not a member yet.
func New(t *testing.T) *Parts {
	t.Helper()
	v, raft := viewtest.NewWithRaft(t)
	p := &Parts{View: v, Raft: raft, Faults: faults.New(v.Logger, nil)}

	trust := viewtest.Trust(t, cluster.NewSecret())
	identity, err := trust.IssueIdentity(v.SelfID())
	viewtest.Must(t, err)
	p.Addresses = addresses.New(t.Context(), addresses.Options{
		View: v, Config: addresses.Config{Network: httpserver.System{}},
		Trust: trust, Identity: identity, Listeners: viewtest.Listen(t), Faults: p.Faults,
	})
	peers := p.Addresses.Peers()

	var wg workers.Group
	t.Cleanup(wg.Wait)
	p.Relay = consensus.NewRelay(v, peers, 1)
	p.Reads = consensus.NewReadBarrier(v, peers, p.Relay, &wg)
	p.Clock = consensus.NewClock(v, peers, p.Reads,
		func() time.Time { return time.Now().Add(time.Duration(p.WallAhead.Load())) },
		func() time.Time { return time.Now().Add(time.Duration(p.MonotonicAhead.Load())) })

	p.Proposer = propose.New(propose.Options{
		Self: v.SelfID(), FSM: v.FSM, Running: p.Clock.MonotonicMillis, Stamp: p.Clock.EntryTimestamps, Logger: v.Logger,
		Raft: func() (propose.Log, bool) { return v.Raft() },
	})
	wg.Go(func() { p.Proposer.Run(t.Context()) })
	p.State = state.New(state.Options{
		Applied: v.FSM, Log: p.Proposer, Now: p.Clock.NowForExpiry, Running: p.Clock.MonotonicMillis,
		CatchUp: p.Reads.CatchUp, Within: p.Reads.WaitFreshWithin, Leaderless: p.Reads.IsLeaderless,
	})
	p.LogCheck = consensus.NewLogCheck(v, p.Reads, p.State)

	p.Store, err = blob.Open(t.TempDir(), blob.Options{Logger: v.Logger, FreeFloorBytes: -1})
	viewtest.Must(t, err)
	viewtest.CloseLater(t, p.Store)
	replicas := replica.New(replica.Options{
		Owner: replica.NewOwner(v.SelfID(), p.Store, nil), Peers: peers, Placement: v.Placement(), Logger: v.Logger,
	})
	t.Cleanup(replicas.Close)

	keys := keyring.New(v, keyring.Config{SecretGiven: true}, trust, p.State)
	p.Membership = membership.New(membership.Options{
		View: v, Config: membership.Config{Name: "first", Capacity: storage.DefaultCapacity},
		Addresses: p.Addresses, Peers: peers, State: p.State, Reads: p.Reads, Replicas: replicas, Keys: keys, Faults: p.Faults,
	})

	never := func() bool { return false }
	logWrites := &disk.Writes{}
	p.Reporter = monitor.NewReporter(monitor.ReporterOptions{
		View: v, Membership: p.Membership, Keys: keys, Clock: p.Clock, Store: p.Store, Replicas: replicas,
		Ballast: &disk.Ballast{}, Slow: &disk.Slow{}, LogWrites: logWrites,
		RequestLogFails: never, CanMail: never, MailFails: never,
		CoderStatus: func() coder.Status { return coder.Status{} },
	})
	p.Floor = floor.New(floor.Options{
		View: v, Peers: peers, State: p.State, CatchUp: p.Reads.CatchUp, Leaderless: p.Reads.IsLeaderless, OwnStatus: p.Reporter.Status,
	})
	p.Monitor = monitor.New(monitor.Options{
		View: v, Config: monitor.Config{RaftMultiplier: 1, MaxStale: 2 * time.Second},
		Reporter: p.Reporter, Addresses: p.Addresses, Membership: p.Membership, Keys: keys, Clock: p.Clock, Reads: p.Reads,
		LogCheck: p.LogCheck, Floor: p.Floor, Proposer: p.Proposer, Store: p.Store, LogWrites: logWrites, Faults: p.Faults,
		Backups: backupschedule.New(v, backupschedule.Config{}, p.State, nil),
	})
	return p
}

// Elect makes the node the only voter of a new cluster, and waits until it leads.
func (p *Parts) Elect(t *testing.T) {
	t.Helper()
	viewtest.Must(t, p.Membership.BootstrapOrJoin(t.Context(), p.Raft))
	p.View.MarkJoined()

	changes, stop := p.Raft.WatchLeadership()
	defer stop()
	for !p.Raft.IsLeader() {
		<-changes // the only voter cannot lose its election
	}
}
