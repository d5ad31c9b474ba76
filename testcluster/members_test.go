package testcluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	nodehealth "ringbin/node/health"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// inVirtualTime runs a test in virtual time. The rules about dead members count
// minutes, so these tests wait for times, before and after a limit.
func inVirtualTime(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	started := time.Now()
	r := testcluster.Simulate(t, 1, test)
	t.Logf("%v in %v", r.Virtual.Round(time.Second), time.Since(started).Round(time.Millisecond))
}

// named sets the nodes' names. "" is the default name. In a simulation it is the
// same on all nodes, as on machines made from one image.
func named(names ...string) func(int, *node.Config) {
	return func(i int, cfg *node.Config) { cfg.Name = names[i] }
}

func row(c *testcluster.Cluster, through int, id storage.NodeID) (operations.MemberStatus, bool) {
	nodes := c.Status(through).Nodes
	i := slices.IndexFunc(nodes, func(m operations.MemberStatus) bool { return m.ID == string(id) })
	if i < 0 {
		return operations.MemberStatus{}, false
	}
	return nodes[i], true
}

// refused waits until a node ends because the cluster refuses it, and returns the
// reason.
func refused(t *testing.T, c *testcluster.Cluster, i int) string {
	t.Helper()
	select {
	case err := <-c.Node(i).Failed():
		c.Gone(i)
		return err.Error()
	case <-time.After(time.Minute):
		t.Fatalf("node %d is not refused: %+v", i, c.Node(i).Service().Health())
		return ""
	}
}

// stays fails the test if a member has lost its place.
func stays(t *testing.T, c *testcluster.Cluster, through int, id storage.NodeID, when string) {
	t.Helper()
	if _, member := row(c, through, id); !member {
		t.Fatalf("I15: a silent member lost its place without an operator's word, %s", when)
	}
}

// TestSimCloneEvictsNobody runs three machines that were made from one image and
// share a host name. One of them restarts while a fourth joins. No member may
// lose its place.
func TestSimCloneEvictsNobody(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 1, Configure: named("", "", "", "")})
		distinct := func() bool {
			names := map[string]bool{}
			nodes := c.Status(0).Nodes
			for _, m := range nodes {
				names[m.Name] = true
			}
			return len(names) == len(nodes)
		}
		c.WaitFor("distinct names", distinct)
		// This member has exactly the newcomer's default name.
		shortest := slices.MinFunc(c.Status(0).Nodes, func(a, b operations.MemberStatus) int { return len(a.Name) - len(b.Name) })
		down := slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return string(c.ID(i)) == shortest.ID })
		id, other := c.ID(down), (down+1)%3
		c.Kill(down)
		c.Join(3)
		c.WaitReady()
		for _, wait := range []time.Duration{20 * time.Second, 15 * time.Minute} {
			time.Sleep(wait)
			stays(t, c, other, id, "while another machine joined")
		}
		c.Restart(down)
		c.WaitReady()
		if nodes := c.Status(other).Nodes; len(nodes) != 4 || !distinct() {
			t.Errorf("want four members with names of their own: %+v", nodes)
		}
		name, _ := row(c, other, c.ID(3))
		c.Stop(3)
		c.Restart(3)
		c.WaitReady()
		time.Sleep(10 * time.Second) // in which it could get another name
		if again, _ := row(c, other, c.ID(3)); again.Name != name.Name {
			t.Errorf("the newcomer was called %s, after a restart %s", name.Name, again.Name)
		}
	})
}

// TestSimGivenNameAfterTenMinutes starts a new node with the explicit name of a dead
// member. The node takes that member's place once the same leader has seen it
// dead for ten minutes.
func TestSimGivenNameAfterTenMinutes(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 2, Configure: named("a", "b", "c", "b", "b")})
		id := c.ID(1)
		c.Kill(1)
		time.Sleep(5 * time.Minute)
		c.Join(3)
		c.Join(4)
		time.Sleep(4 * time.Minute)
		stays(t, c, 0, id, "after 9 minutes")
		if s := c.Status(0); len(s.Nodes) != 3 {
			t.Fatalf("a newcomer is a member before the name is free: %+v", s.Nodes)
		}
		if why := c.Node(3).Service().Health().Reasons; !slices.ContainsFunc(why, func(r nodehealth.Reason) bool { return strings.Contains(r.Text, "--replace b") }) {
			t.Errorf("the newcomer does not say what it waits for: %+v", why)
		}
		// A new leader starts the ten minutes again.
		leader := c.WaitLeader()
		c.Stop(leader)
		c.Restart(leader)
		c.WaitFor("a leader and its follower", func() bool { return c.Node(0).Service().Ready() && c.Node(2).Service().Ready() })
		time.Sleep(9 * time.Minute)
		stays(t, c, 0, id, "9 minutes after a change of the leader")
		time.Sleep(2 * time.Minute)
		if _, member := row(c, 0, id); member {
			t.Errorf("a dead member with a given name is not replaced: %+v", c.Status(0).Nodes)
		}
		// One of the two new nodes gets the place; the other needs another name.
		first, second := 3, 4
		if _, member := row(c, 0, c.ID(4)); member {
			first, second = 4, 3
		}
		if why := refused(t, c, second); !strings.Contains(why, string(c.ID(first))) || !strings.Contains(why, "--name") {
			t.Errorf("refused with %q", why)
		}
		c.Gone(1)
		placed(c, 0, 3)
	})
}

// TestSimDeadMemberComesBackInTime restarts a dead member before the ten minutes are
// over. It keeps its place, and the new node is told that the name is taken.
func TestSimDeadMemberComesBackInTime(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 1, Configure: named("a", "b", "c", "b")})
		id := c.ID(1)
		c.Kill(1)
		c.Join(3)
		time.Sleep(9 * time.Minute)
		c.Restart(1)
		if why := refused(t, c, 3); !strings.Contains(why, string(id)) || !strings.Contains(why, c.Config(1).RPC) {
			t.Errorf("refused with %q", why)
		}
		time.Sleep(15 * time.Minute)
		stays(t, c, 0, id, "though it came back")
		if s := c.Status(0); len(s.Nodes) != 3 {
			t.Errorf("members: %+v", s.Nodes)
		}
	})
}

// TestSimReplaceByOrder uses --replace. It takes the place of a dead member at once,
// and never that of a live one.
func TestSimReplaceByOrder(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		replace := []string{"", "", "", "b", "nobody", "a"}
		c := testcluster.Start(t, 3, testcluster.Options{Later: 3, Configure: func(i int, cfg *node.Config) {
			cfg.Name, cfg.Replace = []string{"a", "b", "c", "d", "e", "f"}[i], replace[i]
		}})
		id := c.ID(1)
		c.Kill(1)
		c.WaitFor("health that names it", func() bool {
			return slices.ContainsFunc(c.Node(0).Service().Health().Reasons, func(r nodehealth.Reason) bool {
				return r.Code == "node_down" && strings.Contains(r.Text, string(id)) && len(r.Members) == 1 &&
					strings.HasPrefix(r.Members[0].Replace, "ringbin serve --replace b --name b --join ")
			})
		})
		for i, says := range map[int]string{4: `"nobody"`, 5: "is running"} {
			c.Join(i)
			if why := refused(t, c, i); !strings.Contains(why, says) {
				t.Errorf("--replace %s is refused with %q", replace[i], why)
			}
		}
		c.Join(3)
		c.WaitReady()
		c.WaitFor("its place taken", func() bool { _, member := row(c, 0, id); return !member })
		placed(c, 0, 3)
		c.Restart(1)
		if why := refused(t, c, 1); !strings.Contains(why, "removed") {
			t.Errorf("the old disk is refused with %q", why)
		}
	})
}

// TestSimReplacedCloneLeavesItsName replaces a node by a machine from the same
// image. The new node must also get the old one's default name.
func TestSimReplacedCloneLeavesItsName(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: named("", "b", "c")})
		m, _ := row(c, 1, c.ID(0))
		old := m.Name
		if !strings.HasSuffix(old, "-8081") {
			t.Fatalf("a default name is %q", old)
		}
		c.Kill(0)
		c.Wipe(0)
		c.Restart(0)
		c.WaitReady()
		placed(c, 1, 3)
		c.WaitFor("the old name", func() bool { m, _ := row(c, 1, c.ID(0)); return m.Name == old })
	})
}

// TestSimNumberedNameSurvivesCrash kills a node whose default name has a number, after the name without a number has
// become free. Its slow disk makes it hear of the leader before it has replayed its log. It must keep its name.
func TestSimNumberedNameSurvivesCrash(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: named("", "", "c")})
		name := func(i int) string { m, _ := row(c, 2, c.ID(i)); return m.Name }
		c.WaitFor("distinct names", func() bool { return name(0) != name(1) })
		plain, numbered := 0, 1
		if len(name(plain)) > len(name(numbered)) {
			plain, numbered = numbered, plain
		}
		want := name(numbered)
		c.Stop(plain)
		c.Reconfigure(plain, func(cfg *node.Config) { cfg.Name = "a" })
		c.Restart(plain)
		c.WaitFor("the new name", func() bool { return name(plain) == "a" })

		for range 3 {
			c.Kill(numbered)
			c.WaitLeader()
			c.Account(1) // an entry that the node must sync before it replays its log
			c.Sim().SlowDisk(numbered, 5*time.Second)
			c.Restart(numbered)
			time.Sleep(20 * time.Second) // in which it could take another name
			c.Sim().SlowDisk(numbered, 0)
			c.WaitReady()
			if got := name(numbered); got != want {
				t.Fatalf("the node was called %s, and after a crash %s", want, got)
			}
		}
	})
}

// TestSimReplacementDies kills a new node before it has taken over a dead member's place.
// The dead member must keep the place.
func TestSimReplacementDies(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Later: 1, Configure: func(i int, cfg *node.Config) {
			if i == 3 {
				cfg.Replace = "n1"
			}
		}})
		id := c.ID(1)
		c.Kill(1)
		c.Partition(c.WaitLeader(), 3) // the new node is admitted but can't catch up
		c.Join(3)
		c.WaitFor("the mark", func() bool { m, member := row(c, 0, id); return member && m.Leaving })
		time.Sleep(2 * time.Second) // the address book changes before Raft's configuration, which nothing reports
		c.Kill(3)
		c.Heal()
		time.Sleep(time.Hour)
		stays(t, c, 0, id, "to a newcomer that is dead")
		c.Restart(1)
		c.WaitReady()
		c.WaitFor("no mark", func() bool { m, member := row(c, 0, id); return member && !m.Leaving })
		c.Restart(3)
		c.WaitReady()
		placed(c, 0, 4)
	})
}

// TestSimDiskIsNotMounted restarts a node with an empty directory. It is a new node,
// and must not take its old member's place at once.
func TestSimDiskIsNotMounted(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		id := c.ID(1)
		c.Kill(1)
		c.LoseDisk(1)
		c.Restart(1)
		time.Sleep(8 * time.Minute)
		stays(t, c, 0, id, "to its own machine without its disk")
		if s := c.Status(0); len(s.Nodes) != 3 {
			t.Errorf("members: %+v", s.Nodes)
		}
		time.Sleep(3 * time.Minute) // its name was set explicitly, and the old disk did not return in time
		c.WaitReady()
		placed(c, 0, 3)
	})
}
