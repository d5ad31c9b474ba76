// Package addresses knows at which addresses a node and its peers are reached. It probes the --join addresses,
// starts gossip, and connects to the peers.
package addresses

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/httpserver"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/localview"
	"ringbin/storage"
)

// Config has the node's options that concern addresses. Package node documents them.
type Config struct {
	Join            []string
	AdvertiseHost   string
	BootstrapExpect int
	ServesTLS       bool // the public port has a certificate
	DataDir         string
	Version         string
	Network         Network
}

// Network opens the node's ports and its connections to others.
type Network interface {
	httpserver.Network

	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Options are the dependencies of a Book.
type Options struct {
	View      *localview.View
	Config    Config
	Trust     *cluster.Trust
	Identity  *cluster.Identity
	Listeners *httpserver.Listeners // already open
	Faults    *faults.Recorder
}

// Book knows at which addresses this node and its peers are reached, and connects to the peers.
// It learns addresses by probing the --join entries, from gossip and from the replicated member list.
type Book struct {
	view      *localview.View
	cfg       Config
	trust     *cluster.Trust
	identity  *cluster.Identity
	listeners *httpserver.Listeners
	faults    *faults.Recorder

	peers         *peer.Client       // dials the addresses that Resolve returns
	former        *cluster.Formation // finds the founders of a new cluster, or a cluster to join
	own           *ownAddresses
	advertisedNow atomic.Pointer[Advertised]
	hints         *addressHints
	discovery     *discovery
}

// New determines this node's addresses, and loads the peers' addresses that the previous run
// saved. It does not read the metadata, which may still be closed.
func New(ctx context.Context, o Options) *Book {
	ab := &Book{
		view:      o.View,
		cfg:       o.Config,
		trust:     o.Trust,
		identity:  o.Identity,
		listeners: o.Listeners,
		faults:    o.Faults,
		hints:     newAddressHints(),
		discovery: newDiscovery(),
	}

	ab.own = newOwnAddresses(ownOptions{
		Join:   o.Config.Join,
		Host:   o.Config.AdvertiseHost,
		Lookup: ab.lookupMemberHost,
		Last:   func() string { return o.View.Dir.Identity().Peers[o.View.SelfID()] },
	})

	ab.advertisedNow.Store(new(ab.computeAdvertisedAddresses(ctx)))
	ab.peers = peer.NewClient(peer.ClientOptions{Dial: ab.dialPeer, DialAddr: ab.dialAddr, Logger: o.View.Logger})
	saved := o.View.Dir.Identity()
	for id, addr := range saved.Peers {
		ab.hints.recordSaved(id, addr)
		o.Identity.Hosts().Add(addr)
	}

	ab.former = cluster.NewFormation(cluster.FormOptions{
		Self:      cluster.Candidate{ID: o.View.SelfID(), RPC: ab.Advertised().RPC},
		Expect:    o.Config.BootstrapExpect,
		Join:      o.Config.Join,
		Hello:     ab.sendHello,
		Promised:  saved.Promise,
		Promise:   ab.saveFounders,
		ClusterID: saved.Cluster,
		Logger:    o.View.Logger,
		Every:     formEvery,
	})
	return ab
}

// Advertised returns the addresses that others dial now.
func (ab *Book) Advertised() Advertised {
	if a := ab.advertisedNow.Load(); a != nil {
		return *a
	}
	return Advertised{}
}

// computeAdvertisedAddresses determines the addresses that others dial, from what is known now.
func (ab *Book) computeAdvertisedAddresses(ctx context.Context) Advertised {
	return ab.own.computeAdvertisedAddresses(ctx, ab.listeners.Addresses())
}

// refreshAdvertisedAddresses updates the advertised addresses when they have changed. This
// happens when the machine has a new address, or when a --join entry was found to
// lead to this node.
func (ab *Book) refreshAdvertisedAddresses(ctx context.Context) {
	was := ab.Advertised()
	is := ab.computeAdvertisedAddresses(ctx)
	if was == is || ctx.Err() != nil {
		return
	}

	ab.advertisedNow.Store(&is)
	ab.former.SetAddress(is.RPC)
	ab.view.Logger.Info("other nodes reach this one at", "rpc", is.RPC, "gossip", is.Gossip, "was", was.RPC)
	if ab.view.Gossip() == nil {
		return
	}

	if err := ab.reopenGossip(ctx); err != nil {
		was.GossipIP = "" // never equal to the result of advertise, so the next call tries again
		ab.advertisedNow.Store(&was)
		ab.view.Logger.Error("cannot restart gossip at the new address yet", "err", err)
	}
}

// lookupHost resolves a name and does not cache the result. It asks Config.Network if
// that can resolve names, and else the operating system.
func (ab *Book) lookupHost(ctx context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	type resolver interface {
		LookupHost(ctx context.Context, host string) ([]string, error)
	}
	if r, ok := ab.cfg.Network.(resolver); ok {
		return r.LookupHost(ctx, host)
	}
	return net.DefaultResolver.LookupHost(ctx, host)
}

// lookupMemberHost resolves a member's host name. It adds the results to the known IP addresses of members,
// whose incoming connections get priority.
func (ab *Book) lookupMemberHost(ctx context.Context, host string) ([]string, error) {
	ips, err := ab.lookupHost(ctx, host)
	ab.identity.Hosts().Add(ips...)
	return ips, err
}

// recordLocalIPOfCall records the local IP address at which the calling peer has reached this machine.
func (ab *Book) recordLocalIPOfCall(ctx context.Context) {
	addr, ok := ctx.Value(http.LocalAddrContextKey).(net.Addr)
	if id, known := peer.CallingNode(ctx); ok && known && id != ab.view.SelfID() {
		ab.own.recordLocalIP(addr)
	}
}

// Peers returns the client that connects to other nodes at their addresses in the book.
func (ab *Book) Peers() *peer.Client { return ab.peers }

// RecordDial records whether a node was reached at an address. After a failure, its other addresses are tried first.
func (ab *Book) RecordDial(id storage.NodeID, addr string, err error) {
	ab.hints.recordDial(id, addr, err)
}

// RecordReported stores an address that a running node has sent.
func (ab *Book) RecordReported(id storage.NodeID, addr string) {
	ab.hints.recordReported(id, addr)
}

// RecordSaved stores an address that [Book.SavePeerAddresses] keeps for the next start.
func (ab *Book) RecordSaved(id storage.NodeID, addr string) { ab.hints.recordSaved(id, addr) }

// Resolve returns a node's address as host:port. In order of preference it uses: an address at
// which the node has answered, the gossiped address, one that other nodes sent, the replicated
// member list, and the one saved by the last run. The member list ranks low because it may be
// outdated: a node that moved can't update it before it reaches another node.
func (ab *Book) Resolve(id storage.NodeID) (string, bool) {
	return ab.hints.bestAddress(id, ab.addressesOf(id))
}

func (ab *Book) addressesOf(id storage.NodeID) []string {
	confirmed, reported, saved := ab.hints.addressesOf(id)
	m, _ := ab.view.FSM.Node(id)
	return []string{confirmed, ab.gossipedAddress(id), reported, m.RPC, saved}
}

// dialPeer opens a peer RPC connection to a node. The other side's certificate must
// contain the node's id.
func (ab *Book) dialPeer(ctx context.Context, id storage.NodeID) (net.Conn, error) {
	addr, ok := ab.Resolve(id)
	if !ok {
		return nil, fmt.Errorf("no address for node %s", id)
	}
	conn, err := ab.dialTLS(ctx, addr, id)
	ab.hints.recordDial(id, addr, err)
	return conn, err
}

// dialAddr opens a peer RPC connection to an address. It accepts the certificate of any member.
func (ab *Book) dialAddr(ctx context.Context, addr string) (net.Conn, error) {
	return ab.dialTLS(ctx, addr, "")
}

// aliveMembers returns the other members for which this node has learned an address since it
// started, each with the address that this node would dial. It does not use the addresses in the
// replicated member list, which may be outdated.
func (ab *Book) aliveMembers() []cluster.Candidate {
	var alive []cluster.Candidate
	for _, id := range ab.view.OtherMembers() {
		confirmed, reported, _ := ab.hints.addressesOf(id)
		if addr, ok := ab.hints.bestAddress(id, []string{confirmed, ab.gossipedAddress(id), reported}); ok {
			alive = append(alive, cluster.Candidate{ID: id, RPC: addr})
		}
	}
	return alive[:min(len(alive), discoveryAddrsMax)]
}

// SavePeerAddresses saves the addresses of all nodes to disk for the next start. It leaves out removed nodes,
// because after a restart localview.View.HasPeers treats every saved node as a member.
func (ab *Book) SavePeerAddresses() error {
	peers := ab.hints.allSaved()
	maps.DeleteFunc(peers, func(id storage.NodeID, _ string) bool { return ab.view.WasRemoved(id) })
	for _, m := range ab.view.FSM.Nodes() {
		peers[m.ID] = m.RPC
	}
	if maps.Equal(peers, ab.view.Dir.Identity().Peers) {
		return nil
	}
	return ab.view.Dir.UpdateIdentity(func(r *datadir.Identity) { r.Peers = peers })
}

// HostOf returns the host of a host:port, or addr if it has no port.
func HostOf(addr string) string {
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

// handshakeTimeout is the timeout of the TLS handshake with another node.
const handshakeTimeout = 3 * time.Second

func (ab *Book) dialTLS(ctx context.Context, addr string, id storage.NodeID) (net.Conn, error) {
	conn, err := dialTLS(ctx, ab.cfg.Network, ab.identity, addr, id)
	if err == nil {
		ab.own.recordLocalIP(conn.LocalAddr())
	}
	return conn, err
}

// dialTLS opens a peer RPC connection. The peer's certificate must name the node `id`. If `id` is
// "", the certificate of any member is accepted.
func dialTLS(ctx context.Context, network Network, self *cluster.Identity, addr string, id storage.NodeID) (net.Conn, error) {
	raw, err := network.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := self.HandshakeAsClient(ctx, raw, id, cluster.ALPNPeer)
	if err != nil {
		return nil, fmt.Errorf("tls with %s: %w", addr, err)
	}
	return conn, nil
}

// NewVisitorClient returns a client for a node that has not opened its data directory. It can call only by address.
func NewVisitorClient(network Network, self *cluster.Identity) *peer.Client {
	return peer.NewClient(peer.ClientOptions{
		DialAddr: func(ctx context.Context, addr string) (net.Conn, error) { return dialTLS(ctx, network, self, addr, "") },
	})
}

// MemberAddresses returns `via` and the addresses of the members that the node there finds alive.
func (ab *Book) MemberAddresses(ctx context.Context, via string) ([]string, error) {
	self := cluster.Candidate{ID: ab.view.SelfID(), RPC: ab.Advertised().RPC}
	reply, err := ab.sendHello(ctx, via, cluster.HelloRequest{From: self})
	if err != nil {
		return nil, err
	}

	addrs := []string{via}
	for _, m := range reply.Alive {
		addrs = append(addrs, m.RPC)
	}
	return addrs, nil
}

// OwnURL returns the URL of this node's public port. Verification links for new API keys start with it if
// no base URL is configured. They do not use the request's Host header, because a client can forge it.
func (ab *Book) OwnURL() string {
	if ab.cfg.ServesTLS {
		return "https://" + ab.Advertised().HTTP
	}
	return "http://" + ab.Advertised().HTTP
}

// saveFounders writes to disk the set of founding nodes with which this node agrees to form a cluster.
// Other nodes may rely on that agreement only after the write has finished.
func (ab *Book) saveFounders(ids []storage.NodeID) error {
	return ab.view.Dir.UpdateIdentity(func(r *datadir.Identity) { r.Promise = ids })
}

// FindCluster probes the --join addresses until it finds a cluster to join, or the founders of a new one.
func (ab *Book) FindCluster(ctx context.Context) (cluster.FormResult, error) {
	return ab.former.Run(ctx)
}

// NextJoinAddress returns the address to try after an attempt to join through m.Via.
func (ab *Book) NextJoinAddress(m cluster.JoinableCluster) string {
	return ab.discovery.nextJoinAddress(m)
}

// SaveClusterID records the cluster that this node has founded or joined, and accepts the --join list that led to it.
func (ab *Book) SaveClusterID(id string) error {
	ab.former.MarkAsMember(id)

	line := ab.canonicalJoinList()
	return ab.view.Dir.UpdateIdentity(func(r *datadir.Identity) {
		r.Cluster = id
		r.Join = &line
		r.WrongJoin = ""
	})
}
