package serve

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

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/feed"
	"ringbin/node/standby"
	"ringbin/storage"
)

func configOfPromotion(t *testing.T, path string) configCheck {
	t.Helper()
	cmd := parseNodeCommand(t, "standby", "promote", "--config", path)
	if err := cli.MergeOptions(cmd); err != nil {
		t.Fatal(err)
	}
	return servingConfig(cmd, newNodeRoot)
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

func TestPromotionChecksTheConfiguration(t *testing.T) { //nolint:paralleltest // a node's options tune the garbage collector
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
		c.o.DataDir = t.TempDir()
		path := filepath.Join(c.o.DataDir, "ringbin.toml")
		options := "data-dir='DIR'; http='127.0.0.1:0'; rpc='127.0.0.1:0'; gossip='127.0.0.1:0'; " + c.options
		text := strings.NewReplacer("DIR", c.o.DataDir, "; ", "\n").Replace(options)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		warnings, err := checkServingConfig(configOfPromotion(t, path), c.o)
		if (err != nil) != c.refused || !strings.Contains(fmt.Sprint(warnings, err), c.text) {
			t.Errorf("%s: %q, %v", c.options, warnings, err)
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
		cmd := standbyPromoteCommand(newNodeRoot)
		cmd.SetContext(t.Context())
		endpoints, err := connectToEach(&cli.ClientOptions{Cmd: cmd, URLs: []string{server.URL}, Timeout: time.Minute}, "")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := endpoints[0].Log(t.Context(), feed.Position{}); verdicts[storage.KindOf(err)] != c.want {
			t.Errorf("status %d with %q at %s: %v", c.status, c.body, server.URL, err)
		}
	}
}
