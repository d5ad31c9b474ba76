package operator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/health"
)

// The first sentence says what is wrong, and the next ones what it means.
func TestVerdict(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	members := func(up, down int) (s node.ClusterStatus) {
		for i := range up + down {
			m := node.MemberStatus{Name: string(rune('a' + i)), Voter: true, Alive: i < up}
			if !m.Alive {
				m.SilentSince = new(now.Add(-14 * time.Minute))
			}
			s.Nodes = append(s.Nodes, m)
		}
		return s
	}
	short := node.Health{Reasons: []health.Reason{{Code: health.CodeSingleCopy, Text: "degraded: single copy"}}}
	for name, c := range map[string]struct {
		status node.ClusterStatus
		health node.Health
		class  string
		want   string // in what it says
	}{
		"all well":            {members(3, 0), node.Health{}, "", "All is well."},
		"a reason":            {members(1, 0), short, "warn", "Content has only one replica"},
		"one of three down":   {members(2, 1), node.Health{}, "warn", "c has been unreachable for 14\u00a0minutes. Everything can be read and written. One more node lost, and nothing can be written."},
		"one of five down":    {members(4, 1), short, "warn", "even if 1\u00a0voter more is lost"},
		"no majority":         {members(1, 2), node.Health{}, "bad", "b, c have been unreachable for 14\u00a0minutes. Writes are stopped, and only known content can be read"},
		"down and other news": {members(2, 1), short, "warn", "c has been unreachable"},
	} {
		page := newClusterPage(c.status, c.health, now.UnixMilli())
		if got := page.Verdict.What + " " + page.Verdict.Meaning; page.Verdict.Class != c.class || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q %s", name, page.Verdict.Class, got)
		}
	}
}

// Each reason is on the page once: in the first sentence, in what waits for the operator, or in what ends by itself.
func TestWaitingForOperator(t *testing.T) {
	t.Parallel()
	reports := health.Reason{Code: health.CodeReports, Text: "2 reported items are waiting for your decision"}
	for name, c := range map[string]struct {
		alive   bool
		reasons []health.Reason
		want    string // the first sentence, what waits, and how much ends by itself
	}{
		"only advice":      {true, []health.Reason{reports}, "All is well.|There are open abuse reports. 2 reported items are waiting for your decision. /admin/takedowns|0"},
		"a worse reason":   {true, []health.Reason{reports, {Code: health.CodeDisk, Text: "nodes: a"}}, "Nodes are below their minimum free space and reject content.|There are open abuse reports. 2 reported items are waiting for your decision. /admin/takedowns|0"},
		"two of them":      {true, []health.Reason{{Code: health.CodeDisk}, {Code: health.CodeSecretOpen, Text: "run: x"}}, "Nodes are below their minimum free space and reject content.|Every user of this node's machine can read a file with one of its secrets. Run: x. |0"},
		"a node down":      {false, []health.Reason{{Code: health.CodeNodeDown}, {Code: health.CodeNoTolerance}, {Code: health.CodeVoters}}, "b has been unreachable for a moment.||1"},
		"ends by itself":   {true, []health.Reason{{Code: health.CodeRingChange}}, "The cluster is rebalancing, because members were added, removed or changed.||0"},
		"nothing is wrong": {true, nil, "All is well.||0"},
	} {
		page := newClusterPage(node.ClusterStatus{Nodes: []node.MemberStatus{{Name: "a", Alive: true, Voter: true}, {Name: "b", Alive: c.alive, Voter: true}}}, node.Health{Reasons: c.reasons}, 0)
		waits := ""
		for _, w := range page.Waiting {
			waits += w.What + " " + w.Meaning + " " + w.Path
		}
		if got := fmt.Sprintf("%s|%s|%d", page.Verdict.What, waits, len(page.Others)); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// Copies on a node that does not answer are counted by those on the others.
func TestCopiesOutOfReach(t *testing.T) {
	t.Parallel()
	member := func(alive bool, partitions int, blobs int64) node.MemberStatus {
		return node.MemberStatus{Alive: alive, Partitions: partitions, Blobs: blobs}
	}
	for _, c := range []struct {
		nodes []node.MemberStatus
		want  int64
	}{
		{[]node.MemberStatus{member(true, 1024, 1), member(true, 1024, 1), member(false, 1024, 0)}, 1},
		{[]node.MemberStatus{member(true, 1024, 1), member(true, 1024, 1)}, 0},
		{[]node.MemberStatus{member(true, 600, 300), member(true, 600, 300), member(false, 300, 0), member(false, 0, 0)}, 150},
		{[]node.MemberStatus{member(false, 1024, 0)}, 0},
	} {
		if got := estimateOfflineReplicas(c.nodes); got != c.want {
			t.Errorf("%+v: %d copies are out of reach, want %d", c.nodes, got, c.want)
		}
	}
}

// The page shows the certificate that ends first.
func TestDatesOfCluster(t *testing.T) {
	t.Parallel()
	at := func(day int) *time.Time { return new(time.Date(2027, 1, day, 0, 0, 0, 0, time.UTC)) }
	page := newClusterPage(node.ClusterStatus{Nodes: []node.MemberStatus{
		{Name: "a", Alive: true},
		{Name: "b", Alive: true, CertificateEnds: at(9)},
		{Name: "c", Alive: true, CertificateEnds: at(8)},
		{Name: "d", Alive: true, CertificateEnds: at(10)},
	}}, node.Health{}, 0)
	if want := (certificate{at(8).UnixMilli(), "c"}); page.Certificate != want {
		t.Errorf("the certificate is %v, want %v", page.Certificate, want)
	}
}
