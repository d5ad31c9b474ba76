package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestIncompleteBackupDoesNotCount checks that the cluster is told only of a backup with all content.
func TestIncompleteBackupDoesNotCount(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	testenv.Long(t)
	c := testcluster.Start(t, 1, testcluster.Options{})
	c.Account(0)
	ringbin(t, strings.Repeat("A text that is longer than what a CID holds by itself. ", 9), "paste", "--url=http://"+c.Addr(0))
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(c.Node(0).AdminToken()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	next := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Addr(0)})
	next.Transport = &http.Transport{DisableKeepAlives: true}
	var lost, told atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/admin/backup/finished" {
			told.Store(true)
		}
		if lost.Load() && strings.Contains(r.URL.Path, "/backup/blobs/") {
			http.NotFound(w, r)
			return
		}
		next.ServeHTTP(w, r)
	}))
	defer front.Close()
	for _, complete := range []bool{false, true} {
		lost.Store(!complete)
		code, out, problems := failing("backup", "create", t.TempDir(), "--url="+front.URL, "--admin-token-file="+token)
		if (code == 0) != complete || strings.Contains(out, "missing") == complete || told.Load() != complete {
			t.Errorf("complete: %t, the cluster was told: %t, exit code %d\n%s%s", complete, told.Load(), code, out, problems)
		}
	}
}
