package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/pty"
)

// TestRemoveAsks checks that the command asks a person before it removes a live
// member or one with shards, and that a script needs --yes.
func TestRemoveAsks(t *testing.T) {
	t.Parallel()
	const members = `{"nodes":[{"id":"x1","name":"a","alive":true},{"id":"x2","name":"b"},{"id":"x3","name":"c"},{"id":"x4","name":"c"},
		{"id":"x5","name":"d","removal_cost":"They rebuild its shards."}]}`
	for _, c := range []struct {
		name, args, types string
		terminal          bool
		removed, says     string
	}{
		{"no", "a", "n\n", true, "", "nothing was removed"},
		{"only return", "a", "\n", true, "", "nothing was removed"},
		{"yes", "a", "y\n", true, "x1", ""},
		{"told not to ask", "a --yes", "", true, "x1", ""},
		{"a dead member", "b", "", true, "x2", ""},
		{"shards, no", "d", "n\n", true, "", "nothing was removed"},
		{"shards, yes", "d", "y\n", true, "x5", ""},
		{"shards, told not to ask", "d --yes", "", true, "x5", ""},
		{"shards, a script", "d", "", false, "", "add --yes"},
		{"a script", "x1", "", false, "", "add --yes"},
		{"a script, a dead member", "b", "", false, "", "add --yes"},
		{"a script with --force", "b --force", "", false, "", "add --yes"},
		{"a script with --yes", "x1 --yes", "", false, "x1", ""},
		{"a name of several", "c", "", false, "", "x3, x4"},
		{"not known to this node", "x9 --yes", "", false, "x9", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			removed := ""
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodDelete {
					removed = strings.TrimPrefix(r.URL.Path, "/api/admin/cluster/nodes/")
				}
				_, _ = io.WriteString(w, members)
			}))
			defer server.Close()
			var out, questions bytes.Buffer
			s := streams{in: strings.NewReader(""), out: &out, err: &questions}
			if c.terminal {
				person, program := pty.Open(t)
				if _, err := io.WriteString(person, c.types); err != nil {
					t.Fatal(err)
				}
				s.in, s.out = program, program
			}
			root := newRootCommand(s)
			root.SetArgs(append([]string{"cluster", "remove", "--admin-token", "x", "--url", server.URL}, strings.Fields(c.args)...))
			err := root.ExecuteContext(t.Context())
			if removed != c.removed || (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
				t.Errorf("removed %q, want %q: %v", removed, c.removed, err)
			}
			if told := strings.HasPrefix(questions.String(), "They rebuild its shards.\n"); told != strings.HasPrefix(c.name, "shards") {
				t.Errorf("told the cost: %t, %q", told, questions.String())
			}
			if asked := strings.Contains(questions.String(), "[y/N]"); asked != (c.types != "") {
				t.Errorf("asked: %t, %q", asked, questions.String())
			}
		})
	}
}
