package site

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node"
)

// Address is where browsers reach the pages.
type Address struct {
	Base      string // absolute URL of the root, without a slash at its end
	Prefix    string // path of Base
	Secure    bool   // browsers use HTTPS
	Untrusted bool   // plain HTTP, not loopback: browsers hide a form's origin and reject the login cookie
	own       []string
}

// BaseAddress returns the base address of the web pages. It uses the first non-empty URL in `configured`, or else the
// scheme and host of the request. Forms are accepted from the request's origin and from every configured one.
func BaseAddress(r *http.Request, cfg node.Config, configured ...string) Address {
	scheme, host := web.RequestOrigin(r, cfg.TrustedProxies, cfg.BehindTLS)
	return addressForHost(scheme, host, configured...)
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

// IsSameOrigin guards against cross-site request forgery. It reports whether a form was sent by a page of this site, or
// by no web page at all, as with curl. It checks Sec-Fetch-Site or, for old browsers, Origin.
//
// On plain HTTP (a.Untrusted), browsers send no Sec-Fetch-Site, and our Referrer-Policy makes Origin "null". So
// IsSameOrigin has to accept null there. That is safe, because a forged form arrives without cookies, and so gains no
// rights. Browsers reject the login cookie over plain HTTP, and the cookie for a paste's password is SameSite=Lax.
func (a Address) IsSameOrigin(r *http.Request) bool {
	if from := r.Header.Get("Sec-Fetch-Site"); from != "" {
		return from == "same-origin" || from == "none"
	}
	origin := r.Header.Get("Origin")
	isOwn := slices.ContainsFunc(a.own, func(own string) bool { return strings.EqualFold(origin, own) })
	return isOwn || origin == "" || origin == "null" && a.Untrusted
}
