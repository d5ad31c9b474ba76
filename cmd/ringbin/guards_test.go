package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAccountDeleteNeedsConfirmation(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]bool{"--yes": true, "--yes=false": false} {
		var deleted atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete {
				deleted.Store(true)
			}
			_, _ = io.WriteString(w, `{"id":"a","contents":{}}`)
		}))
		t.Cleanup(server.Close)

		root := newRootCommand(streams{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
		root.SetArgs([]string{"account", "delete", "a", flag, "--admin-token", "x", "--url", server.URL})
		err := root.ExecuteContext(t.Context())
		if deleted.Load() != want || (err == nil) != want {
			t.Errorf("%s: deleted is %t, %v", flag, deleted.Load(), err)
		}
	}
}
