package hashbin

import (
	"context"
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// callerHandler is a handler that is called with an authenticated caller.
type callerHandler func(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error

// asCaller requires a valid API key, and counts the request against the rate limit of
// the key.
func (d *dialect) asCaller(h callerHandler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		d.allowListedOrigin(w, r)
		c, err := d.s.Accounts.Authenticate(r.Context(), accounts.APIHashBin, credentials(r))
		if err != nil {
			return d.countRefused(w, r, err)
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
func (d *dialect) asUser(h callerHandler) web.Handler {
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

// asOperator requires the operator's token.
func (d *dialect) asOperator(h callerHandler) web.Handler {
	return d.withToken(d.s.Accounts.AuthenticateOperator, h)
}

// asBackup requires the backup token or the operator's.
func (d *dialect) asBackup(h callerHandler) web.Handler {
	return d.withToken(d.s.Accounts.AuthenticateBackup, h)
}

// withToken requires a token that the function `authenticate` accepts. If the setting admin_api
// switches the operator's endpoints off, the public port answers as if they did not exist.
func (d *dialect) withToken(authenticate func(ctx context.Context, token string) (accounts.Caller, error), h callerHandler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		if !d.adminPort && !d.s.Settings().AdminAPI {
			return &storage.Error{Op: "hashbin.withToken", Kind: storage.KindNotFound, Code: web.CodeEndpointNotFound}
		}
		d.allowListedOrigin(w, r)
		token := bearer(r)
		if token == "" {
			token = r.Header.Get("X-Admin-Token")
		}
		c, err := authenticate(r.Context(), token)
		if err != nil {
			return d.countRefused(w, r, err)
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
		if err := d.admitAddr(w, r); err != nil {
			return err
		}
		return h(w, r, p)
	}
}

// countRefused counts a request without valid credentials against the rate limit of
// its address. It returns err, or rate_limited if that limit is reached.
func (d *dialect) countRefused(w http.ResponseWriter, r *http.Request, err error) error {
	if storage.KindOf(err) != storage.KindUnauthenticated {
		return err
	}
	if limited := d.admitAddr(w, r); limited != nil {
		return limited
	}
	return err
}

// admitAddr counts a request against the rate limit of its client's address.
func (d *dialect) admitAddr(w http.ResponseWriter, r *http.Request) error {
	rate, err := d.s.Limits.AdmitAddr(web.ClientAddr(r, d.s.Config().TrustedProxies))
	web.SetRate(w.Header(), rate)
	return err
}

// credentials returns the API key of a request. Clients send the key in Authorization, with the
// scheme Bearer or ApiKey. The header X-API-Key counts only if there is no Authorization header.
func credentials(r *http.Request) string {
	if len(r.Header.Values("Authorization")) == 0 {
		return r.Header.Get("X-API-Key")
	}
	if key := bearer(r); key != "" {
		return key
	}
	if key := scheme(r, "apikey"); key != "" {
		return key
	}
	return "malformed" // not "": the error must be auth_invalid, not auth_missing
}

func bearer(r *http.Request) string { return scheme(r, "bearer") }

// scheme returns the credentials in Authorization if their scheme is the argument `want`.
func scheme(r *http.Request, want string) string {
	name, value, ok := strings.Cut(r.Header.Get("Authorization"), " ")
	if !ok || !strings.EqualFold(name, want) {
		return ""
	}
	return strings.TrimSpace(value)
}
