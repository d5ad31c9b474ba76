package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
)

// leaveUnfinished does what an interrupted "ringbin put --days 30" does, and returns the upload's path.
func (h *host) leaveUnfinished(name, content string, sent int) string {
	h.t.Helper()
	path := "/api/uploads/" + h.must("hashbin", "POST /api/uploads?filename="+name, "", "Tus-Resumable", "1.0.0", "X-Retention-Days", "30",
		"Upload-Length", strconv.Itoa(len(content)), "X-Content-Hash", storage.SumCID([]byte(content)).String())("id")
	h.must("hashbin", "PATCH "+path, content[:sent], "Tus-Resumable", "1.0.0", "Upload-Offset", "0", "Content-Type", "application/offset+octet-stream")
	return path
}

func (h *host) wantUnfinished(want int) {
	h.t.Helper()
	if list := h.ask("hashbin", "GET /api/uploads", "").Body; strings.Count(list, `"offset"`) != want {
		h.t.Errorf("want %d unfinished uploads: %s", want, list)
	}
}

func (h *host) wantExit(code int, text string, args ...string) {
	h.t.Helper()
	if got, out, problems := failing(slices.Concat(args, h.user)...); got != code || !strings.Contains(out+problems, text) {
		h.t.Fatalf("%v: exit code %d, want %d and %q: %s%s", args, got, code, text, out, problems)
	}
}

// The quota cannot hold the file in addition to the interrupted upload.
func TestRepeatedPutFitsTightQuota(t *testing.T) {
	t.Parallel()
	cluster := startHost(t, 100)
	content := strings.Repeat("a", 16<<20)
	file := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	for i, c := range []struct {
		name, before, days string
		uploadOnly         bool
	}{
		{name: "f", before: content, days: "30"},
		{name: "f", before: "b" + content[1:], days: "30"},
		{name: "other", before: content, days: "30"},
		{name: "f", before: content, days: "60", uploadOnly: true},
	} {
		h := cluster.withAccount(fmt.Sprint("user", i), 100)
		h.operate("account", "quota", h.account, "--set", "17MiB")
		h.leaveUnfinished("unrelated", long("text"), 1)

		sender := h.withKeysOf(h.account)
		if c.uploadOnly {
			sender.keys["hashbin"] = h.operate("key", "create", "--account="+h.account, "--api=hashbin-upload", "--name=ci")
			sender.user = []string{"--url=" + h.url, "--key=" + sender.keys["hashbin"]}
		}
		path := sender.leaveUnfinished(c.name, c.before, 2<<20)
		sender.wantExit(exitcode.OK, "", "put", file, "--days="+c.days)

		h.wantUnfinished(1)
		if wasResumed := strings.Contains(h.ask("hashbin", "GET "+path, "").Body, `"result"`); wasResumed != (i == 0) {
			t.Errorf("case %d: resumed: %t", i, wasResumed)
		}
	}
}

func TestRmUnfinishedKeepsStoredFiles(t *testing.T) {
	t.Parallel()
	h := startHost(t, 100)
	h.operate("account", "quota", h.account, "--set", "1MiB")
	h.must("hashbin", "POST /api/content?retention_months=1&filename=a", long("stored"))
	for _, name := range []string{"a", "dir/b", "dirt"} {
		h.leaveUnfinished(name, strings.Repeat(name, 300_000/len(name)), 200_000)
	}
	if a := h.ask("hashbin", "POST /api/content?retention_months=1", strings.Repeat("x", 500_000)); !strings.Contains(a.Body, "ringbin rm --unfinished .") {
		t.Errorf("the refusal names no next step: %s", a.Body)
	}

	h.wantExit(exitcode.NotFound, "add --unfinished", "rm", "dirt")
	h.wantExit(exitcode.NotFound, "Nothing was removed", "rm", "--unfinished", "a", "missing")
	h.wantUnfinished(3)
	h.wantExit(exitcode.OK, "unfinished upload of dir/b", "rm", "--unfinished", "dir")
	h.wantUnfinished(2)
	h.wantExit(exitcode.OK, "unfinished upload of a", "rm", "--unfinished", ".")
	h.wantUnfinished(0)
	h.wantExit(exitcode.OK, "", "stat", "a")
}
