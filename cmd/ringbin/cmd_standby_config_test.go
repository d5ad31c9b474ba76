package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/node/standby"
	"ringbin/storage"
)

// writeSiteConfig writes a file whose data directory is beside it. DIR stands for that directory.
func writeSiteConfig(t *testing.T, name, options string) (path string) {
	t.Helper()
	dir := t.TempDir()
	text := strings.ReplaceAll("data-dir='DIR'\n"+strings.ReplaceAll(options, "; ", "\n"), "DIR", dir)
	path = filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestConfigCheckOfStandbys(t *testing.T) { //nolint:paralleltest // a node's options tune the garbage collector
	const valid = "url=['https://a.example']; admin-token='t'"
	site := fmt.Sprintf("other-site=['https://a.example']; cluster-secret=%q", cluster.NewSecret())
	for _, c := range []struct{ name, options, fault string }{
		{"standby.toml", valid, ""},
		{"standby.toml", "admin-token='t'", "url: required"},
		{"standby.toml", "url=['https://a.example']", "admin-token"},
		{"b.toml", "url=['https://a.example']; admin-token-file='DIR/absent'", "absent"},
		{"b.toml", valid + "; ca-file='DIR/absent'", "ca-file"},
		{"b.toml", valid + "; name='a b'", "name"},
		{"b.toml", valid + "; admin='nonsense'", "admin"},
		{"ringbin.toml", "url=['http://127.0.0.1:8083']; admin-token='t'; zone='z'", ""},
		{"ringbin.toml", site, ""},
		{"ringbin.toml", site + "; other-site-ca-file='DIR/absent'", "absent"},
		{"ringbin.toml", "other-site=['https://a.example']", "cluster-secret-file"},
	} {
		code, _, remarks := failing("config", "check", writeSiteConfig(t, c.name, c.options))
		if (code == 0) != (c.fault == "") || !strings.Contains(remarks, c.fault) {
			t.Errorf("%s with %s: exit status %d, %s", c.name, c.options, code, remarks)
		}
	}
}

func configOfPromotion(t *testing.T, path string) configCheck {
	t.Helper()
	cmd, err := parseLine("standby promote --config " + path)
	if err != nil {
		t.Fatal(err)
	}
	cmd.SetContext(t.Context())
	if err := mergeOptions(cmd); err != nil {
		t.Fatal(err)
	}
	return servingConfig(cmd, newSilentRoot)
}

func TestPromotionReadsPipeOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = read.Close() }()
	_, err = fmt.Fprintf(write, "data-dir=%q\nother-site=['https://a.example']\n", dir)
	if err := errors.Join(err, write.Close()); err != nil {
		t.Fatal(err)
	}

	config := configOfPromotion(t, fmt.Sprintf("/dev/fd/%d", read.Fd()))
	if config.file["other-site"] == nil {
		t.Error("the promotion does not see other-site")
	}
	warnings, err := checkServingConfig(config, standby.PromoteOptions{Options: standby.Options{DataDir: dir}, DryRun: true})
	if err != nil || !strings.Contains(fmt.Sprint(warnings), "was not checked") {
		t.Errorf("%q, %v", warnings, err)
	}
}

func TestPromotionChecksTheConfiguration(t *testing.T) { //nolint:paralleltest // as above
	const noCertificate = "tls-cert='DIR/cert.pem'; tls-key='DIR/key.pem'"
	occupant := httptest.NewServer(nil)
	defer occupant.Close()
	for _, c := range []struct {
		options, text string
		o             standby.PromoteOptions
		refused       bool
	}{
		{noCertificate, "cert.pem", standby.PromoteOptions{}, true},
		{noCertificate, "cert.pem", standby.PromoteOptions{DryRun: true, Force: true}, true},
		{noCertificate, "cert.pem", standby.PromoteOptions{Force: true}, false},
		{"no-content=true", "no-content: remove it", standby.PromoteOptions{}, true},
		{"no-content=true", "no-content: remove it", standby.PromoteOptions{Force: true}, false},
		{"backup-to='DIR-backup'; backup-key-file='DIR/absent'", "absent", standby.PromoteOptions{DryRun: true}, false},
		{fmt.Sprintf("s3=%q", occupant.Listener.Addr()), "s3: the node could not start", standby.PromoteOptions{}, false},
	} {
		path := writeSiteConfig(t, "ringbin.toml", "http='127.0.0.1:0'; rpc='127.0.0.1:0'; gossip='127.0.0.1:0'; "+c.options)
		c.o.DataDir = filepath.Dir(path)
		warnings, err := checkServingConfig(configOfPromotion(t, path), c.o)
		if (err != nil) != c.refused || !strings.Contains(fmt.Sprint(warnings, err), c.text) {
			t.Errorf("%s: %q, %v", c.options, warnings, err)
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

func TestServerThatCannotBeAskedIsNotGone(t *testing.T) {
	t.Parallel()
	const rejected, unusable, gone = "rejected", "unusable", ""
	verdicts := map[storage.Kind]string{storage.KindUnauthenticated: rejected, storage.KindInvalid: unusable}
	for _, c := range []struct {
		start      func(http.Handler) *httptest.Server
		status     int
		body, want string
	}{
		{httptest.NewServer, http.StatusUnauthorized, "", rejected},
		{httptest.NewTLSServer, http.StatusOK, "", rejected},
		{httptest.NewServer, http.StatusOK, "<html>Log in</html>", unusable},
		{httptest.NewServer, http.StatusNotFound, "", unusable},
		{httptest.NewServer, http.StatusInternalServerError, "", unusable},
		{httptest.NewServer, http.StatusServiceUnavailable, `{"error":"No leader","code":"no_leader"}`, unusable},
		{httptest.NewServer, http.StatusServiceUnavailable, "no healthy upstream", gone},
		{httptest.NewServer, http.StatusBadGateway, "", gone},
	} {
		server := c.start(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "3600") // so the client does not retry
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		t.Cleanup(server.Close)
		cmd := standbyPromoteCommand(newSilentRoot)
		cmd.SetContext(t.Context())
		endpoints, err := connectToEach(&clientOptions{cmd: cmd, urls: []string{server.URL}, timeout: time.Minute}, "")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := endpoints[0].Log(t.Context(), feed.Position{}); verdicts[storage.KindOf(err)] != c.want {
			t.Errorf("status %d with %q at %s: %v", c.status, c.body, server.URL, err)
		}
	}
}

func TestConfigCheckRefusesAmbiguousRetention(t *testing.T) { //nolint:paralleltest // a node's options tune the garbage collector
	code, _, remarks := failing("config", "check", writeSiteConfig(t, "ringbin.toml", "backup-to='DIR-backup'; backup-keep='30m'"))
	if code == 0 || !strings.Contains(remarks, "mo for months") {
		t.Errorf("exit status %d, %s", code, remarks)
	}
}
