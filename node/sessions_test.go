package node_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

var cookieForm = regexp.MustCompile(`^[0-9A-Za-z]{43}$`)

// login opens a session through node i and returns its cookie.
func (r *binRig) login(i int, secret string) string {
	r.t.Helper()
	session, cookie, err := r.s(i).Accounts.OpenSession(r.t.Context(), secret)
	if err != nil {
		r.t.Fatal(err)
	}
	if !cookieForm.MatchString(cookie) || session.Account != r.account || session.Expires-session.Created != (12*time.Hour).Milliseconds() {
		r.t.Fatalf("logged in as %+v", session)
	}
	return cookie
}

// keyOf creates a key of a dialect for the rig's account.
func (r *binRig) keyOf(api string) (meta.Key, string) {
	r.t.Helper()
	k, secret, err := r.s(0).Accounts.CreateKey(r.t.Context(), r.op, r.account, accounts.NewKey{API: api, Name: "k"})
	if err != nil {
		r.t.Fatal(err)
	}
	return k, secret
}

// TestSessionScopes checks that any key opens a session, and that every node gives the
// session the same rights. They follow from the key and the role of its account.
func TestSessionScopes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	ctx := t.Context()
	_, hashKey := r.keyOf(accounts.APIHashBin)
	_, pasteKey := r.keyOf(accounts.APIPaste69)
	_, reader := r.token(60, meta.TokenRead)
	_, root := r.token(60, meta.TokenAdmin)
	access := must(r.s(0).Accounts.CreateAccessKey(ctx, r.caller(0), "k", []string{meta.ScopeRead, meta.ScopeCreate}))(t)
	all := []struct {
		name, secret    string
		asUser, asAdmin string // scopes of the session
	}{
		{"hashbin", hashKey, "read write", "read write"},
		{"paste69", pasteKey, "read write", "read write"},
		{"jsonbin's master", r.master, "read write", "read write"},
		{"jsonbin's access", access.Key, "", ""},
		{"a token", reader, "read", "read"},
		{"an administrator's token", root, "", "read write admin"},
	}
	for i, key := range all {
		cookie := r.login(i, key.secret)
		for _, admin := range []bool{false, true} {
			if _, err := r.s(0).Accounts.UpdateAccount(ctx, r.op, r.account, accounts.AccountPatch{Admin: &admin}); err != nil {
				t.Fatal(err)
			}
			for j := range r.nodes {
				must(r.s(j).Accounts.Account(ctx, accounts.Caller{Account: r.account}))(t) // a strong read: the role is known there
				c := must(r.s(j).Accounts.Session(ctx, cookie))(t)
				got := strings.Join(slices.DeleteFunc([]string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin}, func(s string) bool { return !c.Can(s) }), " ")
				want := key.asUser
				if admin {
					want = key.asAdmin
				}
				if c.Account != r.account || got != want {
					t.Errorf("%s, role admin %v, node %d: %q, want %q", key.name, admin, j, got, want)
				}
			}
		}
	}
	for name, secret := range map[string]string{
		"a strange text": "x", "an unknown key": "p69_" + access.Key, "an unknown token": "pw_0123456789012345678901234567890123456789abc",
		"an unknown key of jsonbin": access.Key[:len(access.Key)-12] + "0123456789ab",
	} {
		_, _, err := r.s(1).Accounts.OpenSession(ctx, secret)
		wantCode(t, name, err, storage.KindUnauthenticated, "auth_invalid")
	}
	_, _, err := r.s(1).Accounts.OpenSession(ctx, "")
	wantCode(t, "nothing", err, storage.KindUnauthenticated, "auth_missing")
}

// TestSessionsExpire checks that a session ends on every node within 5 s when its key
// or its account does, or when it is closed.
func TestSessionsExpire(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	ctx := t.Context()
	ends := func(name, cookie string) {
		t.Helper()
		bound := time.Now().Add(testenv.Scale(5 * time.Second))
		for i := range r.nodes {
			for {
				_, err := r.s(i).Accounts.Session(ctx, cookie)
				if storage.CodeOf(err) == "session_invalid" {
					break
				}
				if err != nil || time.Now().After(bound) {
					t.Fatalf("%s: node %d: %v", name, i, err)
				}
			}
		}
	}
	open := func(secret string) string {
		t.Helper()
		cookie := r.login(0, secret)
		for i := range r.nodes {
			must(r.s(i).Accounts.Session(ctx, cookie))(t)
		}
		return cookie
	}
	k, secret := r.keyOf(accounts.APIHashBin)
	cookie, second := open(secret), open(secret)
	if err := r.s(1).Accounts.CloseSession(ctx, cookie); err != nil {
		t.Fatal(err)
	}
	ends("closed", cookie)
	must(r.s(2).Accounts.Session(ctx, second))(t)
	must(r.s(2).Accounts.RevokeKey(ctx, r.op, r.account, k.ID))(t)
	ends("of a revoked key", second)

	token, text := r.token(0)
	cookie = open(text)
	must(r.s(1).Accounts.RevokeToken(ctx, r.op, token.Number))(t)
	ends("of a revoked token", cookie)

	cookie = open(r.master)
	r.master = must(r.s(1).Accounts.RotateMasterKey(ctx, r.caller(1), ""))(t)
	ends("of a master key that was replaced", cookie)

	cookie = open(r.master)
	must(r.s(0).Accounts.UpdateAccount(ctx, r.op, r.account, accounts.AccountPatch{Disabled: new(true)}))(t)
	ends("of a disabled account", cookie)

	for _, strange := range []string{"x", cookie + "x", "0123456789012345678901234567890123456789abc"} {
		_, err := r.s(0).Accounts.Session(ctx, strange)
		wantCode(t, strange, err, storage.KindUnauthenticated, "session_invalid")
		if err := r.s(0).Accounts.CloseSession(ctx, strange); err != nil {
			t.Errorf("closing %s: %v", strange, err)
		}
	}
	_, err := r.s(0).Accounts.Session(ctx, "")
	wantCode(t, "none", err, storage.KindUnauthenticated, "session_missing")
}

// TestSessionExpires checks that a session lasts 12 hours, including time in which
// the node is stopped.
func TestSessionExpires(t *testing.T) {
	t.Parallel()
	clock := &minuteClock{}
	dir, secret := filepath.Join(t.TempDir(), "n"), cluster.NewSecret()
	n := openIn(t, dir, secret, clock.set)
	r := rigOf(t, n)
	cookie := r.login(0, r.master)
	closeNode(t, n)
	n = openIn(t, dir, secret, clock.set)
	t.Cleanup(func() { closeNode(t, n) })
	r.nodes[0] = n
	r.onto(clock, 12*time.Hour-5*time.Minute)
	must(r.s(0).Accounts.Session(t.Context(), cookie))(t)
	r.onto(clock, 6*time.Minute)
	_, err := r.s(0).Accounts.Session(t.Context(), cookie)
	wantCode(t, "after 12 hours", err, storage.KindUnauthenticated, "session_invalid")
}
