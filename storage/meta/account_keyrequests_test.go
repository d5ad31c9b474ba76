package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

func (w *world) request(email string, token byte) RequestKey {
	return RequestKey{Email: email, Name: "Bob", Token: [32]byte{token}, Expires: w.now + dayMillis}
}

func redeem(token byte, n int) RedeemToken {
	return RedeemToken{
		Token: [32]byte{token}, Account: fmt.Sprintf("new%d", n), KeyID: fmt.Sprintf("k%d", n), KeyHash: [32]byte{0xff, byte(n)}, API: "paste69",
	}
}

func (w *world) waits(token byte) bool {
	w.t.Helper()
	r, found, err := w.f.PendingKey([32]byte{token}, w.now)
	if err != nil || !found && r != (KeyRequest{}) {
		w.t.Fatal(r, err)
	}
	return found
}

// TestRedeemToken checks that a token works once, for the requested key, and for
// the account with that e-mail address.
func TestRedeemToken(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	none := Header{}
	w.now += 1500
	w.must(w.request("Bob@Example.org", 1))
	r, found, err := w.f.PendingKey([32]byte{1}, w.now)
	if err != nil || !found {
		t.Fatal(err)
	}
	equal(t, "request", r, KeyRequest{
		Email: "Bob@Example.org", Name: "Bob", Token: [32]byte{1}, Created: testStart + 1000, Expires: w.now + dayMillis,
	})
	w.refused(none, redeem(9, 1), storage.KindNotFound, "not_found")
	key1 := Key{ID: "k1", Account: "new1", API: "paste69", Name: "Bob", Hash: [32]byte{0xff, 1}, Created: testStart + 1000}
	bob := Account{ID: "new1", Email: "Bob@Example.org", Name: "Bob", Created: w.now}
	equal(t, "first", w.must(redeem(1, 1)), Redeemed{Key: key1, Account: bob})
	equal(t, "account", w.account("new1"), bob)
	if k, found, err := w.f.KeyByHash([32]byte{0xff, 1}); err != nil || !found || k.ID != "k1" {
		t.Errorf("key %+v, %v", k, err)
	}
	w.refused(none, redeem(1, 2), storage.KindNotFound, "not_found")
	equal(t, "used up", w.waits(1), false)

	w.must(w.request("bob@example.ORG", 2)) // the same address
	second, ok := w.must(redeem(2, 2)).(Redeemed)
	if !ok || second.Key.Account != "new1" || second.Account != bob {
		t.Errorf("second: %+v", second)
	}
	w.must(w.request("ANN@example.org", 3)) // an account that existed before
	third, ok := w.must(redeem(3, 3)).(Redeemed)
	if !ok || third.Key.Account != "ann" || third.Account.BalanceCents != 1000 {
		t.Errorf("third: %+v", third)
	}
	counts := w.f.RecordCounts()
	equal(t, "counts", []int64{counts.Accounts, counts.Keys, counts.KeyRequests}, []int64{2, 3, 0})
	w.sound(t)
}

// TestRequestReplaces checks that a new request replaces the one for the same
// e-mail address, in any case of letters.
func TestRequestReplaces(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.request("bob@example.org", 1))
	w.must(w.request("bob@example.org", 1)) // with the same token again
	w.must(w.request("BOB@example.org", 2))
	w.must(w.request("eve@example.org", 3))
	equal(t, "waiting", []bool{w.waits(1), w.waits(2), w.waits(3)}, []bool{false, true, true})
	equal(t, "counts", w.f.RecordCounts().KeyRequests, int64(2))
	w.refused(Header{}, w.request("carol@example.org", 3), storage.KindConflict, "id_taken")
	w.refused(Header{}, w.request("bob@example.org", 3), storage.KindConflict, "id_taken")
	w.refused(Header{}, redeem(1, 1), storage.KindNotFound, "not_found")
	w.sound(t)
	w.wait(dayMillis - 1)
	equal(t, "waiting", w.waits(2), true)
	w.wait(1)
	equal(t, "over", w.waits(2), false)
	w.refused(Header{}, redeem(2, 1), storage.KindNotFound, "not_found")
	w.must(w.request("bob@example.org", 4)) // it replaces an expired request that no sweep has removed yet
	equal(t, "swept", w.must(Sweep{Limit: 9}), SweepResult{Removed: 1})
	equal(t, "counts", w.f.RecordCounts().KeyRequests, int64(1))
	w.sound(t)
}

func TestKeyRequestsRefuse(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	none := Header{}
	for name, change := range map[string]func(*RequestKey){
		"no address":          func(c *RequestKey) { c.Email = "" },
		"zero in the address": func(c *RequestKey) { c.Email = "a\x00@example.org" },
		"over":                func(c *RequestKey) { c.Expires = w.now },
		"too far ahead":       func(c *RequestKey) { c.Expires = w.now + pendingAheadMax + 1 },
	} {
		c := w.request("bob@example.org", 1)
		change(&c)
		t.Log(name)
		w.refused(none, c, storage.KindInvalid, "invalid_parameter")
	}
	w.must(w.request("bob@example.org", 1))
	w.must(testKey("key", 7))
	for name, c := range map[string]struct {
		change func(*RedeemToken)
		code   string
	}{
		"account taken":  {func(c *RedeemToken) { c.Account = "ann" }, "id_taken"},
		"no account id":  {func(c *RedeemToken) { c.Account = "" }, "id_taken"},
		"key id taken":   {func(c *RedeemToken) { c.KeyID = "key" }, "id_taken"},
		"key hash taken": {func(c *RedeemToken) { c.KeyHash = [32]byte{7} }, "id_taken"},
	} {
		r := redeem(1, 1)
		c.change(&r)
		t.Log(name)
		w.refused(none, r, storage.KindConflict, c.code)
	}
	for i := range keysMax {
		k := testKey(fmt.Sprint("p", i), byte(100+i))
		k.API = "paste69"
		w.must(k)
	}
	w.must(w.request("ann@example.org", 2))
	w.refused(none, redeem(2, 2), storage.KindInvalid, "key_limit_reached")
	w.must(UpdateAccount{ID: "ann", Disabled: new(true)})
	w.refused(none, redeem(2, 2), storage.KindUnauthenticated, "account_disabled")
	equal(t, "still good", []bool{w.waits(1), w.waits(2)}, []bool{true, true})
	w.must(redeem(1, 1))

	w.poke(func(x *tx) {
		x.counts.KeyRequests = PendingLinksMax
		x.storeClockAndCounts()
	})
	details := w.refused(none, w.request("carol@example.org", 3), storage.KindRateLimited, "rate_limited")
	equal(t, "details of a released level", len(details), 0)
	w.must(w.request("ann@example.org", 3)) // it replaces a request, so it needs no more room

	w.must(w.raise(Level8))
	w.must(Tick{}) // the first entry at a level may store more
	details = w.refused(none, w.request("carol@example.org", 4), storage.KindRateLimited, "rate_limited")
	equal(t, "details", details, map[string]any{"max_pending_links": int64(PendingLinksMax)})
}

// TestOpenKey checks that a key in mode open has its own account, whose e-mail
// address is not verified.
func TestOpenKey(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	open := func(n int) OpenKey {
		return OpenKey{
			Account: fmt.Sprintf("open%d", n), KeyID: fmt.Sprintf("k%d", n), KeyHash: [32]byte{0xee, byte(n)}, API: "paste69",
			Email: "ann@example.org", Name: "Not Ann",
		}
	}
	k, ok := w.must(open(1)).(Key)
	if !ok || k.Account != "open1" || k.ID != "k1" || k.Name != "Not Ann" || k.Expires != 0 {
		t.Errorf("key %+v", k)
	}
	w.must(open(2))
	want := Account{ID: "open1", Name: "Not Ann", UnverifiedEmail: "ann@example.org", Created: testStart}
	equal(t, "account", w.account("open1"), want)
	if a, found, err := w.f.AccountByEmail("ann@example.org"); err != nil || !found || a.ID != "ann" {
		t.Errorf("the address is %+v's, %v", a, err)
	}
	if a, found, err := w.f.AccountByEmail(""); found || err != nil {
		t.Errorf("no address is %+v's, %v", a, err)
	}
	none := Header{}
	for name, change := range map[string]func(*OpenKey){
		"account taken":  func(c *OpenKey) { c.Account = "ann" },
		"key id taken":   func(c *OpenKey) { c.KeyID = "k2" },
		"key hash taken": func(c *OpenKey) { c.KeyHash = [32]byte{0xee, 2} },
	} {
		c := open(3)
		change(&c)
		t.Log(name)
		w.refused(none, c, storage.KindConflict, "id_taken")
	}
	w.sound(t)
	w.must(UpdateAccount{ID: "open2", Email: new("two@example.org")}) // the operator has verified it
	w.sound(t)
}

func setKeysMode(mode string) SetSettings {
	return SetSettings{Patch: SettingsPatch{Paste69: &Paste69Patch{KeysMode: &mode}}}
}

func TestKeysModeAcrossLevel8(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level7))
	w.must(setKeysMode(keysModeOff))
	w.refused(Header{}, setKeysMode(KeysModeMail), storage.KindInvalid, "invalid_parameter")
	w.must(w.request("bob@example.org", 1))

	w.must(w.raise(Level8))
	equal(t, "mode", w.f.Settings().Paste69.KeysMode, KeysModeClosed)
	w.refused(Header{}, redeem(1, 1), storage.KindNotFound, "not_found")
	w.refused(Header{}, setKeysMode(keysModeOff), storage.KindInvalid, "invalid_parameter")

	w.must(setKeysMode(KeysModeMail))
	w.must(redeem(1, 1))
	w.sound(t)
}

func TestKeyLinkEndsWhenItsAddressMoves(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level8))
	w.must(setKeysMode(KeysModeMail))
	w.must(w.request("ann@example.org", 1))
	w.must(UpdateAccount{ID: "ann", Email: new("anna@example.org")})
	w.refused(Header{}, redeem(1, 1), storage.KindNotFound, "not_found")
}

// TestCheckKeyLinkBelowLevel8 checks that the service can refuse what Apply must still accept.
func TestCheckKeyLinkBelowLevel8(t *testing.T) {
	t.Parallel()
	link := KeyRequest{Email: "ann@example.org"}
	w := newCluster(t)
	w.must(w.raise(Level6))
	equal(t, "closed", storage.CodeOf(w.f.CheckKeyLink(link)), "not_found")

	w.must(setKeysMode(KeysModeLog))
	equal(t, "log", w.f.CheckKeyLink(link), nil)

	w.must(person("a", 1, withAnnsAddress))
	equal(t, "an identity of Level6", storage.CodeOf(w.f.CheckKeyLink(link)), errcode.AccountUsesSSO)
}

func TestAccountOfVisitorHasAQuota(t *testing.T) {
	t.Parallel()
	zero, some := new(int64(0)), new(int64(5000))
	for name, row := range map[string]struct {
		level    Level
		settings SettingsPatch
		want     int64
	}{
		"private":      {Level8, SettingsPatch{PriceCentsPerGiB: zero}, freeQuotaMax},
		"a small disk": {Level8, SettingsPatch{PriceCentsPerGiB: zero, AnonymousQuotaBytes: some}, *some},
		"a free quota": {Level8, SettingsPatch{PriceCentsPerGiB: zero, FreeQuotaBytes: some}, 0},
		"a quota":      {Level8, SettingsPatch{PriceCentsPerGiB: zero, QuotaBytes: some}, 0},
		"billing":      {Level8, SettingsPatch{}, 0},
		"Level7":       {Level7, SettingsPatch{PriceCentsPerGiB: zero}, 0},
	} {
		w := newClusterWithSignUp(t)
		w.must(w.raise(row.level))
		w.must(SetSettings{Patch: row.settings})
		w.must(setKeysMode(KeysModeLog))

		w.must(w.request("bob@example.org", 1))
		w.must(redeem(1, 1))
		w.must(OpenKey{Account: "open", KeyID: "open", API: "paste69"})
		w.must(w.requestLogin("", katesAddress, 2))
		w.mustLogIn(2)
		for _, id := range []string{"new1", "open", "signed-up"} {
			equal(t, name+": "+id, w.account(id).QuotaBytes, row.want)
		}
	}
}

func TestGoldenBoundKeyRequest(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "bound-key-request", KeyRequest{Bound: true})
}
