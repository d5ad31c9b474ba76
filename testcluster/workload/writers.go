package workload

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
)

// Site is the cluster that writers upload to. Its nodes run in this process or as separate processes.
type Site interface {
	// Len returns the number of nodes, running or not.
	Len() int
	// Client returns a client of one node.
	Client(i int, key string) *client.Client
}

// Writers are clients that upload contents as fast as they get answers. Each writer keeps its connections
// open and has a preferred node. If a request gets no answer, the writer repeats it on the next node, under
// the same Idempotency-Key. Every answer other than 200 counts as a refusal; a missing answer does not.
type Writers struct {
	s     Site
	o     WritersOptions
	stop  chan struct{}
	ended sync.Once
	group errgroup.Group

	mu      sync.Mutex // protects the fields below
	acks    [][]time.Time
	refused map[string]int
	lost    int // requests without an answer
	longest time.Duration
}

// WritersOptions configure [Writers].
type WritersOptions struct {
	N        int // number of writers; if it and Size are 0, one writer uploads 1 KiB at a time
	Size     int // size of each content in bytes
	Large    int // if not 0, every seventh content has this size instead of Size
	Key      string
	Patience time.Duration // timeout of one request; 0: 30 seconds
	Pause    time.Duration // how long each writer sleeps after an upload
	Nodes    []int         // the nodes to upload through; nil: all
}

// StartWriters starts writers, which run until [Writers.End].
func StartWriters(s Site, o WritersOptions) *Writers {
	if o.N == 0 && o.Size == 0 {
		o.N = 1
		o.Size = 1 << 10
	}
	if o.Patience == 0 {
		o.Patience = testenv.Scale(client.RequestTimeout)
	}
	w := &Writers{s: s, o: o, stop: make(chan struct{}), acks: make([][]time.Time, o.N), refused: map[string]int{}}
	for i := range o.N {
		w.group.Go(func() error { return w.run(i) })
	}
	return w
}

func (w *Writers) run(i int) error {
	nodes := w.o.Nodes
	if len(nodes) == 0 {
		for j := range w.s.Len() {
			nodes = append(nodes, j)
		}
	}
	clients := make([]*client.Client, len(nodes))
	for j, node := range nodes {
		clients[j] = w.s.Client(node, w.o.Key)
		clients[j].Patience = w.o.Patience
		if transport, ok := clients[j].Transport.(*http.Transport); ok { // a simulation uses another type
			transport.DisableKeepAlives = false
			defer transport.CloseIdleConnections()
		}
	}
	at := i % len(clients)
	for n := 0; ; n++ {
		select {
		case <-w.stop:
			return nil
		default:
		}
		size := w.o.Size
		if w.o.Large > 0 && n%7 == 0 {
			size = w.o.Large
		}
		content := make([]byte, size)
		copy(content, rand.Text()+rand.Text())
		var err error
		if at, err = w.upload(clients, i, at, content); err != nil {
			return err
		}
		time.Sleep(w.o.Pause)
	}
}

// upload retries until the upload is acknowledged, so that every outcome is known. It returns the
// node for the next upload. Every 50 uploads, the writer returns to its preferred node.
func (w *Writers) upload(clients []*client.Client, i, at int, content []byte) (next int, err error) {
	idem := rand.Text()
	began := time.Now()
	until := began.Add(testenv.Scale(client.RequestTimeout * 2))
	for try := 0; ; try++ {
		_, a, err := clients[at].PutAs(idem, content, 30)
		w.mu.Lock()
		switch {
		case err == nil:
			w.acks[i] = append(w.acks[i], time.Now())
		case a.Status == 0:
			w.lost++
		default:
			w.refused[strconv.Itoa(a.Status)+" "+a.Header.Get("X-Outcome")+" "+string(a.Body)]++
		}
		w.longest = max(w.longest, time.Since(began))
		done := len(w.acks[i])
		w.mu.Unlock()
		if err == nil {
			const lookBackEvery = 50 // uploads between two tries of the preferred node
			if preferred := i % len(clients); at != preferred && done%lookBackEvery == 0 {
				at = preferred
			}
			return at, nil
		}
		if time.Now().After(until) {
			return at, fmt.Errorf("an upload of writer %d had no answer through any node: last %w", i, err)
		}
		at = (at + 1) % len(clients)
		if (try+1)%len(clients) == 0 {
			time.Sleep(client.RetryEvery) // no node answered
		}
	}
}

// End stops the writers after their current uploads are acknowledged. It returns
// the first error.
func (w *Writers) End() error {
	w.ended.Do(func() { close(w.stop) })
	return w.group.Wait()
}

// Count returns the number of acknowledged uploads so far.
func (w *Writers) Count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for _, a := range w.acks {
		n += len(a)
	}
	return n
}

// Refused returns the number of answers other than 200, and their distinct texts
// with counts.
func (w *Writers) Refused() (count int, texts []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for text, n := range w.refused {
		count += n
		texts = append(texts, fmt.Sprintf("%d x %s", n, text))
	}
	return count, texts
}

// Lost returns the number of requests whose connection failed before an answer.
func (w *Writers) Lost() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

// LongestUpload returns the longest time that one upload has taken, including its retries.
func (w *Writers) LongestUpload() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.longest
}

// Gaps returns the longest period in the interval [from, to] without an acknowledged upload. The
// result `all` considers all writers together, and `each` has one value per writer.
func (w *Writers) Gaps(from, to time.Time) (all time.Duration, each []time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var merged []time.Time
	for _, acks := range w.acks {
		each = append(each, longestGapBetween(acks, from, to))
		merged = append(merged, acks...)
	}
	slices.SortFunc(merged, time.Time.Compare)
	return longestGapBetween(merged, from, to), each
}

// longestGapBetween returns the longest part of the interval [from, to] that contains none of the given times, which
// must be sorted.
func longestGapBetween(times []time.Time, from, to time.Time) time.Duration {
	last, longest := from, time.Duration(0)
	for _, t := range times {
		if t.After(from) && t.Before(to) {
			longest = max(longest, t.Sub(last))
			last = t
		}
	}
	return max(longest, to.Sub(last))
}

// Rate returns the number of acknowledgements per second in [from, to].
func (w *Writers) Rate(from, to time.Time) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for _, acks := range w.acks {
		for _, t := range acks {
			if t.After(from) && t.Before(to) {
				n++
			}
		}
	}
	return float64(n) / to.Sub(from).Seconds()
}
