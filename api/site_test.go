package api

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/api/site"
	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// desk is a node with an account that has one key of each kind.
type desk struct {
	t       *testing.T
	n       *node.Node
	base    string
	account string
	keys    map[string]string
	client  http.RoundTripper // nil: plain HTTP
}

func newDesk(t *testing.T, edits ...func(*node.Config)) *desk {
	t.Helper()
	n, _ := openNode(t, edits...)
	return deskAt(t, n)
}

// deskAt creates the account and its keys on a running node.
func deskAt(t *testing.T, n *node.Node) *desk {
	t.Helper()
	d := &desk{t: t, n: n, base: "http://" + n.Addresses().HTTP, keys: map[string]string{}}
	d.account = d.operator("/api/admin/accounts", `{"email":"ann@example.com","name":"Ann","balance_cents":1248}`)["id"]
	for name, body := range map[string]string{
		"hashbin": `{"name":"laptop"}`, "paste69": `{"name":"ShareX","api":"paste69"}`, "master": `{"api":"jsonbin"}`,
		"reader": `{"name":"r","api":"pastewizard","scopes":["read"],"rate_limit_per_minute":0}`,
		"writer": `{"name":"w","api":"pastewizard","scopes":["write"],"rate_limit_per_minute":0}`,
	} {
		d.keys[name] = d.operator("/api/admin/accounts/"+d.account+"/apikeys", body)["key"]
	}
	return d
}

// operator sends a request to the operator's API and returns the texts of the response.
func (d *desk) operator(path, body string) map[string]string {
	d.t.Helper()
	a := request(d.t, http.MethodPost, d.base+path, body, "X-Admin-Token", d.n.AdminToken())
	all, texts := map[string]any{}, map[string]string{}
	if err := json.Unmarshal([]byte(a.body), &all); err != nil || a.status >= http.StatusBadRequest {
		d.t.Fatalf("%s: %d %s", path, a.status, a.body)
	}
	for name, v := range all {
		texts[name], _ = v.(string)
	}
	return texts
}

// send sends a request as a browser does, and follows no redirect.
func (d *desk) send(method, path, contentType, body, cookie string, header ...string) response {
	d.t.Helper()
	r, err := http.NewRequestWithContext(d.t.Context(), method, d.base+path, strings.NewReader(body))
	if err != nil {
		d.t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html")
	r.Header.Set("Cookie", cookie)
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	c := &http.Client{
		Transport: cmp.Or(d.client, http.RoundTripper(&http.Transport{DisableKeepAlives: true})), Timeout: testenv.Scale(30 * time.Second),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := c.Do(r)
	if err != nil {
		d.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		d.t.Fatal(err)
	}
	return response{resp.StatusCode, resp.Header, string(text)}
}

func (d *desk) get(path, cookie string) response { return d.send(http.MethodGet, path, "", "", cookie) }

func (d *desk) post(path, form, cookie string) response {
	return d.send(http.MethodPost, path, "application/x-www-form-urlencoded", form, cookie)
}

// login returns the cookie of a login with a key.
func (d *desk) login(key string) string {
	d.t.Helper()
	a := d.post("/login", url.Values{"key": {d.keys[key]}}.Encode(), "")
	cookie, _, _ := strings.Cut(a.header.Get("Set-Cookie"), ";")
	if a.status != http.StatusSeeOther || cookie == "" {
		d.t.Fatalf("%s: %d %s", key, a.status, a.body)
	}
	return cookie
}

// compose sends the form for new pastes. The fields have the order of the page.
func (d *desk) compose(cookie string, fields ...string) response {
	d.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for i := 0; i < len(fields); i += 2 {
		if err := w.WriteField(fields[i], fields[i+1]); err != nil {
			d.t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		d.t.Fatal(err)
	}
	return d.send(http.MethodPost, "/submit", w.FormDataContentType(), body.String(), cookie)
}

// A login may do what its key may do: each pair of a kind of key and an act.
func TestLoginsHaveTheRightsOfTheirKeys(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	bearer := func(key string) []string { return []string{"Authorization", "Bearer " + d.keys[key]} }
	paste := request(t, http.MethodPost, d.base+"/p?private=true", "private text", bearer("paste69")...)
	var private struct{ ID string }
	if err := json.Unmarshal([]byte(paste.body), &private); err != nil || private.ID == "" {
		t.Fatal(paste.body)
	}
	link := request(t, http.MethodPost, d.base+"/u", `{"url":"https://example.com/"}`, append(bearer("paste69"), "Content-Type", "application/json")...)
	var short struct{ ID string }
	if err := json.Unmarshal([]byte(link.body), &short); err != nil || short.ID == "" {
		t.Fatal(link.body)
	}
	content := strings.Repeat("uploaded ", 20)
	cid := storage.SumCID([]byte(content)).String()
	if a := request(t, http.MethodPost, d.base+"/api/content?retention_months=1", content, append(bearer("hashbin"), "Content-Type", "text/plain")...); a.status >= http.StatusBadRequest {
		t.Fatal(a.status, a.body)
	}

	const allowed, refused = true, false
	type rights map[string]bool
	everybody := func(v bool) rights {
		return rights{"hashbin": v, "paste69": v, "master": v, "reader": v, "writer": v}
	}
	but := func(r rights, keys ...string) rights {
		for _, key := range keys {
			r[key] = !r[key]
		}
		return r
	}
	only := func(keys ...string) rights { return but(everybody(refused), keys...) }
	for _, act := range []struct {
		name string
		do   func(cookie string) response
		may  rights
	}{
		{"ask who is logged in", func(c string) response { return d.get("/api/auth/session", c) }, everybody(allowed)},
		{"see the private paste", func(c string) response { return d.get("/raw/"+private.ID, c) }, but(everybody(allowed), "writer")},
		{"see its page", func(c string) response { return d.get("/"+private.ID, c) }, but(everybody(allowed), "writer")},
		{"see the clicks", func(c string) response { return d.get("/u/"+short.ID+"/stats", c) }, but(everybody(allowed), "writer")},
		{"list pastes", func(c string) response { return d.get("/dashboard/files", c) }, but(everybody(allowed), "writer")},
		{"make a paste", func(c string) response { return d.compose(c, "content", "x") }, but(everybody(allowed), "reader")},
		{"make a note", func(c string) response { return d.compose(c, "content", "x", "password", "pw") }, but(everybody(allowed), "reader")},
		{"change a paste", func(c string) response {
			return d.post("/dashboard/files/paste/"+private.ID, "do=keep&expires_in=7d&sooner=7d", c)
		}, but(everybody(allowed), "reader")},
		{"shorten a link", func(c string) response {
			return d.post("/dashboard/links", "do=shorten&target=https://example.com/", c)
		}, but(everybody(allowed), "reader")},
		{"list uploads", func(c string) response { return d.get("/dashboard/files?kind=upload", c) }, only("hashbin")},
		{"keep an upload longer", func(c string) response { return d.post("/dashboard/files/upload/"+cid, "do=prolong&days=30", c) }, only("hashbin")},
		{"see the money", func(c string) response { return d.get("/dashboard/money", c) }, only("hashbin")},
		{"list bins", func(c string) response { return d.get("/dashboard/bins", c) }, only("hashbin", "master")},
		{"make a bin", func(c string) response { return d.post("/dashboard/bins", `do=create&record={"a":1}`, c) }, only("hashbin", "master")},
		{"list buckets", func(c string) response { return d.get("/dashboard/buckets", c) }, only("hashbin")},
		{"make a bucket", func(c string) response { return d.post("/dashboard/buckets", "do=create&name=photos", c) }, only("hashbin")},
		{"make a key", func(c string) response { return d.post("/dashboard/keys", "do=create&api=paste69&name=n", c) }, only("hashbin")},
		{"make a token", func(c string) response { return d.post("/dashboard/keys", "do=create&api=pastewizard&name=n", c) }, only("hashbin", "paste69", "master")},
		{"see the cluster", func(c string) response { return d.get("/admin/accounts", c) }, only()},
	} {
		for key, may := range act.may {
			a := act.do(d.login(key))
			did := a.status < http.StatusBadRequest && !strings.HasPrefix(a.header.Get("Location"), d.base+"/admin/login") && !strings.HasPrefix(a.header.Get("Location"), "/admin/login")
			if did != may {
				t.Errorf("%s with a login by the key %s: %d, want allowed %t", act.name, key, a.status, may)
			}
		}
	}
}

// No form of any page works if another site sends it, as a browser would do with the cookies.
func TestFormsOfOtherSitesAreRefused(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin") + "; " + d.asOperator()
	forms := 0
	for _, path := range []string{
		"/submit", "/login", "/logout", "/api_keys.php", "/dashboard/links", "/dashboard/links/abcdef", "/dashboard/files/paste/abcdefgh", "/dashboard/bins", "/dashboard/bins/abc", "/dashboard/buckets", "/dashboard/buckets/abc", "/dashboard/buckets/abc/versions",
		"/dashboard/upload", "/dashboard/folder", "/dashboard/keys", "/dashboard/keys/key_x", "/dashboard/account", "/admin", "/admin/login", "/admin/logout", "/admin/accounts", "/admin/accounts/" + d.account,
		"/admin/settings", "/admin/takedowns", "/admin/nodes/n0", "/admin/api_tokens", "/login/link",
	} {
		for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Sec-Fetch-Site", "", "Origin", "https://evil.example"}, {"Sec-Fetch-Site", "", "Origin", "null"}} {
			a := d.send(http.MethodPost, path, "application/x-www-form-urlencoded", "do=create&name=x", cookie, header...)
			if a.status != http.StatusForbidden || !strings.Contains(a.body, site.CrossSite) {
				t.Errorf("%s with %v: %d", path, header, a.status)
			}
			forms++
		}
	}
	if d.get("/dashboard", cookie).status != http.StatusOK {
		t.Errorf("after %d forms the login is over", forms)
	}
}

// asOperator returns the cookie of the operator's login.
func (d *desk) asOperator() string {
	d.t.Helper()
	a := d.post("/admin/login", url.Values{"token": {d.n.AdminToken()}}.Encode(), "")
	cookie, _, _ := strings.Cut(a.header.Get("Set-Cookie"), ";")
	if a.status != http.StatusSeeOther || !strings.Contains(a.header.Get("Set-Cookie"), "SameSite=Strict") {
		d.t.Fatalf("%d %v %s", a.status, a.header, a.body)
	}
	return cookie
}

// The operator's login opens the operator's pages, and nothing else does. The setting admin_api hides them.
func TestOperatorLogin(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	if a := d.post("/admin/login", "token=wrong", ""); a.status != http.StatusForbidden || a.header.Get("Set-Cookie") != "" {
		t.Errorf("a wrong token: %d %v", a.status, a.header)
	}
	for to, want := range map[string]string{"/admin/settings": "/admin/settings", "/admin/../u/abcdef": "/admin", "/admin/%2e%2e/u/abcdef": "/admin", "/admin/login": "/admin"} {
		if a := d.post("/admin/login", url.Values{"token": {d.n.AdminToken()}, "to": {to}}.Encode(), ""); a.header.Get("Location") != want {
			t.Errorf("a login for %s leads to %s", to, a.header.Get("Location"))
		}
	}
	good := d.asOperator()
	forged := good[:len(good)-2] + "AA"
	if forged == good {
		forged = good[:len(good)-2] + "BA"
	}
	for _, path := range []string{"/admin", "/admin/accounts", "/admin/accounts/" + d.account, "/admin/settings", "/admin/takedowns", "/admin/activity", "/admin/nodes/n0", "/admin/api_tokens", "/admin/api_logs"} {
		if a := d.get(path, good); a.status != http.StatusOK {
			t.Errorf("%s: %d %s", path, a.status, a.body)
		}
		for _, cookie := range []string{"", forged, "__Host-ringbin-operator=x"} {
			if a := d.get(path, cookie); a.status != http.StatusSeeOther && a.status != http.StatusFound {
				t.Errorf("%s with %q: %d", path, cookie, a.status)
			}
		}
	}
	if a := d.post("/admin/accounts/"+d.account, "do=deposit&amount=12.50&reference=invoice+7", good); a.status != http.StatusSeeOther {
		t.Errorf("deposit: %d %s", a.status, a.body)
	}
	d.post("/admin/accounts/"+d.account, "do=deposit&amount=12.50&reference=invoice+7", good)
	if a := d.get("/admin/accounts/"+d.account, good); !strings.Contains(a.body, "$24.98") {
		t.Errorf("a deposit with one reference counts once: %s", a.body)
	}
	if a := d.post("/admin/settings", "do=review&set.hide_after_reports=5&set.paste69.fetch_ports=80,+8443", good); a.status != http.StatusOK || !strings.Contains(a.body, "80, 443") || !strings.Contains(a.body, "Apply changes") {
		t.Errorf("review: %d %s", a.status, a.body)
	}
	if a := d.post("/admin/settings", "do=apply&set.hide_after_reports=5&set.paste69.fetch_ports=80,+8443", good); a.status != http.StatusSeeOther {
		t.Errorf("apply: %d %s", a.status, a.body)
	}
	if s := d.n.Service().Settings(); s.HideAfterReports != 5 || fmt.Sprint(s.Paste69.FetchPorts) != "[80 8443]" {
		t.Errorf("settings: %d %v", s.HideAfterReports, s.Paste69.FetchPorts)
	}
	if a := d.post("/admin/settings", "do=apply&set.copies=many", good); a.status != http.StatusBadRequest || !strings.Contains(a.body, `value="many"`) {
		t.Errorf("a wrong value: %d", a.status)
	}
	d.post("/admin/settings", "do=apply&set.admin_api=false", good)
	for _, path := range []string{"/admin", "/admin/login", "/admin/accounts"} {
		if a := d.get(path, good); a.status != http.StatusNotFound {
			t.Errorf("%s without admin_api: %d", path, a.status)
		}
	}
}

// A new key is shown once, on the page that made it. Other hosts below the same domain can set cookies
// for the site, and the page shows none of these as a key.
func TestNewKeyIsShownOnce(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	for _, c := range []struct{ page, do, login string }{{"/dashboard/keys", "create", d.login("hashbin")}, {"/admin/accounts/" + d.account, "key", d.asOperator()}} {
		page, login := c.page, c.login
		made := d.post(page, "api=paste69&name=n&do="+c.do, login)
		cookie, _, _ := strings.Cut(made.header.Get("Set-Cookie"), ";")
		name, key, _ := strings.Cut(cookie, "=")
		if !strings.HasPrefix(name, "__Host-") || len(key) < 20 {
			t.Fatalf("%s: %d %v", page, made.status, made.header)
		}
		a := d.get(page, login+"; "+cookie)
		if !strings.Contains(a.body, key) || !strings.Contains(a.header.Get("Set-Cookie"), name+"=;") {
			t.Errorf("%s does not show its new key once: %v", page, a.header)
		}
		for _, other := range []string{strings.TrimPrefix(cookie, "__Host-"), "new_secret=" + key, "__Host-ringbin-new-key=" + key, "__Host-ringbin-new-key.admin.settings=" + key} {
			if a := d.get(page, login+"; "+other); a.status != http.StatusOK || strings.Contains(a.body, key) {
				t.Errorf("%s with the cookie %s: %d, and it shows the key", page, other, a.status)
			}
		}
	}
}

// The form takes a quota with a unit, or in MiB without one. Saving it unchanged keeps every byte.
func TestAccountFormKeepsQuota(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie, page := d.asOperator(), "/admin/accounts/"+d.account
	if a := request(t, http.MethodPatch, d.base+"/api"+page, `{"quota_bytes":500000}`, "X-Admin-Token", d.n.AdminToken()); a.status != http.StatusOK {
		t.Fatalf("%d %s", a.status, a.body)
	}
	for _, tt := range []struct {
		typed  string
		status int
		bytes  int64
	}{
		{quotaField.FindStringSubmatch(d.get(page, cookie).body)[1], http.StatusSeeOther, 500_000},
		{"1,5GB", http.StatusBadRequest, 500_000},
		{"lots", http.StatusBadRequest, 500_000},
		{"-1", http.StatusBadRequest, 500_000},
		{"17592186044417MiB", http.StatusBadRequest, 500_000}, // as bytes, it would wrap round to 1 MiB
		{"3", http.StatusBadRequest, 500_000},
		{"3MiB", http.StatusSeeOther, 3 << 20},
		{"0", http.StatusSeeOther, 0},
		{"+200+GiB+", http.StatusSeeOther, 200 << 30},
		{"", http.StatusSeeOther, 0},
	} {
		a := d.post(page, "do=change&name=Ann&quota="+tt.typed, cookie)
		found, err := d.n.Service().Accounts.ByID(d.account)
		if err != nil || a.status != tt.status || found.QuotaBytes != tt.bytes {
			t.Errorf("%q: %d, quota %d, %v", tt.typed, a.status, found.QuotaBytes, err)
		}
	}
}

var quotaField = regexp.MustCompile(`name="quota"[^>]* value="([^"]*)"`)

// What somebody typed comes back with an error, and a lost race shows both records.
func TestFormsKeepWhatWasTyped(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	if a := d.post("/dashboard/links", "do=shorten&target=ftp://x&title=My+title", cookie); a.status != http.StatusBadRequest || !strings.Contains(a.body, `value="My title"`) {
		t.Errorf("a wrong link: %d %s", a.status, a.body)
	}
	made := d.post("/dashboard/bins", `do=create&name=settings&record={"a":1}`, cookie)
	bin, _ := strings.CutPrefix(made.header.Get("Location"), "/dashboard/bins/")
	if made.status != http.StatusSeeOther || bin == "" {
		t.Fatalf("%d %v %s", made.status, made.header, made.body)
	}
	page := "/dashboard/bins/" + bin
	update := func(shown, record string) response {
		form := url.Values{"do": {"update"}, "name": {"settings"}, "record": {record}, "was_record": {site.Fingerprint(shown)}}
		return d.post(page, form.Encode(), cookie)
	}
	const first, second = "{\n  \"a\": 1\n}", "{\n  \"a\": 2\n}"
	if a := update(first, `{"a":2}`); a.status != http.StatusSeeOther {
		t.Fatalf("save: %d %s", a.status, a.body)
	}
	lost := update(first, `{"mine":3}`)
	for _, want := range []string{"changed after you opened", "&#34;a&#34;: 2", "{&#34;mine&#34;:3}", string(site.ShownText("record", second))} {
		if !strings.Contains(lost.body, want) {
			t.Errorf("after a lost race, the page (%d) lacks %q", lost.status, want)
		}
	}
	if a := update(second, `{"mine":3}`); a.status != http.StatusSeeOther {
		t.Errorf("the second time: %d %s", a.status, a.body)
	}
	if a := update("{\n  \"mine\": 3\n}", `{broken`); a.status != http.StatusBadRequest || !strings.Contains(a.body, "{broken") || strings.Contains(a.body, "changed after you opened") {
		t.Errorf("wrong JSON: %d", a.status)
	}
}

// A form that is sent after the login has ended is shown with all that was typed, but no secret.
func TestFormsSurviveTheirLogin(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	a := d.post("/dashboard/links", url.Values{"do": {"shorten"}, "target": {"https://example.com/?a=1&b"}, "title": {"<b>two\nlines"}, "token": {"secret"}}.Encode(), "__Host-ringbin=over")
	if a.status != http.StatusForbidden || strings.Contains(a.body, `"secret"`) {
		t.Errorf("%d %s", a.status, a.body)
	}
	for _, want := range []string{
		"Your session has expired", `href="/login?to=%2Fdashboard%2Flinks"`, `name="do" value="shorten"`, `name="target" value="https://example.com/?a=1&amp;b"`, "\n&lt;b&gt;two\nlines</textarea>", "Submit again",
	} {
		if !strings.Contains(a.body, want) {
			t.Errorf("the page lacks %q: %s", want, a.body)
		}
	}
	if a := d.post("/dashboard/keys/key_x", "do=revoke", ""); a.status != http.StatusSeeOther || a.header.Get("Location") != "/login?to=%2Fdashboard%2Fkeys%2Fkey_x" {
		t.Errorf("a form without text: %d %v", a.status, a.header)
	}
}

// A form that a limit refuses is shown with all that was typed, unless another site has sent it.
func TestFormsSurviveLimits(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	rt := newPublicHandler(n.Service())
	for from, want := range map[string]bool{"same-origin": true, "cross-site": false} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/dashboard/links", strings.NewReader("do=shorten&title=My+title"))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Sec-Fetch-Site", from)
		w := httptest.NewRecorder()
		rt.writeError(w, r, &storage.Error{Kind: storage.KindRateLimited})
		if got := strings.Contains(w.Body.String(), `value="My title"`); w.Code != http.StatusTooManyRequests || got != want {
			t.Errorf("%s: %d, the text is there: %t: %s", from, w.Code, got, w.Body)
		}
	}
}

// The sums of a month have all of its movements, not only those on the first page of the list.
func TestMoneyOfAMonth(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	content := strings.Repeat("paid ", 20)
	a := request(t, http.MethodPost, d.base+"/api/content?retention_months=1", content, "Authorization", "Bearer "+d.keys["hashbin"], "Content-Type", "text/plain")
	if a.status != http.StatusCreated {
		t.Fatal(a.status, a.body)
	}
	const cents = state.PageMax + 20
	file := "/dashboard/files/upload/" + storage.SumCID([]byte(content)).String()
	offers := offeredDays.FindAllStringSubmatch(d.get(file, cookie).body, -1)
	if len(offers) < 3 {
		t.Fatal("the page offers no longer life: ", offers)
	}
	for i := range cents - 1 { // each costs a cent
		if a := d.post(file, "do=prolong&days="+offers[max(0, len(offers)-1-i)][1], cookie); a.status != http.StatusSeeOther {
			t.Fatal(a.status, a.body)
		}
	}
	spent := site.FormatMoney(cents)
	if a := d.get("/dashboard", cookie); !strings.Contains(a.body, spent+" spent this month") {
		t.Errorf("the overview lacks %s", spent)
	}
	for _, page := range []string{"/dashboard/money", nextPage.FindString(d.get("/dashboard/money", cookie).body)} {
		a := d.get(page, cookie)
		_, sums, _ := strings.Cut(a.body, "Monthly spending")
		if !strings.Contains(sums, ">"+spent+"<") {
			t.Errorf("%q: the sum of the month is not %s: %d %s", page, spent, a.status, sums)
		}
	}
}

var offeredDays = regexp.MustCompile(`<option value="(\d+)">\d+ days for`)

var nextPage = regexp.MustCompile(`/dashboard/money\?cursor=[^"]+`)

// A new key is shown once: a reload of the page neither shows it again nor makes another one.
func TestKeysAreShownOnce(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	for _, tt := range []struct{ page, form string }{
		{"/dashboard/keys", "do=create&api=paste69&name=fresh"}, {"/api_keys.php", "action=create&name=fresh&scope_read=1"},
	} {
		made := d.post(tt.page, tt.form, cookie)
		secret, _, _ := strings.Cut(made.header.Get("Set-Cookie"), ";")
		_, text, _ := strings.Cut(secret, "=")
		if made.status != http.StatusSeeOther || !strings.HasPrefix(made.header.Get("Location"), tt.page) || len(text) < 32 {
			t.Fatalf("%s: %d %v", tt.page, made.status, made.header)
		}
		shown := d.get(tt.page, cookie+"; "+secret)
		if !strings.Contains(shown.body, text) || shown.header.Get("Content-Encoding") != "" || !strings.Contains(shown.header.Get("Set-Cookie"), "Max-Age=0") {
			t.Errorf("%s: %v", tt.page, shown.header)
		}
		if again := d.get(tt.page, cookie); strings.Contains(again.body, text) || !strings.Contains(again.body, "fresh") {
			t.Errorf("%s shows the key again", tt.page)
		}
	}
}

// The operator's page shows the size of the disk, the end of the certificate, and the last backup.
func TestAdminShowsDates(t *testing.T) {
	t.Parallel()
	lender := httptest.NewUnstartedServer(nil) // it has a certificate for tests
	lender.StartTLS()
	defer lender.Close()
	pair := lender.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]*pem.Block{"cert.pem": {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, "key.pem": {Type: "PRIVATE KEY", Bytes: key}}
	dir := t.TempDir()
	for name, block := range files {
		if err := os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n, _ := openNode(t, func(cfg *node.Config) {
		cfg.TLSCert, cfg.TLSKey = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	})
	d := &desk{t: t, n: n, base: "https://" + n.Addresses().HTTP, client: lender.Client().Transport}
	operator := d.asOperator()
	page := d.get("/admin", operator).body
	for _, want := range []string{"<small>of ", "Certificate expires", lender.Certificate().NotAfter.UTC().Format("2 Jan 2006") + ", on n0", "<dt>Last backup</dt><dd>none"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q: %s", want, page)
		}
	}
	if a := d.send(http.MethodPost, "/api/admin/backup/finished", "", "", "", "X-Admin-Token", n.AdminToken()); a.status != http.StatusOK {
		t.Fatalf("backup: %d %s", a.status, a.body)
	}
	if page := d.get("/admin", operator).body; !strings.Contains(page, "from n0") {
		t.Errorf("the page shows no backup: %s", page)
	}
}

// All pages lead to the operator, once the setting contact says how.
func TestPagesNameTheOperator(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	operator, user := d.asOperator(), d.login("hashbin")
	pages := map[string]string{
		"/": "", "/report": "", "/login": "", "/no-such-paste": "", "/p/nosuchnote": "", "/dashboard": user, "/dashboard/money": user, "/dashboard/files/paste/none": user,
		"/admin": operator, "/admin/nodes/none": operator,
	}
	const link = `<a href="mailto:ann@example.org">`
	for path, cookie := range pages {
		if a := d.get(path, cookie); strings.Contains(a.body, "mailto:") || strings.Contains(a.body, ">Contact<") {
			t.Errorf("%s names somebody", path)
		}
	}
	if a := d.post("/admin/settings", "do=apply&set.contact=call+Ann", operator); a.status != http.StatusBadRequest || !strings.Contains(a.body, "contact must be an email address") {
		t.Errorf("a wrong contact: %d %s", a.status, a.body)
	}
	if a := d.post("/admin/settings", "do=apply&set.contact=ann@example.org", operator); a.status != http.StatusSeeOther {
		t.Fatalf("%d %s", a.status, a.body)
	}
	for path, cookie := range pages {
		a := d.get(path, cookie)
		if !strings.Contains(a.body, link+"Contact</a>") {
			t.Errorf("the foot of %s names nobody: %d", path, a.status)
		}
		if a.status >= http.StatusBadRequest && !strings.Contains(a.body, link+"ann@example.org</a> and include this ID") {
			t.Errorf("the error of %s names nobody: %d %s", path, a.status, a.body)
		}
	}
}

// Pages are small, and packed unless they hold a secret.
func TestPagesAreSmall(t *testing.T) {
	t.Parallel()
	const maximum = 10 << 10
	d := newDesk(t)
	cookie := d.login("hashbin") + "; " + d.asOperator()
	for _, path := range []string{"/", "/docs", "/login", "/dashboard", "/dashboard/files", "/dashboard/links", "/dashboard/bins", "/dashboard/buckets", "/dashboard/keys", "/dashboard/money", "/admin", "/admin/accounts", "/admin/settings"} {
		a := d.send(http.MethodGet, path, "", "", cookie, "Accept-Encoding", "gzip")
		if a.status != http.StatusOK || a.header.Get("Content-Encoding") != "gzip" || len(a.body) > maximum {
			t.Errorf("%s: %d, %q, %d bytes", path, a.status, a.header.Get("Content-Encoding"), len(a.body))
		}
	}
}

// putObject writes an object with the rights of a login.
func (d *desk) putObject(cookie string, at objects.Write, text string) {
	d.t.Helper()
	if _, err := d.n.Service().Objects.Put(d.t.Context(), d.caller(cookie), at, int64(len(text)), strings.NewReader(text),
		func() (string, meta.ObjectChecksum, error) { return "e", meta.ObjectChecksum{}, nil }); err != nil {
		d.t.Fatal(err)
	}
}

// TestBucketPages goes from an empty list of buckets to a file in a folder and back.
func TestBucketPages(t *testing.T) {
	t.Parallel()
	d := newDesk(t, func(c *node.Config) { c.S3Domain = "s3.localhost" })
	cookie := d.login("hashbin")
	a := d.post("/dashboard/buckets", "do=create&name=photos", cookie)
	if a.status != http.StatusSeeOther || a.header.Get("Location") != "/dashboard/buckets/photos" {
		t.Fatal(a.status, a.header.Get("Location"), a.body)
	}
	if a := d.post("/dashboard/buckets", "do=create&name=No", cookie); a.status != http.StatusBadRequest || !strings.Contains(a.body, `value="No"`) {
		t.Errorf("a wrong name: %d", a.status)
	}
	const text, key = "<script>alert(1)</script>", "2026/a b&c.html"
	d.putObject(cookie, objects.Write{Bucket: "photos", Key: key}, text)
	if a := d.get("/dashboard/buckets/photos", cookie); !strings.Contains(a.body, "folder=2026%2F") {
		t.Errorf("the folder is missing: %s", a.body)
	}
	file := "/dashboard/buckets/photos/object?" + url.Values{"key": {key}}.Encode()
	if a := d.get("/dashboard/buckets/photos?folder=2026/", cookie); !strings.Contains(a.body, ">a b&amp;c.html</a>") {
		t.Errorf("the file is missing: %s", a.body)
	}
	if a := d.get(file, cookie); a.body != text || !strings.HasPrefix(a.header.Get("Content-Disposition"), "attachment") {
		t.Errorf("the file: %d %v %q", a.status, a.header, a.body)
	}
	public := strings.Replace(d.base, "127.0.0.1", "photos.s3.localhost", 1) + "/"
	for do, want := range map[string]bool{"open": true, "close": false} {
		if a := d.post("/dashboard/buckets/photos", "do="+do, cookie); a.status != http.StatusSeeOther {
			t.Errorf("%s: %d %s", do, a.status, a.body)
		}
		if a := d.get("/dashboard/buckets/photos", cookie); strings.Contains(a.body, "<code>"+public+"</code>") != want {
			t.Errorf("%s: the address is on the page, or is missing: %s", do, a.body)
		}
	}
	if a := d.get(file, ""); a.status != http.StatusSeeOther {
		t.Errorf("the file without a login: %d", a.status)
	}
	if a := d.post("/dashboard/buckets/photos", "do=delete", cookie); a.status != http.StatusConflict {
		t.Errorf("deleting a bucket with a file: %d", a.status)
	}
	if a := d.post("/dashboard/buckets/photos", url.Values{"do": {"drop"}, "pick": {key}}.Encode(), cookie); a.status != http.StatusSeeOther {
		t.Errorf("deleting the file: %d %s", a.status, a.body)
	}
	if a := d.post("/dashboard/buckets/photos", "do=delete", cookie); a.status != http.StatusSeeOther {
		t.Errorf("deleting the bucket: %d %s", a.status, a.body)
	}
}
