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
