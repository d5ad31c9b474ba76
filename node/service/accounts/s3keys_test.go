package accounts

import (
	"errors"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestS3Key checks the format of keys of S3, their scopes, and that they end.
func TestS3Key(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	const reads, writes = meta.ActionGet | meta.ActionList, meta.ActionAdd | meta.ActionReplace | meta.ActionDelete | meta.ActionManage
	for scopes, want := range map[string]meta.Actions{
		"": reads | writes, "read": reads, "write": writes, "append": reads | meta.ActionAdd | meta.ActionLocks, "read,write,append": reads | writes | meta.ActionLocks,
	} {
		var list []string
		if scopes != "" {
			list = strings.Split(scopes, ",")
		}
		k, secret := r.key(meta.APIS3, list...)
		if len(secret) != 40 || !isAccessKeyID(k.ID) || k.Expires != 0 || strings.Contains(string(k.Sealed), secret) {
			t.Errorf("key %+v", k)
		}
		c, got, err := r.s.Key(t.Context(), k.ID)
		if err != nil || got != secret || c.Account != r.account || c.Key != k.ID {
			t.Fatalf("%+v, another secret, or %v", c, err)
		}
		if got := c.Objects().Actions; got != want {
			t.Errorf("scopes %q allow %b, want %b", scopes, got, want)
		}
		if _, err := r.s.RevokeKey(t.Context(), operator, r.account, k.ID); err != nil {
			t.Fatal(err)
		}
		if _, _, err := r.s.Key(t.Context(), k.ID); storage.CodeOf(err) != "invalid_access_key" {
			t.Errorf("revoked: %v", err)
		}
		if rec, _, err := r.st.Applied.Key(k.ID); err != nil || len(rec.Sealed) > 0 {
			t.Errorf("the secret of a revoked key is kept, or %v", err)
		}
	}
	for _, scopes := range [][]string{{"admin"}, {"read", "read"}} {
		_, _, err := r.s.CreateKey(t.Context(), operator, r.account, NewKey{API: meta.APIS3, Name: "k", Scopes: scopes})
		if storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("scopes %q: %v", scopes, err)
		}
	}
	for _, id := range []string{"", "RB", "RB" + strings.Repeat("A", 18), "RB" + strings.Repeat("1", 18), r.account} {
		if _, _, err := r.s.Key(t.Context(), id); storage.CodeOf(err) != "invalid_access_key" {
			t.Errorf("id %q: %v", id, err)
		}
	}
}

// TestAccessKeyIDIsNoPassword checks that neither the access key id, which every signed
// URL shows, nor the secret of a key of S3 works anywhere else.
func TestAccessKeyIDIsNoPassword(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	k, secret := r.key(meta.APIS3)
	for what, text := range map[string]string{"id": k.ID, "secret": secret} {
		for _, api := range []string{APIHashBin, APIPaste69, APIJSONBin, APIPasteWizard, meta.APIS3} {
			if c, err := r.s.Authenticate(t.Context(), api, text); storage.KindOf(err) != storage.KindUnauthenticated {
				t.Errorf("the %s works in %s: %+v, %v", what, api, c, err)
			}
		}
		for _, keys := range [][2]string{{text, ""}, {"", text}} {
			if c, err := r.s.AuthenticateBin(t.Context(), keys[0], keys[1]); storage.KindOf(err) != storage.KindUnauthenticated {
				t.Errorf("the %s is a key of JSONBin: %+v, %v", what, c, err)
			}
		}
		if _, _, err := r.s.OpenSession(t.Context(), text); storage.KindOf(err) != storage.KindUnauthenticated {
			t.Errorf("the %s opens a session: %v", what, err)
		}
		if c, err := r.s.Session(t.Context(), text); storage.KindOf(err) != storage.KindUnauthenticated {
			t.Errorf("the %s is a session: %+v, %v", what, c, err)
		}
	}
	if account := r.s.AccountOf(t.Context(), k.ID); account != "" {
		t.Errorf("the id counts for account %s", account)
	}
	if _, _, err := r.s.Key(t.Context(), secret); storage.CodeOf(err) != "invalid_access_key" {
		t.Errorf("the secret is an id: %v", err)
	}
}

// chosen creates a key for an account, with a chosen id and secret.
func (r *rig) chosen(account, id, secret string) (meta.Key, string, error) {
	return r.s.CreateKey(r.t.Context(), operator, account, NewKey{API: meta.APIS3, Name: "k", AccessKey: id, Secret: secret})
}

// TestSameSecretInTwoAccounts checks that two accounts can choose the same secret, also one that is a random
// secret of a third key. None of them learns of the others.
func TestSameSecretInTwoAccounts(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	other := r.newAccount("b@example.com")
	_, secret := r.key(meta.APIS3)
	for id, account := range map[string]string{"minio-nas": r.account, "minio-web": other, "minio-third": other} {
		k, got, err := r.chosen(account, id, secret)
		if err != nil || k.ID != id || got != secret {
			t.Fatalf("key %s: %+v, another secret, or %v", id, k, err)
		}
		c, got, err := r.s.Key(t.Context(), id)
		if err != nil || got != secret || c.Account != account || c.Key != id {
			t.Errorf("%s is %+v, has another secret, or %v", id, c, err)
		}
	}
	if _, _, err := r.chosen(other, "minio-nas", "another-secret"); storage.KindOf(err) != storage.KindConflict {
		t.Errorf("an id in use was chosen again: %v", err)
	}
	if _, err := r.s.RevokeKey(t.Context(), operator, r.account, "minio-nas"); err != nil {
		t.Fatal(err)
	}
	if c, _, err := r.s.Key(t.Context(), "minio-web"); err != nil || c.Account != other {
		t.Errorf("after the revocation of another key with its secret, minio-web is %+v, %v", c, err)
	}
}

// TestS3KeyWithCustomIDSecretAndBuckets checks which ids, secrets and places a key can have.
func TestS3KeyWithCustomIDSecretAndBuckets(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	_, hashbin := r.key(APIHashBin)
	const id, secret = "minio.nas@home_1", "minio123"
	for name, c := range map[string]struct {
		k     NewKey
		field string // "": the key is created
	}{
		"id and secret":       {NewKey{AccessKey: id, Secret: secret}, ""},
		"short id":            {NewKey{AccessKey: "abc"}, ""},
		"long id":             {NewKey{AccessKey: strings.Repeat("a", 128)}, ""},
		"id of other cluster": {NewKey{AccessKey: "RB" + strings.Repeat("A", 18)}, ""},
		"only a secret":       {NewKey{Secret: strings.Repeat("ä", 128)}, ""},
		"places":              {NewKey{Buckets: []string{"photos/2026/", "backup", "a.b/"}}, ""},
		"too short id":        {NewKey{AccessKey: "ab"}, "access_key"},
		"too long id":         {NewKey{AccessKey: strings.Repeat("a", 129)}, "access_key"},
		"id with a slash":     {NewKey{AccessKey: "a/b"}, "access_key"},
		"id that is a key":    {NewKey{AccessKey: hashbin}, "access_key"},
		"id of a token":       {NewKey{AccessKey: "rb_admin_1"}, "access_key"},
		"id of a login":       {NewKey{AccessKey: "login_1"}, "access_key"},
		"short secret":        {NewKey{Secret: "1234567"}, "secret"},
		"long secret":         {NewKey{Secret: strings.Repeat("a", 129)}, "secret"},
		"secret with a space": {NewKey{Secret: "minio 123"}, "secret"},
		"secret with a tab":   {NewKey{Secret: "minio\t123"}, "secret"},
		"secret, not UTF-8":   {NewKey{Secret: "minio123\xff"}, "secret"},
		"no bucket":           {NewKey{Buckets: []string{"/2026"}}, "buckets"},
		"URL of a bucket":     {NewKey{Buckets: []string{"s3://photos"}}, "buckets"},
		"too many places":     {NewKey{Buckets: strings.Split(strings.Repeat("one ", 21)+"one", " ")}, "buckets"},
		"of another API":      {NewKey{API: APIPaste69, Buckets: []string{"photos"}}, "api"},
	} {
		c.k.Name = "k"
		if c.k.API == "" {
			c.k.API = meta.APIS3
		}
		_, _, err := r.s.CreateKey(t.Context(), operator, r.account, c.k)
		e, _ := errors.AsType[*storage.Error](err)
		if c.field == "" && err != nil || c.field != "" && (e == nil || e.Kind != storage.KindInvalid || e.Field != c.field) {
			t.Errorf("%s: %v, want the field %q", name, err, c.field)
		}
	}
}
