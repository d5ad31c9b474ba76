package site

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ringbin/node"
)

func TestCookieAttributes(t *testing.T) {
	t.Parallel()
	for prefix, cfg := range map[string]node.Config{"__Host-ringbin": {BehindTLS: true}, "ringbin-http8080": {PlainHTTP: true}} {
		w := httptest.NewRecorder()
		cookies := CookiesFor(w, requestAtNAS(t, cfg, ""))
		cookies.SetLogin("a")
		cookies.SetOperator("b", time.Hour)
		cookies.SetTicket("c")
		cookies.SetNewKey("/keys", "d")

		for i, sameSite := range []http.SameSite{http.SameSiteLaxMode, http.SameSiteStrictMode, http.SameSiteLaxMode, http.SameSiteStrictMode} {
			c, err := http.ParseSetCookie(w.Header().Values("Set-Cookie")[i])
			if err != nil {
				t.Fatal(err)
			}

			isConfined := c.HttpOnly && c.Domain == "" && c.SameSite == sameSite
			if !isConfined || !strings.HasPrefix(c.Name, prefix) || c.Secure == cfg.PlainHTTP {
				t.Errorf("%s: %s", prefix, c)
			}
		}
	}
}

func TestWhichLoginCookieCounts(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		plain         bool
		cookies, want string
	}{
		{true, "ringbin-http8080=own", "own"},
		{true, "ringbin-http9090=other; ringbin-http8080=own", "own"},
		{true, "ringbin-http8080=planted; ringbin-http8080=own", ""},
		{true, "__Host-ringbin=old", ""},
		{false, "ringbin-http8080=planted", ""},
		{false, "ringbin-http8080=planted; __Host-ringbin=own", "own"},
	} {
		if got := LoginCookie(requestAtNAS(t, node.Config{PlainHTTP: tt.plain}, "Cookie: "+tt.cookies)); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestPlantedKeyIsNotShown(t *testing.T) {
	t.Parallel()
	cfg := node.Config{PlainHTTP: true}
	for _, login := range []string{"Cookie: ringbin-http8080=", "Cookie: ringbin-http8080-operator="} {
		w := httptest.NewRecorder()
		CookiesFor(w, requestAtNAS(t, cfg, login+"ann")).SetNewKey("/keys?page=2", "id:secret")
		stored, _, _ := strings.Cut(w.Header().Get("Set-Cookie"), ";")
		unsigned, _, _ := strings.Cut(stored, ":")

		for cookies, want := range map[string]string{
			"ann; " + stored:   "id:secret",
			"bob; " + stored:   "",
			"ann; " + unsigned: "",
			"ann; " + strings.Replace(stored, "secret", "other", 1): "",
		} {
			if got := TakeNewKeyCookie(httptest.NewRecorder(), requestAtNAS(t, cfg, login+cookies)); got != want {
				t.Errorf("%s: got %q, want %q", login+cookies, got, want)
			}
		}
	}
}
