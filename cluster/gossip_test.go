package cluster

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"ringbin/cluster/internal/admission"
	"ringbin/storage"
)

// openGossip gossips on loopback. It joins the given node, if any.
func openGossip(t *testing.T, trust *Trust, id storage.NodeID, known ...GossipPeer) (*Gossip, string) {
	t.Helper()
	transport, addr, err := ListenGossip("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g, err := OpenGossip(GossipOptions{
		ID: id, Incarnation: 1, ClusterID: "cluster", Trust: trust, Transport: transport, BindAddr: addr, Advertise: addr,
		Known: func() []GossipPeer { return known }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	return g, addr
}

// A new node finds the others by gossip while strangers at its own address hold
// twice as many connections as they may. Those beyond the limit are closed.
func TestGossipUnauthenticatedPeersHoldConnections(t *testing.T) {
	t.Parallel()
	trust := mustTrust(t, secretLine(1))
	first, addr := openGossip(t, trust, "node-a")
	ctx, stop := context.WithCancel(t.Context())
	var strangers sync.WaitGroup
	defer strangers.Wait()
	defer stop()
	closed := make(chan struct{}, 2*admission.PerUnknownAddressMax)
	for range cap(closed) {
		strangers.Go(func() {
			for ctx.Err() == nil {
				c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
				if err != nil {
					return
				}
				detach := context.AfterFunc(ctx, func() { _ = c.Close() })
				_ = drain(c)
				detach()
				select {
				case closed <- struct{}{}:
				default:
				}
				time.Sleep(50 * time.Millisecond) // a round trip
			}
		})
	}
	for range admission.PerUnknownAddressMax {
		<-closed
	}
	second, _ := openGossip(t, trust, "node-b", GossipPeer{"node-a", addr})
	for _, g := range []*Gossip{first, second} {
		for g.isAlone() {
			<-g.Changes()
		}
	}
}

// TestNextIncarnationStaysAlive: a node that has lost its blobs returns at the same address with another
// incarnation. The death of the earlier one is noticed later, and must not hide the new one.
func TestNextIncarnationStaysAlive(t *testing.T) {
	t.Parallel()
	g := &Gossip{o: GossipOptions{Hosts: new(admission.Hosts)}, events: make(chan struct{}, 1), alive: map[storage.NodeID]aliveNode{}}
	events, node := gossipEvents{g}, func(name string) *memberlist.Node {
		return &memberlist.Node{Name: name, Addr: net.IPv4(127, 0, 0, 1), Port: 7946}
	}
	events.NotifyJoin(node("a/1"))
	events.NotifyJoin(node("a/2"))
	if events.NotifyLeave(node("a/1")); !g.IsAlive("a") {
		t.Error("the new incarnation seems dead")
	}
	if events.NotifyLeave(node("a/2")); g.IsAlive("a") {
		t.Error("a node that left seems alive")
	}
}
