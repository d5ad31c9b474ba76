package peer

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"sync"
	"time"

	"ringbin/storage/progress"
)

// Only the receiver knows whether a transfer advances, so it reports that with interim responses (102 Processing). It
// sends them only to a caller that sets progressHeader, which versions before 1.3.0 neither set nor honor.
const (
	progressHeader = "Ringbin-Progress"
	reportEvery    = time.Second
)

// requestProgress returns a request whose context receives the other node's reports.
func requestProgress(req *http.Request) *http.Request {
	ctx := req.Context()
	req.Header.Set(progressHeader, "1")
	return req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		Got1xxResponse: func(status int, _ textproto.MIMEHeader) error {
			if status == http.StatusProcessing {
				progress.Report(ctx)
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
func upload[A any](h *http.Client, op string, req *http.Request) (A, error) {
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
	var mu sync.Mutex // protects w and last
	last := time.Now()
	return progress.WithObserver(r.Context(), func() {
		if !mu.TryLock() {
			return
		}
		defer mu.Unlock()
		if now := time.Now(); now.Sub(last) >= reportEvery {
			last = now
			w.WriteHeader(http.StatusProcessing)
		}
	})
}
