//go:build !quick

package testcluster_test

import (
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/testenv"
)

// TestSimAllAddressesChange restarts all nodes of a cluster at new addresses. The
// nodes find each other through --join, which names only the founders. The node
// that joined later contacts them, and so they learn its address. The address
// book must then have all new addresses.
func TestSimAllAddressesChange(t *testing.T) {
	testenv.Long(t)
	seed := simSeed(t)
	r := testcluster.Simulate(t, seed, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Joining: 1})
		_, key := c.Account(simOpening)
		u, err := c.PutUntil(t.Context(), 0, key, content(1, 100_000), 30)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			for i := range c.Len() {
				c.Stop(i)
			}
			c.Readdress()
			restartAll(c)
			c.WaitReady()
			for i := range c.Len() {
				if _, err := c.Client(i, "").Get(u.CID); err != nil {
					t.Errorf("node %d after the move: %v", i, err)
				}
			}
			c.WaitFor("the address book to name the new addresses, and gossip to find all", func() bool {
				named := 0
				for _, m := range c.Status(0).Nodes {
					for i := range c.Len() {
						if m.RPC == c.Config(i).RPC && c.Node(0).GossipAlive(c.ID(i)) {
							named++
						}
					}
				}
				return named == c.Len()
			})
		}
	})
	t.Logf("seed %d: %v virtual, %d requests", seed, r.Virtual.Round(time.Second), r.Requests)
}

// TestSimGossipWithNames uses host names in the address book. Gossip must not
// join members again that it already knows. It must look for a member that is
// away, at the current address of that member's name.
func TestSimGossipWithNames(t *testing.T) {
	testenv.Long(t)
	const span = 10 * time.Minute
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: func(i int, cfg *node.Config) { cfg.AdvertiseHost = simnet.HostName(i) }})
		met := func() bool {
			for i := range c.Len() {
				for j := range c.Len() {
					if !c.Node(i).GossipAlive(c.ID(j)) {
						return false
					}
				}
			}
			return true
		}
		c.WaitFor("all to have met", met)
		for _, m := range c.Status(0).Nodes {
			if !strings.Contains(m.RPC, ".sim:") {
				t.Errorf("the address book has no name: %+v", m)
			}
		}
		time.Sleep(time.Minute) // the first meetings are over by then
		before := c.Sim().GossipSyncs()
		time.Sleep(span)
		// memberlist makes each node exchange its state with one other node every
		// 30 s.
		own := c.Len() * int(span/(30*time.Second))
		if syncs := c.Sim().GossipSyncs() - before; syncs > own+own/2 {
			t.Errorf("%d exchanges of state in %v, while all were there: %d are memberlist's own", syncs, span, own)
		}
		c.Kill(2)
		time.Sleep(2 * time.Minute) // memberlist itself no longer looks for the dead member
		c.Restart(2)
		c.WaitReady()
		c.WaitFor("all to have met again", met)
	})
}
