package serve

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"sync"
	"time"

	"ringbin/api/chaos"
)

const (
	relayHeaderWait = time.Minute
	relayIdleConns  = 64 // to each node
)

// devRelays are the ports at which "ringbin dev chaos" relays requests, one for each node.
type devRelays struct {
	urls      []string
	servers   []*http.Server
	transport *http.Transport
	serving   sync.WaitGroup
}

func startDevRelays(ctx context.Context, d *devCluster, relay *chaos.Relay) (*devRelays, error) {
	// The transport waits for the node's 100 Continue, so that the client sends only the bodies that the node asks for.
	r := &devRelays{transport: &http.Transport{
		DisableCompression: true, ExpectContinueTimeout: relayHeaderWait, MaxIdleConnsPerHost: relayIdleConns,
	}}
	quiet := log.New(io.Discard, "", 0) // connections break on purpose

	for i := range d.state.Nodes {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
		if err != nil {
			return nil, errors.Join(err, r.close())
		}

		server := &http.Server{Handler: relay.Wrap(ctx, r.proxyTo(d.addr(i, 0), quiet)), ReadHeaderTimeout: relayHeaderWait, ErrorLog: quiet}
		r.urls = append(r.urls, "http://"+l.Addr().String())
		r.servers = append(r.servers, server)
		r.serving.Go(func() { _ = server.Serve(l) }) // it returns when close is called
	}
	return r, nil
}

// proxyTo keeps a request's host and query, so that links lead back to the relay and S3 signatures stay valid. If the
// node is down, the client's connection breaks.
func (r *devRelays) proxyTo(node string, errorLog *log.Logger) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host = "http", node
			p.Out.URL.RawQuery = p.In.URL.RawQuery
		},
		Transport:    r.transport,
		ErrorLog:     errorLog,
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
}

func (r *devRelays) close() error {
	var errs []error
	for _, server := range r.servers {
		errs = append(errs, server.Close())
	}

	r.serving.Wait()
	r.transport.CloseIdleConnections()
	return errors.Join(errs...)
}
