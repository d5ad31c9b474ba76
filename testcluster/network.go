package testcluster

import "ringbin/testcluster/links"

// Partition drops all traffic from one node to another. The opposite direction still works. A test
// that cuts both directions calls Partition twice.
func (c *Cluster) Partition(from, to int) {
	c.faulted.Store(true)
	c.environment.setCut(from, to, links.Cuts{Streams: true, Gossip: true})
}

// Isolate cuts a node off from all others, in both directions.
func (c *Cluster) Isolate(i int) {
	for j := range c.nodes {
		if j != i {
			c.Partition(i, j)
			c.Partition(j, i)
		}
	}
}

// Heal ends every cut, every partial failure and every effect of [Cluster.SetLinkFaults].
func (c *Cluster) Heal() {
	c.environment.network().HealImpairments()
	for i := range c.nodes {
		for j := range c.nodes {
			c.environment.setCut(i, j, links.Cuts{})
			c.SetLinkFaults(i, j, LinkFaults{})
		}
	}
}

// SetLinkFaults sets the delay, loss and bandwidth from one node to another. It has no effect in a
// simulation; see [Sim.SetLinkFaults].
func (c *Cluster) SetLinkFaults(from, to int, f LinkFaults) {
	c.environment.network().SetFaults(from, to, f)
}

// SetLinkFaultsOf sets the delay, loss and bandwidth of all links to and from node i.
func (c *Cluster) SetLinkFaultsOf(i int, f LinkFaults) {
	for j := range c.nodes {
		if j != i {
			c.SetLinkFaults(i, j, f)
			c.SetLinkFaults(j, i, f)
		}
	}
}

// CutStreams cuts Raft and peer RPC between a node and all others, in both
// directions. Gossip still works, except in a simulation.
func (c *Cluster) CutStreams(i int) { c.cutAllLinks(i, links.Cuts{Streams: true}) }

// CutGossip cuts gossip between a node and all others, in both directions. Raft
// and peer RPC still work. It has no effect in a simulation.
func (c *Cluster) CutGossip(i int) { c.cutAllLinks(i, links.Cuts{Gossip: true}) }

func (c *Cluster) cutAllLinks(i int, cut links.Cuts) {
	c.faulted.Store(true)
	for j := range c.nodes {
		if j != i {
			c.environment.setCut(i, j, cut)
			c.environment.setCut(j, i, cut)
		}
	}
}
