package node_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/testcluster/testenv"
)

// TestReplacedSecretIsReported starts a single node with another cluster secret. Health and the log must
// name the cause at every start, until the old secret is back or the affected key is revoked. A rotation
// must not be reported.
func TestReplacedSecretIsReported(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir, right, wrong := t.TempDir(), cluster.NewSecret(), cluster.NewSecret()
	n := openIn(t, dir, right, nil)
	r := rigOf(t, n)
	key := newObjectKey(t, r)
	closeNode(t, n)
	for range 2 {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		n = openIn(t, dir, wrong, func(c *node.Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
		waitUntil(t, "health names the secret", func() bool {
			return slices.ContainsFunc(n.Service().Health().Reasons, func(r health.Reason) bool {
				return r.Code == health.CodeUnreadable && strings.Contains(r.Text, "S3 keys (1)")
			})
		})
		closeNode(t, n)
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		if text := string(must(os.ReadFile(log.Name()))(t)); !strings.Contains(text, "Restore the previous cluster secret file") {
			t.Errorf("the log does not name the next step:\n%s", text)
		}
	}
	unreadable := func(want int64) {
		t.Helper()
		if got := must(n.FindUnreadable(t.Context()))(t); got.Count != want {
			t.Errorf("%+v, want %d unreadable secrets", got, want)
		}
	}
	next := "2" + strings.TrimPrefix(cluster.NewSecret(), "1")
	for _, file := range []string{right, right + "\n" + next, next + "\n" + right, next} {
		n = openIn(t, dir, file, nil)
		unreadable(0)
		key.caller(t, n.Service())
		if err := n.WaitSealed(t.Context()); err != nil {
			t.Fatal(err)
		}
		closeNode(t, n)
	}
	n = openIn(t, dir, wrong, nil)
	defer closeNode(t, n)
	unreadable(1)
	op := must(n.Service().Accounts.AuthenticateOperator(t.Context(), n.AdminToken()))(t)
	must(n.Service().Accounts.RevokeKey(t.Context(), op, r.account, key.id))(t)
	unreadable(0)
}
