package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/cmd/internal/exitcode"
)

// TestOldNodesGetNoUnknownOptions runs commands against nodes that accept every write, as older ones do.
func TestOldNodesGetNoUnknownOptions(t *testing.T) {
	t.Parallel()
	const (
		v010, v130, v140 = `{}`, `{"level":6,"newest_level":6}`, `{"level":7,"newest_level":7}`
		mixed, rising    = `{"level":6,"newest_level":7,"behind":["n2"]}`, `{"level":6,"newest_level":7,"behind":[]}`
		upgrading        = `{"level":7,"newest_level":8,"behind":["n2"]}`
		starting         = `{"level":0,"newest_level":8,"behind":["n2"]}`
		target, key      = "s3 target add a http://127.0.0.1:1 --admin-token=t ", "key create --account=a --name=a --admin-token=t "
		shorten, hint    = "shorten http://127.0.0.1:1 --key=k --id=mine", "may run an older version: upgrade it"
	)
	ownKey := "key create --name=a --api=s3 --bucket=photos --key=hb_live_" + strings.Repeat("a", 32)
	for _, c := range []struct{ status, command, refusal string }{
		{v130, target + "--account=a", hint},
		{mixed, target + "--account=a", "n2 " + hint},
		{v010, key + "--api=s3 --access-key=abc", hint},
		{v130, key + "--api=s3 --bucket=photos", hint},
		{v140, key + "--scopes=read", "only keys for s3"},
		{v130, ownKey, hint},
		{v130, shorten, hint},
		{v130, "extend photos --yes --key=k", hint},
		{v140, ownKey, ""},
		{v140, shorten, ""},
		{v140, target + "--account=a", ""},
		{rising, target + "--overtaking", ""},
		{upgrading, key + "--api=s3 --bucket=photos", ""},
		{starting, key + "--api=s3 --bucket=photos", ""},
	} {
		var writes atomic.Int32
		node := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method == http.MethodOptions:
				w.WriteHeader(http.StatusNoContent)
			case r.Method != http.MethodGet:
				writes.Add(1)
				_, _ = io.WriteString(w, "{}")
			case r.URL.Path == "/api/admin/cluster":
				_, _ = io.WriteString(w, c.status)
			case r.URL.Path == "/api/expiring" && c.status == v140:
				_, _ = io.WriteString(w, "{}")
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
		{"settings set s3.encryption=always --admin-token=t", noRoute, http.StatusNotFound, exitcode.NotFound, true},
		{"account delete a --yes --admin-token=t", `{"error":"No","code":"method_not_allowed"}`, http.StatusMethodNotAllowed, exitcode.Refused, true},
		{"ls --by-expiry --key=k", noRoute, http.StatusNotFound, exitcode.NotFound, true},
		{"undo --key=k", noRoute, http.StatusNotFound, exitcode.NotFound, true},
		{"key list some-id --admin-token=t", notFound, http.StatusNotFound, exitcode.NotFound, false},
	} {
		node := serverOf(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) })
		code, _, problems := failing(append(strings.Fields(c.command), node)...)
		if code != c.code || strings.Contains(problems, "may run an older version: upgrade it") != c.old {
			t.Errorf("%s with %s: exit code %d: %s", c.command, c.body, code, problems)
		}
	}
}

func TestPutReportsADroppedName(t *testing.T) {
	t.Parallel()
	node := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"cid":%q}`, r.Header.Get("X-Content-Hash"))
	})
	file := filepath.Join(fileSet{"a": "text"}.write(t), "a")
	userRig{t: t}.fails(exitcode.Failed, "without its name", "put", file, "--days=30", "--key=k", node)
}

func TestNewerValueNamesItsRelease(t *testing.T) {
	t.Parallel()
	node := serverOf(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"Invalid","code":"invalid_parameter","details":{"paste69.keys_mode":"must be closed, log, open or off"}}`, http.StatusBadRequest)
	})
	for value, isNewer := range map[string]bool{"mail": true, "post": false} {
		code, _, problems := failing("settings", "set", "paste69.keys_mode="+value, "--admin-token=t", node)
		if code == exitcode.OK || strings.Contains(problems, "needs version 2.0.0 on all nodes") != isNewer {
			t.Errorf("%s: exit code %d: %s", value, code, problems)
		}
	}
}
