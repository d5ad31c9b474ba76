package hashbin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
)

// asCaller requires a valid API key, and counts the request against the rate limit of
// the key.
func (d *dialect) asCaller(h rest.CallerHandler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		rest.AllowListedOrigin(d.s, w, r)
		c, err := d.s.Accounts.Authenticate(r.Context(), accounts.APIHashBin, credentials(r))
		if err != nil {
			return rest.CountRefused(d.s, w, r, err)
		}
		rate, err := d.s.Limits.AdmitCaller(c)
		web.SetRate(w.Header(), rate)
		if err != nil {
			return err
		}
		return h(w, r, p, c)
	}
}

// asUser requires a valid API key or, in a request without a key, a login cookie. It applies the caller's rate limit.
func (d *dialect) asUser(h rest.CallerHandler) web.Handler {
	byKey := d.asCaller(h)
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		if credentials(r) != "" {
			return byKey(w, r, p)
		}
		c, err := site.Logins{Accounts: d.s.Accounts}.User(r.Context(), r)
		if err != nil {
			return err
		}
		if c.Account == "" {
			return byKey(w, r, p)
		}
		if _, err := d.s.Limits.AdmitCaller(c); err != nil {
			return err
		}
		return h(w, r, p, c)
	}
}

// asPublic calls h for requests with or without an API key. A request with a valid key counts against the
// rate limit of the key, and any other request against the limit of its client's address.
func (d *dialect) asPublic(h web.Handler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		if secret := credentials(r); secret != "" {
			if c, err := d.s.Accounts.Authenticate(r.Context(), accounts.APIHashBin, secret); err == nil {
				rate, err := d.s.Limits.AdmitCaller(c)
				web.SetRate(w.Header(), rate)
				if err != nil {
					return err
				}
				return h(w, r, p)
			}
		}
		if err := rest.AdmitAddr(d.s, w, r); err != nil {
			return err
		}
		return h(w, r, p)
	}
}

// credentials returns the API key of a request. Clients send the key in Authorization, with the
// scheme Bearer or ApiKey. The header X-API-Key counts only if there is no Authorization header.
func credentials(r *http.Request) string {
	if len(r.Header.Values("Authorization")) == 0 {
		return r.Header.Get("X-API-Key")
	}
	if key := rest.Bearer(r); key != "" {
		return key
	}
	if key := rest.Authorization(r, "apikey"); key != "" {
		return key
	}
	return "malformed" // not "": the error must be auth_invalid, not auth_missing
}
