package testcluster_test

import (
	"testing"
	"time"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// Limits of the tests with processes.
const (
	gapMax    = 15 * time.Second // longest time without an acknowledged upload
	uploadMax = 60 * time.Second // longest time from the first try of an upload to its acknowledgement
)

// uploads are the options of clients that upload small contents, and some of several chunks.
func uploads(key string) workload.WritersOptions {
	return workload.WritersOptions{N: 4, Size: 1 << 10, Large: 300 << 10, Key: key}
}

// stopWriters stops writers once all their uploads are acknowledged.
func stopWriters(t *testing.T, w *workload.Writers) {
	t.Helper()
	if err := w.End(); err != nil {
		t.Error(err)
	}
	t.Logf("%d uploads acknowledged", w.Count())
}

// noLongGap fails the test if nothing was written for gapMax since the given time.
func noLongGap(t *testing.T, w *workload.Writers, since time.Time) {
	t.Helper()
	if gap, _ := w.Gaps(since, time.Now()); gap > testenv.Scale(gapMax) {
		t.Errorf("nothing was written for %s", gap)
	}
}

// TestProcesses kills real processes, which can neither close nor flush nor hand
// over anything.
func TestProcesses(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	t.Run("leader is killed", func(t *testing.T) { leaderProcessIsKilled(t, bin) })
	t.Run("all are killed", func(t *testing.T) { allProcessesAreKilled(t, bin) })
}

// leaderProcessIsKilled kills the leader. Reads through the other nodes never
// fail and writes go on. The killed node catches up after its restart and fetches
// its copies.
func leaderProcessIsKilled(t *testing.T, bin string) {
	t.Helper()
	p := processes.Start(t, bin, 3, processes.Options{})
	key := p.Account(1_000_000)
	began := time.Now()
	w := p.StartWriters(uploads(key))
	waitWrites(t, w, 50)
	leader := p.WaitLeader()
	before := p.Acked()
	readers := []*steadyReader{readSteadily(t, p, (leader+1)%3, before), readSteadily(t, p, (leader+2)%3, before)}
	p.Kill(leader)
	waitWrites(t, w, 100)
	for _, r := range readers {
		r.stop()
	}
	if now := p.WaitLeader(); now == leader {
		t.Errorf("node %d leads and is dead", leader)
	}
	p.Start(leader)
	waitWrites(t, w, 50)
	stopWriters(t, w)
	noLongGap(t, w, began)
	p.Check()
	stopProcesses(p)
}

// allProcessesAreKilled kills all nodes at once. No acknowledged content is lost,
// and each pending upload is charged at most once.
func allProcessesAreKilled(t *testing.T, bin string) {
	t.Helper()
	p := processes.Start(t, bin, 3, processes.Options{})
	key := p.Account(1_000_000)
	began := time.Now()
	w := p.StartWriters(uploads(key))
	for range 2 {
		waitWrites(t, w, 50)
		p.KillAll(0, 1, 2)
		for i := range p.Len() {
			p.Start(i)
		}
	}
	waitWrites(t, w, 50)
	stopWriters(t, w)
	noLongGap(t, w, began)
	p.Check()
	stopProcesses(p)
}

func stopProcesses(p *processes.Cluster) {
	for i := range p.Len() {
		p.Stop(i)
	}
}
