package operator

import (
	"slices"
	"testing"

	"ringbin/node/service/operations"
)

func TestRingShares(t *testing.T) {
	t.Parallel()
	s := operations.ClusterStatus{
		Rebalance: operations.RebalanceStatus{To: 2, Left: 24, Moved: 6},
		Nodes:     []operations.MemberStatus{{Partitions: 614}, {Partitions: 256, Next: 768}},
	}
	want := []ringShare{
		{Partitions: 614, Percent: 60, Target: 0, Solid: 0, Reach: 614},
		{Partitions: 256, Percent: 25, Target: 768, Solid: 256, Reach: 768},
	}
	if got := newRingView(s); !slices.Equal(got.Shares, want) || got.Moved != 6 || got.Moving != 30 {
		t.Errorf("during a rebalance: %+v", got)
	}

	s.Rebalance = operations.RebalanceStatus{}
	if got := newRingView(s).Shares[0]; got.Target != 614 || got.Solid != 614 {
		t.Errorf("without a next ring, a node seems to shrink: %+v", got)
	}
}
