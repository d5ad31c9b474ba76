//go:build !quick

package testcluster_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage/clock"
	"ringbin/testcluster"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// Numbers for the limit per minute, by the rules R1 to R6 of PasteWizard.
const (
	rateWindow    = time.Minute
	rateLimit     = 60
	ratePerSecond = 50
	rateSlow      = 8                // requests per second in virtual time, while nodes are restarted
	rateSettle    = 15 * time.Second // distance of the first window from the start of the test
	rateAwayFor   = 30 * time.Second

	// rateLagMax is how long after the test's window the cluster's window may begin once nodes have failed. The cluster
	// counts in running time, which falls behind with each failover.
	rateLagMax = clock.SkewMax
)

// rateHits sends requests with one token through all nodes in turn.
type rateHits struct {
	nodes  int
	client func(i int, key string) *testcluster.Client
	token  string
	began  time.Time // start of the first window
	group  errgroup.Group

	mu    sync.Mutex // protects the fields below
	sure  []int      // accepted requests by window, if they were sent and answered in the same one
	maybe []int      // requests that may count in a window: no answer, or answered in the next window, which then counts them too
	sent  []int      // all requests by window
	wrong []error
}

func newRateHits(nodes, windows int, client func(i int, key string) *testcluster.Client, token string) *rateHits {
	return &rateHits{
		nodes: nodes, client: client, token: token, began: time.Now().Add(rateSettle).Truncate(rateWindow),
		sure: make([]int, windows), maybe: make([]int, windows), sent: make([]int, windows),
	}
}

func (h *rateHits) window(at time.Time) int { return int(at.Sub(h.began) / rateWindow) }

// until sends a constant number of requests per second, whatever their outcome.
func (h *rateHits) until(end time.Time, perSecond int) {
	tick := time.NewTicker(time.Second / time.Duration(perSecond))
	defer tick.Stop()
	for k := 0; ; k++ {
		now := <-tick.C
		if !now.Before(end) {
			return
		}
		h.group.Go(func() error {
			h.hit(k % h.nodes)
			return nil
		})
	}
}

// hit requests a page that does not exist. It counts like any request with a
// valid token.
func (h *rateHits) hit(i int) {
	c := h.client(i, h.token)
	c.Patience = rateWindow / 4
	sent := time.Now()
	a, err := c.Do(http.MethodGet, "/api/v1/nothing.php", nil, nil)
	done := time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	from, to := h.window(sent), min(h.window(done), len(h.sure)-1)
	if from >= len(h.sure) {
		return // sent after the last window
	}
	h.sent[from]++
	dial, dialing := errors.AsType[*net.OpError](err)
	switch {
	case dialing && dial.Op == "dial": // the request was not sent
	case err != nil:
		h.maybe[from]++ // the request may have been counted
	case a.Status == http.StatusTooManyRequests:
		h.refused(i, a)
	case a.Status != http.StatusNotFound:
		h.wrong = append(h.wrong, fmt.Errorf("node %d answers %d %s", i, a.Status, a.Body))
	case from == to:
		h.sure[from]++
	default:
		h.maybe[from]++
		h.maybe[to]++
	}
}

// refused checks the answer to a request over the limit.
func (h *rateHits) refused(i int, a testcluster.Answer) {
	const body = `{"ok":false,"error":"Rate limit exceeded","limit_per_minute":60}`
	after, err := strconv.Atoi(a.Header.Get("Retry-After"))
	if strings.TrimSpace(string(a.Body)) != body || err != nil || after < 1 || after > int(rateWindow/time.Second) {
		h.wrong = append(h.wrong, fmt.Errorf("node %d refuses with Retry-After %q and %s", i, a.Header.Get("Retry-After"), a.Body))
	}
}

// rateWindows describes a run: the requests, and the ways to kill and restart a
// node.
type rateWindows struct {
	hits    *rateHits
	kill    func(i int)
	restart func(i int)
	slow    int // requests per second while a node is restarted
}

// run lets two windows pass without faults. Then it restarts one node per window,
// and ends with another window without faults. After the first fault, it sends nothing in the first
// rateLagMax of a window, because the cluster could count such a request in the previous one.
func (w rateWindows) run(t *testing.T) {
	t.Helper()
	h, share := w.hits, (rateLimit+4*w.hits.nodes-1)/(4*w.hits.nodes)
	type kind struct {
		name             string
		minimum, maximum int
	}
	peace := kind{"nothing happens", rateLimit, rateLimit}
	time.Sleep(time.Until(h.began))
	kinds := []kind{{"the cluster began a moment before", 0, rateLimit + h.nodes*share}, peace, peace}
	at := func(window int) time.Time { return h.began.Add(time.Duration(window) * rateWindow) }
	h.until(at(1), w.slow)
	h.until(at(len(kinds)), ratePerSecond)
	for i := range h.nodes {
		start := at(len(kinds))
		kinds = append(kinds, kind{fmt.Sprintf("node %d is killed, and restarted", i), (h.nodes - 1) * share, rateLimit + (h.nodes+1)*share})
		w.kill(i)
		h.until(start.Add(rateAwayFor), w.slow)
		w.restart(i)
		h.until(at(len(kinds)), w.slow)
		time.Sleep(rateLagMax)
	}
	kinds = append(kinds, peace)
	h.until(at(len(kinds)), w.slow)
	_ = h.group.Wait() // the requests return no errors
	var table strings.Builder
	out := tabwriter.NewWriter(&table, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, _ = fmt.Fprintf(out, "window\tsent\taccepted\tperhaps\tat least\tat most\t  of a limit of %d through %d nodes\n", rateLimit, h.nodes) // writing to memory never fails
	for i, k := range kinds {
		_, _ = fmt.Fprintf(out, "%d\t%d\t%d\t%d\t%d\t%d\t  %s\n", i, h.sent[i], h.sure[i], h.maybe[i], k.minimum, k.maximum, k.name)
		if h.sure[i] > k.maximum || h.sure[i]+h.maybe[i] < k.minimum {
			t.Errorf("R6: window %d, %s: %d accepted and perhaps %d more, which is not %d to %d", i, k.name, h.sure[i], h.maybe[i], k.minimum, k.maximum)
		}
	}
	_ = out.Flush() // writing to memory never fails
	t.Logf("accepted by window:\n%s", table.String())
	for _, err := range h.wrong[:min(len(h.wrong), 3)] {
		t.Error(err)
	}
}

// rateKinds returns the number of windows of a run with the given number of
// nodes.
func rateKinds(nodes int) int { return nodes + 4 }

// TestSimRateWindows sends 50 requests per second through three nodes with a
// token that is limited to 60 per minute. Without faults, exactly 60 per window
// are accepted. While nodes are killed and restarted, the number must stay within
// the bounds of R6.
func TestSimRateWindows(t *testing.T) {
	testenv.Long(t)
	started := time.Now()
	r := testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		rateWindows{
			hits: newRateHits(c.Len(), rateKinds(c.Len()), c.Client, c.Token(rateLimit, "read")), slow: rateSlow,
			kill: c.Kill, restart: func(i int) { c.Restart(i); c.WaitReady() },
		}.run(t)
	})
	t.Logf("%v in %v, %d requests", r.Virtual.Round(time.Second), time.Since(started).Round(time.Millisecond), r.Requests)
}

// TestProcessRateWindows is [TestSimRateWindows] in real time with processes.
func TestProcessRateWindows(t *testing.T) {
	if !long() {
		t.Skip("takes minutes on an idle machine: RINGBIN_CHAOS=1 runs it")
	}
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	rateWindows{
		hits: newRateHits(p.Len(), rateKinds(p.Len()), p.Client, p.Token(rateLimit, "read")), slow: ratePerSecond,
		kill: p.Kill, restart: func(i int) { p.Start(i); p.WaitReady() },
	}.run(t)
	stopProcesses(p)
}
