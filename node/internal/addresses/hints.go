package addresses

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"ringbin/storage"
)

// nodesMax is the maximum number of nodes, and of failed addresses, that addressHints stores.
const nodesMax = 1024

// addressHints holds the RPC addresses of other nodes that this node has learned outside the replicated
// member list. A wrong address does no harm, because TLS verifies each node's identity.
type addressHints struct {
	mu sync.Mutex // protects the fields below
	// confirmed has the address at which each peer last answered since this process started.
	confirmed map[storage.NodeID]string
	// reported are addresses that other nodes have sent since this node started: their
	// own addresses, or the addresses at which they reach further nodes.
	reported map[storage.NodeID]string
	// saved has the peers' addresses that the previous run stored on disk, or that came in the reply to a join request.
	saved map[storage.NodeID]string
	// failed is when a dial to a node at an address last failed.
	failed map[route]time.Time
}

// route is an address at which a node may answer.
type route struct {
	id   storage.NodeID
	addr string
}

// newAddressHints returns addressHints without any address.
func newAddressHints() *addressHints {
	return &addressHints{
		confirmed: map[storage.NodeID]string{},
		reported:  map[storage.NodeID]string{},
		saved:     map[storage.NodeID]string{},
		failed:    map[route]time.Time{},
	}
}

// recordSaved stores an address from the last run or from the reply to a join request.
func (h *addressHints) recordSaved(id storage.NodeID, addr string) { h.put(h.saved, id, addr) }

// recordReported stores an address that a node sent for itself or for another one.
func (h *addressHints) recordReported(id storage.NodeID, addr string) { h.put(h.reported, id, addr) }

func (h *addressHints) put(into map[storage.NodeID]string, id storage.NodeID, addr string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, known := into[id]
	fits := known || len(into) < nodesMax
	if addr != "" && fits {
		into[id] = addr
	}
}

// markReachable records that a node answered at an address. The address then stops being confirmed for any other node.
func (h *addressHints) markReachable(id storage.NodeID, addr string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.confirmed, func(_ storage.NodeID, at string) bool { return at == addr })
	if len(h.confirmed) < nodesMax {
		h.confirmed[id] = addr
	}
	delete(h.failed, route{id, addr})
}

// markUnreachable records that no node answered at an address.
func (h *addressHints) markUnreachable(addr string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.confirmed, func(_ storage.NodeID, at string) bool { return at == addr })
}

// recordDial records whether a node was reached at an address. After a failure the next
// dial tries another address first, if there is one.
func (h *addressHints) recordDial(id storage.NodeID, addr string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()

	switch {
	case err == nil:
		delete(h.failed, route{id, addr})
	case errors.Is(err, context.Canceled): // the caller gave up
	default:
		if len(h.failed) >= nodesMax {
			clear(h.failed)
		}
		h.failed[route{id, addr}] = time.Now()
		if h.reported[id] == addr {
			delete(h.reported, id) // otherwise two nodes could send the wrong address to each other for ever
		}
	}
}

// bestAddress returns the first address that has not failed. If all have failed, it
// returns the one whose last failure is the oldest.
func (h *addressHints) bestAddress(id storage.NodeID, addrs []string) (string, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()

	best := ""
	var oldest time.Time
	for _, addr := range addrs {
		if addr == "" {
			continue
		}
		at := h.failed[route{id, addr}]
		if at.IsZero() {
			return addr, true
		}
		if best == "" || at.Before(oldest) {
			best = addr
			oldest = at
		}
	}
	return best, best != ""
}

// addressesOf returns three addresses of a node: the one at which it last answered, the one that a peer reported,
// and the one saved from the previous run or from joining. An unknown address is "".
func (h *addressHints) addressesOf(id storage.NodeID) (confirmed, reported, saved string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.confirmed[id], h.reported[id], h.saved[id]
}

// allSaved returns a copy of the addresses from the last run and from the reply to a join
// request.
func (h *addressHints) allSaved() map[storage.NodeID]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.saved)
}
