package testcluster_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// namedWithin is the time in which health must report a lost safety margin (invariant I18).
const namedWithin = 30 * time.Second

// untilHealth polls a node's health until it is as wanted, for as long as I18
// allows.
func untilHealth(t *testing.T, c *testcluster.Cluster, i int, what string, holds func(codes []string, h health.Health) bool) health.Health {
	t.Helper()
	var h health.Health
	wait.Until(t, namedWithin, fmt.Sprintf("health report of node %d about %s (invariant I18)", i, what), func() string {
		h = c.Node(i).Service().Health()
		var codes []string
		for _, r := range h.Reasons {
			codes = append(codes, r.Code)
		}
		if holds(codes, h) {
			return ""
		}
		return fmt.Sprintf("%+v", h)
	})
	return h
}

// TestHealthNamesWhatIsLost checks that health reports each lost safety margin with a count and a
// start time, and only while it is lost (invariant I18).
func TestHealthNamesWhatIsLost(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(10_000)
	well := func(codes []string, h health.Health) bool { return len(codes) == 0 && h.Status == "ok" && h.Ready }
	for i := range 3 {
		untilHealth(t, c, i, "being well", well)
	}
	c.Kill(2)
	both := func(codes []string, _ health.Health) bool {
		return slices.Contains(codes, "node_down") && slices.Contains(codes, "no_tolerance")
	}
	first := untilHealth(t, c, 0, "a node that is down", both)
	if first.Status != "degraded" || !first.Ready {
		t.Errorf("one of three is down: %+v", first)
	}
	b := content(1, 100_000)
	if _, _, err := c.Client(0, key).Put(b, 30); err != nil {
		t.Fatal(err)
	}
	later := untilHealth(t, c, 0, "the same, later", both)
	for _, r := range first.Reasons {
		if r.Count < 1 || r.Since.IsZero() || r.Text == "" {
			t.Errorf("reason without number, time or words: %+v", r)
		}
		for _, l := range later.Reasons {
			if l.Code == r.Code && !l.Since.Equal(r.Since) {
				t.Errorf("%s since %s, and a look later since %s", r.Code, r.Since, l.Since)
			}
		}
		if !slices.Contains(health.ReasonCodes(), r.Code) {
			t.Errorf("no advice for %s", r.Code)
		}
	}
	// The public port returns only codes, the admin port all details.
	untilHealth(t, c, 1, "a node that is down", both)
	if codes := reasons(t, c, 1); !codes["node_down"] {
		t.Errorf("public codes: %v", codes)
	}
	// With a second node down there is no majority, so the node is not ready.
	c.Kill(1)
	untilHealth(t, c, 0, "having no leader", func(codes []string, h health.Health) bool {
		return slices.Contains(codes, "no_leader") && !h.Ready && h.Status == "unavailable"
	})
	if a, err := c.Client(0, "").Do(http.MethodGet, "/healthz", nil, nil); err != nil || a.Status != http.StatusServiceUnavailable {
		t.Errorf("healthz without a leader: %v %d", err, a.Status)
	}
	if _, err := c.Client(0, "").Get(storage.SumCID(b)); err != nil {
		t.Errorf("content is not served without a leader: %v", err)
	}
	c.Restart(1)
	c.Restart(2)
	c.WaitReady()
	for i := range 3 {
		untilHealth(t, c, i, "being well again", well)
	}
}
