package testcluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/api/chaos"
	"ringbin/cluster"
	"ringbin/storage"
	"ringbin/testcluster/internal/history"
	"ringbin/testcluster/internal/replay"
	"ringbin/testcluster/wait"
	"ringbin/testcluster/workload"
)

// Chaos configures a run with faults. The zero value injects each fault that the cluster can have once.
type Chaos struct {
	// Seed determines the order of the faults. 0: the seed of the simulation, or RINGBIN_CHAOS_SEED, or a new one.
	Seed uint64
	// Time is the minimum length of the run. See also Kinds.
	Time time.Duration
	// Spenders is the number of built-in clients that spend money. 0: two.
	Spenders int
	// Kinds is the number of different faults that must happen before the run ends. 0 means all
	// faults.
	Kinds int
	// Only, when not empty, lists the names of the faults that may happen.
	Only []string
	// RetriedLeast makes the test fail unless clients retried at least this many operations on another
	// node after getting no definite answer. A run with fewer has not exercised retries enough.
	RetriedLeast int
	// RefillBytes, if above 0, adds a final step: it uploads this many bytes and wipes one node's
	// blobs. The report has the time that the node needs to fetch them again.
	RefillBytes int64
	// Coding makes RunChaos upload content that can be coded, and change erasure_coding and s3.encryption between the faults, with a short
	// grace period. A node of Options.Later joins after a third of the run, and leaves after two thirds.
	Coding bool
	// Moves adds a client that renames a folder in the dashboard. It needs cluster level 8.
	Moves bool
	// RetriedWrites, if above 0, adds clients of the four APIs other than S3, whose link has faults all the time.
	// RunChaos continues until they have had to retry this many writes. It needs cluster level 8.
	RetriedWrites int
	// Workloads are the test's own clients, which run concurrently. Each function performs one operation, and is called
	// again and again until the last fault is healed. The test fails if a call returns an error, or outlasts its context,
	// which expires after 90 seconds.
	Workloads []func(ctx context.Context) error
}

// Report is the result of a run with faults.
type Report struct {
	Seed         uint64          `json:"seed"`
	Seconds      float64         `json:"seconds"`
	Nodes        int             `json:"nodes"`
	Writes       int             `json:"acknowledged_writes"`
	Reads        int             `json:"content_reads"`
	Unknown      int64           `json:"tries_with_unknown_outcome"`
	Retried      int64           `json:"unknown_outcomes_retried_elsewhere"`
	Burned       int64           `json:"burned_pastes"`
	Unread       int64           `json:"burned_for_nobody"`
	ReadMore     int64           `json:"burned_and_read_more_than_once"`
	Moves        int64           `json:"folder_moves,omitempty"`
	MovesResumed int64           `json:"folder_moves_resumed,omitempty"`
	History      history.Verdict `json:"history"`
	Audit        workload.Audit  `json:"audit"`
	Faults       map[string]int  `json:"faults"`
	Losses       int             `json:"leader_losses"`
	GapP50       float64         `json:"failover_gap_p50_seconds"`
	GapP99       float64         `json:"failover_gap_p99_seconds"`
	GapMax       float64         `json:"failover_gap_max_seconds"`
	Gaps         []Gap           `json:"failover_gaps"`        // one per lost leader, the longest first
	ReadGapMax   float64         `json:"read_gap_max_seconds"` // while a node was up
	RefillBytes  int64           `json:"refill_bytes"`
	Refill       float64         `json:"refill_seconds"`
	RefillPerGiB float64         `json:"refill_seconds_per_gib"`
	Replayed     replay.Result   `json:"replay"`
	// Pauses has the longest write pause of the healthy nodes for each partial failure and target.
	Pauses map[string]float64 `json:"partial_failure_pause_seconds,omitempty"`
	Coding CodingReport       `json:"coding,omitzero"`
	// Skipped lists the faults in Chaos.Only that this cluster cannot have.
	Skipped []string `json:"skipped_faults,omitempty"`
	// RetriedWrites and Verdict cover the clients of Chaos.RetriedWrites.
	RetriedWrites int64         `json:"retried_writes,omitempty"`
	Verdict       chaos.Verdict `json:"verdict,omitzero"`
}

// Gap is the write outage after the loss of one leader: the longest time without an acknowledged
// write. The field Seconds excludes the time in which the test kept all machines off.
type Gap struct {
	Fault   string  `json:"fault"`
	Seconds float64 `json:"seconds"`
	WithOff float64 `json:"with_machines_off_seconds"`
}

// gapsShown is the number of longest gaps that Print lists.
const gapsShown = 5

// gapAfter decides which write outages are blamed on the loss of a leader: those that begin at
// most this long after the loss. Outages that begin later have another cause.
const gapAfter = 3 * time.Second

// simTurnPause gives simulated clients about the rate of real ones. Computing takes no virtual time, so without it a
// fault that lasts seconds would cost minutes and gigabytes.
const simTurnPause = 200 * time.Millisecond

// RunChaos injects and heals faults, one after the other, while clients work. Then it checks the
// cluster's invariants. It skips the faults that this cluster cannot have, and logs what they need.
func (c *Cluster) RunChaos(o Chaos) Report {
	c.tb.Helper()
	o = c.completeOptions(o)
	deck := c.possibleFaults(o.Only)
	defer c.faults.muteCalls()()

	// How many numbers a fault draws depends on timing, so the schedule has a generator of its own.
	schedule := rand.New(rand.NewPCG(o.Seed, 0))
	r := rand.New(rand.NewPCG(o.Seed, 3))
	w := c.startClients(o)
	w.More(20)
	rep := Report{Seed: o.Seed, Nodes: len(c.members()), Faults: map[string]int{}}
	rep.Skipped = slices.DeleteFunc(slices.Clone(o.Only), func(name string) bool { return c.missingFor(c.faultNamed(name)) == "" })
	run := &chaosRun{c: c, w: w, r: r, rep: &rep}
	run.key = c.createProgressKey(deck)
	kinds := o.Kinds
	if kinds == 0 {
		kinds = len(deck)
	}
	var coding *chaosCoding
	if o.Coding {
		coding = run.startCoding(o)
	}
	schedule.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	for k := 0; k < kinds || w.needsMoreFaults(o); k++ {
		if k > 0 && k%len(deck) == 0 {
			schedule.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		run.injectFault(deck[k%len(deck)], randomTarget(schedule))
		if c.tb.Failed() {
			break
		}
		if o.Coding {
			coding.afterFault(deck[k%len(deck)], min(float64(k+1)/float64(kinds), w.Elapsed().Seconds()/o.Time.Seconds()))
		}
	}
	rep.Seconds = w.Elapsed().Seconds()
	c.healAndStop(w)
	if o.Coding && !c.tb.Failed() {
		coding.finish()
	}
	c.checkRun(w, o, &rep)
	run.reportOutages()
	return rep
}

// needsMoreFaults reports whether a run is still too short, or has caused too few retries.
func (w *clusterWorkload) needsMoreFaults(o Chaos) bool {
	lacksUnknownOutcomes := w.Retried.Load() < int64(o.RetriedLeast) && w.Elapsed() < 2*o.Time
	lacksRetriedWrites := w.retriers != nil && w.retriers.Retried.Load() < int64(o.RetriedWrites)
	return w.Elapsed() < o.Time || lacksUnknownOutcomes || lacksRetriedWrites
}

// startClients starts the built-in clients of a run, and those of the test.
func (c *Cluster) startClients(o Chaos) *clusterWorkload {
	c.tb.Helper()
	c.chaosSeed = o.Seed
	if slices.ContainsFunc(c.members(), func(i int) bool { return c.Running(i) == nil || c.hasCutLink(i) }) {
		c.logStep("all nodes are healed and started, because one more fault could leave no majority")
		c.healAndRestart()
	}

	w := c.startWorkload(o.Spenders, o.Seed)
	if c.Sim() != nil {
		w.Pace(simTurnPause)
	}
	if o.Moves {
		w.AddMover()
	}
	if o.RetriedWrites > 0 {
		w.startRetriers(o)
	}
	for i, step := range o.Workloads {
		name := fmt.Sprintf("Chaos.Workloads[%d]", i)
		w.AddClient(name, step, func() { c.faults.add("%s fails", name) })
	}
	return w
}

func randomTarget(r *rand.Rand) Target { return []Target{Leader, Follower, Owner}[r.IntN(3)] }

// chaosRun is the state of one test run that injects faults while clients use the cluster.
type chaosRun struct {
	c         *Cluster
	w         *clusterWorkload
	r         *rand.Rand
	rep       *Report
	key       string // for the uploads that check progress
	losses    []loss
	pauses    []workload.Span // periods in which clients were paused
	partial   []workload.Span // periods with a partial failure, whose write pauses are reported separately
	outages   []workload.Span // periods in which no node was up
	copyTimes []workload.Span // periods spent copying disks, which only a simulated power loss needs
	off       []workload.Span // periods in which the test kept all machines off, including copyTimes
}

// loss records when the cluster lost its leader, and which injected fault caused that.
type loss struct {
	at    time.Duration
	fault string
}

// RunFaults injects several faults at the same time, each on its own target, and heals them. Then it
// checks the cluster's invariants. Tests use it for each of [Faults] alone, and for pairs of them.
func (c *Cluster) RunFaults(o Chaos, faults []Fault, targets []Target) Report {
	c.tb.Helper()
	o = c.completeOptions(o)
	faults = c.completeFaults(faults, targets)
	defer c.faults.muteCalls()()

	r := rand.New(rand.NewPCG(o.Seed, 0))
	w := c.startClients(o)
	w.More(10)
	rep := Report{Seed: o.Seed, Nodes: len(c.members()), Faults: map[string]int{}}
	run := &chaosRun{c: c, w: w, r: r, rep: &rep, key: c.createProgressKey(faults)}
	if slices.ContainsFunc(faults, func(f Fault) bool { return f.Whole }) {
		run.waitFullyReplicated()
	}
	sites := make([]*faultSite, len(faults))
	for i, f := range faults {
		sites[i] = c.chooseFaultSite(w, f, targets[i], r) // pick all targets first: after a fault, the leader may be unknown
	}
	var mends []func()
	for i, f := range faults {
		rep.Faults[f.Name]++
		c.logFault(f, sites[i].i, targets[i])
		if len(faults) == 1 {
			mends = append(mends, run.injectAlone(f, sites[i], targets[i]))
		} else { // two faults may leave no healthy majority
			mends = append(mends, f.do(sites[i]))
		}
		sites[i].pause()
	}
	c.holdFaults(time.Duration(500+r.IntN(1500))*time.Millisecond, faults...) // random, so that some faults outlast an election

	for _, site := range sites { // healing another fault may start the node, which needs a disk that works
		if c.nodes[site.i].disk != nil && len(faults) > 1 {
			site.healDisk()
		}
	}
	for _, mend := range mends {
		mend()
	}
	c.WaitReady()
	w.More(10)
	rep.Seconds = w.Elapsed().Seconds()
	c.finish(w, o, &rep)
	return rep
}

// injectFault injects one fault, heals it, and returns once writes succeed again.
func (run *chaosRun) injectFault(f Fault, t Target) {
	run.c.tb.Helper()
	if f.Whole {
		run.waitFullyReplicated()
	}
	site := run.c.chooseFaultSite(run.w, f, t, run.r)
	at := run.w.Elapsed()
	if f.Losing && (t == Leader || f.Single) {
		run.losses = append(run.losses, loss{at, f.Name})
	}
	run.rep.Faults[f.Name]++
	run.c.logFault(f, site.i, t)
	copied := run.c.copying.Load()
	mend := run.injectAlone(f, site, t)
	if d := time.Duration(run.c.copying.Load() - copied); d > 0 {
		run.copyTimes = append(run.copyTimes, workload.Span{at, at + d})
		if !f.All {
			run.off = append(run.off, workload.Span{at, at + d})
		}
	}
	// The duration is random on purpose: some faults outlast an election and some
	// do not.
	run.c.holdFaults(time.Duration(run.r.IntN(1500))*time.Millisecond, f)
	if f.All {
		run.off = append(run.off, workload.Span{at, run.w.Elapsed()})
	}
	mend()
	run.c.WaitReady()
	if f.Whole {
		run.waitFullyReplicated()
	}
	run.w.More(10)
	if f.All {
		run.outages = append(run.outages, workload.Span{at, run.w.Elapsed()})
	}
}

// holdFaults lets faults last for some time. If the other nodes may elect a leader meanwhile, that time grows with
// Raft's timeouts, so that the same share of faults outlasts an election.
func (c *Cluster) holdFaults(d time.Duration, faults ...Fault) {
	mayCauseElection := func(f Fault) bool { return (f.Losing || f.peer) && !f.Single }
	if slices.ContainsFunc(faults, mayCauseElection) {
		d = c.scaleWithElections(d)
	}
	time.Sleep(d)
}

// waitFullyReplicated pauses the clients until each node has copies of all content that the ring assigns to
// it.
func (run *chaosRun) waitFullyReplicated() {
	run.c.tb.Helper()
	from := run.w.Elapsed()
	resume := run.w.Pause()
	defer resume()
	run.c.WaitConverged()
	run.pauses = append(run.pauses, workload.Span{from, run.w.Elapsed()})
}

// reportOutages adds outages to the report: the longest time without a successful write after each loss of a leader,
// and the longest time without a successful read while nodes were up. It ignores periods in which the test paused the
// clients.
func (run *chaosRun) reportOutages() {
	gaps := make([]Gap, 0, len(run.losses))
	except := slices.Concat(run.pauses, run.partial)
	for _, l := range run.losses {
		around := workload.Span{l.at, l.at + gapAfter}
		gaps = append(gaps, Gap{
			Fault: l.fault, Seconds: run.w.WriteGap(around, except, run.off).Seconds(),
			WithOff: run.w.WriteGap(around, except, run.copyTimes).Seconds(),
		})
	}
	slices.SortFunc(gaps, func(a, b Gap) int { return cmp.Compare(b.Seconds, a.Seconds) })
	run.rep.Gaps, run.rep.Losses = gaps, len(gaps)
	if n := len(gaps); n > 0 {
		run.rep.GapP50, run.rep.GapP99, run.rep.GapMax = gaps[(n-1)/2].Seconds, gaps[n/100].Seconds, gaps[0].Seconds
	}
	whole := workload.Span{0, time.Duration(run.rep.Seconds * float64(time.Second))}
	run.rep.ReadGapMax = run.w.ReadGap(whole, slices.Concat(run.pauses, run.outages)).Seconds()
}

// finish ends all faults, stops the workload and checks everything that happened.
// If the test failed, it saves the history.
func (c *Cluster) finish(w *clusterWorkload, o Chaos, rep *Report) {
	c.tb.Helper()
	c.require(w != nil && w.Clients != nil, "finish needs the result of startWorkload")
	if rep == nil {
		rep = &Report{}
	}
	defer c.faults.muteCalls()()
	c.healAndStop(w)
	c.checkRun(w, o, rep)
}

// healAndStop ends all faults, and then the workload.
func (c *Cluster) healAndStop(w *clusterWorkload) {
	c.tb.Helper()
	for i := range c.nodes {
		c.SetClock(i, 0)
	}
	c.healAndRestart()
	if err := w.Stop(); err != nil {
		w.ReportFailures()
	}
}

// checkRun checks everything that happened, after the workload has stopped.
func (c *Cluster) checkRun(w *clusterWorkload, o Chaos, rep *Report) {
	c.tb.Helper()
	c.tb.Logf("the faults are healed; the final checks restart each node, and can take a minute")
	c.WaitConverged()
	// Replay the Raft log first. The other checks take minutes, and a snapshot in that time would truncate the log.
	rep.Replayed = c.replayLog(rand.New(rand.NewPCG(o.Seed, 1)))
	rep.Writes, rep.Reads = w.Acknowledged()
	rep.Unknown, rep.Retried = w.Unknown.Load(), w.Retried.Load()
	rep.Burned, rep.Unread, rep.ReadMore = w.Burned.Load(), w.Unread.Load(), w.ReadMore.Load()
	rep.Moves, rep.MovesResumed = w.Moves.Load(), w.MovesResumed.Load()
	rep.History = w.History.Check()
	for _, v := range rep.History.Violations {
		c.tb.Errorf("I4: no order explains what clients saw of %s", v)
	}
	if rep.Retried < int64(o.RetriedLeast) {
		c.tb.Errorf("%d operations with an unknown outcome were retried elsewhere, want %d: the run proves nothing about them", rep.Retried, o.RetriedLeast)
	}
	if w.retriers != nil {
		w.checkRetriers(rep)
	}
	if o.RefillBytes > 0 {
		c.measureRecoveryAfterWipe(o, rep)
	}
	rep.Audit = w.Audit()
	c.restartAndFsck(true)
	if c.tb.Failed() {
		c.tb.Logf("the history is kept in %s", w.History.Save(c.tb))
	}
}

// replayLog replays a node's Raft log onto empty metadata. The result must be the cluster's state
// (invariant I10). If a node's log has no entries after its newest snapshot, replayLog uses the
// next node.
func (c *Cluster) replayLog(r *rand.Rand) replay.Result {
	c.tb.Helper()
	for i := range c.nodes {
		if c.Running(i) == nil {
			continue
		}
		index, hash, err := c.Node(i).StateHash()
		if err != nil {
			c.tb.Errorf("state hash: %v", err)
			continue
		}
		c.Kill(i)
		fs := vfs.Default // bbolt works only on real files
		if c.nodes[i].cfg.RaftLog == cluster.LogPebble {
			fs = c.dataFS(i)
		}
		rep, err := replay.Run(fs, filepath.Join(c.nodes[i].cfg.DataDir, "raft"), index, hash, r)
		c.Restart(i)
		c.WaitReady()
		if err != nil {
			c.tb.Errorf("I10: the log of node %d, applied again: %v", i, err)
		}
		if rep.Entries > 0 {
			return rep
		}
	}
	c.tb.Error("I10: no node has a log that could be applied again")
	return replay.Result{}
}

// measureRecoveryAfterWipe uploads test data, deletes one node's blobs, and measures how long that node takes to
// fetch them from its peers.
func (c *Cluster) measureRecoveryAfterWipe(o Chaos, rep *Report) {
	c.tb.Helper()
	_, key := c.Account(1_000_000)
	r := rand.New(rand.NewPCG(o.Seed, 2))
	const each = 1 << 20
	var cids []storage.CID
	for n := int64(0); n < o.RefillBytes; n += each {
		b := make([]byte, each)
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		if _, _, err := c.Client(0, key).Put(b, 30); err != nil {
			c.tb.Errorf("upload: %v", err)
			return
		}
		cids = append(cids, storage.SumCID(b))
	}
	c.WaitConverged()
	i := c.otherMember(c.WaitLeader(), 0)
	ring, _ := c.Node(i).Rings()
	owned := int64(0) // among more than three nodes, each has only a part
	for _, cid := range cids {
		if ring.Owns(c.ID(i), cid) {
			owned += each
		}
	}
	c.WipeBlobs(i)
	for d := range c.Drives(i) {
		c.ReplaceDrive(i, d)
	}
	start := time.Now()
	c.Restart(i)
	wait.Until(c.tb, convergeWait, "copies back", func() string {
		if n := c.Running(i); !n.Settled() {
			return fmt.Sprintf("%+v", n.Replication())
		}
		return ""
	})
	rep.Refill = time.Since(start).Seconds()
	rep.RefillBytes = c.storedBytes(i) // less than before the wipe: unreferenced blobs are not fetched
	if rep.RefillBytes < owned {
		c.tb.Errorf("%d bytes came back of %d", rep.RefillBytes, owned)
	}
	rep.RefillPerGiB = rep.Refill / float64(rep.RefillBytes) * (1 << 30)
	c.WaitConverged()
}

// storedBytes returns the size of all copies on a node, in bytes; 0 if the node
// does not answer.
func (c *Cluster) storedBytes(i int) int64 {
	a, err := c.Operator(i).Do("GET", "/api/admin/cluster", nil, nil)
	if err != nil {
		return 0
	}
	var s struct {
		Node  string
		Nodes []struct {
			ID    string
			Bytes int64
		}
	}
	if a.JSON(&s) != nil {
		return 0
	}
	for _, n := range s.Nodes {
		if n.ID == s.Node {
			return n.Bytes
		}
	}
	return 0
}

// Print writes the report as text, followed by one line of JSON.
func (rep Report) Print(to io.Writer) {
	var w bytes.Buffer
	line := func(name string, v any) { fmt.Fprintf(&w, "  %-46s %v\n", name, v) }
	fmt.Fprintf(&w, "chaos: %d nodes, %.0f s, seed %d\n", rep.Nodes, rep.Seconds, rep.Seed)
	fmt.Fprintln(&w, "  these figures cover only the built-in clients")
	line("operations acknowledged", rep.Writes)
	line("contents acknowledged, and lost", fmt.Sprintf("%d, %d", rep.Audit.Blobs, rep.Audit.Lost))
	line("likewise, lost with any one node stopped", rep.Audit.LostWithout)
	line("objects in buckets, and wrong answers", fmt.Sprintf("%d, %d", rep.Audit.Objects, rep.Audit.ObjectsWrong))
	if rep.Moves > 0 {
		line("folders moved, found half-way", fmt.Sprintf("%d, %d", rep.Moves, rep.MovesResumed))
	}
	line("ledger entries joined with the journal", rep.Audit.Entries)
	line("double charges, lost charges", fmt.Sprintf("%d, %d", rep.Audit.DoubleCharges, rep.Audit.LostCharges))
	line("unknown outcomes, retried elsewhere", fmt.Sprintf("%d, %d", rep.Unknown, rep.Retried))
	if v := rep.Verdict; v.Acknowledged > 0 {
		line("writes over a breaking link, retried", fmt.Sprintf("%d, %d", v.Acknowledged, rep.RetriedWrites))
		line("of those lost, duplicated, charged wrongly", fmt.Sprintf("%d, %d, %d", len(v.Lost), len(v.Duplicates), len(v.WrongCharges)))
	}
	line("pastes burned, got by nobody, by more than one", fmt.Sprintf("%d, %d, %d", rep.Burned, rep.Unread, rep.ReadMore))
	line("operations in the history, of objects", fmt.Sprintf("%d, %d", rep.History.Operations, rep.History.Objects))
	line("strong reads checked, violations, undecided", fmt.Sprintf("%d, %d, %d", rep.History.Reads, len(rep.History.Violations), rep.History.Undecided))
	line("copies on disks, garbage in grace, beyond it", fmt.Sprintf("%d, %d, %d", rep.Audit.Copies, rep.Audit.Garbage, rep.Audit.GarbageLate))
	if x := rep.Coding; x.Settings > 0 {
		line("changes of erasure_coding, of members", fmt.Sprintf("%d, %d", x.Settings, x.Resizes))
		line("contents coded, recoded, decoded", fmt.Sprintf("%d, %d, %d", x.Coded, x.Recoded, x.Decoded))
		line("replaced blobs erased, shards audited", fmt.Sprintf("%d, %d", x.Erased, rep.Audit.Shards))
	}
	line("log entries replayed, ways, other states", fmt.Sprintf("%d, %d, %d", rep.Replayed.Entries, rep.Replayed.Ways, rep.Replayed.Differ))
	line("write gap around a lost leader, p50/p99/max", fmt.Sprintf("%.2f/%.2f/%.2f s of %d", rep.GapP50, rep.GapP99, rep.GapMax, rep.Losses))
	for _, g := range rep.Gaps[:min(len(rep.Gaps), gapsShown)] {
		line("  among the longest", fmt.Sprintf("%.2f s, %s; %.2f s with machines off", g.Seconds, g.Fault, g.WithOff))
	}
	for _, name := range slices.Sorted(maps.Keys(rep.Pauses)) {
		line("write pause: "+name, fmt.Sprintf("%.2f s", rep.Pauses[name]))
	}
	line("read gap, max", fmt.Sprintf("%.2f s in %d reads", rep.ReadGapMax, rep.Reads))
	if rep.RefillBytes > 0 {
		line("full copies after a node lost its blobs", fmt.Sprintf("%.2f s for %d MiB, %.0f s per GiB", rep.Refill, rep.RefillBytes>>20, rep.RefillPerGiB))
	}
	total := 0
	for _, n := range rep.Faults {
		total += n
	}
	fmt.Fprintf(&w, "  %d faults of %d kinds of %d\n", total, len(rep.Faults), len(Faults))
	for _, name := range slices.Sorted(maps.Keys(rep.Faults)) {
		fmt.Fprintf(&w, "    %-24s%s %d\n", name, strings.Repeat(" ", 20), rep.Faults[name])
	}
	if len(rep.Skipped) > 0 {
		fmt.Fprintf(&w, "  requested, but skipped: %q\n", rep.Skipped)
	}
	if b, err := json.Marshal(rep); err == nil {
		fmt.Fprintf(&w, "%s\n", b)
	}
	_, _ = to.Write(w.Bytes()) // the output of a test
}
