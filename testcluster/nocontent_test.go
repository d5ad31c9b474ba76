package testcluster_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node"
	nodehealth "ringbin/node/health"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

func restartThirdNode(c *testcluster.Cluster, noContent bool) {
	const i = 2
	c.Stop(i)
	c.Reconfigure(i, func(cfg *node.Config) { cfg.NoContent = noContent })
	c.Restart(i)
}

// TestSimTwoMachinesAndASmallThird: the third node votes and serves. With one storing node down, reads and
// deletions work and uploads do not.
func TestSimTwoMachinesAndASmallThird(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: func(i int, cfg *node.Config) { cfg.NoContent = i == 2 }})
		_, key := c.Account(1_000_000)
		contents := upload(t, c, key, 9)
		if s := c.Status(2); s.R != 2 || !s.Nodes[2].Voter || !s.Nodes[2].NoContent || s.Nodes[2].Partitions != 0 || s.Nodes[2].Blobs != 0 {
			t.Fatalf("status %+v", s)
		}
		c.WaitFor("health ok", func() bool { return c.Node(2).Service().Health().Status == "ok" })
		mustRefuseLeave(t, c, 0, `{}`, "fall to 1 from 2")
		c.Kill(0)
		c.WaitLeader()
		c.WaitReady()
		mustReadFrom(t, c, 2, contents)
		c.WaitFor("a deletion", func() bool { return c.Client(2, key).Delete(storage.SumCID(contents[0])) == nil })
		if _, a, _ := c.Client(2, key).Put(content(99, 2000), 30); a.Status != http.StatusServiceUnavailable {
			t.Errorf("an upload with one replica: %d %s", a.Status, a.Body)
		}
		c.Restart(0)
		c.WaitReady()
		c.Leave(0, true)
		mustRefuseLeave(t, c, 1, `{"force":true}`, "the last node that stores content")
	})
}

func mustRefuseLeave(t *testing.T, c *testcluster.Cluster, i int, request, why string) {
	t.Helper()
	a, err := c.Operator(i).Do(http.MethodPost, "/api/admin/cluster/nodes/"+string(c.ID(i))+"/leave", nil, strings.NewReader(request))
	if err != nil || a.Status != http.StatusConflict || !strings.Contains(string(a.Body), why) {
		t.Fatalf("leave: %v %d %s, want %q", err, a.Status, a.Body, why)
	}
}

// TestSimNoContentKeepsTheCopies: a member gives up its content only if as many copies remain, whether it is
// restarted or replaced.
func TestSimNoContentKeepsTheCopies(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		const why = "the setting copies is 3, and the number of nodes that store content would fall to 2"
		c := testcluster.Start(t, 3, testcluster.Options{Later: 1})
		_, key := c.Account(1_000_000)
		contents := upload(t, c, key, 9)
		c.Stop(2)
		c.Reconfigure(3, func(cfg *node.Config) { cfg.NoContent, cfg.Replace = true, "n2" })
		c.Join(3)
		if got := refused(t, c, 3); !strings.Contains(got, why) {
			t.Errorf("a replacement: %s", got)
		}
		restartThirdNode(c, true)
		if got := refused(t, c, 2); !strings.Contains(got, why) {
			t.Errorf("a restart: %s", got)
		}
		changeSettings(t, c, `{"copies":2}`)
		c.Join(2)
		c.WaitReady()
		c.WaitFor("an empty ring share", func() bool { m, _ := row(c, 0, c.ID(2)); return m.NoContent && m.Partitions == 0 })
		c.WaitConverged()
		mustReadFrom(t, c, 2, contents)
		restartThirdNode(c, false)
		c.WaitFor("a share again", func() bool { m, _ := row(c, 0, c.ID(2)); return m.Partitions > 0 })
	})
}

// TestUsableCapacity starts nodes of 4, 8 and 16 TiB, and one of 32 GiB without content. That one counts neither
// for the capacity nor for the default quotas, and is not held to the minimum free space of the others.
func TestUsableCapacity(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const smallest = 4 << 40
	c := testcluster.Start(t, 4, testcluster.Options{Configure: func(i int, cfg *node.Config) {
		cfg.FreeFloorBytes, cfg.NoContent = 0, i == 3
		cfg.FS = sizedVolume{FS: vfs.Default, bytes: []uint64{2 * smallest, smallest, 4 * smallest, 32 << 30}[i]}
	}})
	const usable = smallest - smallest/100*5
	want := operations.CapacityStatus{UsableBytes: usable, FreeBytes: usable, LimitedBy: "n1"}
	c.WaitFor("the capacity", func() bool { got := c.Status(2).Capacity; return got != nil && *got == want })
	if text := reasonText(c.Node(2), nodehealth.CodeDisk); text != "" {
		t.Error(text)
	}
	var settings meta.Settings
	a, err := c.Operator(0).Do(http.MethodGet, "/api/admin/settings", nil, nil)
	if err != nil || a.JSON(&settings) != nil || settings.AnonymousQuotaBytes != meta.NewClusterSettings(smallest).AnonymousQuotaBytes {
		t.Errorf("settings: %v %s", err, a.Body)
	}
	c.Stop(1)
	c.WaitFor("an unknown capacity", func() bool { return c.Status(2).Capacity == nil })
}
