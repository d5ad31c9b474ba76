package node_test

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// minuteClock is a clock that starts at the beginning of a minute and can be
// advanced.
type minuteClock struct{ ahead atomic.Int64 }

func (c *minuteClock) set(cfg *node.Config) {
	if c.ahead.Load() == 0 {
		c.ahead.Store(-int64(time.Since(time.Now().Truncate(time.Minute))))
	}
	cfg.Clock = func() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }
}

// countLong makes the nodes behave as if they had counted since an earlier window.
func (r *binRig) countLong() {
	r.t.Helper()
	for _, n := range r.nodes {
		if err := n.WaitRing(r.t.Context(), len(r.nodes)); err != nil {
			r.t.Fatal(err)
		}
		n.CountedLong()
	}
}

// onto advances the clock, and waits until the cluster's date has followed.
func (r *binRig) onto(c *minuteClock, d time.Duration) {
	r.t.Helper()
	c.ahead.Add(int64(d))
	waitUntil(r.t, "the cluster's date follows the clocks", func() bool {
		want := time.Now().Add(time.Duration(c.ahead.Load()) - 2*clock.SkewMax).UnixMilli()
		return !slices.ContainsFunc(r.nodes, func(n *node.Node) bool { return n.Now() < want })
	})
	for _, n := range r.nodes {
		if err := n.WaitReady(r.t.Context()); err != nil {
			r.t.Fatal(err)
		}
	}
}

// token creates a token for the rig's account, as the operator.
func (r *binRig) token(limit int64, scopes ...string) (meta.Key, string) {
	r.t.Helper()
	k, secret, err := r.s(0).Accounts.CreateKey(r.t.Context(), r.op, r.account, accounts.NewKey{API: accounts.APIPasteWizard, Scopes: scopes, RatePerMinute: &limit})
	if err != nil {
		r.t.Fatal(err)
	}
	return k, secret
}

// wizard authenticates a token at node i.
func (r *binRig) wizard(i int, secret string) accounts.Caller {
	r.t.Helper()
	return must(r.s(i).Accounts.Authenticate(r.t.Context(), accounts.APIPasteWizard, secret))(r.t)
}

// TestAdmitToken sends requests through all nodes. They must admit exactly the
// limit, plus those that a node admitted without an answer from the token's
// counter. After the counter stops, each other node admits its share.
func TestAdmitToken(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const limit, share = 60, 5
	r := binRigOf(t, openEdited(t, 3, (&minuteClock{}).set))
	k, secret := r.token(limit)
	c := r.wizard(1, secret)
	r.countLong()
	admitted, alone := int64(0), int64(0)
	for i := range 2 * limit {
		err := r.s(i).Limits.AdmitToken(t.Context(), c)
		if err == nil {
			admitted++
			continue
		}
		wantCode(t, "above the limit", err, storage.KindRateLimited, "rate_limited")
		e, _ := errors.AsType[*storage.Error](err)
		wait := int64(math.Ceil(e.RetryAfter.Seconds()))
		if e.Details["limit_per_minute"] != int64(limit) || wait < 1 || wait > 60 {
			t.Fatalf("refused with %v", e.Details)
		}
	}
	for _, n := range r.nodes {
		alone += n.AdmittedAlone(k.Number)
	}
	if admitted != limit+alone || alone > 3*share {
		t.Errorf("%d of %d admitted, %d of them without an answer", admitted, limit, alone)
	}

	_, unlimited := r.token(0)
	c = r.wizard(2, unlimited)
	for range 2 * limit {
		if err := r.s(2).Limits.AdmitToken(t.Context(), c); err != nil {
			t.Fatalf("a token without a limit: %v", err)
		}
	}

	k, secret = r.token(limit)
	callers := []accounts.Caller{r.wizard(0, secret), r.wizard(1, secret), r.wizard(2, secret)}
	counter := slices.IndexFunc(r.nodes, func(n *node.Node) bool { return n.CountsFor(k.Number) })
	closeNode(t, r.nodes[counter])
	for i := range r.nodes {
		if i == counter {
			continue
		}
		admitted := 0
		for range 2 * share {
			if r.s(i).Limits.AdmitToken(t.Context(), callers[i]) == nil {
				admitted++
			}
		}
		if admitted != share {
			t.Errorf("without its counter a node admits %d, its share is %d", admitted, share)
		}
	}
}

var tokenForm = regexp.MustCompile(`^pw_[0-9A-Za-z]{43}$`)

// TestTokenScopes checks that a token can do what its scopes allow, and that admin
// includes all scopes.
func TestTokenScopes(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	for _, c := range []struct{ given, can []string }{
		{nil, []string{meta.TokenRead, meta.TokenWrite}},
		{[]string{meta.TokenRead}, []string{meta.TokenRead}},
		{[]string{meta.TokenWrite}, []string{meta.TokenWrite}},
		{[]string{meta.TokenAdmin}, []string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin}},
	} {
		k, secret := r.token(7, c.given...)
		caller := r.wizard(0, secret)
		if !tokenForm.MatchString(secret) || caller.Account != r.account || caller.Token != k.Number || k.RatePerMinute != 7 {
			t.Errorf("scopes %v: token %d of %d requests, which stands for %+v", c.given, k.Number, k.RatePerMinute, caller)
		}
		for _, scope := range []string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin} {
			if caller.Can(scope) != slices.Contains(c.can, scope) {
				t.Errorf("scopes %v can %s: %v", c.given, scope, caller.Can(scope))
			}
		}
		_, err := r.s(0).Accounts.Authenticate(t.Context(), accounts.APIPaste69, secret)
		wantCode(t, "in another dialect", err, storage.KindUnauthenticated, "auth_invalid")
	}
	k, _, err := r.s(0).Accounts.CreateKey(t.Context(), r.op, r.account, accounts.NewKey{API: accounts.APIPasteWizard})
	if err != nil || k.Name != "token" || k.RatePerMinute != 60 || k.Expires != 0 {
		t.Errorf("by default %+v, %v", k, err)
	}
	_, _, err = r.s(0).Accounts.CreateKey(t.Context(), r.op, r.account, accounts.NewKey{API: accounts.APIPasteWizard, ExpiresInDays: new(1)})
	wantCode(t, "one that expires", err, storage.KindInvalid, "invalid_parameter")
	if (accounts.Caller{}).Can(meta.TokenRead) || r.caller(0).Can(meta.TokenRead) {
		t.Error("who has no token can read")
	}
}

// TestTokenRights checks who may manage tokens. Admins may manage all. A login
// session may manage those of its account, within its scopes. Other tokens may
// manage none.
func TestTokenRights(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	ctx, s := t.Context(), r.s(0)
	other, _ := r.newAccount("b@example.com")
	session := func(secret string) accounts.Caller {
		_, cookie, err := s.Accounts.OpenSession(ctx, secret)
		if err != nil {
			t.Fatal(err)
		}
		return must(s.Accounts.Session(ctx, cookie))(t)
	}
	_, adminText := r.token(0, meta.TokenAdmin)
	_, plainText := r.token(0)
	_, readerText := r.token(0, meta.TokenRead)
	master := session(r.master)
	callers := map[string]accounts.Caller{
		"operator": r.op, "admin token": r.wizard(0, adminText), "token": r.wizard(0, plainText), "nobody": {},
		"session": master, "session of a reader": session(readerText), "session of an admin token": session(adminText),
	}
	limit := int64(5)
	for name, want := range map[string]struct{ own, foreign, admins, limited, list, revoke, edit bool }{
		"operator":                  {true, true, true, true, true, true, true},
		"admin token":               {true, true, true, true, true, true, true},
		"session of an admin token": {true, true, true, true, true, true, true},
		"session":                   {own: true, list: true, revoke: true},
		"session of a reader":       {list: true},
		"token":                     {},
		"nobody":                    {},
	} {
		c := callers[name]
		try := func(what string, allowed bool, err error) {
			t.Helper()
			if allowed && err != nil {
				t.Errorf("%s: %s: %v", name, what, err)
			}
			if !allowed {
				wantCode(t, name+": "+what, err, storage.KindForbidden, "scope_missing")
			}
		}
		scopes := []string{meta.TokenRead}
		_, _, err := s.Accounts.CreateToken(ctx, c, accounts.NewToken{Account: r.account, Name: name, Scopes: scopes})
		try("create", want.own, err)
		_, _, err = s.Accounts.CreateToken(ctx, c, accounts.NewToken{Account: other, Name: name, Scopes: scopes})
		try("create for another account", want.foreign, err)
		_, _, err = s.Accounts.CreateToken(ctx, c, accounts.NewToken{Account: r.account, Name: name, Scopes: []string{meta.TokenAdmin}})
		try("create an admin's", want.admins, err)
		_, _, err = s.Accounts.CreateToken(ctx, c, accounts.NewToken{Account: r.account, Name: name, Scopes: scopes, RatePerMinute: &limit})
		try("create with a limit", want.limited, err)
		_, err = s.Accounts.Tokens(ctx, c, accounts.TokenQuery{Account: r.account, Limit: 500})
		try("list", want.list, err)
		_, err = s.Accounts.Tokens(ctx, c, accounts.TokenQuery{Account: other, Limit: 500})
		try("list another's", want.foreign, err)
		_, err = s.Accounts.AccountByNumber(ctx, c, 1)
		try("look up an account", want.edit, err)
		mine, _ := r.token(0)
		_, err = s.Accounts.EditToken(ctx, c, mine.Number, accounts.TokenPatch{RatePerMinute: &limit})
		try("edit", want.edit, err)
		_, err = s.Accounts.RevokeToken(ctx, c, mine.Number)
		try("revoke", want.revoke, err)
		if !want.revoke {
			must(s.Accounts.RevokeToken(ctx, r.op, mine.Number))(t)
		}
	}
	theirs, _, err := s.Accounts.CreateToken(ctx, r.op, accounts.NewToken{Account: other, Name: "theirs", Scopes: []string{meta.TokenRead}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Accounts.RevokeToken(ctx, master, theirs.Number)
	wantCode(t, "revoke another's", err, storage.KindNotFound, "token_not_found")
	page := must(s.Accounts.Tokens(ctx, master, accounts.TokenQuery{Limit: 500}))(t)
	if slices.ContainsFunc(page.Items, func(k meta.Key) bool { return k.Account != r.account || k.Revoked != 0 }) {
		t.Error("listed are others' tokens, or revoked ones")
	}
}

// TestTokensAreManaged checks that tokens can be edited, listed in pages by number,
// and revoked repeatedly.
func TestTokensAreManaged(t *testing.T) {
	t.Parallel()
	r := newBinRig(t, 1)
	ctx, s := t.Context(), r.s(0)
	var numbers []int64
	for range 5 {
		k, _ := r.token(60)
		numbers = append(numbers, k.Number)
	}
	k := must(s.Accounts.EditToken(ctx, r.op, numbers[1], accounts.TokenPatch{Name: new(" new "), Scopes: &[]string{meta.TokenAdmin}, RatePerMinute: new(int64(0))}))(t)
	if k.Name != "new" || fmt.Sprint(k.Scopes) != "[admin]" || k.RatePerMinute != 0 {
		t.Errorf("edited to %+v", k)
	}
	for field, p := range map[string]accounts.TokenPatch{
		"name": {Name: new("")}, "scopes": {Scopes: &[]string{}}, "rate_limit_per_minute": {RatePerMinute: new(int64(1_000_001))},
	} {
		_, err := s.Accounts.EditToken(ctx, r.op, numbers[1], p)
		if e, ok := errors.AsType[*storage.Error](err); !ok || e.Kind != storage.KindInvalid || e.Field != field {
			t.Errorf("a bad %s: %v", field, err)
		}
	}
	for range 2 {
		must(s.Accounts.RevokeToken(ctx, r.op, numbers[2]))(t)
	}
	_, err := s.Accounts.EditToken(ctx, r.op, numbers[2], accounts.TokenPatch{Name: new("x")})
	wantCode(t, "edit a revoked one", err, storage.KindNotFound, "token_not_found")
	_, err = s.Accounts.RevokeToken(ctx, r.op, 1000)
	wantCode(t, "revoke none", err, storage.KindNotFound, "token_not_found")
	_, _, err = s.Accounts.CreateToken(ctx, r.op, accounts.NewToken{Account: "user_unknown", Name: "x", Scopes: []string{meta.TokenRead}})
	wantCode(t, "for no account", err, storage.KindNotFound, "user_not_found")
	_, err = s.Accounts.AccountByNumber(ctx, r.op, 1000)
	wantCode(t, "no account", err, storage.KindNotFound, "user_not_found")

	list := func(revoked bool) (got []int64) {
		for cursor := ""; ; {
			page := must(s.Accounts.Tokens(ctx, r.op, accounts.TokenQuery{Revoked: revoked, Limit: 2, Cursor: cursor}))(t)
			for _, k := range page.Items {
				got = append(got, k.Number)
			}
			if cursor = page.Next; cursor == "" {
				return got
			}
		}
	}
	if got := list(true); !slices.Equal(got, numbers) {
		t.Errorf("with revoked ones %v", got)
	}
	if got := list(false); !slices.Equal(got, slices.Delete(slices.Clone(numbers), 2, 3)) {
		t.Errorf("without revoked ones %v", got)
	}
	_, err = s.Accounts.Tokens(ctx, r.op, accounts.TokenQuery{Limit: 2, Cursor: "x"})
	wantCode(t, "a bad cursor", err, storage.KindInvalid, "invalid_parameter")

	number, name, found := s.Accounts.PublicProfile(r.account)
	a := must(s.Accounts.AccountByNumber(ctx, r.op, number))(t)
	if !found || name != "A" || a.ID != r.account {
		t.Errorf("account %d is shown as %q", number, name)
	}
	if _, _, found := s.Accounts.PublicProfile("user_unknown"); found {
		t.Error("an account that is gone is shown")
	}
}

// TestRevokedTokenEverywhere checks that every node refuses a revoked token within
// 5 s. A new token works at once.
func TestRevokedTokenEverywhere(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	k, secret := r.token(0)
	for i := range r.nodes {
		r.wizard(i, secret)
	}
	must(r.s(1).Accounts.RevokeToken(t.Context(), r.op, k.Number))(t)
	bound := time.Now().Add(testenv.Scale(5 * time.Second))
	for i := range r.nodes {
		for {
			_, err := r.s(i).Accounts.Authenticate(t.Context(), accounts.APIPasteWizard, secret)
			if storage.CodeOf(err) == "auth_revoked" {
				break
			}
			if err != nil || time.Now().After(bound) {
				t.Fatalf("node %d takes the revoked token: %v", i, err)
			}
		}
	}
}
