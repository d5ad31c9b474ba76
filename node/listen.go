package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/drain"
	"ringbin/node/httpserver"
	"ringbin/storage"
)

// handshakeTimeout is the timeout of the TLS handshake with another node.
const handshakeTimeout = 3 * time.Second

// GossipTransport carries the messages of memberlist.
type GossipTransport = cluster.GossipTransport

// listen opens all ports before the node changes anything, so that a port that is in use
// is reported first.
func (n *Node) listen(ctx context.Context) error {
	at := httpserver.Addresses{HTTP: n.cfg.HTTP, RPC: n.cfg.RPC, Gossip: n.cfg.Gossip, Admin: n.cfg.Admin}
	if err := n.listeners.Open(ctx, n.cfg.Network, at); err != nil {
		return err
	}
	n.addresses = newAddressBook(ctx, addressBookOptions{
		localView: n.localView, cfg: n.cfg, trust: n.trust, identity: n.identity, listeners: &n.listeners, faults: n.faults,
	})
	n.peers = n.addresses.peers
	return nil
}

// Addresses are the addresses that a node listens on.
type Addresses = httpserver.Addresses

// Addresses returns the addresses that the node listens on. Admin is "" when it is
// off.
func (n *Node) Addresses() Addresses { return n.listeners.Addresses() }

// dialTLS opens a peer RPC connection. The peer's certificate must name the node `id`. If `id` is
// "", the certificate of any member is accepted.
func (ab *addressBook) dialTLS(ctx context.Context, addr string, id storage.NodeID) (net.Conn, error) {
	raw, err := ab.cfg.Network.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := ab.identity.HandshakeAsClient(ctx, raw, id, cluster.ALPNPeer)
	if err != nil {
		return nil, fmt.Errorf("tls with %s: %w", addr, err)
	}
	ab.own.recordLocal(conn.LocalAddr())
	return conn, nil
}

// openCertificate reads the public port's certificate before anything is started,
// so that a bad one is reported at once.
func (n *Node) openCertificate() error {
	if n.cfg.TLSCert == "" {
		return nil
	}
	var err error
	n.certs, err = httpserver.OpenCertificate(n.cfg.TLSCert, n.cfg.TLSKey)
	return err
}

// ReloadTLS reads the public port's certificate again. If that fails it returns the
// error, and the old certificate stays in use.
func (n *Node) ReloadTLS() error {
	if n.certs == nil {
		return nil
	}
	return n.certs.Load()
}

// serveHTTP starts the public port and the admin port.
func (n *Node) serveHTTP(h Handlers) {
	n.public = httpserver.NewServer(n.ctx, h.Public, n.logger)
	serve := func(ln net.Listener) error { return n.public.Serve(ln) }
	if n.certs != nil {
		n.public.TLSConfig = &tls.Config{
			MinVersion:     tls.VersionTLS12,
			GetCertificate: n.certs.Get,
		}
		serve = func(ln net.Listener) error { return n.public.ServeTLS(ln, "", "") }
	} else {
		httpserver.TakeCookies(n.public)
	}
	if site := n.cfg.siteSharingDomain(); site != "" {
		n.logger.Warn("pages in public buckets can set cookies for the site: if strangers have buckets, give s3-domain a registered domain of its own",
			"s3_domain", n.cfg.S3Domain, "site", site)
	}
	public, descriptors := httpserver.Limit(n.listeners.HTTP, n.cfg.TrustedProxies)
	if descriptors < httpserver.DescriptorsMin {
		n.logger.Warn("few file descriptors: raise the limit of this process", "limit", descriptors, "wanted", httpserver.DescriptorsMin)
	}
	n.runHTTP(public, serve)
	if n.listeners.Admin != nil {
		n.admin = httpserver.NewServer(n.ctx, h.Admin, n.logger)
		n.runHTTP(n.listeners.Admin, n.admin.Serve)
	}
}

func (n *Node) runHTTP(ln net.Listener, serve func(net.Listener) error) {
	n.wg.Go(func() {
		if err := serve(ln); err != nil && !errors.Is(err, http.ErrServerClosed) && n.ctx.Err() == nil {
			n.faults.fail("HTTP can't go on", err)
		}
	})
}

// shutdownHTTP waits for a server's requests until ctx ends, then closes their
// connections.
func shutdownHTTP(ctx context.Context, s *drain.Server) error {
	if s == nil {
		return nil
	}
	return s.Shutdown(ctx)
}

// openGossip starts gossip with the currently advertised addresses. If ctx, the node's lifetime, has
// ended, it stops gossip again, since Node.close may already be past the step that stops gossip.
func (ab *addressBook) openGossip(ctx context.Context) error {
	at := ab.advertised()
	g, err := cluster.OpenGossip(cluster.GossipOptions{
		ID: ab.self(), Incarnation: ab.dir.Identity().Incarnation, ClusterID: ab.clusterID(), Trust: ab.trust,
		BindAddr: ab.listeners.GossipBind, Advertise: withHost(at.Gossip, at.GossipIP), Known: ab.gossipPeers, Lookup: ab.lookupHost,
		Transport: ab.listeners.Gossip, Hosts: ab.identity.Hosts(),
		Meta:   cluster.GossipMeta{RPC: at.RPC, HTTP: at.HTTP, Version: ab.cfg.Version},
		Logger: ab.logger,
	})
	if err != nil {
		return err
	}
	ab.listeners.GossipHandedOver = true
	ab.gossipNow.Store(g)
	if ctx.Err() != nil {
		return g.Close()
	}
	return nil
}

// reopenGossip restarts gossip with new addresses, since a running memberlist can't
// change its addresses. Only the goroutine of runDiscovery calls it.
func (ab *addressBook) reopenGossip(ctx context.Context) error {
	if err := ab.gossipNow.Load().Close(); err != nil {
		return err
	}
	transport, _, err := ab.cfg.Network.ListenGossip(ctx, ab.listeners.GossipBind)
	if err != nil {
		return err
	}
	ab.listeners.Gossip, ab.listeners.GossipHandedOver = transport, false
	return ab.openGossip(ctx)
}
