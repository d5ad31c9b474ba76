package testcluster_test

import (
	"bytes"
	"fmt"
	"testing"

	"ringbin/testcluster"
)

// leaderFailure is the body of a chaos test. In your own package, call it from a Test function.
func leaderFailure(tb testing.TB) {
	tb.Helper()
	c := testcluster.Start(tb, 3, testcluster.Options{Journal: true})
	_, key := c.Account(1000)
	content := bytes.Repeat([]byte("survives a failover\n"), 100)

	leader := c.WaitLeader()
	c.Kill(leader)
	c.WaitLeader()
	upload, err := c.PutUntil(tb.Context(), (leader+1)%3, key, content, 30)
	if err != nil {
		tb.Fatal(err)
	}

	c.Restart(leader)
	c.WaitReady()
	c.WaitConverged()
	for i := range 3 {
		got, err := c.Client(i, key).Get(upload.CID)
		if err != nil {
			tb.Fatal(err)
		}
		fmt.Printf("node %d serves the content: %t\n", i, bytes.Equal(got, content))
	}
}

// A three-node cluster accepts an upload while its leader is down. When the test ends, the cluster
// checks its invariants.
func Example() {
	// An example has no *testing.T, so it borrows a testing.TB from a benchmark that runs once.
	testing.Benchmark(func(b *testing.B) {
		b.Helper()
		b.Cleanup(func() { fmt.Println("invariants hold:", !b.Failed()) })
		leaderFailure(b)
		b.SkipNow()
	})
	// Output:
	// node 0 serves the content: true
	// node 1 serves the content: true
	// node 2 serves the content: true
	// invariants hold: true
}
