package limits

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/duty"
	"ringbin/storage"
	"ringbin/storage/clock"
)

// A limit per minute is counted in windows: minutes since 1970 by the clock of the node that
// counts. Each key has a counter: the one member that counts its requests for the whole
// cluster ([meta.FSM.Counter]). The nodes that serve requests ask it (see windows.go). The
// constants below are the times and limits of counting.
const (
	windowLength = time.Minute
	windowsMax   = 100_000 // keys in a node's memory for one window
	windowKeyMax = 256     // bytes

	// counterStale is how stale the metadata of a counting member may be. Beyond that the member
	// grants no requests, since another member might have taken over the counting.
	counterStale = 5 * time.Second
	// counterLag is how long a member may still grant requests after another has taken over the
	// counting. It is the time until its metadata is too stale, plus the skew of both clocks.
	counterLag = counterStale + 2*clock.SkewMax + time.Second/2
	// recordEvery is how often a node records its applied Raft log index.
	recordEvery = time.Second / 2
)

func windowOf(wall int64) int64 { return wall / windowLength.Milliseconds() }

// windowCounter counts requests in the current minute (window), for the keys that this node counts
// for the whole cluster. It grants nothing in a window in which another node may have granted too.
// So it skips a window that began before this node started or took over the key, or while its
// predecessor could still grant.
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

// record notes that this node has applied a log entry by now.
func (c *windowCounter) record(index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for len(c.applied) > 1 && now.Sub(c.applied[1].at) > windowLength+counterLag {
		c.applied = c.applied[1:]
	}
	c.applied = append(c.applied, applied{now, index})
}

// grant allows up to q.Want requests from a key's limit per minute. `entry` is the Raft log index at
// which this node became the member that counts the key. `wall` is the time in Unix milliseconds. grant
// returns KindUnavailable (counting_begins) if another node may have granted requests in this minute.
func (c *windowCounter) grant(q peer.WindowRequest, entry uint64, wall int64) (peer.WindowReply, error) {
	const op = "node.grant"
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := windowOf(wall); w > c.window {
		c.window = w
		clear(c.granted)
	}
	passed := time.Duration(wall-c.window*windowLength.Milliseconds()) * time.Millisecond // of the window
	if !slices.ContainsFunc(c.applied, func(a applied) bool { return a.index >= entry && time.Since(a.at) >= passed+counterLag }) {
		return peer.WindowReply{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "counting_begins"}
	}
	g := c.granted[q.Key]
	if g == nil && len(c.granted) >= windowsMax {
		return peer.WindowReply{}, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: "overloaded"}
	}
	if g == nil {
		g = &grants{limit: q.Limit}
		c.granted[q.Key] = g
	}
	n := min(q.Want, g.limit-g.sum)
	g.sum += n
	return peer.WindowReply{Granted: n, Window: c.window, EndsMillis: (c.window+1)*windowLength.Milliseconds() - wall}, nil
}

// CountWindow grants requests from a key's limit per minute. It runs on the key's counter, the member that
// counts for the whole cluster. The asking node may be this one. CountWindow returns KindConflict
// (not_the_counter) if another node is the counter. It returns KindUnavailable if this node can't grant now.
func (s *Service) CountWindow(ctx context.Context, q peer.WindowRequest) (peer.WindowReply, error) {
	const op = "node.CountWindow"
	if q.Key == "" || len(q.Key) > windowKeyMax || q.Limit < 1 || q.Want < 1 {
		return peer.WindowReply{}, storage.Invalid(op, "", "key", "a key, and a limit and a want from 1 on")
	}
	if err := s.state.Within(ctx, counterStale); err != nil {
		return peer.WindowReply{}, err
	}
	id, entry := s.state.Applied.Counter(keyPartition(q.Key)) // only after Within: older metadata may name another counter
	if id != s.self() {
		return peer.WindowReply{}, &storage.Error{Op: op, Kind: storage.KindConflict, Code: "not_the_counter"}
	}
	return s.counter.grant(q, entry, s.state.Running())
}

// RunWindows periodically records this node's applied log index, until ctx ends. The records show
// since when this node has been the member that counts a key's requests.
func (s *Service) RunWindows(ctx context.Context) {
	duty.Repeat(ctx, recordEvery, nil, func(context.Context) { s.counter.record(s.state.Applied.AppliedIndex()) })
}
