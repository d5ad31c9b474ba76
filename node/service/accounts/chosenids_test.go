package accounts

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestChosenIDs checks who can take an access key id that is free, in use or revoked.
func TestChosenIDs(t *testing.T) {
	t.Parallel()
	for level, reassigned := range map[meta.Level]string{meta.Level3: "id_taken", meta.Level4: ""} {
		r := newRig(t, level)
		k, _ := r.key(APIHashBin)
		user := Caller{Account: r.account, Key: k.ID, keys: true}
		secret := "the-first"
		create := func(c Caller, id, want string) {
			t.Helper()
			_, _, err := r.s.CreateKey(t.Context(), c, r.account, NewKey{API: meta.APIS3, Name: "k", AccessKey: id, Secret: secret})
			if storage.CodeOf(err) != want || want == "" && err != nil {
				t.Errorf("level %d, id %s: %v, want %q", level, id, err, want)
			}
		}
		create(user, "--help", "invalid_parameter")
		create(operator, "-nas", "invalid_parameter")
		create(user, "nas", "")
		create(operator, "nas", "id_taken")
		if _, err := r.s.RevokeKey(t.Context(), user, r.account, "nas"); err != nil {
			t.Fatal(err)
		}
		create(operator, "nas", meta.CodeKeyRevoked)
		secret = "the-second"
		create(user, "nas", "id_taken")
		create(operator, "nas", reassigned)
		if _, _, err := r.s.Key(t.Context(), "nas"); (err == nil) != (reassigned == "") {
			t.Errorf("level %d: the lookup of the id returns %v", level, err)
		}
	}
}
