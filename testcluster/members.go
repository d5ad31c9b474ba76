package testcluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/service/operations"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Join starts node i, which then joins the cluster. It is for the nodes that Options.Later
// configures but does not start.
func (c *Cluster) Join(i int) {
	c.tb.Helper()
	c.require(c.Running(i) == nil, "node %d is running: Join needs a node of Options.Later", i)
	c.faults.addCall("Join(%d)", i)
	c.mu.Lock()
	c.nodes[i].gone = false
	c.mu.Unlock()
	c.open(i)
}

// Leave drains a node and returns once it has left the cluster and closed. If force is true, the
// node leaves even where the cluster would normally refuse to let it go.
func (c *Cluster) Leave(i int, force bool) {
	c.tb.Helper()
	c.askToLeave(i, i, force)
	c.waitLeft(i)
}

// askToLeave asks the cluster to let node i leave. It sends the request to node number `through`.
func (c *Cluster) askToLeave(i, through int, force bool) {
	c.tb.Helper()
	c.faults.addCall("AskToLeave(%d)", i)
	a, err := c.Operator(through).Do(http.MethodPost, "/api/admin/cluster/nodes/"+string(c.ID(i))+"/leave", nil, bytes.NewReader(fmt.Appendf(nil, `{"force":%t}`, force)))
	if err != nil || a.Status != http.StatusOK {
		c.tb.Fatalf("node %d is to leave: %v %d %s", i, err, a.Status, a.Body)
	}
}

// waitLeft returns once a node that was asked to leave has left, and closes it.
func (c *Cluster) waitLeft(i int) {
	c.tb.Helper()
	select {
	case err := <-c.Node(i).Failed():
		if !errors.Is(err, node.ErrLeft) {
			c.tb.Fatalf("node %d ends with %v", i, err)
		}
	case <-time.After(testenv.Scale(convergeWait)):
		c.tb.Fatalf("node %d has not left within %v: it needs AskToLeave, and other nodes that can take its content", i, convergeWait)
	}
	c.Gone(i)
}

// Gone stops node i permanently: [Cluster.Restart] will not start it again. Tests call it for a
// node that is expected to quit, for example because it has left the cluster.
func (c *Cluster) Gone(i int) {
	c.tb.Helper()
	c.requireNodes(i)
	c.mu.Lock()
	c.nodes[i].gone = true
	c.mu.Unlock()
	c.Stop(i)
}

// Readdress gives all nodes new addresses, as if they had moved to another subnet. Each node's
// --join list keeps the same peers, under their new addresses. All nodes must be down.
func (c *Cluster) Readdress() {
	c.tb.Helper()
	is := map[string]string{} // new addresses by old ones
	for i, m := range c.nodes {
		c.requireDown(i)
		old := joinAddr(&m.cfg)
		c.environment.readdress(i, &m.cfg)
		is[old] = joinAddr(&m.cfg)
	}
	for _, m := range c.nodes {
		join := make([]string, len(m.cfg.Join))
		for i, addr := range m.cfg.Join {
			join[i] = is[addr]
		}
		m.cfg.Join = join
	}
}

// joinAddr returns the address that other nodes pass to --join to reach this node. It uses the
// node's advertised host name, if there is one.
func joinAddr(c *node.Config) string {
	_, port, err := net.SplitHostPort(c.RPC)
	if c.AdvertiseHost == "" || err != nil {
		return c.RPC
	}
	return net.JoinHostPort(c.AdvertiseHost, port)
}

// HoldRebalancing pauses or resumes the rebalancing of content between nodes. If the argument `hold` is true, it
// cancels the current change of the hash ring and prevents new ones. The request goes to node number `through`.
func (c *Cluster) HoldRebalancing(through int, hold bool) {
	c.tb.Helper()
	// The request is repeated while its outcome is unknown. Repeating it is
	// harmless.
	c.WaitFor(fmt.Sprintf("response of node %d, which must be running, to HoldRebalancing(%t)", through, hold), func() bool {
		a, err := c.Operator(through).Do(http.MethodPost, "/api/admin/cluster/moves", nil, bytes.NewReader(fmt.Appendf(nil, `{"hold":%t}`, hold)))
		return err == nil && a.Status == http.StatusOK
	})
}

// Wipe deletes all data of a node that is down. When it is started again, it is a new node with the
// old name and address. The new node takes the place of the old member in the cluster.
func (c *Cluster) Wipe(i int) {
	c.tb.Helper()
	c.loseDisk(i)
	c.mu.Lock()
	c.nodes[i].cfg.Replace = string(c.nodes[i].id)
	c.mu.Unlock()
}

// loseDisk deletes all data of a node that is down. The node then restarts with a new identity, but with
// its old name and address. Unlike with [Cluster.Wipe], its old identity remains a member of the cluster.
func (c *Cluster) loseDisk(i int) {
	c.tb.Helper()
	c.faults.addCall("LoseDisk(%d)", i)
	c.requireDown(i)
	if m := c.nodes[i]; m.disk != nil {
		m.disk = c.newDisk(i, m.cfg.DataDir)
	}
	if sim := c.Sim(); sim != nil {
		sim.machine(i).mem = vfs.NewCrashableMem()
		if c.nodes[i].cfg.RaftLog != cluster.LogBolt {
			return
		}
	}
	if err := os.RemoveAll(c.nodes[i].cfg.DataDir); err != nil {
		c.tb.Fatal(err)
	}
}

// Status returns the cluster's status as one node reports it.
func (c *Cluster) Status(through int) operations.ClusterStatus {
	c.tb.Helper()
	c.requireRunning(through)
	var s operations.ClusterStatus
	a, err := c.Operator(through).Do(http.MethodGet, "/api/admin/cluster", nil, nil)
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("%d %s", a.Status, a.Body)
	}
	if err = errors.Join(err, a.JSON(&s)); err != nil {
		c.tb.Fatalf("cluster status through node %d: %v", through, err)
	}
	return s
}

// WaitFor polls until a condition holds. The test fails after 60 seconds.
func (c *Cluster) WaitFor(what string, holds func() bool) {
	c.tb.Helper()
	c.require(holds != nil, "WaitFor needs a function that reports the condition")
	wait.For(c.tb, convergeWait, what, holds)
}

// CatchUp performs a linearizable read through a node: it returns once the node
// has applied every write that was acknowledged before the call.
func (c *Cluster) CatchUp(ctx context.Context, i int) error {
	c.tb.Helper()
	return c.Node(i).CatchUp(ctx)
}

// Reconfigure changes the configuration of a node that is down, for all its later
// starts.
func (c *Cluster) Reconfigure(i int, change func(*node.Config)) {
	c.tb.Helper()
	c.requireDown(i)
	c.require(change != nil, "Reconfigure needs a function that changes the configuration")
	change(&c.nodes[i].cfg)
	c.keepOffRealDataDir(&c.nodes[i].cfg)
}
