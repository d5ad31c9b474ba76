//go:build !quick

package testcluster_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/links"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// writePauseMax is the longest write pause that a partial failure may cause, in virtual time.
const writePauseMax = 10 * time.Second

// simulateUnlimited runs a test on a simulated cluster without rate limits, whose nodes have open connections to each other.
func simulateUnlimited(t *testing.T, o testcluster.Options, test func(t *testing.T, c *testcluster.Cluster, key string)) {
	t.Helper()
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, o)
		c.WaitConverged()
		changeSettings(t, c, `{"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`)
		_, key := c.Account(10_000_000)
		upload(t, c, key, 6)
		test(t, c, key)
	})
}

// waitStatuses waits until the health checks of node i return the given status codes.
func waitStatuses(t *testing.T, c *testcluster.Cluster, i, ready, write, read int) {
	t.Helper()
	eventuallyNil(t, "expected health checks", func() error {
		for path, want := range map[string]int{"/readyz": ready, "/minio/health/ready": ready, "/minio/health/cluster": write, "/minio/health/cluster/read": read} {
			a, err := c.Client(i, "").Do(http.MethodGet, path, nil, nil)
			if err != nil {
				return err
			}
			if a.Status != want {
				time.Sleep(time.Second) // requests are costly in a simulation
				return fmt.Errorf("%s of node %d: %d, want %d", path, i, a.Status, want)
			}
		}
		return nil
	})
}

// TestSimPartialFailures bounds the write pause of the healthy nodes. The owner is a fourth node, which does not vote.
func TestSimPartialFailures(t *testing.T) {
	testenv.Long(t)
	for _, f := range testcluster.PartialFaults {
		for _, target := range []testcluster.Target{testcluster.Leader, testcluster.Follower, testcluster.Owner} {
			t.Run(f.Name+"/"+string(target), func(t *testing.T) {
				var o testcluster.Options
				if target == testcluster.Owner {
					o.Joining = 1
				}
				simulateUnlimited(t, o, func(t *testing.T, c *testcluster.Cluster, _ string) {
					t.Helper()
					leader := c.WaitLeader()
					victim := map[testcluster.Target]int{testcluster.Leader: leader, testcluster.Follower: (leader + 1) % 3, testcluster.Owner: 3}[target]
					healthy := (leader + 2) % 3
					before := c.Status(healthy).Term
					pause := c.WritePauseDuring(f, victim, 12*time.Second)
					elections := c.Status(healthy).Term - before
					t.Logf("%s, %s: longest write pause %.2f s, %d elections", f.Name, target, pause.Seconds(), elections)
					if pause > writePauseMax {
						t.Errorf("writes paused for more than %v", writePauseMax)
					}
					if victim != leader && elections > 0 {
						t.Error("the healthy leader was replaced")
					}
					waitStatuses(t, c, healthy, 200, 200, 200)
				})
			})
		}
	}
}

// TestSimUploadsOnlyThroughFaultyLeader covers uploads that fail before they reach the log, so that no commit is overdue.
func TestSimUploadsOnlyThroughFaultyLeader(t *testing.T) {
	testenv.Long(t)
	simulateUnlimited(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster, key string) {
		t.Helper()
		leader := c.WaitLeader()
		c.Impair(leader, links.SmallPacketsOnly)
		w := c.StartWriters(workload.WritersOptions{N: 4, Size: 4000, Key: key, Pause: time.Second, Nodes: []int{leader}})
		c.WaitFor("the resignation", func() bool { return !c.Node(leader).Service().Ready() || !c.Node(leader).IsLeader() })
		if c.Node(leader).Service().Ready() {
			t.Error("the node is ready although it has resigned")
		}
		waitStatuses(t, c, leader, 503, 503, 503)
		waitStatuses(t, c, (leader+1)%3, 200, 200, 200)
		c.Heal()
		if err := w.End(); err != nil {
			t.Error(err)
		}
		waitStatuses(t, c, leader, 200, 200, 200)
	})
}

// TestSimDroppedConnectionsAreReplaced checks that a node does not wait for a timeout on each of its many idle connections.
func TestSimDroppedConnectionsAreReplaced(t *testing.T) {
	testenv.Long(t)
	simulateUnlimited(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster, key string) {
		t.Helper()
		victim := (c.WaitLeader() + 1) % 3
		write := func(writers, size int) time.Duration {
			w := c.StartWriters(workload.WritersOptions{N: writers, Size: size, Key: key, Pause: time.Second, Nodes: []int{victim}})
			time.Sleep(time.Second / 2)
			if err := w.End(); err != nil {
				t.Error(err)
			}
			return w.LongestUpload()
		}
		write(40, 300<<10)
		c.Impair(victim, links.ConnectionsDropped)
		pause := write(1, 1000)
		t.Logf("an upload through the faulty node took %v", pause)
		if pause > 2*writePauseMax {
			t.Errorf("it may take %v", 2*writePauseMax)
		}
	})
}

// TestSimNoElectionWithoutFault checks that neither load nor slow disks, which no other leader could avoid, cause an election.
func TestSimNoElectionWithoutFault(t *testing.T) {
	testenv.Long(t)
	for _, row := range []struct {
		name              string
		writers           int
		lasts             time.Duration
		leader, followers time.Duration // longest sync
	}{
		{name: "idle", lasts: 2 * time.Minute},
		{name: "busy", writers: 64, lasts: 6 * time.Second, leader: 80 * time.Millisecond, followers: 200 * time.Millisecond},
		{name: "all disks slow", writers: 6, lasts: 2 * time.Minute, leader: time.Second, followers: 4 * time.Second},
		{name: "disks of followers very slow", writers: 6, lasts: 2 * time.Minute, followers: 8 * time.Second},
	} {
		t.Run(row.name, func(t *testing.T) {
			simulateUnlimited(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster, key string) {
				t.Helper()
				leader := c.WaitLeader()
				before := c.Status(leader).Term
				for i := range 3 {
					c.Sim().SlowDisk(i, row.followers)
				}
				w := c.StartWriters(workload.WritersOptions{N: row.writers, Size: 1000, Key: key})
				// The leader's disk slows down last, or it would hand over to a follower that has not noticed yet.
				c.Sim().SlowDisk(leader, 0)
				time.Sleep(row.lasts / 4)
				c.Sim().SlowDisk(leader, row.leader)
				time.Sleep(row.lasts * 3 / 4)
				for i := range 3 {
					c.Sim().SlowDisk(i, 0)
				}
				if err := w.End(); err != nil {
					t.Error(err)
				}
				elections := c.Status(leader).Term - before
				t.Logf("%s: %d elections in %v, %d uploads", row.name, elections, row.lasts, w.Count())
				if elections > 0 {
					t.Error("the leader was replaced")
				}
			})
		})
	}
}

// TestSimNotReadyWithoutCommits stalls the disks of both followers. Heartbeats and reads still work, but no write does.
func TestSimNotReadyWithoutCommits(t *testing.T) {
	testenv.Long(t)
	simulateUnlimited(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster, key string) {
		t.Helper()
		leader := c.WaitLeader()
		follower := (leader + 1) % 3
		resume := c.Sim().StallDisks(follower, (leader+2)%3)
		defer resume()
		if _, _, err := c.Client(follower, key).Put(content(100, 1000), 30); err == nil {
			t.Fatal("an upload was committed")
		}
		time.Sleep(time.Minute) // a load balancer sends no further requests
		waitStatuses(t, c, leader, 503, 503, 200)
		waitStatuses(t, c, follower, 503, 503, 200)
		resume()
		for i := range 3 {
			waitStatuses(t, c, i, 200, 200, 200)
		}
	})
}

// TestSimMinIOChecksNeedOwners runs two nodes with content and a third without. The nodes stay ready, because reads and
// deletes work.
func TestSimMinIOChecksNeedOwners(t *testing.T) {
	testenv.Long(t)
	o := testcluster.Options{Configure: func(i int, cfg *node.Config) { cfg.NoContent = i == 2 }}
	simulateUnlimited(t, o, func(t *testing.T, c *testcluster.Cluster, _ string) {
		t.Helper()
		waitStatuses(t, c, 2, 200, 200, 200)
		c.Kill(0)
		waitStatuses(t, c, 2, 200, 503, 200)
		c.Restart(0)
		waitStatuses(t, c, 2, 200, 200, 200)
		c.Sim().FullDisk(1, true)
		waitStatuses(t, c, 2, 200, 503, 200)
		c.Sim().FullDisk(1, false)
		changeSettings(t, c, `{"copies":1}`)
		c.WaitFor("a single copy", func() bool { cur, next := c.Node(2).Rings(); return cur.R == 1 && next == nil })
		c.Kill(0)
		waitStatuses(t, c, 2, 200, 503, 503)
	})
}
