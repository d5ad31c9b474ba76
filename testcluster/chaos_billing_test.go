//go:build !quick

package testcluster

import (
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

const (
	billingMonthsMax   = 40 // the clients' keys must outlive them, also on a clock that is a year ahead
	billingMonthsExtra = 10 // for a run in which something has not happened yet
)

// TestChaosBilling renews, extends, reverses and undoes during the faults of TestChaos. It needs a cluster of its own, because
// it skips months, which would expire the uploads of that test and invalidate its S3 signatures.
func TestChaosBilling(t *testing.T) {
	length := billingLength(t)
	t.Parallel()
	runBilling(t, length)
}

// TestSimBilling also loses unsynced parts of the Raft log, and is not slowed down by a busy machine.
func TestSimBilling(t *testing.T) {
	length := billingLength(t)
	Simulate(t, testenv.Seed(t), func(t *testing.T) { runBilling(t, length) }) //nolint:thelper // the body of a test
}

func billingLength(t *testing.T) time.Duration {
	t.Helper()
	text := os.Getenv("RINGBIN_CHAOS_TIME")
	if text == "" {
		t.Skip("takes a minute: make chaos and make sim run it")
	}
	length, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("RINGBIN_CHAOS_TIME: %v", err)
	}
	return length
}

// billingRun is a run with faults in which all clocks skip whole months.
type billingRun struct {
	chaosRun

	billing *workload.Billing
	months  atomic.Int64
}

func (run *billingRun) now() time.Time {
	return time.Now().Add(time.Duration(run.months.Load()) * workload.BillingPeriod)
}

func startBillingRun(t *testing.T) *billingRun {
	t.Helper()
	run := &billingRun{}
	c := Start(t, 3, Options{
		Journal: true,
		Drives:  func(int) []int64 { return []int64{16 << 30, 24 << 30} },
		Configure: func(_ int, cfg *node.Config) {
			cfg.Clock = run.now
			cfg.DriveTimeout, cfg.DriveCheckEvery = 3*time.Second, 200*time.Millisecond
		},
	})
	c.Configure(`{"clock_proof_seconds":1,"rate_limit_ip_per_minute":0}`)
	c.SetGrace(workload.BillingGrace)
	progressKey := c.Key(HashBin).Secret
	c.ForgetAccount(progressKey) // its uploads expire

	seed := testenv.Seed(t)
	run.billing = workload.StartBilling(t, c, c.clients, seed, run.now)
	t.Cleanup(func() { _ = run.billing.Stop() })
	run.chaosRun = chaosRun{
		c: c, w: &clusterWorkload{Clients: run.billing.Clients, c: c}, r: rand.New(rand.NewPCG(seed, 0)),
		rep: &Report{Seed: seed, Faults: map[string]int{}}, key: progressKey,
	}
	return run
}

// skipMonth returns once the cluster's date has followed the clocks. The date settles during the next faults, and only
// then are uploads renewed and erased.
func (run *billingRun) skipMonth() {
	run.c.logStep("month %d begins", run.months.Add(1))
	for i := range run.c.Len() {
		run.c.WaitFor("new date", func() bool { return run.now().Sub(time.UnixMilli(run.c.Node(i).Times().Date)) < time.Hour })
	}
}

// missing returns the operations that the run has not tested yet.
func (run *billingRun) missing() (names []string) {
	b := run.billing
	for name, count := range map[string]*atomic.Int64{
		"renewal": &b.Renewals, "renewal after a late deposit": &b.LateRenewals, "late extension": &b.Extensions,
		"extension after the erasure": &b.TooLate, "reversal": &b.Reversals, "retry": &b.Retried,
		"undo": &b.Undos, "undo after a revocation": &b.UndosAfterRevocation, "undo after a renewal": &b.UndosOfRenewed,
	} {
		if count.Load() == 0 {
			names = append(names, name)
		}
	}
	return names
}

func runBilling(t *testing.T, length time.Duration) {
	t.Helper()
	run := startBillingRun(t)
	c, w := run.c, run.w
	defer c.faults.muteCalls()()
	deck, schedule := c.possibleFaults(nil), rand.New(rand.NewPCG(run.rep.Seed, 4))
	schedule.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	w.More(20)

	month := max(workload.BillingMonth, length/(billingMonthsMax-billingMonthsExtra))
	faults, extra := 0, 0
	for !t.Failed() {
		if w.Elapsed() >= length {
			if len(run.missing()) == 0 || extra == billingMonthsExtra {
				break
			}
			extra++
		}
		run.billing.NextMonth(run.skipMonth)
		for end := w.Elapsed() + month; w.Elapsed() < end && !t.Failed(); faults++ {
			run.injectFault(deck[faults%len(deck)], randomTarget(schedule))
		}
	}
	run.rep.Seconds = w.Elapsed().Seconds()

	c.healAndStop(w)
	if t.Failed() {
		return
	}
	run.billing.CloseMonth()
	c.WaitConverged()
	c.replayLog(run.r)
	run.rep.Audit = w.Audit()
	run.printSummary(t, faults)
	for _, name := range run.missing() {
		t.Errorf("no %s happened during the faults", name)
	}
}

func (run *billingRun) printSummary(t *testing.T, faults int) {
	t.Helper()
	b, audit := run.billing, run.rep.Audit
	text := fmt.Sprintf("billing: %d months, %d faults, %.0f s, seed %d\n", run.months.Load(), faults, run.rep.Seconds, run.rep.Seed)
	line := func(name string, x, y int64) { text += fmt.Sprintf("  %-46s %d, %d\n", name, x, y) }
	line("renewals on time, after a late deposit", b.Renewals.Load(), b.LateRenewals.Load())
	line("late extensions, refused after the erasure", b.Extensions.Load(), b.TooLate.Load())
	line("undos of uploads, after a revoked renewal", b.Undos.Load(), b.UndosAfterRevocation.Load())
	line("undos just after a renewal, just before", b.UndosOfRenewed.Load(), b.UndosOfExpired.Load())
	line("reversals, ledger entries checked", b.Reversals.Load(), int64(audit.Entries))
	line("unknown outcomes, retried elsewhere", b.Unknown.Load(), b.Retried.Load())
	line("double charges, lost charges", int64(audit.DoubleCharges), int64(audit.LostCharges))
	line("contents paid for at the end, and erased", int64(audit.Blobs), int64(audit.Lost))
	_, _ = fmt.Fprint(t.Output(), text)
}
