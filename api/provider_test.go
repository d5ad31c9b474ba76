package api

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"golang.org/x/oauth2"

	"ringbin/node"
	"ringbin/node/openid"
)

const (
	clientID     = "ringbin"
	clientSecret = "s3cret+of/the client"
)

type claims = map[string]any

// provider is a small OpenID Connect provider that issues whatever tokens a test asks for. It checks the client's
// secret, the redirect URI and PKCE, and accepts each code once.
type provider struct {
	*httptest.Server

	key ed25519.PrivateKey

	mu        sync.Mutex
	grants    map[string]grant // by code, which is also the access token
	used      map[string]bool
	described claims                      // replaces members of the provider's description
	broken    map[string]http.HandlerFunc // replaces endpoints, by path
}

// grant is a login at the provider.
type grant struct {
	token, info claims             // of the ID token and of UserInfo; they replace valid defaults
	signer      ed25519.PrivateKey // nil: the provider's key
	request     url.Values
}

func newProvider(t *testing.T) *provider {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	p := &provider{key: key, grants: map[string]grant{}, used: map[string]bool{}}
	mux := http.NewServeMux()
	mux.Handle("/keys", &oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: public, KeyID: "1", Algorithm: oidc.EdDSA}}})
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		sendClaims(w, http.StatusOK, with(claims{
			"issuer": p.URL, "authorization_endpoint": p.URL + "/auth", "token_endpoint": p.URL + "/token", "jwks_uri": p.URL + "/keys",
			"userinfo_endpoint": p.URL + "/me", "id_token_signing_alg_values_supported": []string{oidc.EdDSA},
		}, p.described))
	})
	mux.HandleFunc("/token", p.token)
	mux.HandleFunc("/me", func(w http.ResponseWriter, r *http.Request) {
		g := p.grants[r.Header.Get("Authorization")[len("Bearer "):]]
		sendClaims(w, http.StatusOK, with(claims{"sub": g.token["sub"]}, g.info))
	})
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		instead := p.broken[r.URL.Path]
		if instead == nil {
			mux.ServeHTTP(w, r)
		}
		p.mu.Unlock()
		if instead != nil {
			instead(w, r)
		}
	}))
	t.Cleanup(p.Close)
	return p
}

func with(base, more claims) claims {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

func sendClaims(w http.ResponseWriter, status int, c claims) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(c)
}

func (p *provider) token(w http.ResponseWriter, r *http.Request) {
	id, secret, _ := r.BasicAuth()
	secret, _ = url.QueryUnescape(secret)
	if p.described["token_endpoint_auth_methods_supported"] != nil {
		id, secret = r.FormValue("client_id"), r.FormValue("client_secret")
	}
	code := r.FormValue("code")
	g, known := p.grants[code]
	used := p.used[code]
	p.used[code] = true
	switch {
	case id != clientID || secret != clientSecret:
		sendClaims(w, http.StatusUnauthorized, claims{"error": "invalid_client"})
		return
	case !known || used || r.FormValue("redirect_uri") != g.request.Get("redirect_uri") ||
		oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) != g.request.Get("code_challenge"):
		sendClaims(w, http.StatusBadRequest, claims{"error": "invalid_grant"})
		return
	}
	text, _ := json.Marshal(with(claims{"iss": p.URL, "aud": clientID, "exp": time.Now().Add(time.Hour).Unix(), "nonce": g.request.Get("nonce")}, g.token))
	if g.signer == nil {
		g.signer = p.key
	}
	sendClaims(w, http.StatusOK, claims{"access_token": code, "token_type": "Bearer", "id_token": oidctest.SignIDToken(g.signer, "1", oidc.EdDSA, string(text))})
}

// authorize stands for the person's visit of a URL at the provider. It returns the query of the callback.
func (p *provider) authorize(t *testing.T, location string, g grant) url.Values {
	t.Helper()
	u, err := url.Parse(location)
	if err != nil || u.Path != "/auth" || u.Query().Get("code_challenge_method") != "S256" || u.Query().Get("scope") != "openid profile email" {
		t.Fatalf("the browser is sent to %q", location)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	code := rand.Text()
	g.request = u.Query()
	p.grants[code] = g
	return url.Values{"code": {code}, "state": {g.request.Get("state")}}
}

// change replaces members of the provider's description, and endpoints. nil restores them.
func (p *provider) change(described claims, broken map[string]http.HandlerFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.described, p.broken = described, broken
}

// options returns the edit that lets a node use the provider.
func (p *provider) options(t *testing.T, c openid.Config) func(*node.Config) {
	t.Helper()
	c.Issuer, c.Name, c.ClientID, c.ClientSecretFile = p.URL, "Acme", clientID, filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(c.ClientSecretFile, []byte(clientSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return func(cfg *node.Config) { cfg.OIDC = c }
}
