package operations

import (
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
)

// LeftoverStatus counts the replicas and shards that remain on a member after a rebalance or a conversion.
type LeftoverStatus struct {
	Blobs int64 `json:"blobs"`
	Bytes int64 `json:"bytes"`
	// KeptUntil is when the last of their grace periods is over. If it is nil, the member erases each as soon as all
	// owners confirm their copies.
	KeptUntil *time.Time `json:"kept_until,omitempty"`
	// WeakRing is set if some stay until then even on a member that is short of space, because their content has less
	// redundancy than the settings require.
	WeakRing bool `json:"weak_ring,omitempty"`
}

// describeLeftovers takes the present date in Unix milliseconds.
func describeLeftovers(st peer.Status, now int64) *LeftoverStatus {
	if st.Leftovers.Blobs == 0 {
		return nil
	}

	left := &LeftoverStatus{Blobs: st.Leftovers.Blobs, Bytes: st.Leftovers.Bytes, WeakRing: st.Leftovers.WeakRing}
	goEarly := health.IsShortOfSpace(st) && !left.WeakRing
	if st.Leftovers.WaitMillis > 0 && !goEarly {
		until := time.UnixMilli(now + st.Leftovers.WaitMillis).UTC().Truncate(time.Second)
		left.KeptUntil = &until
	}
	return left
}
