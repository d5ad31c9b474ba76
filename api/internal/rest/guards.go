package rest

import (
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// CallerHandler is a handler that is called with an authenticated caller.
type CallerHandler func(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error

// BearerToken returns the bearer token of a request, or "" if it has none.
func BearerToken(r *http.Request) string { return CredentialsForScheme(r, "bearer") }

// CredentialsForScheme returns the credentials in Authorization if their scheme is the argument `want`.
func CredentialsForScheme(r *http.Request, want string) string {
	name, value, ok := strings.Cut(r.Header.Get("Authorization"), " ")
	if !ok || !strings.EqualFold(name, want) {
		return ""
	}
	return strings.TrimSpace(value)
}

// CountFailedAuth counts a request without valid credentials against the rate limit of
// its address. It returns err, or rate_limited if that limit is reached.
func CountFailedAuth(s *node.Service, r *http.Request, err error) error {
	if storage.KindOf(err) != storage.KindUnauthenticated {
		return err
	}
	if limited := RateLimitAddr(s, r); limited != nil {
		return limited
	}
	return err
}

// ExplainAdminToken adds advice to the error for an API key that was sent in place of the admin token.
func ExplainAdminToken(err error, token string) error {
	if accounts.KindOfSecret(token) == accounts.KindBackupToken { // some routes accept it, and the others have a message for it
		return err
	}
	return accounts.ExplainWrongKind(err, "Invalid admin token", accounts.KindAdminToken, token)
}

// RateLimitAddr counts a request against the rate limit of its client's address.
func RateLimitAddr(s *node.Service, r *http.Request) error {
	return s.Limits.AdmitAddr(r.Context(), web.ClientAddr(r, s.Config().TrustedProxies))
}
