//go:build !quick

package release_test

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// Timeouts and sizes of the load.
const (
	openingCents = 1_000_000
	writeWithin  = 30 * time.Second      // timeout of a write over all its tries
	pauseMax     = 20 * time.Millisecond // longest pause between two turns of a client
	passPause    = 20 * time.Millisecond // pause after all nodes failed to take a write
	contentMax   = 100 << 10
	largeEvery   = 20 // one upload in so many is large enough for a drive
	checksAtOnce = 8
)

// load runs clients while nodes are replaced. As real clients do, they try the
// next node when one is unreachable or answers that it can't serve now. A read
// tries each node once. A write is repeated until a node answers it.
type load struct {
	p     *processes.Cluster
	stop  chan struct{}
	group errgroup.Group
	turns []func() error // of each client

	objects s3Key // of the account with a bucket

	mu      sync.Mutex // protects the fields below
	rng     *rand.Rand
	kept    []kept
	spent   map[string]int64   // charges in cents, by API key
	bins    map[string]request // the last write to each bin, by its path
	reads   int
	writes  int
	retried int           // requests that the first node did not answer
	failed  []string      // reads without a correct answer from any node
	refused []span        // times from a write's first refusal to its answer
	slowest time.Duration // longest write, from its first try to its answer
}

// kept is a piece of acknowledged content, with the path that reads it.
type kept struct {
	path string
	cid  storage.CID
	s3   s3Key // of an object in a bucket; zero: anybody can read the path

	header map[string]string // the client's key, for SSE-C
}

// read returns the request that reads the content.
func (k kept) read() request {
	return request{method: http.MethodGet, path: k.path, key: k.s3.Key, s3: k.s3.ID, header: k.header}
}

type span struct{ from, to time.Time }

// newLoad returns a load without running clients.
func newLoad(t *testing.T, p *processes.Cluster) *load {
	t.Helper()
	return &load{p: p, stop: make(chan struct{}), rng: testenv.Rand(t), spent: map[string]int64{}, bins: map[string]request{}}
}

// draw returns a random number below n.
func (l *load) draw(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rng.IntN(n)
}

// startLoad starts clients for every API that stores data.
func startLoad(t *testing.T, p *processes.Cluster) *load {
	t.Helper()
	l := newLoad(t, p)
	pasteKey, master := p.PasteKey(), p.MasterKey()
	for range 2 {
		key := p.Account(openingCents)
		l.spent[key] = 0
		l.repeat(func() error { return l.upload(key) })
	}
	l.repeat(func() error { return l.paste(pasteKey) })
	l.repeat(l.binWriter(master))
	l.startObjects()
	for range 2 {
		l.repeat(l.readOne)
	}
	return l
}

// repeat calls turn until the load ends.
func (l *load) repeat(turn func() error) {
	l.turns = append(l.turns, turn)
	l.startClient(turn)
}

// resume starts the clients of a finished load again.
func (l *load) resume() {
	l.stop = make(chan struct{})
	for _, turn := range l.turns {
		l.startClient(turn)
	}
}

func (l *load) startClient(turn func() error) {
	l.group.Go(func() error {
		for {
			select {
			case <-l.stop:
				return nil
			case <-time.After(time.Duration(l.draw(int(pauseMax)))):
			}
			if err := turn(); err != nil {
				return err
			}
		}
	})
}

// more returns once the clients have made mixedLoad further reads and as many writes.
func (l *load) more() {
	made := func() (reads, writes int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.reads, l.writes
	}
	reads, writes := made()
	l.p.WaitFor("load", func() bool {
		r, w := made()
		return r >= reads+mixedLoad && w >= writes+mixedLoad
	})
}

// finish stops the clients after their current writes are answered.
func (l *load) finish() error {
	close(l.stop)
	return l.group.Wait()
}

// request is one request, without the node that it goes to.
type request struct {
	method, path, key string
	header            map[string]string
	body              string
	s3                string // id of the key, if that is one of S3, which signs the request
}

// errAway means that a node is unreachable or answers that it can't serve now.
var errAway = errors.New("no answer")

// once sends a request to one node.
func (l *load) once(node int, q request) (testcluster.Answer, error) {
	c := l.p.Client(node, q.key)
	c.KeyID = q.s3
	c.Patience = testenv.Scale(patience)
	a, err := c.Do(q.method, q.path, q.header, strings.NewReader(q.body))
	if err != nil {
		return a, fmt.Errorf("%w: node %d: %w", errAway, node, err)
	}
	if a.Status >= http.StatusInternalServerError || a.Status == http.StatusTooManyRequests || a.Status == http.StatusConflict {
		return a, fmt.Errorf("%w: node %d: %d %s", errAway, node, a.Status, a.Body)
	}
	return a, nil
}

// read tries each node once. The read has failed if no node answers it, or if a
// node answers it wrongly.
func (l *load) read(q request, right func(testcluster.Answer) bool) {
	var errs []error
	first := l.draw(l.p.Len())
	for i := range l.p.Len() {
		a, err := l.once((first+i)%l.p.Len(), q)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if a.Status != http.StatusOK || !right(a) {
			errs = append(errs, fmt.Errorf("node %d answers %d %.200s", (first+i)%l.p.Len(), a.Status, a.Body))
			break
		}
		l.count(&l.reads, len(errs))
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads++
	l.failed = append(l.failed, fmt.Sprintf("%s %s: %v", q.method, q.path, errors.Join(errs...)))
}

func (l *load) count(of *int, tries int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*of++
	if tries > 0 {
		l.retried++
	}
}

// write repeats a request until a node answers it. The time since its first
// refusal counts as refused. An unreachable node is no refusal, but a full round
// without an answer is.
func (l *load) write(q request) (testcluster.Answer, error) {
	node, began := l.draw(l.p.Len()), time.Now()
	var since time.Time
	for try := 1; ; try++ {
		a, err := l.once(node, q)
		if err == nil {
			l.count(&l.writes, try-1)
			l.mu.Lock()
			defer l.mu.Unlock()
			l.slowest = max(l.slowest, time.Since(began))
			if !since.IsZero() {
				l.refused = append(l.refused, span{since, time.Now()})
			}
			return a, nil
		}
		if since.IsZero() && (a.Status != 0 || try == l.p.Len()) {
			since = time.Now()
		}
		if time.Since(began) > testenv.Scale(writeWithin) {
			return a, fmt.Errorf("no node took %s %s within %s: last %w", q.method, q.path, testenv.Scale(writeWithin), err)
		}
		node = (node + 1) % l.p.Len()
		if try%l.p.Len() == 0 {
			time.Sleep(passPause)
		}
	}
}

// refusedFor returns the total time in which at least one refused write was
// waiting.
func (l *load) refusedFor() (all time.Duration) {
	spans := slices.Clone(l.refused)
	slices.SortFunc(spans, func(a, b span) int { return a.from.Compare(b.from) })
	var until time.Time
	for _, s := range spans {
		if s.from.After(until) {
			until = s.from
		}
		if s.to.After(until) {
			all += s.to.Sub(until)
			until = s.to
		}
	}
	return all
}

// checkUninterrupted checks that a finished load has seen no downtime.
func (l *load) checkUninterrupted(t *testing.T) {
	t.Helper()
	if refused, allowed := l.refusedFor(), testenv.Scale(refusedMax); refused >= allowed {
		t.Errorf("writes were refused for %s in all, %s is allowed", refused, allowed)
	}
}

func (l *load) keep(k kept) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = append(l.kept, k)
}

// upload uploads new content and checks the balance. Each client has a key of its
// own, so it knows the exact balance.
func (l *load) upload(key string) error {
	size := l.draw(contentMax)
	if l.draw(largeEvery) == 0 {
		size += driveBlobBytes
	}
	content := fmt.Sprintf("%s %s", cryptorand.Text(), strings.Repeat("x", size))
	cid := storage.SumCID([]byte(content))
	a, err := l.write(request{method: http.MethodPost, path: "/api/content", key: key, header: map[string]string{
		"X-Content-Hash": cid.String(), "X-Retention-Days": "30", "Idempotency-Key": cryptorand.Text(),
	}, body: content})
	var u testcluster.Upload
	if err != nil {
		return err
	}
	if err := a.JSON(&u); err != nil || a.Status != http.StatusOK {
		return fmt.Errorf("upload: %d %s", a.Status, a.Body)
	}
	l.mu.Lock()
	l.spent[key] += u.CostCents
	left := openingCents - l.spent[key]
	l.mu.Unlock()
	l.keep(kept{path: "/api/content/" + cid.String(), cid: cid})
	l.read(request{method: http.MethodGet, path: "/api/balance", key: key}, func(a testcluster.Answer) bool { return cents(a) == left })
	return nil
}

func cents(a testcluster.Answer) int64 {
	var b struct {
		Cents int64 `json:"balance_cents"`
	}
	if a.JSON(&b) != nil {
		return -1
	}
	return b.Cents
}

func (l *load) paste(key string) error {
	text := "paste " + cryptorand.Text()
	a, err := l.write(request{method: http.MethodPost, path: "/p", key: key, header: map[string]string{"Content-Type": "text/plain"}, body: text})
	if err != nil {
		return err
	}
	var p struct{ ID string }
	if err := a.JSON(&p); err != nil || a.Status != http.StatusOK {
		return fmt.Errorf("paste: %d %s", a.Status, a.Body)
	}
	l.keep(kept{path: "/raw/" + p.ID, cid: storage.SumCID([]byte(text))})
	return nil
}

// binRecord is the format of the record that [load.binWriter] writes.
const binRecord = `{"n":%d}`

// binWriter returns a client that increments a number in a bin and reads each
// value back.
func (l *load) binWriter(master string) func() error {
	path, n := "", 0
	header := map[string]string{"X-Master-Key": master, "Content-Type": "application/json"}
	return func() error {
		q := request{method: http.MethodPut, path: path, header: header, body: fmt.Sprintf(binRecord, n+1)}
		if path == "" {
			q.method, q.path = http.MethodPost, "/v3/b"
		}
		a, err := l.write(q)
		if err != nil {
			return err
		}
		var b struct{ Metadata struct{ ID string } }
		if err := a.JSON(&b); err != nil || a.Status != http.StatusOK {
			return fmt.Errorf("bin: %d %s", a.Status, a.Body)
		}
		if path == "" {
			path = "/v3/b/" + b.Metadata.ID
		}
		n++
		l.mu.Lock()
		l.bins[path] = q
		l.mu.Unlock()
		l.read(latest(path, q), q.stored)
		return nil
	}
}

// latest returns the request that reads the result of a write to a bin.
func latest(path string, write request) request {
	return request{method: http.MethodGet, path: path + "/latest?meta=false", header: write.header}
}

func (q request) stored(a testcluster.Answer) bool { return string(a.Body) == q.body }

// readOne reads a random piece of acknowledged content.
func (l *load) readOne() error {
	l.mu.Lock()
	if len(l.kept) == 0 {
		l.mu.Unlock()
		return nil
	}
	k := l.kept[l.rng.IntN(len(l.kept))]
	l.mu.Unlock()
	l.read(k.read(), k.right)
	return nil
}

func (k kept) right(a testcluster.Answer) bool { return storage.SumCID(a.Body) == k.cid }

// audit reads everything through each node after the load has ended. It returns
// the number of failed reads of content, and the number of wrong balances.
func (l *load) audit() (lost, wrong int) {
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	check := func(node int, fault *int, q request, right func(testcluster.Answer) bool) {
		g.Go(func() error {
			if a, err := l.once(node, q); err != nil || a.Status != http.StatusOK || !right(a) {
				l.mu.Lock()
				defer l.mu.Unlock()
				*fault++
				l.failed = append(l.failed, fmt.Sprintf("audit, node %d: %s: %v %d %.200s", node, q.path, err, a.Status, a.Body))
			}
			return nil
		})
	}
	for node := range l.p.Len() {
		for _, k := range l.kept {
			check(node, &lost, k.read(), k.right)
		}
		for path, q := range l.bins {
			check(node, &lost, latest(path, q), q.stored)
		}
		for key, spent := range l.spent {
			check(node, &wrong, request{method: http.MethodGet, path: "/api/balance", key: key}, func(a testcluster.Answer) bool { return cents(a) == openingCents-spent })
		}
	}
	_ = g.Wait() // the checks count their failures and return no error
	return lost, wrong
}

// waitOnDrive waits until every large upload of a finished load has a file on a drive.
func (l *load) waitOnDrive(t *testing.T, path string) {
	t.Helper()
	l.p.WaitFor("all large blobs on a drive", func() bool {
		files := blobFiles(t, path)
		return !slices.ContainsFunc(l.kept, func(k kept) bool {
			return k.s3 == (s3Key{}) && k.cid.Size() >= driveBlobBytes && !slices.Contains(files, k.cid.String())
		})
	})
}
