package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringbin/api"
	"ringbin/cluster"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/testcluster/testenv"
)

func localConfig(t *testing.T, name string, secret []byte) node.Config {
	t.Helper()
	return node.Config{
		DataDir: t.TempDir(), Name: name, Secret: secret, FreeFloorBytes: -1, CacheBytes: 1 << 20,
		HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
}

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
	defer func() { _ = n.Close(t.Context()) }()
	var out bytes.Buffer
	var transport losesFirstSuccess
	url := "http://" + n.Addresses().HTTP
	root := newRootCommand(streams{in: strings.NewReader(""), out: &out, err: io.Discard})
	root.SetArgs([]string{"init", "--url", url, "--admin-token", n.AdminToken(), "--output", "json"})
	if err := root.ExecuteContext(cli.WithTransport(t.Context(), &transport)); err != nil || !transport.lost {
		t.Fatalf("init: %v; a response was lost: %t", err, transport.lost)
	}
	var r initJSON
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

func TestOperatorCommandsFindThePackagedNode(t *testing.T) {
	t.Parallel()
	packaged := filepath.Join(t.TempDir(), "ringbin.toml")
	if err := os.WriteFile(packaged, fmt.Appendf(nil, "data-dir = 'd'\nname = 'a'\ncluster-secret = %q\n", cluster.NewSecret()), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]error{"": nil, "--url https://other.example": cli.ErrNoSecret, "--config other.toml": cli.ErrNoSecret} {
		cmd := &cobra.Command{Use: "try"}
		o, name := cli.AddOperatorFlags(cmd), cmd.Flags().String("name", "", "")
		testRoot().AddCommand(cmd)
		if err := cmd.ParseFlags(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		cmd.SetContext(cli.WithPackagedConfig(t.Context(), packaged))
		c, err := o.OperatorClient()
		if !errors.Is(err, want) || *name != "" || err == nil && (c.Key == "" || o.URLs[0] != "http://"+cli.DefaultAdmin) {
			t.Errorf("%q uses %s, with the name %q: %v", args, o.URLs, *name, err)
		}
	}
}
