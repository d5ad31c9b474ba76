package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/disk"
	"ringbin/node/internal/propose"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

// Interval and timeout of the periodic health check.
const (
	healthCheckEvery = 5 * time.Second
	statusTimeout    = 2 * time.Second
)

// monitorOptions are the dependencies of a monitor.
type monitorOptions struct {
	*localView

	cfg        Config
	reporter   *statusReporter
	addresses  *addressBook
	membership *membership
	keys       *keyring
	clock      *clusterClock
	reads      *readBarrier
	logCheck   *logCheck
	proposer   *propose.Proposer
	backups    *scheduledBackups
	store      *blob.Store
	logWrites  *disk.Writes
	faults     *faults
}

// monitor checks the node and its peers every few seconds, and derives the node's health and readiness.
type monitor struct {
	monitorOptions

	secretFile secretFile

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

func newMonitor(o monitorOptions) *monitor {
	file := o.keys.findSecretFile(o.cfg, os.Getenv("CREDENTIALS_DIRECTORY"), PackagedSecretFile)
	return &monitor{monitorOptions: o, secretFile: file.withTimeLimit(), since: map[string]time.Time{}}
}

// checkHealth asks every member for its status and updates this node's health.
func (mon *monitor) checkHealth(ctx context.Context) { mon.checkHealthAfterTest(ctx, nil) }

// checkHealthAfterTest is checkHealth after a test of the drives, which the members in `untested` did not finish.
func (mon *monitor) checkHealthAfterTest(ctx context.Context, untested map[storage.NodeID]bool) {
	began := time.Now()
	unlisted := mon.serversMissingFromMetadata()
	ids := append(mon.otherMembers(), unlisted...)
	asking, cancel := context.WithTimeout(ctx, statusTimeout)
	responses := mon.clock.queryStatuses(asking, ids, mon.clock.readClock())
	cancel()
	took := time.Since(began)
	mon.keys.checkSecretFile(mon.secretFile)
	own := mon.reporter.status()
	own.Clock = 0
	statuses := map[storage.NodeID]peer.Status{mon.selfID(): own}
	otherSecret := map[storage.NodeID]bool{} // with another cluster secret
	for _, a := range responses {
		otherSecret[a.ID] = cluster.IsSecretMismatch(a.Err)
		if a.Err == nil {
			statuses[a.ID] = a.Value
			if a.Value.Removed {
				// This node was removed from the cluster while it was down. One member's report is enough to stop
				// it, because node ids are not reused and a removal is never undone (invariant I15).
				mon.membership.stopAfterRemoval()
			}
		}
	}
	if ctx.Err() == nil { // otherwise the members had no time to answer
		_, term := mon.leaderTerm()
		mon.unreachable.RecordCheck(time.Now(), term, ids, func(id storage.NodeID) bool {
			_, responded := statuses[id]
			return responded
		}, mon.isAliveInGossip, func(id storage.NodeID) bool { return otherSecret[id] })
		mon.stopIfWrongSecret(began, ids, len(statuses)-1)
		mon.reactToSilentMembers(statuses)
	}
	for _, id := range unlisted {
		delete(statuses, id) // the checks below count members by the metadata
	}
	mon.compareStateHashes(statuses)
	mon.updateReadiness(statuses)
	mon.updateOwnerAvailability(statuses)
	mon.codedMargin.Store(mon.coding(statuses).Margin())
	margins := mon.collectHealthReasons(statuses, untested, len(mon.fsm.Nodes()))
	margins = append(margins, mon.checkRoundTrips(ctx, statuses, took)...)
	mon.mu.Lock()
	mon.margins, mon.statuses = margins, statuses
	mon.mu.Unlock()
	mon.currentHealth() // records since when each reason has been there
	if raft, ok := mon.raft(); ok && ctx.Err() == nil && raft.IsLeader() && mon.skew.Load() != 0 {
		// Only a leader whose clock agrees with the others may write times into log
		// entries.
		if err := mon.acceptUnconfirmed(transferLeadership(ctx, raft)); err != nil {
			mon.logger.Warn("failed to transfer leadership away from a node with a wrong clock", "err", err)
		}
	} else if ok && ctx.Err() == nil && raft.IsLeader() {
		mon.transferLeadershipIfDiskSlow(ctx, raft, statuses)
	}
}

// acceptUnconfirmed returns the error of a transfer of leadership if the transfer is known to have failed, and only logs
// it otherwise. The old leader must write the new term to step down, which on a slow disk takes longer than Raft waits.
func (mon *monitor) acceptUnconfirmed(err error) error {
	if err == nil || storage.KindOf(err) != storage.KindUnknown {
		return err
	}
	mon.logger.Warn("the transfer of leadership is not confirmed yet, and may have succeeded", "err", err)
	return nil
}

// reactToSilentMembers tells Raft whether a quorum has responded, and closes the idle connections when a member has
// stopped responding. If a firewall has silently dropped them, each would otherwise cost a request its full timeout.
func (mon *monitor) reactToSilentMembers(statuses map[storage.NodeID]peer.Status) {
	if raft, ok := mon.raft(); ok {
		voters, responding := mon.respondingVoters(statuses)
		raft.ReportQuorumResponds(responding > voters/2)
	}
	for id := range mon.lastStatuses() {
		if _, responded := statuses[id]; !responded {
			mon.addresses.peers.CloseIdleByID(id)
		}
	}
}

// updateReadiness updates two inputs of this node's readiness from the members' statuses: its clock skew,
// and whether too few members have free space for a write quorum.
func (mon *monitor) updateReadiness(statuses map[storage.NodeID]peer.Status) {
	skew := health.MedianSkew(statuses)
	if skew <= clock.SkewMax && skew >= -clock.SkewMax {
		skew = 0
	}
	mon.skew.Store(skew.Milliseconds())
	cur, _ := mon.fsm.Ring()
	if cur == nil {
		return
	}
	able := 0
	for _, m := range cur.Nodes {
		st, known := statuses[m.ID]
		floor := st.FloorOr(mon.store.FloorBytes())
		if mon.noFreeSpace.Load() {
			floor += floor / freeSpaceMarginParts
		}
		able += boolToInt(cur.CountPartitions(m.ID) > 0 && (!known || health.HasSpaceForContent(st, floor)))
	}
	mon.noFreeSpace.Store(able < cur.W)
}

// freeSpaceMarginParts sets the hysteresis for a full disk: it has room again once free space exceeds the required
// minimum by 1/freeSpaceMarginParts. The margin is needed because compactions make the free space go up and down.
const freeSpaceMarginParts = 10

func (mon *monitor) collectHealthReasons(statuses map[storage.NodeID]peer.Status, untested map[storage.NodeID]bool, size int) []health.Reason {
	var reasons []health.Reason
	add := func(code string, count int64, text string) {
		if count > 0 {
			reasons = append(reasons, health.Reason{Code: code, Text: text, Count: count})
		}
	}
	if r, unready := mon.addresses.wrongClusterReasons(); r.Code != "" && !unready {
		reasons = append(reasons, r)
	}
	add(health.CodeLogFull, int64(boolToInt(mon.isLogFailing())), "this node's disk has no space for Raft log entries: all writes through it fail, including deletes")
	cur, next := mon.fsm.Ring()
	intended := size == 1 && mon.fsm.Settings().SingleNodeOK
	if cur != nil && cur.R == 1 && !intended {
		add(health.CodeSingleCopy, 1, "degraded: single copy")
	}
	down := mon.downMembers(statuses)
	reasons = append(reasons, mon.secretMismatchReasons(down)...)
	reasons = append(append(reasons, mon.keys.healthReasons()...), health.SecretFileReasons(statuses)...)
	if len(down) > 0 {
		reasons = append(reasons, health.Reason{Code: health.CodeNodeDown, Count: int64(len(down)), Text: health.DescribeDownMembers(down, size), Members: down})
	}
	add(health.CodeNoTolerance, mon.countNoFaultTolerance(statuses), "writes will stop if one more voter fails")
	coding := mon.coding(statuses)
	coding.Untested = untested
	reasons = append(append(reasons, health.DriveReasons(statuses)...), coding.Reasons()...)
	reasons = append(reasons, coding.StalledReasons(time.Duration(mon.fsm.Settings().DeletionGraceSeconds)*time.Second)...)
	reasons = slices.Concat(reasons, mon.selfReportedReasons(statuses, size), mon.lags.Reasons(statuses, time.Now()))
	reasons = append(append(reasons, health.RebuildReasons(statuses)...), health.ZoneReasons(mon.raftMembersWithZones())...)
	reasons = append(reasons, health.ClockJumpReasons(mon.clock.estimateTimes(), time.Duration(mon.fsm.Settings().ClockProofMillis())*time.Millisecond)...)
	reasons = append(reasons, health.CertificateReasons(statuses, time.UnixMilli(mon.clock.nowForExpiry()))...)
	reasons = append(append(reasons, health.ExposedSecretReasons(mon.cfg.worldReadableSecrets())...), health.UntrustedProxyReasons(mon.untrustedProxy.Load(), mon.cfg.TrustedProxies, time.Now())...)
	reasons = slices.Concat(reasons, health.WrongLinkReasons(mon.wrongLinks.Load(), time.Now()), mon.downloadedPageReasons())
	reasons = append(reasons, health.AbuseReportReasons(mon.fsm.RecordCounts().Reports)...)
	if seen, last, err := mon.fsm.LastObservation(); err == nil { // after an error the node halts
		reasons = append(reasons, health.BackupReasons(seen.Since, last, mon.clock.nowForExpiry())...)
	}
	reasons = slices.Concat(reasons, mon.backups.healthReasons(time.Now()), mon.followerCensus(statuses).healthReasons())
	refused, _ := mon.fsm.ScopeRefusals(mon.clock.nowForExpiry()) // after an error the node halts
	reasons = append(reasons, health.RefusedKeyReasons(refused)...)
	add(health.CodeSecretIgnored, int64(boolToInt(mon.cfg.IgnoredSecret != "")), "this node uses "+PackagedSecretFile+" instead of "+mon.cfg.IgnoredSecret)
	reasons = append(reasons, mon.deliveryReasons(statuses)...)
	if mon.isUpgradeOverdue() {
		behind := mon.holdingBack(statuses, mon.fsm.KnownLevel())
		add(health.CodeUpgrade, int64(len(behind)), "new features are disabled until these are upgraded: "+strings.Join(behind, ", "))
	}
	add(health.CodeNoRoom, int64(boolToInt(mon.noFreeSpace.Load())), "too few nodes have free space for content: uploads are rejected")
	if mon.fsm.Level() >= meta.Level2 {
		missing, text := health.CountMissingLimits(mon.fsm.Settings(), statuses)
		add(health.CodeUnlimited, missing, text)
	}
	idle := time.Duration(mon.clock.nowForExpiry()-mon.fsm.RingChange().Since) * time.Millisecond
	reasons = append(reasons, coding.RingReasons(next, idle)...)
	if next != nil {
		left := int64(mon.fsm.RingChange().Left)
		add(health.CodeRingChange, max(left, 1), fmt.Sprintf("rebalancing to ring %d: %d of %d partitions remain", next.Version, left, storage.Partitions))
	}
	return reasons
}

// selfReportedReasons returns the health problems that members report about themselves. It adds one if
// the cluster has too few voters.
func (mon *monitor) selfReportedReasons(statuses map[storage.NodeID]peer.Status, size int) []health.Reason {
	var reasons []health.Reason
	names := make(map[storage.NodeID]string, len(statuses))
	for id := range statuses {
		m, _ := mon.fsm.Node(id)
		names[id] = cmp.Or(m.Name, string(id)) // this node has no record before it is a member
	}
	ids := slices.SortedFunc(maps.Keys(statuses), func(a, b storage.NodeID) int { return strings.Compare(names[a], names[b]) })
	one := func(holds bool) int64 { return int64(boolToInt(holds)) }
	floor, longLog := mon.store.FloorBytes(), cmp.Or(mon.cfg.LongLogEntries, health.LogEntriesMax)
	for _, r := range []struct {
		code  string
		count func(peer.Status) int64 // 0: the reason is not about this member
		text  string
	}{
		{health.CodeCopies, func(st peer.Status) int64 { return st.Missing }, "replicas that their owners do not store yet"},
		{health.CodeCorrupt, func(st peer.Status) int64 { return st.Corrupt }, "replicas that failed verification and are being replaced"},
		{health.CodeLost, func(st peer.Status) int64 { return st.Lost }, "blobs of which no owner has a good replica; damaged replicas are kept"},
		{health.CodeRebuild, func(st peer.Status) int64 { return one(st.Rebuilding) }, "nodes that are replacing a corrupt blob database"},
		{health.CodeScrub, func(st peer.Status) int64 { return one(st.ScrubLate) }, "nodes that have not finished scrubbing in time"},
		{health.CodeDisk, func(st peer.Status) int64 { return one(health.IsDiskLow(st, st.FloorOr(floor))) }, "nodes below their minimum free space reject uploads"},
		{health.CodeDiskSoon, func(st peer.Status) int64 { return one(health.IsDiskFilling(st, st.FloorOr(floor))) }, "nodes that will soon reach their minimum free space"},
		{health.CodeBallast, func(st peer.Status) int64 { return one(st.BallastOut) }, "nodes whose disk was full reject content until space is freed"},
		{health.CodeDiskSlow, func(st peer.Status) int64 { return st.DiskSlow }, "very slow disk operations in the last minute"},
		{health.CodeLogLong, func(st peer.Status) int64 { return one(st.LogEntries > longLog) }, "nodes whose Raft log is not being truncated by snapshots"},
		{health.CodeRequestLog, func(st peer.Status) int64 { return one(st.LogFailing) }, "nodes whose API request log is incomplete"},
	} {
		total, where := int64(0), []string{}
		for _, id := range ids {
			if count := r.count(statuses[id]); count > 0 {
				total, where = total+count, append(where, names[id])
			}
		}
		if total > 0 {
			reasons = append(reasons, health.Reason{Code: r.code, Count: total, Text: health.AppendMemberNames(r.text, where)})
		}
	}
	raft, _ := mon.raft()
	if wanting := int64(mon.desiredVoterCount(size) - len(raft.Voters())); wanting > 0 {
		reasons = append(reasons, health.Reason{Code: health.CodeVoters, Count: wanting, Text: "members that have not been promoted to voters yet"})
	}
	return reasons
}

// countNoFaultTolerance returns 1 if at most a bare majority of the voters answers, so that the cluster can't afford to
// lose another one. Otherwise, and in a cluster with a single voter, it returns 0.
func (mon *monitor) countNoFaultTolerance(statuses map[storage.NodeID]peer.Status) int64 {
	voters, alive := mon.respondingVoters(statuses)
	return int64(boolToInt(voters >= 2 && alive <= voters/2+1 && (voters == 2 || alive < voters)))
}

// currentHealth returns the node's health. The problems that make the node unready are evaluated during the
// call. Other problems, such as a voter that is down, come from the last periodic check.
func (mon *monitor) currentHealth() health.Health {
	reasons := mon.notReadyReasons()
	out := health.Health{Status: "ok", Ready: len(reasons) == 0}
	if h := mon.fsm.Handover(); h.Index != 0 && h.Successor == "" {
		reasons = append(reasons, health.HandoverReason(h))
	}
	followers := mon.followers()
	mon.mu.Lock()
	defer mon.mu.Unlock()
	reasons = append(reasons, mon.margins...)
	health.NameStandbys(reasons, followers)
	since, now := make(map[string]time.Time, len(reasons)), time.Now()
	for i, r := range reasons {
		at, known := mon.since[r.Code]
		if !known {
			at = now
		}
		reasons[i].Since, since[r.Code] = at, at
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

// lastHealthCheck returns the statuses of the members that answered the last health check, and the current health
// problems.
func (mon *monitor) lastHealthCheck() (map[storage.NodeID]peer.Status, []health.Reason) {
	reasons := mon.currentHealth().Reasons
	return mon.lastStatuses(), reasons
}

// lastStatuses returns the statuses of the members that responded to the last health check. The caller must not change them.
func (mon *monitor) lastStatuses() map[storage.NodeID]peer.Status {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	return mon.statuses
}

// Health returns the node's health report. The problems that make the node unready are evaluated during the
// call. Other problems, such as a voter that is down, come from the last periodic check, a few seconds ago.
func (s *Service) Health() Health {
	out := s.n.monitor.currentHealth()
	out.Lost = s.n.lostBlobs()
	return out
}

// Health is the state of a node and its cluster.
type Health = health.Health

// joinNamedMax is the maximum number of --join addresses in the command that a health report
// suggests for replacing a dead member.
const joinNamedMax = 3

// downMembers returns the members that did not answer the last health check, sorted by
// name.
func (mon *monitor) downMembers(statuses map[storage.NodeID]peer.Status) []health.DownMember {
	members := mon.fsm.Nodes()
	var join []string
	for _, m := range members {
		if _, responded := statuses[m.ID]; responded && len(join) < joinNamedMax {
			join = append(join, m.RPC)
		}
	}
	voters, responding := mon.respondingVoters(statuses)
	coding := mon.coding(statuses)
	remaining := slices.DeleteFunc(mon.storageNodesWithout(""), func(n storage.RingNode) bool { _, responded := statuses[n.ID]; return !responded })
	removable := mon.remainingMembers(statuses).Suffices(mon.fsm.Settings().Copies) && len(coding.UnprotectedSchemes(remaining)) == 0
	// The drives of a member that is down are unknown, so assume that it is like the others.
	withDrives := slices.ContainsFunc(slices.Collect(maps.Values(statuses)), peer.Status.UsesDrives)
	var down []health.DownMember
	for _, m := range members {
		if _, responded := statuses[m.ID]; responded {
			continue
		}
		since, noted := mon.unreachable.Since(m.ID)
		if !noted { // it stopped answering during this check
			since = time.Now()
		}
		is := health.DownMember{
			ID: string(m.ID), Name: m.Name, RPC: m.RPC, Since: since.UTC().Truncate(time.Second), OtherSecret: mon.unreachable.HadOtherSecret(m.ID),
			HasShards: len(coding.Schemes()) > 0 && coding.Ring.CountShards(m.ID) > 0, StrandedDrives: health.FindStrandedDrives(m.ID, statuses),
		}
		successor := mon.fsm.Replacements()[m.ID]
		if _, runs := statuses[successor]; runs {
			is.ReplacedBy = string(successor)
		}
		if responding > voters/2 && !is.OtherSecret && is.ReplacedBy == "" && len(is.StrandedDrives) == 0 {
			is.Replace, is.Removable = replacementShellCommand(m, members, join, withDrives), removable
		}
		down = append(down, is)
	}
	slices.SortFunc(down, func(a, b health.DownMember) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	return down
}

// remainingMembers counts the members that answered the last health check and are not leaving.
func (mon *monitor) remainingMembers(statuses map[storage.NodeID]peer.Status) health.Remainder {
	staying, withContent := 0, 0
	for _, m := range mon.fsm.Nodes() {
		if _, responded := statuses[m.ID]; responded && !mon.isLeaving(m.ID) {
			staying, withContent = staying+1, withContent+boolToInt(m.Capacity > 0)
		}
	}
	return health.Remainder{Voters: mon.desiredVoterCount(staying), WithContent: withContent}
}

// compareStateHashes compares the hash of this node's replicated state with the hashes of other nodes at
// the same index of the Raft log (invariant I10). If a majority has another state, this node stops,
// since its disk or its program is at fault. If no state has a majority, this node refuses all
// commands.
func (mon *monitor) compareStateHashes(statuses map[storage.NodeID]peer.Status) {
	own, ok := statuses[mon.selfID()]
	if !ok {
		return
	}
	at, agree, differ := health.FindDivergedNodes(own, statuses)
	majority := len(mon.fsm.Nodes())/2 + 1
	if differ > 0 {
		mon.logger.Error("replicated states differ", "index", at, "agree", agree, "differ", differ)
	}
	switch {
	case differ >= majority:
		mon.faults.recordFatal("its state differs from that of a quorum", &storage.Error{
			Op: "node.compareStateHashes", Kind: storage.KindInternal, Err: fmt.Errorf("%w at index %d", propose.ErrDiverged, at),
			Text: "this node stops because its state differs from that of a quorum. Copy its data directory before you change it: " +
				"if another member was rolled back to a VM snapshot, it may have the only copy of acknowledged writes (docs/operate/troubleshooting.md#vm-and-disk-snapshots)",
		})
	case agree >= majority:
		mon.proposer.SetFrozen(false) // the nodes that differ stop by themselves
	case differ > 0:
		mon.proposer.SetFrozen(true)
	}
}

// boolToInt converts true to 1 and false to 0.
func boolToInt(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

// notReadyReasons returns the reasons why this node should get no requests now. It asks no
// other node, so load balancers may call it often. A full disk is no reason: the node
// still serves reads, and deletions that make room.
func (mon *monitor) notReadyReasons() []health.Reason {
	reasons := mon.notServingReasons()
	if raft, ok := mon.raft(); ok && len(reasons) == 0 && raft.WriteStall() > behindMax {
		return []health.Reason{{Code: health.CodeBehind, Count: 1, Text: "this node's writes are not being committed: check the disks of the voters and the network between them"}}
	}
	return reasons
}

// notServingReasons returns the reasons why this node should get neither reads nor writes.
func (mon *monitor) notServingReasons() []health.Reason {
	var reasons []health.Reason
	add := func(holds bool, code, text string) {
		if holds {
			reasons = append(reasons, health.Reason{Code: code, Text: text, Count: 1})
		}
	}
	add(mon.shutdown.Load(), health.CodeClosing, "this node is shutting down")
	raft, ok := mon.raft()
	if !ok || !mon.member.Load() {
		text := "this node is not a member of a cluster yet"
		if why := mon.membership.joinProblem.Load(); why != nil {
			text += ": " + *why
		}
		add(true, health.CodeNotMember, text)
		return reasons
	}
	if r, wrong := mon.addresses.wrongClusterReasons(); wrong {
		reasons = append(reasons, r)
	}
	cur, _ := mon.fsm.Ring()
	leaderless := cur == nil || time.Since(raft.LastContact()) > mon.cfg.MaxStale && !mon.isSoleVoterWithFailingLog()
	why := "no leader, or this node cannot reach a quorum"
	if cur == nil && mon.noMemberStoresContent() {
		why = "every member runs with --no-content: start a node that stores content"
	}
	add(leaderless, health.CodeNoLeader, why)
	behind := !mon.logCheck.isProven(raft) || mon.reads.staleness() > behindMax
	add(behind && !leaderless, health.CodeBehind, "this node has not applied all committed entries yet")
	if skew := mon.skew.Load(); skew != 0 {
		reasons = append(reasons, health.Reason{Code: health.CodeSkew, Text: "this node's clock differs from those of the other nodes", Count: skew})
	}
	add(mon.proposer.IsFrozen(), health.CodeDiverged, "nodes disagree about the state and no state has a quorum: writes are stopped")
	if h := mon.fsm.Handover(); h.Successor != "" { // until then, the standby may need the load balancer to reach a node
		reasons = append(reasons, health.HandoverReason(h))
	}
	return reasons
}

// Ready reports whether the node should get requests now: it has all committed
// entries and can commit new ones. See also [Service.CanWrite].
func (s *Service) Ready() bool { return len(s.n.monitor.notReadyReasons()) == 0 }

// membersBelowLevel returns the names of the members that did not report support for the given feature level
// in the last health check.
func (mon *monitor) membersBelowLevel(level meta.Level) []string {
	if !mon.member.Load() {
		return nil // this node has not asked yet
	}
	statuses := mon.lastStatuses()
	return membersBelowLevel(mon.fsm.Nodes(), statuses, level)
}

// holdingBack describes the members and the followers that keep the cluster below a level.
func (mon *monitor) holdingBack(statuses map[storage.NodeID]peer.Status, level meta.Level) []string {
	members := membersBelowLevel(mon.fsm.Nodes(), statuses, level)
	return append(members, mon.followerCensus(statuses).belowLevel(level)...)
}

// isUpgradeOverdue reports whether, for upgradeMax or longer, the cluster has been at a
// lower feature level than this node supports.
func (mon *monitor) isUpgradeOverdue() bool {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	switch {
	case mon.fsm.Level() >= mon.fsm.KnownLevel():
		mon.upgrade = time.Time{}
	case mon.upgrade.IsZero():
		mon.upgrade = time.Now()
	}
	return !mon.upgrade.IsZero() && time.Since(mon.upgrade) >= upgradeMax
}
