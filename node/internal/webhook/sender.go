package webhook

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"ringbin/storage/meta"
)

// triesInOrder is how often in a row a delivery must fail before the events of other buckets may overtake it.
const triesInOrder = 3

// backoff is the retry schedule of a failing delivery. The zero value is due.
type backoff struct {
	failures int // in a row
	pause    time.Duration
	next     time.Time
}

func (b backoff) afterFailure() backoff {
	pause := min(max(2*b.pause, eventPauseFirst), eventPauseMax)
	return backoff{failures: b.failures + 1, pause: pause, next: time.Now().Add(pause)}
}

func (b backoff) isDue() bool { return !time.Now().Before(b.next) }

// sender delivers the events of one webhook.
//
// Receivers may detect duplicates by comparing sequencers across buckets, so deliverPendingEvents keeps the order of all
// events. Only a webhook with [meta.Webhook].Overtaking gives that order up, for a bucket whose event has failed
// repeatedly when the receiver accepts an event of another bucket. Such a bucket is isolated: retryQueuesInBackoff takes
// over its queue, in a second goroutine, until the queue is empty. The order within a bucket always holds.
type sender struct {
	*poster

	name   string
	number int64 // a later webhook of the same name has another sender

	delivering, retrying sync.Mutex // held by the goroutines that run deliver and retryQueuesInBackoff

	// Only deliver uses these fields.
	url        string
	overtaking bool
	retry      backoff
	refused    map[int64]bool // queues whose first event has failed in the last round; nil: no other queue needs a try
	checked    time.Time      // when due last searched for such another queue

	mu       sync.Mutex        // protects the fields below
	isolated map[int64]backoff // by the number of the queue
	lost     int64             // number of dropped events that was last logged, see [meta.Webhook]
}

// startIfIdle runs `work` in a goroutine, unless the previous one still holds `running`.
func (s *sender) startIfIdle(running *sync.Mutex, work func()) {
	if running.TryLock() {
		s.wg.Go(func() {
			defer running.Unlock()
			work()
		})
	}
}

func (s *sender) queuesInBackoff() map[int64]backoff {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.isolated)
}

func (s *sender) backOffQueue(queue int64, b backoff) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isolated[queue] = b
}

// releaseQueue returns an isolated queue to deliverPendingEvents.
func (s *sender) releaseQueue(queue int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.isolated, queue)
}

func (s *sender) allowsOvertaking() bool {
	t, _, err := s.State.Applied.Webhook(s.name, 0)
	return err == nil && t.Overtaking
}

// isDeliveryDue reports whether deliver should start a round: the pause is over, the webhook has changed, or a bucket
// has events that have not been tried.
func (s *sender) isDeliveryDue(t meta.Webhook) bool {
	if t.URL != s.url || t.Overtaking != s.overtaking {
		s.url, s.overtaking, s.retry = t.URL, t.Overtaking, backoff{}
		for queue := range s.queuesInBackoff() {
			s.backOffQueue(queue, backoff{})
		}
		return true
	}
	if s.retry.isDue() {
		return true
	}
	if s.refused == nil || time.Since(s.checked) < eventsEvery {
		return false
	}
	s.checked = time.Now()
	isolated := s.queuesInBackoff()
	queues, _ := s.State.Applied.EventQueues(t) // after an error the node halts
	return slices.ContainsFunc(queues, func(q meta.EventQueue) bool {
		_, is := isolated[q.Number]
		return !is && !s.refused[q.Number]
	})
}

// deliverPendingEvents posts the events of all buckets that are not isolated, until none is left or the receiver
// accepts none.
func (s *sender) deliverPendingEvents(ctx context.Context) {
	refused := map[int64]bool{}
	for s.isLeader(ctx) {
		isolated := s.queuesInBackoff()
		if len(isolated)+len(refused) > 0 && !s.allowsOvertaking() {
			return // the option was switched off: retryQueuesInBackoff first returns its queues
		}
		b := s.postBatch(ctx, func(queue int64) bool {
			_, is := isolated[queue]
			return !is && !refused[queue]
		})
		if b.accepted > 0 {
			for queue := range refused {
				s.backOffQueue(queue, s.retry.afterFailure())
			}
			clear(refused)
			s.retry = backoff{}
		}
		switch {
		case b.err == nil && b.empty && len(refused) > 0:
			s.retry, s.refused = s.retry.afterFailure(), refused
			return
		case b.err == nil && b.empty:
			s.retry, s.refused = backoff{}, nil
			if len(isolated) > 0 { // their events stay, so every write in the cluster would start a round
				s.retry.next = time.Now().Add(eventsEvery)
			}
			return
		case b.err == nil:
		case !b.rejected || s.retry.failures+1 < triesInOrder || !s.allowsOvertaking():
			s.retry, s.refused = s.retry.afterFailure(), nil
			s.logFailure(ctx, b, s.retry)
			return
		default:
			if len(refused) == 0 { // one line per round
				s.logFailure(ctx, b, s.retry.afterFailure())
			}
			refused[b.event.Queue] = true
		}
	}
}

// retryQueuesInBackoff posts one batch of each isolated bucket that is due, and repeats that while the receiver accepts
// them.
func (s *sender) retryQueuesInBackoff(ctx context.Context) {
	for again := true; again; {
		again = false
		for queue, retry := range s.queuesInBackoff() {
			if !s.allowsOvertaking() {
				s.releaseQueue(queue)
				continue
			}
			if !retry.isDue() || !s.isLeader(ctx) {
				continue
			}
			switch b := s.postBatch(ctx, func(number int64) bool { return number == queue }); {
			case b.err != nil:
				s.backOffQueue(queue, retry.afterFailure())
				s.logFailure(ctx, b, retry.afterFailure())
			case b.empty:
				s.releaseQueue(queue)
			default:
				s.backOffQueue(queue, backoff{})
				again = true
			}
		}
	}
}

func (s *sender) isLeader(ctx context.Context) bool { return ctx.Err() == nil && s.Raft.IsLeader() }

func (s *sender) logFailure(ctx context.Context, b batch, retry backoff) {
	if ctx.Err() == nil {
		s.Logger.Warn("an event was not delivered", "target", s.name, "account", b.event.Account, "waiting", b.waiting, "again_in", retry.pause, "err", b.err)
	}
}

// batch is the outcome of postBatch.
type batch struct {
	waiting  int64 // events of the webhook, before the batch
	empty    bool  // the queues have no events
	accepted int
	err      error
	event    meta.Event // the last one that was posted
	rejected bool       // err may be specific to this event: the receiver was reached
}

// postBatch posts the oldest events of the wanted queues one by one, until one fails, and removes the accepted ones.
// If the oldest events have expired, it only removes those.
func (s *sender) postBatch(ctx context.Context, wanted func(queue int64) bool) batch {
	t, events, err := s.State.Applied.Events(s.name, BatchMax, wanted)
	b := batch{waiting: t.Waiting, empty: len(events) == 0 || t.Number != s.number, err: err}
	if err != nil || b.empty {
		return b
	}
	old := 0
	for old < len(events) && events[old].Running <= s.State.Running()-eventsKept.Milliseconds() {
		old++
	}
	if old > 0 {
		drop := t.Pass(events[:old])
		drop.Lost = true
		b.err = s.State.RunCommand(ctx, drop)
		return b
	}
	s.logLostEvents(t)
	token, err := s.Token(t)
	if b.err = err; err != nil {
		return b
	}
	for lost := t.Lost - t.Told; b.accepted < len(events) && s.Raft.IsLeader(); b.accepted, lost = b.accepted+1, 0 {
		b.event = events[b.accepted]
		if b.err = postEvent(ctx, s.client, t.URL, token, b.event, lost); b.err != nil {
			failed, _ := errors.AsType[*net.OpError](b.err)
			b.rejected = failed == nil || failed.Op != "dial"
			break
		}
	}
	if b.accepted > 0 {
		pass := t.Pass(events[:b.accepted])
		pass.Told = t.Lost
		if err := s.State.RunCommand(ctx, pass); err != nil {
			b.err, b.rejected = fmt.Errorf("delivered, but not removed: %w", err), false
		}
	}
	return b
}

func (s *sender) logLostEvents(t meta.Webhook) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := t.Lost - max(t.Told, s.lost); n > 0 {
		s.Logger.Warn("events were dropped, because their target's queue was full or they were too old", "target", t.Name, "events", n)
		s.lost = t.Lost
	}
}
