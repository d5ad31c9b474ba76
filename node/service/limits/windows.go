package limits

import (
	"context"
	"crypto/sha512"
	"errors"
	"maps"
	"strconv"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Constants for per-minute limits. One node, the counter, counts a key's requests for the whole cluster, and the
// other nodes ask it for permission.
const (
	// shareParts sets the fallback for when the node that tracks a key's rate limit does not answer. All nodes together
	// then admit 1/shareParts of the limit.
	shareParts = 4

	counterTimeout = 200 * time.Millisecond // timeout of a request to the counter

	// After unansweredMax requests in a row without an answer, a member is asked only once per
	// counterPause. Other requests don't wait for that member.
	unansweredMax = 3
	counterPause  = time.Second
)

// windows enforces cluster-wide rate limits in one-minute windows. For each key it asks one node, the
// key's counter, for permission. While the counter answers, exactly the limit is admitted in a window.
// While it does not, each node admits a small share of the limit on its own. After any failure other than a
// restart, the limit is exceeded by at most the sum of these shares:
//
//   - A counter never grants more than the limit in a window.
//   - No two counters grant in the same window.
//   - Without the counter a node admits no more than its share.
//
// Unused grants expire when the counter's window ends. This node counts the window's remaining time from
// the moment when it asked, so a grant never outlives its window. The shares are counted in windows
// of this node's own clock.
type windows struct {
	ask   func(ctx context.Context, key string, limit, want int64) (peer.WindowReply, error)
	wall  func() int64 // Unix milliseconds
	nodes func() int   // members that serve requests

	mu     sync.Mutex // protects the fields below; never held while asking
	window int64      // the newest by this node's clock
	keys   map[string]*keyState
}

// keyState is what a node knows about the limit of a key.
type keyState struct {
	block

	unanswered time.Time // when the counter last did not answer; protected by the block's lock
	used       int64     // requests that the counter had granted to all nodes at its last reply; protected by the same lock

	// Protected by the lock of windows.
	requests int64 // requests being decided: one asks the counter, and the others wait
	window   int64 // the window in which this node admitted requests without the counter
	alone    int64 // number of requests admitted that way
	limit    int64 // of that window; as at the counter, a new one applies from the next
}

var errUnanswered = errors.New("the rate limit counter is unreachable")

// admitClusterWide counts one request against a key's cluster-wide per-minute limit. Above the limit it returns
// KindRateLimited (rate_limited) with RetryAfter and the detail limit_per_minute. Concurrent calls for one key share a
// single request to the node that tracks the limit.
func (w *windows) admitClusterWide(ctx context.Context, key string, limit int64) error {
	k, err := w.beginRequest(key)
	if err != nil {
		return err
	}
	defer w.endRequest(k)
	came := time.Now()
	if err := k.lock(ctx); err != nil {
		return err
	}
	defer k.unlock()
	now := time.Now()
	admitted, err := k.consumeReservedRequest(now, limit, func() error {
		if k.unanswered.After(came) {
			return errUnanswered // the call that just failed was also made for this request
		}
		asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), counterTimeout) // others wait for the answer
		defer cancel()
		reply, err := w.ask(asking, key, limit, w.countWaiting(k))
		if err != nil {
			k.unanswered = time.Now()
			return errUnanswered
		}
		k.left, k.until = reply.Granted, now.Add(time.Duration(reply.RemainingMillis)*time.Millisecond)
		k.used = reply.Used
		return nil
	})
	switch {
	case err != nil:
		return w.admitLocally(ctx, k, limit)
	case !admitted:
		report(ctx, Rate{Limit: limit, Reset: time.Until(k.until)})
		return rateLimitedError(limit, time.Until(k.until))
	}
	remaining := min(max(0, limit-k.used)+k.left, limit-1)
	report(ctx, Rate{Limit: limit, Remaining: remaining, Reset: max(0, time.Until(k.until))})
	return nil
}

// admitLocally is the fallback for when the node that tracks a key's cluster-wide limit is unavailable. It admits
// requests locally, up to this node's share of the per-minute limit.
func (w *windows) admitLocally(ctx context.Context, k *keyState, limit int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.advanceWindow()
	if k.window < w.window {
		k.window, k.alone, k.limit = w.window, 0, limit
	}
	parts := shareParts * int64(max(1, w.nodes()))
	share := (k.limit + parts - 1) / parts
	reset := time.Duration((w.window+1)*windowLength.Milliseconds()-w.wall()) * time.Millisecond
	report(ctx, Rate{Limit: limit, Remaining: max(0, share-k.alone-1), Reset: reset})
	if k.alone >= share {
		return rateLimitedError(limit, reset)
	}
	k.alone++
	return nil
}

// beginRequest registers one more request in progress for a key, and returns the key's state. The caller must call
// endRequest.
func (w *windows) beginRequest(key string) (*keyState, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.advanceWindow()
	k := w.keys[key]
	if k == nil && len(w.keys) >= windowsMax {
		return nil, &storage.Error{Op: "limits.admitClusterWide", Kind: storage.KindUnavailable, Code: errcode.Overloaded}
	}
	if k == nil {
		k = &keyState{block: newBlock()}
		w.keys[key] = k
	}
	k.requests++
	return k, nil
}

func (w *windows) endRequest(k *keyState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	k.requests--
}

// countWaiting returns how many requests for a key are waiting to be admitted or refused.
func (w *windows) countWaiting(k *keyState) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return k.requests
}

// advanceWindow moves to the next window when a new minute has begun, and deletes the state of idle keys. Deleting that
// state within a minute would reset its count, so this node could admit too many requests. The caller holds mu.
func (w *windows) advanceWindow() {
	now := windowNumber(w.wall())
	if now <= w.window {
		return
	}
	w.window = now
	at := time.Now()
	maps.DeleteFunc(w.keys, func(_ string, k *keyState) bool { return k.requests == 0 && !k.until.After(at) })
}

func rateLimitedError(limit int64, wait time.Duration) error {
	return &storage.Error{
		Op: "limits.admitClusterWide", Kind: storage.KindRateLimited, Code: errcode.RateLimited,
		Details: map[string]any{"limit_per_minute": limit}, RetryAfter: max(wait, time.Millisecond),
	}
}

// AdmitToken counts one request with a valid token of PasteWizard against the token's
// limit per minute, for the whole cluster. Above the limit it returns KindRateLimited
// (rate_limited) with the detail limit_per_minute (int64), and with RetryAfter.
func (s *Service) AdmitToken(ctx context.Context, c accounts.Caller) error {
	if c.Rate == 0 {
		return nil
	}
	return s.windows.admitClusterWide(ctx, tokenWindowKey(c.Token), c.Rate)
}

// tokenWindowKey returns the key under which a token's requests are counted.
func tokenWindowKey(number int64) string { return "rate/" + strconv.FormatInt(number, 10) }

func keyPartition(key string) int { return storage.PartitionOf(sha512.Sum512([]byte(key))) }

// requestGrant asks the member that counts a key's requests to grant `want` more. That member may be this node.
func (s *Service) requestGrant(ctx context.Context, key string, limit, want int64) (peer.WindowReply, error) {
	const op = "limits.requestGrant"
	q := peer.WindowRequest{Key: key, Limit: limit, Want: want}
	id, _ := s.state.Applied.RateCounterNode(keyPartition(key))
	switch {
	case id == s.self():
		return s.CountWindow(ctx, q)
	case id == "" || !s.silent.mayQueryMember(id):
		return peer.WindowReply{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.Unreachable}
	}
	reply, err := s.peers.RequestRateGrant(ctx, id, q)
	code := storage.CodeOf(err)
	s.silent.recordReply(id, code != errcode.Unreachable && code != errcode.OutcomeUnknown)
	return reply, err
}

// unreachable keeps track of members that did not answer recently.
type unreachable struct {
	mu  sync.Mutex // protects all
	all map[storage.NodeID]noAnswers
}

type noAnswers struct {
	inARow int
	next   time.Time // when the member may be asked again
}

// mayQueryMember reports whether a member may be asked now.
func (s *unreachable) mayQueryMember(id storage.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, member := time.Now(), s.all[id]
	if member.inARow < unansweredMax {
		return true
	}
	if member.next.After(now) {
		return false
	}
	s.all[id] = noAnswers{member.inARow, now.Add(counterPause)}
	return true
}

// recordReply records whether a member answered. Members that were not asked for a minute
// are forgotten.
func (s *unreachable) recordReply(id storage.NodeID, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if answered {
		delete(s.all, id)
		return
	}
	now := time.Now()
	maps.DeleteFunc(s.all, func(_ storage.NodeID, other noAnswers) bool { return now.Sub(other.next) > windowLength })
	s.all[id] = noAnswers{s.all[id].inARow + 1, now.Add(counterPause)}
}

// countServingNodes returns the number of members that serve requests and are not
// draining.
func (s *Service) countServingNodes() int {
	leaving := s.state.Applied.DrainingNodes()
	serving := 0
	for _, m := range s.state.Applied.Nodes() {
		if _, leaves := leaving[m.ID]; !leaves {
			serving++
		}
	}
	return serving
}
