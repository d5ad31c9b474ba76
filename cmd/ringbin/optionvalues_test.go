package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cluster"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/testcluster/testenv"
)

// readServeOptions returns the command "serve" after it has read its flags, one environment variable and a file.
func readServeOptions(t *testing.T, flags, variable, file string) (cmd *cobra.Command, warnings string, err error) {
	t.Helper()
	var stderr strings.Builder
	cmd, _, err = newRootCommand(streams{out: io.Discard, err: &stderr}).Find([]string{"serve"})
	options := map[string]any{}
	if err != nil || toml.Unmarshal([]byte(file), &options) != nil {
		t.Fatal(file, err)
	}
	if err := cmd.ParseFlags(strings.Fields(flags)); err != nil {
		return cmd, "", err
	}
	err = cli.ApplyEnvAndConfig(cmd, options, func(name string) (string, bool) { return strings.CutPrefix(variable, name+"=") })
	return cmd, stderr.String(), err
}

func TestOptionValues(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ flags, variable, file, option, want, warning string }{
		{variable: "RINGBIN_CLUSTER_SECRET=", file: `cluster-secret-file = "s"`, option: "cluster-secret-file", want: "s"},
		{variable: "RINGBIN_BACKUP_KEY_FILE=", file: `backup-key-file = "k"`, option: "backup-key-file", want: "k"},
		{variable: "RINGBIN_OIDC_USER_ROLE=\r", file: `oidc-user-role = "staff"`, option: "oidc-user-role", want: "staff"},
		{variable: "RINGBIN_CAPACITY=", option: "capacity", want: "100"},
		{variable: "RINGBIN_ADMIN=", file: `admin = "127.0.0.1:9"`, option: "admin", want: ""},
		{flags: "--cluster-secret-file=", variable: "RINGBIN_CLUSTER_SECRET=s", option: "cluster-secret", want: "s"},
		{flags: "--backup-key-file=", file: `backup-key-file = "k"`, option: "backup-key-file", want: "", warning: "backup-key-file is ignored"},
		{flags: "--capacity 0200", option: "capacity", want: "200"},
		{variable: "RINGBIN_SMTP_PORT=025", option: "smtp-port", want: "25"},
		{file: `bootstrap-expect = "09"`, option: "bootstrap-expect", want: "9"},
		{file: `backup-keep = "1y"`, option: "backup-keep", want: "365d"},
		{variable: "RINGBIN_TRUSTED_PROXIES=10.0.0.0/8, ::1/128", option: "trusted-proxies", want: "[10.0.0.0/8,::1/128]"},
		{file: `oidc-scopes = ["a", "b"]`, option: "oidc-scopes", want: "[a,b]"},
		{file: `oidc-scopes = []`, option: "oidc-scopes", want: "[]"},
	} {
		cmd, warnings, err := readServeOptions(t, c.flags, c.variable, c.file)
		got := cmd.Flag(c.option).Value.String()
		if err != nil || got != c.want || !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
			t.Errorf("%+v: got %q, warnings %q, error %v", c, got, warnings, err)
		}
	}
}

// TestEveryFlagIsStrict tries every flag of every command, so that a new one can't miss the shared rules.
func TestEveryFlagIsStrict(t *testing.T) {
	t.Parallel()
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
			if strings.Contains(f.Value.Type(), "int") && (f.Value.Set("010") != nil || f.Value.String() != "10") {
				t.Errorf("%s --%s reads 010 as %s", cmd.CommandPath(), f.Name, f.Value)
			}
			takesPath := cli.IsFileFlag(f) || cli.IsDirectoryFlag(f) || strings.HasPrefix(f.Usage, "file ") || strings.HasPrefix(f.Usage, "directory ")
			if takesPath && f.Value.Set("~/x") == nil {
				t.Errorf("%s --%s accepts ~/x", cmd.CommandPath(), f.Name)
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	root := newRootCommand(streams{out: io.Discard, err: io.Discard})
	visit(root)
	export, _, err := root.Find([]string{"account", "export"})
	if err != nil || export.ValidateArgs([]string{"~/x"}) == nil {
		t.Errorf("account export accepts ~/x (%v)", err)
	}
}

func TestConfigCheckRejects(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "secret"), []byte(cluster.NewSecret()), 0o600); err != nil {
		t.Fatal(err)
	}
	for lines, want := range map[string]string{
		`join = ["a.example", "b.example:8081"]`: "",
		`backup-to = 'DIR/backups'`:              "",
		`http = "127.0.0.2:8083"`:                "",

		`data-dir = "~/data"`:                "not expanded",
		`data-dir = "/srv/$NAME"`:            "not expanded",
		`data-dir = ["a", "b"]`:              "a single value",
		`data-dir = 'DIR/secret/data'`:       "must be a directory",
		`backup-to = false`:                  "delete the line",
		`backup-to = 'DIR/secret'`:           "must be a directory",
		`backup-keep = "6M"`:                 "write mo for months",
		`cache-bytes = "1,5GB"`:              "without commas",
		`cache-bytes = -1`:                   "cache-bytes",
		`http = "127.0.0.1:80800"`:           "up to 65535",
		`admin = "8083"`:                     "admin: host:port",
		`http = "localhost:8083"`:            "same port",
		`http = "127.0.0.1:8081"`:            "same port",
		`join = ["http://a.example:8081"]`:   "join: RPC addresses",
		`join = "a.example:8081 b.example"`:  "join: RPC addresses",
		`join = "10.0.0.256"`:                "join: RPC addresses",
		`advertise-host = "a.example:8081"`:  "advertise-host",
		`content-base-url = "files.example"`: "content-base-url",
		`quota-bytes = "5GiB"`:               "ringbin settings set quota_bytes=VALUE",
		"[paste69]\nmax_upload = 1":          "ringbin settings set paste69.max_upload=VALUE",

		"backup-to = 'DIR/b'\nbackup-key-file = 'DIR/missing'":                                "backup-key-file",
		"backup-to = 's3:http://127.0.0.1:9/bucket'\nbackup-credentials-file = 'DIR/missing'": "backup-credentials-file",
	} {
		file := map[string]any{"data-dir": filepath.Join(dir, "data"), "cluster-secret-file": filepath.Join(dir, "secret")}
		if err := toml.Unmarshal([]byte(strings.ReplaceAll(lines, "DIR", dir)), &file); err != nil {
			t.Fatal(err)
		}
		text, err := toml.Marshal(file)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, "ringbin.toml")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}

		code, _, problems := failing("config", "check", path)
		if (code == 0) != (want == "") || !strings.Contains(problems, want) {
			t.Errorf("%s: got exit status %d and %q, want %q", lines, code, problems, want)
		}
	}
}
