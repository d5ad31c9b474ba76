package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestWrongLink(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ asked, link, want string }{
		{"https://a.example", "https://a.example/healthz", ""},
		{"https://A.example:443/prefix", "https://a.example/healthz", ""},
		{"https://a.example", "", ""},
		{"http://10.0.0.1:8080", "https://10.0.0.1:8080/healthz", ""},
		{"https://name:secret@a.example", "http://a.example/healthz", "visitors of https://a.example get links to http://a.example"},
		{"https://a.example:8443", "https://a.example/healthz", "visitors of https://a.example:8443 get links to https://a.example"},
	} {
		if got := checkLinkOrigin(c.asked, c.link); got != c.want {
			t.Errorf("%s with the link %q: %q, want %q", c.asked, c.link, got, c.want)
		}
	}
}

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
