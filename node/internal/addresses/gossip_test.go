package addresses

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"ringbin/cluster"
	"ringbin/node/httpserver"
	"ringbin/node/internal/localview"
)

// busyNetwork is a network whose gossip port can't be opened.
type busyNetwork struct {
	httpserver.System

	tries int // calls of ListenGossip
}

func (b *busyNetwork) ListenGossip(context.Context, string) (cluster.GossipTransport, string, error) {
	b.tries++
	return nil, "", errors.New("address already in use")
}

// TestGossipIsTriedAgain checks that a node whose gossip port could not be reopened tries
// again, even if its address has changed back.
func TestGossipIsTriedAgain(t *testing.T) {
	t.Parallel()
	trust, err := cluster.ParseTrust([]byte(cluster.NewSecret()))
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	transport, bound, err := cluster.ListenGossip("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	logger := slog.New(slog.DiscardHandler)
	gossip, err := cluster.OpenGossip(cluster.GossipOptions{
		ID: "self", ClusterID: "c", Trust: trust, Transport: transport, BindAddr: bound, Advertise: bound,
		Known: func() []cluster.GossipPeer { return nil }, Logger: logger,
	})
	if err != nil {
		t.Fatal(err)
	}
	ip := "192.0.2.1" // nothing connects to it
	network := &busyNetwork{}
	ab := &Book{former: cluster.NewFormation(cluster.FormOptions{})}
	ab.view, ab.cfg = &localview.View{Logger: logger}, Config{Network: network}
	ab.listeners = &httpserver.Listeners{HTTP: ln, RPC: ln, GossipBind: bound}
	ab.own = newOwnAddresses(ownOptions{
		Host: "addresses.example", Lookup: func(context.Context, string) ([]string, error) { return []string{ip}, nil },
	})
	ab.view.SetGossip(gossip)
	at := ab.computeAdvertisedAddresses(t.Context())
	ab.advertisedNow.Store(&at)
	for i, next := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.1"} {
		ip = next
		ab.refreshAdvertisedAddresses(t.Context())
		if network.tries != i {
			t.Errorf("at %s the port was opened %d times, want %d", ip, network.tries, i)
		}
	}
}
