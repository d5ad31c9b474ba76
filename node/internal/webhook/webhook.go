// Package webhook posts the events of S3 buckets to the operator's webhooks.
package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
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
	Token  func(meta.EventTarget) (string, error)
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	Logger *slog.Logger
}

// poster runs on the leader and posts S3 bucket events to webhooks. Each webhook with pending
// events has its own goroutine, so that a slow webhook does not delay the others.
type poster struct {
	Options

	client *http.Client
	wg     sync.WaitGroup // the goroutines

	mu       sync.Mutex            // protects webhooks
	webhooks map[int64]*deliveries // by their numbers
}

// deliveries is the delivery state of one webhook. While busy is set, only the webhook's goroutine uses it.
type deliveries struct {
	busy  bool
	url   string
	pause time.Duration // after the last delivery; 0: it succeeded
	next  time.Time     // of the next delivery
	lost  int64         // number of dropped events that was last logged, see [meta.Webhook]
}

// Run posts events while this node is the leader. It returns when ctx ends.
func Run(ctx context.Context, o Options) {
	p := &poster{Options: o, client: newClient(o.Dial), webhooks: map[int64]*deliveries{}}
	periodic.Repeat(ctx, eventsEvery, o.State.Applied.Watch, p.tick)
	p.wg.Wait()
	p.client.CloseIdleConnections()
}

// tick starts a delivery goroutine for each webhook that has pending events and is not paused.
func (p *poster) tick(ctx context.Context) {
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
	p.mu.Lock()
	defer p.mu.Unlock()
	for number, d := range p.webhooks {
		if !d.busy && !slices.ContainsFunc(all, func(t meta.Webhook) bool { return t.Number == number }) {
			delete(p.webhooks, number)
		}
	}
	for _, t := range all {
		d := p.webhooks[t.Number]
		if d == nil {
			d = &deliveries{}
			p.webhooks[t.Number] = d
		}
		if d.busy || t.Paused || t.Waiting == 0 || t.URL == d.url && time.Now().Before(d.next) {
			continue
		}
		d.busy = true
		p.wg.Go(func() {
			p.deliver(ctx, t.Name, d)
			p.mu.Lock()
			defer p.mu.Unlock()
			d.busy = false
		})
	}
}

// deliver posts events to a webhook until none is left or a delivery fails.
func (p *poster) deliver(ctx context.Context, name string, d *deliveries) {
	for ctx.Err() == nil && p.Raft.IsLeader() {
		t, waiting, err := p.State.Applied.Webhook(name, BatchMax)
		if err != nil || len(waiting) == 0 {
			return
		}
		d.url = t.URL
		old := 0
		for old < len(waiting) && waiting[old].Running <= p.State.Running()-eventsKept.Milliseconds() {
			old++
		}
		if old > 0 {
			err = p.State.Run(ctx, meta.PassEvents{Target: t.Name, Number: t.Number, Through: waiting[old-1].Position, Lost: true})
		} else {
			if t.Lost > max(t.Told, d.lost) {
				p.Logger.Warn("events were dropped, because too many waited for their target or for too long", "target", t.Name, "events", t.Lost-max(t.Told, d.lost))
				d.lost = t.Lost
			}
			err = p.postAll(ctx, t, waiting)
		}
		if err == nil {
			d.pause, d.next = 0, time.Time{}
			continue
		}
		if ctx.Err() == nil {
			d.pause = min(max(2*d.pause, eventPauseFirst), eventPauseMax)
			d.next = time.Now().Add(d.pause)
			p.Logger.Warn("an event was not delivered", "target", t.Name, "waiting", t.Waiting, "again_in", d.pause, "err", err)
		}
		return
	}
}

// postAll posts events to a webhook one by one, and then removes the accepted ones from the webhook's queue.
func (p *poster) postAll(ctx context.Context, t meta.Webhook, waiting []meta.Event) error {
	token, err := p.Token(t)
	if err != nil {
		return err
	}
	accepted, told := 0, t.Told
	for accepted < len(waiting) && p.Raft.IsLeader() {
		if err = postEvent(ctx, p.client, t.URL, token, waiting[accepted], t.Lost-told); err != nil {
			break
		}
		accepted++
		told = t.Lost
	}
	if accepted == 0 {
		return err
	}
	passed := p.State.Run(ctx, meta.PassEvents{Target: t.Name, Number: t.Number, Through: waiting[accepted-1].Position, Told: told})
	if err == nil && passed != nil {
		err = fmt.Errorf("delivered, but not removed: %w", passed)
	}
	return err
}
