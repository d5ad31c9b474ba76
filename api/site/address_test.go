package site

import (
	"net/http"
	"net/http/httptest"
	"testing"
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
