package client

import (
	"net/http"
	"testing"
)

func TestLostContentIsNotRetried(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]bool{"": true, "content_lost": false} {
		e := &Error{Status: http.StatusServiceUnavailable, details: map[string]any{"reason": reason}}
		if got := e.isRetryable(); got != want {
			t.Errorf("reason %q: retryable is %t, want %t", reason, got, want)
		}
	}
}
