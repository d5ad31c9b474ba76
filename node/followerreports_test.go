//go:build !quick

package node_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/feed"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

func reportThrough(t *testing.T, c *testcluster.Cluster, i int, p feed.Progress) error {
	t.Helper()
	p.Index, p.Reaches = 1, time.Now().UnixMilli()
	return c.Node(i).Service().Operations.ReportProgress(t.Context(), accounts.Caller{Backups: true}, p)
}

func TestOldFollowerHoldsLevel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, c *node.Config) { old(c) }})
		report := func(p feed.Progress) {
			t.Helper()
			if err := reportThrough(t, c, (c.WaitLeader()+1)%3, p); err != nil {
				t.Fatal(err)
			}
		}
		wantHeld := func(by string) {
			t.Helper()
			time.Sleep(20 * time.Second)
			for i := range 3 {
				if s := c.Status(i); s.Level != uint64(meta.LevelFloor) || !strings.Contains(strings.Join(s.Behind, ", "), by) {
					t.Fatalf("node %d is at level %d, held back by %q, want %q", i, s.Level, s.Behind, by)
				}
			}
		}

		standby := feed.Progress{Name: "b", Log: "1", Standby: true, Level: uint64(meta.LevelFloor)}
		report(standby)
		report(feed.Progress{Name: "/backup", Log: "2", Level: uint64(meta.LevelFloor)})
		for i := range 3 {
			c.Stop(i)
			c.Reconfigure(i, upgraded)
			c.Restart(i)
		}
		wantHeld("continuous backup /backup (no report since the restart")

		report(standby)
		if err := c.Node(0).Service().Operations.RemoveFollower(t.Context(), accounts.Caller{Operator: true}, "/backup"); err != nil {
			t.Fatal(err)
		}
		wantHeld(`standby b (older version: upgrade it, or stop it and run "ringbin backup unfollow b")`)

		standby.Level = uint64(meta.LevelNewest)
		report(standby)
		waitLevel(c, meta.LevelNewest)
	})
}

func TestStandbysCannotShareAName(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		first := feed.Progress{Name: "b", Log: "1", Standby: true}
		second := feed.Progress{Name: "b", Log: "2", Standby: true}
		showsClash := func() bool {
			return slices.ContainsFunc(c.Node(2).Service().Health().Reasons, func(r health.Reason) bool { return r.Code == health.CodeStandbyProblem })
		}

		if err := reportThrough(t, c, 0, first); err != nil {
			t.Fatal(err)
		}
		if err := reportThrough(t, c, 0, second); storage.KindOf(err) != storage.KindConflict {
			t.Fatalf("the second standby's report: %v", err)
		}
		c.WaitFor("the clash at another node", showsClash)
		if _, err := c.Node(2).Service().Operations.BeginHandover(t.Context(), accounts.Caller{Operator: true}, "b", false); storage.KindOf(err) != storage.KindConflict {
			t.Fatalf("a handover to the shared name: %v", err)
		}

		time.Sleep(30 * time.Second)
		if err := reportThrough(t, c, 1, second); err != nil {
			t.Fatalf("the replacement of a silent standby: %v", err)
		}
		c.WaitFor("the end of the clash", func() bool { return !showsClash() })
	})
}
