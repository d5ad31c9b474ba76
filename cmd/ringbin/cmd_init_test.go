package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/service/accounts"
)

// losesFirstSuccess is a transport that drops the first successful response.
type losesFirstSuccess struct{ lost bool }

func (l *losesFirstSuccess) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || resp.StatusCode != http.StatusCreated || l.lost {
		return resp, err
	}
	l.lost = true
	return nil, errors.Join(io.ErrUnexpectedEOF, resp.Body.Close())
}

// TestInitSurvivesALostResponse also starts init before the node is ready.
func TestInitSurvivesALostResponse(t *testing.T) {
	t.Parallel()
	n, err := node.Open(t.Context(), localConfig(t, "n1", []byte(cluster.NewSecret())), api.New)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = closeNode(n, faultDrain) }()
	var out bytes.Buffer
	var transport losesFirstSuccess
	url := "http://" + n.Addresses().HTTP
	root := newRootCommand(streams{in: strings.NewReader(""), out: &out, err: io.Discard})
	root.SetArgs([]string{"init", "--url", url, "--admin-token", n.AdminToken(), "--output", "json"})
	if err := root.ExecuteContext(withTransport(t.Context(), &transport)); err != nil || !transport.lost {
		t.Fatalf("init: %v; a response was lost: %t", err, transport.lost)
	}
	var r initResult
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || r.URL != url {
		t.Fatalf("%v: %s", err, &out)
	}
	if c, err := n.Service().Accounts.Authenticate(t.Context(), accounts.APIHashBin, r.Key); err != nil || c.Account != r.Account {
		t.Errorf("the printed key belongs to %q, want %q: %v", c.Account, r.Account, err)
	}
	if _, secret, err := n.Service().Accounts.Key(t.Context(), r.AccessKey); err != nil || secret != r.Secret {
		t.Errorf("the printed S3 key does not work: %v", err)
	}
}

func TestInitFindsThePackagedNode(t *testing.T) {
	t.Parallel()
	packaged := filepath.Join(t.TempDir(), "ringbin.toml")
	if err := os.WriteFile(packaged, readSource(t, "cmd/ringbin/package/ringbin.toml"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ args, secretFile, url string }{
		{"", "/etc/ringbin/cluster.secret", "http://127.0.0.1:8083"},
		{"--url http://localhost:9000", "/etc/ringbin/cluster.secret", "http://localhost:9000"},
		{"--url https://other.example", "", "https://other.example"},
		{"--admin-token t", "", "http://127.0.0.1:8080"},
	} {
		cmd := &cobra.Command{Use: "try"}
		o := addOperatorFlags(cmd)
		testRoot().AddCommand(cmd)
		if err := cmd.ParseFlags(strings.Fields(c.args)); err != nil {
			t.Fatal(err)
		}
		err := findLocalSecret(o, packaged, new(string)) // it also fails if ringbin is installed on this machine
		if o.secretFile != c.secretFile || o.urls[0] != c.url {
			t.Errorf("%q uses %q for %s: %v", c.args, o.secretFile, o.urls, err)
		}
	}
	denied := adviseSudo(&fs.PathError{Op: "open", Path: "/etc/ringbin/cluster.secret", Err: fs.ErrPermission})
	if denied == nil || !strings.Contains(denied.Error(), "sudo ringbin init") {
		t.Errorf("an unreadable secret is reported as %v", denied)
	}
}

func TestOperatorCommandsFindThePackagedNode(t *testing.T) {
	t.Parallel()
	packaged := filepath.Join(t.TempDir(), "ringbin.toml")
	if err := os.WriteFile(packaged, fmt.Appendf(nil, "data-dir = 'd'\nname = 'a'\ncluster-secret = %q\n", cluster.NewSecret()), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]error{"": nil, "--url https://other.example": errNoSecret, "--config other.toml": errNoSecret} {
		cmd := &cobra.Command{Use: "try"}
		o, name := addOperatorFlags(cmd), cmd.Flags().String("name", "", "")
		testRoot().AddCommand(cmd)
		if err := cmd.ParseFlags(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		token, err := o.packagedOperatorToken(packaged)
		if !errors.Is(err, want) || *name != "" || err == nil && (token == "" || o.urls[0] != "http://"+defaultAdmin) {
			t.Errorf("%q uses %s, with the name %q: %v", args, o.urls, *name, err)
		}
	}
}
