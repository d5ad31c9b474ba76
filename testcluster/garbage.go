package testcluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// SetGrace sets the time between the deletion of content and the erasure of its
// bytes, in whole seconds.
func (c *Cluster) SetGrace(d time.Duration) {
	c.tb.Helper()
	c.Configure(fmt.Sprintf(`{"deletion_grace_seconds":%d}`, int64(d.Seconds())))
}

// Configure changes settings of the cluster. They are given as JSON. When it returns, they apply on every running node
// that can read from the leader.
func (c *Cluster) Configure(settings string) {
	c.tb.Helper()
	c.clients.Configure(c.servingNode(), settings)

	for i := range c.nodes {
		if n := c.Running(i); n != nil && !c.hasCutLink(i) {
			_ = n.CatchUp(context.Background()) // it has its own timeout, and a test may have broken the node on purpose
		}
	}
}

// collect runs one pass of garbage collection on node i. The pass begins with a read from the leader, and a busy
// machine can cause an election at any time, so collect waits for a leader.
func (c *Cluster) collect(i int) error {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(convergeWait))
	defer cancel()
	for {
		err := c.Node(i).Collect(ctx)
		if storage.CodeOf(err) != "no_leader" || ctx.Err() != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// WaitCollected waits until garbage collection is done: each running node stores only blobs from
// the list `live`, and exactly those that the hash ring assigns to it. The test must first shorten
// the deletion delay with SetGrace. No client may write during the call.
func (c *Cluster) WaitCollected(live ...storage.CID) {
	c.tb.Helper()
	live = slices.Clone(live)
	slices.SortFunc(live, storage.CID.Compare)
	wait.Until(c.tb, convergeWait, "disks without garbage (invariant I13)", func() string { return c.describeGarbage(live) })
}

// describeGarbage describes each running node that still stores deleted blobs, or lacks its share of the
// blobs in `live`. It returns "" if there is no such node.
func (c *Cluster) describeGarbage(live []storage.CID) string {
	var why []string
	for i := range c.nodes {
		n := c.Running(i)
		if n == nil {
			continue
		}
		h, err := n.Holdings(context.Background())
		if err != nil {
			return err.Error()
		}
		standings, err := n.Standings(live)
		if err != nil {
			return err.Error()
		}
		var own []storage.CID
		for k, st := range standings {
			if st.Owned {
				own = append(own, live[k])
			}
		}
		stats := n.StoreStats()
		if h.Waiting.Blobs+h.Grace.Blobs+h.ToErase.Blobs > 0 || !slices.Equal(h.Live.CIDs, own) ||
			stats.Counted && (stats.Blobs != h.Live.Blobs || stats.Bytes != h.Live.Bytes) {
			why = append(why, fmt.Sprintf("node %d has %d live copies of %d that it owns, %d dead ones, %d in their grace, %d to be erased; its store counts %+v",
				i, h.Live.Blobs, len(own), h.Waiting.Blobs, h.Grace.Blobs, h.ToErase.Blobs, stats))
		}
	}
	return strings.Join(why, "; ")
}

// Grow starts one more node, which joins the cluster. It returns the node's index
// once all nodes are ready.
func (c *Cluster) Grow() int {
	c.tb.Helper()
	i := c.JoinThrough(c.servingNode(), "")
	c.WaitReady()
	return i
}
