package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"ringbin/node/backup"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

func TestInterruptedFollowerStoresTheLastWrites(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	h := &followedHost{target: filepath.Join(t.TempDir(), "backup"), c: testcluster.Start(t, 1, testcluster.Options{})}
	h.host = hostOf(t, h.c, 0)
	stop := runInBackground(t.Context(), t, "backup", "create", h.target, "--follow", "--url="+h.url,
		"--admin-token-file="+h.fileWith(h.c.AdminToken()))
	h.c.WaitFor("the first snapshot", func() bool { return h.c.Status(0).LastBackup != nil })

	h.operate("account", "create", "--email", "last@example.com")
	written := h.c.Status(0).Applied
	stop()

	v, err := backup.Verify(t.Context(), backup.VerifyOptions{Dir: h.target, At: backup.Latest})
	if err != nil || v.Point.Index < written {
		t.Fatalf("the last write has index %d, and the backup %+v: %s, %v", written, v.Point, strings.Join(v.Problems, "; "), err)
	}
}

func TestInterruptedFollowerNeedsEvidenceOfAStop(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := testcluster.Start(t, 1, testcluster.Options{})
	h := &followedHost{c: c, host: hostOf(t, c, 0)}
	nodeURL, err := url.Parse(h.url)
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(nodeURL)
	forward.Transport = c.Transport()

	for _, tt := range []struct {
		name           string
		starts, closes bool
		want           int
	}{
		{name: "the port is closed", starts: true, closes: true, want: 0},
		{name: "a proxy fails", starts: true, want: 1},
		{name: "it has not started", want: 1},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		var fails atomic.Bool
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case !tt.starts:
				interrupt()
				w.WriteHeader(http.StatusServiceUnavailable)
			case fails.Load():
				w.WriteHeader(http.StatusBadGateway)
			default:
				forward.ServeHTTP(w, r)
			}
		}))
		target := filepath.Join(t.TempDir(), "backup")
		args := []string{"backup", "create", target, "--follow", "--url=" + proxy.URL, "--admin-token-file=" + h.fileWith(c.AdminToken())}

		var got int
		var running sync.WaitGroup
		running.Go(func() { got = execute(ctx, streams{out: io.Discard, err: t.Output()}, args) })
		if tt.starts {
			c.WaitFor("the first snapshot", func() bool {
				last := c.Status(0).LastBackup
				return last != nil && last.Target == backup.TargetName(target)
			})
			fails.Store(true)
			if tt.closes {
				proxy.Close()
			}
			interrupt()
		}
		running.Wait()
		interrupt()
		proxy.Close()

		if got != tt.want {
			t.Errorf("%s: status %d, want %d", tt.name, got, tt.want)
		}
	}
}
