// Package leaks finds goroutines that remain after all clusters of a test process
// have ended.
package leaks

import (
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// Tests run in parallel, and a goroutine cannot be traced to the test that started it. So the leak check runs
// only when the last cluster has ended. It ignores goroutines that existed before the first cluster started.
var (
	mu     sync.Mutex // protects the variables below; also held during the search for goroutines
	inUse  int        // running clusters
	paused int        // running simulations
	before goleak.Option
	failed bool // after a failed test, remaining goroutines are not reported
	// postponed is set if the last check could not decide. The next one then covers its goroutines too.
	postponed bool
)

// exitWait is how long goroutines get to exit after the last cluster has ended, which may take a while on a busy
// machine. It is shorter than the request timeouts (5 s or more), so a goroutine stuck in a request counts as a leak.
const exitWait = 3 * time.Second

// Watch checks for leaked goroutines. Tests call it before they start a cluster. The cluster must
// be closed by a tb.Cleanup that is registered after this call. After the last cluster has ended,
// Watch reports the goroutines that remain.
func Watch(tb testing.TB) {
	tb.Helper()
	mu.Lock()
	defer mu.Unlock()
	if inUse == 0 && !postponed {
		before = goleak.IgnoreCurrent()
	}
	inUse++
	tb.Cleanup(func() { checkOnLastRelease(tb) })
}

// Pause skips all checks until resume is called. It is for a simulation, whose goroutines would look like leaks.
func Pause() (resume func()) {
	add := func(n int) {
		mu.Lock()
		defer mu.Unlock()
		paused += n
	}
	add(1)
	return func() { add(-1) }
}

func checkOnLastRelease(tb testing.TB) {
	tb.Helper()
	mu.Lock()
	defer mu.Unlock()
	inUse--
	failed = failed || tb.Failed()
	if inUse > 0 || paused > 0 || failed {
		return
	}
	if err := awaitExits(exitWait); err != nil {
		tb.Error(err)
	}
}

// awaitExits returns an error that lists the leaked goroutines. It postpones the check while a test without a cluster
// is running, because they may be that test's servers or processes.
func awaitExits(wait time.Duration) error {
	for until := time.Now().Add(wait); ; {
		err := findLeaks()
		postponed = err != nil && isOtherTestRunning()
		if err == nil || postponed {
			return nil
		}
		if time.Now().After(until) {
			return err
		}
	}
}

// waitsForTests matches the stack of a test that waits for its turn or for its subtests.
var waitsForTests = regexp.MustCompile(`\]:\ntesting\.`)

// stacksMax is enough for thousands of goroutines.
const stacksMax = 16 << 20

func isOtherTestRunning() bool {
	dump := make([]byte, stacksMax)
	stacks := strings.Split(string(dump[:runtime.Stack(dump, true)]), "\n\n")
	return slices.ContainsFunc(stacks[1:], func(stack string) bool { // the first is the caller's
		return strings.Contains(stack, "\ntesting.tRunner(") && !waitsForTests.MatchString(stack)
	})
}

// findLeaks returns an error that lists the leaked goroutines. It first gives them about half a second to exit.
func findLeaks() error {
	return goleak.Find(before,
		goleak.IgnoreAnyFunction("testing.tRunner"), // a test that is starting or ending
		goleak.IgnoreAnyFunction("net/http.(*persistConn).readLoop"),
		goleak.IgnoreAnyFunction("net/http.(*persistConn).writeLoop"),
		// These goroutines end by their own timeouts, and memberlist's Shutdown does not wait for
		// them.
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"),
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).handleIndirectPing.func2"),
	)
}
