package meta

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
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
		{imported("ann-key", 52), errcode.KeyNotImported, "auth_invalid"},
		{user, "", "auth_invalid"},
		{service, "", ""},
		{SetKeyPolicy{"ann", "user", reads}, "", errcode.AccessDenied},
		{user, "", ""},
		{ImportS3Key{Key: user.Key, Suspend: true}, "", "auth_expired"},
		{user, "", "auth_expired"},
		{service, "", ""},
		{RevokeKey{"ann", "user"}, "", "auth_revoked"},
		{user, errcode.KeyRevoked, "auth_revoked"},
		{imported("user", 53), "", "auth_revoked"},
		{service, errcode.KeyRevoked, "auth_revoked"},
	} {
		got := []string{w.code(Header{}, step.command), w.code(Header{Actor: Actor{"ann", "service"}}, w.object("new", 1))}
		equal(t, fmt.Sprint("step ", i), got, []string{step.refusal, step.upload})
		w.sound(t)
	}
}

func TestRevocationOutlivesTheReuseOfItsID(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	key := func(n byte) CreateS3Key {
		return CreateS3Key{ID: "app", Account: "ann", Hash: secret(n), Sealed: []byte{1}, Reassign: true, Policy: &KeyPolicy{Statements: ScopePolicy(S3Read)}}
	}
	leaked, revoke := ImportS3Key{Key: key(50)}, RevokeKey{"ann", "app"}
	w.must(leaked)
	w.must(revoke)

	for i, c := range []Command{key(51), revoke, key(50), revoke, ImportS3Key{Key: key(52)}, revoke} {
		w.must(c)
		equal(t, fmt.Sprint("the import after step ", i), w.code(Header{}, leaked), errcode.KeyRevoked)
		w.sound(t)
	}
}

func TestRotationChangesOnlyTheSecret(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	reads := &KeyPolicy{Statements: ScopePolicy(S3Read)}
	key := func(id string, n byte) CreateS3Key {
		return CreateS3Key{ID: id, Account: "ann", Hash: secret(n), Sealed: []byte{n}, Reassign: true, Policy: reads}
	}
	rotate := func(id string, n byte) RotateImportedKey { return RotateImportedKey{"ann", id, secret(n), []byte{n}} }
	leaked := ImportS3Key{Key: key("service", 51), Parent: "user", Imported: ImportedKey{Inherited: reads, NoTemporary: true}}
	for _, c := range []Command{ImportS3Key{Key: key("user", 50)}, leaked, key("own", 52)} {
		w.must(c)
	}
	want, _, _ := w.f.Key("service")

	for i, step := range []struct {
		command Command
		refusal string
	}{
		{rotate("service", 53), ""},
		{rotate("service", 53), ""},
		{rotate("user", 54), ""},
		{leaked, errcode.KeyRevoked},
		{rotate("service", 51), errcode.KeyRevoked},
		{rotate("own", 55), errcode.KeyNotImported},
		{rotate("nobody", 55), "not_found"},
		{RotateImportedKey{"bob", "service", secret(55), []byte{1}}, "not_found"},
	} {
		equal(t, fmt.Sprint("step ", i), w.code(Header{}, step.command), step.refusal)
		w.sound(t)
	}
	equal(t, "the owner may rotate", w.code(by("ann"), rotate("service", 55)) == "", false)

	got, _, _ := w.f.Key("service")
	equal(t, "temporary credentials are void", got.Index != want.Index, true)
	want.Hash, want.Sealed, want.Index, want.RevokedImports = secret(53), []byte{53}, got.Index, [][32]byte{secret(51)}
	equal(t, "the key", got, want)

	w.must(RevokeKey{"ann", "user"})
	equal(t, "after its user's revocation", w.code(Header{}, rotate("service", 56)), errcode.KeyRevoked)
}

func TestGoldenRevokedImports(t *testing.T) {
	t.Parallel()
	k := Key{ID: "app", Account: "ann", API: APIS3, Hash: secret(2), RevokedImports: [][32]byte{secret(1)}}
	b, err := table.Marshal(k)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "key", table.Decode[Key](nil, golden(t, "value-Key-RevokedImports", b)), k)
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

// TestInheritedPolicyCounts checks the places that must treat it like a key's own policy.
func TestInheritedPolicyCounts(t *testing.T) {
	t.Parallel()
	local := &KeyPolicy{Statements: access.Policy{{Conditions: []access.Condition{{Key: access.SourceAddress}}}}}
	equal(t, "tests facts", Client{Imported: &ImportedKey{Inherited: local}}.TestsFacts(), true)

	w, _ := newTeam(t)
	writes := &KeyPolicy{Statements: ScopePolicy(S3Write)}
	service := ImportS3Key{Key: CreateS3Key{ID: "service", Account: "ann", Hash: secret(51), Sealed: []byte{1}, Reassign: true, Policy: writes}}
	service.Imported.Inherited = writes
	w.must(service)
	past := newWorld(t)
	if err := restore(past.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	service.Imported.Inherited = &KeyPolicy{Statements: ScopePolicy(S3Read)}
	w.must(service)
	if found, err := past.f.KeepProtections(w.f); err != nil || !strings.Contains(fmt.Sprint(found), "suspended") {
		t.Errorf("a restore reports %v, %v", found, err)
	}
}
