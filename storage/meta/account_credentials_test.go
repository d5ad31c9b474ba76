package meta

import (
	"slices"
	"testing"

	"ringbin/storage"
)

// created returns the ids of the keys that the key named key has created.
func (w *world) created() (ids []string) {
	w.t.Helper()
	keys, err := w.f.KeysCreatedWith("key")
	if err != nil {
		w.t.Fatal(err)
	}
	for _, k := range keys {
		ids = append(ids, k.ID)
	}
	return ids
}

// TestCreatedWith checks that each kind of key records the key that created it, from
// Level2 on.
func TestCreatedWith(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	h := Header{Actor: Actor{Account: "ann", Key: "key"}}
	w.mustAs(h, testKey("old", 2))
	equal(t, "below the level", w.created(), []string(nil))
	equal(t, "rows below the level", w.rows(tableKeysCreated), 0)

	w.must(w.raise(Level2))
	w.must(testKey("operators", 3))
	w.mustAs(h, testKey("new", 4))
	w.mustAs(h, w.newToken("ann", 5))
	access, _ := w.mustAs(h, w.newAccessKey(6)).(Key)
	master, _ := w.mustAs(h, SetMasterKey{Account: "ann", Random: w.random(), Hash: secret(7)}).(Key)
	equal(t, "creator", []string{access.CreatedWith, master.CreatedWith}, []string{"key", "key"})
	want := []string{access.ID, master.ID, "new", "token5"}
	slices.Sort(want)
	equal(t, "created", w.created(), want)
	w.sound(t)

	w.must(RevokeKey{Account: "ann", ID: "new"})
	w.must(RevokeKey{Account: "ann", ID: "key"})
	equal(t, "after they were revoked", w.created(), want)
	w.must(DeleteAccessKey{Account: "ann", ID: access.ID})
	w.must(SetMasterKey{Account: "ann", Random: w.random(), Hash: secret(8)})
	equal(t, "after two were removed", w.created(), []string{"new", "token5"})
	w.sound(t)
}

// TestLastUseOfSessions checks that a session has its last use from Level2 on.
func TestLastUseOfSessions(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	session := mustBe[Session](w, w.newSession("key", 2))
	use := func(id string, at int64) AddCounts { return AddCounts{Uses: []KeyUse{{ID: id, Time: at}}} }
	before := w.content()
	w.must(use(session.ID(), testStart+5))
	equal(t, "below the level", w.content(), before)
	w.must(w.raise(Level2))
	for _, at := range []int64{7, 5} { // the later one counts
		w.must(use(session.ID(), testStart+at))
	}
	got, found, err := w.f.Session(session.Hash)
	equal(t, "last use", []any{got.LastUsed, found, err}, []any{testStart + 7, true, error(nil)})
	for _, id := range []string{Session{Hash: secret(9)}.ID(), "login_", "login_x", session.ID() + "A"} {
		before := w.content()
		w.must(use(id, testStart+9))
		equal(t, id, w.content(), before)
	}
	w.sound(t)
}

// TestCredentialsLeavesOut checks that the list has no key or login that has ended.
func TestCredentialsLeavesOut(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(testKey("key", 1))
	w.must(testKey("revoked", 2))
	w.must(w.newToken("ann", 3))
	w.must(w.newSession("key", 4))
	w.must(w.newSession("token3", 5))
	w.must(w.newSession("revoked", 6))
	w.must(RevokeKey{Account: "ann", ID: "revoked"})
	list := func(now int64) (ids []string) {
		page, next, err := w.f.Credentials("ann", "", 100, now)
		if err != nil || next != "" {
			t.Fatal(next, err)
		}
		for _, c := range page {
			if c.Login != nil {
				ids = append(ids, "login of "+c.Login.Key)
			} else {
				ids = append(ids, c.Key.ID)
			}
		}
		return ids
	}
	equal(t, "at first", list(testStart), []string{"key", "login of key", "token3", "login of token3"})
	equal(t, "after the logins", list(testStart+60*minute), []string{"key", "token3"})
	equal(t, "after the key", list(testStart+30*dayMillis), []string{"token3"})
}

// TestAdminScopeGivesTheRole checks that a token which gets the scope admin makes its
// account an administrator, and that later changes of the token do not repeat this.
func TestAdminScopeGivesTheRole(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	for _, id := range []string{"bob", "eve", "dan"} {
		w.must(CreateAccount{ID: id, Email: id + "@example.org"})
	}
	role := func(what string, want ...string) {
		t.Helper()
		var got []string
		for _, id := range []string{"ann", "bob", "dan", "eve"} {
			if w.account(id).Admin {
				got = append(got, id)
			}
		}
		equal(t, what, got, want)
	}
	admins := func(account string, n byte) Key {
		c := w.newToken(account, n)
		c.Scopes = []string{TokenAdmin}
		return mustBe[Key](w, c)
	}
	admins("bob", 1)
	w.must(RevokeToken{Number: admins("eve", 2).Number})
	w.must(w.newToken("dan", 3))
	role("below the level")
	w.must(w.raise(Level2))
	role("accounts with such a token", "bob")
	w.must(UpdateAccount{ID: "bob", Admin: new(false)})
	w.must(w.raise(Level2))
	role("the role was taken away")

	ann := admins("ann", 4)
	role("a new token", "ann")
	w.must(UpdateAccount{ID: "ann", Admin: new(false)})
	w.must(UpdateToken{Number: ann.Number, Name: new("renamed"), Scopes: new([]string{TokenRead, TokenAdmin})})
	role("the token had the scope before")
	w.must(UpdateToken{Number: ann.Number, Scopes: new([]string{TokenRead})})
	w.must(UpdateToken{Number: ann.Number, Scopes: new([]string{TokenAdmin})})
	role("the token got the scope again", "ann")
	w.refused(Header{}, UpdateToken{Number: 3, Scopes: new([]string{TokenAdmin, "fly"})}, storage.KindInvalid, "invalid_parameter")
	w.sound(t)
}

// TestFormerAdministrators checks that a key can't give the scope admin, or a token of
// another account, once its account has lost the role.
func TestFormerAdministrators(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	w.must(testKey("key", 1))
	w.must(w.raise(Level2))
	token := func(account string, n byte, scopes ...string) CreateToken {
		c := w.newToken(account, n)
		c.Scopes = scopes
		return c
	}
	w.must(token("ann", 2, TokenAdmin))
	by := func(keyID string) Header { return Header{Actor: Actor{Account: "ann", Key: keyID}} }
	w.mustAs(by("token2"), token("bob", 3, TokenRead))
	w.mustAs(by("token2"), token("ann", 4, TokenAdmin))
	w.mustAs(by("token2"), UpdateToken{Number: 2, Name: new("x")})
	w.must(UpdateAccount{ID: "ann", Admin: new(false)})
	for _, keyID := range []string{"token2", "key"} {
		for _, c := range []Command{token("ann", 5, TokenAdmin), token("bob", 5, TokenRead), UpdateToken{Number: 2, Name: new("y")}} {
			w.refused(by(keyID), c, storage.KindForbidden, "scope_missing")
		}
	}
	w.mustAs(by("key"), token("ann", 5, TokenRead, TokenWrite))
	equal(t, "role", w.account("ann").Admin, false)
	w.sound(t)
}

// TestCheckOfCreatedKeys checks that Check reports a missing and a surplus row of the
// index of keys by their creators.
func TestCheckOfCreatedKeys(t *testing.T) {
	t.Parallel()
	for want, damage := range map[string]func(*tx){
		"the row of key new in the index of keys by the key that created them is missing": func(x *tx) { x.Del(createdKeysPrefix("key").str("new")) },
		"the index of keys by the key that created them has 2 rows, want 1":               func(x *tx) { x.Set(createdKeysPrefix("key").str("key"), nil) },
	} {
		w := newCluster(t)
		w.must(w.raise(Level2))
		w.must(testKey("key", 1))
		w.mustAs(Header{Actor: Actor{Account: "ann", Key: "key"}}, testKey("new", 2))
		w.sound(t)
		w.poke(damage)
		if got := problemsOf(t, w.f); !slices.Contains(got, "metadata: "+want) {
			t.Errorf("told %q, want %s", got, want)
		}
	}
}
