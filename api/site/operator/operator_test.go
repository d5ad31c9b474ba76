package operator

import (
	"strings"
	"testing"
	"time"

	"ringbin/node/health"
	"ringbin/node/service/operations"
)

// TestNotices checks that each reason is on the page once: in the verdict, in what waits for the operator, or in
// what clears by itself.
func TestNotices(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	down := func(names ...string) health.Reason {
		r := health.Reason{Code: health.CodeNodeDown, Text: "members are unreachable"}
		for _, name := range names {
			r.Members = append(r.Members, health.DownMember{Name: name, Since: now.Add(-14 * time.Minute)})
		}
		return r
	}
	reports := health.Reason{Code: health.CodeReports, Text: "2 reported items are waiting for your decision"}
	single := health.Reason{Code: health.CodeSingleCopy, Text: "degraded: single copy"}
	drive := health.Reason{Code: health.CodeDriveOut, Text: "drives are out of service: /srv/1 on a"}
	for name, c := range map[string]struct {
		reasons []health.Reason
		class   string
		verdict string // part of its headline and detail
		waiting string // the details and pages of the tasks
		others  int
	}{
		"nothing is wrong": {nil, "", "The cluster is healthy.", "", 0},
		"only information": {[]health.Reason{reports}, "", "The cluster is healthy.", "2 reported items are waiting for your decision/admin/takedowns", 0},
		"clears by itself": {[]health.Reason{{Code: health.CodeRingChange}}, "warn", "The cluster is rebalancing", "", 0},
		"a failed drive":   {[]health.Reason{single, drive}, "warn", "/srv/1 on a", "degraded: single copy", 0},
		"lost content": {
			[]health.Reason{single, drive, {Code: health.CodeCopies}, {Code: health.CodeLost, Text: "blobs without a replica: a"}},
			"bad", "Content is lost. blobs without a replica: a", drive.Text + single.Text, 1,
		},
		"a node is down": {[]health.Reason{{Code: health.CodeNoTolerance}, down("c")}, "warn", "c has been unreachable for 14\u00a0minutes.", "", 1},
		"no quorum":      {[]health.Reason{down("b", "c"), {Code: health.CodeNoLeader}}, "bad", "cannot reach a quorum", "members are unreachable", 0},
	} {
		findings := health.Diagnose(c.reasons)
		page := newClusterPage(operations.ClusterStatus{Findings: findings}, now.UnixMilli())
		var waiting strings.Builder
		for _, w := range page.Waiting {
			waiting.WriteString(w.Detail + w.Page.Path)
		}
		v := page.Verdict
		if v.Class != c.class || !strings.Contains(v.What+" "+v.Detail, c.verdict) || waiting.String() != c.waiting || len(page.Others) != c.others {
			t.Errorf("%s: the verdict is %+v, %q waits, and %d clear by themselves", name, v, waiting.String(), len(page.Others))
		}
		if v.Class != "" && v.Do != forPage(findings[0].Do) {
			t.Errorf("%s: the page advises %q, and health %q", name, v.Do, findings[0].Do)
		}
	}
}

// The replicas on a node that does not answer follow from its share, whatever leftover copies the others have.
func TestCopiesOutOfReach(t *testing.T) {
	t.Parallel()
	member := func(alive bool, partitions int) operations.MemberStatus {
		return operations.MemberStatus{Alive: alive, Partitions: partitions, Blobs: 5000}
	}
	for _, c := range []struct {
		nodes []operations.MemberStatus
		want  int64
	}{
		{[]operations.MemberStatus{member(true, 1024), member(true, 1024), member(false, 1024)}, 400},
		{[]operations.MemberStatus{member(true, 1024), member(true, 1024)}, 0},
		{[]operations.MemberStatus{member(true, 768), member(true, 768), member(false, 512), member(false, 0)}, 200},
	} {
		status := operations.ClusterStatus{Nodes: c.nodes, Stored: &operations.StoredStatus{ContentTally: operations.ContentTally{Contents: 400}}}
		if got := estimateOfflineReplicas(status); got != c.want {
			t.Errorf("%+v: %d copies are out of reach, want %d", c.nodes, got, c.want)
		}
	}
}

func TestNoticesHaveNoCodesOrIDs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"Members cannot be replaced; see no_leader.":           "Members cannot be replaced.",
		"Bring back the voters, see node_down. Then wait.":     "Bring back the voters. Then wait.",
		"n3 (id f00d, 10.0.0.3:7000) since noon; see the logs": "n3 (10.0.0.3:7000) since noon; see the logs",
	} {
		if got := forPage(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The page shows the certificate that ends first.
func TestDatesOfCluster(t *testing.T) {
	t.Parallel()
	at := func(day int) *time.Time { return new(time.Date(2027, 1, day, 0, 0, 0, 0, time.UTC)) }
	page := newClusterPage(operations.ClusterStatus{Nodes: []operations.MemberStatus{
		{Name: "a", Alive: true},
		{Name: "b", Alive: true, CertificateExpires: at(9)},
		{Name: "c", Alive: true, CertificateExpires: at(8)},
		{Name: "d", Alive: true, CertificateExpires: at(10)},
	}}, 0)
	if want := (certificate{at(8).UnixMilli(), "c"}); page.Certificate != want {
		t.Errorf("the certificate is %v, want %v", page.Certificate, want)
	}
}
