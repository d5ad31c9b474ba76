//go:build !quick

package node_test

import (
	"slices"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/operations"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// TestInterruptedJoinStillReplaces stops a join with --replace after the new node has entered the member list. The dead
// member must stay until the node has repeated its request, which names that member.
func TestInterruptedJoinStillReplaces(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 1})
		dead := string(c.ID(2))
		isMember := func() bool {
			return slices.ContainsFunc(c.Status(0).Nodes, func(m operations.MemberStatus) bool { return m.ID == dead })
		}
		c.Lose(2)
		leader := c.Node(c.WaitLeader())
		done := leader.Joining() // holds up the node's own requests
		c.Reconfigure(3, func(cfg *node.Config) { cfg.Replace = "n2" })
		c.Join(3)
		wait.Until(t, time.Minute, "first half of the join", func() string {
			if err := leader.AdmitPartly(t.Context(), c.Node(3)); err != nil {
				return err.Error()
			}
			return ""
		})
		time.Sleep(longer)
		done()
		if !isMember() {
			t.Fatal("the dead member was removed before its successor was in Raft")
		}
		c.WaitReady()
		c.WaitFor("the removal", func() bool { return !isMember() })
	})
}
