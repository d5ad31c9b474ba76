package node

import (
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/storage/meta"
)

// TestKeyringFollowsRotation checks that a stored secret is readable with only the new cluster secret
// after, and not before, it has been re-encrypted.
func TestKeyringFollowsRotation(t *testing.T) {
	t.Parallel()
	p := newFoundedParts(t)
	first, second := cluster.NewSecret(), "2"+strings.TrimPrefix(cluster.NewSecret(), "1")
	sealer, err := newKeyring(p.localView, keyringConfig{SecretGiven: true}, parseTrust(t, first), p.state).sealer(cluster.SealWebhooks)
	mustSucceed(t, err)
	mustSucceed(t, p.state.RunCommand(t.Context(), meta.SetWebhook{Name: "hook", URL: "http://localhost/", Sealed: sealer.Seal([]byte("token"), []byte("hook"))}))

	rotated := newKeyring(p.localView, keyringConfig{SecretGiven: true}, parseTrust(t, second), p.state)
	if reason, _, err := rotated.checkStoredSecrets(); err != nil || reason.Count != 1 {
		t.Errorf("before re-encryption: %+v, %v; want one unreadable secret", reason, err)
	}
	rotating := newKeyring(p.localView, keyringConfig{SecretGiven: true}, parseTrust(t, second, first), p.state)
	for _, want := range []bool{true, false} {
		if _, stale, err := rotating.checkStoredSecrets(); err != nil || stale != want {
			t.Errorf("the old secret is needed: %v, %v; want %v", stale, err, want)
		}
		mustSucceed(t, rotating.reencryptAllSecrets(t.Context()))
	}
	if reason, _, err := rotated.checkStoredSecrets(); err != nil || reason.Count != 0 {
		t.Errorf("after re-encryption: %+v, %v; want no unreadable secret", reason, err)
	}
	hook, _, err := p.fsm.Webhook("hook", 0)
	mustSucceed(t, err)
	if token, err := rotated.webhookToken(hook); err != nil || token != "token" {
		t.Errorf("token %q, %v", token, err)
	}
}
