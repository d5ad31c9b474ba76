package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/propose"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

// Interval and timeout of the periodic health check.
const (
	lookEvery   = 5 * time.Second
	lookTimeout = 2 * time.Second
)

// healthWatch checks the node and its peers every few seconds.
type healthWatch struct {
	n *Node

	shutdown atomic.Bool
	skew     atomic.Int64 // milliseconds by which this node's clock is off; 0 while that is tolerable
	noRoom   atomic.Bool  // whether the disk was too full at the last check

	mu       sync.Mutex                     // protects the fields below
	margins  []health.Reason                // reasons that do not make the node unready, as of the last check
	since    map[string]time.Time           // when each current reason was first seen, by its code
	upgrade  time.Time                      // when this node first saw the cluster at a lower feature level than it supports; zero: it is not lower
	statuses map[storage.NodeID]peer.Status // of the members that answered the last check

	slowDisk slowDisk

	unreachable health.Unreachable
	outvoted    time.Time // begin of the first check that found this node's cluster secret to be the wrong one; zero: none did
	strangers   []string  // addresses of the members that had another cluster secret at the last check
}

func newHealthWatch(n *Node) *healthWatch {
	return &healthWatch{n: n, since: map[string]time.Time{}}
}

// look asks every member for its status and updates this node's health.
func (h *healthWatch) look(ctx context.Context) {
	n, began := h.n, time.Now()
	unlisted := n.unlistedMembers()
	ids := append(n.otherMembers(), unlisted...)
	asking, cancel := context.WithTimeout(ctx, lookTimeout)
	answers := n.clock.askStatus(asking, ids, n.clock.readClock())
	cancel()
	own := n.reporter.status()
	own.Clock = 0
	statuses := map[storage.NodeID]peer.Status{n.self(): own}
	strange := map[storage.NodeID]bool{} // with another cluster secret
	for _, a := range answers {
		strange[a.ID] = cluster.HasOtherSecret(a.Err)
		if a.Err == nil {
			statuses[a.ID] = a.Value
			if a.Value.Removed {
				// This node was removed from the cluster while it was down. One member's report is enough to stop
				// it, because node ids are not reused and a removal is never undone (invariant I15).
				n.membership.endRemoved()
			}
		}
	}
	if ctx.Err() == nil { // otherwise the members had no time to answer
		_, term := n.leads()
		h.unreachable.Record(time.Now(), term, ids, func(id storage.NodeID) bool {
			_, answered := statuses[id]
			return answered
		}, n.gossips, func(id storage.NodeID) bool { return strange[id] })
		h.checkSecret(began, ids, len(statuses)-1)
	}
	for _, id := range unlisted {
		delete(statuses, id) // the checks below count members by the metadata
	}
	n.compareStates(statuses)
	h.updateReadiness(statuses)
	margins := h.collectReasons(statuses, len(n.fsm.Nodes()))
	h.mu.Lock()
	h.margins, h.statuses = margins, statuses
	h.mu.Unlock()
	h.now() // records since when each reason has been there
	if raft, ok := n.raft(); ok && ctx.Err() == nil && raft.IsLeader() && h.skew.Load() != 0 {
		// Only a leader whose clock agrees with the others may write times into log
		// entries.
		if err := handOver(ctx, raft); err != nil {
			n.logger.Warn("leadership not handed over with a clock that is off", "err", err)
		}
	} else if ok && ctx.Err() == nil && raft.IsLeader() {
		h.leaveSlowDisk(ctx, raft, statuses)
	}
}

// updateReadiness updates two inputs of this node's readiness from the members' statuses: its clock skew,
// and whether too few members have free space for a write quorum.
func (h *healthWatch) updateReadiness(statuses map[storage.NodeID]peer.Status) {
	skew := health.MedianSkew(statuses)
	if skew <= clock.SkewMax && skew >= -clock.SkewMax {
		skew = 0
	}
	h.skew.Store(skew.Milliseconds())
	cur, _ := h.n.fsm.Ring()
	if cur == nil {
		return
	}
	floor := h.n.store.FloorBytes()
	if h.noRoom.Load() {
		floor += floor / roomAgainParts
	}
	able := 0
	for _, m := range cur.Nodes {
		st, known := statuses[m.ID]
		able += count(cur.CountPartitions(m.ID) > 0 && (!known || health.TakesContent(st, floor)))
	}
	h.noRoom.Store(able < cur.W)
}

// roomAgainParts sets the hysteresis for a full disk: it has room again once free space exceeds the required
// minimum by 1/roomAgainParts. The margin is needed because compactions make the free space go up and down.
const roomAgainParts = 10

func (h *healthWatch) collectReasons(statuses map[storage.NodeID]peer.Status, size int) []health.Reason {
	n := h.n
	var reasons []health.Reason
	add := func(code string, count int64, text string) {
		if count > 0 {
			reasons = append(reasons, health.Reason{Code: code, Text: text, Count: count})
		}
	}
	if r, unready := n.addresses.wrongCluster(); r.Code != "" && !unready {
		reasons = append(reasons, r)
	}
	add(health.CodeLogFull, int64(count(n.logFails())), "this node's disk has no room for Raft log entries: all writes through it fail, including deletes")
	cur, next := n.fsm.Ring()
	if cur != nil && cur.R == 1 {
		add(health.CodeSingleCopy, 1, "degraded: single copy")
	}
	down := n.down(statuses)
	reasons = append(reasons, h.otherSecretReasons(down)...)
	if r := n.keys.unreadable.Load(); r != nil {
		reasons = append(reasons, *r)
	}
	if len(down) > 0 {
		reasons = append(reasons, health.Reason{Code: health.CodeNodeDown, Count: int64(len(down)), Text: health.DownText(down, size), Members: down})
	}
	add(health.CodeNoTolerance, h.noTolerance(statuses), "one more voter lost and nothing can be written")
	reasons = append(reasons, h.reportedReasons(statuses, size)...)
	reasons = append(reasons, health.JumpReasons(n.clock.times(), time.Duration(n.fsm.Settings().ClockProofMillis())*time.Millisecond)...)
	reasons = append(reasons, health.CertificateReasons(statuses, time.UnixMilli(n.clock.date()))...)
	reasons = append(append(reasons, health.SecretReasons(n.openSecrets())...), health.ProxyReasons(n.untrustedProxy.Load(), n.cfg.TrustedProxies, time.Now())...)
	reasons = append(reasons, health.LinkReasons(n.wrongLinks.Load(), time.Now())...)
	reasons = append(reasons, health.ReportReasons(n.fsm.Counts().Reports)...)
	if seen, last, err := n.fsm.Observed(); err == nil { // after an error the node halts
		reasons = append(reasons, health.BackupReasons(seen.Since, last.Date, n.clock.date())...)
	}
	reasons = append(reasons, n.backups.reasons(time.Now())...)
	paused := n.pausedTargets()
	add(health.CodeEventsPaused, int64(len(paused)), "S3 event delivery is paused since a restore for these targets: "+strings.Join(paused, ", "))
	if h.upgradeLate() {
		behind := behindLevel(n.fsm.Nodes(), statuses, n.fsm.KnownLevel())
		add(health.CodeUpgrade, int64(len(behind)), "members that keep the cluster from using what its new version can do: "+strings.Join(behind, ", "))
	}
	add(health.CodeNoRoom, int64(count(h.noRoom.Load())), "too few nodes have room for content: uploads are refused")
	if n.fsm.Level() >= meta.Level2 {
		missing, text := health.MissingLimits(n.fsm.Settings(), statuses)
		add(health.CodeUnlimited, missing, text)
	}
	if next != nil {
		left := int64(n.fsm.RingChange().Left)
		add(health.CodeRingChange, max(left, 1), fmt.Sprintf("ring %d is being filled: %d of %d partitions are still to be handed over", next.Version, left, storage.Partitions))
	}
	return reasons
}

// reportedReasons returns the health problems that members report about themselves. It adds one if
// the cluster has too few voters.
func (h *healthWatch) reportedReasons(statuses map[storage.NodeID]peer.Status, size int) []health.Reason {
	var reasons []health.Reason
	names := make(map[storage.NodeID]string, len(statuses))
	for id := range statuses {
		m, _ := h.n.fsm.Node(id)
		names[id] = cmp.Or(m.Name, string(id)) // this node has no record before it is a member
	}
	ids := slices.SortedFunc(maps.Keys(statuses), func(a, b storage.NodeID) int { return strings.Compare(names[a], names[b]) })
	one := func(holds bool) int64 { return int64(count(holds)) }
	floor := h.n.store.FloorBytes()
	for _, r := range []struct {
		code  string
		count func(peer.Status) int64 // 0: the reason is not about this member
		text  string
	}{
		{health.CodeCopies, func(st peer.Status) int64 { return st.Missing }, "copies that owners do not hold yet"},
		{health.CodeCorrupt, func(st peer.Status) int64 { return st.Corrupt }, "copies that failed their check and are being replaced"},
		{health.CodeLost, func(st peer.Status) int64 { return st.Lost }, "blobs of which no owner has a good copy: what is left of them is kept"},
		{health.CodeRebuild, func(st peer.Status) int64 { return one(st.Rebuilding) }, "nodes that replace a corrupt database of blobs"},
		{health.CodeScrub, func(st peer.Status) int64 { return one(st.ScrubLate) }, "nodes that have not read all their copies again in time"},
		{health.CodeDisk, func(st peer.Status) int64 { return one(health.DiskLow(st, floor)) }, "nodes below the floor of free space refuse uploads"},
		{health.CodeDiskSoon, func(st peer.Status) int64 { return one(health.DiskFilling(st, floor)) }, "nodes that will reach the floor of free space soon"},
		{health.CodeBallast, func(st peer.Status) int64 { return one(st.BallastOut) }, "nodes whose disk was full take no content until there is room"},
		{health.CodeDiskSlow, func(st peer.Status) int64 { return st.DiskSlow }, "operations of disks took very long, in the last minute"},
		{health.CodeLogLong, func(st peer.Status) int64 { return one(st.LogEntries > health.LogEntriesMax) }, "nodes whose Raft log is not shortened by snapshots"},
		{health.CodeRequestLog, func(st peer.Status) int64 { return one(st.LogFailing) }, "nodes whose log of API requests is not whole"},
	} {
		total, where := int64(0), []string{}
		for _, id := range ids {
			if count := r.count(statuses[id]); count > 0 {
				total, where = total+count, append(where, names[id])
			}
		}
		if total > 0 {
			reasons = append(reasons, health.Reason{Code: r.code, Count: total, Text: health.Where(r.text, where)})
		}
	}
	raft, _ := h.n.raft()
	if wanting := int64(h.n.voterTarget(size) - len(raft.Voters())); wanting > 0 {
		reasons = append(reasons, health.Reason{Code: health.CodeVoters, Count: wanting, Text: "members that should vote and do not yet"})
	}
	return reasons
}

// noTolerance returns 1 if at most a bare majority of the voters answers, so that the cluster can't afford to
// lose another one. Otherwise, and in a cluster with a single voter, it returns 0.
func (h *healthWatch) noTolerance(statuses map[storage.NodeID]peer.Status) int64 {
	voters, alive := h.n.votersThatAnswer(statuses)
	return int64(count(voters >= 2 && alive <= voters/2+1 && (voters == 2 || alive < voters)))
}

// now returns the node's health. The problems that make the node unready are evaluated during the
// call. Other problems, such as a voter that is down, come from the last periodic check.
func (h *healthWatch) now() health.Health {
	reasons := h.n.unready()
	out := health.Health{Status: "ok", Ready: len(reasons) == 0}
	h.mu.Lock()
	defer h.mu.Unlock()
	reasons = append(reasons, h.margins...)
	since, now := make(map[string]time.Time, len(reasons)), time.Now()
	for i, r := range reasons {
		at, known := h.since[r.Code]
		if !known {
			at = now
		}
		reasons[i].Since, since[r.Code] = at, at
	}
	h.since = since
	switch {
	case !out.Ready:
		out.Status = "unavailable"
	case slices.ContainsFunc(reasons, func(r health.Reason) bool { return !slices.Contains(health.Advisory, r.Code) }):
		out.Status = "degraded"
	}
	out.Reasons = append([]health.Reason{}, reasons...) // never null in JSON
	return out
}

// last returns the statuses of the members that answered the last health check, and the current health problems.
func (h *healthWatch) last() (map[storage.NodeID]peer.Status, []health.Reason) {
	reasons := h.now().Reasons
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.statuses, reasons
}

// Health returns the node's health report. The problems that make the node unready are evaluated during the
// call. Other problems, such as a voter that is down, come from the last periodic check, a few seconds ago.
func (s *Service) Health() Health {
	out := s.n.health.now()
	out.Lost = s.n.lost()
	return out
}

// Health is the state of a node and its cluster.
type Health = health.Health

// joinNamedMax is the maximum number of --join addresses in the command that a health report
// suggests for replacing a dead member.
const joinNamedMax = 3

// down returns the members that did not answer the last health check, sorted by
// name.
func (n *Node) down(statuses map[storage.NodeID]peer.Status) []health.DownMember {
	book := n.fsm.Nodes()
	var join []string
	for _, m := range book {
		if _, answered := statuses[m.ID]; answered && len(join) < joinNamedMax {
			join = append(join, m.RPC)
		}
	}
	voters, answering := n.votersThatAnswer(statuses)
	var down []health.DownMember
	for _, m := range book {
		if _, answered := statuses[m.ID]; answered {
			continue
		}
		since, noted := n.health.unreachable.Since(m.ID)
		if !noted { // it stopped answering during this check
			since = time.Now()
		}
		is := health.DownMember{
			ID: string(m.ID), Name: m.Name, RPC: m.RPC, Since: since.UTC().Truncate(time.Second), OtherSecret: n.health.unreachable.HadOtherSecret(m.ID),
		}
		if answering > voters/2 && !is.OtherSecret {
			is.Replace = replaceCommand(m, book, join)
		}
		down = append(down, is)
	}
	slices.SortFunc(down, func(a, b health.DownMember) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	return down
}

// votersThatAnswer returns the number of voters, and how many of them answered the last health
// check.
func (v *localView) votersThatAnswer(statuses map[storage.NodeID]peer.Status) (voters, answering int) {
	raft, ok := v.raft()
	if !ok {
		return 0, 0
	}
	all := raft.Voters()
	for _, id := range all {
		_, answered := statuses[id]
		answering += count(answered)
	}
	return len(all), answering
}

// compareStates compares the hash of this node's replicated state with the hashes of other nodes at
// the same index of the Raft log (invariant I10). If a majority has another state, this node stops,
// since its disk or its program is at fault. If no state has a majority, this node refuses all
// commands.
func (n *Node) compareStates(statuses map[storage.NodeID]peer.Status) {
	own, ok := statuses[n.self()]
	if !ok {
		return
	}
	at, agree, differ := health.CompareStates(own, statuses)
	majority := len(n.fsm.Nodes())/2 + 1
	if differ > 0 {
		n.logger.Error("replicated states differ", "index", at, "agree", agree, "differ", differ)
	}
	switch {
	case differ >= majority:
		n.faults.fail("its state is not the one that a majority has", &storage.Error{
			Op: "node.compareStates", Kind: storage.KindInternal, Err: fmt.Errorf("%w at index %d", propose.ErrDiverged, at),
			Text: "this node stops because its state is not the one that a majority has. Copy its data directory before you change it: " +
				"if another member was rolled back to a VM snapshot, it may have the only copy of acknowledged writes (docs/operate/troubleshooting.md#vm-and-disk-snapshots)",
		})
	case agree >= majority:
		n.proposer.Freeze(false) // the nodes that differ stop by themselves
	case differ > 0:
		n.proposer.Freeze(true)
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

// count converts true to 1 and false to 0.
func count(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

// unready returns the reasons why this node should get no requests now. It asks no
// other node, so load balancers may call it often. A full disk is no reason: the node
// still serves reads, and deletions that make room.
func (n *Node) unready() []health.Reason {
	var reasons []health.Reason
	add := func(holds bool, code, text string) {
		if holds {
			reasons = append(reasons, health.Reason{Code: code, Text: text, Count: 1})
		}
	}
	add(n.health.shutdown.Load(), health.CodeClosing, "this node is shutting down")
	raft, ok := n.raft()
	if !ok || !n.member.Load() {
		text := "this node is not a member of a cluster yet"
		if why := n.membership.joinProblem.Load(); why != nil {
			text += ": " + *why
		}
		add(true, health.CodeNotMember, text)
		return reasons
	}
	if r, wrong := n.addresses.wrongCluster(); wrong {
		reasons = append(reasons, r)
	}
	cur, _ := n.fsm.Ring()
	leaderless := cur == nil || time.Since(raft.LastContact()) > n.cfg.MaxStale && !n.readsWithoutLeader()
	add(leaderless, health.CodeNoLeader, "no leader, or no majority that this node can reach")
	behind := !n.follower.proven.Load() || n.reads.behindFor() > behindMax
	add(behind && !leaderless && !storage.BugEnabled(storage.BugReadyEarly), health.CodeBehind, "this node does not have all that is committed yet")
	if skew := n.health.skew.Load(); skew != 0 {
		reasons = append(reasons, health.Reason{Code: health.CodeSkew, Text: "this node's clock is off from the others'", Count: skew})
	}
	add(n.proposer.Frozen(), health.CodeDiverged, "nodes disagree about the state and none has a majority: nothing is written")
	return reasons
}

// Ready reports whether the node should get requests now: it has all committed
// entries and can take a write, unless its disk is full.
func (s *Service) Ready() bool { return len(s.n.unready()) == 0 }
