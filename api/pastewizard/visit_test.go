package pastewizard

import (
	"testing"

	"ringbin/api/site"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// A login redirects only to pages of this site.
func TestAfterLogin(t *testing.T) {
	t.Parallel()
	for to, want := range map[string]string{
		"": site.DashboardPath, keysPath: keysPath, tokensPath: tokensPath, logsPath: logsPath, "/": "/", "/dashboard/bins": "/dashboard/bins",
		"//evil.example/": site.DashboardPath, "https://evil.example": site.DashboardPath, "/p/Ab3Xy9Qk": "/p/Ab3Xy9Qk", "/Ab3Xy9Qk.tar.gz": "/Ab3Xy9Qk.tar.gz",
		"/u/abc/stats": "/u/abc/stats", "/u/abc": site.DashboardPath, "/p/Ab3Xy9Qk/deletekey": site.DashboardPath, `/\evil.example`: site.DashboardPath,
		"/login": site.DashboardPath, "/logout": site.DashboardPath, "/admin": site.DashboardPath, ".evil.example": site.DashboardPath,
		"/dashboard/../u/abc": site.DashboardPath, "/dashboard/files?kind=upload": "/dashboard/files?kind=upload",
	} {
		if got := PathAfterLogin(to); got != want {
			t.Errorf("%q leads to %q", to, got)
		}
	}
}

func TestListQuery(t *testing.T) {
	t.Parallel()
	for asked, want := range map[string]string{
		"": "", "user_id=7&revoked=1&cursor=9": "?cursor=9&revoked=1&user_id=7", "other=1": "", "user_id=a%26b": "?user_id=a%26b",
	} {
		if got := querySuffix(listQuery(asked)); got != want {
			t.Errorf("%q: %q, want %q", asked, got, want)
		}
	}
}

func TestPageScopeTerms(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		need  access
		scope string
		want  bool
	}{
		{loginRequired, meta.TokenRead, true},
		{loginRequired, meta.TokenWrite, true},
		{loginRequired, "", false},
		{adminRequired, meta.TokenAdmin, true},
		{adminRequired, meta.TokenRead, false},
		{adminRequired, meta.TokenWrite, false},
	} {
		c := accounts.Caller{Account: "ann", Scopes: accounts.TokenScopesOf([]string{tt.scope})}
		if err := checkPageScopes(c, tt.need); (err == nil) != tt.want {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
