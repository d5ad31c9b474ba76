package meta

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

const katesAddress = "kate@example.org"

func setEmailLogin(mode EmailLogin) SetSettings {
	return SetSettings{Patch: SettingsPatch{EmailLogin: &mode}}
}

func newClusterWithSignUp(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level7))
	w.must(setEmailLogin(EmailLoginSignUp))
	return w
}

func (w *world) requestLogin(account, email string, token byte) RequestLogin {
	return RequestLogin{Account: account, Email: email, Token: [32]byte{token}, Expires: w.now + dayMillis}
}

func (w *world) redeemLogin(token byte) RedeemLogin {
	return RedeemLogin{
		Token: [32]byte{token}, Session: [32]byte{0xee, token}, Expires: w.now + dayMillis,
		NewAccount: "signed-up", Name: "Kate", KeyID: fmt.Sprint("link", token), KeyHash: [32]byte{0xee, token},
	}
}

func (w *world) mustLogIn(token byte) Session {
	w.t.Helper()
	session, ok := w.must(w.redeemLogin(token)).(Session)
	if !ok {
		w.t.Fatal("the result is no session")
	}
	return session
}

func TestGoldenLoginLink(t *testing.T) {
	t.Parallel()
	r := KeyRequest{
		Email: katesAddress, Name: "Kate", Token: secret(1), Created: testStart, Expires: testStart + minute,
		Purpose: forInvitation, Account: "acc_1", Epoch: 2, Unmailed: true,
	}
	mustBeFilled(t, "KeyRequest", reflect.ValueOf(r))
	b, err := table.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "record-KeyRequest-login", append(b, r.slot()...))
}

func TestLoginLinkIsCheckedWhenRedeemed(t *testing.T) {
	t.Parallel()
	connect := person("a", 1, withAnnsAddress)
	move := UpdateAccount{ID: "ann", Email: new(katesAddress)}
	for name, c := range map[string]struct {
		since []Command
		later int64
		kind  storage.Kind
		code  string
	}{
		"expired":          {nil, dayMillis, storage.KindNotFound, errcode.LoginLinkInvalid},
		"disabled":         {[]Command{UpdateAccount{ID: "ann", Disabled: new(true)}}, 0, storage.KindForbidden, "account_disabled"},
		"being deleted":    {[]Command{DeleteAccount{ID: "ann"}}, 0, storage.KindForbidden, "account_disabled"},
		"single sign-on":   {[]Command{connect}, 0, storage.KindConflict, errcode.AccountUsesSSO},
		"barred":           {[]Command{connect, BarIdentity{Issuer: testIssuer, Subject: "a"}}, 0, storage.KindConflict, errcode.AccountUsesSSO},
		"identity revoked": {[]Command{connect, RevokeKey{Account: "ann", ID: connect.KeyID}}, 0, storage.KindConflict, errcode.AccountUsesSSO},
		"address changed":  {[]Command{move}, 0, storage.KindNotFound, errcode.LoginLinkInvalid},
		"address reused":   {[]Command{move, CreateAccount{ID: "other", Email: "ann@example.org"}}, 0, storage.KindNotFound, errcode.LoginLinkInvalid},
		"restored":         {[]Command{NewEpoch{Node: testNode("n9", 1), Ring: testRing(9, 1, "n9")}}, 0, storage.KindNotFound, errcode.LoginLinkInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newClusterWithSignUp(t)
			w.must(w.requestLogin("", "ann@example.org", 1))
			w.must(w.requestLogin("ann", "ann@example.org", 2))
			for _, change := range c.since {
				w.must(change)
			}
			w.now += c.later

			w.refused(Header{}, w.redeemLogin(1), c.kind, c.code)
			w.refused(Header{}, w.redeemLogin(2), c.kind, c.code)
			w.must(w.requestLogin("", "ann@example.org", 3)) // a visitor learns nothing
		})
	}
}

func TestLoginLinksFollowTheSetting(t *testing.T) {
	t.Parallel()
	w := newClusterWithSignUp(t)
	w.must(w.requestLogin("", katesAddress, 1))
	w.must(w.requestLogin("", "ANN@example.org", 2))

	w.must(setEmailLogin(EmailLoginOff))
	w.refused(Header{}, w.redeemLogin(2), storage.KindForbidden, errcode.EmailLoginOff)
	w.refused(Header{}, w.requestLogin("", katesAddress, 3), storage.KindForbidden, errcode.EmailLoginOff)
	w.must(CreateAccount{ID: "no-address"})
	w.must(w.requestLogin("no-address", "", 3))
	equal(t, "invited", w.mustLogIn(3).Account, "no-address")

	w.must(setEmailLogin(EmailLoginOnly))
	w.refused(Header{}, w.redeemLogin(1), storage.KindForbidden, errcode.SignupOff)
	equal(t, "logged in", w.mustLogIn(2).Account, "ann")

	w.must(setEmailLogin(EmailLoginSignUp))
	equal(t, "signed up", w.account(w.mustLogIn(1).Account).Email, katesAddress)
	w.refused(Header{}, w.redeemLogin(1), storage.KindNotFound, errcode.LoginLinkInvalid)
}

func TestLoginLinksAndKeyLinksStayApart(t *testing.T) {
	t.Parallel()
	w := newClusterWithSignUp(t)
	w.must(w.requestLogin("ann", "ann@example.org", 1))
	w.must(w.requestLogin("ann", "ann@example.org", 2))
	w.must(w.request("ann@example.org", 3))
	w.must(w.requestLogin("", "ann@example.org", 4))
	w.must(w.requestLogin("", "Ann@example.org", 5))
	w.must(w.request(katesAddress, 6))

	for _, replacedOrForKey := range []byte{1, 3, 4, 6} {
		w.refused(Header{}, w.redeemLogin(replacedOrForKey), storage.KindNotFound, errcode.LoginLinkInvalid)
	}
	for _, token := range []byte{2, 5} {
		equal(t, "shown as a key request", w.waits(token), false)
		w.refused(Header{}, redeem(token, 1), storage.KindNotFound, "not_found")
		w.mustLogIn(token)
		w.refused(Header{}, w.redeemLogin(token), storage.KindNotFound, errcode.LoginLinkInvalid)
	}
	w.must(redeem(3, 1))
}

func TestLoginLinkNeverOpensAStrangersAccount(t *testing.T) {
	t.Parallel()
	open := OpenKey{Account: "new1", KeyID: "k1", KeyHash: secret(7), API: "paste69", Email: katesAddress}
	logged := RequestKey{Email: katesAddress, Token: [32]byte{9}, Expires: testStart + dayMillis, Unmailed: true}
	kelvin := RequestKey{Email: "\u212Aate@example.org", Token: [32]byte{9}, Expires: testStart + dayMillis}
	for _, c := range []struct {
		create []Command
		code   string
	}{
		{[]Command{open, UpdateAccount{ID: "new1", Email: new(katesAddress)}}, errcode.EmailUnverified},
		{[]Command{logged, redeem(9, 1)}, errcode.EmailUnverified},
		{[]Command{kelvin, redeem(9, 1)}, errcode.EmailAmbiguous},
	} {
		w := newClusterWithSignUp(t)
		for _, step := range c.create {
			w.must(step)
		}
		w.must(w.requestLogin("", katesAddress, 1))
		w.refused(Header{}, w.redeemLogin(1), storage.KindConflict, c.code)
		w.refused(Header{}, w.requestLogin("new1", katesAddress, 2), storage.KindConflict, c.code)
	}

	w := newClusterWithSignUp(t)
	w.must(open)
	w.must(w.requestLogin("", katesAddress, 1))
	equal(t, "the owner of the address", w.mustLogIn(1).Account, "signed-up")
}

func TestLoginLinkStaysRefusedAfterAnIdentityMoves(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newClusterWithSignUp(t)
	identity := mustBe[Key](w, person("a", 1, withAnnsAddress))
	w.must(RevokeKey{Account: "ann", ID: identity.ID})
	w.must(w.requestLogin("", katesAddress, 1))
	other := w.mustLogIn(1)
	w.mustAs(Header{Actor: Actor{Account: other.Account, Key: other.Key}}, person("a", 2, nil))

	w.now += minute
	w.must(w.requestLogin("", "ann@example.org", 2))
	for n := range keyRecordsKept + keysPerCleanup { // until old records are pruned
		w.must(numberedKey(n))
		w.must(RevokeKey{Account: "ann", ID: numberedKey(n).ID})
	}
	w.refused(Header{}, w.redeemLogin(2), storage.KindConflict, errcode.AccountUsesSSO)
}

func TestNewAddressClosesLoginLinkSessions(t *testing.T) {
	t.Parallel()
	for email, staysOpen := range map[string]bool{"Ann@example.org": true, katesAddress: false} {
		w := newClusterWithSignUp(t)
		w.must(w.requestLogin("", "ann@example.org", 1))
		session := w.mustLogIn(1)
		w.must(UpdateAccount{ID: "ann", Email: &email})
		if _, open, err := w.f.Session(session.Hash); err != nil || open != staysOpen {
			t.Errorf("%s: the session is open: %t, %v", email, open, err)
		}
	}
}

func TestRestoreKeepsLinksFromAChangedAccount(t *testing.T) {
	t.Parallel()
	past, later := newClusterWithSignUp(t), newClusterWithSignUp(t)
	later.must(person("a", 1, withAnnsAddress))
	later.must(UpdateAccount{ID: "ann", Email: new(katesAddress)})

	found, err := past.f.KeepProtections(later.f)
	if err != nil || len(found) != 2 || !strings.Contains(found[0].Text, katesAddress) || !strings.Contains(found[1].Text, "single sign-on") {
		t.Errorf("a restore reports %v, %v", found, err)
	}
	past.sound(t)
	past.skipAppliedEntries()
	equal(t, "address", past.account("ann").Email, "")
	past.refused(Header{}, past.requestLogin("ann", "", 1), storage.KindConflict, errcode.AccountUsesSSO)
}

func TestLoginLinksWorkAtTheLimits(t *testing.T) {
	t.Parallel()
	w := newClusterWithSignUp(t)
	w.must(SetSettings{Patch: SettingsPatch{KeysMax: new(int64(1))}})
	for token := range byte(sessionsMax + 1) {
		w.now++
		w.must(w.requestLogin("", "ann@example.org", token))
		equal(t, "key", w.mustLogIn(token).Key, "link0")
	}
	for token, want := range []bool{false, true} {
		if _, found, err := w.f.Session(w.redeemLogin(byte(token)).Session); err != nil || found != want {
			t.Errorf("session %d is open: %t, %v", token, found, err)
		}
	}

	w.must(RevokeKey{Account: "ann", ID: "link0"})
	w.must(w.requestLogin("", "ann@example.org", 200))
	equal(t, "key after a revocation", w.mustLogIn(200).Key, "link200")
}

func TestIdentityClosesLoginLinkSessions(t *testing.T) {
	t.Parallel()
	w := newClusterWithSignUp(t)
	w.must(w.requestLogin("", "ann@example.org", 1))
	session := w.mustLogIn(1)
	w.must(person("a", 1, withAnnsAddress))
	if _, open, err := w.f.Session(session.Hash); err != nil || open {
		t.Errorf("the session is open: %t, %v", open, err)
	}
}

func TestKeyLinksEndWithAnIdentityFromLevel7(t *testing.T) {
	t.Parallel()
	connect := person("a", 1, withAnnsAddress)
	w := newClusterWithSignUp(t)
	w.must(w.request("ann@example.org", 1))
	w.must(connect)
	w.refused(Header{}, redeem(1, 1), storage.KindUnauthenticated, errcode.AccountUsesSSO)
	w.must(RevokeKey{Account: "ann", ID: connect.KeyID})
	w.refused(Header{}, redeem(1, 1), storage.KindUnauthenticated, errcode.AccountUsesSSO)

	older := newCluster(t)
	older.must(older.raise(Level6))
	older.must(connect)
	older.must(older.raise(Level7))
	older.must(connect)
	older.must(older.request("ann@example.org", 1))
	older.must(redeem(1, 1))
}

func TestKeyLinksCanBeTurnedOffAtLevel7(t *testing.T) {
	t.Parallel()
	off := SetSettings{Patch: SettingsPatch{Paste69: &Paste69Patch{KeysMode: new(keysModeOff)}}}
	w := newCluster(t)
	w.must(w.raise(Level6))
	w.must(w.request("ann@example.org", 1))
	w.refused(Header{}, off, storage.KindInvalid, "invalid_parameter")

	w.must(w.raise(Level7))
	w.must(off)
	w.refused(Header{}, redeem(1, 1), storage.KindNotFound, "not_found")
}

func TestGoldenNoKeyLinks(t *testing.T) {
	t.Parallel()
	b, err := table.Marshal(Account{NoKeyLinks: true})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "value-Account.NoKeyLinks", b)
}

func TestGoldenTentativeLink(t *testing.T) {
	t.Parallel()
	r := KeyRequest{Email: katesAddress, Place: 2}
	goldenRecord(t, "tentative-link", r)
	golden(t, "row-tentative-link", r.indexRow())
}

// TestTentativeLinks starts with link 1, which was sent, and the tentative links 2 and 3. The state passes through a
// snapshot before the steps, as if the sending node had crashed.
func TestTentativeLinks(t *testing.T) {
	t.Parallel()
	settle := func(token byte, sent bool) Command { return SettleLink{Token: [32]byte{token}, Sent: sent} }
	w := newClusterWithSignUp(t)
	w.must(w.raise(Level8))
	for token := range byte(3) {
		request := w.requestLogin("ann", "ann@example.org", token+1)
		request.Tentative = token > 0
		w.must(request)
	}

	for name, c := range map[string]struct {
		steps []Command
		valid []byte
	}{
		"never settled":          {nil, []byte{1, 2, 3}},
		"not sent":               {[]Command{settle(2, false), settle(3, false)}, []byte{1}},
		"the first is sent":      {[]Command{settle(2, true)}, []byte{2, 3}},
		"only the first is sent": {[]Command{settle(2, true), settle(3, false)}, []byte{2}},
		"sent in order":          {[]Command{settle(2, true), settle(3, true)}, []byte{3}},
		"sent out of order":      {[]Command{settle(3, true), settle(2, true)}, []byte{3}},
		"settled twice":          {[]Command{settle(3, true), settle(3, false)}, []byte{3}},
		"used before it settles": {[]Command{w.redeemLogin(2), settle(2, true)}, []byte{3}},
		"replaced meanwhile":     {[]Command{w.requestLogin("ann", "ann@example.org", 4), settle(3, true)}, []byte{4}},
		"another kind of link":   {[]Command{w.requestLogin("", "ann@example.org", 4)}, []byte{1, 2, 3, 4}},
	} {
		restarted := w.copyOfNow(t)
		restarted.skipAppliedEntries()
		for _, step := range c.steps {
			restarted.must(step)
		}
		restarted.sound(t)

		var valid []byte
		for token := range byte(5) {
			if _, err := restarted.f.PendingLogin([32]byte{token}, w.now); err == nil {
				valid = append(valid, token)
			}
		}
		equal(t, name, valid, c.valid)
	}
}
