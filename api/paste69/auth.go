package paste69

import (
	"cmp"
	"net/http"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// apiKey returns the API key of the request, or "" if it has none.
func (c *call) apiKey() string {
	if scheme, value, ok := strings.Cut(c.r.Header.Get("Authorization"), " "); ok && strings.EqualFold(scheme, "bearer") {
		if key := strings.TrimSpace(value); key != "" {
			return key
		}
	}
	if key := cmp.Or(web.AccountKey(c.r), strings.TrimSpace(c.r.Header.Get("X-Api-Key")), c.r.URL.Query().Get("api_key")); key != "" {
		return key
	}
	if key := authorizationKey(c.r.Header); accounts.KindOfSecret(key) == accounts.KindPaste69Key {
		return key
	}
	return ""
}

// deleteKeyFromRequest returns the delete key of the request, or "" if it has none.
func (c *call) deleteKeyFromRequest() string {
	return cmp.Or(c.params.ByName("key"), c.r.Header.Get("X-Delete-Key"), c.r.URL.Query().Get("key"))
}

// authenticateAndAdmit identifies the caller and counts the request against the caller's rate limit.
func (c *call) authenticateAndAdmit(w who, rate limits.RateClass) error {
	refused := c.authenticate(w)
	if err := c.checkRateLimit(rate); err != nil {
		return err
	}
	if storage.CodeOf(refused) != errcode.AuthMissing {
		return c.countWrongSecret(refused)
	}
	return refused
}

// authenticate finds the account of the API key, if the route uses keys. GET and HEAD without a key may
// use the login cookie. That is safe: they change nothing, and other sites can't read the responses.
func (c *call) authenticate(w who) error {
	key := c.apiKey()
	if w == nobody {
		return nil
	}
	if reads := c.r.Method == http.MethodGet || c.r.Method == http.MethodHead; key == "" && reads {
		user, err := c.d.logins().CurrentUser(c.r.Context(), c.r)
		if err != nil {
			c.unsure = err
		}
		if user.Account != "" {
			c.caller = user
			return nil
		}
	}
	if key == "" && w != keyOnly {
		return nil
	}
	caller, err := c.checkKey(key)
	if err != nil && w == reader {
		if storage.KindOf(err) != storage.KindUnauthenticated {
			c.unsure = err
		}
		return nil
	}
	c.caller = caller
	return err
}

// checkKey returns the caller that the request's API key identifies.
func (c *call) checkKey(key string) (caller accounts.Caller, err error) {
	want := accounts.KindPaste69Key
	if c.isAccountKeyInHeader(key) {
		want = accounts.KindHashBinKey
		caller, err = c.service().Accounts.AuthenticateOwner(c.r.Context(), key)
	} else {
		caller, err = c.service().Accounts.Authenticate(c.r.Context(), accounts.APIPaste69, key)
	}
	return caller, accounts.ExplainWrongKind(err, errorTexts.Codes[errcode.AuthInvalid], want, key)
}

// isAccountKeyInHeader reports whether the request's API key is a full-access key, and came in a header.
func (c *call) isAccountKeyInHeader(key string) bool {
	isInKeyHeader := key == strings.TrimSpace(c.r.Header.Get("X-Api-Key"))
	return web.AccountKey(c.r) != "" || isInKeyHeader && accounts.IsFullAccessKey(key)
}

// requireKey returns an error if the request is anonymous.
func (c *call) requireKey() error {
	if c.caller.Account == "" {
		return &storage.Error{Op: "paste69.requireKey", Kind: storage.KindUnauthenticated, Code: errcode.AuthMissing}
	}
	return nil
}

// checkRateLimit counts the request against a rate limit: the limit of the API key if the key is valid, or
// else the limit of the client's address.
func (c *call) checkRateLimit(rate limits.RateClass) error {
	return c.service().Limits.Admit(c.r.Context(), rate, c.caller, web.ClientAddr(c.r, c.service().Config().TrustedProxies))
}

// countWrongSecret limits the guessing of secrets. If err shows that a secret was wrong, it counts the
// request against the rate limit of its client's address. Above that limit it returns the rate
// limit error. Otherwise it returns err, which may be nil.
func (c *call) countWrongSecret(err error) error {
	if kind := storage.KindOf(err); kind != storage.KindUnauthenticated && kind != storage.KindNotFound {
		return err
	}
	limited := c.service().Limits.Admit(c.r.Context(), limits.RateWrongSecrets, accounts.Caller{}, web.ClientAddr(c.r, c.service().Config().TrustedProxies))
	if limited != nil {
		return limited
	}
	return err
}

// countDeleteKeyFailure counts a failed request with a delete key against the rate limit for wrong secrets. It counts a
// wrong key and a missing paste alike. Otherwise the rate limit would show whether a private paste exists.
func (c *call) countDeleteKeyFailure(err error) error {
	if c.deleteKeyFromRequest() == "" {
		return err
	}
	return c.countWrongSecret(err)
}

// withNotFoundMessage attaches the given client-facing message, such as "Paste not found or expired", to a
// not-found error. If the request's API key could not be verified, it returns that failure instead,
// because the item might exist and be visible with that key.
func (c *call) withNotFoundMessage(err error, sentence string) error {
	if storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	if c.unsure != nil {
		return c.unsure
	}
	return &storage.Error{Op: "paste69.withNotFoundMessage", Kind: storage.KindNotFound, Text: sentence, Err: err}
}

// Messages for clients in not-found errors.
const (
	noPaste = "Paste not found or expired"
	noLink  = "Shortlink not found or expired"
	noToken = "Invalid or expired verification token" //nolint:gosec // a sentence, no token
)
