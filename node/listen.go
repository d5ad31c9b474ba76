package node

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"

	"ringbin/cluster/drain"
	"ringbin/node/httpserver"
	"ringbin/node/internal/addresses"
)

// listen opens all ports before the node changes anything, so that a port that is in use
// is reported first.
func (n *Node) listen(ctx context.Context) error {
	at := httpserver.Addresses{HTTP: n.cfg.HTTP, RPC: n.cfg.RPC, Gossip: n.cfg.Gossip, Admin: n.cfg.Admin, S3: n.cfg.S3}
	if err := n.listeners.Open(ctx, n.cfg.Network, at); err != nil {
		return err
	}
	n.addresses = addresses.New(ctx, addresses.Options{
		View: n.view, Config: n.cfg.forAddresses(), Trust: n.trust, Identity: n.identity, Listeners: &n.listeners, Faults: n.faults,
	})
	n.peers = n.addresses.Peers()
	return nil
}

// Addresses are the addresses that a node listens on.
type Addresses = httpserver.Addresses

// Addresses returns the addresses that the node listens on. Admin and S3 are "" when they
// are off.
func (n *Node) Addresses() Addresses { return n.listeners.Addresses() }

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
	return n.certs.Reload()
}

// serveHTTP starts the HTTP ports. One server has both the public port and the S3 port, so that they share
// their certificate, their limits and their shutdown.
func (n *Node) serveHTTP(h Handlers) {
	n.public = httpserver.NewServer(n.ctx, h.Public, n.logger)
	serve := func(ln net.Listener) error { return n.public.Serve(ln) }
	if n.certs != nil {
		n.public.TLSConfig = n.publicTLSConfig()
		serve = func(ln net.Listener) error { return n.public.ServeTLS(ln, "", "") }
	} else {
		httpserver.RaiseHeaderLimit(n.public)
	}
	if site := n.cfg.siteHostSharingS3Domain(); site != "" {
		n.logger.Warn("pages in public buckets can set cookies for the site: if untrusted users have buckets, give s3-domain a registered domain of its own",
			"s3_domain", n.cfg.S3Domain, "site", site)
	}
	public, descriptors := n.listeners.Limit(n.cfg.TrustedProxies)
	if descriptors < httpserver.DescriptorsMin {
		n.logger.Warn("few file descriptors: raise the limit of this process", "limit", descriptors, "wanted", httpserver.DescriptorsMin)
	}
	for _, ln := range public {
		n.runHTTP(ln, serve)
	}
	if n.listeners.Admin != nil {
		n.admin = httpserver.NewServer(n.ctx, h.Admin, n.logger)
		n.runHTTP(n.listeners.Admin, n.admin.Serve)
	}
}

func (n *Node) publicTLSConfig() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: n.certs.Get}
}

func (n *Node) runHTTP(ln net.Listener, serve func(net.Listener) error) {
	n.wg.Go(func() {
		if err := serve(ln); err != nil && !errors.Is(err, http.ErrServerClosed) && n.ctx.Err() == nil {
			n.faults.RecordFatal("the HTTP server failed", err)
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
