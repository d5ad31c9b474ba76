package main

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/cmd/ringbin/internal/exitcode"
)

// TestOldNodesGetNoUnknownOptions runs commands against nodes that accept every write, as older ones do.
func TestOldNodesGetNoUnknownOptions(t *testing.T) {
	t.Parallel()
	const (
		v010, v020, v100, v110 = `{}`, `{"level":2,"newest_level":2}`, `{"level":3,"newest_level":3}`, `{"level":4,"newest_level":4}`
		mixed, rising          = `{"level":3,"newest_level":5,"behind":["n2"]}`, `{"level":3,"newest_level":5,"behind":[]}`
		target, key            = "s3 target add a http://127.0.0.1:1 --admin-token=t ", "key create --account=a --name=a --admin-token=t "
	)
	for _, c := range []struct{ status, command, refusal string }{
		{v100, target + "--account=a", "before version 1.1.0 would ignore --account. First upgrade http://"},
		{mixed, target + "--account=a", "First upgrade n2"},
		{v110, target + "--overtaking=false", "before version 1.2.0 would ignore --overtaking"},
		{v010, key + "--api=s3 --access-key=abc", "before version 1.0.0"},
		{v020, key + "--api=s3 --bucket=photos", "before version 1.0.0"},
		{v100, key + "--scopes=read", "only keys for s3"},
		{v020, "shorten http://127.0.0.1:1 --key=k --id=mine", "would ignore --id"},
		{v100, target + "--all-accounts", ""},
		{v110, target + "--account=a", ""},
		{rising, target + "--overtaking", ""},
		{mixed, key + "--api=s3 --bucket=photos", ""},
	} {
		var writes atomic.Int32
		node := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method != http.MethodGet:
				writes.Add(1)
				_, _ = io.WriteString(w, "{}")
			case r.URL.Path == "/api/admin/cluster":
				_, _ = io.WriteString(w, c.status)
			default:
				http.Error(w, `{"error":"There is no such endpoint","code":"endpoint_not_found"}`, http.StatusNotFound)
			}
		})
		code, _, problems := failing(append(strings.Fields(c.command), node)...)
		if accepted := c.refusal == ""; accepted != (code == exitcode.OK) || accepted != (writes.Load() == 1) || !strings.Contains(problems, c.refusal) {
			t.Errorf("%s at %s: exit code %d after %d writes, want %q: %s", c.command, c.status, code, writes.Load(), c.refusal, problems)
		}
	}
}

func TestErrorsOfOldNodesSuggestAnUpgrade(t *testing.T) {
	t.Parallel()
	const noRoute, notFound = `{"error":"There is no such endpoint","code":"endpoint_not_found"}`, `{"error":"Not found","code":"not_found"}`
	for _, c := range []struct {
		command, body string
		status, code  int
		old           bool
	}{
		{"settings set s3.encryption=always", noRoute, http.StatusNotFound, exitcode.NotFound, true},
		{"account delete a --yes", `{"error":"No","code":"method_not_allowed"}`, http.StatusMethodNotAllowed, exitcode.Refused, true},
		{"key list bob@example.com", notFound, http.StatusNotFound, exitcode.NotFound, true},
		{"key list some-id", notFound, http.StatusNotFound, exitcode.NotFound, false},
		{"key list bob@example.com", `{"error":"Account not found","code":"not_found"}`, http.StatusNotFound, exitcode.NotFound, false},
	} {
		node := serverOf(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) })
		code, _, problems := failing(append(strings.Fields(c.command), node, "--admin-token=t")...)
		if code != c.code || strings.Contains(problems, "may run an older version: upgrade it") != c.old {
			t.Errorf("%s with %s: exit code %d: %s", c.command, c.body, code, problems)
		}
	}
}
