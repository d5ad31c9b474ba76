package operations

import (
	"testing"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestMarginDoesNotHideLostContent(t *testing.T) {
	t.Parallel()
	c := health.Coding{Content: meta.CodedContent{With42: meta.CodedTally{Contents: 2}}}
	var err error
	if c.Ring, err = c.PlanRing([]storage.RingNode{{ID: "a", Capacity: 1}, {ID: "b", Capacity: 1}, {ID: "c", Capacity: 1}}, 3); err != nil {
		t.Fatal(err)
	}
	for lost, want := range []string{"coded content can lose two more shards", "some content is lost; the remaining coded content can lose two more shards"} {
		c.Statuses = map[storage.NodeID]peer.Status{"a": {Lost: int64(lost)}, "b": {}, "c": {}}
		if got := summarizeCoding(c, storage.Scheme42).MarginText(); got != want {
			t.Errorf("with %d lost: %q", lost, got)
		}
	}
}
