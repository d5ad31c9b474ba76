package testcluster

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// loggedFaultsMax is the number of newest steps that a failed test prints.
const loggedFaultsMax = 2000

// faultLog lists what a test has done to its cluster, in order.
type faultLog struct {
	started time.Time

	mu    sync.Mutex // protects the fields below
	lines []string
	count int
	muted int
}

// newFaultLog returns an empty log, or that of the test's simulation, which has faults of its own.
func newFaultLog(tb testing.TB) *faultLog {
	tb.Helper()
	if sim := SimOf(tb); sim != nil {
		return sim.faults
	}
	return &faultLog{started: time.Now()}
}

// add records a step.
func (l *faultLog) add(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count++
	line := fmt.Sprintf("%3d. %7.2f s  %s", l.count, time.Since(l.started).Seconds(), fmt.Sprintf(format, args...))
	l.lines = append(l.lines, line)
	l.lines = l.lines[max(0, len(l.lines)-loggedFaultsMax):]
}

// addCall records the call of a method, unless it is a part of a larger step.
func (l *faultLog) addCall(format string, args ...any) {
	l.mu.Lock()
	muted := l.muted > 0
	l.mu.Unlock()
	if !muted {
		l.add(format, args...)
	}
}

// muteCalls hides the methods of which a fault or a check consists.
func (l *faultLog) muteCalls() (unmute func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.muted++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.muted--
	}
}

func (l *faultLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) == 0 {
		return "no faults were injected"
	}
	return "faults in order:\n" + strings.Join(l.lines, "\n")
}

// explainFailure prints what is needed to repeat a test, if it has failed.
func (c *Cluster) explainFailure() {
	if !c.tb.Failed() || c.environment == nil {
		return
	}
	seed := c.environment.randomSeed()
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(c.tb.Name()), "/", "$/^") + "$"
	repeat := fmt.Sprintf("RINGBIN_CHAOS_SEED=%d go test -count=1 -run '%s'", seed, pattern)
	if c.Sim() != nil {
		repeat = fmt.Sprintf("pass %d to Simulate, and run go test -count=1 -run '%s'", seed, pattern)
	}
	if c.chaosSeed != 0 && c.chaosSeed != seed {
		seed = c.chaosSeed
		repeat = fmt.Sprintf("with Chaos.Seed = %d, %s", seed, repeat)
	}
	for i := range c.Len() {
		c.tb.Logf("node %d had the address %s", i, c.Addr(i))
	}
	c.tb.Logf("the test failed with seed %d\nto repeat it: %s\n%s", seed, repeat, c.faults)
}

// logStep records a step of a run with faults. It also logs it immediately, for a test that never reaches its cleanup.
func (c *Cluster) logStep(format string, args ...any) {
	c.tb.Helper()
	c.faults.add(format, args...)
	c.tb.Logf("%6.2f s: %s", time.Since(c.faults.started).Seconds(), fmt.Sprintf(format, args...))
}

func (c *Cluster) logFault(f Fault, i int, target Target) {
	c.tb.Helper()
	if f.Single {
		c.logStep("%s", f.Name)
	} else {
		c.logStep("%s, node %d, %s", f.Name, i, target)
	}
}
