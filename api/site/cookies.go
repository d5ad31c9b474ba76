package site

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
)

// The ends of the names of the site's cookies; see [cookieName].
const (
	userCookie     = ""
	operatorCookie = "-operator"
	ticketCookie   = "-ticket"   // during a login at the OpenID Connect provider
	newKeyCookie   = "-new-key"  // followed by the path of the only page that may display the key
	outcomeCookie  = "-outcome." // followed by a fingerprint of the page's path
)

// onceLife is how long a browser may take to open the page that displays a new key or an outcome.
const onceLife = time.Minute

// cookieName returns the full name of one of the site's cookies.
//
// With the prefix __Host-, browsers accept a cookie only from this host, and only over HTTPS or from localhost. So
// plain-http needs other names. They contain the port, because all servers on one host share their cookies.
func cookieName(r *http.Request, kind string) string {
	if !web.RecordOf(r).PlainHTTP {
		return "__Host-ringbin" + kind
	}

	return "ringbin-http" + (&url.URL{Host: r.Host}).Port() + kind
}

// IsOwnCookie reports whether a cookie's name is one that only this host can set, or that it uses for logins.
func IsOwnCookie(r *http.Request, name string) bool {
	return strings.HasPrefix(name, "__Host-") || strings.HasPrefix(name, cookieName(r, ""))
}

// hasPlantedCookie reports whether a request has several cookies of one kind. The site sets only one, but without the
// prefix __Host-, a page on another port or a neighboring host can add its own, and make the browser send it first.
func hasPlantedCookie(r *http.Request, kind string) bool {
	return web.RecordOf(r).PlainHTTP && len(r.CookiesNamed(cookieName(r, kind))) > 1
}

func cookieValue(r *http.Request, kind string) string {
	cookie, err := r.Cookie(cookieName(r, kind))
	if err != nil || hasPlantedCookie(r, kind) {
		return ""
	}

	return cookie.Value
}

// LoginCookie returns the value of the user's login cookie, or "".
func LoginCookie(r *http.Request) string { return cookieValue(r, userCookie) }

// TicketCookie returns the ticket of the OpenID Connect login that this browser has begun, or "".
func TicketCookie(r *http.Request) string { return cookieValue(r, ticketCookie) }

// Cookies sets the site's cookies in one response. An empty value deletes a cookie.
type Cookies struct {
	w http.ResponseWriter
	r *http.Request
}

// CookiesFor returns the cookies of the response to r.
func CookiesFor(w http.ResponseWriter, r *http.Request) Cookies { return Cookies{w, r} }

func (c Cookies) set(kind, value string, life time.Duration, sameSite http.SameSite) {
	maxAge := int(life.Seconds())
	if value == "" {
		maxAge = -1
	}

	http.SetCookie(c.w, &http.Cookie{ //nolint:gosec // Secure unless the operator has chosen plain-http
		Name: cookieName(c.r, kind), Value: value, Path: "/", MaxAge: maxAge,
		HttpOnly: true, Secure: !web.RecordOf(c.r).PlainHTTP, SameSite: sameSite,
	})
}

// SetLogin sets the cookie of a user's login.
func (c Cookies) SetLogin(value string) { c.set(userCookie, value, 0, http.SameSiteLaxMode) }

// SetOperator sets the cookie of the operator's login, valid for the duration `life`.
func (c Cookies) SetOperator(value string, life time.Duration) {
	c.set(operatorCookie, value, life, http.SameSiteStrictMode)
}

// SetTicket sets the cookie that tracks an OpenID Connect login in progress. It is SameSite=Lax, because the browser
// would not send a Strict cookie when it returns from the provider's site.
func (c Cookies) SetTicket(value string) {
	c.set(ticketCookie, value, accounts.TicketLife, http.SameSiteLaxMode)
}

// SetNewKey stores a newly created API key in a short-lived cookie, so that the page at `route` can display it once
// after a redirect. It ignores any query in `route`.
func (c Cookies) SetNewKey(route, secret string) {
	route, _, _ = strings.Cut(route, "?")

	c.setOnce(newKeyCookieFor(route), secret, http.SameSiteStrictMode)
}

// TakeNewKeyCookie returns the API key that [Cookies.SetNewKey] stored, or "" if there is none. It deletes the cookie.
func TakeNewKeyCookie(w http.ResponseWriter, r *http.Request) string {
	return CookiesFor(w, r).takeOnce(newKeyCookieFor(r.URL.Path))
}

// setOnce sets a cookie that carries a text to the page after a redirect.
func (c Cookies) setOnce(kind, text string, sameSite http.SameSite) {
	value := url.QueryEscape(text)
	if web.RecordOf(c.r).PlainHTTP {
		value = bindToLogin(c.r, value)
	}

	c.set(kind, value, onceLife, sameSite)
}

// takeOnce returns the text that setOnce stored, or "" if there is none. It deletes the cookie.
func (c Cookies) takeOnce(kind string) string {
	stored := cookieValue(c.r, kind)
	value, _, _ := strings.Cut(stored, ":")

	isPlanted := web.RecordOf(c.r).PlainHTTP && !hmac.Equal([]byte(stored), []byte(bindToLogin(c.r, value)))
	if isPlanted {
		return ""
	}

	text, err := url.QueryUnescape(value)
	if err != nil || text == "" {
		return ""
	}

	c.set(kind, "", 0, http.SameSiteStrictMode)
	return text
}

func newKeyCookieFor(route string) string { return newKeyCookie + strings.ReplaceAll(route, "/", ".") }

// bindToLogin appends a signature that requires the request's login cookies, which no script can read. Otherwise
// another page could plant a key of its own account, and the site would present it as the visitor's new key.
func bindToLogin(r *http.Request, value string) string {
	mac := hmac.New(sha256.New, []byte(LoginCookie(r)+";"+cookieValue(r, operatorCookie)))
	_, _ = mac.Write([]byte(value)) // never fails

	return value + ":" + hex.EncodeToString(mac.Sum(nil))
}
