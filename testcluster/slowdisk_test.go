//go:build !quick

package testcluster_test

import (
	"testing"
	"time"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestSimSlowDiskDoesNotLead slows down the leader's disk. Leadership must go to another node,
// health must report the disk, and leadership must stay when all disks are slow.
func TestSimSlowDiskDoesNotLead(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		_, key := c.Account(1_000_000)
		slow := c.WaitLeader()
		n := 0
		put := func() error { // through the other nodes, since the slow one must write the new term before it serves again
			n++
			_, _, err := c.Client((slow+1+n%2)%3, key).Put(content(uint64(n), 1000), 30)
			return err
		}
		c.Sim().SlowDisk(slow, 2*time.Second)
		reported := func() bool {
			for _, r := range c.Node(slow).Service().Health().Reasons {
				if r.Code == "disk_slow" {
					return true
				}
			}
			return false
		}
		for began := time.Now(); c.WaitLeader() == slow || !reported(); {
			_ = put() // the outcome is unknown if leadership goes while the old leader syncs
			if time.Since(began) > time.Minute {
				t.Fatalf("after a minute, node %d leads, and the slow disk of node %d is reported: %v", c.WaitLeader(), slow, reported())
			}
		}
		leader := c.WaitLeader()
		for i := range 3 {
			c.Sim().SlowDisk(i, time.Second)
		}
		for range 60 {
			if err := put(); err != nil {
				t.Fatal(err)
			}
			if now := c.WaitLeader(); now != leader {
				t.Fatalf("all disks are slow, and leadership goes from node %d to node %d", leader, now)
			}
		}
	})
}
