package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/pty"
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
		person, program := pty.Open(t)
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

func TestChangeOfSchemeAsks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, args, warnings, types string
		terminal, changes           bool
	}{
		{"no", "set erasure_coding=4+2", `"Less."`, "n\n", true, false},
		{"yes", "set erasure_coding=4+2", `"Less."`, "y\n", true, true},
		{"no warning", "set erasure_coding=4+2", "", "", true, true},
		{"a script", "set erasure_coding=4+2 quota_bytes=1", `"Less."`, "", false, false},
		{"a quiet script", "set erasure_coding=4+2 --quiet", `"Less."`, "", false, false},
		{"a script with --yes", "set erasure_coding=4+2 --yes", `"Less."`, "", false, true},
		{"a reset", "reset erasure_coding", `"Less."`, "\n", true, false},
		{"a reset with --yes", "reset erasure_coding --yes", `"Less."`, "", false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			changed := false
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, "/plan") {
					_, _ = fmt.Fprintf(w, `{"erasure_coding": {"summary": ["Figures."], "warnings": [%s]}}`, c.warnings)
					return
				}
				changed = changed || r.Method != http.MethodGet
				_, _ = io.WriteString(w, `{"erasure_coding": "off"}`)
			}))
			defer server.Close()
			var said bytes.Buffer
			s := streams{in: strings.NewReader("y\n"), out: io.Discard, err: &said}
			if c.terminal {
				person, program := pty.Open(t)
				if _, err := io.WriteString(person, c.types); err != nil {
					t.Fatal(err)
				}
				s.in, s.out = program, program
			}
			root := newRootCommand(s)
			root.SetArgs(append(strings.Fields("settings "+c.args), "--admin-token", "x", "--url", server.URL))
			err := root.ExecuteContext(t.Context())
			asked := strings.Contains(said.String(), "[y/N]")
			if changed != c.changes || (err == nil) != c.changes || asked != (c.types != "") || !strings.HasPrefix(said.String(), "Figures.\n") {
				t.Errorf("changed: %t, %v, %q", changed, err, said.String())
			}
		})
	}
}
