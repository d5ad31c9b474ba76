package limits

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
)

// Per-minute limits are counted in fixed one-minute windows of the cluster's monotonic clock. For each rate-limited
// key, one node, called its counter, counts the requests of the whole cluster ([meta.FSM.RateCounterNode]). The nodes
// that serve requests ask the counter for permission (see windows.go).
const (
	windowLength = time.Minute
	windowsMax   = 100_000 // keys in a node's memory for one window
	windowKeyMax = 256     // bytes

	// counterStale is how stale a node's metadata may be while it tracks a cluster-wide rate limit. With older metadata
	// the node grants no requests, since another node might have taken over the limit.
	counterStale = 5 * time.Second
	// counterLag is how long a node may keep granting requests after another node has taken over its rate limit. The
	// old node stops after counterStale at the latest, and both nodes' clocks may be skewed.
	counterLag = counterStale + 2*clock.SkewMax + time.Second/2
	// recordEvery is how often a node records its applied Raft log index.
	recordEvery = time.Second / 2
)

func windowNumber(wall int64) int64 { return wall / windowLength.Milliseconds() }

// windowCounter counts the requests of the current minute (window), for those keys whose cluster-wide limit this node
// tracks. Two nodes must never grant requests for a key in the same window. So after a restart or a takeover,
// windowCounter grants nothing until a window begins in which the previous node can no longer grant.
type windowCounter struct {
	mu      sync.Mutex         // protects the fields below
	window  int64              // the newest; older ones are over even if the clock goes back
	granted map[string]*grants // in the newest window, by key
	applied []applied          // the oldest first
}

// applied records which Raft log index this node had applied at a given time.
type applied struct {
	at    time.Time
	index uint64
}

// grants holds a key's limit and the sum of the requests granted in this window. If the limit
// changes, the new one applies from the next window on.
type grants struct{ limit, sum int64 }

func newWindowCounter() *windowCounter { return &windowCounter{granted: map[string]*grants{}} }

// recordAppliedIndex stores the current time together with the Raft log index that this node has applied, and drops old
// records.
func (c *windowCounter) recordAppliedIndex(index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for len(c.applied) > 1 && now.Sub(c.applied[1].at) > windowLength+counterLag {
		c.applied = c.applied[1:]
	}
	c.applied = append(c.applied, applied{now, index})
}

// grantRequests allows up to q.Want requests from a key's per-minute limit. `entry` is the Raft log index at which this
// node became responsible for that limit. `wall` is the current time in milliseconds. grantRequests returns
// KindUnavailable (counting_begins) if another node may have granted requests in this minute.
func (c *windowCounter) grantRequests(q peer.WindowRequest, entry uint64, wall int64) (peer.WindowReply, error) {
	const op = "limits.grantRequests"
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := windowNumber(wall); w > c.window {
		c.window = w
		clear(c.granted)
	}
	passed := time.Duration(wall-c.window*windowLength.Milliseconds()) * time.Millisecond // of the window
	if !slices.ContainsFunc(c.applied, func(a applied) bool { return a.index >= entry && time.Since(a.at) >= passed+counterLag }) {
		return peer.WindowReply{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "counting_begins"}
	}
	g := c.granted[q.Key]
	if g == nil && len(c.granted) >= windowsMax {
		return peer.WindowReply{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: errcode.Overloaded}
	}
	if g == nil {
		g = &grants{limit: q.Limit}
		c.granted[q.Key] = g
	}
	n := min(q.Want, g.limit-g.sum)
	g.sum += n
	return peer.WindowReply{Granted: n, Used: g.sum, Window: c.window, RemainingMillis: (c.window+1)*windowLength.Milliseconds() - wall}, nil
}

// CountWindow grants requests from a key's cluster-wide per-minute limit. Only the one node that tracks the key's limit
// can grant them; its callers are any nodes, including itself. On other nodes CountWindow returns KindConflict
// (not_the_counter). It returns KindUnavailable if this node can't grant requests now.
func (s *Service) CountWindow(ctx context.Context, q peer.WindowRequest) (peer.WindowReply, error) {
	const op = "limits.CountWindow"
	if q.Key == "" || len(q.Key) > windowKeyMax || q.Limit < 1 || q.Want < 1 {
		return peer.WindowReply{}, storage.Invalid(op, "", "key", "a key, and a limit and a want from 1 on")
	}
	if err := s.state.Within(ctx, counterStale); err != nil {
		return peer.WindowReply{}, err
	}
	id, entry := s.state.Applied.RateCounterNode(keyPartition(q.Key)) // only after Within: older metadata may name another counter
	if id != s.self() {
		return peer.WindowReply{}, &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.NotTheCounter}
	}
	return s.counter.grantRequests(q, entry, s.state.Running())
}

// RunWindows periodically records this node's applied Raft index with the time, until ctx ends. From these records the
// node can tell how long ago a log entry made it responsible for a cluster-wide rate limit.
func (s *Service) RunWindows(ctx context.Context) {
	periodic.Repeat(ctx, recordEvery, nil, func(context.Context) { s.counter.recordAppliedIndex(s.state.Applied.AppliedIndex()) })
}
