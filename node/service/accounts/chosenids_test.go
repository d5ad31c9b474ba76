package accounts

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// TestChosenIDs checks who can take an access key id that is free, in use or revoked.
func TestChosenIDs(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	k, _ := r.key(APIHashBin)
	user := Caller{Account: r.account, Key: k.ID, keys: true}
	secret := "the-first"
	create := func(c Caller, id, want string) {
		t.Helper()
		_, _, err := r.s.CreateKey(t.Context(), c, r.account, NewKey{API: meta.APIS3, Name: "k", AccessKey: id, Secret: secret})
		if storage.CodeOf(err) != want || want == "" && err != nil {
			t.Errorf("id %s: %v, want %q", id, err, want)
		}
	}
	create(user, "--help", "invalid_parameter")
	create(operator, "-nas", "invalid_parameter")
	create(user, "nas", "")
	create(operator, "nas", "id_taken")
	if _, err := r.s.RevokeKey(t.Context(), user, r.account, "nas"); err != nil {
		t.Fatal(err)
	}
	create(operator, "nas", errcode.KeyRevoked)
	secret = "the-second"
	create(user, "nas", "id_taken")
	create(operator, "nas", "")
	if _, _, err := r.s.Key(t.Context(), "nas"); err != nil {
		t.Errorf("the lookup of the id returns %v", err)
	}
}
