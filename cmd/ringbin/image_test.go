package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/pathcheck"
	"ringbin/storage"
)

// processTable is a /proc with one other process, whose root file system has the given mount id.
func processTable(mount, commandLine, environment string) fstest.MapFS {
	list := func(words string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(strings.ReplaceAll(words, " ", "\x00") + "\x00")}
	}
	return fstest.MapFS{
		"self/mountinfo": {Data: []byte("100 1 0:1 / /")},
		"7/mountinfo":    {Data: []byte(mount + " 1 0:1 / /")},
		"7/cmdline":      list(commandLine),
		"7/environ":      list(environment),
	}
}

func TestImageOpensItsPortOnlyOnRequest(t *testing.T) {
	t.Setenv(pathcheck.ImageVolumeVariable, t.TempDir())
	config := filepath.Join(t.TempDir(), "ringbin.toml")
	if err := os.WriteFile(config, []byte(`http = "127.0.0.1:9000"`), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, tt := range []struct {
		args, environment, http string
		autoInit                bool
	}{
		{"serve --data-dir /data", "", cli.DefaultHTTP, false},
		{"serve", "RINGBIN_INIT_ACCESS_KEY=admin RINGBIN_INIT_SECRET=password123", cli.DefaultHTTP, false},
		{"serve --behind-tls --init-access-key admin", "", cli.DefaultHTTP, false},
		{"serve --tls-cert cert.pem", "", cli.DefaultHTTP, false},
		{"--auto-init", "", cli.DefaultHTTP, true},
		{"--plain-http --auto-init=false", "", cli.DefaultHTTP, false},
		{"--plain-http --join n2", "", cli.DefaultHTTP, false},
		{"--plain-http --other-site http://b.example", "", cli.DefaultHTTP, false},
		{"--plain-http --config " + config, "", "127.0.0.1:9000", true},
		{"--plain-http", "RINGBIN_HTTP=:9001", ":9001", true},
		{"--plain-http", "", cli.ImageHTTP, true},
		{"--plain-http --name backup", "", cli.ImageHTTP, true},
		{"serve", "RINGBIN_PLAIN_HTTP=true", cli.ImageHTTP, true},
		{"--auto-init --behind-tls", "", cli.ImageHTTP, true},
		{"--auto-init --tls-cert cert.pem", "", cli.ImageHTTP, true},
	} {
		n := cli.FindNodeProcess(processTable("100", "ringbin "+tt.args, tt.environment), parseServeLine)
		if n == nil {
			t.Fatalf("%+v: found no node", tt)
		}
		if cli.FlagText(n.Serve, "http") != tt.http || cli.IsFlagTrue(n.Serve, "auto-init") != tt.autoInit {
			t.Errorf("%+v: http is %s, and auto-init is %s", tt, cli.FlagText(n.Serve, "http"), cli.FlagText(n.Serve, "auto-init"))
		}
	}
}

func TestImageIgnoresOtherProcesses(t *testing.T) {
	t.Setenv(pathcheck.ImageVolumeVariable, t.TempDir())
	for commandLine, mount := range map[string]string{
		"ringbin serve": "200", "other serve": "100", "ringbin": "100", "ringbin --version": "100", "ringbin --help": "100",
		"ringbin -q standby follow": "100", "ringbin --output json cluster status": "100",
	} {
		if cli.FindNodeProcess(processTable(mount, commandLine, ""), parseServeLine) != nil {
			t.Errorf("%q with the mount %s counts as this container's node", commandLine, mount)
		}
	}
}

func TestImageSecretGoesOnlyToItsNode(t *testing.T) {
	t.Setenv(pathcheck.ImageVolumeVariable, t.TempDir())
	for _, tt := range []struct {
		args, urls string
		want       bool
	}{
		{"serve", "http://127.0.0.1:8080/,http://127.0.0.1:8083", true},
		{"--plain-http", "http://localhost:8080", true},
		{"serve", "http://localhost:8080", false}, // another server can have [::1]:8080
		{"serve", "http://127.0.0.1:8080,http://127.0.0.1:8090", false},
		{"--plain-http", "http://b.example:8080", false},
		{"--http 127.0.0.1:9000", "http://127.0.0.1:8080", false},
		{"--admin=", "http://127.0.0.1:8083", false},
		{"--tls-cert cert.pem", "http://127.0.0.1:8080", false},
	} {
		cmd := parsed(t, "account", "invite")
		if err := cmd.Flags().Set("url", tt.urls); err != nil {
			t.Fatal(err)
		}

		config := cli.FindNodeProcess(processTable("100", "ringbin "+tt.args, ""), parseServeLine).ConfigFor(cmd)
		if _, got := config.Options["cluster-secret-file"]; got != tt.want {
			t.Errorf("%+v: the command gets %v", tt, config.Options)
		}
	}
}

func TestImageHealthCheck(t *testing.T) {
	t.Setenv(pathcheck.ImageVolumeVariable, t.TempDir())
	for _, tt := range []struct {
		args    string
		status  int
		healthy bool
	}{
		{"serve", http.StatusOK, true},
		{"serve", http.StatusServiceUnavailable, false},
		{"serve --join n2", http.StatusServiceUnavailable, true},
	} {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(tt.status) }))
		n := cli.FindNodeProcess(processTable("100", "ringbin "+tt.args+" --admin= --tls-cert cert.pem --http "+server.Listener.Addr().String(), ""), parseServeLine)

		if err := n.CheckHealth(t.Context()); (err == nil) != tt.healthy {
			t.Errorf("%+v: got %v", tt, err)
		}
		server.Close()
	}
}

func TestImageExplainsHowToBeRoot(t *testing.T) {
	t.Setenv(pathcheck.ImageVolumeVariable, t.TempDir())
	add := parsed(t, "drive", "add")

	for kind, needsRoot := range map[storage.Kind]bool{storage.KindForbidden: true, storage.KindInvalid: false} {
		cause := &storage.Error{Kind: kind, Text: "refused"}
		got := cli.ExplainError(add, nil, cause)
		if strings.Contains(cli.ErrorLine(got), "-u 0") != needsRoot || exitcode.ForError(got) != exitcode.ForError(cause) {
			t.Errorf("%v became %q, with the exit code %d", kind, cli.ErrorLine(got), exitcode.ForError(got))
		}
	}
}
