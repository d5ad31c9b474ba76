package openid

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
)

// watched is the HTTP transport for one call of BeginLogin or FinishLogin. It refuses plain HTTP to other
// machines, and limits the size of responses. It also records whether the provider is down, because
// the libraries' errors do not distinguish an outage from an invalid response.
type watched struct {
	// step is the context that cancels all requests. It is needed because the library fetches keys in a
	// goroutine that ignores the caller's context.
	step context.Context // the transport lives as long as this context
	next http.RoundTripper
	down atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (w *watched) RoundTrip(r *http.Request) (*http.Response, error) {
	if !isSecureURL(r.URL) {
		return nil, errors.New("the endpoint is not an https URL")
	}
	resp, err := w.next.RoundTrip(r.WithContext(w.step))
	if err != nil || resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusTooManyRequests {
		w.down.Store(true)
	}
	if err != nil {
		return nil, err
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, responseMax)
	return resp, nil
}
