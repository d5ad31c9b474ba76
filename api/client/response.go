package client

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"time"

	"ringbin/storage/progress"
)

// After its last byte is written, an upload still has to leave the socket's buffer and reach the other nodes. The client
// cannot see that progress, but the node does, and responds with an error if there is none. That response can be lost, so a
// request that is safe to repeat first expects a usual rate, and a lower one each time that its response was overdue.
const (
	probeEvery      = 5 * time.Second
	uploadRateMin   = 10 << 10 // bytes per second; a node drops a slower client
	uploadRateUsual = 1000 << 10
	rateDivisor     = 10
)

// shortestReadLimit exceeds the time for which a node without a leader waits before it refuses a read.
const shortestReadLimit = 6 * time.Second

var errNoResponse = fmt.Errorf("timeout awaiting response headers: %w", context.DeadlineExceeded)

// errOverdue means that the node is alive, and has either lost its response or is slower than expected.
var errOverdue = fmt.Errorf("%w", errNoResponse)

// work is what a node has to do between the end of a request and its response.
type work struct {
	size      int64                      // bytes to store
	rate      int64                      // expected bytes per second
	isRunning func(context.Context) bool // asks the node
	onAlive   func()                     // is called whenever isRunning was true
}

func (w work) mayTake(d time.Duration, rate int64) bool { return d.Seconds() < float64(w.size/rate) }

func (w work) probe(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeEvery)
	defer cancel()
	return w.isRunning(ctx)
}

// expectedRate returns the bytes per second below which the response to r is overdue.
func (r Request) expectedRate() int64 {
	if r.Once {
		return uploadRateMin
	}
	rate := int64(uploadRateUsual)
	for range r.timesOverdue {
		rate /= rateDivisor
	}
	return max(rate, uploadRateMin)
}

// exchange sends a request and receives a successful response's body, so that a break in it fails the attempt. It leaves
// the body to the caller if no retry could follow, because the status and a part of the body are better than nothing.
func (c *Client) exchange(req *http.Request, r Request, limit *waitLimit) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	watch := func(body io.ReadCloser, idle time.Duration) io.ReadCloser {
		return progress.WatchReads(body, idle, cancel, errStalled)
	}
	w := work{size: req.ContentLength + r.copiedBytes, rate: r.expectedRate(), isRunning: c.isAlive, onAlive: limit.renew}
	if r.isRunning != nil {
		w.isRunning = r.isRunning
	}
	resp, err := c.roundTrip(req.WithContext(ctx), w)
	if err != nil {
		cancel(nil)
		return nil, err
	}

	switch {
	case resp.StatusCode >= http.StatusMultipleChoices: // ReadError notices a break
		resp.Body = watch(resp.Body, stallLimit(c.Timeout))
	case r.isDownload:
	case r.Once:
		resp.Body = watch(resp.Body, c.Timeout)
	default:
		resp.Body, err = readAhead(watch(resp.Body, stallLimit(c.Timeout)), limit)
	}
	if err != nil {
		return nil, fmt.Errorf("read the response: %w", err)
	}
	return resp, nil
}

// stallLimit returns how long a body may send nothing, so that time remains for another attempt.
func stallLimit(timeout time.Duration) time.Duration { return min(stallMax, timeout/2) }

// readAhead receives up to responseMax bytes of a body, and returns a replacement for the whole. It closes a body that fails.
func readAhead(body io.ReadCloser, limit *waitLimit) (io.ReadCloser, error) {
	start, err := io.ReadAll(io.TeeReader(io.LimitReader(body, responseMax), limit))
	if err == nil && len(start) == responseMax {
		return struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(start), body), body}, nil
	}
	_ = body.Close() // it was only read
	return io.NopCloser(bytes.NewReader(start)), err
}

// watchResponse returns a request that fails if its response is overdue. Call stop once the response has begun.
func (c *Client) watchResponse(req *http.Request, w work) (watched *http.Request, stop func()) {
	began := time.Now()
	ctx, fail := context.WithCancelCause(req.Context())
	waiting, responded := context.WithCancel(ctx)
	written := make(chan struct{})
	markWritten := sync.OnceFunc(func() { close(written) })
	var wg sync.WaitGroup
	wg.Go(func() {
		select {
		case <-written:
			if err := c.awaitResponse(waiting, c.responseLimit(req.Method), w, time.Since(began)); err != nil {
				fail(err)
			}
		case <-waiting.Done():
		}
	})
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { markWritten() }}
	return req.WithContext(httptrace.WithClientTrace(ctx, trace)), func() {
		responded()
		wg.Wait()
	}
}

// responseLimit returns how long a node may take to respond. A read leaves half of a short timeout to the other nodes.
func (c *Client) responseLimit(method string) time.Duration {
	if method != http.MethodGet || c.Nodes() == 1 {
		return responseWithin
	}
	return min(responseWithin, max(c.Timeout/2, shortestReadLimit))
}

// awaitResponse returns nil when ctx is done, or an error after the time `within`. While the node may still be busy with
// the request, each sign of that restarts the time, until the response is overdue.
func (c *Client) awaitResponse(ctx context.Context, within time.Duration, w work, sending time.Duration) error {
	written, alive := time.Now(), time.Now()
	for time.Since(alive) < within {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(min(probeEvery, within-time.Since(alive))):
		}

		waited := time.Since(written)
		if !w.mayTake(waited, uploadRateMin) || !w.probe(ctx) {
			continue
		}
		alive = time.Now()
		w.onAlive()

		// A body that was slow to send is also slow to leave the buffers.
		if !w.mayTake(waited-within-sending, w.rate) {
			return errOverdue
		}
	}
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the request has ended, and reports its own result
	}
	return errNoResponse
}

func (c *Client) isAlive(ctx context.Context) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL()+"/livez", http.NoBody)
	if err != nil {
		return false
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close() // only the status matters
	return resp.StatusCode == http.StatusOK
}
