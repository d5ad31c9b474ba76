package monitor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/consensus"
	"ringbin/storage"
)

// roundTripSamples is how many calls measure a link. The fastest counts, because load and handshakes only add time.
const roundTripSamples = 3

// checkRoundTrips reports the voters whose round trips were too long for Raft's timeouts in this check and the last.
// It measures only if collecting the statuses took longer than a round trip may.
func (mon *Monitor) checkRoundTrips(
	ctx context.Context, statuses map[storage.NodeID]peer.Status, took time.Duration,
) []health.Reason {
	limit := health.RoundTripMax * time.Duration(mon.cfg.RaftMultiplier)
	var voters []storage.NodeID
	if raft, ok := mon.view.Raft(); ok && took > limit {
		voters = slices.DeleteFunc(slices.Clone(raft.Voters()), func(id storage.NodeID) bool {
			_, responded := statuses[id]
			return !responded || id == mon.view.SelfID()
		})
	}

	ctx, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	defer cancel()
	results := peer.FanOut(ctx, voters, len(voters), func(ctx context.Context, id storage.NodeID) (time.Duration, error) {
		return mon.measureRoundTrip(ctx, id, limit), nil
	})

	mon.mu.Lock()
	defer mon.mu.Unlock()
	before := mon.distant
	tooLong := map[string]time.Duration{}
	mon.distant = nil
	for _, r := range results {
		if r.Value <= limit {
			continue
		}
		mon.distant = append(mon.distant, r.ID)
		if slices.Contains(before, r.ID) {
			tooLong[cmp.Or(statuses[r.ID].Name, string(r.ID))] = r.Value
		}
	}
	return health.RoundTripReasons(tooLong, mon.cfg.RaftMultiplier)
}

// measureRoundTrip returns the time of the fastest call to a node, or 0 if none succeeds. It stops at one within the
// limit.
func (mon *Monitor) measureRoundTrip(ctx context.Context, id storage.NodeID, limit time.Duration) (fastest time.Duration) {
	for range roundTripSamples {
		began := time.Now()
		if _, err := mon.addresses.Peers().Term(ctx, id); err != nil {
			break
		}
		took := time.Since(began)
		fastest = min(cmp.Or(fastest, took), took)
		if fastest <= limit {
			break
		}
	}
	return fastest
}
