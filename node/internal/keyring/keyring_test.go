package keyring

import (
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node/internal/viewtest"
	"ringbin/storage/meta"
)

// TestKeyringFollowsRotation checks that a stored secret is readable with only the new cluster secret
// after, and not before, it has been re-encrypted.
func TestKeyringFollowsRotation(t *testing.T) {
	t.Parallel()
	v, st := viewtest.New(t)
	first, second := cluster.NewSecret(), "2"+strings.TrimPrefix(cluster.NewSecret(), "1")
	sealer, err := New(v, Config{SecretGiven: true}, viewtest.Trust(t, first), st).Sealer(cluster.SealWebhooks)
	viewtest.Must(t, err)
	viewtest.Must(t, st.RunCommand(t.Context(), meta.SetWebhook{Name: "hook", URL: "http://localhost/", Sealed: sealer.Seal([]byte("token"), []byte("hook"))}))

	rotated := New(v, Config{SecretGiven: true}, viewtest.Trust(t, second), st)
	if reason, _, err := rotated.CheckStoredSecrets(); err != nil || reason.Count != 1 {
		t.Errorf("before re-encryption: %+v, %v; want one unreadable secret", reason, err)
	}
	rotating := New(v, Config{SecretGiven: true}, viewtest.Trust(t, second, first), st)
	for _, want := range []bool{true, false} {
		if _, stale, err := rotating.CheckStoredSecrets(); err != nil || stale != want {
			t.Errorf("the old secret is needed: %v, %v; want %v", stale, err, want)
		}
		viewtest.Must(t, rotating.reencryptAllSecrets(t.Context()))
	}
	if reason, _, err := rotated.CheckStoredSecrets(); err != nil || reason.Count != 0 {
		t.Errorf("after re-encryption: %+v, %v; want no unreadable secret", reason, err)
	}
	hook, _, err := v.FSM.Webhook("hook", 0)
	viewtest.Must(t, err)
	if token, err := rotated.WebhookToken(hook); err != nil || token != "token" {
		t.Errorf("token %q, %v", token, err)
	}
}
