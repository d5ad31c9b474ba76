// Package webhook posts the events of S3 buckets to the operator's webhooks.
package webhook

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// BatchMax is how many events are posted before they are removed. A new leader may post this many again.
const BatchMax = 100

// Intervals and limits for posting S3 bucket events to webhooks.
const (
	eventsEvery     = time.Second        // polling interval for events while the metadata does not change
	eventsKept      = 7 * 24 * time.Hour // how long an event is kept while its webhook is down
	eventPauseFirst = time.Second        // after the first failure; each further one doubles the pause
	eventPauseMax   = 5 * time.Minute
)

// Options are the dependencies of [Run].
type Options struct {
	State *state.State
	Raft  *cluster.Raft
	// WaitTick returns once this node has applied the first command of its term as the leader.
	WaitTick func(ctx context.Context, term uint64) error
	// Token returns the decrypted authorization token of a webhook, or "" if it has none.
	Token  func(meta.Webhook) (string, error)
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	Logger *slog.Logger
}

// poster runs on the leader and posts S3 bucket events to webhooks. Each webhook with pending
// events has its own goroutines, so that a slow webhook does not delay the others.
type poster struct {
	Options

	client *http.Client
	wg     sync.WaitGroup // the goroutines

	senders map[int64]*sender // by the numbers of their webhooks; only tick uses the map
}

// Run posts events while this node is the leader. It returns when ctx ends.
func Run(ctx context.Context, o Options) {
	p := &poster{Options: o, client: newClient(o.Dial), senders: map[int64]*sender{}}
	periodic.Repeat(ctx, eventsEvery, o.State.Applied.Watch, p.startDeliveries)
	p.wg.Wait()
	p.client.CloseIdleConnections()
}

// startDeliveries starts the delivery for each webhook that has pending events and is not paused.
func (p *poster) startDeliveries(ctx context.Context) {
	if !p.Raft.IsLeader() {
		return
	}
	// Wait until the first command of this Raft term is applied. Until then, the metadata may still
	// list events that an earlier leader has delivered.
	ticking, cancel := context.WithTimeout(ctx, eventsEvery)
	defer cancel()
	if p.WaitTick(ticking, p.Raft.Term()) != nil {
		return
	}
	all, err := p.State.Applied.Webhooks()
	if err != nil {
		return // the node halts
	}
	senders := make(map[int64]*sender, len(all))
	for _, t := range all {
		s := p.senders[t.Number]
		if s == nil {
			s = &sender{poster: p, name: t.Name, number: t.Number, isolated: map[int64]backoff{}}
		}
		senders[t.Number] = s
		if t.Paused || t.Waiting == 0 {
			continue
		}
		s.startIfIdle(&s.delivering, func() {
			if s.isDeliveryDue(t) {
				s.deliverPendingEvents(ctx)
			}
		})
		s.startIfIdle(&s.retrying, func() { s.retryQueuesInBackoff(ctx) })
	}
	p.senders = senders
}
