package api

import (
	"fmt"
	"net/http"

	"ringbin/api/site"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// headerMax limits the size of a request's URL and headers, in bytes.
const headerMax = 36 << 10

// headerFitsLimit reports whether the URL and the headers of a request fit into headerMax. If they are too large,
// it first removes all cookies except the site's own. Otherwise other hosts
// below the same domain could set so many cookies for this site that every request is refused.
func headerFitsLimit(r *http.Request) bool {
	fits := func() bool {
		size := len(r.RequestURI)
		for name, values := range r.Header {
			for _, v := range values {
				size += len(name) + len(v)
			}
		}
		return size <= headerMax
	}
	if fits() {
		return true
	}
	cookies := r.Cookies()
	r.Header.Del("Cookie")
	for _, c := range cookies {
		if site.IsOwnCookie(r, c.Name) {
			r.AddCookie(c)
		}
	}
	return fits()
}

// setSecurityHeaders protects browsers from uploaded content, which has the same host as the pages. It runs before
// all routes of the public port. It also reports clients that send X-Forwarded-For without being a
// trusted proxy. The node's health report can then name a proxy that the operator forgot to configure.
//
// It refuses to serve content as the script of a service worker. Such a script would answer all
// later requests of that browser to this host, forms and logins included. Browsers send the header
// Service-Worker with the request for such a script, and no page can remove it.
func setSecurityHeaders(s *node.Service, next http.Handler, render web.ErrorFunc) http.Handler {
	cfg := s.Config()
	var hsts []string
	if cfg.TLSCert != "" && !cfg.BehindTLS && cfg.HSTSMaxAge >= 0 {
		hsts = []string{fmt.Sprintf("max-age=%.0f", cfg.HSTSMaxAge.Seconds())}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !headerFitsLimit(r) {
			web.RecordOf(r).Err = storage.Invalid("api.setSecurityHeaders", errcode.InvalidHeader, "headers", "smaller")
			text := fmt.Sprintf("The request headers are too large: with the URL, the limit is %d KiB. Send fewer or shorter ones", headerMax>>10)
			http.Error(w, text, http.StatusRequestHeaderFieldsTooLarge)
			return
		}
		proxied := web.IsFromTrustedProxy(r, cfg.TrustedProxies)
		if !proxied && len(r.Header["X-Forwarded-For"]) > 0 {
			s.ReportForwarder(web.ClientAddr(r, nil))
		}
		detectProxyMistakes(s, w, r)
		if !proxied && hsts != nil { // behind a proxy, the proxy sets HSTS for its own host name
			w.Header()["Strict-Transport-Security"] = hsts
		}
		if r.Header.Get("Service-Worker") == "script" {
			err := storage.Invalid("api.setSecurityHeaders", errcode.InvalidHeader, "Service-Worker", "absent")
			err.Text = "Service workers are not allowed on this host"
			web.RecordOf(r).Err = err
			render(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}
