package accounts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// token creates a token as a caller, for an account or, if that is empty, for the
// caller's own.
func (r *rig) token(c Caller, account string, scopes ...string) (meta.Key, string) {
	r.t.Helper()
	k, secret, err := r.s.CreateToken(r.t.Context(), c, NewToken{Account: account, Name: "t", Scopes: scopes})
	if err != nil {
		r.t.Fatal(err)
	}
	return k, secret
}

// credentials lists an account's credentials in pages of a size.
func (r *rig) credentials(c Caller, account string, limit int) (all []Credential) {
	r.t.Helper()
	for cursor := ""; ; {
		page, err := r.s.Credentials(r.t.Context(), c, account, limit, cursor)
		if err != nil || len(page.Items) > limit {
			r.t.Fatalf("a page of %d: %v", len(page.Items), err)
		}
		all = append(all, page.Items...)
		if cursor = page.Next; cursor == "" {
			return all
		}
	}
}

// works reports whether a secret is accepted.
func (r *rig) works(secret string) bool {
	r.t.Helper()
	_, err := r.s.authenticateAnyAPIKey(r.t.Context(), secret)
	if err != nil && storage.KindOf(err) != storage.KindUnauthenticated {
		r.t.Fatal(err)
	}
	return err == nil
}

// TestCredentials checks that the list has every kind of secret that works, with its
// creator and last use, however large the pages are.
func TestCredentials(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	hashbin, hashbinSecret := r.key(APIHashBin)
	r.key(APIPaste69)
	r.key(meta.APIS3)
	master, masterSecret := r.key(APIJSONBin)
	access, err := r.s.CreateAccessKey(t.Context(), r.with(masterSecret), "web", []string{meta.ScopeRead})
	if err != nil {
		t.Fatal(err)
	}
	login, _ := r.login(hashbinSecret)
	r.login(hashbinSecret)
	made, _ := r.token(login, "", meta.TokenRead)
	gone, _ := r.key(APIHashBin)
	if _, err := r.s.RevokeKey(t.Context(), operator, r.account, gone.ID); err != nil {
		t.Fatal(err)
	}
	other := r.newAccount("b@example.com")
	r.token(operator, other, meta.TokenRead)

	owner := r.with(hashbinSecret)
	whole := r.credentials(operator, r.account, 100)
	kinds := map[KeyKind]int{}
	for _, c := range whole {
		kinds[c.Kind]++
		creator := map[string]string{access.ID: master.ID, made.ID: hashbin.ID}[c.ID]
		if c.Kind == KindLogin {
			creator = hashbin.ID
		}
		used := c.ID == hashbin.ID || c.ID == master.ID || c.Kind == KindLogin
		if c.Account != r.account || c.CreatedWith != creator || (c.LastUsed != 0) != used {
			t.Errorf("%+v, want creator %q, used %t", c, creator, used)
		}
	}
	want := map[KeyKind]int{KindHashBinKey: 1, KindPaste69Key: 1, KindMasterKey: 1, KindAccessKey: 1, KindToken: 1, KindS3Key: 1, KindLogin: 2}
	if fmt.Sprint(kinds) != fmt.Sprint(want) {
		t.Errorf("listed are %v, want %v", kinds, want)
	}
	for limit := 1; limit <= len(whole); limit++ {
		if got := r.credentials(owner, r.account, limit); fmt.Sprint(got) != fmt.Sprint(whole) {
			t.Errorf("in pages of %d:\n%v, want\n%v", limit, got, whole)
		}
	}
	for _, cursor := range []string{"x", "!", "eHg", strings.Repeat("A", 1000)} {
		if _, err := r.s.Credentials(t.Context(), operator, r.account, 1, cursor); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("cursor %.5s: %v", cursor, err)
		}
	}
	_, err = r.s.Credentials(t.Context(), operator, "user_nobody", 1, "")
	if storage.CodeOf(err) != "not_found" {
		t.Errorf("of no account: %v", err)
	}
	_, err = r.s.Credentials(t.Context(), owner, other, 1, "")
	if storage.CodeOf(err) != "auth_invalid" {
		t.Errorf("of another account: %v", err)
	}

	// A login is ended by its id, as often as asked.
	id := whole[slices.IndexFunc(whole, func(c Credential) bool { return c.Kind == KindLogin })].ID
	if _, err := r.s.RevokeCredential(t.Context(), operator, other, id, false); storage.CodeOf(err) != "not_found" {
		t.Errorf("the login of another account: %v", err)
	}
	for range 2 {
		if _, err := r.s.RevokeCredential(t.Context(), owner, r.account, id, false); err != nil {
			t.Fatal(err)
		}
	}
	if left := r.credentials(operator, r.account, 100); len(left) != len(whole)-1 || slices.ContainsFunc(left, func(c Credential) bool { return c.ID == id }) {
		t.Errorf("after a login was ended: %v", left)
	}
}

// TestRevokeTellsWhatWasCreated follows a leaked key: somebody logs in with it,
// creates a token, and with that another one. Revoking the key lists both. They go on
// until the owner wants them to end, too.
func TestRevokeTellsWhatWasCreated(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		by   func(r *rig, leaked string) Caller
	}{
		{"by the operator", func(*rig, string) Caller { return operator }},
		{"by another key", func(r *rig, _ string) Caller {
			_, secret := r.key(APIHashBin)
			return r.with(secret)
		}},
		{"by itself", func(r *rig, leaked string) Caller { return r.with(leaked) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, meta.LevelNewest)
			ctx := t.Context()
			leaked, secret := r.key(APIHashBin)
			by := c.by(r, secret)
			login, _ := r.login(secret)
			first, firstSecret := r.token(login, "", meta.TokenWrite)
			again, _ := r.login(firstSecret)
			second, secondSecret := r.token(again, "", meta.TokenWrite)
			_, unrelated := r.key(APIPasteWizard)
			if _, err := r.s.RevokeCredential(ctx, by, r.account, first.ID, false); err != nil { // its descendants are found all the same
				t.Fatal(err)
			}
			third, thirdSecret := r.token(login, "", meta.TokenRead)

			res, err := r.s.RevokeCredential(ctx, by, r.account, leaked.ID, c.name == "by itself")
			if err != nil {
				t.Fatal(err)
			}
			ids := []string{}
			for _, k := range res.Created {
				ids = append(ids, k.ID)
			}
			slices.Sort(ids)
			want := []string{second.ID, third.ID}
			slices.Sort(want)
			if !slices.Equal(ids, want) || res.More {
				t.Errorf("told are %v, want %v", ids, want)
			}
			if r.works(secret) || res.CreatedRevoked == (r.works(secondSecret) || r.works(thirdSecret)) {
				t.Errorf("the key works: %t, what it created: %t and %t", r.works(secret), r.works(secondSecret), r.works(thirdSecret))
			}
			if c.name != "by itself" {
				if _, err := r.s.RevokeCredential(ctx, by, r.account, leaked.ID, true); err != nil {
					t.Fatal(err)
				}
			}
			if r.works(secondSecret) || r.works(thirdSecret) || !r.works(unrelated) {
				t.Errorf("created ones work: %t and %t, another one: %t", r.works(secondSecret), r.works(thirdSecret), r.works(unrelated))
			}
		})
	}
}

// TestRevokeLoginTellsItsTokens checks that ending a login lists the tokens that were
// created since it was opened, and not earlier ones of its key.
func TestRevokeLoginTellsItsTokens(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	_, secret := r.key(APIHashBin)
	early, _ := r.login(secret)
	token, _ := r.token(early, "", meta.TokenRead)
	now := r.st.Now
	r.st.Now = func() int64 { return now() + 60_000 }
	r.login(secret)
	logins := slices.DeleteFunc(r.credentials(operator, r.account, 100), func(c Credential) bool { return c.Kind != KindLogin })
	slices.SortFunc(logins, func(a, b Credential) int { return cmp.Compare(a.Created, b.Created) })
	if len(logins) != 2 {
		t.Fatalf("logins: %v", logins)
	}
	for i, want := range []string{token.ID, ""} {
		res, err := r.s.RevokeCredential(t.Context(), operator, r.account, logins[i].ID, false)
		got := ""
		for _, k := range res.Created {
			got += k.ID
		}
		if err != nil || got != want {
			t.Errorf("login %d created %q, want %q; %v", i, got, want, err)
		}
	}
	if left := r.credentials(operator, r.account, 100); len(left) != 2 {
		t.Errorf("left are %v", left)
	}
}

// TestRevokeAdministratorsToken checks that tokens which an administrator's token
// created for other accounts are found by the operator alone, in steps.
func TestRevokeAdministratorsToken(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	leaked, secret := r.key(APIPasteWizard, meta.TokenAdmin)
	_, owner := r.key(APIHashBin)
	var made []string
	for i := range 5 {
		account := r.newAccount(fmt.Sprintf("victim%d@example.com", i))
		for range 21 {
			_, s := r.token(r.with(secret), account, meta.TokenRead)
			made = append(made, s)
		}
	}
	res, err := r.s.RevokeCredential(t.Context(), r.with(owner), r.account, leaked.ID, true)
	if err != nil || len(res.Created) != 0 || res.More || !r.works(made[0]) {
		t.Fatalf("the owner revokes %d tokens of others: %v", len(res.Created), err)
	}
	for steps := 1; ; steps++ {
		res, err := r.s.RevokeCredential(t.Context(), operator, r.account, leaked.ID, true)
		if err != nil || len(res.Created) > createdMax {
			t.Fatal(len(res.Created), err)
		}
		if !res.More {
			if steps != 2 {
				t.Errorf("%d steps for %d tokens", steps, len(made))
			}
			break
		}
	}
	if slices.ContainsFunc(made, r.works) {
		t.Error("a token works that the leaked one created")
	}
}
