package node_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

var firstKey = node.InitConfig{AccessKey: "first", Secret: "the-first-secret-of-this-test", Buckets: []string{"photos", "backups", "photos"}}

func accountsOf(t *testing.T, n *node.Node) []meta.Account {
	t.Helper()
	return must(n.Service().Accounts.Accounts(t.Context(), accounts.Caller{Operator: true}, "", 10, ""))(t).Items
}

// TestThreeNodesInitOnce also checks that a node has the key and the buckets as soon as it is ready.
func TestThreeNodesInitOnce(t *testing.T) {
	t.Parallel()
	for i, n := range openEdited(t, 3, func(c *node.Config) { c.Init = firstKey }) {
		s := n.Service()
		if !s.Objects.Knows("photos") || !s.Objects.Knows("backups") {
			t.Errorf("node %d is ready without the buckets", i)
		}
		if _, secret, err := s.Accounts.Key(t.Context(), "first"); err != nil || secret != firstKey.Secret {
			t.Errorf("node %d has the secret %q: %v", i, secret, err)
		}
		if all := accountsOf(t, n); len(all) != 1 {
			t.Errorf("node %d has the accounts %+v", i, all)
		}
		if got := s.Settings(); got.FreeQuotaBytes != 0 || got.Paste69.AnonymousUploads || got.ConcurrentIP == 0 {
			t.Errorf("node %d lacks the private settings, or the defaults of a new cluster: %+v", i, got)
		}
		if s.Config().Init.Secret != "" {
			t.Error("Service.Config returns the secret")
		}
	}
}

func TestLaterInitOptionsChangeNothing(t *testing.T) {
	t.Parallel()
	dir, secret := t.TempDir(), cluster.NewSecret()
	other := node.InitConfig{AccessKey: "first", Secret: "another-secret-of-this-test", Buckets: []string{"later"}}
	for _, start := range []struct {
		init node.InitConfig
		logs string
	}{{firstKey, "initialized a private server"}, {firstKey, "already applied"}, {other, "init options are ignored"}} {
		log := must(os.Create(filepath.Join(t.TempDir(), "log")))(t)
		n := openIn(t, dir, secret, func(c *node.Config) {
			c.Init, c.Logger = start.init, slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		})
		if _, got, err := n.Service().Accounts.Key(t.Context(), "first"); err != nil || got != firstKey.Secret || n.Service().Objects.Knows("later") {
			t.Errorf("%s: the secret is %q, or there is a new bucket: %v", start.logs, got, err)
		}
		closeNode(t, n)
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		if text := string(must(os.ReadFile(log.Name()))(t)); !strings.Contains(text, start.logs) || strings.Contains(text, "secret-of-this-test") {
			t.Errorf("the log lacks %q, or has a secret:\n%s", start.logs, text)
		}
	}
}

func TestInitWithAMailServerIsPrivate(t *testing.T) {
	t.Parallel()
	n := openEdited(t, 1, func(c *node.Config) {
		c.PasteBaseURL, c.SMTP = "https://a.example/", node.SMTPConfig{Host: "127.0.0.1", From: "ringbin@a.example", TLS: "starttls"}
	})[0]
	first := accounts.FirstAccount{}.WithRandomKeys()
	if _, err := n.Service().Operations.Init(t.Context(), accounts.Caller{}, first); err == nil {
		t.Fatal("an anonymous caller initialized the cluster")
	}
	done := must(n.Service().Operations.Init(t.Context(), accounts.Caller{Operator: true}, first))(t)
	if len(done.Warnings) != 0 || !n.Service().Accounts.IsPrivateServer() {
		t.Errorf("the warnings are %q, or the server is not private", done.Warnings)
	}
	if got := n.Service().SiteURL(); got != "https://a.example" {
		t.Errorf("the site is at %s", got)
	}
}
