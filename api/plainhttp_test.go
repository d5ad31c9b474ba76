package api

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/api/site"
	"ringbin/node"
	"ringbin/node/openid"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

func withPlainHTTP(c *node.Config) { c.PlainHTTP = true }

func atInsecureHost(link string) string {
	return strings.Replace(link, "127.0.0.1", browser.InsecureHost, 1)
}

// leaveLocalhost makes the desk and its browser reach the node as another machine would.
func (d *desk) leaveLocalhost() {
	d.base = atInsecureHost(d.base)
	d.client = &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, d.n.Addresses().HTTP)
	}}
}

func newPlainReader(t *testing.T, edits ...func(*node.Config)) *reader {
	t.Helper()
	r := newReader(t, append(edits, withPlainHTTP)...)
	r.leaveLocalhost()
	r.open("/")
	r.until("an insecure context", `!isSecureContext && !navigator.clipboard && !crypto.subtle`)
	return r
}

// sees waits until the page shows a text.
func (r *reader) sees(text string) {
	r.t.Helper()
	r.until(text, fmt.Sprintf(`document.readyState === "complete" && document.body.innerText.includes(%q)`, text))
}

const unencrypted = "This connection is unencrypted"

func TestPlainHTTPLogins(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := newProvider(t)
	p.change(nil, map[string]http.HandlerFunc{"/auth": func(w http.ResponseWriter, r *http.Request) {
		query := p.authorize(t, r.URL.String(), grant{token: claims{"sub": "ann"}})
		w.Header().Set("Location", r.URL.Query().Get("redirect_uri")+"?"+query.Encode())
		w.WriteHeader(http.StatusSeeOther)
	}})
	r := newPlainReader(t, p.options(t, openid.Config{}))
	logOut := func(page string) {
		t.Helper()
		r.open(page)
		r.do("log out", chromedp.Click(".sub button"))
		r.sees(unencrypted)
		r.open(page)
		r.sees(unencrypted)
	}

	r.logIn()
	r.open("/dashboard/keys")
	r.do("create a key", chromedp.SendKeys("#name", "script\r"))
	r.until("the key", `document.getElementById("token").textContent.length > 30`)
	logOut("/dashboard")

	r.open("/admin/accounts/" + r.account)
	r.do("log in as the operator", chromedp.SendKeys("#token", r.n.AdminToken()+"\r"))
	r.sees("ann@example.com")
	r.do("invite", chromedp.Click("form:has([value=invite]) button"))
	r.sees(r.base + "/login/link?token=")
	invitation := r.eval(`document.body.innerText.match(/\/login\/link\?token=\w+/)`)
	logOut("/admin")

	r.open(invitation)
	r.sees(unencrypted)
	r.do("accept the invitation", chromedp.Click("form .main"))
	r.sees("logged in as Ann")

	r.open("/dashboard/account")
	r.do("connect the provider", chromedp.Click("#connect"))
	r.sees(unencrypted) // connecting closes the sessions of login links
	r.do("log in through the provider", chromedp.Click("#provider"))
	r.sees("logged in as Ann")

	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}
}

func TestPlainHTTPPageFunctions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newPlainReader(t)
	cookie := r.login("hashbin")

	r.sees("Encryption in the browser requires HTTPS")
	r.do("paste", chromedp.SendKeys("#content", "hello"), chromedp.Click(`#compose [type=submit]`))
	r.sees("delete link")
	r.eval(`document.addEventListener("copy", () => { window.copied = String(getSelection()); })`)
	r.do("copy the link", chromedp.Click(`[data-copy-from=link]`))
	r.until("the copied link", `copied === location.href && document.activeElement.dataset.copyFrom === "link"`)

	locked := r.compose(cookie, "content", "door code", "password", "open sesame").header.Get("Location")
	r.open(strings.TrimPrefix(locked, r.base))
	r.sees(unencrypted)
	r.do("unlock", chromedp.SendKeys("#password", "open sesame\r"))
	r.sees("door code")

	key := "#" + strings.Repeat("k", 43)
	sealed := []string{"filename", "encrypted.txt", "content", "ringbin-encrypted:1:lkF7"}
	r.open(r.paste(cookie, sealed...) + key)
	r.sees("Decryption in the browser requires HTTPS")
	burning := r.compose(cookie, append(sealed, "burn", "1")...).header.Get("Location")
	r.open(strings.TrimPrefix(burning, r.base) + key)
	r.sees("You cannot read this paste here")
	r.until("no way to lose it", `document.querySelector("button.risky").disabled`)

	r.logIn()
	r.post("/dashboard/buckets", "do=create&name=photos", cookie)
	r.open("/dashboard/buckets/photos")
	r.eval(`(() => {
		const data = new DataTransfer();
		data.items.add(new File(["for friends"], "a.txt", {type: "text/plain"}));
		document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: data, bubbles: true, cancelable: true}));
	})()`)
	r.until("the file", `document.querySelector("tbody").textContent.includes("a.txt")`)
	r.do("share it", chromedp.Click(`[aria-label="Copy link to a.txt"]`))
	r.sees(r.base + "/photos/a.txt?")
	r.do("open the link", chromedp.Navigate(r.eval(`document.querySelector(".notice [data-copy]").dataset.copy`)))
	r.sees("for friends")
}

// A page on another port of the same host is the hardest case, because the browser adds the login cookie to its forms.
func TestPlainHTTPBesideAnotherSite(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newPlainReader(t)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Referrer-Policy", q.URL.Query().Get("policy"))
		_, _ = fmt.Fprint(w, `<!doctype html><form method="post"><input name="do" value="create"><input name="name" value="forged"></form>`)
	}))
	t.Cleanup(other.Close)
	r.logIn()

	for _, policy := range []string{"no-referrer", "unsafe-url"} {
		for _, path := range []string{"/dashboard/buckets", "/submit", "/login", "/logout", "/admin/login", "/login/link", "/login/oidc/connect"} {
			r.do("visit the other site", chromedp.Navigate(atInsecureHost(other.URL)+"?policy="+policy))
			r.eval(fmt.Sprintf(`Object.assign(document.forms[0], {action: %q}).submit()`, r.base+path))
			r.sees(site.CrossSite)
		}
	}
	r.open("/dashboard/buckets")
	r.sees("logged in as Ann")
	r.until("no bucket", `!document.body.innerText.includes("forged")`)

	// As after DNS rebinding, another name leads to the node.
	r.do("use another name", chromedp.Navigate(strings.Replace(r.base, "//", "//rebound.", 1)+"/dashboard"))
	r.until("no login", `location.pathname === "/login"`)

	r.do("visit a neighboring host", chromedp.Navigate(strings.Replace(atInsecureHost(other.URL), "//", "//other.", 1)))
	r.eval(fmt.Sprintf(`document.cookie = "%s; path=/; domain=%s"`, r.login("paste69"), browser.InsecureHost))
	r.open("/dashboard")
	r.sees("Another site has set a cookie")
}

func TestLoginNamesPlainHTTPOption(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t, func(c *node.Config) { c.BehindTLS = true })
	r.leaveLocalhost()

	r.open("/login")
	r.sees(site.NeedsHTTPS)
	r.do("log in anyway", chromedp.SendKeys("#key", r.keys["hashbin"]+"\r"))
	r.sees("does not accept logins and forms over plain HTTP. Use HTTPS")
	r.sees("plain-http")
}

func TestPlainHTTPNeverCountsAsTLS(t *testing.T) {
	t.Parallel()
	d := newDesk(t, withPlainHTTP)
	b := withS3Client(bucketDesk{desk: d, cookie: d.login("hashbin"), page: "/dashboard/buckets/photos"})
	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	b.put("a.txt", "public")
	b.put("tls.txt", "confidential")
	b.s3(http.MethodPut, "?policy", `{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"},
		{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/tls.txt",
		 "Condition":{"Bool":{"aws:SecureTransport":"false"}}}]}`)

	d.leaveLocalhost()
	forwarded := []string{"Accept", "text/plain", "X-Forwarded-Proto", "https", "X-Forwarded-Host", "proxy.test"}
	expectDownload := func(key string, status int, text string, header ...string) {
		t.Helper()
		a := d.send(http.MethodGet, "/photos/"+key, "", "", "", append(header, forwarded...)...)
		if a.status != status || !strings.Contains(a.body, text) {
			t.Errorf("got %d %s, want %d %q", a.status, a.body, status, text)
		}
	}

	if a := d.send(http.MethodPost, "/p", "text/plain", "hello", "", forwarded...); !strings.HasPrefix(a.body, d.base+"/") {
		t.Errorf("the link of a paste is %s", a.body)
	}

	expectDownload("a.txt", http.StatusOK, "public")
	expectDownload("tls.txt", http.StatusForbidden, "AccessDenied")

	const clientKey = "X-Amz-Server-Side-Encryption-Customer-"
	expectDownload("a.txt", http.StatusBadRequest, "must be sent over HTTPS",
		clientKey+"Algorithm", "AES256", clientKey+"Key", strings.Repeat("A", 43)+"=", clientKey+"Key-Md5", "cLyPS3KoaSFGi/joRB3OUQ==")
}
