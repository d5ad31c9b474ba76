package testcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// confirmWait is how long a leader gets to prove that it has a quorum, before the other nodes are asked.
const confirmWait = 2 * time.Second

// WaitLeader waits for a running node to be the Raft leader of a majority, and returns its index.
func (c *Cluster) WaitLeader() int {
	c.tb.Helper()
	leader := -1
	wait.Until(c.tb, startWait, "leader", func() string {
		running := c.runningNodes()
		claimants := slices.DeleteFunc(slices.Clone(running), func(i int) bool { return !c.claimsToLead(i) })
		undisputed := len(claimants) == 1 && 2*len(running) > len(c.members())
		for _, i := range claimants {
			if undisputed && !c.hasCutLink(i) || c.confirmLeader(i) {
				leader = i
				return ""
			}
		}
		return fmt.Sprintf("a majority must be running and connected, and %d of %d nodes are running: call Restart or Heal", len(running), len(c.members()))
	})
	return leader
}

// scaleWithElections lengthens a time as much as the cluster has lengthened Raft's timeouts.
func (c *Cluster) scaleWithElections(d time.Duration) time.Duration {
	return d * time.Duration(c.raftMultiplier)
}

func (c *Cluster) runningNodes() (running []int) {
	for i := range c.Len() {
		if c.Running(i) != nil {
			running = append(running, i)
		}
	}
	return running
}

// claimsToLead is also true for a leader that has lost its quorum and has not noticed yet.
func (c *Cluster) claimsToLead(i int) bool {
	n := c.Running(i)
	return n != nil && n.IsLeader()
}

// confirmLeader reports whether node i serves linearizable reads as the leader. It reads twice, because responses
// that arrived just before a cut could confirm the first read.
func (c *Cluster) confirmLeader(i int) bool {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(confirmWait))
	defer cancel()
	for range 2 {
		if n := c.Running(i); n == nil || n.CatchUp(ctx) != nil {
			return false
		}
	}
	return c.claimsToLead(i)
}

// hasCutLink reports whether Raft's traffic between node i and another running node is cut in either direction.
func (c *Cluster) hasCutLink(i int) bool {
	return slices.ContainsFunc(c.runningNodes(), func(j int) bool {
		out, _ := c.environment.network().Blocked(i, j)
		in, _ := c.environment.network().Blocked(j, i)
		return out || in
	})
}

// servingNode returns a running node that is not cut off from the majority.
func (c *Cluster) servingNode() int {
	c.tb.Helper()
	if i := c.anyRunningNode(); !c.hasCutLink(i) {
		return i
	}
	return c.WaitLeader()
}

// HandOver makes the leader transfer its leadership to another node. If that is not possible, it logs the reason.
func (c *Cluster) HandOver() {
	c.tb.Helper()
	c.faults.addCall("HandOver()")
	c.warnIfAlone("HandOver")
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(closeWait))
	defer cancel()
	for i := range c.nodes {
		if n := c.Running(i); n != nil && n.IsLeader() {
			if err := n.HandOver(ctx); err != nil {
				c.tb.Logf("node %d could not hand over its leadership: %v", i, err)
			}
			return
		}
	}
	c.tb.Logf("HandOver has no effect without a leader: call WaitLeader first")
}
