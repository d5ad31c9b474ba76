package main

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/pty"
)

// TestOnlyScriptsGetCodes checks the last line of a failed command on a terminal and in a pipe.
func TestOnlyScriptsGetCodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ response, person, script string }{
		{
			`{"error":"You have it","code":"conflict","details":{"reason":"bucket_owned"}}`,
			"You have it. Use it, or choose another name", "You have it (conflict, 409); reason: bucket_owned",
		},
		{
			`{"error":"Missing or invalid parameter: reason","code":"invalid_parameter","details":{"field":"reason","reason":"one line"}}`,
			"Missing or invalid reason: one line", "Missing or invalid parameter: reason (invalid_parameter, 409); reason: one line",
		},
		{
			`{"error":"It has 12000000 bytes","code":"payload_too_large","details":{"size_bytes":12000000,"max_bytes":12}}`,
			"It has 12000000 bytes (max_bytes: 12)", "It has 12000000 bytes (payload_too_large, 409); max_bytes: 12; size_bytes: 12000000",
		},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusConflict)
			_, _ = io.WriteString(w, c.response)
		}))
		t.Cleanup(server.Close)
		var piped strings.Builder
		person, program := pty.Open(t)
		for _, w := range []io.Writer{&piped, program} {
			execute(t.Context(), streams{in: strings.NewReader(""), out: io.Discard, err: w}, []string{"account", "list", "--admin-token", "x", "--url", server.URL})
		}
		if piped.String() != "ringbin: "+c.script+"\n" {
			t.Fatalf("a script gets %q, want %q", piped.String(), c.script)
		}
		if shown, err := bufio.NewReader(person).ReadString('\r'); shown != "ringbin: "+c.person+"\r" {
			t.Errorf("a person gets %q, want %q: %v", shown, c.person, err)
		}
	}
}
