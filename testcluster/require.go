package testcluster

import "ringbin/testcluster/internal/simdisk"

// This file has the checks of arguments. Each fails the test with a sentence that names what is missing.

// require fails the test with a message unless a condition holds.
func (c *Cluster) require(holds bool, format string, args ...any) {
	c.tb.Helper()
	if !holds {
		c.tb.Fatalf(format, args...)
	}
}

// requireNodes must not be called with c.mu held.
func (c *Cluster) requireNodes(nodes ...int) {
	n := c.Len()
	for _, i := range nodes {
		if i < 0 || i >= n {
			c.tb.Helper()
			c.tb.Fatalf("there is no node %d: the cluster has the nodes 0 to %d", i, n-1)
		}
	}
}

func (c *Cluster) requireRunning(i int) {
	c.tb.Helper()
	c.require(c.Running(i) != nil, "node %d is down: call Restart first", i)
}

func (c *Cluster) requireDown(i int) {
	c.tb.Helper()
	c.require(c.Running(i) == nil, "node %d is running: call Stop or Kill first", i)
}

// requireDrive returns drive d of node i.
func (c *Cluster) requireDrive(i, d int) *simdisk.Drive {
	c.tb.Helper()
	drives := c.Drives(i)
	c.require(len(drives) > 0, "node %d has no drives: start the cluster with Options.Drives", i)
	c.require(d >= 0 && d < len(drives), "there is no drive %d: node %d has the drives 0 to %d", d, i, len(drives)-1)
	return drives[d]
}

func (c *Cluster) requireMemoryDisk(i int, method string) {
	c.tb.Helper()
	c.requireNodes(i)
	c.require(c.memoryFS(i) != nil, "%s needs a simulated disk: start the cluster with Options.Disks, or inside Simulate", method)
}

// requireNodes accepts any number before the first cluster starts, so that a node can boot with a fault.
func (s *Sim) requireNodes(nodes ...int) {
	s.tb.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range nodes {
		if i < 0 || s.nodes > 0 && i >= s.nodes {
			s.tb.Fatalf("there is no node %d: the simulation has %d nodes, numbered from 0", i, s.nodes)
		}
	}
}
