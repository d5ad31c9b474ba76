package bench

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Limits of the load generator.
const (
	concurrencyMax = 1024
	rateMax        = 1e6
	latencyMax     = 5 * time.Minute // longer latencies are recorded as this value
	latencyDigits  = 3
	failurePause   = 10 * time.Millisecond // avoids flooding a cluster that refuses everything
)

// send is a function that sends one prepared request and waits for the response.
type send func(ctx context.Context) error

// load generates requests of one kind. If rate is 0, it keeps a fixed number of requests in flight
// (closed loop). Otherwise it schedules requests at that rate (open loop). A request that finds
// all workers busy starts late, and the delay counts towards its latency. This avoids coordinated
// omission, where slow responses hide the queueing that they cause.
type load struct {
	concurrency int
	duration    time.Duration
	rate        float64 // requests a second; 0: closed loop
	opsMax      int64   // ends the load before its duration; 0: no limit
	// prepare builds a request and returns the function that sends it. Building does not count towards the latency.
	prepare func(*loadWorker) (send, error)
}

// loadWorker sends one request at a time.
type loadWorker struct {
	number int
	turn   int // which URL is next
	rng    *rand.Rand
	hist   *hdrhistogram.Histogram
	ops    int64
	failed int64
	err    error // the first error
}

// loadResult holds the request counts and latencies that one run of the load generator measured.
type loadResult struct {
	ops, failed int64
	elapsed     time.Duration
	hist        *hdrhistogram.Histogram // microseconds
	firstErr    error
}

func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, latencyMax.Microseconds(), latencyDigits)
}

// run generates the load and returns after the last answer.
func (l load) run(ctx context.Context) (loadResult, error) {
	schedule := &schedule{rate: l.rate, opsMax: l.opsMax, start: time.Now()}
	schedule.end = schedule.start.Add(l.duration)

	workers := make([]*loadWorker, l.concurrency)
	var wg sync.WaitGroup
	for i := range workers {
		w := &loadWorker{
			number: i,
			turn:   i,
			rng:    rand.New(rand.NewPCG(rand.Uint64(), uint64(i))),
			hist:   newHistogram(),
		}
		workers[i] = w
		wg.Go(func() { l.runWorker(ctx, w, schedule) })
	}
	wg.Wait()

	r := loadResult{elapsed: time.Since(schedule.start), hist: newHistogram()}
	for _, w := range workers {
		r.hist.Merge(w.hist)
		r.ops += w.ops
		r.failed += w.failed
		if r.firstErr == nil {
			r.firstErr = w.err
		}
	}
	return r, ctx.Err()
}

func (l load) runWorker(ctx context.Context, w *loadWorker, s *schedule) {
	for ctx.Err() == nil {
		once, err := l.prepare(w)
		if err != nil {
			w.failed++
			w.err = errors.Join(w.err, err)
			return
		}

		at, ok := s.waitForNext(ctx)
		if !ok {
			return
		}

		err = once(ctx)
		w.turn++
		if err == nil {
			w.ops++
			_ = w.hist.RecordValue(min(time.Since(at), latencyMax).Microseconds()) // in range
			continue
		}

		w.failed++
		if w.err == nil {
			w.err = err
		}
		sleep(ctx, failurePause)
	}
}

// schedule determines when the next request starts.
type schedule struct {
	rate       float64
	opsMax     int64
	start, end time.Time
	begun      atomic.Int64
}

// waitForNext waits until the next request is due and returns that time. It returns false when the load
// is over.
func (s *schedule) waitForNext(ctx context.Context) (time.Time, bool) {
	i := s.begun.Add(1) - 1
	if s.opsMax > 0 && i >= s.opsMax {
		return time.Time{}, false
	}

	if s.rate == 0 {
		now := time.Now()
		return now, now.Before(s.end)
	}

	at := s.start.Add(time.Duration(float64(i) / s.rate * float64(time.Second)))
	if !at.Before(s.end) {
		return at, false
	}
	return at, sleep(ctx, time.Until(at))
}

// sleep waits for d. It reports false if ctx ended before.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
