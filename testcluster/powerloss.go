package testcluster

// PowerLossOf is like [Cluster.PowerLoss] for several machines at the same moment.
func (c *Cluster) PowerLossOf(nodes ...int) {
	c.tb.Helper()
	for _, i := range nodes {
		c.crashProcessOrMachine(i, powerLost)
	}
	runConcurrently(nodes, func(i int) { c.stop(cancelledContext(), i) })
}
