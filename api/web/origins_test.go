package web_test

import (
	"net/http"
	"testing"

	"ringbin/api/web"
)

func TestAllowOrigin(t *testing.T) {
	t.Parallel()
	const own = "https://a.example"
	for name, tt := range map[string]struct {
		listed       []string
		origin, want string
	}{
		"listed":         {[]string{own}, own, own},
		"wildcard":       {[]string{"*"}, own, "*"},
		"empty list":     {nil, own, ""},
		"longer host":    {[]string{own}, own + ".test", ""},
		"another scheme": {[]string{own}, "http://a.example", ""},
		"no origin":      {[]string{""}, "", ""},
	} {
		r := get(t, "/")
		r.Header.Set("Origin", tt.origin)
		h := http.Header{}
		allowed := web.AllowOrigin(h, r, tt.listed)
		if allowed != (tt.want != "") || h.Get("Access-Control-Allow-Origin") != tt.want {
			t.Errorf("%s: %t, %v", name, allowed, h)
		}
	}
}

// The command line sends the secret of this machine's node only to such a host.
func TestIsLoopbackHost(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]bool{
		"127.0.0.1":         true,
		"[::1]:8080":        true,
		"LocalHost:8080":    true,
		"a.localhost":       true,
		"":                  false,
		"10.0.0.1":          false,
		"notlocalhost":      false,
		"localhost.example": false,
		"127.0.0.1.example": false,
	} {
		if got := web.IsLoopbackHost(host); got != want {
			t.Errorf("%q: %t", host, got)
		}
	}
}
