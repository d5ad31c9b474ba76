package site

import (
	"net/http"
	"time"
)

// SetLoginCookie sets the cookie of a user's login.
//
// Deprecated: Use [Cookies.SetLogin], which also works with plain-http.
func SetLoginCookie(w http.ResponseWriter, value string) {
	CookiesFor(w, &http.Request{}).SetLogin(value)
}

// SetOperatorCookie sets the cookie of the operator's login.
//
// Deprecated: Use [Cookies.SetOperator], which also works with plain-http.
func SetOperatorCookie(w http.ResponseWriter, value string, life time.Duration) {
	CookiesFor(w, &http.Request{}).SetOperator(value, life)
}

// SetTicketCookie sets the cookie of an OpenID Connect login in progress.
//
// Deprecated: Use [Cookies.SetTicket], which also works with plain-http.
func SetTicketCookie(w http.ResponseWriter, value string) {
	CookiesFor(w, &http.Request{}).SetTicket(value)
}

// SetNewKeyCookie sets the cookie of a newly created API key.
//
// Deprecated: Use [Cookies.SetNewKey], which also works with plain-http.
func SetNewKeyCookie(w http.ResponseWriter, route, secret string) {
	CookiesFor(w, &http.Request{}).SetNewKey(route, secret)
}
