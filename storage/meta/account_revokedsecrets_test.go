package meta

import (
	"fmt"
	"testing"

	"ringbin/storage/errcode"
)

func chosenKey(account string, n byte) CreateS3Key {
	return CreateS3Key{ID: "app", Account: account, Hash: secret(n), Sealed: []byte{1}, Chosen: true, Reassign: true, Policy: &KeyPolicy{Statements: ScopePolicy(S3Read)}}
}

// In each history, the id "app" loses the secret 50.
func TestRevokedSecretNeverReturns(t *testing.T) {
	t.Parallel()
	leaked, revoke := chosenKey("ann", 50), RevokeKey{"ann", "app"}
	rotations := []Command{ImportS3Key{Key: leaked}}
	for n := range byte(revokedImportsMax + 2) {
		rotations = append(rotations, RotateImportedKey{Account: "ann", ID: "app", Hash: secret(60 + n), Sealed: []byte{1}})
	}

	for name, row := range map[string]struct{ atLevel7, atLevel8 []Command }{
		"revoked":                    {nil, []Command{leaked, revoke}},
		"revoked before the upgrade": {[]Command{leaked, revoke}, nil},
		"its id was reused":          {[]Command{leaked, revoke}, []Command{chosenKey("ann", 51), revoke}},
		"another account has its id": {[]Command{leaked, revoke}, []Command{chosenKey("bob", 51), RevokeKey{"bob", "app"}}},
		"imported and reused before": {[]Command{ImportS3Key{Key: leaked}, revoke, chosenKey("ann", 51), revoke}, nil},
		"replaced by an import":      {nil, []Command{ImportS3Key{Key: leaked}, ImportS3Key{Key: chosenKey("ann", 51)}}},
		"rotated many times":         {nil, rotations},
	} {
		w := newUndoWorld(t)
		for _, c := range row.atLevel7 {
			w.must(c)
		}
		w.must(w.raise(Level8))
		for _, c := range row.atLevel8 {
			w.must(c)
		}

		for _, c := range []Command{leaked, chosenKey("bob", 50), ImportS3Key{Key: leaked}} {
			equal(t, fmt.Sprintf("%s: %T", name, c), w.code(Header{}, c), errcode.KeyRevoked)
		}
		w.sound(t)
	}
}

func TestRevokedSecretOutlivesItsAccount(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(w.raise(Level8))
	w.must(chosenKey("bob", 50))
	w.must(RevokeKey{"bob", "app"})
	w.must(DeleteAccount{ID: "bob"})
	w.wait(2 * dayMillis)
	w.sweep(sweepMax)

	equal(t, "deleted", w.account("bob").IsDeleted(), true)
	equal(t, "the old secret", w.code(Header{}, chosenKey("ann", 50)), errcode.KeyRevoked)
	w.must(chosenKey("ann", 51))
	w.sound(t)
}
