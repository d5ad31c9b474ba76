package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// TestSlowRequestsAreExplained follows the manual from a response's headers to the cause in its node's log.
func TestSlowRequestsAreExplained(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	testenv.Long(t)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	c := testcluster.Start(t, 3, testcluster.Options{Log: log})
	c.WaitConverged()
	h := hostOf(t, c, 1000)
	h.must("s3", "PUT /mail", "")
	status := h.operate("cluster", "status")
	c.SetLinkFaultsOf(0, testcluster.LinkFaults{Delay: 10 * time.Millisecond})

	const write = ` replicas=\S+ slowest_replica=n\d .*commit=`
	for i, q := range []struct{ api, request, contentType, want string }{
		{"hashbin", "POST /api/content?retention_months=1", "text/plain", write},
		{"paste69", "POST /p", "application/octet-stream", write},
		{"jsonbin", "POST /v3/b", "application/json", write},
		{"pastewizard", "POST /api/v1/paste_create.php", "application/json", write},
		{"s3", "PUT /mail/key", "text/plain", write},
		{"hashbin", "GET /api/balance", "", ` catch_up=`},
	} {
		body := ""
		if q.contentType != "" {
			body = fmt.Sprintf(`{"content":"%d%s"}`, i, strings.Repeat("x", 50_000))
		}
		a := h.ask(q.api, q.request, body, "Content-Type", q.contentType)

		node := regexp.MustCompile(`(?m)^(\S+) +` + a.Header.Get("X-Node") + ` `).FindStringSubmatch(status)
		if node == nil || node[1] != "n0" {
			t.Fatalf("%s: X-Node is %q, and the members are:\n%s", q.request, a.Header.Get("X-Node"), status)
		}
		var line []byte
		wait.For(t, 20*time.Second, "the request's line", func() bool {
			text, _ := os.ReadFile(log.Name()) // an error shows as a timeout
			line = regexp.MustCompile(`at=n0 id=` + a.Header.Get("X-Request-Id") + ` .*\n`).Find(text)
			return line != nil
		})
		if !regexp.MustCompile(q.want).Match(line) {
			t.Errorf("%s: the line lacks %q: %s", q.request, q.want, line)
		}
	}
}
