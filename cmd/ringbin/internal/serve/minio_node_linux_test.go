package serve

import (
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/accounts"
	"ringbin/testcluster"
)

func TestStartNeverRevivesARootPassword(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1, testcluster.Options{})
	account, _ := c.Account(0)
	s, operator := c.Node(0).Service(), accounts.Caller{Operator: true}
	works := func(user, password string) bool {
		_, secret, err := s.Accounts.Key(t.Context(), user)
		return err == nil && secret == password
	}
	start := func(user, password string, succeeds bool) {
		t.Helper()
		m := minioNode{user: user, password: password, s: s, operator: operator, account: account}
		err := m.applyKey(t.Context())
		asksForAnother := err != nil && strings.Contains(cli.ErrorLine(err), "MINIO_ROOT_PASSWORD")
		if asksForAnother == succeeds || works(user, password) != succeeds {
			t.Fatalf("a start as %s with %s: %v", user, password, err)
		}
	}

	start("root", "first-password", true)
	start("root", "first-password", true)
	start("root", "second-password", true)
	start("root", "first-password", false)
	if !works("root", "second-password") {
		t.Error("the key that a refused start has found no longer works")
	}

	start("admin", "second-password", true)
	if works("root", "second-password") {
		t.Error("the former user still works")
	}
	start("admin", "second-password", true)

	if _, err := s.Accounts.RevokeKey(t.Context(), operator, account, "admin"); err != nil {
		t.Fatal(err)
	}
	start("admin", "second-password", false)
	start("other", "second-password", false)
	start("admin", "third-password", true)
}
