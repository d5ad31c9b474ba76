package testcluster_test

import (
	"errors"
	"html"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/testcluster"
)

// waitMargin waits until node 0 reports a margin, for as long as invariant I18 allows.
func (c *codedRig) waitMargin(want int) {
	c.t.Helper()
	untilHealth(c.t, c.Cluster, 0, "the margin", func(codes []string, _ health.Health) bool {
		return slices.Contains(codes, health.CodeNoMargin) == (want <= 0)
	})
	c.WaitFor("the margin in the status", func() bool { return *c.Status(0).Coding.Margin == want })
}

func TestSimHealthFollowsTheMargin(t *testing.T) {
	oneDrive := testcluster.Options{Drives: func(int) []int64 { return []int64{driveBytes} }}
	withCoded(t, 3, storage.Scheme42, oneDrive, func(c *codedRig) {
		untilHealth(c.t, c.Cluster, 0, "being well", func(_ []string, h health.Health) bool { return h.Status == "ok" })
		s := c.Status(0)
		// Each node stores two shards of a quarter each, so twice as much fits as with replicas.
		room := float64(s.Nodes[0].Drives[0].Room())
		if ratio := float64(s.Capacity.FreeBytes) / room; ratio < 1.99 || ratio > 2.01 || s.Coding.Schemes[0].Survives != "one node" {
			c.t.Errorf("with %.0f bytes of room on a node: %+v, %+v", room, s.Capacity, s.Coding)
		}
		c.waitMargin(2)
		c.Kill(2)
		c.waitMargin(0)
		c.mustShow("/admin", nil, "<td>one node</td>", "Margin now: coded content can lose no more shards.", "</html>")
		c.mustShow("/admin/nodes/n2", nil, "they decode all of it")
		c.Restart(2)
		c.waitMargin(2)
		c.PullDrive(1, 0)
		if _, err := c.Node(1).Service().Operations.ProbeDrives(c.t.Context(), accounts.Caller{Operator: true}, c.ID(1)); err != nil {
			c.t.Fatal(err)
		}
		c.waitMargin(0)
		a, err := c.Client(0, "").Do(http.MethodGet, "/minio/health/cluster/read", nil, nil)
		if err != nil || a.Status != http.StatusOK {
			c.t.Errorf("readiness for reads: %v, %d", err, a.Status)
		}
		c.ReturnDrive(1, 0)
		c.waitMargin(2)
	})
}

func TestSimRemovalKeepsTheLastShards(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Drives: func(int) []int64 { return []int64{driveBytes} }}, func(c *codedRig) {
		c.Kill(2)
		c.PullDrive(1, 0)
		if _, err := c.Node(1).Service().Operations.ProbeDrives(c.t.Context(), accounts.Caller{Operator: true}, c.ID(1)); err != nil {
			c.t.Fatal(err)
		}
		c.waitMargin(-2)
		const why = "removing n2 may lose coded content, because too few shards remain without those on n1 and n2"
		path := "/api/admin/cluster/nodes/n2"
		a, err := c.Operator(0).Do(http.MethodDelete, path, nil, nil)
		if err != nil || a.Status != http.StatusConflict || !strings.Contains(string(a.Body), why) {
			c.t.Fatalf("removal with too few shards: %v %d %s", err, a.Status, a.Body)
		}
		c.mustShow("/admin/nodes/n2", url.Values{"do": {"remove"}, "typed": {"n2"}}, why, "too few shards to be rebuilt")
		c.ReturnDrive(1, 0)
		c.waitMargin(0)
		if a, err = c.Operator(0).Do(http.MethodDelete, path, nil, nil); err != nil || a.Status != http.StatusOK {
			c.t.Fatalf("removal with enough shards: %v %d %s", err, a.Status, a.Body)
		}
		c.Lose(2)
		c.readEverywhere()
	})
}

// TestSimReplacementKeepsTheLastShards replaces a member that is only down, while the drive of another is out of service.
func TestSimReplacementKeepsTheLastShards(t *testing.T) {
	for name, end := range map[string]func(c *codedRig, old storage.NodeID){
		"the member returns": func(c *codedRig, _ storage.NodeID) {
			c.ReplaceDrive(1, 0)
			c.Restart(2)
			c.WaitReady()
		},
		"the drive returns": func(c *codedRig, old storage.NodeID) {
			c.ReturnDrive(1, 0)
			c.WaitFor("the removal", func() bool { _, member := row(c.Cluster, 0, old); return !member })
			c.Lose(2)
		},
		"force": func(c *codedRig, _ storage.NodeID) {
			c.Remove(2, 0)
			c.ReturnDrive(1, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCoded(t, 3, storage.Scheme42, testcluster.Options{Later: 1, Drives: func(int) []int64 { return []int64{driveBytes} }}, func(c *codedRig) {
				old := c.ID(2)
				c.Kill(2)
				c.PullDrive(1, 0)
				c.Node(1).ProbeDrives(c.t.Context())
				c.waitMargin(-2)
				c.Reconfigure(3, func(cfg *node.Config) { cfg.Replace = "n2" })
				c.Join(3)
				c.WaitFor("a ring with the new node", func() bool { m, _ := row(c.Cluster, 0, c.ID(3)); return m.Shards > 0 })
				time.Sleep(20 * time.Second) // in which the leader could remove the old one
				stays(c.t, c.Cluster, 0, old, "although coded content needs its shards")
				if m, _ := row(c.Cluster, 0, old); m.Replace != "" {
					c.t.Errorf("the status advises a second replacement: %s", m.Replace)
				}
				end(c, old)
				c.WaitConverged()
				c.readEverywhere()
			})
		})
	}
}

// TestSimCodedContentKeepsItsZones has enough nodes for the replicas and votes, but only node 2 is in the third zone.
func TestSimCodedContentKeepsItsZones(t *testing.T) {
	const why = "one zone would hold 3 of the 6 shards, and 12 MiB of content coded with 4+2 can lose only 2"
	zones := func(i int, cfg *node.Config) { cfg.Zone = []string{"a", "b", "c", "a", "c"}[i] }
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Joining: 1, Later: 1, Configure: zones}, func(c *codedRig) {
		mustRefuseLeave(c.t, c.Cluster, 2, `{}`, why)
		c.Stop(2)
		c.Reconfigure(4, func(cfg *node.Config) { cfg.NoContent, cfg.Replace = true, "n2" })
		c.Join(4)
		if got := refused(c.t, c.Cluster, 4); !strings.Contains(got, why) {
			c.t.Errorf("a replacement without content: %s", got)
		}
		restartThirdNode(c.Cluster, true)
		if got := refused(c.t, c.Cluster, 2); !strings.Contains(got, why) || !strings.Contains(got, "erasure_coding=3+3") {
			c.t.Errorf("a restart without content: %s", got)
		}
		c.Reconfigure(2, func(cfg *node.Config) { cfg.NoContent = false })
		c.Join(2)
		c.WaitReady()

		c.Code(storage.Scheme33)
		l, err := c.Node(0).Service().Operations.Leave(c.t.Context(), accounts.Caller{Operator: true}, c.ID(2), false)
		if err != nil || !strings.Contains(strings.Join(l.Warnings, "\n"), "3+3 will survive the loss of one zone, or any three drives (now: one zone and a drive") {
			c.t.Fatalf("leaving with 3+3: %v, %q", err, l.Warnings)
		}
		c.WaitLeft(2)
		c.readEverywhere()
	})
}

func TestSimLeaveNeedsRoomForShards(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Joining: 1, Drives: func(int) []int64 { return nil }}, func(c *codedRig) {
		const why = "lack free space for the shards and replicas (n0 needs 1.5 MiB and has 0 B)"
		setFloor := func(bytes int64) {
			c.Stop(0)
			c.Reconfigure(0, func(cfg *node.Config) { cfg.FreeFloorBytes = bytes })
			c.Restart(0)
			c.WaitReady()
		}
		setFloor(c.Status(0).Nodes[0].FreeBytes)
		mustRefuseLeave(c.t, c.Cluster, 3, `{}`, why)
		c.mustShow("/admin/nodes/n3", url.Values{"do": {"drain"}}, why, "delete content. To drain it anyway, select the checkbox below")
		l, err := c.Node(0).Service().Operations.Leave(c.t.Context(), accounts.Caller{Operator: true}, c.ID(3), true)
		if err != nil || !strings.Contains(strings.Join(l.Warnings, "\n"), why) {
			c.t.Fatalf("leaving with force: %v, %q", err, l.Warnings)
		}
		setFloor(-1)
		c.WaitLeft(3)
		c.readEverywhere()
	})
}

// mustShow logs in as the operator, and checks the text of a page. It posts the form, unless that is nil.
func (c *codedRig) mustShow(path string, form url.Values, parts ...string) {
	c.t.Helper()
	send := func(method, path, cookie string, form url.Values) (http.Header, string) {
		r, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+c.Addr(0)+path, strings.NewReader(form.Encode()))
		if err != nil {
			c.t.Fatal(err)
		}
		r.Header = http.Header{"Accept": {"text/html"}, "Cookie": {cookie}, "Content-Type": {"application/x-www-form-urlencoded"}, "Sec-Fetch-Site": {"same-origin"}}
		resp, err := c.Transport().RoundTrip(r)
		if err != nil {
			c.t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		if err = errors.Join(err, resp.Body.Close()); err != nil {
			c.t.Fatal(err)
		}
		return resp.Header, html.UnescapeString(string(body))
	}
	header, _ := send(http.MethodPost, "/admin/login", "", url.Values{"token": {c.AdminToken()}})
	cookie, _, _ := strings.Cut(header.Get("Set-Cookie"), ";")
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	_, page := send(method, path, cookie, form)
	for _, want := range parts {
		if !strings.Contains(page, want) {
			c.t.Errorf("%s lacks %q:\n%s", path, want, page)
		}
	}
}
