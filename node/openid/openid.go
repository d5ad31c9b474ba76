// Package openid asks an OpenID Connect provider who a person is. It uses the authorization code flow with PKCE,
// state and nonce. Package accounts decides what the person may do.
//
// The package caches nothing. Each step of a login fetches the provider's discovery document and
// keys again. So a node can start while the provider is down, and picks up rotated keys. It also
// notices an outage before it redirects a browser to the provider.
package openid

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of the requests to the provider.
const (
	stepTimeout = 10 * time.Second // for all requests of BeginLogin or of FinishLogin
	stepsMax    = 32               // concurrent calls of BeginLogin and FinishLogin, so a hung provider blocks few requests
	clientSteps = 2                // the part of stepsMax that one client address or account may use
	responseMax = 1 << 20          // bytes
	causeMax    = 300              // longest error text, in characters; it may quote the provider
)

// Provider is a node's client for its OpenID Connect provider. A node has at most one.
type Provider struct {
	Config // with the defaults filled in

	transport http.RoundTripper
	now       func() time.Time
	steps     *fairshare.Pool // one unit for each call in progress
}

// New returns the Provider for a valid configuration, or nil if the configuration has no Issuer.
func New(c Config, dial func(ctx context.Context, network, addr string) (net.Conn, error), now func() time.Time) *Provider {
	if c.Issuer == "" {
		return nil
	}
	return &Provider{
		Config: c.withDefaults(), now: now, steps: fairshare.New(stepsMax, clientSteps),
		// Disable keep-alives: logins are rare, and the node then has no idle connections to close when it stops.
		transport: &http.Transport{DialContext: dial, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: responseMax},
	}
}

// Attempt has the secrets of one login. The caller keeps it from BeginLogin to FinishLogin, and ties it to the browser.
type Attempt struct {
	State    string `json:"state"`
	Nonce    string `json:"nonce"`
	Verifier string `json:"verifier"` // of PKCE
	Callback string `json:"callback"` // the URL to which the provider sends the browser back

	NeedsRoles bool `json:"-"` // even if no option names a role
}

// BeginLogin returns a new attempt, and the URL at the provider that the browser must open. Its errors have the codes
// errcode.ProviderDown and errcode.ProviderUnusable.
func (p *Provider) BeginLogin(ctx context.Context, callback string) (a Attempt, location string, err error) {
	a = Attempt{State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier(), Callback: callback}
	err = p.withDiscovery(ctx, "openid.BeginLogin", func(_ context.Context, found *oidc.Provider, _ *watched) error {
		if u, err := url.Parse(found.Endpoint().AuthURL); err != nil || !isSecureURL(u) {
			return errors.New("the authorization endpoint is not an https URL")
		}
		location = p.oauthConfig(found, callback).AuthCodeURL(a.State, oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier))
		return nil
	})
	return a, location, err
}

// Answers reports whether the query of a callback belongs to this attempt.
func (a Attempt) Answers(query url.Values) bool {
	return a.State != "" && subtle.ConstantTimeCompare([]byte(query.Get("state")), []byte(a.State)) == 1
}

// FinishLogin completes a login. It redeems the authorization code in the callback's query and returns the
// authenticated person. A code works only once, so a repeated callback fails. Every error has one of this package's
// Code constants.
func (p *Provider) FinishLogin(ctx context.Context, a Attempt, query url.Values) (who Person, err error) {
	const op = "openid.FinishLogin"
	switch refusal := query.Get("error"); {
	case !a.Answers(query):
		return who, loginError(op, errcode.LoginStale, errors.New("the state parameter belongs to another login"))
	case query.Has("iss") && query.Get("iss") != p.Issuer:
		return who, loginError(op, errcode.ProviderUnusable, fmt.Errorf("the response comes from the issuer %q", query.Get("iss")))
	case refusal != "":
		return who, loginError(op, callbackErrorCode(refusal), fmt.Errorf("the provider reports %q: %q", refusal, query.Get("error_description")))
	}
	err = p.withDiscovery(ctx, op, func(ctx context.Context, found *oidc.Provider, requests *watched) error {
		client := p.oauthConfig(found, a.Callback)
		if client.ClientSecret, err = p.readSecret(); err != nil {
			return err
		}
		tokens, err := client.Exchange(ctx, query.Get("code"), oauth2.VerifierOption(a.Verifier))
		if err != nil {
			return fmt.Errorf("token endpoint: %w", err)
		}
		who, err = p.personFromTokens(ctx, found, requests, tokens, a)
		return err
	})
	return who, err
}

// callbackErrorCode maps the query parameter "error" of a callback to an error code of this package.
func callbackErrorCode(refusal string) string {
	switch refusal {
	case "access_denied", "login_required", "consent_required", "interaction_required":
		return errcode.ProviderDenied
	case "server_error", "temporarily_unavailable":
		return errcode.ProviderDown
	}
	return errcode.ProviderUnusable
}

// oauthConfig returns the OAuth 2 configuration for the provider, without the client secret.
func (p *Provider) oauthConfig(found *oidc.Provider, callback string) *oauth2.Config {
	var described struct {
		Methods []string `json:"token_endpoint_auth_methods_supported"`
	}
	_ = found.Claims(&described) // without a valid list the standard's default applies
	// Choose the authentication method here. The library would try each in turn, and a failed try can
	// use up the authorization code.
	endpoint := found.Endpoint()
	endpoint.AuthStyle = oauth2.AuthStyleInHeader
	if slices.Contains(described.Methods, "client_secret_post") && !slices.Contains(described.Methods, "client_secret_basic") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	more := slices.DeleteFunc(slices.Clone(p.Scopes), func(scope string) bool { return scope == oidc.ScopeOpenID })
	return &oauth2.Config{ClientID: p.ClientID, Endpoint: endpoint, RedirectURL: callback, Scopes: append([]string{oidc.ScopeOpenID}, more...)}
}

// withDiscovery fetches the provider's discovery document and passes it to the callback `do`. It times out after
// stepTimeout, which includes the wait for a free slot. Every error has one of this package's codes.
func (p *Provider) withDiscovery(ctx context.Context, op string, do func(context.Context, *oidc.Provider, *watched) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	release, err := p.steps.Acquire(ctx, op, 1, stepTimeout)
	if err != nil {
		return loginError(op, errcode.ProviderDown, errors.New("too many logins are waiting for the provider"))
	}
	defer release()
	requests := &watched{step: ctx, next: p.transport}
	ctx = oidc.ClientContext(ctx, &http.Client{
		Transport:     requests,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // a redirect could carry secrets elsewhere
	})
	found, err := oidc.NewProvider(ctx, p.Issuer)
	if err == nil {
		err = do(ctx, found, requests)
	}
	refused, _ := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case err == nil:
		return nil
	case requests.down.Load() || ctx.Err() != nil:
		return loginError(op, errcode.ProviderDown, err)
	case refused != nil && refused.ErrorCode == "invalid_grant": // the code was used, or has expired
		return loginError(op, errcode.LoginStale, errors.New("the provider reports invalid_grant"))
	}
	return loginError(op, errcode.ProviderUnusable, err)
}

// loginError returns an error with a code. It shortens the cause, which may quote a whole page of the provider.
func loginError(op, code string, cause error) error {
	kind := storage.KindForbidden
	if code == errcode.ProviderDown || code == errcode.ProviderUnusable {
		kind = storage.KindUnavailable
	}
	return &storage.Error{Op: op, Kind: kind, Code: code, Err: fmt.Errorf("%.*s", causeMax, cause.Error())}
}
