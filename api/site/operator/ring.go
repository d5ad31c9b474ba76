package operator

import (
	"ringbin/node/service/operations"
	"ringbin/storage"
)

// ringView is the drawing of the ring on the cluster page.
type ringView struct {
	Partitions int64
	Moved      int64 // partitions that the running rebalance has handed over
	Moving     int64 // Moved and those that are left
	Shares     []ringShare
}

// ringShare is one member's share of the ring. Its arcs are measured in partitions.
type ringShare struct {
	Name       string
	Alive      bool
	Partitions int64
	Percent    int64
	Shards     int64
	Target     int64 // partitions after the running rebalance
	Solid      int64 // the arc that the member has both now and then
	Reach      int64 // Solid plus the arc that it gains or loses
	FetchBytes int64
}

func newRingView(s operations.ClusterStatus) ringView {
	view := ringView{Partitions: storage.Partitions, Moved: int64(s.Rebalance.Moved), Moving: int64(s.Rebalance.Moved + s.Rebalance.Left)}
	for _, m := range s.Nodes {
		now := int64(m.Partitions)
		target := now
		if s.Rebalance.To != 0 {
			target = int64(m.Next)
		}
		view.Shares = append(view.Shares, ringShare{
			Name: m.Name, Alive: m.Alive, Partitions: now, Shards: int64(m.Shards), FetchBytes: m.RebalanceBytes,
			Percent: (100*now + storage.Partitions/2) / storage.Partitions,
			Target:  target, Solid: min(now, target), Reach: max(now, target),
		})
	}
	return view
}
