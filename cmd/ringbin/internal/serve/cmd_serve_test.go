package serve

import (
	"io"
	"log/slog"
	"net/http"
	"os"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/watchdog"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/service/accounts"
	"ringbin/node/standby"
	"ringbin/testcluster/testenv"
)

func loopbackConfig(t *testing.T, name string, secret []byte) node.Config {
	t.Helper()
	return node.Config{
		DataDir: t.TempDir(), Name: name, Secret: secret, FreeFloorBytes: -1, CacheBytes: 1 << 20,
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
}

// TestServeExitsAfterADiskErrorInAPeersUpload causes a disk error while a node
// stores a copy for its peer. The error occurs in an HTTP handler, whose panic
// the server recovers. The process must end all the same, so that a supervisor
// can restart it.
func TestServeExitsAfterADiskErrorInAPeersUpload(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		name  string
		fails string // part of the paths of files that fail
		bytes int
	}{
		{"the log of small content", ".log", 1000},
		{"the manifest, while the database is locked", "MANIFEST", 4 << 20},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			meetDiskError(t, tt.fails, tt.bytes)
		})
	}
}

func meetDiskError(t *testing.T, fails string, size int) {
	t.Helper()
	secret := []byte(cluster.NewSecret())
	founder := loopbackConfig(t, "first", secret)
	founder.RaftMultiplier = testenv.RaftMultiplierFor(2)
	first, err := node.Open(t.Context(), founder, api.New)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := closeNode(first, cli.CloseWithin-cli.CloseRest); err != nil {
			t.Error(err)
		}
	}()
	if err := first.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := first.Service().Operations.Init(t.Context(), accounts.Caller{Operator: true}, accounts.FirstAccount{Public: true}.WithRandomKeys()); err != nil {
		t.Fatal(err)
	}
	var broken, failed atomic.Bool
	cfg := loopbackConfig(t, "second", secret)
	cfg.RaftMultiplier = founder.RaftMultiplier
	cfg.Join = []string{first.Addresses().RPC}
	cfg.FS = errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && strings.Contains(op.Path, "/blobs/") && strings.Contains(op.Path, fails) {
			failed.Store(true)
			return syscall.EIO
		}
		return nil
	}))
	served := make(chan error, 3) // from serve, and from the watchdog for the fault and for the closing
	ctx := watchdog.Start(t.Context(), nil, cli.CloseWithin, func(cause error) { served <- cause })
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		served <- serve(ctx, io.Discard, cfg, new(otherSite))
	}()
	// The watchdog does not end this process, and Pebble panics if a node that is still closing loses its directory.
	t.Cleanup(func() {
		select {
		case <-returned:
		case <-time.After(testenv.Scale(cli.CloseWithin)): // it hangs
		}
	})

	// Both nodes own all content once the first one no longer reports a single
	// copy.
	for single := true; single; {
		single = false
		for _, r := range first.Service().Health().Reasons {
			single = single || r.Code == "single_copy"
		}
		select {
		case err := <-served:
			t.Fatalf("the second node ends too early: %v", err)
		case <-time.After(50 * time.Millisecond):
		}
	}
	broken.Store(true)
	start := time.Now()
	// On a busy machine, an election can refuse an upload before it reaches the second node's disk.
	for ; !failed.Load(); time.Sleep(50 * time.Millisecond) {
		if time.Since(start) > testenv.Scale(time.Minute) {
			t.Fatalf("no upload reaches the second node's disk; the first node's health: %+v", first.Service().Health())
		}
		expectUnavailable(t, "http://"+first.Addresses().HTTP+"/p", strings.Repeat("content ", size/8))
	}
	select {
	case err := <-served:
		if err == nil || !strings.Contains(err.Error(), "blob store") {
			t.Errorf("serve returns %v", err)
		}
		t.Logf("ended after %v: %v", time.Since(start), err)
	case <-time.After(testenv.Scale(cli.CloseWithin)):
		_ = pprof.Lookup("goroutine").WriteTo(t.Output(), 1) // the test fails anyway
		t.Fatal("the process neither works nor ends")
	}
}

// expectUnavailable uploads a paste for which only one of two copies can be stored.
func expectUnavailable(t *testing.T, url, content string) {
	t.Helper()
	upload, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := (&http.Client{Timeout: testenv.Scale(time.Minute)}).Do(upload)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusServiceUnavailable || resp.Header.Get("X-Outcome") == "" {
		t.Errorf("an upload with one copy of two is answered with %d, X-Outcome %q", resp.StatusCode, resp.Header.Get("X-Outcome"))
	}
}

func TestQuotedSecretGetsAWarning(t *testing.T) {
	t.Parallel()
	for secret, want := range map[string]bool{`"horse-battery"`: true, `'horse-battery'`: true, `"horse-battery`: false, "horse-battery": false, `"`: false, "": false} {
		var log strings.Builder
		warnOfQuotedSecrets(&node.Config{Logger: slog.New(slog.NewTextHandler(&log, nil)), Init: node.InitConfig{Secret: secret}})
		if strings.Contains(log.String(), "init-secret") != want || strings.Contains(log.String(), "horse") {
			t.Errorf("%s: %q", secret, log.String())
		}
	}
}

func TestSuccessorOfACancelledHandover(t *testing.T) {
	t.Parallel()
	id := datadir.Identity{HandedOverTo: "b", HandedOverUntil: 20}
	for found, want := range map[standby.Survey]bool{
		{Successor: "b", Began: 21}: true,
		{Successor: "b", Began: 22}: false,
		{Successor: "c", Began: 18}: false,
	} {
		if got := isFromHandover(found, id); got != want {
			t.Errorf("%+v: got %t", found, got)
		}
	}
}

func TestRoleWithAnotherSite(t *testing.T) {
	t.Parallel()
	joins := node.Config{Join: []string{"a.example"}}
	for i, c := range []struct {
		format  int
		cfg     node.Config
		standby bool
	}{
		{0, node.Config{}, true},
		{0, joins, false},
		{0, node.Config{BootstrapExpect: 1}, false},
		{datadir.FormatLeveled, node.Config{}, false},
		{datadir.FormatStandby, joins, true},
	} {
		if startsAsStandby(datadir.Identity{Format: c.format}, c.cfg) != c.standby {
			t.Errorf("case %d: want standby = %v", i, c.standby)
		}
	}
}

func TestBannerAdmitsAnOpenVolume(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for mode, want := range map[os.FileMode]string{0o700: "this user only", 0o777: "open to other users"} {
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		if got := describeAccess(dir); !strings.Contains(got, want) {
			t.Errorf("%q is not in %q", want, got)
		}
	}
}
