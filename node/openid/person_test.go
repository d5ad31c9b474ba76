package openid

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

const issuer = "https://id.test"

var (
	loginTime   = time.Unix(1_800_000_000, 0)
	providerKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
)

// login is the input of [Provider.FinishLogin], with the responses of a provider in memory.
type login struct {
	attempt         Attempt
	query           url.Values
	key             ed25519.PrivateKey // signs the ID token
	token, userInfo claims
}

func validLogin() login {
	return login{
		attempt:  Attempt{State: "state", Nonce: "nonce"},
		query:    url.Values{"state": {"state"}, "iss": {issuer}, "code": {"code"}},
		key:      providerKey,
		token:    claims{"iss": issuer, "aud": "client", "sub": "ann", "nonce": "nonce", "exp": loginTime.Unix() + 1},
		userInfo: claims{"sub": "ann"},
	}
}

func finish(t *testing.T, l login) (Person, error) {
	t.Helper()
	payload, err := json.Marshal(l.token)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(payload)
	responses := map[string]claims{
		"/.well-known/openid-configuration": {
			"issuer": issuer, "token_endpoint": issuer + "/token", "jwks_uri": issuer + "/keys",
			"userinfo_endpoint": issuer + "/user", "id_token_signing_alg_values_supported": []string{"EdDSA"},
		},
		"/keys":  {"keys": []claims{{"kty": "OKP", "crv": "Ed25519", "x": encode(providerKey[ed25519.SeedSize:])}}},
		"/token": {"access_token": "a", "id_token": signed + "." + encode(ed25519.Sign(l.key, []byte(signed)))},
		"/user":  l.userInfo,
	}

	config := Config{Issuer: issuer, ClientID: "client", ClientSecretFile: fileWith(t, "secret"), UserRole: "staff"}
	p := New(config, nil, func() time.Time { return loginTime })
	p.transport = roundTrip(func(r *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		w.Header().Set("Content-Type", "application/json")
		err := json.NewEncoder(w).Encode(responses[r.URL.Path])
		return w.Result(), err
	})
	return p.FinishLogin(t.Context(), l.attempt, l.query)
}

func TestLoginIsVerified(t *testing.T) {
	t.Parallel()
	claim := func(name string, value any) func(*login) { return func(l *login) { l.token[name] = value } }
	otherKey := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, ed25519.SeedSize))

	for name, row := range map[string]struct {
		change func(*login)
		want   string
	}{
		"valid":                {func(*login) {}, ""},
		"another state":        {func(l *login) { l.query.Set("state", "other") }, errcode.LoginStale},
		"no state at all":      {func(l *login) { *l = login{key: providerKey} }, errcode.LoginStale},
		"callback of another":  {func(l *login) { l.query.Set("iss", "https://other.test") }, errcode.ProviderUnusable},
		"callback without iss": {func(l *login) { l.query.Del("iss") }, ""},
		"declined":             {func(l *login) { l.query.Set("error", "access_denied") }, errcode.ProviderDenied},
		"another signer":       {func(l *login) { l.key = otherKey }, errcode.ProviderUnusable},
		"UserInfo of another":  {func(l *login) { l.userInfo["sub"] = "bob" }, errcode.ProviderUnusable},
		"another issuer":       {claim("iss", "https://other.test"), errcode.ProviderUnusable},
		"another audience":     {claim("aud", "other"), errcode.ProviderUnusable},
		"expired":              {claim("exp", loginTime.Unix()-1), errcode.ProviderUnusable},
		"another nonce":        {claim("nonce", "other"), errcode.ProviderUnusable},
		"no nonce":             {claim("nonce", nil), errcode.ProviderUnusable},
		"this party":           {claim("azp", "client"), ""},
		"another party":        {claim("azp", "other"), errcode.ProviderUnusable},
	} {
		l := validLogin()
		row.change(&l)
		if who, err := finish(t, l); storage.CodeOf(err) != row.want || (who.Subject == "ann") != (row.want == "") {
			t.Errorf("%s: %+v, %v", name, who, err)
		}
	}

	longest := strings.Repeat("a", subjectMax)
	for subject, want := range map[string]bool{longest: true, longest + "a": false, "": false, "a\x00": false} {
		l := validLogin()
		l.token["sub"] = subject
		l.userInfo["sub"] = subject
		if _, err := finish(t, l); (err == nil) != want {
			t.Errorf("subject %q: %v", subject, err)
		}
	}
}

func TestClaimsThatGrantAccess(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		token, userInfo claims
		verified, staff bool
	}{
		"verified":               {claims{"email": "a", "email_verified": true}, nil, true, false},
		"verified, as text":      {claims{"email": "a", "email_verified": "true"}, nil, true, false},
		"unverified, as text":    {claims{"email": "a", "email_verified": "false"}, nil, false, false},
		"not stated":             {claims{"email": "a"}, nil, false, false},
		"verified domain":        {claims{"email": "a", "xms_edov": true}, nil, true, false},
		"only the domain":        {claims{"email": "a", "xms_edov": true, "email_verified": false}, nil, false, false},
		"verified by UserInfo":   {nil, claims{"email": "a", "email_verified": true}, true, false},
		"only the flag there":    {claims{"email": "a"}, claims{"email_verified": true}, false, false},
		"only the address there": {claims{"email_verified": true}, claims{"email": "a"}, false, false},
		"role in the token":      {claims{"groups": "staff"}, nil, false, true},
		"role in UserInfo":       {nil, claims{"groups": "staff"}, false, true},
		"the token decides":      {claims{"groups": ""}, claims{"groups": "staff"}, false, false},
	} {
		l := validLogin()
		maps.Copy(l.token, row.token)
		maps.Copy(l.userInfo, row.userInfo)
		who, err := finish(t, l)
		if err != nil || who.EmailVerified != row.verified || who.HasRole("staff") != row.staff || who.HasRole("") {
			t.Errorf("%s: %+v, %v", name, who, err)
		}
	}
}
