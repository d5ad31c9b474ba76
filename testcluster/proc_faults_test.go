package testcluster_test

import (
	"fmt"
	"net/http"
	"net/http/httptrace"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// long reports whether a test may take minutes.
func long() bool { return os.Getenv("RINGBIN_CHAOS") != "" }

// TestProcessFaults runs real node processes while their machines have faults.
func TestProcessFaults(t *testing.T) {
	testenv.Long(t)
	bin := processes.Build(t)
	for _, s := range []struct {
		name string
		long bool // only with RINGBIN_CHAOS
		run  func(t *testing.T, bin string)
	}{
		{"the leader is frozen", false, leaderIsFrozen},
		{"nodes are restarted one after the other", false, rollingRestart},
		{"file descriptors run out", false, descriptorsRunOut},
		{"disk fills up", true, diskFillsUp},
		{"disk is full", true, diskIsFull},
		{"disk is replaced", true, diskIsReplaced},
		{"files rot", false, filesRot},
		{"network namespaces", false, netns},
		{"the manual's lines on machines with names", false, manualOnMachines},
	} {
		t.Run(s.name, func(t *testing.T) {
			if s.long && !long() {
				t.Skip("takes long: RINGBIN_CHAOS=1 runs it")
			}
			s.run(t, bin)
		})
	}
}

// leaderIsFrozen freezes the leader while another node takes over. After it resumes, the old leader
// must not answer with outdated data (invariant I4).
func leaderIsFrozen(t *testing.T, bin string) {
	t.Helper()
	naps := []time.Duration{3 * time.Second}
	if long() {
		naps = append(naps, 30*time.Second)
	}
	p := processes.Start(t, bin, 3, processes.Options{})
	key := p.Account(10_000_000)
	for _, nap := range naps {
		w := p.StartWriters(workload.WritersOptions{N: 8, Size: 1 << 10, Key: key, Patience: time.Second})
		waitWrites(t, w, 20)
		leader := p.WaitLeader()
		revoked, id := newKey(t, p, leader, key)
		p.Freeze(leader)
		asleep := time.Now()
		next := p.WaitLeader()
		if next == leader {
			t.Fatalf("node %d leads and is frozen", leader)
		}
		t.Logf("frozen for %s: node %d leads after %s", nap, next, time.Since(asleep).Round(time.Millisecond))
		waitWrites(t, w, 50)
		time.Sleep(nap - time.Since(asleep)) // the rest of the time for which the leader is frozen
		// No writes happen from here on, so the balance is constant.
		stopWriters(t, w)
		call(t, p.Client(next, key), http.MethodDelete, "/api/auth/apikeys/"+id, "", nil)
		want, err := p.Client(next, key).Balance()
		if err != nil {
			t.Fatal(err)
		}
		// The leader answers the requests that arrived meanwhile as soon as it
		// resumes.
		asked := askStrongly(p, leader, key, revoked, want)
		p.Thaw(leader)
		if err := asked(); err != nil {
			t.Errorf("node %d, frozen for %s: %v", leader, nap, err)
		}
	}
	p.Check()
	stopProcesses(p)
}

// sentSignal is a transport that calls sent for each request that it has sent
// completely.
type sentSignal struct {
	http.RoundTripper
	sent func()
}

// RoundTrip implements http.RoundTripper.
func (s sentSignal) RoundTrip(req *http.Request) (*http.Response, error) {
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { s.sent() }}
	return s.RoundTripper.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
}

// askStrongly queries a balance and a revoked key through one node, with many
// requests at once, until both answers are right. The node may refuse, but it
// must not return outdated data. askStrongly returns once the first requests are
// sent, also to a frozen node.
func askStrongly(p *processes.Cluster, node int, key, revoked string, want int64) (answers func() error) {
	const askers = 16
	var g errgroup.Group
	var sent sync.WaitGroup
	sent.Add(askers)
	for range askers {
		once := sync.OnceFunc(sent.Done)
		g.Go(func() error {
			defer once() // in case that no request could be sent
			for until := time.Now().Add(testenv.Scale(uploadMax)); time.Now().Before(until); {
				c := p.Client(node, revoked)
				c.Transport = sentSignal{c.Transport, once}
				a, err := c.Do(http.MethodGet, "/api/auth/apikeys", nil, nil)
				if err == nil && a.Status == http.StatusOK {
					return fmt.Errorf("I4: a key revoked before the request is good: %s", a.Body)
				}
				got, balanceErr := p.Client(node, key).Balance()
				if balanceErr == nil && got != want {
					return fmt.Errorf("I4: balance %d, and %d before the request", got, want)
				}
				if err == nil && a.Status == http.StatusUnauthorized && balanceErr == nil {
					return nil
				}
			}
			return fmt.Errorf("no answer in %s", uploadMax)
		})
	}
	sent.Wait()
	return g.Wait
}

func newKey(t *testing.T, p *processes.Cluster, node int, key string) (secret, id string) {
	t.Helper()
	var k struct{ ID, Key string }
	call(t, p.Client(node, key), http.MethodPost, "/api/auth/apikeys", `{"name":"short-lived"}`, &k)
	return k.Key, k.ID
}

// rollingRestart restarts all nodes one at a time. Clients that know several
// nodes must not have any write refused.
func rollingRestart(t *testing.T, bin string) {
	t.Helper()
	p := processes.Start(t, bin, 3, processes.Options{})
	w := p.StartWriters(workload.WritersOptions{N: 8, Size: 1 << 10, Key: p.Account(100_000_000)})
	waitWrites(t, w, 50)
	before := p.Acked()
	var mu sync.Mutex
	var gaps []time.Duration
	rounds := 1
	if long() {
		rounds = 5
	}
	for range rounds {
		for i := range p.Len() {
			readers := []*steadyReader{readSteadily(t, p, (i+1)%3, before), readSteadily(t, p, (i+2)%3, before)}
			from := time.Now()
			p.Stop(i)
			p.Start(i)
			p.WaitReady()
			waitWrites(t, w, 30)
			for _, r := range readers {
				r.stop()
			}
			all, _ := w.Gaps(from, time.Now())
			mu.Lock()
			gaps = append(gaps, all)
			mu.Unlock()
		}
	}
	stopWriters(t, w)
	if n, texts := w.Refused(); n > 0 {
		t.Errorf("%d writes were refused: %v", n, texts)
	}
	t.Logf("%d restarts: %d writes, 0 refused, %d connections lost, longest write gap %s", rounds*p.Len(), w.Count(), w.Lost(), slices.Max(gaps).Round(time.Millisecond))
	p.Check()
	stopProcesses(p)
}
