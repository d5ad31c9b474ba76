package testcluster

import (
	"slices"
	"time"

	"ringbin/testcluster/internal/links"
	"ringbin/testcluster/workload"
)

// partialFaults let heartbeats or new connections pass, so their node still seems alive.
var partialFaults = []Fault{
	partialFault("small packets only", links.SmallPacketsOnly),
	partialFault("very slow sending", links.SlowSending),
	partialFault("very slow receiving", links.SlowReceiving),
	partialFault("connections dropped", links.ConnectionsDropped),
}

func partialFault(name string, kind links.Partial) Fault {
	return Fault{Name: name, partial: true, do: func(f *faultSite) func() {
		f.c.impair(f.i, kind)
		return f.c.Heal
	}}
}

func (c *Cluster) impair(i int, kind links.Partial) {
	c.faulted.Store(true)
	c.environment.network().Impair(i, kind)
}

// The load with which a test checks for progress during a fault.
const (
	progressTime    = 6 * time.Second
	progressWriters = 16 // for each node; their commands together need more than one packet
	progressBytes   = 4 << 10
	progressPause   = time.Second
)

// createProgressKey returns an API key for the uploads that check progress, or "" if none of the faults needs one. Call it
// before the first fault, because it does not retry.
func (c *Cluster) createProgressKey(faults []Fault) (key string) {
	c.tb.Helper()
	if slices.ContainsFunc(faults, func(f Fault) bool { return f.partial }) {
		_, key = c.Account(100_000_000)
	}
	return key
}

// injectAndCheckProgress injects a fault, and requires every other node to acknowledge uploads while it lasts. It
// returns the longest time that an upload took, including its retries. A slow machine only lengthens that time: the
// test fails if an upload is still not acknowledged after a minute of retries.
func (f *faultSite) injectAndCheckProgress(fault Fault, key string, atLeast time.Duration) (pause time.Duration, mend func()) {
	f.c.tb.Helper()
	mend = fault.do(f)
	writers := map[int]*workload.Writers{}
	for _, i := range f.otherNodes() {
		if f.c.Running(i) != nil {
			writers[i] = f.c.startWriters(workload.WritersOptions{N: progressWriters, Size: progressBytes, Key: key, Pause: progressPause, Nodes: []int{i}})
		}
	}
	time.Sleep(atLeast)
	for i, w := range writers {
		if err := w.End(); err != nil {
			f.c.tb.Errorf("%s on node %d: healthy node %d makes no progress: %v", fault.Name, f.i, i, err)
		}
		pause = max(pause, w.LongestUpload())
	}
	return pause, mend
}

// injectAlone injects the only fault of a healthy cluster. If it is a partial failure and the other nodes are a majority,
// they must make progress.
func (run *chaosRun) injectAlone(f Fault, site *faultSite, t Target) (mend func()) {
	run.c.tb.Helper()
	if !f.partial || len(run.c.members()) < 3 {
		return f.do(site)
	}
	from := run.w.Elapsed()
	pause, mend := site.injectAndCheckProgress(f, run.key, progressTime)
	run.partial = append(run.partial, workload.Span{from, run.w.Elapsed()})
	name := f.Name + ", " + string(t)
	run.c.tb.Logf("%s: longest write pause %.2f s", name, pause.Seconds())
	if run.rep.Pauses == nil {
		run.rep.Pauses = map[string]float64{}
	}
	run.rep.Pauses[name] = max(run.rep.Pauses[name], pause.Seconds())
	return mend
}
