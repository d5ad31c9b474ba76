package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/timing"
)

// Limits for slow clients. A transfer has no overall timeout, but it must make progress. Its deadline starts at
// rateGrace and moves by one second for every rateMin bytes, but is never more than rateGrace ahead. Each write
// of a response gets one extra second for every rateMin bytes in it, and for those that may still be queued
// before it.
const (
	rateMin   = 10 << 10 // bytes a second
	rateGrace = 30 * time.Second
	drainMax  = 5 * time.Second // for the short rest of a body that net/http reads before a response

	// queuedMax is how many bytes a client may have to receive before a blocked write continues. Linux wakes the
	// writer only when a third of the send buffer is free, and that buffer grows to 4 MiB by default.
	queuedMax = 2 << 20
)

// pace computes the deadline by which a transfer must make further progress.
type pace struct {
	start time.Time // of the first transfer
	bytes int64
}

func (p *pace) deadline(now time.Time) time.Time {
	if p.start.IsZero() {
		p.start = now
	}
	// The bytes transferred so far buy extra time, up to the time elapsed. Count it in whole seconds, because
	// nanoseconds could overflow.
	bought := min(p.bytes/rateMin, int64(now.Sub(p.start)/time.Second))
	return p.start.Add(time.Duration(bought)*time.Second + rateGrace)
}

// sendBufferDelay returns how long a client at the minimum rate needs for the bytes that may still be in the send
// buffer. Only bytes that were written ahead of that rate count, so the allowance does not let a client stay below it.
func (p *pace) sendBufferDelay(now time.Time) time.Duration {
	ahead := p.bytes/rateMin - int64(now.Sub(p.start)/time.Second)
	return time.Duration(min(max(ahead, 0), queuedMax/rateMin)) * time.Second
}

// Body is a request body that has to arrive at a minimum rate.
type Body struct {
	body    io.ReadCloser
	ctl     *http.ResponseController
	waits   *timing.Waits
	pace    pace
	read    atomic.Int64 // bytes
	done    atomic.Bool  // read to its end, or broken
	start   time.Time
	proto   int   // 1 or 2
	length  int64 // declared; -1: unknown
	closes  bool  // the client wants the connection closed after the response
	expects bool  // the client may wait for 100-continue
}

// Response is a response that the client has to receive at a minimum rate. It
// records what was sent.
type Response struct {
	http.ResponseWriter
	ctl    *http.ResponseController
	record *Record
	waits  *timing.Waits
	hungUp func() bool // reports whether the client has closed the request
	body   *Body       // the request's; nil for none
	pace   pace
	status int
	began  time.Time // when the status was written
	early  bool      // the response began while the client was still sending
}

// EnforceMinRate wraps the request's body and the response, to enforce a minimum transfer rate on both. It replaces
// r.Body, so r must be a copy of net/http's request. The original must keep its body, because net/http checks
// that body's type to see whether the client still waits for 100-continue.
func EnforceMinRate(w http.ResponseWriter, r *http.Request) *Response {
	t := &Response{ResponseWriter: w, ctl: http.NewResponseController(w), record: RecordOf(r), waits: timing.From(r.Context())}
	// A node that stops cancels its requests too, but with a cause of its own.
	t.hungUp = func() bool { return context.Cause(r.Context()) == context.Canceled } //nolint:errorlint // a cause may wrap it
	if r.Body != nil && r.Body != http.NoBody {
		t.body = &Body{
			body: r.Body, ctl: t.ctl, start: time.Now(), proto: r.ProtoMajor, length: r.ContentLength, closes: r.Close, expects: expectsContinue(r),
			waits: t.waits,
		}
		r.Body = t.body
		_ = t.ctl.SetReadDeadline(time.Now().Add(rateGrace)) // if deadlines are not supported, reads don't block either
	}
	return t
}

// Read reads from the body. It fails if the client was too slow.
func (b *Body) Read(p []byte) (int, error) {
	now := time.Now()
	_ = b.ctl.SetReadDeadline(b.pace.deadline(now))
	n, err := b.body.Read(p)
	b.waits.Record(timing.Body, now)
	b.pace.bytes += int64(n)
	b.read.Add(int64(n))
	if err != nil {
		b.done.Store(true)
	}
	if errors.Is(err, io.EOF) {
		// From here on net/http only reads to notice when the client disconnects. Such reads need
		// no deadline.
		_ = b.ctl.SetReadDeadline(time.Time{})
	}
	return n, err
}

// Close does nothing; net/http closes the real body after the response. Until then the body must stay open, so
// that its unread rest can still be drained.
func (*Body) Close() error { return nil }

// Status returns the status that was sent, or 0 if none was.
func (w *Response) Status() int { return w.status }

// StartTime returns when the handler wrote the status, or the zero time if it has not.
func (w *Response) StartTime() time.Time { return w.began }

// BytesWritten returns how many bytes of the response's body were written.
func (w *Response) BytesWritten() int64 { return w.pace.bytes }

// WriteHeader sends the status. The responses of all HTTP APIs pass through it, so it also sets the headers that
// they have in common, such as "Connection: close" and X-Outcome.
func (w *Response) WriteHeader(status int) {
	if status >= http.StatusOK && w.status == 0 {
		w.begin(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

// StatusClientClosed is what logs and metrics show instead of a server error that the client caused by hanging up. It is
// never sent.
const StatusClientClosed = 499

// isInterruption reports whether cancelling a request can cause an error.
func isInterruption(err error) bool {
	kind := storage.KindOf(err)
	return err != nil && (errors.Is(err, context.Canceled) || kind == storage.KindUnavailable || kind == storage.KindUnknown)
}

// ResponseOf returns the Response that w is or wraps. Every request of a node has one.
func ResponseOf(w http.ResponseWriter) *Response {
	for {
		switch v := w.(type) {
		case *Response:
			return v
		case interface{ Unwrap() http.ResponseWriter }:
			w = v.Unwrap()
		default:
			return nil
		}
	}
}

// RecordStatus sets the status that logs and metrics show, without sending it.
func (w *Response) RecordStatus(status int) {
	w.status = status
	if status >= http.StatusInternalServerError && isInterruption(w.record.Err) && w.hungUp() {
		w.status = StatusClientClosed
	}
}

// RestartPace excuses the time that has passed, because the client has waited for the node.
func (w *Response) RestartPace() { w.pace.start = time.Time{} }

// begin prepares the final response.
func (w *Response) begin(status int) {
	w.began = time.Now()
	w.RecordStatus(status)
	if w.record.BeforeResponse != nil {
		w.record.BeforeResponse()
	}
	if w.body != nil && !w.body.done.Load() {
		_ = w.ctl.SetReadDeadline(time.Now().Add(drainMax))
		// In full-duplex mode, net/http sends the response without first reading the rest of the
		// request.
		w.early = w.body.hasTooMuchUnread(status) && w.ctl.EnableFullDuplex() == nil
		if w.early {
			w.Header().Set("Connection", "close")
		}
	}
	if w.record.Crowded && !w.record.Known {
		w.Header().Set("Connection", "close")
	}
	setOutcomeHeader(w.Header(), status, w.record.Err)
	setRateLimitHeaders(w.Header(), status, w.record)
	_ = w.ctl.SetWriteDeadline(time.Now().Add(drainMax + rateGrace))
}

// Write sends a part of the body. It fails if the client was too slow.
func (w *Response) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	now := time.Now()
	deadline := w.pace.deadline(now)
	_ = w.ctl.SetWriteDeadline(deadline.Add(w.pace.sendBufferDelay(now) + time.Duration(len(p)/rateMin)*time.Second))
	n, err := w.ResponseWriter.Write(p)
	w.waits.Record(timing.Body, now)
	w.pace.bytes += int64(n)
	return n, err
}

// ExtendFlushDeadline renews the write deadline, so that net/http has time to flush what it still buffers. Otherwise
// the deadline of an earlier write would apply.
func (w *Response) ExtendFlushDeadline() {
	_ = w.ctl.SetWriteDeadline(time.Now().Add(drainMax + rateGrace + w.pace.sendBufferDelay(time.Now())))
}

// Unwrap is for http.ResponseController.
func (w *Response) Unwrap() http.ResponseWriter { return w.ResponseWriter }
