package bench

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"ringbin/node/service/operations"
	"ringbin/storage"
)

func TestParseSizes(t *testing.T) {
	t.Parallel()
	got, err := parseSizes([]string{"65", "1KiB", "64KiB", "3MiB", "1GiB"})
	if diff := cmp.Diff([]int64{65, 1 << 10, 64 << 10, 3 << 20, 1 << 30}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	for _, s := range []string{"", "x", "-1", "0", "64", "2GiB", "1,5KiB", "99999999999999GiB"} {
		if got, err := parseSizes([]string{s}); err == nil || !strings.HasPrefix(err.Error(), "sizes: ") {
			t.Errorf("%q: %v, %v", s, got, err)
		}
	}
}

// TestTemplateNames checks that the CIDs of generated content are correct and
// differ, although only the last bytes are hashed each time.
func TestTemplateNames(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{65, 1 << 10, 1<<20 + 1} {
		template := newTemplate(size)
		seen := map[storage.CID]bool{}
		for range 3 {
			cid, tail, err := template.nextContent()
			if err != nil {
				t.Fatal(err)
			}
			if want := storage.SumCID(append(slices.Clip(template.head), tail...)); cid != want || cid.Size() != size {
				t.Errorf("%d bytes are named %s, not %s", size, cid, want)
			}
			seen[cid] = true
		}
		if len(seen) != 3 {
			t.Errorf("%d contents of %d bytes, not 3", len(seen), size)
		}
	}
}

// slowly returns a load in which every request takes the given time.
func slowly(l load, took time.Duration) load {
	l.prepare = func(*loadWorker) (send, error) {
		return func(ctx context.Context) error {
			sleep(ctx, took)
			return nil
		}, nil
	}
	return l
}

func run(t *testing.T, l load) loadResult {
	t.Helper()
	r, err := l.run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestClosedLoop checks that in a closed loop a slow answer only delays the next
// request.
func TestClosedLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := run(t, slowly(load{concurrency: 2, duration: time.Second}, 100*time.Millisecond))
		if r.ops != 20 || r.failed != 0 || r.elapsed != time.Second {
			t.Errorf("%d done, %d failed in %s", r.ops, r.failed, r.elapsed)
		}
		if p50, maximum := r.hist.ValueAtQuantile(50), r.hist.Max(); p50 < 99_000 || maximum > 101_000 {
			t.Errorf("between %d and %d us", p50, maximum)
		}
	})
}

// TestOpenLoopOmitsNothing checks that in an open loop requests stay due while
// answers are late, and that their delay counts. A server that takes 100 ms for
// requests that are due every 50 ms falls further and further behind.
func TestOpenLoopOmitsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := run(t, slowly(load{concurrency: 1, duration: time.Second, rate: 20}, 100*time.Millisecond))
		if r.ops != 20 || r.elapsed != 2*time.Second {
			t.Errorf("%d done in %s", r.ops, r.elapsed)
		}
		if maximum := r.hist.Max(); maximum < 1_040_000 || maximum > 1_060_000 { // due at 950 ms, answered at 2 s
			t.Errorf("the last one took %d us", maximum)
		}
		enough := run(t, slowly(load{concurrency: 4, duration: time.Second, rate: 20}, 100*time.Millisecond))
		if maximum := enough.hist.Max(); enough.ops != 20 || maximum > 101_000 {
			t.Errorf("with workers enough %d are done, and one took %d us", enough.ops, maximum)
		}
	})
}

func TestLoadStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if r := run(t, slowly(load{concurrency: 4, duration: time.Hour, opsMax: 10}, time.Second)); r.ops != 10 || r.elapsed > 3*time.Second {
			t.Errorf("%d done in %s, not 10", r.ops, r.elapsed)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := slowly(load{concurrency: 2, duration: time.Hour, rate: 1}, time.Minute).run(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("cancelled: %v", err)
		}
	})
}

// TestLoadCountsFailures checks that failed requests are counted and reported,
// and do not count as latencies.
func TestLoadCountsFailures(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int64
		l := load{concurrency: 1, duration: time.Hour, opsMax: 10, prepare: func(*loadWorker) (send, error) {
			return func(context.Context) error {
				if n.Add(1)%2 == 0 {
					return errors.New("no")
				}
				return nil
			}, nil
		}}
		r := run(t, l)
		if r.ops != 5 || r.failed != 5 || r.firstErr == nil || r.hist.TotalCount() != 5 {
			t.Errorf("%d done, %d failed (%v), %d latencies", r.ops, r.failed, r.firstErr, r.hist.TotalCount())
		}
	})
}

func TestKeySpread(t *testing.T) {
	t.Parallel()
	const draws = 20_000
	share := func(keys string) float64 {
		c := &content{cids: make([]storage.CID, 100)}
		c.freezeReadSet(keys)
		rng := rand.New(rand.NewPCG(1, 1))
		first := 0
		for range draws {
			if i := c.choose(rng); i >= 100 {
				t.Fatalf("%s: %d of 100", keys, i)
			} else if i == 0 {
				first++
			}
		}
		return float64(first) / draws
	}
	if s := share(keysUniform); math.Abs(s-0.01) > 0.005 {
		t.Errorf("uniform: the first of 100 has %g", s)
	}
	if s := share(keysZipf); s < 0.1 {
		t.Errorf("zipf: the first of 100 has only %g", s)
	}
}

func TestParseMetrics(t *testing.T) {
	t.Parallel()
	const page = `# HELP a b
# TYPE a counter
a 1
b{by="x y",c="d"} 2.5e+06

c NaN
`
	got, err := parseMetrics(strings.NewReader(page))
	if err != nil || got["a"] != 1 || got[`b{by="x y",c="d"}`] != 2.5e6 || len(got) != 3 {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := parseMetrics(strings.NewReader("a b\n")); err == nil {
		t.Error("a text is no number")
	}
}

// samples returns the metrics of two nodes before an upload of 100 bytes to each,
// after it, and when the nodes are idle again.
func samples() (before, after, settled sample) {
	of := func(cpu, written, stored, unflushed, flushed float64) map[string]float64 {
		return map[string]float64{
			metricCPU: cpu, metricWritten: written, metricStored: stored, metricUnflushed: unflushed,
			metricStoreBy + `flush"}`: flushed, metricRounds: written / 100, metricCommands: cpu,
		}
	}
	before = sample{of(1, 100, 0, 0, 0), of(2, 0, 50, 10, 5)}
	after = sample{of(3, 300, 100, 100, 0), of(3, 100, 150, 110, 5)}
	settled = sample{of(4, 500, 100, 50, 100), of(3, 200, 150, 60, 105)}
	return before, after, settled
}

func TestRowOfSamples(t *testing.T) {
	t.Parallel()
	before, after, settled := samples()
	row := Row{Kind: workPut, Ops: 10, WrittenPerByte: -1, CommandsPerRound: -1}
	row.setCPUUsage(before, after)
	row.setBackgroundCost(before, after, settled)
	want := Row{
		Kind: workPut, Ops: 10, ServerCPUMicros: 300_000, AfterCPUMicros: 100_000,
		WrittenPerByte:      3.5, // 600 bytes written, and 100 still in the log only
		StoreWrittenPerByte: map[string]float64{"flush": 1, "unflushed": 0.5},
		CommandsPerRound:    1, // 3 commands in 3 rounds
	}
	if diff := cmp.Diff(want, row); diff != "" {
		t.Error(diff)
	}
	// After the restart of a node, or without nodes, no value is known.
	for _, s := range [][2]sample{{after, before}, {sample{}, sample{}}} {
		row := Row{Ops: 10, WrittenPerByte: -1, CommandsPerRound: -1}
		row.setCPUUsage(s[0], s[1])
		row.setBackgroundCost(s[0], s[1], s[1])
		if row.ServerCPUMicros != -1 || row.WrittenPerByte != -1 || row.CommandsPerRound != -1 {
			t.Errorf("%+v", row)
		}
	}
}

// TestIsSettled checks that a cluster counts as settled only if its ring no
// longer changes and every member owns its part.
func TestIsSettled(t *testing.T) {
	t.Parallel()
	settled := func(nodes int) *operations.ClusterStatus {
		s := &operations.ClusterStatus{RingVersion: 1, R: min(3, nodes)}
		for i := range nodes {
			s.Nodes = append(s.Nodes, operations.MemberStatus{Alive: true, Voter: i < 5 && nodes != 4 || i < 3, Partitions: 1})
		}
		return s
	}
	for _, nodes := range []int{1, 3, 4, 5, 7} {
		if !hasFinalLayout(settled(nodes), nodes) {
			t.Errorf("%d nodes are not settled", nodes)
		}
		for name, change := range map[string]func(*operations.ClusterStatus){
			"no ring":       func(s *operations.ClusterStatus) { s.RingVersion = 0 },
			"a next ring":   func(s *operations.ClusterStatus) { s.NextRing = 2 },
			"too few":       func(s *operations.ClusterStatus) { s.Nodes = s.Nodes[1:] },
			"fewer copies":  func(s *operations.ClusterStatus) { s.R-- },
			"one is down":   func(s *operations.ClusterStatus) { s.Nodes[0].Alive = false },
			"one is empty":  func(s *operations.ClusterStatus) { s.Nodes[nodes-1].Partitions = 0 },
			"one less vote": func(s *operations.ClusterStatus) { s.Nodes[0].Voter = false },
		} {
			s := settled(nodes)
			if change(s); hasFinalLayout(s, nodes) {
				t.Errorf("%d nodes, %s: settled", nodes, name)
			}
		}
	}
}

func TestGoals(t *testing.T) {
	t.Parallel()
	floor := func(kind string, size int64, cpu float64) Row {
		return Row{Kind: "floor " + kind, SizeBytes: size, ServerCPUMicros: cpu}
	}
	r := &Report{
		Floors: []Row{floor(workGet, kib, 25), floor(workPut, kib, 30), floor(workGet, mib, 250), floor(workPut, mib, 500)},
		Rows: []Row{
			{Kind: workPut, SizeBytes: kib, ServerCPUMicros: 600, WrittenPerByte: 3.5, CommandsPerRound: 20},
			{Kind: workGet, SizeBytes: kib, ServerCPUMicros: 100, WrittenPerByte: -1},
			{Kind: workPut, SizeBytes: 16 * mib, ServerCPUMicros: 64_000, WrittenPerByte: 1.1},
		},
		BusyBytes: 301 * mib, IdleBytes: 61 * mib, IdleCPUs: 0.012,
	}
	got := map[string]string{}
	for _, g := range evaluateGoals(r) {
		got[g.Name] = g.LimitText() + ": " + g.verdict()
	}
	want := map[string]string{
		"CPU of put 1 KiB":             "<= 19.2x = 576 us: missed: 1.04 times the goal",
		"CPU of get 1 KiB":             "<= 2.34x = 58 us: missed: 1.71 times the goal",
		"CPU of put 16 MiB":            "<= 11.5x = 92000 us: met",
		"written per byte, 1 KiB":      "<= 3.00 B/B: missed: 1.17 times the goal",
		"written per byte, 16 MiB":     "<= 1.10 B/B: met",
		"commands in a log append":     ">= 24 : missed: 0.83 times the goal",
		"memory, idle":                 "<= 60 MiB: missed: 1.02 times the goal",
		"CPU of an idle node":          "<= 5.00 ms/s: met",
		"memory, 16 uploads of 64 MiB": "<= 300 MiB: missed: 1.00 times the goal",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
