//go:build !quick

package testcluster_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster"
)

// TestSimMemberWithTheLastReplicasStays tries each way of removing a member of a cluster that keeps one replica.
func TestSimMemberWithTheLastReplicasStays(t *testing.T) {
	withDrives(t, 3, testcluster.Options{Later: 1}, func(c *driveRig) {
		changeSettings(c.t, c.Cluster, `{"copies":1}`)
		c.WaitFor("one replica", func() bool { s := c.Status(0); return s.R == 1 && s.NextRing == 0 })
		c.putContents(20, 1000)
		old := c.ID(2)

		const why = "removing n2 may lose content, because no other reachable member has a replica of"
		wantRefusal := func(advice string) {
			a, err := c.Operator(0).Do(http.MethodDelete, "/api/admin/cluster/nodes/n2", nil, nil)
			if body := string(a.Body); err != nil || a.Status != http.StatusConflict || !strings.Contains(body, why) || !strings.Contains(body, advice) {
				c.t.Fatalf("removal: %v %d %s", err, a.Status, body)
			}
		}
		wantRefusal("cluster leave")
		c.Kill(2)
		c.WaitLeader()
		wantRefusal("--force")
		(&codedRig{driveRig: c}).mustShow("/admin/nodes/n2", url.Values{"do": {"remove"}, "typed": {"n2"}}, why)

		c.Reconfigure(3, func(cfg *node.Config) { cfg.Replace = "n2" })
		c.Join(3)
		c.WaitFor("a vote for the new node", func() bool { m, _ := row(c.Cluster, 0, c.ID(3)); return m.Voter })
		time.Sleep(time.Minute) // of virtual time, in which the leader could remove the old one
		stays(c.t, c.Cluster, 0, old, "although it has the last replicas")

		c.Restart(2)
		c.WaitReady()
		c.WaitConverged()
		c.readAll(0)
	})
}
