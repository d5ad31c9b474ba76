package accounts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/statetest"
	"ringbin/storage/access"
	"ringbin/storage/clock"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// setNow stops the node's clock at a time.
func (r *rig) setNow(millis int64) { r.st.Now = func() int64 { return millis } }

// replaceSecret gives the cluster a new secret.
func (r *rig) replaceSecret() {
	r.t.Helper()
	trust, err := cluster.ParseTrust([]byte(cluster.NewSecret()))
	if err != nil {
		r.t.Fatal(err)
	}
	r.s.trust = trust
}

func TestUsableKey(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	disabled := r.newAccount("b@example.com")
	statetest.MustRun(t, r.st, meta.UpdateAccount{ID: disabled, Disabled: new(true)})
	r.setNow(1000)

	for name, row := range map[string]struct {
		key  meta.Key
		want string
	}{
		"valid":            {meta.Key{Account: r.account}, ""},
		"revoked":          {meta.Key{Account: r.account, Revoked: 1}, "auth_revoked"},
		"about to expire":  {meta.Key{Account: r.account, Expires: 1001}, ""},
		"expired":          {meta.Key{Account: r.account, Expires: 1000}, "auth_expired"},
		"disabled account": {meta.Key{Account: disabled}, "account_disabled"},
		"no account":       {meta.Key{Account: "gone"}, "account_disabled"},
	} {
		statetest.ExpectCode(t, name, statetest.ErrorOf(r.s.accountOfUsableKey("test", row.key)), row.want)
	}
}

func TestEveryCredentialNeedsAUsableKeyAndFreshMetadata(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		change func(*rig)
		want   bool
	}{
		"valid":            {func(*rig) {}, true},
		"disabled account": {func(r *rig) { statetest.MustRun(t, r.st, meta.UpdateAccount{ID: r.account, Disabled: new(true)}) }, false},
		"no leader":        {func(r *rig) { r.st.Leaderless = func() bool { return true } }, false},
		"stale metadata":   {func(r *rig) { r.st.Within = func(context.Context, time.Duration) error { return io.EOF } }, false},
	} {
		r := newRig(t, meta.LevelNewest)
		_, secret := r.key(APIHashBin)
		_, master := r.key(APIJSONBin)
		s3, _ := r.key(meta.APIS3)
		login, cookie := r.login(secret)
		temporary, err := r.s.IssueTemporary(t.Context(), login, "job", time.Hour, nil)
		if err != nil {
			t.Fatal(err)
		}

		row.change(r)
		for kind, err := range map[string]error{
			"key":                   statetest.ErrorOf(r.s.Authenticate(t.Context(), APIHashBin, secret)),
			"master key":            statetest.ErrorOf(r.s.AuthenticateBin(t.Context(), master, "")),
			"S3 key":                statetest.ErrorOf3(r.s.Key(t.Context(), s3.ID)),
			"login":                 statetest.ErrorOf(r.s.Session(t.Context(), cookie)),
			"temporary credentials": statetest.ErrorOf3(r.s.Signer(t.Context(), temporary.ID, temporary.Token)),
		} {
			if (err == nil) != row.want {
				t.Errorf("%s, %s: %v", name, kind, err)
			}
		}
	}
}

func TestSecretWorksOnlyInItsPlace(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	ctx := t.Context()
	_, master := r.key(APIJSONBin)
	limited, err := r.s.CreateAccessKey(ctx, r.with(master), "k", []string{meta.ScopeRead})
	if err != nil {
		t.Fatal(err)
	}
	ofOtherAPI := secretForms[APIHashBin].generate()
	statetest.MustRun(t, r.st, meta.CreateKey{ID: "other", Account: r.account, API: APIPaste69, Name: "k", Hash: sha256.Sum256([]byte(ofOtherAPI))})

	for name, row := range map[string]struct {
		err  error
		want string
	}{
		"access key":                {statetest.ErrorOf(r.s.AuthenticateBin(ctx, "", limited.Key)), ""},
		"access key as master key":  {statetest.ErrorOf(r.s.AuthenticateBin(ctx, limited.Key, "")), errcode.MasterInvalid},
		"master key as access key":  {statetest.ErrorOf(r.s.AuthenticateBin(ctx, "", master)), errcode.AccessInvalid},
		"beside a wrong master key": {statetest.ErrorOf(r.s.AuthenticateBin(ctx, "wrong", limited.Key)), errcode.MasterInvalid},
		"another API's, in JSONBin": {statetest.ErrorOf(r.s.AuthenticateBin(ctx, "", ofOtherAPI)), errcode.AccessInvalid},
		"another API's, in HashBin": {statetest.ErrorOf(r.s.Authenticate(ctx, APIHashBin, ofOtherAPI)), "auth_invalid"},
		"another API's, in S3":      {statetest.ErrorOf3(r.s.Key(ctx, "other")), errcode.InvalidAccessKey},
	} {
		statetest.ExpectCode(t, name, row.err, row.want)
	}
}

func TestTokensOfTheOperator(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	r.replaceSecret()
	former := r.s.trust.AdminToken()
	r.replaceSecret()
	payments := r.s.PaymentTokens()
	token, payment, err := payments.Create(t.Context(), operator, "shop")
	if err != nil {
		t.Fatal(err)
	}

	for name, row := range map[string]struct {
		token               string
		admin, backup, pays bool
	}{
		"admin":   {r.s.trust.AdminToken(), true, true, false},
		"backup":  {r.s.trust.BackupToken(), false, true, false},
		"payment": {payment, false, false, true},
		"former":  {former, false, false, false},
		"none":    {"", false, false, false},
	} {
		if _, err := r.s.OpenOperatorLogin(t.Context(), row.token); (err == nil) != row.admin {
			t.Errorf("%s, for a login: %v", name, err)
		}
		c, _ := r.s.AuthenticateBackup(t.Context(), row.token)
		if c.Operator != row.admin || (RequireBackupAccess("test", c) == nil) != row.backup {
			t.Errorf("%s, for backups: %+v", name, c)
		}
		c, _ = payments.Authenticate(t.Context(), row.token)
		if c.Operator || (c.paymentTokenHash() == token.Hash) != row.pays {
			t.Errorf("%s, for payments: %+v", name, c)
		}
	}
}

func TestLoginLifetime(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	r.replaceSecret()
	start := r.st.Now()
	r.setNow(start)
	_, secret := r.key(APIHashBin)
	_, user := r.login(secret)
	admin, err := r.s.newOperatorCookie("olga@example.com")
	if err != nil {
		t.Fatal(err)
	}

	for life, check := range map[time.Duration]func() error{
		sessionLife:  func() error { return statetest.ErrorOf(r.s.Session(t.Context(), user)) },
		OperatorLife: func() error { return statetest.ErrorOf3(r.s.OperatorLogin(t.Context(), admin)) },
	} {
		for age, want := range map[time.Duration]string{
			life - time.Millisecond:           "",
			life:                              "session_invalid",
			-clock.SkewMax:                    "",
			-clock.SkewMax - time.Millisecond: "session_invalid",
		} {
			r.setNow(start + age.Milliseconds())
			statetest.ExpectCode(t, fmt.Sprint(age, " of ", life), check(), want)
		}
	}

	r.setNow(start)
	r.replaceSecret()
	statetest.ExpectCode(t, "after a new secret", statetest.ErrorOf3(r.s.OperatorLogin(t.Context(), admin)), "session_invalid")
	statetest.ExpectCode(t, "logout", r.s.CloseSession(t.Context(), user), "")
	statetest.ExpectCode(t, "after the logout", statetest.ErrorOf(r.s.Session(t.Context(), user)), "session_invalid")
}

func TestWhoObtainsTemporaryCredentials(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	key, secret := r.key(APIHashBin)
	for name, row := range map[string]struct {
		change func(*Caller)
		want   string
	}{
		"a permanent key":      {func(*Caller) {}, ""},
		"no buckets":           {func(c *Caller) { c.objects = nil }, "access_denied"},
		"temporary":            {func(c *Caller) { c.temporary = &sessionToken{} }, "access_denied"},
		"imported":             {func(c *Caller) { c.imported = &meta.ImportedKey{} }, ""},
		"barred at its source": {func(c *Caller) { c.imported = &meta.ImportedKey{NoTemporary: true} }, "access_denied"},
		"a reassigned id":      {func(c *Caller) { c.keyIndex++ }, errcode.InvalidAccessKey},
		"another account":      {func(c *Caller) { c.Account = "other" }, errcode.InvalidAccessKey},
	} {
		c := r.with(secret)
		row.change(&c)
		statetest.ExpectCode(t, name, statetest.ErrorOf(r.s.IssueTemporary(t.Context(), c, "job", time.Hour, nil)), row.want)
	}

	r.setNow(key.Expires - 1)
	made, err := r.s.IssueTemporary(t.Context(), r.with(secret), "job", time.Hour, nil)
	if err != nil || made.Expires != key.Expires {
		t.Errorf("they expire at %d, and their key at %d: %v", made.Expires, key.Expires, err)
	}
}

func TestTemporaryCredentialsOnlyNarrow(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	ctx := t.Context()
	start := r.st.Now()
	r.setNow(start)
	key := NewKey{
		API: meta.APIS3, Name: "k", AccessKey: "chosen", Scopes: []string{"get", "put", "list"},
		Policy: &meta.KeyPolicy{Text: "{}", Statements: meta.ScopePolicy("get", "put", "delete")},
	}
	statetest.ExpectCode(t, "create", statetest.ErrorOf3(r.s.CreateKey(ctx, operator, r.account, key)), "")
	parent, _, err := r.s.Key(ctx, key.AccessKey)
	if err != nil {
		t.Fatal(err)
	}
	made, err := r.s.IssueTemporary(ctx, parent, "job", 2*TemporaryLifeMax, meta.ScopePolicy("get", "list", "delete"))
	if err != nil {
		t.Fatal(err)
	}

	c, _, err := r.s.Signer(ctx, made.ID, made.Token)
	q := access.To(access.GetObject|access.PutObject|access.ListObjects|access.DeleteObject, "photos", "a")
	if d := c.Client().Decide(nil, q); err != nil || !d.Allowed || d.Actions != access.GetObject {
		t.Errorf("%+v, %v", d, err)
	}
	if forApply, _ := c.ForPolicies(); forApply == nil || c.Client().InPerson || parent.Client().InPerson {
		t.Errorf("a policy does not bind %+v", c)
	}

	for name, row := range map[string]struct {
		id, token string
		age       time.Duration
		want      string
	}{
		"about to expire": {made.ID, made.Token, TemporaryLifeMax - time.Millisecond, ""},
		"expired":         {made.ID, made.Token, TemporaryLifeMax, errcode.SessionTokenExpired},
		"another id":      {made.ID + "A", made.Token, 0, errcode.SessionTokenInvalid},
		"no token":        {made.ID, "", 0, errcode.SessionTokenInvalid},
	} {
		r.setNow(start + row.age.Milliseconds())
		statetest.ExpectCode(t, name, statetest.ErrorOf3(r.s.Signer(ctx, row.id, row.token)), row.want)
	}

	r.setNow(start)
	statetest.ExpectCode(t, "revoke", statetest.ErrorOf(r.s.RevokeKey(ctx, operator, r.account, key.AccessKey)), "")
	key.Secret = "another-secret"
	statetest.ExpectCode(t, "reassign", statetest.ErrorOf3(r.s.CreateKey(ctx, operator, r.account, key)), "")
	statetest.ExpectCode(t, "a new key with the same id", statetest.ErrorOf3(r.s.Signer(ctx, made.ID, made.Token)), errcode.InvalidAccessKey)
}
