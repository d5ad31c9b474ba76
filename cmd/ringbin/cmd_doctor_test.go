package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDoctorReady(t *testing.T) {
	t.Parallel()
	for status, passes := range map[string]bool{"degraded": true, "unavailable": false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"status":%q,"ready":%t,"reasons":["node_down"]}`, status, passes)
		}))
		t.Cleanup(server.Close)
		var out strings.Builder
		root := newRootCommand(streams{in: strings.NewReader(""), out: &out, err: io.Discard})
		root.SetArgs([]string{"doctor", "--ready", "--admin-url", server.URL})
		if err := root.ExecuteContext(t.Context()); (err == nil) != passes || !strings.Contains(out.String(), "node_down") {
			t.Errorf("%s: %v\n%s", status, err, out.String())
		}
	}
}
