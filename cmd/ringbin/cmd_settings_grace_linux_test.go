package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/cmd/ringbin/internal/pty"
)

func TestShorterGracePeriodAsks(t *testing.T) {
	t.Parallel()
	const figures, none = `{"deletion_grace": {"changes": 7, "warnings": ["7 become final."]}}`, `{}`
	const harmless = `{"deletion_grace": {"warnings": ["0 become final."]}}`
	const growing = `{"deletion_grace": {"changes": CALLS, "warnings": ["Some become final."]}}`
	for _, c := range []struct {
		name, args, plan, types string // types: "" without a terminal
		warns, changes          bool
	}{
		{"no", "set deletion_grace_seconds=60", figures, "n\n", true, false},
		{"yes", "set deletion_grace_seconds=60", figures, "y\n", true, true},
		{"figures that grow while the question waits", "set deletion_grace_seconds=60", growing, "y\n", true, false},
		{"a script", "set deletion_grace_seconds=60 --quiet", figures, "", true, false},
		{"a script with --yes", "set deletion_grace_seconds=60 --yes", figures, "", true, true},
		{"a script that makes nothing final", "set deletion_grace_seconds=60", harmless, "", true, true},
		{"a terminal, although nothing becomes final", "set deletion_grace_seconds=60", harmless, "n\n", true, false},
		{"a reset", "reset deletion_grace_seconds", figures, "", true, false},
		{"a node that does not plan it", "set deletion_grace_seconds=60", none, "", true, false},
		{"a longer period", "set deletion_grace_seconds=2d", none, "", false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var changed atomic.Bool
			var calls atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, "/plan") {
					_, _ = io.WriteString(w, strings.ReplaceAll(c.plan, "CALLS", strconv.FormatInt(calls.Add(1), 10)))
					return
				}
				changed.CompareAndSwap(false, r.Method != http.MethodGet)
				_, _ = io.WriteString(w, `{"deletion_grace_seconds": 86400}`)
			}))
			defer server.Close()

			var said bytes.Buffer
			s := streams{in: strings.NewReader("y\n"), out: io.Discard, err: &said}
			if c.types != "" {
				person, program := pty.Open(t)
				if _, err := io.WriteString(person, c.types); err != nil {
					t.Fatal(err)
				}
				s.in, s.out = program, program
			}
			root := newRootCommand(s)
			root.SetArgs(strings.Fields("settings " + c.args + " --admin-token x --url " + server.URL))
			err := root.ExecuteContext(t.Context())

			if changed.Load() != c.changes || (err == nil) != c.changes || strings.Contains(said.String(), "final") != c.warns {
				t.Errorf("changed: %t, %v\n%s", changed.Load(), err, &said)
			}
		})
	}
}
