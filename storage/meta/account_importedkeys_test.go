package meta

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

func TestServiceAccountFollowsItsUser(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	reads, writes := &KeyPolicy{Statements: ScopePolicy(S3Read)}, &KeyPolicy{Statements: ScopePolicy(S3Write)}
	imported := func(id string, n byte) ImportS3Key {
		return ImportS3Key{Key: CreateS3Key{ID: id, Account: "ann", Hash: secret(n), Sealed: []byte{1}, Reassign: true, Policy: writes}}
	}
	user, service := imported("user", 50), imported("service", 51)
	service.Parent, service.Imported.Inherited = "user", writes
	for i, step := range []struct {
		command         Command
		refusal, upload string
	}{
		{imported("ann-key", 52), CodeKeyNotImported, "auth_invalid"},
		{user, "", "auth_invalid"},
		{service, "", ""},
		{SetKeyPolicy{"ann", "user", reads}, "", codeDenied},
		{user, "", ""},
		{ImportS3Key{Key: user.Key, Suspend: true}, "", "auth_expired"},
		{user, "", "auth_expired"},
		{service, "", ""},
		{RevokeKey{"ann", "user"}, "", "auth_revoked"},
		{user, CodeKeyRevoked, "auth_revoked"},
		{imported("user", 53), "", "auth_revoked"},
		{service, CodeKeyRevoked, "auth_revoked"},
	} {
		got := []string{w.code(Header{}, step.command), w.code(Header{Actor: Actor{"ann", "service"}}, w.object("new", 1))}
		equal(t, fmt.Sprint("step ", i), got, []string{step.refusal, step.upload})
		w.sound(t)
	}
}

func TestKeyLimitIsASetting(t *testing.T) {
	t.Parallel()
	w, _ := newTeam(t)
	create := func(h Header) string {
		id := fmt.Sprint("key", w.ids)
		return w.code(h, CreateS3Key{ID: id, Account: "ann", Hash: sha256.Sum256([]byte(id)), Sealed: []byte{1}, Scopes: []string{S3Read}})
	}
	for range 30 {
		equal(t, "for the operator", create(Header{}), "")
	}
	equal(t, "for the owner", create(withKeyOf("ann")), "key_limit_reached")
	w.must(SetSettings{Patch: SettingsPatch{KeysMax: new(int64(32))}})
	equal(t, "with the setting", []string{create(withKeyOf("ann")), create(withKeyOf("ann"))}, []string{"", "key_limit_reached"})
}
