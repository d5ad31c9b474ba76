package testcluster

import "ringbin/testcluster/internal/links"

// Partition drops all traffic from one node to another. The opposite direction still works. A test
// that cuts both directions calls Partition twice.
func (c *Cluster) Partition(from, to int) {
	c.tb.Helper()
	c.requireNodes(from, to)
	if from == to {
		c.tb.Logf("Partition has no effect without two different nodes, and got node %d twice", from)
	}
	c.faults.addCall("Partition(%d, %d)", from, to)
	c.faulted.Store(true)
	c.environment.setCut(from, to, links.Cuts{Streams: true, Gossip: true})
}

// Isolate cuts a node off from all others, in both directions.
func (c *Cluster) Isolate(i int) {
	c.tb.Helper()
	c.cutAllLinks("Isolate", i, links.Cuts{Streams: true, Gossip: true})
}

// Heal ends every cut, every partial failure, every fault on the clients' link and every effect of [Cluster.SetLinkFaults].
func (c *Cluster) Heal() {
	c.faults.addCall("Heal()")
	c.relay.Heal()
	c.environment.network().HealImpairments()
	for i := range c.nodes {
		for j := range c.nodes {
			c.environment.setCut(i, j, links.Cuts{})
			c.environment.network().SetFaults(i, j, LinkFaults{})
		}
	}
}

// SetLinkFaults sets the delay, loss and bandwidth from one node to another.
func (c *Cluster) SetLinkFaults(from, to int, f LinkFaults) {
	c.tb.Helper()
	c.requireNodes(from, to)
	c.faults.addCall("SetLinkFaults(%d, %d, %+v)", from, to, f)
	c.environment.network().SetFaults(from, to, f)
}

// SetLinkFaultsOf sets the delay, loss and bandwidth of all links to and from node i.
func (c *Cluster) SetLinkFaultsOf(i int, f LinkFaults) {
	c.tb.Helper()
	c.requireNodes(i)
	c.warnIfAlone("SetLinkFaultsOf")
	c.faults.addCall("SetLinkFaultsOf(%d, %+v)", i, f)
	for j := range c.nodes {
		if j != i {
			c.environment.network().SetFaults(i, j, f)
			c.environment.network().SetFaults(j, i, f)
		}
	}
}

// CutStreams cuts Raft and peer RPC between a node and all others, in both
// directions. Gossip still works.
func (c *Cluster) CutStreams(i int) {
	c.tb.Helper()
	c.cutAllLinks("CutStreams", i, links.Cuts{Streams: true})
}

// CutGossip cuts gossip between a node and all others, in both directions. Raft
// and peer RPC still work.
func (c *Cluster) CutGossip(i int) {
	c.tb.Helper()
	c.cutAllLinks("CutGossip", i, links.Cuts{Gossip: true})
}

func (c *Cluster) cutAllLinks(method string, i int, cut links.Cuts) {
	c.tb.Helper()
	c.requireNodes(i)
	c.warnIfAlone(method)
	c.faults.addCall("%s(%d)", method, i)
	c.faulted.Store(true)
	for j := range c.nodes {
		if j != i {
			c.environment.setCut(i, j, cut)
			c.environment.setCut(j, i, cut)
		}
	}
}

// warnIfAlone does not fail the test, which may run the same steps on clusters of every size.
func (c *Cluster) warnIfAlone(method string) {
	c.tb.Helper()
	if c.Len() == 1 {
		c.tb.Logf("%s has no effect without a second node", method)
	}
}
