//go:build !quick

package testcluster_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// happened returns what a node knows of the cluster's past, the newest first.
func happened(t *testing.T, c *testcluster.Cluster, through int) (all []string) {
	t.Helper()
	var page struct {
		Events []struct{ What, More string }
	}
	a, err := c.Operator(through).Do(http.MethodGet, "/api/admin/cluster/events", nil, nil)
	if err != nil || a.Status != http.StatusOK || a.JSON(&page) != nil {
		t.Fatalf("events through node %d: %v %d %s", through, err, a.Status, a.Body)
	}
	for _, e := range page.Events {
		all = append(all, strings.TrimSpace(fmt.Sprint(e.What, " ", e.More)))
	}
	return all
}

// TestSimClusterRemembers loses the leader for some minutes, and checks that each node tells what happened, also after all of
// them have restarted.
func TestSimClusterRemembers(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: named("a", "b", "c")})
		c.WaitReady()
		names := []string{"a", "b", "c"}
		lost := c.WaitLeader()
		through := (lost + 1) % 3
		has := func(node int, what string) func() bool {
			return func() bool { return slices.Contains(happened(t, c, node), what) }
		}
		c.WaitFor("the first leader", has(through, names[lost]+" leads the cluster now"))

		c.Kill(lost)
		c.WaitFor("the lost node", has(through, names[lost]+" stopped answering"))
		next := c.WaitLeader()
		c.WaitFor("the next leader", has(through, names[next]+" leads the cluster now"))
		time.Sleep(5 * time.Minute)
		c.Restart(lost)
		c.WaitReady()
		c.WaitFor("its return", has(through, names[lost]+" is back was down for 5 minutes"))

		c.Account(1250)
		if a, err := c.Operator(through).Do(http.MethodPost, "/api/admin/backup/finished", nil, nil); err != nil || a.Status != http.StatusOK {
			t.Fatalf("a backup: %v %d %s", err, a.Status, a.Body)
		}

		want := happened(t, c, through)
		if len(want) < 8 || want[0] != "A backup was finished through "+names[through] || !strings.Contains(want[1], "create key") ||
			!strings.Contains(want[2], "create account") || !strings.HasPrefix(want[3], "$12.50 deposited for ") {
			t.Fatalf("what happened: %q", want)
		}
		same := func(when string) {
			t.Helper()
			for i := range 3 {
				c.WaitFor("the record on each node, "+when, func() bool {
					all := happened(t, c, i)
					return len(all) >= len(want) && slices.Equal(all[len(all)-len(want):], want)
				})
				if last := c.Status(i).LastBackup; last == nil || last.Node != names[through] {
					t.Errorf("%s, node %d knows the backup %+v", when, i, last)
				}
			}
		}
		same("at once")
		for i := range 3 {
			c.Stop(i)
		}
		for i := range 3 {
			c.Restart(i)
		}
		c.WaitReady()
		same("after a restart of all")
	})
}
