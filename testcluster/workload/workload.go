// Package workload runs clients that use a cluster as ordinary users do, and records the answers
// that they get.
package workload

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/internal/history"
	"ringbin/testcluster/wait"
)

// Limits and sizes of a workload.
const (
	patience            = 3 * time.Second       // timeout of one request
	giveUpAfter         = 90 * time.Second      // an operation that no node answers in this time fails the test
	stuckAfter          = 40 * time.Second      // how long [Clients.More] waits for writes
	tryPause            = 10 * time.Millisecond // pause between two tries
	hangUpShare         = 0.25                  // share of first tries that the client abandons after sending them
	hangUpMax           = 12 * time.Millisecond // longest time from sending to hanging up
	opsPerAccount       = 600                   // after so many operations a client opens a new account, which keeps histories short
	registersPerAccount = 4                     // contents that a client uploads and deletes
	largeEvery          = 40                    // one upload in so many is large
	largeBytes          = 300 << 10             // enough for several chunks; a large upload has up to twice as many bytes
	driveBytes          = 512 << 10             // a blob of this size has a file of its own, which can be on a drive
	uploadedBytesMax    = 128 << 20             // total uploaded bytes after which all uploads are small
	openingCents        = 100_000
	retentionDays       = 30
	longDays            = 1800 // lifetime of keys and content that must not expire in a test
	refusalsKept        = 3    // newest unanswered tries per client, printed when a run is stuck
	readableMax         = 512  // acknowledged contents from which readers choose
	burnReaders         = 3    // concurrent readers of each burn-after-read paste
	burnedKept          = 64   // burned pastes whose text the audit seeks in files, logs and metrics
	bucketClients       = 2    // clients of S3
)

// Clients is a group of simulated users. They upload content, extend its lifetime and delete it, deposit
// money, create and revoke keys, read, create and burn pastes, and use buckets of S3. A client that
// gets no answer asks another node. Answers go into the history, and acknowledged
// changes of content and balance into the journal.
type Clients struct {
	History *history.History

	tb      testing.TB
	nodes   Nodes
	factory *client.Factory
	profile

	running context.Context // cancelled by Stop
	stop    context.CancelFunc
	paused  atomic.Bool
	group   errgroup.Group
	gate    *semaphore.Weighted // an operation holds 1, and Pause wholeGate; waiting for a mutex would stop virtual time

	encryptedParts *rate.Limiter // see encryptedPartInterval

	started       atomic.Int64 // number of clients
	uploadedBytes atomic.Int64 // bytes uploaded
	largeWanted   atomic.Int64 // if above 0, the number of next uploads that must have driveBytes
	codableWanted atomic.Int64 // likewise for storage.CodedMin
	Unknown       atomic.Int64 // tries whose outcome the client does not know
	Retried       atomic.Int64 // operations whose outcome was unknown until another node answered
	Burned        atomic.Int64 // burn-after-read pastes that several readers requested at once
	Unread        atomic.Int64 // burned pastes whose text no reader got
	ReadMore      atomic.Int64 // burned pastes whose text several readers got
	Moves         atomic.Int64 // of folders
	MovesResumed  atomic.Int64 // tries after which only a part of a folder had moved

	mu       sync.Mutex      // protects the fields below
	acks     []time.Duration // times of acknowledged writes, since start
	reads    []time.Duration // times of successful reads of content, since start
	broken   []error         // errors of clients that ended before Stop
	reported int             // how many of them have failed the test
	refusals [][]string      // by client: its newest tries without a final answer
	acked    []expiring      // a sample of acknowledged uploads, for readers
	last     storage.CID     // the newest acknowledged upload
	accounts []*customer
	buckets  []*Bucket
	start    time.Time
	deleted  map[storage.CID]bool // contents that a client tried to delete; the durability audit skips them
}

// profile has what differs between a load under faults ([Start]) and a steady load ([StartSteady]).
type profile struct {
	seed             uint64
	now              func() time.Time // the cluster's date
	price            func(size int64, days int) int64
	applied          func(node int) uint64 // a node's applied log index; 0: not known
	turnPause        time.Duration         // between two operations of a client
	opsPerAccount    int                   // after so many operations a client opens a new account
	uploadedBytesMax int64                 // total uploaded bytes after which all uploads are small
	// skipsDown keeps clients from ever trying a node that is down. A frozen process would carry out
	// their requests when it resumes, possibly after the Idempotency-Key has expired.
	skipsDown  bool
	burnExpiry string // of burn-after-read pastes
}

// expiring is an acknowledged upload with its expiry.
type expiring struct {
	cid     storage.CID
	expires time.Time
}

// outlivesOperation reports whether something with the given expiry must be readable for the rest of an operation.
func (w *Clients) outlivesOperation(expires time.Time) bool { return expires.Sub(w.now()) > time.Hour }

// customer is an account that a simulated user has opened, with its credentials and what the user has done with it.
type customer struct {
	id, key   string
	token     string // PasteWizard token; "" until the first paste
	registers [][]byte
	bucket    *Bucket // nil until it is used

	mu        sync.Mutex // protects the fields below
	ops       int        // operations performed on this account
	abandoned []Attempt  // operations that ended without an answer
	extends   []expiring // uploads that were not extended yet
}

// Attempt is an operation whose outcome is not known.
type Attempt struct {
	What string // upload, extend or deposit
	CID  storage.CID
}

// Nodes are the nodes to which clients send requests.
type Nodes interface {
	// Len returns the number of nodes, including those that are down.
	Len() int
	// Up reports whether a load balancer would choose a node.
	Up(i int) bool
}

// runningNodes are the Nodes of a cluster in this process.
type runningNodes struct{ Cluster }

func (c runningNodes) Up(i int) bool { return c.Running(i) != nil }

// Cluster gives the workload access to the nodes of the cluster under test.
type Cluster interface {
	// Len returns the number of nodes, including those that are down.
	Len() int
	// Running returns a node, or nil while it is down.
	Running(i int) *node.Node
}

// Start starts clients. The argument `spenders` is the number of clients that upload content, extend its retention
// and deposit money. Half as many clients, at least one, repeatedly upload and delete the same few contents. One
// client creates and revokes keys, one creates burn-after-read pastes, two use S3, and two read. The seed determines
// the clients' random choices. All clients share one address, so the caller must turn off the rate limits.
func Start(tb testing.TB, c Cluster, factory *client.Factory, spenders int, seed uint64) *Clients {
	tb.Helper()
	w := newClients(tb, runningNodes{c}, factory, faultProfile(c, seed))
	for range spenders {
		w.startClient((*worker).randomPaidOperation)
	}
	for range max(1, spenders/2) {
		w.startClient((*worker).uploadOrDeleteFixedContent)
	}
	w.startClient((*worker).stepKeyLifecycle)
	w.startClient((*worker).raceBurnPaste)
	for range bucketClients {
		w.startClient((*worker).randomS3Operation)
	}
	for range 2 {
		w.startClient((*worker).performRandomRead)
	}
	return w
}

func faultProfile(c Cluster, seed uint64) profile {
	p := profile{seed: seed, now: time.Now, opsPerAccount: opsPerAccount, uploadedBytesMax: uploadedBytesMax, burnExpiry: "never"}
	for i := range c.Len() {
		if n := c.Running(i); n != nil {
			p.price = n.Service().Content.Quote
		}
	}
	p.applied = func(i int) (index uint64) {
		if n := c.Running(i); n != nil {
			index, _, _ = n.StateHash() // 0 if the node is closing
		}
		return index
	}
	return p
}

func newClients(tb testing.TB, nodes Nodes, factory *client.Factory, p profile) *Clients {
	tb.Helper()
	running, stop := context.WithCancel(context.Background())
	return &Clients{
		History: history.New(), tb: tb, nodes: nodes, factory: factory, profile: p,
		running: running, stop: stop, gate: semaphore.NewWeighted(wholeGate), start: time.Now(), deleted: map[storage.CID]bool{},
		encryptedParts: rate.NewLimiter(rate.Every(encryptedPartInterval), encryptedPartBurst),
	}
}

// startClient starts a client that calls the function `turn` repeatedly until Stop.
func (w *Clients) startClient(turn func(*worker) error) *worker {
	id := w.started.Add(1)
	cl := &worker{w: w, id: int(id), r: rand.New(rand.NewPCG(w.seed, uint64(id)))}
	w.group.Go(func() error { return cl.run(turn) })
	return cl
}

// Stop lets every client finish its current operation and returns the first
// failure. The cluster must be healthy by then, or operations end without an
// answer.
func (w *Clients) Stop() error {
	w.stop()
	return w.group.Wait()
}

// Pause returns when no operation is running. No operation starts until resume is
// called.
func (w *Clients) Pause() (resume func()) {
	_ = w.gate.Acquire(context.Background(), wholeGate) // fails only when its context ends
	w.paused.Store(true)
	return func() {
		w.paused.Store(false)
		w.gate.Release(wholeGate)
	}
}

// IsActive reports whether the clients are neither stopped nor paused.
func (w *Clients) IsActive() bool { return w.running.Err() == nil && !w.paused.Load() }

// Pace makes each client wait between two operations.
func (w *Clients) Pace(pause time.Duration) {
	defer w.Pause()()
	w.turnPause = pause
}

const wholeGate = math.MaxInt64

// More waits until n more writes are acknowledged. The test fails if that
// takes longer than 40 seconds, or if a client failed.
func (w *Clients) More(n int) {
	w.tb.Helper()
	w.mu.Lock()
	until := len(w.acks) + n
	w.mu.Unlock()
	wait.Until(w.tb, stuckAfter, "writes", func() string {
		w.mu.Lock()
		now := len(w.acks)
		w.mu.Unlock()
		broken := w.ReportFailures()
		if now >= until || broken {
			return ""
		}
		return fmt.Sprintf("%d of %d acknowledged; the last tries without an answer:\n%s", now, until, w.describeRecentFailures())
	})
}

// ReportFailures fails the test once for each client that has failed, and reports whether any has.
func (w *Clients) ReportFailures() bool {
	w.tb.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, err := range w.broken[w.reported:] {
		w.tb.Errorf("a client ended: %v", err)
	}
	w.reported = len(w.broken)
	return w.reported > 0
}

// UploadLarge makes the next n uploads large enough to be stored on drives. It does not wait for them.
func (w *Clients) UploadLarge(n int) { w.largeWanted.Store(int64(n)) }

// UploadCodable makes the next n uploads large enough to be coded. It does not wait for them.
func (w *Clients) UploadCodable(n int) { w.codableWanted.Store(int64(n)) }

// logFailure logs a request that failed and must be retried. Only the newest few are kept for each
// client, for error messages.
func (w *Clients) logFailure(who, through int, a client.Answer, err error) {
	text := fmt.Sprintf("%7.2f s, client %d, node %d: %d %s", w.Elapsed().Seconds(), who, through, a.Status, bytes.TrimSpace(a.Body))
	if err != nil {
		text += err.Error()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.refusals) <= who {
		w.refusals = append(w.refusals, nil)
	}
	kept := append(w.refusals[who], text)
	w.refusals[who] = kept[max(0, len(kept)-refusalsKept):]
}

// describeRecentFailures lists each client's most recent requests that failed and had to be retried, one per line.
func (w *Clients) describeRecentFailures() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(slices.Concat(w.refusals...), "\n")
}

// Acknowledged returns the number of acknowledged writes and of successful reads
// of content.
func (w *Clients) Acknowledged() (writes, reads int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acks), len(w.reads)
}

// Elapsed returns the time since the workload began. The times of faults and gaps are counted from
// the same moment.
func (w *Clients) Elapsed() time.Duration { return time.Since(w.start) }

// Span is a time interval. Its start and end are offsets from the start of the workload.
type Span [2]time.Duration

// overlaps reports whether s overlaps any span in `others`.
func (s Span) overlaps(others []Span) bool {
	return slices.ContainsFunc(others, func(o Span) bool { return s[0] < o[1] && o[0] < s[1] })
}

// WriteGap returns the longest time between two consecutive acknowledged writes. Only gaps that
// overlap the interval `in` count. A gap that overlaps an interval in `except` is ignored. The
// intervals in `less` only shorten a gap: their overlap with it is subtracted.
func (w *Clients) WriteGap(in Span, except, less []Span) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return longestGap(w.acks, in, except, less)
}

// ReadGap returns the longest gap between two successful reads of content. It considers only gaps
// that overlap the argument `in`, and skips those that overlap a span in `except`.
func (w *Clients) ReadGap(in Span, except []Span) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return longestGap(w.reads, in, except, nil)
}

func longestGap(at []time.Duration, in Span, except, less []Span) (gap time.Duration) {
	i, _ := slices.BinarySearch(at, in[0])
	for i = max(1, i); i < len(at) && at[i-1] < in[1]; i++ {
		if g := (Span{at[i-1], at[i]}); !g.overlaps(except) {
			long := g[1] - g[0]
			for _, l := range less {
				long -= max(0, min(g[1], l[1])-max(g[0], l[0]))
			}
			gap = max(gap, long)
		}
	}
	return gap
}

// LastUpload returns the CID of the newest acknowledged upload, or the zero CID if there is none.
func (w *Clients) LastUpload() storage.CID {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

func (w *Clients) recordWriteAck() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acks = append(w.acks, time.Since(w.start))
}

func (w *Clients) recordRead() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reads = append(w.reads, time.Since(w.start))
}

// Abandoned returns the operations that ended without an answer, by account.
func (w *Clients) Abandoned() map[string][]Attempt {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[string][]Attempt{}
	for _, a := range w.accounts {
		a.mu.Lock()
		all[a.id] = slices.Clone(a.abandoned)
		a.mu.Unlock()
	}
	return all
}

// Accounts returns the accounts' keys by account id.
func (w *Clients) Accounts() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[string]string{}
	for _, a := range w.accounts {
		all[a.id] = a.key
	}
	return all
}

// Deleted returns the contents that a client tried to delete at some time.
func (w *Clients) Deleted() map[storage.CID]bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.deleted)
}

func (w *Clients) setDeleted(cid storage.CID, deleted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deleted[cid] = deleted
}

// Buckets returns the S3 buckets that the clients have used. The clients must have stopped.
func (w *Clients) Buckets() []*Bucket {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.buckets)
}
