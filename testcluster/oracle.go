package testcluster

import (
	"context"

	"ringbin/testcluster/testenv"
)

// ForgetAccount excludes an account from the checks at the end of the test. It is for tests that
// change the account in ways that the journal does not record.
func (c *Cluster) ForgetAccount(key string) { c.clients.Journal.ForgetAccount(key) }

// Check runs the checks that also run at the end of the test. It heals the network, drives and disks, restarts the
// nodes that are down, and checks the cluster's invariants. If the test has stopped a node, cut a
// link or used simulated disks, Check first stops all nodes, runs fsck on each, and starts them again.
func (c *Cluster) Check() {
	c.tb.Helper()
	defer c.faults.muteCalls()()
	c.healAndRestart()
	c.WaitConverged()
	if c.faulted.Load() {
		c.restartAndFsck(false) // tests damage blobs on purpose; checkContent reads those that must have survived
		c.WaitConverged()
	}
	c.checkMountPoints()
	c.checkContent()
	c.checkLedger()
}

// healAndRestart ends the faults of the network, disks and drives, and returns once all members are ready.
func (c *Cluster) healAndRestart() {
	c.tb.Helper()
	c.Heal()
	for i, m := range c.nodes {
		if sim := c.Sim(); sim != nil {
			sim.SlowDisk(i, 0) // if every sync outlasts the election timeout, restarted nodes may never elect a leader
			sim.FullDisk(i, false)
			sim.machine(i).stall.Store(false)
		}
		if m.disk != nil {
			m.disk.Set(Trouble{})
		}
		c.HealDrives(i)
		c.Restart(i)
	}
	c.WaitReady()
}

// checkContent reads every acknowledged blob through every node (invariants I1, I2).
func (c *Cluster) checkContent() {
	c.tb.Helper()
	for _, cid := range c.clients.Journal.Readable(c.latestClock()) {
		for i := range c.nodes {
			if c.isGone(i) {
				continue
			}
			if _, err := c.Client(i, "").Get(cid); err != nil {
				c.tb.Errorf("I1: acknowledged %s through node %d: %v", cid, i, err)
			}
		}
	}
}

// checkLedger audits every node's ledger and compares it with the journal
// (invariants I5-I8). Each balance must be the opening balance minus the cost of the
// acknowledged uploads. Uploads whose outcome the client never learnt may or may
// not have been charged. The entries of the test's own clients are left out.
func (c *Cluster) checkLedger() {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(convergeWait))
	defer cancel()
	for i := range c.nodes {
		if c.isGone(i) {
			continue
		}
		if _, err := c.Node(i).Audit(ctx); err != nil {
			c.tb.Errorf("I5: node %d: %v", i, err)
		}
	}
	price := c.Node(c.anyRunningNode()).Service().Content.Quote
	for _, a := range c.clients.Journal.Accounts() {
		minimum, maximum := a.Charged, a.Charged
		for _, u := range a.Unknown {
			maximum += price(u.CID.Size(), u.Days)
		}
		for i := range c.nodes {
			if c.isGone(i) {
				continue
			}
			balance, err := c.Client(i, a.Key).JournalledBalance()
			if err != nil {
				c.tb.Errorf("balance through node %d: %v; if the test has revoked the key or closed the account, call ForgetAccount", i, err)
				continue
			}
			if balance < a.Opening-maximum || balance > a.Opening-minimum {
				c.tb.Errorf("I7, I8: account %s through node %d has %d cents: opened with %d, charged %d to %d", a.ID, i, balance, a.Opening, minimum, maximum)
			}
		}
	}
}
