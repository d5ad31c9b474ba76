package site

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/api/web"
	"ringbin/node"
)

// Forms are accepted from pages of this site, or from no page.
func TestFormsOfOtherSites(t *testing.T) {
	t.Parallel()
	at := Address{own: []string{"http://127.0.0.1:8080", "https://paste.example"}}
	for _, tt := range []struct {
		fetchSite, origin string
		own               bool
	}{
		{"", "", true},
		{"same-origin", "", true},
		{"none", "", true},
		{"same-origin", "null", true}, // browsers may hide the origin because of our Referrer-Policy
		{"cross-site", "", false},
		{"same-site", "", false},
		{"cross-site", "https://paste.example", false},
		{"", "https://paste.example", true},
		{"", "https://PASTE.example", true},
		{"", "http://127.0.0.1:8080", true},
		{"", "http://paste.example", false},
		{"", "https://paste.example:8443", false},
		{"", "https://evil.example", false},
		{"", "null", false},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/login", http.NoBody)
		if tt.fetchSite != "" {
			r.Header.Set("Sec-Fetch-Site", tt.fetchSite)
		}
		if tt.origin != "" {
			r.Header.Set("Origin", tt.origin)
		}
		if at.IsSameOrigin(r) != tt.own {
			t.Errorf("Sec-Fetch-Site %q, Origin %q: own is %v", tt.fetchSite, tt.origin, !tt.own)
		}
	}
}

// On plain HTTP browsers send only "Origin: null" with our own forms. The pages of
// notes have to work there as well.
func TestFormsByPlainHTTP(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		host, base, fetchSite, origin string
		own                           bool
	}{
		{"pad.example:8080", "", "", "null", true},
		{"192.0.2.7", "", "", "null", true},
		{"[2001:db8::7]:8080", "", "", "null", true},
		{"127.0.0.1:8080", "http://pad.example", "", "null", true}, // a proxy uses another name for the node
		{"pad.example:8080", "", "cross-site", "null", false},
		{"pad.example:8080", "", "", "http://evil.example", false},
		{"pad.example:8080", "https://pad.example", "", "null", false},
		{"localhost:8080", "", "", "null", false}, // browsers send the real origin there
		{"a.LOCALHOST", "", "", "null", false},
		{"127.0.0.1:8080", "", "", "null", false},
		{"[::1]:8080", "", "", "null", false},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/p/Ab3Xy9Qk", http.NoBody)
		r.Header.Set("Origin", tt.origin)
		if tt.fetchSite != "" {
			r.Header.Set("Sec-Fetch-Site", tt.fetchSite)
		}
		if addressForHost("http", tt.host, tt.base).IsSameOrigin(r) != tt.own {
			t.Errorf("at %s (%s), Sec-Fetch-Site %q, Origin %q: own is %v", tt.host, tt.base, tt.fetchSite, tt.origin, !tt.own)
		}
	}
}

// requestAtNAS returns a request from another machine. It has one header for each line of `headers`.
func requestAtNAS(t *testing.T, cfg node.Config, headers string) *http.Request {
	t.Helper()
	ctx, rec := web.WithRecord(t.Context())
	rec.PlainHTTP = cfg.PlainHTTP

	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://nas:8080/keys", http.NoBody)
	for line := range strings.Lines(headers) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		r.Header.Set(name, value)
	}

	return r
}

func TestCheckForm(t *testing.T) {
	t.Parallel()
	const login = "\nCookie: ringbin-http8080=ann"
	plain, proxied := node.Config{PlainHTTP: true}, node.Config{BehindTLS: true}
	for _, tt := range []struct {
		cfg              node.Config
		headers, refusal string
	}{
		{plain, "", ""},
		{plain, "Origin: http://nas:8080" + login, ""},
		{plain, "Referer: http://nas:8080/dashboard" + login, ""},
		{plain, "Sec-Fetch-Site: same-origin" + login, ""},
		{plain, "Sec-Fetch-Site: same-site\nOrigin: http://nas:8080", CrossSite},
		{plain, "Origin: http://nas:9000" + login, CrossSite},
		{plain, "Origin: http://nas", CrossSite},
		{plain, "Origin: https://nas:8080", CrossSite},
		{plain, "Origin: http://bucket.nas:8080", CrossSite},
		{plain, "Origin: http://other.test\nX-Forwarded-Host: other.test", CrossSite},
		{plain, "Origin: null", CrossSite},
		{plain, "Origin: null\nReferer: http://nas:8080/raw/sandboxed" + login, CrossSite},
		{plain, "Referer: http://nas:9000/", CrossSite},
		{plain, "Referer: http://nas:8080@other.test/", CrossSite},
		{plain, "Referer: %", CrossSite},
		{plain, "Cookie: ringbin-http8080=ann", "Origin header"},
		{plain, "Cookie: ringbin-http8080-operator=ann", "Origin header"},
		{proxied, "Origin: https://nas:8080", ""},
		{proxied, "Origin: null", httpsAdvice},
		{proxied, "Origin: http://nas:8080", httpsAdvice},
		{proxied, "Origin: http://other.test", CrossSite},
		{proxied, "Origin: null\nX-Forwarded-Proto: https", CrossSite},
		{proxied, "Origin: null\nSec-Fetch-Site: cross-site", CrossSite},
	} {
		r := requestAtNAS(t, tt.cfg, tt.headers)

		err := BaseAddress(r, tt.cfg).CheckForm(r)
		if (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
			t.Errorf("plain-http %t, %q: got %v, want %q", tt.cfg.PlainHTTP, tt.headers, err, tt.refusal)
		}
	}
}

func TestNoLoginWarningBehindProxy(t *testing.T) {
	t.Parallel()
	cfg := node.Config{BehindTLS: true}
	for _, header := range []string{"Sec-Fetch-Site: none", "X-Forwarded-Proto: https", "X-Forwarded-For: 192.0.2.7"} {
		r := requestAtNAS(t, cfg, header)
		if warning := BaseAddress(r, cfg).LoginWarning(r); warning != "" {
			t.Errorf("%s: %s", header, warning)
		}
	}
}
