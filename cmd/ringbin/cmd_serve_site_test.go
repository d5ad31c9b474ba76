package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node/datadir"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// servedSite is a machine with one configuration file, whose folders raft and meta are links.
type servedSite struct {
	t           *testing.T
	config, url string
}

func newServedSite(t *testing.T, name, secret string) servedSite {
	t.Helper()
	address := testenv.FreeAddr(t)
	config := writeSiteConfig(t, "ringbin.toml", fmt.Sprintf("name=%q; cluster-secret=%q; http=%q; admin=%q; rpc=%q; gossip=%q; ballast-bytes=0; free-floor-bytes=-1",
		name, secret, address, testenv.FreeAddr(t), testenv.FreeAddr(t), testenv.FreeAddr(t)))
	for _, folder := range []string{datadir.Raft, datadir.Meta} {
		link := filepath.Join(filepath.Dir(config), folder)
		if err := os.Symlink(t.TempDir(), link); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if _, err := os.Readlink(link); err != nil {
				t.Error(err)
			}
		})
	}
	return servedSite{t: t, config: "--config=" + config, url: "http://" + address}
}

// serveUntil starts the service, and returns when it has logged a text.
func (s servedSite) serveUntil(text string, args ...string) (stop func() (code int)) {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.t.TempDir(), "log"))
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	exited := make(chan int)
	go func() {
		exited <- execute(ctx, streams{out: io.Discard, err: log}, append([]string{"serve", s.config}, args...))
	}()
	stop = sync.OnceValue(func() int {
		defer func() { _ = log.Close() }()
		cancel()
		return <-exited
	})
	s.t.Cleanup(func() { stop() })

	wait.Until(s.t, 20*time.Second, text, func() string {
		if logged, _ := os.ReadFile(log.Name()); !strings.Contains(string(logged), text) {
			return "the log is: " + string(logged)
		}
		return ""
	})
	return stop
}

func (s servedSite) run(args ...string) {
	s.t.Helper()
	if code, _, remarks := failing(append(args, s.config)...); code != 0 {
		s.t.Fatalf("%q: %s", args, remarks)
	}
}

func TestWhichSiteServes(t *testing.T) { //nolint:paralleltest // whole nodes
	testenv.Long(t)
	const serving, following, replaced = "follows the log", "has caught up", "does not serve"
	secret := cluster.NewSecret()
	a, b, c := newServedSite(t, "a", secret), newServedSite(t, "b", secret), newServedSite(t, "c", secret)
	other := func(s servedSite) string { return "--other-site=" + s.url }
	stopA := a.serveUntil(serving)
	c.serveUntil("would form an empty cluster", other(a), "--bootstrap-expect=1")()
	c.serveUntil(following, other(a))()
	b.serveUntil(following, other(a))()

	// A cancelled handover has no successor.
	a.run("cluster", "handover", "--to=b", "--force")
	copied := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(copied, os.DirFS(filepath.Dir(strings.TrimPrefix(b.config, "--config=")))); err != nil {
		t.Fatal(err)
	}
	b.run("standby", "promote")
	if _, _, remarks := failing("standby", "promote", "--dry-run", "--data-dir="+copied); !strings.Contains(remarks, "does not match the metadata") {
		t.Fatalf("a copy whose links lead to the promoted node: %s", remarks)
	}
	a.run("cluster", "handover", "--cancel", "--force")
	stopA()
	b.serveUntil(serving)
	stopA = a.serveUntil("both sites serve", other(b))
	a.run("settings", "set", "quota_bytes=1GiB")
	stopA()
	a.serveUntil("cannot be asked", strings.Replace(other(b), "http:", "https:", 1))()

	// A forced promotion has one, also while it is off, until the operator overrules it.
	c.run("standby", "promote", "--force", "--timeout=1ms")
	stopC := c.serveUntil(serving)
	same(t, "the exit status", a.serveUntil(replaced, other(c))(), exitcode.Config)
	stopC()
	a.serveUntil(replaced, other(c))()
	a.serveUntil(serving)()
	a.serveUntil(serving, other(b))
}
