//go:build !quick

package node_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// longer is how long a test waits for something that must not happen.
const longer = 2 * time.Minute

// old configures a node like one of the previous release.
func old(c *node.Config) { c.Level, c.Version = new(meta.LevelFloor), "0.9" }

func upgraded(c *node.Config) { c.Level, c.Version = nil, "1.0" }

// oldNodes configures a cluster in which the given nodes are old.
func oldNodes(which ...int) func(int, *node.Config) {
	return func(i int, c *node.Config) {
		if slices.Contains(which, i) {
			old(c)
		} else {
			upgraded(c)
		}
	}
}

func waitLevel(c *testcluster.Cluster, want meta.Level) {
	c.WaitFor(fmt.Sprintf("level %d everywhere", want), func() bool {
		for i := range c.Len() {
			if level, _ := c.Node(i).Levels(); level != want {
				return false
			}
		}
		return true
	})
}

// gated returns a command that needs a raised level.
func gated() meta.Command { return meta.MoveObjects{} }

// TestOldMemberHoldsLevel checks that one old member keeps the level from rising,
// even while it is down and under another leader. The others keep working and name
// that member. After its upgrade the level rises.
func TestOldMemberHoldsLevel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: oldNodes(2)})
		shut := func(what, why string) {
			t.Helper()
			time.Sleep(longer)
			for i := range 2 {
				if level, _ := c.Node(i).Levels(); level != meta.LevelFloor {
					t.Fatalf("%s: node %d is at level %d", what, i, level)
				}
				s := c.Status(i)
				if s.Level != uint64(meta.LevelFloor) || s.Newest != uint64(meta.LevelNewest) || len(s.Behind) != 1 || s.Behind[0] != why {
					t.Errorf("%s: node %d reports level %d of %d, held back by %q", what, i, s.Level, s.Newest, s.Behind)
				}
				err := c.Node(i).Propose(t.Context(), gated())
				if storage.KindOf(err) != storage.KindUnavailable || storage.CodeOf(err) != errcode.UpgradeUnfinished || !strings.Contains(err.Error(), why) {
					t.Errorf("%s: a new command through node %d: %v", what, i, err)
				}
			}
		}
		_, key := c.Account(1000)
		shut("it runs", "n2 (version 0.9, level 7)")
		leader := c.WaitLeader()
		if err := c.Node(leader).HandOver(t.Context()); err != nil {
			t.Fatal(err)
		}
		shut("another one leads", "n2 (version 0.9, level 7)")
		c.Kill(2)
		shut("it is down", "n2 (unreachable)")
		if _, _, err := c.Client(0, key).Put(bytes.Repeat([]byte("x"), 1000), 30); err != nil {
			t.Error(err)
		}
		c.Reconfigure(2, upgraded)
		c.Restart(2)
		waitLevel(c, meta.LevelNewest)
		if s := c.Status(0); s.Level != uint64(meta.LevelNewest) || len(s.Behind) != 0 {
			t.Errorf("after the upgrade: level %d, held back by %q", s.Level, s.Behind)
		}
	})
}

// TestHealthNamesUnfinishedUpgrade checks that health reports an unfinished upgrade
// while the node stays ready.
func TestHealthNamesUnfinishedUpgrade(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 2, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: oldNodes(1)})
		reason := func() string {
			h := c.Node(0).Service().Health()
			if !h.Ready {
				t.Fatalf("not ready: %+v", h)
			}
			for _, r := range h.Reasons {
				if r.Code == errcode.UpgradeUnfinished {
					return r.Text
				}
			}
			return ""
		}
		time.Sleep(50 * time.Minute)
		if text := reason(); text != "" {
			t.Errorf("within the hour: %s", text)
		}
		time.Sleep(11 * time.Minute)
		if text := reason(); !strings.Contains(text, "n1 (version 0.9, level 7)") {
			t.Errorf("after an hour: %q", text)
		}
		c.Stop(1)
		c.Reconfigure(1, upgraded)
		c.Restart(1)
		waitLevel(c, meta.LevelNewest)
		c.WaitFor("no reason", func() bool { return reason() == "" })
	})
}

// TestDeposedLeaderRaisesNothing checks that a leader can't raise the level if it
// was deposed after it had asked the members, nor while a node joins. Otherwise an
// old member would halt.
func TestDeposedLeaderRaisesNothing(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 3, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: oldNodes(0, 1, 2)})
		for i := range 3 { // all but node 1 are upgraded
			if i != 1 {
				c.Stop(i)
				c.Reconfigure(i, upgraded)
				c.Restart(i)
				c.WaitReady()
			}
		}
		c.WaitFor("an upgraded leader", func() bool {
			leader := c.WaitLeader()
			if leader == 1 {
				_ = c.Node(leader).HandOver(t.Context()) // WaitFor tries again
			}
			return leader != 1
		})
		leader := c.WaitLeader()
		asked := c.Node(leader).Term()
		if err := c.Node(leader).HandOver(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.WaitFor("another leader", func() bool { return c.WaitLeader() != leader })
		if err := c.Node(leader).RaiseAs(t.Context(), asked, meta.LevelNewest); storage.CodeOf(err) != "not_leader" {
			t.Errorf("a deposed leader raises the level: %v", err)
		}
		// It becomes leader again, in another term than the one in which it asked.
		// The third node is stopped, so that it can't take over.
		third := 3 - leader - c.WaitLeader()
		c.Stop(third)
		c.WaitFor("the same leader", func() bool {
			now := c.WaitLeader()
			if now != leader {
				_ = c.Node(now).HandOver(t.Context()) // WaitFor tries again
			}
			return now == leader
		})
		c.Restart(third)
		c.WaitReady()
		if err := c.Node(leader).RaiseAs(t.Context(), asked, meta.LevelNewest); storage.CodeOf(err) != "not_leader" {
			t.Errorf("a leader raises the level by what it heard in a former term: %v", err)
		}
		done := c.Node(leader).Joining()
		if err := c.Node(leader).RaiseAs(t.Context(), c.Node(leader).Term(), meta.LevelNewest); err != nil {
			t.Errorf("while a node joins: %v", err)
		}
		done()
		time.Sleep(longer)
		waitLevel(c, meta.LevelFloor)

		c.Stop(1)
		c.Reconfigure(1, upgraded)
		c.Restart(1)
		waitLevel(c, meta.LevelNewest)
	})
}

// lines keeps the log of a cluster.
type lines struct {
	mu  sync.Mutex // protects buf
	buf bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

func (l *lines) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.buf.String(), text)
}

// TestOldNodeIsNotLetIn checks that a cluster with a raised level refuses an old
// node, and that the node logs which version it needs. After its upgrade the node
// joins.
func TestOldNodeIsNotLetIn(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 4, func(t *testing.T) {
		t.Helper()
		var log lines
		c := testcluster.Start(t, 3, testcluster.Options{Configure: oldNodes(3), Later: 1, Log: &log})
		c.WaitFor("a raised level", func() bool {
			level, _ := c.Node(0).Levels()
			return level == meta.LevelNewest
		})
		c.Join(3)
		c.WaitFor("the refusal", func() bool {
			return log.has(fmt.Sprintf("this cluster needs ringbin 1.0 or a later version (cluster level %d), and the node runs version 0.9 (level 7)", meta.LevelNewest))
		})
		time.Sleep(longer)
		if n := len(c.Status(0).Nodes); n != 3 {
			t.Errorf("%d members", n)
		}
		c.Stop(3)
		c.Reconfigure(3, upgraded)
		c.Restart(3)
		c.WaitReady()
		waitLevel(c, meta.LevelNewest)
		if n := len(c.Status(0).Nodes); n != 4 {
			t.Errorf("%d members after the upgrade", n)
		}
	})
}

// TestOldNodeJoinsWhileLevelRises lets an old node join while the level rises. The
// node may be admitted or refused, but no node may halt.
func TestOldNodeJoinsWhileLevelRises(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	joined := 0
	for seed := range uint64(8) {
		testcluster.Simulate(t, seed, func(t *testing.T) {
			t.Helper()
			c := testcluster.Start(t, 3, testcluster.Options{Configure: oldNodes(0, 3), Later: 1})
			c.Stop(0)
			c.Reconfigure(0, upgraded)
			c.Restart(0)
			time.Sleep(time.Duration(c.Sim().Rand(7000)) * time.Millisecond)
			c.Join(3)
			time.Sleep(longer)
			in := len(c.Status(1).Nodes) == 4
			level, _ := c.Node(1).Levels()
			if in != (level == meta.LevelFloor) {
				t.Errorf("seed %d: the old node is a member: %t, and the level is %d", seed, in, level)
			}
			if in {
				joined++
			} else {
				c.Gone(3)
			}
		})
	}
	t.Logf("%d of 8 were let in", joined)
}
