package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/health"
	"ringbin/storage/meta"
)

func TestDoctorReady(t *testing.T) {
	t.Parallel()
	for status, passes := range map[string]bool{"degraded": true, "unavailable": false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"status":%q,"ready":%t,"reasons":["node_down"]}`, status, passes)
		}))
		t.Cleanup(server.Close)
		var out strings.Builder
		root := newRootCommand(streams{in: strings.NewReader(""), out: &out, err: io.Discard})
		root.SetArgs([]string{"doctor", "--ready", "--admin-url", server.URL})
		if err := root.ExecuteContext(t.Context()); (err == nil) != passes || !strings.Contains(out.String(), "node_down") {
			t.Errorf("%s: %v\n%s", status, err, out.String())
		}
	}
}

func TestDoctorUsesFreeFloorOfNode(t *testing.T) {
	t.Parallel()
	data, config := t.TempDir(), filepath.Join(t.TempDir(), "ringbin.toml")
	admin := "--admin-url=" + olderNode(t, meta.LevelNewest, meta.LevelNewest, "", "", "")
	for _, c := range []struct {
		floor, flag string
		isLow       bool
	}{
		{`"1000TiB"`, "--config=" + config, true},
		{`"1000TiB"`, "--data-dir=" + data, true},
		{`"1000TiB"`, "--data-dir=" + t.TempDir(), false},
		{`"1KiB"`, "--config=" + config, false},
		{"-1", "--data-dir=" + data, false},
	} {
		if err := os.WriteFile(config, fmt.Appendf(nil, "data-dir = %q\nfree-floor-bytes = %s\n", data, c.floor), 0o600); err != nil {
			t.Fatal(err)
		}

		var out strings.Builder
		root := newRootCommand(streams{in: strings.NewReader(""), out: &out, err: io.Discard})
		root.SetArgs([]string{"doctor", admin, c.flag})
		err := root.ExecuteContext(cli.WithPackagedConfig(t.Context(), config))

		got := out.String()
		isLow := strings.Contains(got, "is 1099511627776000") || c.floor != `"1000TiB"` && strings.Contains(got, "disk_low")
		if isLow != c.isLow || !strings.Contains(got, "this machine") {
			t.Errorf("%+v: %v\n%s", c, err, got)
		}
	}
}

// olderNode is the admin port of a node whose release supports the cluster level `level`.
func olderNode(t *testing.T, level, clusterLevel meta.Level, token, reasons, settings string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/healthz":
			fmt.Fprintf(w, `{"status":"ok","ready":true,"reasons":[%s]}`, reasons)
		case r.URL.Path == "/metrics":
			fmt.Fprintf(w, "# TYPE ringbin_known_level gauge\nringbin_cluster_level %d\nringbin_known_level %d\n", clusterLevel, level)
		case level == meta.LevelNewest:
			t.Errorf("an upgraded node is asked for %s", r.URL.Path)
		case r.Header.Get("Authorization") != "Bearer "+token:
			http.Error(w, "{}", http.StatusUnauthorized)
		default:
			io.WriteString(w, settings)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestDoctorBeforeUpgrade(t *testing.T) {
	t.Parallel()
	secret, other := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "other")
	ringbin(t, "", "secret", "-o", secret)
	ringbin(t, "", "secret", "-o", other)
	token := ringbin(t, "", "admin", "token", "--cluster-secret-file", secret)

	const usual = `{"undo":true,"free_quota_bytes":1,"paste69":{"keys_mode":"closed"}}`
	const ofFirstRelease = `{"paste69":{"keys_mode":"open"}}`
	for _, c := range []struct {
		name              string
		level             meta.Level
		clusterLevel      meta.Level // 0: the node's level
		secret            string
		reasons, settings string
		want              string // the codes of the findings
	}{
		{name: "upgraded", level: meta.LevelNewest, secret: secret},
		{name: "defaults", level: meta.LevelFloor, secret: secret, settings: usual},
		{name: "no secret", level: meta.LevelFloor, settings: usual, want: "upgrade_unchecked"},
		{name: "wrong secret", level: meta.LevelFloor, secret: other, settings: usual, want: "upgrade_unchecked"},
		{name: "older member", level: meta.LevelFloor, clusterLevel: meta.LevelFloor - 2, secret: secret, settings: usual, want: "upgrade_needs_stop"},
		{name: "below the floor", level: meta.LevelFloor - 1, secret: secret, settings: usual, want: "upgrade_needs_stop"},
		{name: "old settings", level: meta.LevelFloor, secret: secret, settings: ofFirstRelease, want: "upgrade_keys_mode upgrade_undo upgrade_quotas"},
		{name: "logged links", level: meta.LevelFloor, secret: secret, settings: strings.Replace(usual, "closed", "log", 1), want: "upgrade_keys_mode"},
		{name: "no quotas on purpose", level: meta.LevelFloor, secret: secret, settings: `{"undo":true,"unlimited_ok":true}`},
		{
			name: "former reasons", level: meta.LevelFloor, secret: secret, settings: usual,
			reasons: `{"code":"secret_ignored"},{"code":"digest_failed"}`, want: "secret_ignored digest_failed",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			at := olderNode(t, c.level, cmp.Or(c.clusterLevel, c.level), token, c.reasons, c.settings)
			code, out, problems := failing("doctor", "--output=json", "--admin-url="+at, "--cluster-secret-file="+c.secret)

			var nodes []struct {
				Status   string
				Findings []health.Finding
			}
			if err := json.Unmarshal([]byte(out), &nodes); err != nil || len(nodes) != 1 {
				t.Fatalf("%v: %s%s", err, out, problems)
			}
			if (nodes[0].Status == "ok") != (c.want == "") {
				t.Errorf("the node is %s with the findings %q", nodes[0].Status, c.want)
			}
			var codes []string
			for _, f := range nodes[0].Findings {
				codes = append(codes, f.Code)
			}
			if got := strings.Join(codes, " "); got != c.want || (code == 0) != (c.want == "") {
				t.Errorf("status %d with the findings %q, want %q", code, got, c.want)
			}
			if strings.Contains(out, "newer version") {
				t.Errorf("an older node is called newer: %s", out)
			}
		})
	}
}
