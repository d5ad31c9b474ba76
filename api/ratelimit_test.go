//go:build unix

package api

import (
	"net/http"
	"strconv"
	"testing"
)

func TestRateLimitHeadersInEveryAPI(t *testing.T) {
	t.Parallel()
	b := newBudgetDesk(t)
	b.n.Service().Limits.SkipCounterDelay()
	const limit = 3
	token := b.operator("/api/admin/accounts/"+b.account+"/apikeys", `{"name":"slow","api":"pastewizard","scopes":["read"],"rate_limit_per_minute":3}`)
	settings := `{"rate_limit_key_per_minute":3,"rate_limit_ip_per_minute":3,"jsonbin":{"requests_per_minute":3},
		"paste69":{"rates":{"read_key":{"per_second":1,"burst":3},"read_addr":{"per_second":1,"burst":3}}}}`
	if a := request(t, http.MethodPatch, b.base+"/api/admin/settings", settings, "X-Admin-Token", b.n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.body)
	}

	for _, tt := range []struct {
		path string
		key  [2]string
	}{
		{"/api/balance", b.headers["hashbin"]},
		{"/p/list", b.headers["paste69"]},
		{"/v3/c", b.headers["jsonbin"]},
		{"/api/v1/paste.php?hash=abcdefgh", [2]string{"Authorization", "Bearer " + token["key"]}},
		{"/AAAAAAAA", [2]string{"Accept", "*/*"}},
		{"/p/abcdefgh", [2]string{"Accept", "*/*"}},
		{"/v3/c", [2]string{"Accept", "*/*"}},
		{"/api/v1/paste.php", [2]string{"Accept", "*/*"}},
	} {
		var a response
		for n := 0; n < 100 && a.status != http.StatusTooManyRequests; n++ { // more than the limit, which refills over time
			a = request(t, http.MethodGet, b.base+tt.path, "", tt.key[0], tt.key[1])
			remaining, err := strconv.Atoi(a.header.Get("RateLimit-Remaining"))
			if err != nil || remaining >= limit || a.header.Get("RateLimit-Limit") != "3" || a.header.Get("RateLimit-Reset") == "" {
				t.Fatalf("%s with %s: %d %v", tt.path, tt.key[0], a.status, a.header)
			}
		}
		if a.status != http.StatusTooManyRequests || a.header.Get("RateLimit-Remaining") != "0" {
			t.Errorf("%s with %s, after 100 requests: %d %v", tt.path, tt.key[0], a.status, a.header)
		}
	}
}

// The headers of a 429 describe the limit that has refused the request, although another has counted it.
func TestRateLimitHeadersOfWrongSecrets(t *testing.T) {
	t.Parallel()
	_, public := openWithSettings(t, `{"paste69":{"rates":{"wrong_secrets_per_minute":1}}}`)
	first := request(t, http.MethodGet, public+"/p/list", "", "X-Api-Key", "wrong")
	if first.status != http.StatusUnauthorized || first.header.Get("RateLimit-Limit") == "1" {
		t.Errorf("%d %v", first.status, first.header)
	}
	second := request(t, http.MethodGet, public+"/p/list", "", "X-Api-Key", "wrong")
	if h := second.header; second.status != http.StatusTooManyRequests || h.Get("RateLimit-Limit") != "1" || h.Get("RateLimit-Remaining") != "0" {
		t.Errorf("%d %v", second.status, h)
	}
}
