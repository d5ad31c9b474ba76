//go:build unix

package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// Every API counts CORS preflights against the limit of the client's address, even if they have a valid key. Above the
// limit, a page of an allowed origin still gets permission, so that it can read the 429 of its actual request.
func TestPreflightsAreRateLimited(t *testing.T) {
	t.Parallel()
	b := newBudgetDesk(t)
	const limit = 2
	settings := fmt.Sprintf(`{"rate_limit_ip_per_minute":%d}`, limit)
	if a := request(t, http.MethodPatch, b.base+"/api/admin/settings", settings, "X-Admin-Token", b.n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.body)
	}
	for i, path := range []string{
		"/api/content", "/api/admin/settings", "/api/unknown", "/p", "/u/a", "/v3/b", "/api/v1/paste.php", "/dashboard", "/admin", "/login", "/login/oidc",
	} {
		for j, key := range []string{"", b.keys["master"]} {
			status := 0
			for n := 0; n < 100 && status != http.StatusTooManyRequests; n++ { // more than the limit, which refills over time
				r := httptest.NewRequestWithContext(t.Context(), http.MethodOptions, b.base+path, nil)
				r.RemoteAddr = fmt.Sprintf("10.1.%d.%d:1", i, j)
				r.Header.Set("Origin", "https://app.example")
				r.Header.Set("Access-Control-Request-Method", http.MethodPut)
				r.Header.Set("X-Master-Key", key)
				w := httptest.NewRecorder()
				b.handlers.Public.ServeHTTP(w, r)
				isAllowed := w.Code == http.StatusNoContent && w.Header().Get("Access-Control-Allow-Origin") != ""
				if isAllowed && n >= limit { // only the preflights can have used up the limit
					r = httptest.NewRequestWithContext(t.Context(), http.MethodGet, b.base+"/AAAAAAAA", nil)
					r.RemoteAddr = fmt.Sprintf("10.1.%d.%d:1", i, j)
					w = httptest.NewRecorder()
					b.handlers.Public.ServeHTTP(w, r)
					if w.Code != http.StatusTooManyRequests && n == limit {
						t.Errorf("%s: status %d after %d preflights", path, w.Code, n+1)
					}
				}
				if status = w.Code; n < limit && status == http.StatusTooManyRequests {
					t.Errorf("%s: preflight %d is above the limit", path, n+1)
				}
			}
			if status != http.StatusTooManyRequests {
				t.Errorf("%s, with a key: %t: status %d after 100 preflights", path, key != "", status)
			}
		}
	}
}
