//go:build !quick

package testcluster_test

import (
	"context"
	"encoding/json"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// realProvider is npm's oidc-provider in a process of its own.
type realProvider struct {
	t                  *testing.T
	installed, addr    string
	secretFile, people string
}

const providerSecret = "secret+of/the-client"

// newRealProvider prepares a provider without starting it. It skips the test if the package is missing.
func newRealProvider(t *testing.T) realProvider {
	t.Helper()
	installed := os.Getenv("OIDC_PROVIDER")
	if _, err := exec.LookPath("node"); err != nil || installed == "" {
		t.Skip("NO PROVIDER: no login through OpenID Connect was tried. Install Node.js, run npm install --prefix DIR oidc-provider@9, and name DIR in OIDC_PROVIDER")
	}
	dir := t.TempDir()
	p := realProvider{t: t, installed: installed, addr: testenv.FreeAddr(t), secretFile: filepath.Join(dir, "secret"), people: filepath.Join(dir, "people.json")}
	if err := os.WriteFile(p.secretFile, []byte(providerSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p realProvider) port() string {
	_, port, _ := net.SplitHostPort(p.addr)
	return port
}

// issuer has the host localhost. For a browser that is another site than 127.0.0.1, where the nodes are.
func (p realProvider) issuer() string { return "http://localhost:" + p.port() }

// setGroups describes the provider's people: Ada, who has groups, and Max, who has no verified address.
func (p realProvider) setGroups(groups ...string) {
	p.t.Helper()
	text, err := json.Marshal(map[string]map[string]any{
		"ada": {"name": "Ada Byron", "email": "ada@example.com", "email_verified": true, "groups": groups},
		"max": {"email": "max@example.com"},
	})
	if err == nil {
		err = os.WriteFile(p.people, text, 0o600)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p realProvider) start(callback string) (stop func()) {
	p.t.Helper()
	ctx, cancel := context.WithCancel(p.t.Context())
	cmd := exec.CommandContext(ctx, "node", filepath.Join("testdata", "provider.mjs"), p.installed, p.port(), callback, providerSecret, p.people)
	cmd.Stderr = p.t.Output()
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		_ = cmd.Wait() // it was killed
	})
	p.t.Cleanup(stop)
	wait.For(p.t, browser.Timeout, "the provider", func() bool {
		conn, err := net.Dial("tcp", p.addr)
		return err == nil && conn.Close() == nil
	})
	return stop
}

// loginBalancer returns the URL of a load balancer. Node 0 begins each login, node 1 finishes it, and node 2 serves the pages.
// While alone is set, node 2 gets all requests.
func loginBalancer(t *testing.T, p *processes.Cluster, alone *atomic.Bool) string {
	t.Helper()
	balancer := httptest.NewServer(&httputil.ReverseProxy{Transport: p.Transport(), Rewrite: func(r *httputil.ProxyRequest) {
		i := 2
		switch {
		case alone.Load():
		case r.In.URL.Path == "/login/oidc/callback":
			i = 1
		case strings.HasPrefix(r.In.URL.Path, "/login/oidc"):
			i = 0
		}
		r.SetURL(&url.URL{Scheme: "http", Host: p.Addr(i)})
		r.Out.Host = r.In.Host
	}})
	t.Cleanup(balancer.Close)
	return balancer.URL
}

// presses waits until the page has an element, and clicks it. The wait outlasts the redirects of a login.
func (p person) presses(selector string) {
	p.t.Helper()
	wait.For(p.t, browser.Timeout, selector, func() bool {
		there, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`document.readyState === "complete" && !!document.querySelector("`+selector+`")`))
		return err == nil && there
	})
	p.do("press "+selector, chromedp.Click(selector))
}

// signsIn fills in the provider's two pages.
func (p person) signsIn(name string) {
	p.t.Helper()
	p.presses("#person")
	p.do("name", chromedp.SendKeys("#person", name+"\r"))
	p.presses("#consent")
}

// TestLoginThroughRealProvider logs users and the operator in through a real provider, in a real browser, on three
// nodes. Keys and the token work before the provider starts and after it has stopped.
func TestLoginThroughRealProvider(t *testing.T) {
	testenv.Long(t)
	provider := newRealProvider(t)
	u := newPerson(t)
	p := processes.Start(t, processes.Build(t), 3, processes.Options{Args: func(int) []string {
		return []string{
			"--oidc-issuer", provider.issuer(), "--oidc-client-id", "ringbin", "--oidc-client-secret-file", provider.secretFile, "--oidc-name", "Acme",
			"--oidc-scopes", "profile,email,groups", "--oidc-first-login", "create", "--oidc-admin-role", "leads", "--oidc-operator-role", "ops",
		}
	}})
	var alone atomic.Bool
	base, key := loginBalancer(t, p, &alone), p.Account(1234)
	open := func(path string) { t.Helper(); u.do("open "+path, chromedp.Navigate(base+path)) }
	forget := func() { t.Helper(); u.do("forget all logins", clearCookies()) }
	withKey := func(key string) {
		t.Helper()
		open("/login")
		u.do("log in with a key", chromedp.SendKeys("#key", key+"\r"))
	}
	const down = "Acme cannot be reached. Try again later. You can still log in with an API key"

	open("/login")
	u.presses("#provider")
	u.sees("a provider that has not started", down)
	withKey(key)
	u.sees("the account of the key", "/dashboard", "$12.34")

	provider.setGroups("leads", "ops")
	stop := provider.start(base + "/login/oidc/callback")
	open("/dashboard/account")
	u.presses("#connect")
	u.signsIn("max")
	u.sees("the connected identity", "/dashboard/keys", "max@example.com at Acme")
	forget()
	open("/login")
	u.presses("#provider")
	u.signsIn("max")
	u.sees("the connected account", "/dashboard", "$12.34")

	// This login passes the provider's pages, so the browser comes back from another site.
	forget()
	open("/admin/activity")
	u.presses("#provider")
	u.signsIn("ada")
	u.sees("the operator's page", base+"/admin/activity", "You are logged in as Operator")

	open("/dashboard/keys")
	u.presses("#provider")
	u.sees("a new account with its role", base+"/dashboard/keys", "Ada Byron", "ada@example.com at Acme", "All tokens")
	u.do("make a key", chromedp.SendKeys("#name", "laptop"), chromedp.Click(`[name=api][value=hashbin]`), chromedp.Click(`button[value="create"]`))
	u.sees("the key", "Your new key")
	own, err := chromedp.Run(u.ctx, chromedp.Evaluate[string](`document.getElementById("token").textContent`))
	if err != nil {
		t.Fatal(err)
	}

	provider.setGroups()
	open("/login/oidc")
	u.sees("the account without its role", base+"/dashboard", "Ada Byron")
	if seen := u.text(); strings.Contains(seen, "All tokens") {
		t.Errorf("the role is still there: %s", seen)
	}
	open("/login/oidc/operator")
	u.sees("no operator any more", "Your identity at Acme does not have the required role")
	open("/admin")
	u.sees("the operator's login", "Log in as the operator")

	provider.setGroups("ops")
	p.KillAll(0, 1)
	alone.Store(true)
	p.WaitFor("a node that misses its leader", func() bool { return !p.Ready(2) })
	u.presses("#provider")
	u.sees("the operator without a majority", "You are logged in as Operator")
	p.Start(0)
	p.Start(1)
	p.WaitReady()
	alone.Store(false)

	stop()
	open("/dashboard")
	u.sees("a login that goes on", "You are logged in as Ada Byron")
	forget()
	open("/login")
	u.presses("#provider")
	u.sees("a provider that has stopped", down)
	withKey(own)
	u.sees("the account of the new key", base+"/dashboard", "You are logged in as Ada Byron")
	open("/admin/login")
	u.do("log in with the token", chromedp.SendKeys("#token", p.OperatorToken()+"\r"))
	u.sees("the operator's record", "You are logged in as Operator", "ada@example.com on n1")
}

// clearCookies ends the browser's logins, also the one at the provider.
func clearCookies() chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, network.ClearBrowserCookies, cdp.Empty{})
		return err
	})
}
