package httpserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"ringbin/cluster"
	"ringbin/storage"
)

// Network opens a node's ports.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	ListenGossip(ctx context.Context, addr string) (cluster.GossipTransport, string, error)
}

// Addresses are the addresses that a node listens on.
type Addresses struct{ HTTP, RPC, Gossip, Admin, S3 string }

// Listeners are a node's open ports.
type Listeners struct {
	HTTP, RPC        net.Listener
	Admin, S3        net.Listener // nil if that port is off
	Gossip           cluster.GossipTransport
	GossipBind       string
	GossipHandedOver bool // memberlist has taken over Gossip, and will close it
}

// Open listens on the given addresses. If a port is in use, it returns a KindConflict error that
// names the port. The caller must then close the ports that were opened.
func (l *Listeners) Open(ctx context.Context, network Network, at Addresses) error {
	taken := func(name, addr string, err error) error {
		return &storage.Error{Op: "httpserver.Open", Kind: storage.KindConflict, Field: name, Text: "can't listen on " + addr, Err: err}
	}
	for _, port := range []struct {
		name, addr string
		to         *net.Listener
		optional   bool
	}{{"http", at.HTTP, &l.HTTP, false}, {"rpc", at.RPC, &l.RPC, false}, {"admin", at.Admin, &l.Admin, true}, {"s3", at.S3, &l.S3, true}} {
		if port.optional && port.addr == "" {
			continue
		}
		ln, err := network.Listen(ctx, "tcp", port.addr)
		if err != nil {
			return taken(port.name, port.addr, err)
		}
		*port.to = ln
	}
	var err error
	if l.Gossip, l.GossipBind, err = network.ListenGossip(ctx, at.Gossip); err != nil {
		return taken("gossip", at.Gossip, err)
	}
	return nil
}

// Addresses returns the addresses of the open ports. Admin and S3 are "" if that port is off.
func (l *Listeners) Addresses() Addresses {
	a := Addresses{HTTP: l.HTTP.Addr().String(), RPC: l.RPC.Addr().String(), Gossip: l.GossipBind}
	if l.Admin != nil {
		a.Admin = l.Admin.Addr().String()
	}
	if l.S3 != nil {
		a.S3 = l.S3.Addr().String()
	}
	return a
}

// Close closes the ports that are open.
func (l *Listeners) Close() error {
	var errs []error
	for _, ln := range []net.Listener{l.HTTP, l.RPC, l.Admin, l.S3} {
		if ln == nil {
			continue
		}
		if err := ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			errs = append(errs, fmt.Errorf("close a port: %w", err))
		}
	}
	if l.Gossip != nil && !l.GossipHandedOver {
		errs = append(errs, l.Gossip.Shutdown())
	}
	return errors.Join(errs...)
}

// dialTimeout is the timeout of a connection to another node.
const dialTimeout = time.Second

// System is the network of the operating system.
type System struct{}

// Listen opens a port.
func (System) Listen(ctx context.Context, network, addr string) (net.Listener, error) {
	var lc net.ListenConfig
	return lc.Listen(ctx, network, addr)
}

// DialContext connects to a port, within a second.
func (System) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	return d.DialContext(ctx, network, addr)
}

// ListenGossip opens the sockets of memberlist.
func (System) ListenGossip(_ context.Context, addr string) (cluster.GossipTransport, string, error) {
	return cluster.ListenGossip(addr)
}
