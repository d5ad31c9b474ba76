package serve

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
)

func TestInitFindsThePackagedNode(t *testing.T) {
	t.Parallel()
	const packaged = "../../package/ringbin.toml"
	for _, c := range []struct{ args, secretFile, url string }{
		{"", "/etc/ringbin/cluster.secret", "http://127.0.0.1:8083"},
		{"--url http://localhost:9000", "/etc/ringbin/cluster.secret", "http://localhost:9000"},
		{"--url https://other.example", "", "https://other.example"},
		{"--admin-token t", "", "http://127.0.0.1:8080"},
	} {
		cmd := &cobra.Command{Use: "try"}
		o := cli.AddOperatorFlags(cmd)
		newNodeRoot().AddCommand(cmd)
		if err := cmd.ParseFlags(strings.Fields(c.args)); err != nil {
			t.Fatal(err)
		}
		err := findLocalSecret(o, packaged, new(string)) // it also fails if ringbin is installed on this machine
		if o.SecretFile != c.secretFile || o.URLs[0] != c.url {
			t.Errorf("%q uses %q for %s: %v", c.args, o.SecretFile, o.URLs, err)
		}
	}
	denied := cli.AdviseSudo(&fs.PathError{Op: "open", Path: "/etc/ringbin/cluster.secret", Err: fs.ErrPermission})
	if denied == nil || !strings.Contains(denied.Error(), "sudo ringbin init") {
		t.Errorf("an unreadable secret is reported as %v", denied)
	}
}
