package hashbin

import (
	"context"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
)

const invalidKey = "Invalid API key"

// requireKey requires a valid full-access key.
func (d *dialect) requireKey(h rest.CallerHandler) web.Handler {
	return d.requireCaller(h, func(ctx context.Context, secret string) (accounts.Caller, error) {
		c, err := d.s.Accounts.Authenticate(ctx, accounts.APIHashBin, secret)
		return c, accounts.ExplainWrongKind(err, invalidKey, accounts.KindHashBinKey, secret)
	})
}

// requireUploader requires a valid full-access or upload-only key.
func (d *dialect) requireUploader(h rest.CallerHandler) web.Handler {
	return d.requireCaller(h, func(ctx context.Context, secret string) (accounts.Caller, error) {
		c, err := d.s.Accounts.AuthenticateUploader(ctx, secret)
		if err == nil || accounts.KindOfSecret(secret) == accounts.KindUploadKey {
			return c, err
		}
		return c, accounts.ExplainWrongKind(err, invalidKey, accounts.KindHashBinKey, secret)
	})
}

// requireCaller requires a key that `authenticate` accepts, and counts the request against the rate limit of the key.
func (d *dialect) requireCaller(h rest.CallerHandler, authenticate func(context.Context, string) (accounts.Caller, error)) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		c, err := authenticate(r.Context(), requestAPIKey(r))
		if err != nil {
			return rest.CountFailedAuth(d.s, r, err)
		}
		if err := d.s.Limits.AdmitCaller(r.Context(), c); err != nil {
			return err
		}
		c.Facts = web.Facts(r, d.s)
		err = h(w, r, p, c)
		return c.HideAccount(d.s.Accounts.AddPaymentLink(c, err))
	}
}

// requireKeyOrLogin requires a valid API key or, in a request without a key, a login cookie. It applies the caller's
// rate limit.
func (d *dialect) requireKeyOrLogin(h rest.CallerHandler) web.Handler {
	byKey := d.requireKey(h)
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		if requestAPIKey(r) != "" {
			return byKey(w, r, p)
		}
		c, err := site.Logins{Accounts: d.s.Accounts}.CurrentUser(r.Context(), r)
		if err != nil {
			return err
		}
		if c.Account == "" {
			return byKey(w, r, p)
		}
		if err := d.s.Limits.AdmitCaller(r.Context(), c); err != nil {
			return err
		}
		return h(w, r, p, c)
	}
}

// allowAnonymous calls h for requests with or without an API key. A request with a valid key counts against the
// rate limit of the key, and any other request against the limit of its client's address.
func (d *dialect) allowAnonymous(h web.Handler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		if secret := requestAPIKey(r); secret != "" {
			if c, err := d.s.Accounts.AuthenticateUploader(r.Context(), secret); err == nil {
				if err := d.s.Limits.AdmitCaller(r.Context(), c); err != nil {
					return err
				}
				return h(w, r, p)
			}
		}
		if err := rest.RateLimitAddr(d.s, r); err != nil {
			return err
		}
		return h(w, r, p)
	}
}

// requestAPIKey returns the API key of a request. Clients send the key in Authorization, with the
// scheme Bearer or ApiKey. The header X-API-Key counts only if there is no Authorization header.
func requestAPIKey(r *http.Request) string {
	if len(r.Header.Values("Authorization")) == 0 {
		return r.Header.Get("X-API-Key")
	}
	if key := rest.BearerToken(r); key != "" {
		return key
	}
	if key := rest.CredentialsForScheme(r, "apikey"); key != "" {
		return key
	}
	return "malformed" // not "": the error must be auth_invalid, not auth_missing
}
