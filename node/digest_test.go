package node_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/node/internal/smtptest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

var digestOn = meta.SettingsPatch{ExpiryDigest: new(true)}

func mailThrough(server *smtptest.Server) func(*node.Config) {
	return func(c *node.Config) {
		c.SMTP = accounts.SMTPConfig{Host: "127.0.0.1", Port: server.Addr.Port, From: "bin@example.com", TLS: "none"}
		c.PasteBaseURL = "https://bin.example"
	}
}

func (r *binRig) makeDigestDue() {
	r.t.Helper()
	key := accounts.NewKey{API: accounts.APIHashBin, Name: "laptop", ExpiresInDays: new(2)}
	if _, _, err := r.s(0).Accounts.CreateKey(r.t.Context(), r.op, r.account, key); err != nil {
		r.t.Fatal(err)
	}
	waitUntil(r.t, "the digest can be turned on", func() bool {
		_, err := r.s(0).Operations.SetSettings(r.t.Context(), r.op, digestOn)
		return err == nil
	})
}

func TestDigestNeedsMailServer(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	_, err := r.s(0).Operations.SetSettings(t.Context(), r.op, digestOn)
	if storage.KindOf(err) != storage.KindConflict || !strings.Contains(err.Error(), "smtp-host") {
		t.Errorf("got %v, want a refusal that names the option", err)
	}
}

// TestDigestIsSentByOneNode has two nodes with a mail server, and changes the leader while the mail is being sent.
func TestDigestIsSentByOneNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	server := smtptest.Serve(t, smtptest.Mode{Hold: true})
	r := binRigOf(t, openEdited(t, 3, func(c *node.Config) {
		if c.Name != "n0" {
			mailThrough(server)(c)
		}
	}))
	r.makeDigestDue()
	waitUntil(t, "the mail", func() bool { return len(server.Mails) > 0 })

	for _, n := range r.nodes {
		waitUntil(t, "a change of the leader", func() bool { return n.HandOver(t.Context()) == nil })
	}
	passes := func() {
		for _, n := range r.nodes[1:] {
			waitUntil(t, "a pass", func() bool { return node.SendDigests(t.Context(), n) == nil })
		}
	}
	passes()
	server.ReleaseHeldMail()
	waitUntil(t, "the record", func() bool { return must(node.DigestOf(r.nodes[0], r.account))(t).Sent != 0 })
	passes()

	if len(server.Mails) != 1 {
		t.Errorf("%d mails, want 1", len(server.Mails))
	}
}

func TestRestoredClusterSendsNoDigest(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx, dir, secret := t.Context(), t.TempDir(), cluster.NewSecret()
	saved, restored := filepath.Join(dir, "backup"), filepath.Join(dir, "restored")

	// The original has no mail server, so the digest is still due in its backup.
	original := openIn(t, filepath.Join(dir, "original"), secret, nil)
	waitUntil(t, "the setting", func() bool { return original.Propose(ctx, meta.SetSettings{Patch: digestOn}) == nil })
	rigOf(t, original).makeDigestDue()
	must(backup.Create(ctx, backup.CreateOptions{Dir: saved, Source: node.BackupSourceOf(original)}))(t)
	closeNode(t, original)

	if report := must(backup.Restore(ctx, backup.RestoreOptions{Dir: saved, DataDir: restored}))(t); !report.DigestPaused {
		t.Error("the report does not mention the digest")
	}
	server := smtptest.Serve(t, smtptest.Mode{})
	n := openIn(t, restored, secret, mailThrough(server))
	defer closeNode(t, n)
	if err := node.SendDigests(ctx, n); err != nil || len(server.Mails) > 0 {
		t.Fatalf("%d mails, error %v", len(server.Mails), err)
	}
	waitUntil(t, "the health reason", func() bool {
		return slices.ContainsFunc(n.Service().Health().Reasons, func(r health.Reason) bool { return r.Code == health.CodeEventsPaused })
	})

	must(n.Service().Operations.ResumeEvents(ctx, accounts.Caller{Operator: true}))(t)
	waitUntil(t, "the mail", func() bool { return node.SendDigests(ctx, n) == nil && len(server.Mails) == 1 })
}
