package addresses

import (
	"context"

	"ringbin/cluster"
	"ringbin/storage"
)

// OpenGossip starts gossip with the currently advertised addresses. If ctx, the node's lifetime, has
// ended, it stops gossip again, since Node.close may already be past the step that stops gossip.
func (ab *Book) OpenGossip(ctx context.Context) error {
	at := ab.Advertised()
	g, err := cluster.OpenGossip(cluster.GossipOptions{
		ID:          ab.view.SelfID(),
		Incarnation: ab.view.Dir.Identity().Incarnation,
		ClusterID:   ab.view.ClusterID(),
		Trust:       ab.trust,
		BindAddr:    ab.listeners.GossipBind,
		Advertise:   withHost(at.Gossip, at.GossipIP),
		Known:       ab.gossipPeers,
		Lookup:      ab.lookupHost,
		Transport:   ab.listeners.Gossip,
		Hosts:       ab.identity.Hosts(),
		Meta:        cluster.GossipMeta{RPC: at.RPC, HTTP: at.HTTP, Version: ab.cfg.Version},
		Logger:      ab.view.Logger,
	})
	if err != nil {
		return err
	}

	ab.listeners.GossipHandedOver = true
	ab.view.SetGossip(g)
	if ctx.Err() != nil {
		return g.Close()
	}
	return nil
}

// reopenGossip restarts gossip with new addresses, since a running memberlist can't
// change its addresses. Only the goroutine of RunDiscovery calls it.
func (ab *Book) reopenGossip(ctx context.Context) error {
	if err := ab.view.Gossip().Close(); err != nil {
		return err
	}
	transport, _, err := ab.cfg.Network.ListenGossip(ctx, ab.listeners.GossipBind)
	if err != nil {
		return err
	}
	ab.listeners.Gossip = transport
	ab.listeners.GossipHandedOver = false
	return ab.OpenGossip(ctx)
}

// gossipPeers returns the other members with their gossip addresses. If a member has answered at a
// different host than its replicated record names, the result uses the host that answered.
func (ab *Book) gossipPeers() []cluster.GossipPeer {
	members := ab.view.FSM.Nodes()
	peers := make([]cluster.GossipPeer, 0, len(members))
	for _, m := range members {
		if m.ID == ab.view.SelfID() || m.Gossip == "" {
			continue
		}
		addr := m.Gossip
		if confirmed, _, _ := ab.hints.addressesOf(m.ID); confirmed != "" && HostOf(confirmed) != HostOf(m.RPC) {
			addr = withHost(m.Gossip, HostOf(confirmed))
		}
		peers = append(peers, cluster.GossipPeer{ID: m.ID, Addr: addr})
	}
	return peers
}

// gossipedAddress returns the address that a node gossips, or "".
func (ab *Book) gossipedAddress(id storage.NodeID) string {
	g := ab.view.Gossip()
	if g == nil {
		return ""
	}
	addr, _ := g.RPCAddr(id)
	return addr
}
