// Package monitor collects the status of a node and its peers, and derives the node's health and readiness.
// Package health has the reasons and their advice.
package monitor

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/backupschedule"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/floor"
	"ringbin/node/internal/keyring"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/membership"
	"ringbin/node/internal/propose"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// CheckEvery is the interval of the periodic health check.
const CheckEvery = 5 * time.Second

// Config has the node's options that affect its health. Package node documents them.
type Config struct {
	RaftMultiplier int
	MaxStale       time.Duration
	LongLogEntries uint64
	TrustedProxies []netip.Prefix
	SecretFiles    []string // that other users of the machine should not be able to read
	S3             string
	S3Domain       string
}

// Options are the dependencies of a Monitor.
type Options struct {
	View       *localview.View
	Config     Config
	Reporter   *Reporter
	Addresses  *addresses.Book
	Membership *membership.Member
	Keys       *keyring.Keyring
	Clock      *consensus.Clock
	Reads      *consensus.ReadBarrier
	LogCheck   *consensus.LogCheck
	Floor      *floor.Gate
	Proposer   *propose.Proposer
	Backups    *backupschedule.Scheduler
	Store      *blob.Store
	LogWrites  *disk.Writes
	Faults     *faults.Recorder
}

// Monitor checks the node and its peers every few seconds, and derives the node's health and readiness.
type Monitor struct {
	view       *localview.View
	cfg        Config
	reporter   *Reporter
	addresses  *addresses.Book
	membership *membership.Member
	keys       *keyring.Keyring
	clock      *consensus.Clock
	reads      *consensus.ReadBarrier
	logCheck   *consensus.LogCheck
	floor      *floor.Gate
	proposer   *propose.Proposer
	backups    *backupschedule.Scheduler
	store      *blob.Store
	logWrites  *disk.Writes
	faults     *faults.Recorder

	untrustedProxy atomic.Pointer[health.Forwarder] // the last untrusted proxy that sent addresses of clients; nil: none
	wrongLinks     atomic.Pointer[health.WrongLinks]

	shutdown    atomic.Bool
	skew        atomic.Int64 // milliseconds by which this node's clock is off; 0 while that is tolerable
	noFreeSpace atomic.Bool  // whether the disk was too full at the last check

	noWriteQuorum atomic.Bool // at the last check, a partition had too few owners for an upload
	noReadOwner   atomic.Bool // at the last check, no owner of a partition responded, or too few owners of its shards

	codedMargin atomic.Pointer[health.Margin] // at the last check; nil: no content is coded

	mu       sync.Mutex                     // protects the fields below
	margins  []health.Reason                // reasons that do not make the node unready, as of the last check
	since    map[string]time.Time           // when each current reason was first seen, by its code
	upgrade  time.Time                      // when this node first saw the cluster at a lower feature level than it supports; zero: it is not lower
	statuses map[storage.NodeID]peer.Status // of the members that answered the last check
	distant  []storage.NodeID               // voters whose round trip was too long at the last check

	slowDisk  slowDisk
	sitePages sitePages
	lags      health.Lags

	unreachable      health.Unreachable
	outvoted         time.Time // begin of the first check that found this node's cluster secret to be the wrong one; zero: none did
	otherSecretAddrs []string  // addresses of the members that had another cluster secret at the last check
}

// New returns a Monitor that has made no check yet.
func New(o Options) *Monitor {
	return &Monitor{
		view:       o.View,
		cfg:        o.Config,
		reporter:   o.Reporter,
		addresses:  o.Addresses,
		membership: o.Membership,
		keys:       o.Keys,
		clock:      o.Clock,
		reads:      o.Reads,
		logCheck:   o.LogCheck,
		floor:      o.Floor,
		proposer:   o.Proposer,
		backups:    o.Backups,
		store:      o.Store,
		logWrites:  o.LogWrites,
		faults:     o.Faults,
		since:      map[string]time.Time{},
	}
}

// CheckHealth asks every member for its status and updates this node's health.
func (mon *Monitor) CheckHealth(ctx context.Context) { mon.checkHealthAfterTest(ctx, nil) }

// checkHealthAfterTest is CheckHealth after a test of the drives, which the members in `untested` did not finish.
func (mon *Monitor) checkHealthAfterTest(ctx context.Context, untested map[storage.NodeID]bool) {
	began := time.Now()
	unlisted := mon.serversMissingFromMetadata()
	ids := append(mon.view.OtherMembers(), unlisted...)
	asking, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	responses := mon.clock.QueryStatuses(asking, ids)
	cancel()
	took := time.Since(began)

	mon.keys.CheckSecretFile()
	own := mon.reporter.Status()
	own.Clock = 0
	statuses := map[storage.NodeID]peer.Status{mon.view.SelfID(): own}
	otherSecret := map[storage.NodeID]bool{} // with another cluster secret
	for _, a := range responses {
		otherSecret[a.ID] = cluster.IsSecretMismatch(a.Err)
		if a.Err == nil {
			statuses[a.ID] = a.Value
			if mon.membership.IsRemovalReport(a.Value) {
				// This node was removed from the cluster while it was down. One member's report is enough to stop
				// it, because node ids are not reused and a removal is never undone (invariant I15).
				mon.membership.StopAfterRemoval(a.Value.Recovery)
			}
		}
	}

	if ctx.Err() == nil { // otherwise the members had no time to answer
		_, term := mon.view.LeaderTerm()
		hasResponded := func(id storage.NodeID) bool {
			_, responded := statuses[id]
			return responded
		}
		hasOtherSecret := func(id storage.NodeID) bool { return otherSecret[id] }
		mon.unreachable.RecordCheck(time.Now(), term, ids, hasResponded, mon.view.IsAliveInGossip, hasOtherSecret)
		mon.stopIfWrongSecret(began, ids, len(statuses)-1)
		mon.reactToSilentMembers(statuses)
	}

	for _, id := range unlisted {
		delete(statuses, id) // the checks below count members by the metadata
	}

	mon.compareStateHashes(statuses)
	mon.updateReadiness(statuses)
	mon.updateOwnerAvailability(statuses)
	mon.codedMargin.Store(mon.view.Coding(statuses).Margin())

	margins := mon.collectHealthReasons(statuses, untested, len(mon.view.FSM.Nodes()))
	margins = append(margins, mon.checkRoundTrips(ctx, statuses, took)...)
	mon.mu.Lock()
	mon.margins = margins
	mon.statuses = statuses
	mon.mu.Unlock()

	mon.CurrentHealth() // records since when each reason has been there

	mon.transferLeadershipIfUnfit(ctx, statuses)
}

// transferLeadershipIfUnfit makes a leader with a wrong clock or a slow disk give way to another voter.
func (mon *Monitor) transferLeadershipIfUnfit(ctx context.Context, statuses map[storage.NodeID]peer.Status) {
	raft, ok := mon.view.Raft()
	if !ok || ctx.Err() != nil || !raft.IsLeader() {
		return
	}

	if mon.skew.Load() == 0 {
		mon.transferLeadershipIfDiskSlow(ctx, raft, statuses)
		return
	}

	// Only a leader whose clock agrees with the others may write times into log entries.
	if err := mon.acceptUnconfirmed(consensus.TransferLeadership(ctx, raft)); err != nil {
		mon.view.Logger.Warn("failed to transfer leadership away from a node with a wrong clock", "err", err)
	}
}

// acceptUnconfirmed returns the error of a transfer of leadership if the transfer is known to have failed, and only logs
// it otherwise. The old leader must write the new term to step down, which on a slow disk takes longer than Raft waits.
func (mon *Monitor) acceptUnconfirmed(err error) error {
	if err == nil || storage.KindOf(err) != storage.KindUnknown {
		return err
	}
	mon.view.Logger.Warn("the transfer of leadership is not confirmed yet, and may have succeeded", "err", err)
	return nil
}

// reactToSilentMembers tells Raft whether a quorum has responded, and closes the idle connections when a member has
// stopped responding. If a firewall has silently dropped them, each would otherwise cost a request its full timeout.
func (mon *Monitor) reactToSilentMembers(statuses map[storage.NodeID]peer.Status) {
	if raft, ok := mon.view.Raft(); ok {
		raft.ReportQuorumResponds(mon.countVoters(statuses).HasQuorum())
	}
	for id := range mon.LastStatuses() {
		if _, responded := statuses[id]; !responded {
			mon.addresses.Peers().CloseIdleByID()
		}
	}
}

// CurrentHealth returns the node's health. The problems that make the node unready are evaluated during the
// call. Other problems, such as a voter that is down, come from the last periodic check.
func (mon *Monitor) CurrentHealth() health.Health {
	reasons := mon.notReadyReasons()
	out := health.Health{Status: "ok", Ready: len(reasons) == 0}
	if h := mon.view.FSM.Handover(); h.Index != 0 && h.Successor == "" {
		reasons = append(reasons, health.HandoverReason(h))
	}

	followers := mon.view.Followers()
	mon.mu.Lock()
	defer mon.mu.Unlock()
	reasons = append(reasons, mon.margins...)
	reasons = append(reasons, health.AbuseReportReasons(mon.view.FSM.RecordCounts().Reports)...) // a decision shows immediately
	health.NameStandbys(reasons, followers)
	since := make(map[string]time.Time, len(reasons))
	now := time.Now()
	for i, r := range reasons {
		at, known := mon.since[r.Code]
		if !known {
			at = now
		}
		reasons[i].Since = at
		since[r.Code] = at
	}

	mon.since = since
	switch {
	case !out.Ready:
		out.Status = "unavailable"
	case slices.ContainsFunc(reasons, health.Reason.Degrades):
		out.Status = "degraded"
	}

	out.Reasons = append([]health.Reason{}, reasons...) // never null in JSON
	health.SortReasons(out.Reasons)
	return out
}

// LastHealthCheck returns the statuses of the members that answered the last health check, and the current health
// problems.
func (mon *Monitor) LastHealthCheck() (map[storage.NodeID]peer.Status, []health.Reason) {
	reasons := mon.CurrentHealth().Reasons
	return mon.LastStatuses(), reasons
}

// LastStatuses returns the statuses of the members that responded to the last health check. The caller must not change
// them.
func (mon *Monitor) LastStatuses() map[storage.NodeID]peer.Status {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	return mon.statuses
}

// compareStateHashes compares the hash of this node's replicated state with the hashes of other nodes at
// the same index of the Raft log (invariant I10). If a majority has another state, this node stops,
// since its disk or its program is at fault. If no state has a majority, this node refuses all
// commands.
func (mon *Monitor) compareStateHashes(statuses map[storage.NodeID]peer.Status) {
	own, ok := statuses[mon.view.SelfID()]
	if !ok {
		return
	}

	at, agree, differ := health.FindDivergedNodes(own, statuses)
	majority := len(mon.view.FSM.Nodes())/2 + 1
	if differ > 0 {
		mon.view.Logger.Error("replicated states differ", "index", at, "agree", agree, "differ", differ)
	}

	switch {
	case differ >= majority:
		mon.faults.RecordFatal("its state differs from that of a quorum", &storage.Error{
			Op:   "monitor.compareStateHashes",
			Kind: storage.KindInternal,
			Err:  fmt.Errorf("%w at index %d", propose.ErrDiverged, at),
			Text: "this node stops because its state differs from that of a quorum. " +
				"Copy its data directory before you change it: " +
				"if another member was rolled back to a VM snapshot, " +
				"it may have the only copy of acknowledged writes (docs/operate/troubleshooting.md#vm-and-disk-snapshots)",
		})
	case agree >= majority:
		mon.proposer.SetFrozen(false) // the nodes that differ stop by themselves
	case differ > 0:
		mon.proposer.SetFrozen(true)
	}
}
