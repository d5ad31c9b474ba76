package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/ringbin/internal/cli"
)

// TestEveryOptionFileIsDecoded gives each option that names a file one that only package optionfile can explain, so that
// a new option can't bypass that package.
func TestEveryOptionFileIsDecoded(t *testing.T) {
	t.Parallel()
	const client, check = " --url http://127.0.0.1:1 --timeout 1ms", "config check CONFIG"
	const bucket = "backup-to = 's3:https://127.0.0.1:1/bucket'\n"
	uses := map[string]struct{ command, config string }{
		"config":                  {command: "balance --config BAD" + client},
		"ca-file":                 {command: "balance --key k --ca-file BAD" + client},
		"key-file":                {command: "balance --key-file BAD" + client},
		"paste-key-file":          {command: "paste GOOD --paste-key-file BAD" + client},
		"password-file":           {command: "paste GOOD --password-file BAD" + client},
		"admin-token-file":        {command: "cluster status --admin-token-file BAD" + client},
		"cluster-secret-file":     {command: "cluster status --cluster-secret-file BAD" + client},
		"secret-file":             {command: "key create --key k --secret-file BAD" + client},
		"token-file":              {command: "s3 target add hook http://127.0.0.1:1 --admin-token t --token-file BAD" + client},
		"from-key-file":           {command: "account fetch jsonbin DIR --from http://127.0.0.1:1 --from-key-file BAD"},
		"from-secret-file":        {command: "bucket import --key k --from http://127.0.0.1:1 --from-access-key id --from-secret-file BAD" + client},
		"from-session-token-file": {command: "bucket import --key k --from http://127.0.0.1:1 --from-access-key id --from-secret-file GOOD --from-session-token-file BAD" + client},
		"from-ca-file":            {command: "bucket import --key k --from http://127.0.0.1:1 --from-access-key id --from-secret-file GOOD --from-ca-file BAD" + client},
		"ids":                     {command: "account fetch jsonbin DIR --from http://127.0.0.1:1 --ids BAD"},
		"other-site-ca-file":      {command: "standby follow --data-dir DIR --admin-token t --other-site https://127.0.0.1:1 --other-site-ca-file BAD"},
		"tls-cert":                {check, "tls-cert = 'BAD'\ntls-key = 'GOOD'"},
		"tls-key":                 {check, "tls-cert = 'GOOD'\ntls-key = 'BAD'"},
		"smtp-password-file":      {check, "smtp-password-file = 'BAD'"},
		"init-secret-file":        {check, "init-secret-file = 'BAD'"},
		"oidc-client-secret-file": {check, "oidc-issuer = 'https://id.example'\noidc-client-id = 'id'\noidc-client-secret-file = 'BAD'"},
		"backup-key-file":         {check, bucket + "backup-key-file = 'BAD'"},
		"backup-credentials-file": {check, bucket + "backup-credentials-file = 'BAD'"},
		"backup-ca-file":          {check, bucket + "backup-credentials-file = 'GOOD'\nbackup-ca-file = 'BAD'"},
	}
	notText := []string{"file", "lost-file", "audit-log", "geoip-file"} // three are written, and one is binary
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
			if _, tried := uses[f.Name]; cli.IsFileFlag(f) && !tried && !slices.Contains(notText, f.Name) {
				t.Errorf("%s --%s: read the file with package optionfile, and add the option to this test", cmd.CommandPath(), f.Name)
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(newRootCommand(streams{out: io.Discard, err: io.Discard}))

	dir := t.TempDir()
	paths := strings.NewReplacer("BAD", filepath.Join(dir, "bad"), "GOOD", filepath.Join(dir, "good"), "CONFIG", filepath.Join(dir, "config"), "DIR", filepath.Join(dir, "dir"))
	for option, use := range uses {
		for name, content := range map[string]string{"BAD": "UTF-8\n\xff\xfe1\x006\x00", "GOOD": "id secret\n", "CONFIG": "data-dir = 'DIR'\n" + use.config} {
			if err := os.WriteFile(paths.Replace(name), []byte(paths.Replace(content)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		args := strings.Fields(use.command)
		for i := range args {
			args[i] = paths.Replace(args[i])
		}
		var stderr strings.Builder
		if run(streams{in: strings.NewReader(""), out: io.Discard, err: &stderr}, args) == 0 || !strings.Contains(stderr.String(), "parts in UTF-8 and UTF-16") {
			t.Errorf("%s: %s", option, stderr.String())
		}
	}
}
