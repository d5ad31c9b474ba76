// Package timing records what one request has waited for, so that its log line can explain a delay. The code that waits
// finds the request's [Waits] in its context.
package timing

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringbin/storage"
)

// Phase is something that a request waits for.
type Phase int

// The phases of a request.
const (
	Body     Phase = iota // the client sends the request's body, or receives the response's
	Replicas              // the owners of content store or read it
	CatchUp               // this node learns the leader's commit index, and applies the log up to it
	Commit                // a command is committed and applied
	phaseCount
)

// Waits has the times of one request. Concurrent waits add up. Its methods are safe for concurrent use, and those that
// record do nothing on nil.
type Waits struct {
	phases [phaseCount]atomic.Int64 // nanoseconds

	mu       sync.Mutex // protects replicas
	replicas []replicaWait
}

type replicaWait struct {
	node   storage.NodeID
	waited time.Duration
}

type waitsKey struct{}

// WithWaits returns a context that carries new Waits.
func WithWaits(ctx context.Context) (context.Context, *Waits) {
	w := &Waits{}
	return context.WithValue(ctx, waitsKey{}, w), w
}

// From returns the Waits of a request's context, or nil for work that no request asked for.
func From(ctx context.Context) *Waits {
	w, _ := ctx.Value(waitsKey{}).(*Waits)
	return w
}

// Record adds the time since `began` to a phase.
func (w *Waits) Record(p Phase, began time.Time) {
	if w != nil {
		w.phases[p].Add(int64(time.Since(began)))
	}
}

// shortestAttributed is the shortest wait that is attributed to a replica. Shorter ones cost neither a lock nor an allocation.
const shortestAttributed = 100 * time.Microsecond

// RecordReplica adds the time since `began` to the phase Replicas, and attributes it to a node.
func (w *Waits) RecordReplica(node storage.NodeID, began time.Time) {
	if w == nil {
		return
	}
	waited := time.Since(began)
	w.phases[Replicas].Add(int64(waited))
	if waited < shortestAttributed || node == "" {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.IndexFunc(w.replicas, func(r replicaWait) bool { return r.node == node }); i >= 0 {
		w.replicas[i].waited += waited
		return
	}
	w.replicas = append(w.replicas, replicaWait{node, waited})
}

// Total returns the time that the request has spent in a phase.
func (w *Waits) Total(p Phase) time.Duration { return time.Duration(w.phases[p].Load()) }

// SlowestReplica returns the node for which the request has waited longest, or "" if there is none.
func (w *Waits) SlowestReplica() storage.NodeID {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.replicas) == 0 {
		return ""
	}
	return slices.MaxFunc(w.replicas, func(a, b replicaWait) int { return cmp.Compare(a.waited, b.waited) }).node
}
