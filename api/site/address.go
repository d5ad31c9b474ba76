package site

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/origin"
	"ringbin/storage"
)

// Address is where browsers reach the pages.
type Address struct {
	Base      string // absolute URL of the root, without a slash at its end
	Prefix    string // path of Base
	Secure    bool   // browsers use HTTPS
	Untrusted bool   // plain HTTP without plain-http, not loopback: browsers hide a form's origin and reject the login cookie
	own       []string
	plain     bool // the node has the option plain-http
	bypassed  bool // the node expects a TLS proxy, but the request seems to come straight from a browser
}

// BaseAddress returns the base address of the web pages. It uses the first non-empty URL in `configured`, or else the
// scheme and host of the request. Forms are accepted from the request's origin and from every configured one.
func BaseAddress(r *http.Request, cfg node.Config, configured ...string) Address {
	scheme, host := web.RequestOrigin(r, cfg.TrustedProxies, cfg.BehindTLS)
	at := addressForHost(scheme, host, configured...)
	at.bypassed = cfg.BehindTLS && looksUnencrypted(r) && r.Header.Get("X-Forwarded-For") == ""

	if cfg.PlainHTTP {
		at.plain, at.Secure, at.Untrusted = true, false, false
	}

	return at
}

// looksUnencrypted reports whether a request has none of the signs of a secure context, in which alone browsers send
// Sec-Fetch-Site. It only selects messages, so the headers may come from anyone.
func looksUnencrypted(r *http.Request) bool {
	usesTLS := r.TLS != nil || strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https")
	return !usesTLS && !web.IsLoopbackHost(r.Host) && r.Header.Get("Sec-Fetch-Site") == ""
}

func addressForHost(scheme, host string, configured ...string) Address {
	at := Address{Base: scheme + "://" + host, Secure: scheme == "https", own: []string{scheme + "://" + host}}
	chosen := false
	for _, text := range configured {
		base, err := url.Parse(text)
		if err != nil || base.Host == "" {
			continue
		}
		at.own = append(at.own, base.Scheme+"://"+base.Host)
		if chosen {
			continue
		}
		chosen, host = true, base.Host
		at.Base, at.Secure = strings.TrimRight(text, "/"), base.Scheme == "https"
		at.Prefix = strings.TrimRight(base.EscapedPath(), "/")
	}
	at.Untrusted = !at.Secure && !web.IsLoopbackHost(host)
	return at
}

// CrossSite is the message for a form that another site has sent.
const CrossSite = "This form was sent from another site"

// NeedsHTTPS is the message for a browser that uses plain HTTP, although the node does not have the option plain-http.
const NeedsHTTPS = "Logging in does not work over plain HTTP, because browsers reject the session cookie. " + httpsAdvice

const httpsAdvice = "Use HTTPS, or open the site at localhost. On a trusted network, the operator can set the option plain-http instead of behind-tls"

// LoginWarning returns what a page that asks for a key or a token must say about the connection, or "".
func (a Address) LoginWarning(r *http.Request) string {
	switch {
	case hasPlantedCookie(r, userCookie) || hasPlantedCookie(r, operatorCookie):
		return a.ConnectionWarning() + " Another site has set a cookie with the name of this site's session cookie. Delete the cookies for this host and its domain, then log in."
	case a.Untrusted || a.bypassed:
		return NeedsHTTPS + "."
	}

	return a.ConnectionWarning()
}

// ConnectionWarning returns what a page that asks for any secret must say with plain-http, and otherwise "".
func (a Address) ConnectionWarning() string {
	if !a.plain {
		return ""
	}

	return "This connection is unencrypted, so others on the network can read what you send. Continue only on a network that you trust."
}

// CheckForm refuses a form unless [Address.IsSameOrigin] accepts it.
func (a Address) CheckForm(r *http.Request) error {
	if a.IsSameOrigin(r) {
		return nil
	}

	sent := r.Header.Get("Origin")
	mayBeOwn := sent == "" || sent == "null" || strings.EqualFold(sent, "http://"+r.Host)

	text := CrossSite
	switch {
	case mayBeOwn && a.plain:
		text += ", or its Origin header was withheld. Reload the page, and send the form again"
	case mayBeOwn && looksUnencrypted(r):
		text = "This server does not accept logins and forms over plain HTTP. " + httpsAdvice
	}

	return &storage.Error{Op: "site.CheckForm", Kind: storage.KindForbidden, Text: text}
}

// IsSameOrigin guards against cross-site request forgery. It reports whether a form was sent by a page of this site, or
// by no web page at all, as with curl. It checks Sec-Fetch-Site or, for old browsers, Origin.
//
// On plain HTTP (a.Untrusted), browsers send no Sec-Fetch-Site, and our Referrer-Policy makes Origin "null". So
// IsSameOrigin has to accept null there. That is safe, because a forged form arrives without cookies, and so gains no
// rights. Browsers reject the login cookie over plain HTTP, and the cookie for a paste's password is SameSite=Lax.
//
// With plain-http, a forged form does arrive with the login cookie, because SameSite does not separate ports or
// neighboring hosts. Any page can send null, so ours reveal their origin there, and null is refused.
func (a Address) IsSameOrigin(r *http.Request) bool {
	if from := r.Header.Get("Sec-Fetch-Site"); from != "" {
		return from == "same-origin" || from == "none"
	}

	switch sent := r.Header.Get("Origin"); sent {
	case "null":
		return a.Untrusted
	case "":
		return !a.plain || a.isSafeWithoutOrigin(r)
	default:
		return a.isOwn(sent)
	}
}

// isSafeWithoutOrigin decides on a form over plain-http that has no Origin, which old browsers and some extensions omit.
// Without a Referer either, it may come from a program, but cannot use a login.
func (a Address) isSafeWithoutOrigin(r *http.Request) bool {
	if r.Referer() == "" {
		return LoginCookie(r) == "" && cookieValue(r, operatorCookie) == ""
	}

	page, err := url.Parse(r.Referer())
	return err == nil && a.isOwn(page.Scheme+"://"+page.Host)
}

func (a Address) isOwn(sent string) bool {
	return slices.ContainsFunc(a.own, func(own string) bool { return origin.Normalize(own) == origin.Normalize(sent) })
}
