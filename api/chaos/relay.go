// Package chaos breaks the link between clients and nodes, and checks that the clients' writes took effect exactly once.
// A [Relay] injects the faults, and its [Journal] records which responses reached the client. "ringbin dev chaos" and
// package testcluster both use it. A node never does.
package chaos

import (
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/api/web"
)

// Fault is a way in which a request fails between the client and the node.
type Fault string

// The faults of a relay. Each but RequestRefused ends by closing the client's connection.
const (
	RequestRefused Fault = "request refused" // the relay responds with 503, and the node gets nothing
	RequestCut     Fault = "request cut"     // the node gets only a part of the body
	RequestStalls  Fault = "request stalls"  // likewise, and then both sides wait
	ResponseLost   Fault = "response lost"   // the node handles the request, and the client gets nothing
	ResponseCut    Fault = "response cut"    // the client gets only a part of the body
	ResponseStalls Fault = "response stalls" // likewise, and then it waits
)

// Faults lists all faults.
var Faults = []Fault{RequestRefused, RequestCut, RequestStalls, ResponseLost, ResponseCut, ResponseStalls}

// stallMax ends a stall whose client has no timeout.
const stallMax = 30 * time.Second

// Relay injects faults into the requests for any number of nodes.
type Relay struct {
	journal *Journal // may be nil

	mu       sync.Mutex // protects the fields below
	rng      *rand.Rand
	rate     float64
	faults   []Fault
	healed   chan struct{} // closed and replaced by Heal
	requests int
	injected map[Fault]int
}

// NewRelay returns a relay that injects no faults yet. The seed determines the fault of the n-th request after
// [Relay.Inject]. The journal may be nil.
func NewRelay(seed uint64, journal *Journal) *Relay {
	return &Relay{
		journal:  journal,
		rng:      rand.New(rand.NewPCG(seed, 0)), //nolint:gosec // a seed must repeat the faults
		healed:   make(chan struct{}),
		injected: map[Fault]int{},
	}
}

// Inject makes a share of the following requests, from 0 to 1, suffer one of the faults. Stalls that have begun continue.
func (r *Relay) Inject(rate float64, faults ...Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rate, r.faults = rate, faults
}

// Heal stops injecting faults, and ends the stalls.
func (r *Relay) Heal() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults = nil
	close(r.healed)
	r.healed = make(chan struct{})
}

// Counts returns the number of requests so far, and how many of them have suffered each fault.
func (r *Relay) Counts() (requests int, injected map[Fault]int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests, maps.Clone(r.injected)
}

// Wrap puts the relay before a node's handler, or before a proxy that leads to it. Stalls end with the context `closing`,
// so that they never delay a shutdown.
func (r *Relay) Wrap(closing context.Context, node http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		e := r.newExchange()
		e.closing = closing.Done()

		next := node
		if r.journal != nil {
			req, next = r.journal.watch(req, node, e.fault == "")
		}
		e.serve(w, req, next)
	})
}

// exchange is one request with its response.
type exchange struct {
	fault Fault   // "": none
	share float64 // of the body that passes before it breaks; below 1

	healed, closing <-chan struct{}
	stalled         atomic.Bool
}

func (r *Relay) newExchange() *exchange {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	e := &exchange{healed: r.healed}
	if len(r.faults) == 0 || r.rng.Float64() >= r.rate {
		return e
	}

	e.fault = r.faults[r.rng.IntN(len(r.faults))]
	e.share = r.rng.Float64()
	r.injected[e.fault]++
	return e
}

func (e *exchange) serve(w http.ResponseWriter, r *http.Request, node http.Handler) {
	defer e.stall(r.Context()) // deferred, because the handler may panic on the broken body

	switch e.fault {
	case "":
		node.ServeHTTP(w, r)
		return
	case RequestRefused:
		refuse(w, r)
		return
	case RequestCut, RequestStalls:
		if r.ContentLength != 0 { // otherwise the headers are what breaks
			node.ServeHTTP(&brokenResponse{ResponseWriter: w, broken: true}, e.withBrokenBody(r))
		}
	case ResponseLost:
		node.ServeHTTP(&brokenResponse{ResponseWriter: w, broken: true}, r)
	case ResponseCut, ResponseStalls:
		// The headers alone would be a complete response to HEAD.
		node.ServeHTTP(&brokenResponse{ResponseWriter: w, share: e.share, broken: r.Method == http.MethodHead}, r)
	}
	panic(http.ErrAbortHandler)
}

func (e *exchange) isStall() bool { return e.fault == RequestStalls || e.fault == ResponseStalls }

// stall waits until the client hangs up, which ends ctx. It waits only once, and only if the fault is a stall.
func (e *exchange) stall(ctx context.Context) {
	if !e.isStall() || e.stalled.Swap(true) {
		return
	}

	select {
	case <-ctx.Done():
	case <-e.healed:
	case <-e.closing:
	case <-time.After(stallMax):
	}
}

// refusal has the members of an error in each of the four JSON APIs.
const refusal = `{"success":false,"ok":false,"code":"overloaded",` +
	`"error":"The relay refused the request: retry","message":"The relay refused the request: retry"}` + "\n"

// refuse responds as a busy node does.
func refuse(w http.ResponseWriter, r *http.Request) {
	if !strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		_, _ = io.Copy(io.Discard, r.Body) // most clients read no response before they have sent the body
	}

	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Retry-After", "1")
	h.Set("X-Outcome", "none")
	web.AnyOrigin().SetHeaders(h, r)
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = io.WriteString(w, refusal)
}
