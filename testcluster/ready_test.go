//go:build !quick

package testcluster_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"ringbin/node/health"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestSimReadyMeansCaughtUp restarts one node after the other, as a rolling update
// does: each as soon as the previous one is ready. A node with a slow disk
// receives the leader's messages long before it has all log entries. It must not
// be ready before it has them.
func TestSimReadyMeansCaughtUp(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		_, key := c.Account(100_000)
		for i := range 3 {
			through := (i + 1) % 3
			c.Kill(i)
			for n := range 20 {
				if _, _, err := c.Client(through, key).Put(content(uint64(100*i+n), 1000), 30); err != nil {
					t.Fatal(err)
				}
			}
			applied := appliedBy(t, c, through)
			c.Restart(i)
			c.Sim().SlowDisk(i, 300*time.Millisecond)
			waitReadyz(t, c, i)
			if has := appliedBy(t, c, i); has < applied {
				t.Errorf("node %d is ready at entry %d, and %d was committed before it started", i, has, applied)
			}
			c.Sim().SlowDisk(i, 0)
		}
	})
}

func appliedBy(t *testing.T, c *testcluster.Cluster, i int) uint64 {
	t.Helper()
	index, _, err := c.Node(i).StateHash()
	if err != nil {
		t.Fatal(err)
	}
	return index
}

// waitReadyz polls every millisecond until a node is ready. /readyz and /healthz
// must agree all the time.
func waitReadyz(t *testing.T, c *testcluster.Cluster, i int) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		s := c.Node(i).Service()
		if ready := s.Ready(); ready != s.Health().Ready {
			t.Errorf("/readyz and /healthz of node %d disagree: %v", i, ready)
		} else if ready {
			return
		}
		if time.Since(began) > time.Minute {
			t.Fatalf("node %d is not ready: %+v", i, s.Health())
		}
	}
}

// TestSimReadySmallClusters tests clusters of one and two nodes. When one of two
// nodes is down, the other is not ready, because it can't take writes.
func TestSimReadySmallClusters(t *testing.T) {
	testenv.Long(t)
	for _, nodes := range []int{1, 2} {
		testcluster.Simulate(t, 1, func(t *testing.T) {
			t.Helper()
			c := testcluster.Start(t, nodes, testcluster.Options{})
			for i := range nodes {
				waitReadyz(t, c, i)
			}
			last := nodes - 1
			c.Kill(last)
			if nodes == 2 {
				unready(t, c, 0, "no_leader")
			}
			c.Restart(last)
			for i := range nodes {
				waitReadyz(t, c, i)
			}
		})
	}
}

// unready waits until a node is not ready for the given reason, and checks both
// routes.
func unready(t *testing.T, c *testcluster.Cluster, i int, code string) {
	t.Helper()
	untilHealth(t, c, i, code, func(codes []string, h health.Health) bool {
		return slices.Contains(codes, code) && !h.Ready && h.Status == "unavailable"
	})
	for _, path := range []string{"/readyz", "/healthz"} {
		if a, err := c.Client(i, "").Do(http.MethodGet, path, nil, nil); err != nil || a.Status != http.StatusServiceUnavailable {
			t.Errorf("%s with %s: %v %d", path, code, err, a.Status)
		}
	}
}

// TestSimReadyWithFullDisks fills disks. A node with a full disk stores content on
// other nodes. When too few disks have room for an upload, health reports it. The
// nodes stay ready for reads, and for deletions, which free space.
func TestSimReadyWithFullDisks(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		_, key := c.Account(100_000)
		c.Sim().FullDisk(0, true)
		untilHealth(t, c, 0, "a full disk", func(codes []string, h health.Health) bool {
			return slices.Contains(codes, "disk_low") && h.Ready
		})
		if _, _, err := c.Client(0, key).Put(content(1, 100_000), 30); err != nil {
			t.Errorf("an upload through a node with a full disk: %v", err)
		}
		c.Sim().FullDisk(1, true)
		for i := range 3 {
			untilHealth(t, c, i, "full disks", func(codes []string, h health.Health) bool {
				return slices.Contains(codes, "no_room") && h.Ready
			})
		}
		c.Sim().FullDisk(0, false)
		c.Sim().FullDisk(1, false)
		for i := range 3 {
			waitReadyz(t, c, i)
		}
	})
}

// TestSimTwoFullNodesOfFour checks that health reports rejected uploads although a write quorum of nodes has room.
func TestSimTwoFullNodesOfFour(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 4, testcluster.Options{})
		c.WaitConverged()
		leader := c.WaitLeader()
		hasNoRoom := func(want bool) func([]string, health.Health) bool {
			return func(codes []string, _ health.Health) bool {
				return slices.Contains(codes, "disk_low") && slices.Contains(codes, "no_room") == want
			}
		}

		c.Sim().FullDisk((leader+1)%4, true)
		untilHealth(t, c, leader, "one full disk", hasNoRoom(false))
		c.Sim().FullDisk((leader+2)%4, true)
		untilHealth(t, c, leader, "two full disks", hasNoRoom(true))
		c.Sim().FullDisk((leader+2)%4, false)
		untilHealth(t, c, leader, "one full disk again", hasNoRoom(false))
		c.Sim().FullDisk((leader+1)%4, false)
	})
}

// TestSimReadyUnderLoad checks that a node that is always a few entries behind stays
// ready.
func TestSimReadyUnderLoad(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		_, key := c.Account(10_000_000)
		follower := (c.WaitLeader() + 1) % 3
		waitReadyz(t, c, follower)
		c.Sim().SlowDisk(follower, 200*time.Millisecond)
		done := make(chan struct{})
		go func() {
			defer close(done)
			for n := range 300 {
				if _, _, err := c.Client((follower+1)%3, key).Put(content(uint64(n), 1000), 30); err != nil {
					t.Error(err)
				}
			}
		}()
		for loaded := true; loaded; {
			select {
			case <-done:
				loaded = false
			case <-time.After(10 * time.Millisecond):
				if s := c.Node(follower).Service(); !s.Ready() {
					t.Fatalf("not ready under load: %+v", s.Health())
				}
			}
		}
	})
}
