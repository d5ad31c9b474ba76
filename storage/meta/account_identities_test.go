package meta

import (
	"reflect"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

const testIssuer = "https://id.example.org"

func goldenIdentityCommands() []Command {
	return []Command{
		AdmitIdentity{
			Issuer: testIssuer, Subject: "248289761001", Admin: true, KeyID: "key_1", KeyName: "Änn", KeyHash: secret(1),
			Email: "ann@example.org", UnverifiedEmail: "eve@example.org", NewAccount: "acc_2", Name: "Änn",
		},
		BarIdentity{Issuer: testIssuer, Subject: "248289761001"},
	}
}

func TestGoldenIdentity(t *testing.T) {
	t.Parallel()
	i := Identity{Issuer: testIssuer, Subject: "248289761001", Account: "acc_1", Key: "key_1"}
	mustBeFilled(t, "Identity", reflect.ValueOf(i))
	b, err := table.Marshal(i)
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "record-Identity", b)
}

// person returns the command for a login of a subject. n makes the id and the hash of a new key unique.
func person(subject string, n byte, edit func(*AdmitIdentity)) AdmitIdentity {
	c := AdmitIdentity{Issuer: testIssuer, Subject: subject, KeyID: "identity-" + string('a'+rune(n)), KeyName: subject, KeyHash: secret(100 + n)}
	if edit != nil {
		edit(&c)
	}
	return c
}

func withAnnsAddress(c *AdmitIdentity) { c.Email = "Ann@example.org" }

func TestFirstLoginOfAnIdentity(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level2))
	w.refused(Header{}, person("a", 1, withAnnsAddress), storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level3))
	w.must(Tick{}) // the first entry at this level stores the clocks

	w.refused(Header{}, person("a", 1, nil), storage.KindForbidden, errcode.IdentityUnknown)
	w.refused(Header{}, person("a", 1, func(c *AdmitIdentity) { c.UnverifiedEmail = "ann@example.org" }), storage.KindForbidden, errcode.IdentityUnknown)
	for _, subject := range []string{"", "a\x00b", strings.Repeat("a", identityTextMax+1)} {
		w.refused(Header{}, person(subject, 1, withAnnsAddress), storage.KindInvalid, "invalid_parameter")
	}
	w.must(UpdateAccount{ID: "ann", Disabled: new(true)})
	w.refused(Header{}, person("a", 1, withAnnsAddress), storage.KindUnauthenticated, "account_disabled")
	w.must(UpdateAccount{ID: "ann", Disabled: new(false)})

	first := mustBe[Key](w, person("a", 1, withAnnsAddress))
	equal(t, "account by the address", first.Account, "ann")
	equal(t, "key after a change of the address", mustBe[Key](w, person("a", 2, func(c *AdmitIdentity) { c.Email = "new@example.org" })), first)
	w.refused(Header{}, person("b", 3, withAnnsAddress), storage.KindConflict, errcode.IdentityOther)

	moved := mustBe[Key](w, person("a", 4, func(c *AdmitIdentity) { c.Issuer, c.Email = "https://new.example.org", "ann@example.org" }))
	equal(t, "the subject of another issuer", []any{moved.Account, moved.ID == first.ID}, []any{"ann", false})

	made := mustBe[Key](w, person("e", 5, func(c *AdmitIdentity) { c.UnverifiedEmail, c.NewAccount, c.Name = "ann@example.org", "eve", "Eve" }))
	equal(t, "a new account", w.account(made.Account), Account{ID: "eve", Name: "Eve", UnverifiedEmail: "ann@example.org", Created: testStart, Number: 1})
	w.sound(t)
}

func TestIdentityIsConnectedAndRevoked(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level3))
	w.must(testKey("key", 9))
	ann := Header{Actor: Actor{Account: "ann", Key: "key"}}
	w.must(person("e", 1, func(c *AdmitIdentity) { c.NewAccount = "eve" }))
	w.refused(ann, person("e", 2, nil), storage.KindConflict, errcode.IdentityTaken)

	k := valueOf[Key](t, w.mustAs(ann, person("a", 3, nil)))
	equal(t, "connected", []string{k.Account, k.CreatedWith}, []string{"ann", "key"})
	w.must(w.newSession(k.ID, 1))
	w.must(RevokeKey{Account: "ann", ID: k.ID})
	equal(t, "session of a revoked identity", w.hasSession(1), false)
	w.refused(Header{}, person("a", 4, func(c *AdmitIdentity) { c.Email, c.NewAccount = "ann@example.org", "other" }), storage.KindForbidden, errcode.IdentityRevoked)

	again := valueOf[Key](t, w.mustAs(ann, person("a", 5, nil)))
	equal(t, "connected again", mustBe[Key](w, person("a", 6, nil)), again)
	w.sound(t)
}

func TestRoleOfAnIdentity(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level3))
	user, admin := person("a", 1, withAnnsAddress), person("a", 1, func(c *AdmitIdentity) { c.Admin = true })
	k := mustBe[Key](w, user)
	login := Header{Actor: Actor{Account: "ann", Key: k.ID}}
	token := w.newToken("ann", 30)
	token.Scopes = []string{TokenAdmin}

	w.must(UpdateAccount{ID: "ann", Admin: new(true)})
	w.must(user)
	equal(t, "the operator's role stays", w.account("ann").Admin, true)
	w.refused(login, token, storage.KindForbidden, "scope_missing")
	w.must(UpdateAccount{ID: "ann", Admin: new(false)})

	w.must(admin)
	equal(t, "role given", w.account("ann").Admin, true)
	w.mustAs(login, token)
	w.must(user)
	equal(t, "role taken", w.account("ann").Admin, false)

	w.must(admin)
	w.must(w.newSession(k.ID, 1))
	w.must(BarIdentity{Issuer: testIssuer, Subject: "unknown"})
	equal(t, "another one is barred", []bool{w.account("ann").Admin, w.hasSession(1)}, []bool{true, true})
	w.must(BarIdentity{Issuer: testIssuer, Subject: "a"})
	equal(t, "barred", []bool{w.account("ann").Admin, w.hasSession(1)}, []bool{false, false})
	w.sound(t)
}
