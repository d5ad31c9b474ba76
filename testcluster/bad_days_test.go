package testcluster_test

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestLeaderIsKilled kills the leader. Reads through the other nodes never fail
// and writes go on. The killed node catches up after its restart and fetches its
// copies.
func TestLeaderIsKilled(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1_000_000)
	b := content(1<<20, 200<<10)
	if _, _, err := c.Client(0, key).Put(b, 30); err != nil {
		t.Fatal(err)
	}
	w := c.StartWriters(uploads(key))
	waitWrites(t, w, 10)
	leader := c.WaitLeader()
	before := []storage.CID{storage.SumCID(b)}
	readers := []*steadyReader{readSteadily(t, c, (leader+1)%3, before), readSteadily(t, c, (leader+2)%3, before)}
	c.Kill(leader)
	waitWrites(t, w, 20)
	for _, r := range readers {
		r.stop()
	}
	c.Restart(leader)
	waitWrites(t, w, 10)
	stopWriters(t, w)
	c.WaitConverged()
	for i, m := range clusterStatus(t, c, 0).Nodes {
		if m.Missing != 0 {
			t.Errorf("node %d misses %d copies", i, m.Missing)
		}
	}
}

// TestAllAreKilled kills all nodes at once. No acknowledged content may be lost.
func TestAllAreKilled(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1_000_000)
	w := c.StartWriters(uploads(key))
	for range 2 {
		waitWrites(t, w, 10)
		var g errgroup.Group
		for i := range 3 {
			g.Go(func() error { c.Kill(i); return nil })
		}
		_ = g.Wait()
		for i := range 3 {
			c.Restart(i)
		}
		c.WaitReady()
		waitWrites(t, w, 10)
	}
	stopWriters(t, w)
}

// TestPartitions cuts the leader off in one or both directions. Another leader
// must replace it, and it must not acknowledge any write that the others lack.
func TestPartitions(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	cuts := map[string]func(c *testcluster.Cluster, leader int){
		"isolated": func(c *testcluster.Cluster, leader int) { c.Isolate(leader) },
		"deaf": func(c *testcluster.Cluster, leader int) {
			c.Partition((leader+1)%3, leader)
			c.Partition((leader+2)%3, leader)
		},
		"mute": func(c *testcluster.Cluster, leader int) {
			c.Partition(leader, (leader+1)%3)
			c.Partition(leader, (leader+2)%3)
		},
	}
	for name, cut := range cuts {
		t.Run(name, func(t *testing.T) {
			c := testcluster.Start(t, 3, testcluster.Options{})
			_, key := c.Account(1_000_000)
			w := c.StartWriters(uploads(key))
			waitWrites(t, w, 5)
			leader := c.WaitLeader()
			cut(c, leader)
			waitWrites(t, w, 10)
			c.Heal()
			waitWrites(t, w, 5)
			stopWriters(t, w)
		})
	}
}

// TestNoMajority leaves one node of three. It must refuse uploads with 503,
// charge nothing, and still serve the content that it has.
func TestNoMajority(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(100)
	b := content(1, 5000)
	if _, _, err := c.Client(0, key).Put(b, 30); err != nil {
		t.Fatal(err)
	}
	c.WaitConverged()
	c.Kill(1)
	c.Kill(2)
	started := time.Now()
	_, a, err := c.Client(0, key).Put(content(2, 5000), 30)
	if err == nil || a.Status != http.StatusServiceUnavailable {
		t.Fatalf("an upload without a majority: %d %s %v", a.Status, a.Body, err)
	}
	if took := time.Since(started); took > 12*time.Second {
		t.Errorf("the 503 took %v, promised within 10 s", took)
	}
	var body struct {
		Code    string
		Details struct{ Outcome string }
	}
	if err := a.JSON(&body); err != nil || body.Details.Outcome == "" || a.Header.Get("Retry-After") == "" {
		t.Errorf("503 without its outcome: %s", a.Body)
	}
	got, err := c.Client(0, "").Get(storage.SumCID(b))
	if err != nil || !bytes.Equal(got, b) {
		t.Errorf("known content without a majority: %v", err)
	}
	c.Restart(1)
	c.Restart(2)
	c.WaitReady()
}

// TestNodeWasAway uploads content while a node is down. After its return the node
// must fetch its copies and serve them.
func TestNodeWasAway(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1000)
	c.Stop(2)
	var contents [][]byte
	for i := range 12 {
		contents = append(contents, content(uint64(i), 1000*(i+1)*(i+1)))
	}
	cids := store(t, c, key, contents...)
	c.Restart(2)
	c.WaitReady()
	c.WaitConverged()
	if got := copies(clusterStatus(t, c, 0)); got != int64(3*len(cids)) {
		t.Errorf("%d copies of %d blobs, want three of each", got, len(cids))
	}
	c.Kill(0)
	c.Kill(1)
	mustRead(t, c, 2, cids)
}

// TestSimSlowStartRefusesNothing sends an upload to a node that took long to open its databases, before the leader's first
// heartbeat arrives. The upload must wait for it, because the node has only just begun to listen for a leader.
func TestSimSlowStartRefusesNothing(t *testing.T) {
	const (
		slowSync       = time.Minute
		longStart      = 10 * time.Second // the longest that a node waits for a leader
		heartbeatAfter = 1500 * time.Millisecond
	)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		_, key := c.Account(100)
		leader := c.WaitLeader()
		slow := (leader + 1) % 3
		c.WaitConverged()
		c.Stop(slow)
		c.Partition(leader, slow)
		c.Sim().SlowDisk(slow, slowSync)
		began := time.Now()
		c.Restart(slow)
		if took := time.Since(began); took <= longStart {
			t.Fatalf("the start took only %s", took)
		}
		c.Sim().SlowDisk(slow, 0)
		defer time.AfterFunc(heartbeatAfter, c.Heal).Stop()
		if _, _, err := c.Client(slow, key).Put(content(1, 1000), 30); err != nil {
			t.Error(err)
		}
	})
}

// TestUnknownOutcome repeats an upload through other nodes with the same
// Idempotency-Key, as if the first answer had been lost. There must be one
// reference and one charge.
func TestUnknownOutcome(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(100)
	b := content(1, 5000)
	_, first, err := c.Client(0, key).PutAs("once", b, 60)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		_, again, err := c.Client(i, key).PutAs("once", b, 60)
		if err != nil || !bytes.Equal(again.Body, first.Body) {
			t.Errorf("retry through node %d: %v %d %s, first was %s", i, err, again.Status, again.Body, first.Body)
		}
		if again.Header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("retry through node %d does not say that it was one", i)
		}
	}
	if got, err := c.Client(1, key).Balance(); err != nil || got != 99 {
		t.Errorf("balance %d (%v), want one cent less than 100", got, err)
	}
	if _, other, err := c.Client(1, key).PutAs("once", b, 90); err == nil || other.Status != http.StatusUnprocessableEntity {
		t.Errorf("the key for another request: %v %d %s", err, other.Status, other.Body)
	}
}

// TestRevokedEverywhere disables an account. After the answer, no node may accept
// a write with the account's key.
func TestRevokedEverywhere(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	account, key := c.Account(100)
	call(t, c.Operator(0), http.MethodPatch, "/api/admin/accounts/"+account, `{"disabled":true}`, nil)
	for i := range 3 {
		_, a, err := c.Client(i, key).Put(content(uint64(i), 500), 30)
		if err == nil || a.Status != http.StatusUnauthorized {
			t.Errorf("a disabled account's upload through node %d: %d %s", i, a.Status, a.Body)
		}
	}
	call(t, c.Operator(1), http.MethodPatch, "/api/admin/accounts/"+account, `{"disabled":false}`, nil)
}

// TestTwoDeadAreRemoved removes two dead nodes of five. The ring change after the
// first removal still contains the second dead node, so it must be cancelled.
// Every blob gets its R copies again.
func TestTwoDeadAreRemoved(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 5, testcluster.Options{})
	_, key := c.Account(1000)
	const blobs = 20
	for i := range blobs {
		if _, _, err := c.Client(i%5, key).Put(content(uint64(i), 500+i), 30); err != nil {
			t.Fatal(err)
		}
	}
	c.WaitConverged()
	c.Kill(3)
	c.Kill(4)
	c.WaitLeader()
	c.Remove(3, 0)
	c.Remove(4, 1)
	c.WaitConverged()
	if got := copies(clusterStatus(t, c, 2)); got != 3*blobs {
		t.Errorf("%d copies of %d blobs, want three of each", got, blobs)
	}
}
