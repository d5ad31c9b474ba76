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
	t.Setenv(imageVolumeVariable, t.TempDir())
	config := filepath.Join(t.TempDir(), "ringbin.toml")
	if err := os.WriteFile(config, []byte(`http = "127.0.0.1:9000"`), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, tt := range []struct {
		args, environment, http string
		autoInit                bool
	}{
		{"serve --data-dir /data", "", defaultHTTP, false},
		{"serve", "RINGBIN_INIT_ACCESS_KEY=admin RINGBIN_INIT_SECRET=password123", defaultHTTP, false},
		{"serve --behind-tls --init-access-key admin", "", defaultHTTP, false},
		{"serve --tls-cert cert.pem", "", defaultHTTP, false},
		{"--auto-init", "", defaultHTTP, true},
		{"--plain-http --auto-init=false", "", defaultHTTP, false},
		{"--plain-http --join n2", "", defaultHTTP, false},
		{"--plain-http --other-site http://b.example", "", defaultHTTP, false},
		{"--plain-http --config " + config, "", "127.0.0.1:9000", true},
		{"--plain-http", "RINGBIN_HTTP=:9001", ":9001", true},
		{"--plain-http", "", imageHTTP, true},
		{"--plain-http --name backup", "", imageHTTP, true},
		{"serve", "RINGBIN_PLAIN_HTTP=true", imageHTTP, true},
		{"--auto-init --behind-tls", "", imageHTTP, true},
		{"--auto-init --tls-cert cert.pem", "", imageHTTP, true},
	} {
		n := findNodeProcess(processTable("100", "ringbin "+tt.args, tt.environment), parseServeLine)
		if n == nil {
			t.Fatalf("%+v: found no node", tt)
		}
		if flagText(n.serve, "http") != tt.http || isFlagTrue(n.serve, "auto-init") != tt.autoInit {
			t.Errorf("%+v: http is %s, and auto-init is %s", tt, flagText(n.serve, "http"), flagText(n.serve, "auto-init"))
		}
	}
}

func TestImageIgnoresOtherProcesses(t *testing.T) {
	t.Setenv(imageVolumeVariable, t.TempDir())
	for commandLine, mount := range map[string]string{
		"ringbin serve": "200", "other serve": "100", "ringbin": "100", "ringbin --version": "100", "ringbin --help": "100",
		"ringbin -q standby follow": "100", "ringbin --output json cluster status": "100",
	} {
		if findNodeProcess(processTable(mount, commandLine, ""), parseServeLine) != nil {
			t.Errorf("%q with the mount %s counts as this container's node", commandLine, mount)
		}
	}
}

func TestImageSecretGoesOnlyToItsNode(t *testing.T) {
	t.Setenv(imageVolumeVariable, t.TempDir())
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

		config := findNodeProcess(processTable("100", "ringbin "+tt.args, ""), parseServeLine).configFor(cmd)
		if _, got := config.options["cluster-secret-file"]; got != tt.want {
			t.Errorf("%+v: the command gets %v", tt, config.options)
		}
	}
}

func TestImageHealthCheck(t *testing.T) {
	t.Setenv(imageVolumeVariable, t.TempDir())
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
		n := findNodeProcess(processTable("100", "ringbin "+tt.args+" --admin= --tls-cert cert.pem --http "+server.Listener.Addr().String(), ""), parseServeLine)

		if err := n.checkHealth(t.Context()); (err == nil) != tt.healthy {
			t.Errorf("%+v: got %v", tt, err)
		}
		server.Close()
	}
}

func TestImageExplainsHowToBeRoot(t *testing.T) {
	t.Setenv(imageVolumeVariable, t.TempDir())
	add := parsed(t, "drive", "add")

	for kind, needsRoot := range map[storage.Kind]bool{storage.KindForbidden: true, storage.KindInvalid: false} {
		cause := &storage.Error{Kind: kind, Text: "refused"}
		got := explainError(add, nil, cause)
		if strings.Contains(errorLine(got), "-u 0") != needsRoot || exitcode.ForError(got) != exitcode.ForError(cause) {
			t.Errorf("%v became %q, with the exit code %d", kind, errorLine(got), exitcode.ForError(got))
		}
	}
}
