// Package limits refuses requests above their limits. Token buckets count requests
// on one node. Limits per minute and per month count for the whole cluster.
package limits

import (
	"context"
	"math"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/fairshare"
	"ringbin/node/service/state"
	"ringbin/storage"
)

// Peers asks another node to count requests.
type Peers interface {
	RequestRateGrant(ctx context.Context, id storage.NodeID, q peer.WindowRequest) (peer.WindowReply, error)
}

// Service admits requests, or refuses them with KindRateLimited or KindForbidden.
type Service struct {
	state   *state.State
	self    func() storage.NodeID
	peers   Peers
	rates   *rates
	blocks  *requestBlocks // parts of monthly JSONBin quotas that this node has reserved
	windows *windows       // limits per minute: asks the counters, the members that count for the whole cluster
	counter *windowCounter // limits per minute: this node as a counter
	silent  *unreachable   // counters that do not answer
}

// New returns a Service; self returns this node's id.
func New(st *state.State, self func() storage.NodeID, peers Peers) *Service {
	s := &Service{
		state: st, self: self, peers: peers, rates: newRates(), blocks: fairshare.NewRecent[*block](bucketsMax),
		counter: newWindowCounter(), silent: &unreachable{all: map[storage.NodeID]noAnswers{}},
	}
	s.windows = &windows{ask: s.requestGrant, wall: st.Running, nodes: s.countServingNodes, keys: map[string]*keyState{}}
	return s
}

// The functions below are for tests of per-minute limits. One node counts each API key's requests for the whole
// cluster. A node that is new in that role grants no requests at first, and tests can't wait minutes for that to end.

// SkipCounterDelay is for tests. One node counts each API key's requests for the whole cluster, and a
// node that is new in that role grants no requests at first. SkipCounterDelay ends that delay, as if this
// node had had the role for an hour.
func (s *Service) SkipCounterDelay() {
	s.counter.mu.Lock()
	defer s.counter.mu.Unlock()
	s.counter.applied = []applied{{time.Now().Add(-time.Hour), math.MaxUint64}}
}

// CountsFor reports whether this node is the one that tracks an API token's per-minute limit for the whole cluster.
func (s *Service) CountsFor(token int64) bool {
	id, _ := s.state.Applied.RateCounterNode(keyPartition(tokenWindowKey(token)))
	return id == s.self()
}

// AdmittedWithoutCounter returns how many of an API token's requests this node has admitted in fallback mode in the
// current minute. The fallback applies while the node that tracks the token's cluster-wide limit is unavailable.
func (s *Service) AdmittedWithoutCounter(token int64) int64 {
	w := s.windows
	w.mu.Lock()
	defer w.mu.Unlock()
	if k := w.keys[tokenWindowKey(token)]; k != nil && k.window == w.window {
		return k.alone
	}
	return 0
}
