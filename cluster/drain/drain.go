// Package drain shuts HTTP servers down without waiting for unused connections.
package drain

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// unusedMax is how long a shutdown waits for the first request on a connection. net/http waits 5 s,
// which is too long, because browsers and nodes open connections before they need them.
const unusedMax = 100 * time.Millisecond

// Server is an HTTP server whose shutdown does not wait for connections on which no request
// was ever sent.
type Server struct {
	*http.Server

	mu     sync.Mutex            // protects unused
	unused map[net.Conn]struct{} // connections on which no request has begun
}

// New returns a server that is not started yet. It sets s.ConnState.
func New(s *http.Server) *Server {
	d := &Server{Server: s, unused: map[net.Conn]struct{}{}}
	s.ConnState = d.trackConnState
	return d
}

func (d *Server) trackConnState(c net.Conn, state http.ConnState) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if state == http.StateNew {
		d.unused[c] = struct{}{}
	} else {
		delete(d.unused, c)
	}
}

// Shutdown accepts no more connections and lets running requests finish until ctx ends. Then it
// closes the remaining connections.
func (d *Server) Shutdown(ctx context.Context) error {
	timer := time.AfterFunc(unusedMax, d.closeUnusedConns)
	defer timer.Stop()
	if err := d.Server.Shutdown(ctx); err != nil {
		return d.Close()
	}
	return nil
}

func (d *Server) closeUnusedConns() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for c := range d.unused {
		_ = c.Close() // no request has begun on this connection
	}
}
