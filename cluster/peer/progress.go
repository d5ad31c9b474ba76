package peer

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strconv"
	"sync"
	"time"

	"ringbin/storage/progress"
)

// Only the receiver knows whether a transfer advances, so it reports that with interim responses (102 Processing). It
// sends them only to a caller that sets progressHeader.
const (
	progressHeader = "Ringbin-Progress"
	reportEvery    = time.Second

	// idleHeader has the microseconds for which the receiver has waited for the sender since its last report.
	idleHeader      = "Ringbin-Idle"
	idleReportEvery = 100 * time.Millisecond
)

// requestProgress returns a request whose context receives the other node's reports.
func requestProgress(req *http.Request) *http.Request {
	ctx := req.Context()
	req.Header.Set(progressHeader, "1")
	return req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		Got1xxResponse: func(status int, h textproto.MIMEHeader) error {
			if status == http.StatusProcessing {
				progress.Report(ctx)
			}
			if micros, err := strconv.ParseInt(h.Get(idleHeader), 10, 64); err == nil {
				progress.ReportIdle(ctx, time.Duration(micros)*time.Microsecond)
			}
			return nil
		},
	}))
}

// A saturated link drops the packets that open a connection, too. So an upload dials again after a timeout, but not
// after a refusal, which comes sooner than slowDial.
const (
	dialsMax = 8
	slowDial = 900 * time.Millisecond
)

// upload is sendAndDecode for a request with content.
func upload[A any](h *http.Transport, op string, req *http.Request) (A, error) {
	for dial := 1; ; dial++ {
		attempt, began := requestProgress(req), time.Now()
		if req.GetBody != nil { // otherwise net/http has read nothing unless it had a connection
			attempt.Body, _ = req.GetBody() // it is in memory
		}
		a, err := sendAndDecode[A](h, op, attempt)
		if !errors.Is(err, errUnsent) || time.Since(began) < slowDial || dial == dialsMax {
			return a, err
		}
	}
}

// forwardProgress returns a context whose reports go to the caller. None may come once the final response has begun.
func forwardProgress(w http.ResponseWriter, r *http.Request) context.Context {
	if r.Header.Get(progressHeader) == "" {
		return r.Context()
	}
	f := &progressForwarder{w: w, last: time.Now()}
	ctx := progress.WithIdleObserver(r.Context(), f.reportIdle)
	return progress.WithObserver(ctx, f.report)
}

// progressForwarder sends reports as interim responses.
type progressForwarder struct {
	mu   sync.Mutex // protects the fields below
	w    http.ResponseWriter
	last time.Time
	idle time.Duration // since then
}

func (f *progressForwarder) report() {
	if !f.mu.TryLock() {
		return
	}
	defer f.mu.Unlock()
	if time.Since(f.last) >= reportEvery {
		f.send()
	}
}

func (f *progressForwarder) reportIdle(waited time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle += waited
	if f.idle >= idleReportEvery {
		f.send()
	}
}

// send needs f.mu.
func (f *progressForwarder) send() {
	f.w.Header().Set(idleHeader, strconv.FormatInt(f.idle.Microseconds(), 10))
	f.w.WriteHeader(http.StatusProcessing)
	f.w.Header().Del(idleHeader)
	f.last, f.idle = time.Now(), 0
}
