package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/httpserver"
	"ringbin/storage"
)

// addressBookOptions are the dependencies of an addressBook.
type addressBookOptions struct {
	*localView

	cfg       Config
	trust     *cluster.Trust
	identity  *cluster.Identity
	listeners *httpserver.Listeners // already open
	faults    *faults
}

// addressBook knows at which addresses this node and its peers are reached, and connects to the peers.
// It learns addresses by probing the --join entries, from gossip and from the replicated member list.
type addressBook struct {
	addressBookOptions

	peers         *peer.Client       // dials the addresses that resolve returns
	former        *cluster.Formation // finds the founders of a new cluster, or a cluster to join
	own           *ownAddresses
	advertisedNow atomic.Pointer[advertisedAddresses]
	hints         *addressHints
	discovery     *discovery
}

// newAddressBook determines this node's addresses, and loads the peers' addresses that the previous run
// saved. It does not read the metadata, which may still be closed.
func newAddressBook(ctx context.Context, o addressBookOptions) *addressBook {
	ab := &addressBook{addressBookOptions: o, hints: newAddressHints(), discovery: newDiscovery()}
	ab.own = newOwnAddresses(ownOptions{
		Join: o.cfg.Join, Host: o.cfg.AdvertiseHost, Lookup: ab.lookupMember, Last: func() string { return o.dir.Identity().Peers[o.self()] },
	})
	ab.advertisedNow.Store(new(ab.advertise(ctx)))
	ab.peers = peer.NewClient(peer.ClientOptions{Dial: ab.dialPeer, DialAddr: ab.dialAddr, Logger: o.logger})
	saved := o.dir.Identity()
	for id, addr := range saved.Peers {
		ab.hints.save(id, addr)
		o.identity.Hosts().Add(addr)
	}
	ab.former = cluster.NewFormation(cluster.FormOptions{
		Self: cluster.Candidate{ID: o.self(), RPC: ab.advertised().RPC}, Expect: o.cfg.BootstrapExpect, Join: o.cfg.Join,
		Hello: ab.sendHello, Promised: saved.Promise, Promise: ab.savePromise, ClusterID: saved.Cluster, Logger: o.logger, Every: formEvery,
	})
	return ab
}

// advertised returns the addresses that others dial now.
func (ab *addressBook) advertised() advertisedAddresses {
	if a := ab.advertisedNow.Load(); a != nil {
		return *a
	}
	return advertisedAddresses{}
}

// advertise determines the addresses that others dial, from what is known now.
func (ab *addressBook) advertise(ctx context.Context) advertisedAddresses {
	return ab.own.advertise(ctx, ab.listeners.Addresses())
}

// followAddress updates the advertised addresses when they have changed. This
// happens when the machine has a new address, or when a --join entry was found to
// lead to this node.
func (ab *addressBook) followAddress(ctx context.Context) {
	was, is := ab.advertised(), ab.advertise(ctx)
	if was == is || ctx.Err() != nil {
		return
	}
	ab.advertisedNow.Store(&is)
	ab.former.SetAddress(is.RPC)
	ab.logger.Info("other nodes reach this one at", "rpc", is.RPC, "gossip", is.Gossip, "was", was.RPC)
	if ab.gossipNow.Load() == nil {
		return
	}
	if err := ab.reopenGossip(ctx); err != nil {
		was.GossipIP = "" // never equal to the result of advertise, so the next call tries again
		ab.advertisedNow.Store(&was)
		ab.logger.Error("gossip can't go on at the new address yet", "err", err)
	}
}

// lookupHost resolves a name and does not cache the result. It asks Config.Network if
// that can resolve names, and else the operating system.
func (ab *addressBook) lookupHost(ctx context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	if r, ok := ab.cfg.Network.(interface {
		LookupHost(ctx context.Context, host string) ([]string, error)
	}); ok {
		return r.LookupHost(ctx, host)
	}
	return net.DefaultResolver.LookupHost(ctx, host)
}

// lookupMember resolves a member's host name. It adds the results to the known IP addresses of members,
// whose incoming connections get priority.
func (ab *addressBook) lookupMember(ctx context.Context, host string) ([]string, error) {
	ips, err := ab.lookupHost(ctx, host)
	ab.identity.Hosts().Add(ips...)
	return ips, err
}

// recordCallerLocal records the local IP address at which the calling peer has reached this machine.
func (ab *addressBook) recordCallerLocal(ctx context.Context) {
	addr, ok := ctx.Value(http.LocalAddrContextKey).(net.Addr)
	if id, known := peer.Caller(ctx); ok && known && id != ab.self() {
		ab.own.recordLocal(addr)
	}
}

// resolve returns a node's address as host:port. In order of preference it uses: an address at
// which the node has answered, the gossiped address, one that other nodes sent, the replicated
// member list, and the one saved by the last run. The member list ranks low because it may be
// outdated: a node that moved can't update it before it reaches another node.
func (ab *addressBook) resolve(id storage.NodeID) (string, bool) {
	return ab.hints.best(id, ab.addressesOf(id))
}

func (ab *addressBook) addressesOf(id storage.NodeID) []string {
	confirmed, reported, saved := ab.hints.of(id)
	m, _ := ab.fsm.Node(id)
	return []string{confirmed, ab.gossiped(id), reported, m.RPC, saved}
}

// gossiped returns the address that a node gossips, or "".
func (v *localView) gossiped(id storage.NodeID) string {
	g := v.gossipNow.Load()
	if g == nil {
		return ""
	}
	addr, _ := g.RPC(id)
	return addr
}

// dialPeer opens a peer RPC connection to a node. The other side's certificate must
// contain the node's id.
func (ab *addressBook) dialPeer(ctx context.Context, id storage.NodeID) (net.Conn, error) {
	addr, ok := ab.resolve(id)
	if !ok {
		return nil, fmt.Errorf("no address for node %s", id)
	}
	conn, err := ab.dialTLS(ctx, addr, id)
	ab.hints.recordDial(id, addr, err)
	return conn, err
}

// dialAddr opens a peer RPC connection to an address. It accepts the certificate of any member.
func (ab *addressBook) dialAddr(ctx context.Context, addr string) (net.Conn, error) {
	return ab.dialTLS(ctx, addr, "")
}

// gossipPeers returns the other members with their gossip addresses. If a member has answered at a
// different host than its replicated record names, the result uses the host that answered.
func (ab *addressBook) gossipPeers() []cluster.GossipPeer {
	members := ab.fsm.Nodes()
	peers := make([]cluster.GossipPeer, 0, len(members))
	for _, m := range members {
		if m.ID == ab.self() || m.Gossip == "" {
			continue
		}
		addr := m.Gossip
		if confirmed, _, _ := ab.hints.of(m.ID); confirmed != "" && hostOf(confirmed) != hostOf(m.RPC) {
			addr = withHost(m.Gossip, hostOf(confirmed))
		}
		peers = append(peers, cluster.GossipPeer{ID: m.ID, Addr: addr})
	}
	return peers
}

// aliveMembers returns the other members for which this node has learned an address since it
// started, each with the address that this node would dial. It does not use the addresses in the
// replicated member list, which may be outdated.
func (ab *addressBook) aliveMembers() []cluster.Candidate {
	var alive []cluster.Candidate
	for _, id := range ab.otherMembers() {
		confirmed, reported, _ := ab.hints.of(id)
		if addr, ok := ab.hints.best(id, []string{confirmed, ab.gossiped(id), reported}); ok {
			alive = append(alive, cluster.Candidate{ID: id, RPC: addr})
		}
	}
	return alive[:min(len(alive), discoveryAddrsMax)]
}

// saveHints saves the addresses of all nodes to disk for the next start. It leaves out removed nodes,
// because after a restart localView.hasPeers treats every saved node as a member.
func (ab *addressBook) saveHints() error {
	peers := ab.hints.allSaved()
	maps.DeleteFunc(peers, func(id storage.NodeID, _ string) bool { return ab.wasRemoved(id) })
	for _, m := range ab.fsm.Nodes() {
		peers[m.ID] = m.RPC
	}
	if maps.Equal(peers, ab.dir.Identity().Peers) {
		return nil
	}
	return ab.dir.Update(func(r *datadir.Identity) { r.Peers = peers })
}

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
		confirmed: map[storage.NodeID]string{}, reported: map[storage.NodeID]string{}, saved: map[storage.NodeID]string{}, failed: map[route]time.Time{},
	}
}

// save stores an address from the last run or from the reply to a join request.
func (h *addressHints) save(id storage.NodeID, addr string) { h.put(h.saved, id, addr) }

// report stores an address that a node sent for itself or for another one.
func (h *addressHints) report(id storage.NodeID, addr string) { h.put(h.reported, id, addr) }

func (h *addressHints) put(into map[storage.NodeID]string, id storage.NodeID, addr string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, known := into[id]; addr != "" && (known || len(into) < nodesMax) {
		into[id] = addr
	}
}

// confirm records that a node answered at an address. The address then stops being confirmed for any other node.
func (h *addressHints) confirm(id storage.NodeID, addr string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.confirmed, func(_ storage.NodeID, at string) bool { return at == addr })
	if len(h.confirmed) < nodesMax {
		h.confirmed[id] = addr
	}
	delete(h.failed, route{id, addr})
}

// unconfirm records that no node answered at an address.
func (h *addressHints) unconfirm(addr string) {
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

// best returns the first address that has not failed. If all have failed, it
// returns the one whose last failure is the oldest.
func (h *addressHints) best(id storage.NodeID, addrs []string) (string, bool) {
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
			best, oldest = addr, at
		}
	}
	return best, best != ""
}

// of returns three addresses of a node: the one at which it last answered, the one that a peer reported,
// and the one saved from the previous run or from joining. An unknown address is "".
func (h *addressHints) of(id storage.NodeID) (confirmed, reported, saved string) {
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

// hostOf returns the host of a host:port, or addr if it has no port.
func hostOf(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return host
}

// withHost returns addr with another host and the same port.
func withHost(addr, host string) string {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return net.JoinHostPort(host, port)
}
