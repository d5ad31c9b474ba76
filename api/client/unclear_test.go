package client

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// TestRefusalAfterUnknownOutcome plays a leader whose disk fills up: its followers may commit the first attempt, and it
// refuses the second.
func TestRefusalAfterUnknownOutcome(t *testing.T) {
	t.Parallel()
	for first, want := range map[string]bool{"unknown": true, "none": false} {
		var attempts atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if attempts.Add(1) == 1 {
				w.Header().Set("X-Outcome", first)
				http.Error(w, `{"error":"no leader"}`, http.StatusServiceUnavailable)
				return
			}
			w.Header().Set("X-Outcome", "none")
			w.Header().Set("Retry-After", "120")
			http.Error(w, `{"error":"the disk is full"}`, http.StatusInsufficientStorage)
		}))
		t.Cleanup(server.Close)
		c, err := New([]string{server.URL}, "key", time.Minute)
		if err != nil {
			t.Fatal(err)
		}

		err = c.Call(t.Context(), http.MethodPost, "/", nil, nil)
		if attempts.Load() != 2 || Unclear(err) != want {
			t.Errorf("after the outcome %q and %d attempts, Unclear is %t: %v", first, attempts.Load(), Unclear(err), err)
		}
	}
}
