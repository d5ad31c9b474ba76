package accounts

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/counters"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// rig is a Service over metadata in memory, with an account.
type rig struct {
	t       *testing.T
	s       *Service
	st      *state.State
	account string
}

var operator = Caller{Operator: true}

// newRig returns a rig whose cluster has a level.
func newRig(t *testing.T, level meta.Level) *rig {
	t.Helper()
	st, _ := statetest.New(t)
	if level > meta.LevelReleased {
		statetest.MustRun(t, st, meta.RaiseLevel{Level: level})
	}
	sealer := sealerOf(t, 1)
	r := &rig{t: t, st: st, s: New(Options{
		State: st, Counts: counters.New(st, &counters.Countries{}, slog.New(slog.DiscardHandler)), MaxStale: time.Second,
		Sealers: func(cluster.SealInfo) (*secrets.Sealer, error) { return sealer, nil },
	})}
	r.account = r.newAccount("a@example.com")
	return r
}

func (r *rig) newAccount(email string) string {
	r.t.Helper()
	a, _, err := r.s.CreateAccount(r.t.Context(), operator, NewAccount{Email: email, Name: "A"}, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return a.ID
}

// key creates a key for the rig's account, as the operator.
func (r *rig) key(api string, scopes ...string) (meta.Key, string) {
	r.t.Helper()
	k, secret, err := r.s.CreateKey(r.t.Context(), operator, r.account, NewKey{API: api, Name: api, Scopes: scopes})
	if err != nil {
		r.t.Fatal(err)
	}
	return k, secret
}

// with returns the caller of a request that carries a key.
func (r *rig) with(secret string) Caller {
	r.t.Helper()
	c, err := r.s.authenticateAnyAPIKey(r.t.Context(), secret)
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// login opens a login with a key, and returns its caller and cookie.
func (r *rig) login(secret string) (Caller, string) {
	r.t.Helper()
	_, cookie, err := r.s.OpenSession(r.t.Context(), secret)
	if err != nil {
		r.t.Fatal(err)
	}
	return r.back(cookie), cookie
}

// back returns the caller of a login.
func (r *rig) back(cookie string) Caller {
	r.t.Helper()
	c, err := r.s.Session(r.t.Context(), cookie)
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

func (r *rig) setRole(admin bool) {
	r.t.Helper()
	if _, err := r.s.UpdateAccount(r.t.Context(), operator, r.account, AccountPatch{Admin: &admin}); err != nil {
		r.t.Fatal(err)
	}
}

// rightsIn lists the rights of a caller to an account.
func rightsIn(c Caller, account string) string {
	var all []string
	for _, scope := range []string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin} {
		if c.Can(scope) {
			all = append(all, scope)
		}
	}
	if c.ManagesKeys(account) {
		all = append(all, "keys")
	}
	return strings.Join(all, " ")
}

// TestRights goes through all kinds of keys and all rights, for a user and for an
// administrator.
func TestRights(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	other := r.newAccount("b@example.com")
	secretOf := func(api string, scopes ...string) string {
		_, secret := r.key(api, scopes...)
		return secret
	}
	master := secretOf(APIJSONBin)
	access, err := r.s.CreateAccessKey(t.Context(), r.with(master), "k", []string{meta.ScopeCreate, meta.ScopeRead, meta.ScopeUpdate, meta.ScopeDelete})
	if err != nil {
		t.Fatal(err)
	}
	tested := map[KeyKind]bool{}
	for _, c := range []struct {
		name, secret                 string
		kind                         KeyKind
		request, login               string // of a user
		requestAsAdmin, loginAsAdmin string // of an administrator; "=": the same
	}{
		{"a key of HashBin", secretOf(APIHashBin), KindHashBinKey, "keys", "read write keys", "=", "="},
		{"a key of Paste69", secretOf(APIPaste69), KindPaste69Key, "", "read write", "=", "="},
		{"a master key", master, KindMasterKey, "", "read write", "=", "="},
		{"an access key", access.Key, KindAccessKey, "", "", "=", "="},
		{"a token that reads", secretOf(APIPasteWizard, meta.TokenRead), KindToken, "read", "read", "=", "="},
		{"a token that writes", secretOf(APIPasteWizard, meta.TokenWrite), KindToken, "write", "write", "=", "="},
		{"a token that does both", secretOf(APIPasteWizard, meta.TokenRead, meta.TokenWrite), KindToken, "read write", "read write", "=", "="},
		{"a token that administers", secretOf(APIPasteWizard, meta.TokenAdmin), KindToken, "", "", "read write admin", "read write admin"},
		{"a token with all scopes", secretOf(APIPasteWizard, allScopes...), KindToken, "read write", "read write", "read write admin", "read write admin"},
	} {
		tested[c.kind] = true
		_, cookie := r.login(c.secret)
		for _, admin := range []bool{true, false, true} {
			r.setRole(admin)
			request, login := c.request, c.login
			if admin && c.requestAsAdmin != "=" {
				request, login = c.requestAsAdmin, c.loginAsAdmin
			}
			if got := rightsIn(r.with(c.secret), r.account); got != request {
				t.Errorf("%s, role admin %t, in a request: %q, want %q", c.name, admin, got, request)
			}
			if got := rightsIn(r.back(cookie), r.account); got != login {
				t.Errorf("%s, role admin %t, in a login: %q, want %q", c.name, admin, got, login)
			}
			if r.back(cookie).ManagesKeys(other) || r.with(c.secret).ManagesKeys(other) {
				t.Errorf("%s manages the keys of another account", c.name)
			}
		}
	}
	s3, _ := r.key(meta.APIS3) // it opens no login, see TestAccessKeyIDIsNoPassword
	c, _, err := r.s.Key(t.Context(), s3.ID)
	if got := rightsIn(c, r.account); err != nil || got != "" {
		t.Errorf("a key of S3: %q, %v", got, err)
	}
	tested[KindS3Key] = true
	uploader := r.with(secretOf(meta.APIUpload))
	for p := range Upload + 1 {
		if got := rightsIn(uploader, r.account); got != "" || uploader.May(p) != (p == Upload) {
			t.Errorf("an upload-only key, permission %d: %t, %q", p, uploader.May(p), got)
		}
	}
	tested[KindUploadKey] = true
	for _, c := range []struct {
		provider, account bool // have the role of an administrator
		want              string
	}{{false, false, "read write keys"}, {false, true, "read write keys"}, {true, false, "read write keys"}, {true, true, "read write admin keys"}} {
		identity := meta.Key{Account: r.account, API: meta.APIIdentity, Scopes: []string{meta.TokenRead, meta.TokenWrite}}
		if c.provider {
			identity.Scopes = allScopes
		}
		account := meta.Account{Admin: c.account}
		login, request := r.s.callerForKey(identity, account, true), r.s.callerForKey(identity, account, false)
		if got := rightsIn(login, r.account); got != c.want || !login.May(Spend) || rightsIn(request, r.account) != "" {
			t.Errorf("an identity, %+v: %q", c, got)
		}
		tested[keyKindOf(identity)] = true
	}
	tested[KindLoginLink] = true // by TestLoginLinkNeverAdministers
	for kind := range grants {
		if !tested[kind] {
			t.Errorf("%s is not tested", kind)
		}
	}
}

func TestLoginLinkNeverAdministers(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.Level7)
	link := meta.Key{Account: r.account, API: meta.APILoginLink}
	for _, admin := range []bool{false, true} {
		login := r.s.callerForKey(link, meta.Account{Admin: admin}, true)
		if got := rightsIn(login, r.account); got != "read write keys" || !login.May(Spend) {
			t.Errorf("role admin %t, in a login: %q", admin, got)
		}

		request := r.s.callerForKey(link, meta.Account{Admin: admin}, false)
		if got := rightsIn(request, r.account); got != "" {
			t.Errorf("role admin %t, in a request: %q", admin, got)
		}
	}
}

// TestAdminTokenOfTheFirstRelease checks that a token with the scope admin, which 0.1.0 stored for any account, works
// until the operator takes the role from its account.
func TestAdminTokenOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelReleased)
	_, secret := r.key(APIPasteWizard, meta.TokenAdmin)
	_, cookie := r.login(secret)
	want := func(when string, admin, role bool) {
		t.Helper()
		a, err := r.s.ByID(r.account)
		if err != nil || a.Admin != role || r.with(secret).Can(meta.TokenAdmin) != admin || r.back(cookie).Can(meta.TokenAdmin) != admin {
			t.Errorf("%s: role admin %t, the token administers %t, its login %t; %v", when, a.Admin, r.with(secret).Can(meta.TokenAdmin), r.back(cookie).Can(meta.TokenAdmin), err)
		}
	}
	statetest.MustRun(t, r.st, meta.RaiseLevel{Level: meta.LevelNewest})
	want("after the upgrade", true, true)
	r.setRole(false)
	want("after the role was taken", false, false)
}

// TestLoginsKeepToTheirRights checks that a login with a key of another API can't
// become an administrator's, and that only a key of HashBin creates and revokes keys.
func TestLoginsKeepToTheirRights(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	ctx := t.Context()
	r.setRole(true)
	_, hashbin := r.key(APIHashBin)
	_, paste69 := r.key(APIPaste69)
	victim, _ := r.key(APIHashBin)
	for name, c := range map[string]struct {
		secret string
		keys   bool
	}{"hashbin": {hashbin, true}, "paste69": {paste69, false}} {
		login, _ := r.login(c.secret)
		if _, _, err := r.s.CreateToken(ctx, login, NewToken{Name: "t", Scopes: []string{meta.TokenRead, meta.TokenWrite}}); err != nil {
			t.Errorf("%s: no token for a user: %v", name, err)
		}
		if _, _, err := r.s.CreateToken(ctx, login, NewToken{Name: "t", Scopes: []string{meta.TokenAdmin}}); err == nil {
			t.Errorf("%s: an administrator's token", name)
		}
		_, _, create := r.s.CreateKey(ctx, login, r.account, NewKey{API: APIHashBin, Name: "k"})
		_, list := r.s.Keys(ctx, login, APIHashBin)
		_, all := r.s.Credentials(ctx, login, r.account, 10, "")
		_, revoke := r.s.RevokeKey(ctx, login, r.account, victim.ID)
		_, end := r.s.RevokeCredential(ctx, login, r.account, victim.ID, false)
		for what, err := range map[string]error{"create": create, "list": list, "list all": all, "revoke": revoke, "revoke by the list": end} {
			if (err == nil) != c.keys {
				t.Errorf("%s: %s a key: %v", name, what, err)
			}
		}
	}
}

func TestMayUndo(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	const kinds = "okhpnj?" // the last is unknown
	for _, c := range []struct {
		api            string
		scopes         []string
		request, login string
	}{
		{APIHashBin, nil, "okhpnj", "okhpnj"},
		{APIPaste69, nil, "", "pn"},
		{APIJSONBin, nil, "", "pnj"},
		{APIPasteWizard, []string{meta.TokenRead}, "", ""},
		{APIPasteWizard, []string{meta.TokenWrite}, "", ""},
		{APIPasteWizard, []string{meta.TokenRead, meta.TokenWrite}, "", "pn"},
	} {
		_, secret := r.key(c.api, c.scopes...)
		login, _ := r.login(secret)
		for _, kind := range []byte(kinds) {
			if got := r.with(secret).MayUndo(meta.PlaceKind(kind)); got != strings.Contains(c.request, string(kind)) {
				t.Errorf("a request with a key of %s %v: %t for %c", c.api, c.scopes, got, kind)
			}
			if got := login.MayUndo(meta.PlaceKind(kind)); got != strings.Contains(c.login, string(kind)) {
				t.Errorf("a login with a key of %s %v: %t for %c", c.api, c.scopes, got, kind)
			}
		}
	}
}
