//go:build !quick

package release_test

import (
	"fmt"
	"net/http"
	"testing"

	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// forFixturesSince140 runs a test for each fixture of 1.4.0 or a later release.
func forFixturesSince140(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	testenv.Long(t)
	t.Parallel()
	for name, f := range fixtures(t) {
		if f.Level < meta.Level7 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, f)
		})
	}
}

// TestFixtureUnfinishedWork undoes the changes, redeems the links, and pays for the expired uploads that a release left.
func TestFixtureUnfinishedWork(t *testing.T) {
	forFixturesSince140(t, func(t *testing.T, f *fixture) {
		t.Helper()
		f.check(t, extractArchive(t, f.archive("data")), f.scripts("members", "finish")...)
	})
}

// TestFixtureUnfinishedRestores continues the restore that a release began.
func TestFixtureUnfinishedRestores(t *testing.T) {
	forFixturesSince140(t, func(t *testing.T, f *fixture) {
		t.Helper()
		dir := extractArchive(t, f.archive("restoring"))
		r, err := backup.Restore(t.Context(), backup.RestoreOptions{Dir: extractArchive(t, f.archive("backup")), DataDir: dir, Secret: []byte(f.Secret)})
		if err != nil || !r.Resumed || len(r.Lost) > 0 {
			t.Fatalf("restored %+v: %v", r, err)
		}
		f.check(t, dir, f.reads(f.writeAfterRestore(t))...)
	})
}

// warnedAddress belongs to the account that got an expiry digest from the release.
const warnedAddress = "ned@example.com"

// TestFixtureDigests checks that the digest that a release has sent is not sent again.
func TestFixtureDigests(t *testing.T) {
	forFixturesSince140(t, func(t *testing.T, f *fixture) {
		t.Helper()
		mailbox := startMailbox(t)
		r, _ := f.open(t, extractArchive(t, f.archive("data")), f.Time, func(c *node.Config) {
			c.SMTP = node.SMTPConfig{Host: mailbox.addr(), From: mailSender, TLS: "none"}
			c.PasteBaseURL = baseURL
			c.Network = routedNetwork{routes: map[string]string{"http://" + mailbox.addr(): mailbox.addr()}}
		})

		// The second digest comes from a later pass over the accounts, so one pass has then visited them all.
		operator := r.Node.AdminToken()
		for _, address := range []string{"first@example.com", "second@example.com"} {
			account := r.Call(t, http.MethodPost, "/api/admin/accounts", operator, fmt.Sprintf(`{"email": %q, "name": "New"}`, address))
			r.Call(t, http.MethodPost, "/api/admin/accounts/"+account.JSONMember(t, "id")+"/apikeys", operator, `{"name": "brief", "expiresInDays": 2}`)
			mailbox.waitForMail(t, address)
		}
		if text := mailbox.mailTo(warnedAddress); text != "" {
			t.Errorf("the digest was sent again:\n%s", text)
		}
	})
}
