package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/memberlist"

	"ringbin/cluster/internal/admission"
	"ringbin/storage"
)

// Intervals and timeouts of gossip.
const (
	// gossipEvery is longer than memberlist's 200 ms, because its timer wakes an idle node even if there is
	// nothing to send. Failover does not depend on gossip.
	gossipEvery = 500 * time.Millisecond

	rejoinEvery    = 30 * time.Second // memberlist itself does not rejoin after a long partition
	firstJoinEvery = time.Second      // pause between attempts until another member is found
	deadReclaim    = 30 * time.Second // after this time, a dead node may return with another address

	lookupTimeout = 2 * time.Second // for one host name
)

// GossipMeta is what a node announces about itself. Its encoding may have at
// most 512 bytes.
type GossipMeta struct {
	RPC     string `cbor:"1,keyasint"`
	HTTP    string `cbor:"2,keyasint"`
	Version string `cbor:"3,keyasint"`
}

// GossipTransport is the network that memberlist uses.
type GossipTransport = memberlist.NodeAwareTransport

// GossipOptions configure a Gossip.
type GossipOptions struct {
	ID          storage.NodeID
	Incarnation uint64
	ClusterID   string // packets of other clusters are dropped
	Trust       *Trust
	Transport   GossipTransport
	BindAddr    string // where Transport listens
	Advertise   string // address and port that others use
	Meta        GossipMeta
	// Known returns all other members. Gossip rejoins those that do not seem alive.
	Known func() []GossipPeer
	// Hosts are the known IP addresses of members; TCP connections from them get priority. Gossip adds the
	// addresses of the members that it finds. Nil means that no address is known.
	Hosts *admission.Hosts
	// Lookup resolves host names; nil: the system's resolver.
	Lookup func(ctx context.Context, host string) ([]string, error)
	Logger *slog.Logger
}

// GossipPeer is a member and the host:port at which it gossips.
type GossipPeer struct {
	ID   storage.NodeID
	Addr string
}

// aliveNode is a node that seems alive.
type aliveNode struct {
	name string // the id and the incarnation
	addr string
	meta GossipMeta
}

// memberList is a [memberlist.Memberlist]. As a field, that type would make each importer compile its B-tree again.
type memberList interface {
	Join(addrs []string) (int, error)
	Shutdown() error
}

// Gossip reports which nodes seem alive. That is only a hint: authority,
// placement and deletion never depend on it.
type Gossip struct {
	o      GossipOptions
	list   memberList
	events chan struct{}
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu    sync.Mutex // protects alive
	alive map[storage.NodeID]aliveNode
}

// ListenGossip opens memberlist's UDP and TCP sockets and returns their
// address.
func ListenGossip(addr string) (GossipTransport, string, error) {
	host, port, err := splitHostPort(addr)
	if err != nil {
		return nil, "", err
	}
	host = cmp.Or(host, "0.0.0.0")
	t, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
		BindAddrs: []string{host}, BindPort: port, Logger: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
	})
	if err != nil {
		return nil, "", fmt.Errorf("listen for gossip on %s: %w", addr, err)
	}
	return gossipSockets{t}, net.JoinHostPort(host, strconv.Itoa(t.GetAutoBindPort())), nil
}

// gossipSockets wraps memberlist's own sockets to replace Shutdown. The original Shutdown waits for
// a goroutine that passes accepted connections on. If nothing receives them, for example before
// memberlist has started, it waits for ever. This Shutdown receives the connections and drops them.
type gossipSockets struct{ *memberlist.NetTransport }

// Shutdown closes the sockets.
func (g gossipSockets) Shutdown() error {
	done := make(chan struct{})
	defer close(done)
	go func() {
		for {
			select {
			case c := <-g.StreamCh():
				_ = c.Close() // not served any more
			case <-g.PacketCh():
			case <-done:
				return
			}
		}
	}()
	return g.NetTransport.Shutdown()
}

// OpenGossip starts gossiping.
func OpenGossip(o GossipOptions) (*Gossip, error) {
	const op = "cluster.OpenGossip"
	if o.Hosts == nil {
		o.Hosts = new(admission.Hosts)
	}
	meta, err := cbor.Marshal(o.Meta)
	if err != nil || len(meta) > memberlist.MetaMaxSize {
		return nil, storage.E(op, storage.KindInvalid, errors.Join(err, fmt.Errorf("gossip meta has %d bytes", len(meta))))
	}
	g := &Gossip{o: o, events: make(chan struct{}, 1), alive: map[storage.NodeID]aliveNode{}}
	c, err := g.memberlistConfig(meta)
	if err != nil {
		return nil, storage.E(op, storage.KindInvalid, err)
	}
	streams := admission.LimitStreams(o.Transport, o.Hosts)
	c.Transport = streams
	if g.list, err = memberlist.Create(c); err != nil {
		return nil, storage.E(op, storage.KindInternal, errors.Join(err, streams.Shutdown()))
	}
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.wg.Go(func() { g.runRejoinLoop(ctx) })
	return g, nil
}

func (g *Gossip) memberlistConfig(meta []byte) (*memberlist.Config, error) {
	c := memberlist.DefaultLANConfig()
	c.Name = string(g.o.ID) + "/" + strconv.FormatUint(g.o.Incarnation, 10)
	c.Label = g.o.ClusterID
	keys := g.o.Trust.GossipKeys()
	ring, err := memberlist.NewKeyring(keys, keys[0])
	if err != nil {
		return nil, fmt.Errorf("gossip keys: %w", err)
	}
	c.Keyring = ring
	if c.BindAddr, c.BindPort, err = splitHostPort(g.o.BindAddr); err != nil {
		return nil, err
	}
	host, port, err := splitHostPort(g.o.Advertise)
	if err != nil {
		return nil, err
	}
	c.AdvertiseAddr, c.AdvertisePort = host, port
	c.GossipInterval = gossipEvery
	c.DeadNodeReclaimTime = deadReclaim
	c.EnableCompression = false // a packet has a few hundred bytes, and compressing it costs more than sending it
	c.Delegate = gossipDelegate{meta: meta}
	c.Events = gossipEvents{g}
	c.Logger = slog.NewLogLogger(g.o.Logger.Handler(), slog.LevelDebug)
	return c, nil
}

func splitHostPort(addr string) (string, int, error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, fmt.Errorf("gossip address: %w", err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		return "", 0, fmt.Errorf("gossip port: %w", err)
	}
	return host, port, nil
}

// runRejoinLoop keeps contacting the members in GossipOptions.Known that do not seem alive. It tries every
// second until it finds another member, then every 30 s.
func (g *Gossip) runRejoinLoop(ctx context.Context) {
	for {
		missing := g.resolveAddresses(ctx, g.missingMembers())
		if len(missing) > 0 {
			if n, err := g.list.Join(missing); err != nil && n == 0 {
				g.o.Logger.Debug("no other node responded to gossip", "tried", len(missing), "err", err)
			}
		}
		every := rejoinEvery
		if g.isAlone() {
			every = firstJoinEvery
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(every):
		}
	}
}

// missingMembers returns the members that do not seem alive. It compares node ids rather than addresses,
// because GossipOptions.Known may return host names, whereas memberlist has IP addresses.
func (g *Gossip) missingMembers() []GossipPeer {
	return slices.DeleteFunc(slices.Clone(g.o.Known()), func(p GossipPeer) bool { return g.IsAlive(p.ID) })
}

// resolveAddresses resolves the host names of peers on every call. This is not left to memberlist, which
// would ask a DNS server first and bypass /etc/hosts.
func (g *Gossip) resolveAddresses(ctx context.Context, peers []GossipPeer) []string {
	lookup := g.o.Lookup
	if lookup == nil {
		lookup = net.DefaultResolver.LookupHost
	}
	var addrs []string
	for _, p := range peers {
		host, port, err := net.SplitHostPort(p.Addr)
		if err != nil {
			continue
		}
		found := []string{host}
		if net.ParseIP(host) == nil {
			asking, cancel := context.WithTimeout(ctx, lookupTimeout)
			found, err = lookup(asking, host)
			cancel()
		}
		if err != nil {
			g.o.Logger.Debug("gossip can't resolve a member's name", "node", string(p.ID), "host", host, "err", err)
			continue
		}
		for _, ip := range found {
			addrs = append(addrs, net.JoinHostPort(ip, port))
		}
	}
	g.o.Hosts.Add(addrs...)
	return addrs
}

// IsAlive reports whether a node seems alive.
func (g *Gossip) IsAlive(id storage.NodeID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, ok := g.alive[id]
	return ok || id == g.o.ID
}

// RPCAddr returns the RPC address that a node has announced. The bool is false if the node does not
// seem alive or has announced none.
func (g *Gossip) RPCAddr(id storage.NodeID) (string, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	m, ok := g.alive[id]
	return m.meta.RPC, ok && m.meta.RPC != ""
}

// isAlone reports whether no other node seems alive.
func (g *Gossip) isAlone() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.alive) <= 1
}

// Changes returns a channel that is signaled whenever the set of live nodes, or the data of one of them, changes.
func (g *Gossip) Changes() <-chan struct{} { return g.events }

// Close stops gossiping. It does not announce that this node leaves, because the node may be
// restarting. The other nodes detect its absence themselves.
func (g *Gossip) Close() error {
	g.cancel()
	err := g.list.Shutdown()
	g.wg.Wait()
	return storage.Wrap("cluster.Gossip.Close", storage.KindInternal, err)
}

func (g *Gossip) updateMember(n *memberlist.Node, alive bool) {
	name, _, _ := strings.Cut(n.Name, "/")
	id := storage.NodeID(name)
	m := aliveNode{name: n.Name, addr: n.Address()}
	if err := cbor.Unmarshal(n.Meta, &m.meta); err != nil {
		m.meta = GossipMeta{}
	}
	if alive {
		g.o.Hosts.Add(m.addr)
	}
	g.mu.Lock()
	if alive {
		g.alive[id] = m
	} else if old := g.alive[id]; old.addr == m.addr && old.name == m.name { // keep a newer incarnation
		delete(g.alive, id)
	}
	g.mu.Unlock()
	select {
	case g.events <- struct{}{}:
	default: // an earlier tick was not received yet
	}
}

// gossipEvents receives changes from memberlist. memberlist holds its locks during the call, so
// gossipEvents only updates a map.
type gossipEvents struct{ g *Gossip }

func (e gossipEvents) NotifyJoin(n *memberlist.Node)   { e.g.updateMember(n, true) }
func (e gossipEvents) NotifyLeave(n *memberlist.Node)  { e.g.updateMember(n, false) }
func (e gossipEvents) NotifyUpdate(n *memberlist.Node) { e.g.updateMember(n, true) }

// gossipDelegate announces this node's GossipMeta, and gossips nothing else.
type gossipDelegate struct{ meta []byte }

func (d gossipDelegate) NodeMeta(int) []byte           { return d.meta }
func (gossipDelegate) NotifyMsg([]byte)                {}
func (gossipDelegate) GetBroadcasts(int, int) [][]byte { return nil }
func (gossipDelegate) LocalState(bool) []byte          { return nil }
func (gossipDelegate) MergeRemoteState([]byte, bool)   {}
