//go:build !quick

package testcluster_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster"
)

// mustAnswer sends a value of erasure_coding to a route below /api/admin/settings, and checks the response.
func (c *codedRig) mustAnswer(method, route, scheme string, status int, parts ...string) []byte {
	c.t.Helper()
	body := fmt.Sprintf(`{"erasure_coding":%q}`, scheme)
	if route == "/reset" {
		body = `{"names":["erasure_coding"]}`
	}
	a, err := c.Operator(0).Do(method, "/api/admin/settings"+route, nil, strings.NewReader(body))
	if err != nil || a.Status != status {
		c.t.Fatalf("%s %s %s: %v, %d %s", method, route, body, err, a.Status, a.Body)
	}
	for _, want := range parts {
		if !strings.Contains(string(a.Body), want) {
			c.t.Errorf("%s %s %s lacks %q: %s", method, route, body, want, a.Body)
		}
	}
	return a.Body
}

// mustRefuse checks that the plan, the API and both steps of the page refuse a scheme for the same reason.
func (c *codedRig) mustRefuse(scheme, why string) {
	c.t.Helper()
	before := c.Node(0).Service().Settings().ErasureCoding
	c.mustAnswer(http.MethodPost, "/plan", scheme, http.StatusConflict, why)
	c.mustAnswer(http.MethodPatch, "", scheme, http.StatusConflict, why)
	for _, step := range []string{"review", "apply"} {
		c.mustShow("/admin/settings", url.Values{"do": {step}, "set.erasure_coding": {scheme}}, why)
	}
	if now := c.Node(0).Service().Settings().ErasureCoding; now != before {
		c.t.Errorf("the setting became %v", now)
	}
}

// sumMetric adds up a series over the running nodes.
func (c *codedRig) sumMetric(series string) (sum float64) {
	c.t.Helper()
	for _, i := range c.running() {
		r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+c.Node(i).Addresses().Admin+"/metrics", http.NoBody)
		if err != nil {
			c.t.Fatal(err)
		}
		resp, err := c.Transport().RoundTrip(r)
		if err != nil {
			c.t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body) // a truncated body fails below
		_ = resp.Body.Close()
		_, rest, _ := strings.Cut(string(body), "\nringbin_"+series+" ")
		text, _, _ := strings.Cut(rest, "\n")
		value, err := strconv.ParseFloat(text, 64)
		if err != nil {
			c.t.Fatalf("%s: %v", series, err)
		}
		sum += value
	}
	return sum
}

func (c *codedRig) mustHaveMetrics(want map[string]float64) {
	c.t.Helper()
	for series, sum := range want {
		if got := c.sumMetric(series); got != sum {
			c.t.Errorf("the sum of %s is %v, want %v", series, got, sum)
		}
	}
}

func TestSimSchemeIsPlannedAndItsProgressShown(t *testing.T) {
	const total = 6 * codedBytes
	withCoded(t, 3, storage.Replicated, testcluster.Options{}, func(c *codedRig) {
		for _, wrong := range []string{"4 2", "on", "OFF", "8+4", "4%2B2", ""} {
			why := "must be off, 4+2 or 3+3"
			c.mustAnswer(http.MethodPatch, "", wrong, http.StatusBadRequest, why)
			if wrong == "" {
				why = "erasure_coding: the value is empty; expected off, 4+2 or 3+3"
			}
			c.mustShow("/admin/settings", url.Values{"do": {"review"}, "set.erasure_coding": {wrong}}, why)
		}
		var plan operations.SettingsPlan
		if err := json.Unmarshal(c.mustAnswer(http.MethodPost, "/plan", "4+2", http.StatusOK), &plan); err != nil {
			c.t.Fatal(err)
		}
		p := plan.ErasureCoding
		if p.Bytes != total || p.Before.StoredBytes != 3*total || p.Before.Survives != "any two nodes" || len(p.Warnings) != 1 || strings.Contains(fmt.Sprint(p.Summary), "--drive") {
			c.t.Errorf("%+v", p)
		}
		form := url.Values{"do": {"review"}, "set.erasure_coding": {"4+2"}}
		c.mustShow("/admin/settings", form, "will take 18 MiB instead of 36 MiB, which saves 18 MiB", "Afterwards it survives the loss of one node, or any two drives.",
			"3+3 is recommended", "one more grace period later", "fewer failures", `name="set.erasure_coding" value="4+2"`)
		form.Set("do", "apply")
		c.mustShow("/admin/settings", form)
		c.WaitFor("waiting content", func() bool { s := c.Status(0).Coding; return s != nil && s.Waiting.Bytes == total })
		c.mustHaveMetrics(map[string]float64{"coding_waiting_bytes": total, "coding_due_bytes": 0, "coding_stalled_seconds": 0})

		c.HoldRebalancing(0, true)
		c.SetGrace(2 * time.Second)
		c.WaitFor("due content", func() bool {
			s := c.Status(0).Coding
			return s.Due.Bytes == total && s.Obstacle == "rebalancing is paused"
		})
		c.mustShow("/admin", nil, "in 6\u00a0blobs are due for conversion", "Conversion is held up: rebalancing is paused.")
		if c.mustHaveMetrics(map[string]float64{"coding_waiting_bytes": 0, "coding_due_bytes": total}); c.sumMetric("coding_stalled_seconds") == 0 {
			c.t.Error("the metrics show no stall")
		}
		c.HoldRebalancing(0, false)
		c.WaitCoded(storage.Scheme42)
		c.WaitFor("the margin", func() bool { return c.sumMetric("coded_margin_shards") == 3*2 })
		c.mustHaveMetrics(map[string]float64{
			"coding_due_bytes": 0, "coding_stalled_seconds": 0, "coding_converted_bytes_total": total, "store_shards_sharing_drive": 0,
			`coded_contents{scheme="4+2"}`: 3 * 6, `coded_bytes{scheme="4+2"}`: 3 * total, `coded_bytes{scheme="3+3"}`: 0, "store_shard_bytes": float64(p.After.StoredBytes),
		})
		c.mustAnswer(http.MethodPost, "/plan", "3+3", http.StatusOK, "needs 6.0 MiB more", `"warnings":[]`)

		c.Kill(2)
		c.WaitLeader()
		c.mustAnswer(http.MethodPost, "/plan", "off", http.StatusOK, "cannot be checked, because the free space and drives of n2 are unknown")
		c.mustAnswer(http.MethodPatch, "", "off", http.StatusOK)
	})
}

func TestSimSchemeNeedsZones(t *testing.T) {
	zones := func(i int, cfg *node.Config) { cfg.Zone = []string{"a", "b", "c"}[i] }
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Configure: zones, Drives: func(int) []int64 { return nil }}, func(c *codedRig) {
		c.Stop(2)
		c.Reconfigure(2, func(cfg *node.Config) { cfg.Zone = "b" })
		c.Restart(2)
		c.WaitReady()
		c.waitHeld("n2 leaves the zone c", "restart n2 with --zone c")
		c.forceRebalance(0, "one zone would hold 3 of the 6 shards")
		c.WaitFor("the obstacle", func() bool { return c.Status(0).Coding.Obstacle == "too few nodes or zones store content for 4+2" })
		c.mustAnswer(http.MethodPatch, "", "4+2", http.StatusOK)
		c.mustAnswer(http.MethodPost, "/plan", "3+3", http.StatusOK, "add a --drive to n0, n1 and n2")
		c.mustAnswer(http.MethodPatch, "", "3+3", http.StatusOK)
		c.mustRefuse("4+2", "needs 3 zones that store content, and this cluster has 2. One zone would hold 3 of the 6 shards, and only 2 may be lost: add a node in another zone, or use 3+3")
	})
}

func TestSimChangeOfSchemeMustFit(t *testing.T) {
	withCoded(t, 3, storage.Replicated, testcluster.Options{Drives: func(int) []int64 { return nil }}, func(c *codedRig) {
		for seed := range uint64(4) { // small content must not pass for replicas that still exist
			if _, _, err := c.Client(0, c.key).Put(content(100+seed, storage.CodedMin-1), 30); err != nil {
				c.t.Fatal(err)
			}
		}
		// The replaced replicas stay for a grace period, and until then need no new room.
		c.Configure(`{"erasure_coding":"4+2","deletion_grace_seconds":20}`)
		c.WaitFor("coded content", func() bool { return c.countCoded() == 6 })
		c.SetGrace(time.Hour)
		c.Stop(1)
		c.Reconfigure(1, func(cfg *node.Config) { cfg.FreeFloorBytes = c.Status(0).Nodes[0].FreeBytes * 3 / 4 })
		c.Restart(1)
		c.WaitReady()
		c.mustAnswer(http.MethodPost, "/plan", "off", http.StatusOK, `"warnings":[]`)

		c.SetGrace(2 * time.Second)
		c.WaitCoded(storage.Scheme42)
		c.mustRefuse("off", "n1 needs 6.0 MiB more and has 0 B available")
		c.mustRefuse("3+3", "n1 needs 2.0 MiB more and has 0 B available")
		c.mustAnswer(http.MethodPost, "/reset", "", http.StatusConflict, "would not fit")
		c.mustAnswer(http.MethodPatch, "", "4+2", http.StatusOK)
	})
}
