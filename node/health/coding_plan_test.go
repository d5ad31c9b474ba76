package health

import (
	"strings"
	"testing"

	"ringbin/storage"
)

func TestPlanWarnsOfLessParityAndOfNoSaving(t *testing.T) {
	t.Parallel()
	const lessParity, noSaving = "the loss of 2 shards instead of 3", "saves no space"
	for name, tc := range map[string]struct {
		nodes    int
		from, to storage.Scheme
		want     string
	}{
		"less parity, as many drives survived": {3, storage.Scheme33, storage.Scheme42, lessParity},
		"more parity":                          {3, storage.Scheme42, storage.Scheme33, ""},
		"two replicas":                         {2, storage.Replicated, storage.Scheme33, noSaving},
	} {
		c, nodes := codedCluster(t, tc.nodes)
		for id, st := range c.Statuses { // with one drive each, both schemes survive one node
			st.Drives = st.Drives[:1]
			c.Statuses[id] = st
		}
		p := CodingChange{Coding: c, From: tc.from, To: tc.to, Nodes: nodes, Planned: c.Ring, Content: &Inventory{}}.Plan()
		text := strings.Join(append(p.Summary, p.Warnings...), " ")
		for _, part := range []string{lessParity, noSaving} {
			if strings.Contains(text, part) != (part == tc.want) {
				t.Errorf("%s: %s", name, text)
			}
		}
	}
}

func TestPlanShowsThePeak(t *testing.T) {
	t.Parallel()
	for free, want := range map[int64]string{
		500 * gib: "temporarily takes about 450 GiB, which leaves 450 GiB free on n0.",
		42 * gib:  "temporarily takes about 360 GiB, which leaves 22 GiB free on n0. To leave room for uploads and rebuilds, it is converted in several rounds",
	} {
		c, nodes := codedCluster(t, 3)
		for id, st := range c.Statuses {
			st.Drives = []storage.DriveStatus{{State: storage.DriveOK, FreeBytes: free, TotalBytes: 1000 * gib, FloorBytes: 2 * gib}}
			c.Statuses[id] = st
		}
		content := &Inventory{contents: 1, large: map[storage.Scheme]*[storage.Partitions]int64{storage.Replicated: {100 * gib}}}
		p := CodingChange{Coding: c, To: storage.Scheme42, Nodes: nodes, Planned: c.Ring, Content: content}.Plan()
		if !strings.Contains(p.Summary[0], want) || p.PeakBytes <= p.Before.StoredBytes {
			t.Errorf("%d bytes at the peak: %s", p.PeakBytes, p.Summary[0])
		}
	}
}
