package cli

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"ringbin/api/client"
)

// TestTellWaiting checks the line that a command prints while it goes on trying.
func TestTellWaiting(t *testing.T) {
	t.Parallel()
	busy := client.ReadError(&http.Response{StatusCode: http.StatusServiceUnavailable, Body: io.NopCloser(strings.NewReader(`{"error":"No leader","code":"no_leader"}`))})
	busy.Node = "http://b"
	for _, c := range []struct {
		hasConnected bool
		last         error
		want         string
	}{
		{true, errors.New("reset"), "ringbin: the connection to http://a, http://b was interrupted (reset). Trying for another 58s\n"},
		{true, busy, "ringbin: http://b responded: No leader (no_leader, 503). Trying for another 58s\n"},
		{false, errors.New("refused"), `ringbin: no node is reachable at http://a, http://b (refused). Trying for another 58s. Start a node with "ringbin serve --data-dir DIR", or give the address of a running one with --url` + "\n"},
	} {
		var out strings.Builder
		if printRetryReason(&out, []string{"http://a", "http://b"}, c.hasConnected, c.last, 58*time.Second); out.String() != c.want {
			t.Errorf("got %q, want %q", out.String(), c.want)
		}
	}
}
