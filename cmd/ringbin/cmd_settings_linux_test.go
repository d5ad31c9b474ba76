package main

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSettingsHaveUnitsOnTerminal(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/defaults") {
			_, _ = io.WriteString(w, `{"quota_bytes": 27055317401, "s3": {"upload_days": 7}, "newer": 1}`)
			return
		}
		_, _ = io.WriteString(w, `{"quota_bytes": 27055317401, "s3": {"upload_days": 14}, "newer": 1}`)
	}))
	defer server.Close()
	for args, want := range map[string]string{
		"quota_bytes": "25.2GiB (27055317401 bytes)", "s3": "s3.upload_days  14d", "--changed": "s3.upload_days  14d  default: 7d", "newer": "1",
	} {
		person, program := terminal(t)
		root := newRootCommand(streams{in: strings.NewReader(""), out: program, err: io.Discard})
		root.SetArgs([]string{"settings", "get", "--admin-token", "x", "--url", server.URL, args})
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, err := bufio.NewReader(person).ReadString('\n'); err != nil || strings.TrimSpace(got) != want {
			t.Errorf("%s: %q, %v; want %q", args, got, err, want)
		}
	}
}
