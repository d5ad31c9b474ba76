package testcluster

import (
	"path/filepath"
)

// This file has the test helpers for disaster recovery: what an operator does with stopped or permanently lost nodes.

// DataDir returns a node's data directory.
func (c *Cluster) DataDir(i int) string {
	c.tb.Helper()
	c.requireNodes(i)
	return c.nodes[i].cfg.DataDir
}

// Lose kills a node for good. It never becomes a member again, but its disk is kept.
func (c *Cluster) Lose(i int) {
	c.tb.Helper()
	c.Kill(i)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[i].gone = true
}

// JoinThrough starts a new node and returns its index. The node joins the cluster by contacting
// node number `through`. If dir is not empty, it is the new node's data directory.
func (c *Cluster) JoinThrough(through int, dir string) int {
	c.tb.Helper()
	c.requireNodes(through)
	c.faults.addCall("JoinThrough(%d, %q)", through, dir)
	i := len(c.nodes)
	m := c.newMember(i, 0)
	m.cfg.Join = []string{c.nodes[through].cfg.RPC}
	if dir != "" {
		m.cfg.DataDir, m.disk = dir, nil // a new disk would hide the directory
	}
	m.cfg.DataDir = filepath.Clean(m.cfg.DataDir)
	c.mu.Lock()
	c.nodes = append(c.nodes, m)
	c.mu.Unlock()
	c.open(i)
	return i
}
