package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cluster"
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

func TestConfigCheckRefusesAmbiguousRetention(t *testing.T) { //nolint:paralleltest // a node's options tune the garbage collector
	code, _, remarks := failing("config", "check", writeSiteConfig(t, "ringbin.toml", "backup-to='DIR-backup'; backup-keep='30m'"))
	if code == 0 || !strings.Contains(remarks, "mo for months") {
		t.Errorf("exit status %d, %s", code, remarks)
	}
}
