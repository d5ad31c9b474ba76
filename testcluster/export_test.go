package testcluster

import (
	"time"

	"ringbin/testcluster/links"
)

// PartialFaults are the faults during which the other nodes must make progress.
var PartialFaults = partialFaults

// Impair starts a partial failure of node i, which lasts until [Cluster.Heal].
func (c *Cluster) Impair(i int, kind links.Partial) { c.impair(i, kind) }

// WritePauseDuring injects a fault on node i, uploads through the other nodes for d, and returns the longest write pause.
func (c *Cluster) WritePauseDuring(f Fault, i int, d time.Duration) time.Duration {
	c.tb.Helper()
	pause, _ := (&faultSite{c: c, i: i}).injectAndCheckProgress(f, c.createProgressKey([]Fault{f}), d)
	return pause
}

// StallDisks blocks the syncs that [Sim.SlowDisk] would delay, until resume is called.
func (s *Sim) StallDisks(nodes ...int) (resume func()) {
	set := func(stalled bool) {
		for _, i := range nodes {
			s.machine(i).stall.Store(stalled)
		}
	}
	set(true)
	return func() { set(false) }
}
