package openid

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

func fileWith(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "client secret")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestFault(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		edit  func(*Config)
		field string
	}{
		"complete":            {func(*Config) {}, ""},
		"no provider":         {func(c *Config) { *c = Config{FirstLogin: FirstMatch, RolesClaim: "groups"} }, ""},
		"HTTP on loopback":    {func(c *Config) { c.Issuer = "http://[::1]:5556/dex" }, ""},
		"no issuer":           {func(c *Config) { c.Issuer = "" }, "oidc-issuer"},
		"HTTP":                {func(c *Config) { c.Issuer = "http://id.example" }, "oidc-issuer"},
		"no scheme":           {func(c *Config) { c.Issuer = "id.example" }, "oidc-issuer"},
		"no URL":              {func(c *Config) { c.Issuer = "https://[" }, "oidc-issuer"},
		"URL of the document": {func(c *Config) { c.Issuer += "/.well-known/openid-configuration" }, "oidc-issuer"},
		"no client":           {func(c *Config) { c.ClientID = "" }, "oidc-client-id"},
		"no file":             {func(c *Config) { c.ClientSecretFile = "" }, "oidc-client-secret-file"},
		"missing file":        {func(c *Config) { c.ClientSecretFile += "x" }, "oidc-client-secret-file"},
		"unknown mode":        {func(c *Config) { c.FirstLogin = "yes" }, "oidc-first-login"},
	} {
		cfg := Config{Issuer: "https://id.example", ClientID: "ringbin", ClientSecretFile: fileWith(t, "abc")}
		c.edit(&cfg)
		if field, want := cfg.Fault(); field != c.field {
			t.Errorf("%s: %q (%s), want %q", name, field, want, c.field)
		}
	}
}

func TestSecretFile(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"abc": "abc", "abc\r\n": "abc", "\ufeffabc\n": "abc", "\xff\xfea\x00b\x00c\x00\r\x00\n\x00": "abc", "\xfe\xff\x00a\x00b\x00c": "abc",
		"": "", "\n": "", "id\nabc\n": "", "a\x00b\x00c\x00": "", "ab\x00c": "", strings.Repeat("a", secretMax+1): "",
	} {
		if got, err := (Config{ClientSecretFile: fileWith(t, content)}).readSecret(); got != want || (err == nil) != (want != "") {
			t.Errorf("%.20q: %q, %v", content, got, err)
		}
	}
}

func TestRolesInClaims(t *testing.T) {
	t.Parallel()
	c := claims{"one": "a b", "list": []any{"a", 1.0, "b"}, "https://example.com/roles": []any{"a"}, "in": map[string]any{"side": []any{"a"}}}
	c["object"] = map[string]any{"a": map[string]any{"301": "b"}, "c": true, "no": false, "null": nil}
	c["objects"] = []any{c["object"]}
	for name, want := range map[string][]string{
		"one": {"a b"}, "list": {"a", "b"}, "https://example.com/roles": {"a"}, "in.side": {"a"}, "in": {"side"}, "one.more": nil, "none": nil,
		"object": {"a", "c"}, "objects": {"a", "c"},
	} {
		if got := c.stringValues(name); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	if (Person{Roles: []string{""}}).HasRole("") {
		t.Error("an option without a role matches an empty one")
	}
}

// roundTrip is a transport without a network.
type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestPlainHTTPIsNotSent(t *testing.T) {
	t.Parallel()
	sent := errors.New("sent")
	w := &watched{step: t.Context(), next: roundTrip(func(*http.Request) (*http.Response, error) { return nil, sent })}
	for target, want := range map[string]bool{"https://id.example/token": true, "http://localhost/token": true, "http://id.example/token": false} {
		r, err := http.NewRequest(http.MethodPost, target, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.RoundTrip(r); errors.Is(err, sent) != want { //nolint:bodyclose // there is no answer
			t.Errorf("%s: %v", target, err)
		}
	}
}

// A provider that never answers fails each login after stepTimeout, also one that waits for a slot.
func TestProviderHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := New(Config{Issuer: "https://id.example"}, func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }, time.Now)
		p.transport = roundTrip(func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		failsAfter := func(want time.Duration) {
			start := time.Now()
			if _, _, err := p.BeginLogin(t.Context(), "https://paste.example/"); storage.CodeOf(err) != errcode.ProviderDown || time.Since(start) != want {
				t.Errorf("%v after %s, want %s after %s", err, time.Since(start), errcode.ProviderDown, want)
			}
		}
		var logins sync.WaitGroup
		for range stepsMax {
			logins.Go(func() { failsAfter(stepTimeout) })
		}
		synctest.Wait()
		failsAfter(stepTimeout)
		logins.Wait()
		failsAfter(stepTimeout)
	})
}

func TestOneClientLeavesSlotsForOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := New(Config{Issuer: "https://id.example"}, nil, time.Now)
		var open atomic.Int64
		p.transport = roundTrip(func(r *http.Request) (*http.Response, error) {
			open.Add(1)
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		var logins sync.WaitGroup
		for i, client := range []string{"192.0.2.1", "192.0.2.2"} {
			ctx := fairshare.WithTenant(t.Context(), fairshare.ClientTenant(netip.MustParseAddr(client)))
			for range 2 * stepsMax {
				logins.Go(func() { _, _, _ = p.BeginLogin(ctx, "https://paste.example/") })
			}
			synctest.Wait()
			if want := int64(i+1) * clientSteps; open.Load() != want {
				t.Errorf("%d requests have reached the provider, want %d", open.Load(), want)
			}
		}
		logins.Wait()
	})
}
