package site

import (
	"strings"
	"testing"
)

// A link to a login leads to a page behind that login, however a browser reads the link.
func TestAfterLogin(t *testing.T) {
	t.Parallel()
	isPage := func(path string) bool { return path == "/admin" || strings.HasPrefix(path, "/admin/") }
	for to, want := range map[string]string{
		"/admin/accounts/a b":             "/admin/accounts/a%20b",
		"/admin/accounts?q=ann&cursor=%2": "/admin/accounts?q=ann&cursor=%2",
		"/admin/nodes/../settings/":       "/admin/settings",
		"":                                "/home",
		"/":                               "/home",
		"admin":                           "/home",
		"/admin/../u/abc":                 "/home",
		"/admin/%2e%2E/u/abc":             "/home",
		"/admin/..%2fu/abc":               "/home",
		"/admin/%252e%252e/u/abc":         "/admin/%252e%252e/u/abc", // a browser decodes once
		`/admin/..\u\abc`:                 "/admin/..%5Cu%5Cabc",     // a browser reads \ as /
		"/admin/.\t./u/abc":               "/home",                   // a browser drops the tab
		"//evil.example/admin":            "/home",
		"///evil.example/admin":           "/home",
		"https://evil.example/admin":      "/home",
		"javascript:alert(1)":             "/home",
	} {
		if got := PathAfterLogin(to, "/home", isPage); got != want {
			t.Errorf("%q leads to %q, want %q", to, got, want)
		}
	}
}
