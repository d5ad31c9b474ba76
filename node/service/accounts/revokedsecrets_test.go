package accounts

import (
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestNoPathTakesARevokedSecret(t *testing.T) {
	t.Parallel()
	for _, level := range []meta.Level{meta.Level7, meta.Level8} {
		for _, first := range []NewKey{{}, {AccessKey: "app"}, {Secret: "chosen-secret"}, {AccessKey: "app", Secret: "chosen-secret"}} {
			r, ctx := newRig(t, level), t.Context()
			create := func(id, secret string) error {
				return statetest.ErrorOf3(r.s.CreateKey(ctx, operator, r.account, NewKey{API: meta.APIS3, Name: "k", AccessKey: id, Secret: secret}))
			}
			reads := &meta.KeyPolicy{Text: "{}", Statements: meta.ScopePolicy(meta.S3Read)}
			importKey := func(id, secret string) error {
				return statetest.ErrorOf(r.s.ImportKey(ctx, operator, r.account, KeyImport{AccessKey: id, Secret: secret, Name: "k", Policy: reads}))
			}

			first.API, first.Name = meta.APIS3, "k"
			k, leaked, err := r.s.CreateKey(ctx, operator, r.account, first)
			statetest.ExpectCode(t, "the first key", err, "")
			statetest.ExpectCode(t, "a key that shares its secret", importKey("twin", leaked), "")
			statetest.ExpectCode(t, "a key with another secret", importKey("other", "another-secret"), "")
			statetest.ExpectCode(t, "the revocation", statetest.ErrorOf(r.s.RevokeKey(ctx, operator, r.account, k.ID)), "")

			for path, err := range map[string]error{
				"the same id":      create(k.ID, leaked),
				"another id":       create("app2", leaked),
				"a generated id":   create("", leaked),
				"an import":        importKey(k.ID, leaked),
				"an import's news": importKey("other", leaked),
				"a rotation":       r.s.RotateImportedKey(ctx, operator, r.account, "other", leaked),
			} {
				statetest.ExpectCode(t, path, err, errcode.KeyRevoked)
			}
			statetest.ExpectCode(t, "a repeated import of the twin", importKey("twin", leaked), "")
			statetest.ExpectCode(t, "a new secret", create(k.ID, "a-new-secret"), "")
		}
	}
}

func TestResealKeyNeedsItsSecret(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, meta.Level8), t.Context()
	statetest.ExpectCode(t, "create", statetest.ErrorOf3(r.s.CreateKey(ctx, operator, r.account, NewKey{API: meta.APIS3, Name: "k", AccessKey: "root", Secret: "the-password"})), "")
	statetest.ExpectCode(t, "damage", r.s.state.RunCommand(ctx, meta.ResealS3Key{ID: "root", Sealed: []byte{1}}), "")

	for _, secret := range []string{"a-wrong-one", "the-password"} {
		resealed, err := r.s.ResealKey(ctx, operator, r.account, "root", secret)
		statetest.ExpectCode(t, secret, err, "")
		_, _, err = r.s.Key(ctx, "root")
		if want := secret == "the-password"; resealed != want || (err == nil) != want {
			t.Errorf("%s: resealed is %t, and the lookup returns %v", secret, resealed, err)
		}
	}
}
