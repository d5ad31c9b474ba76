package api

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/node/openid"
	"ringbin/testcluster/testenv"
)

// find returns what the first group of a pattern matches in a page.
func (d *desk) find(a response, pattern string) string {
	d.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(a.body)
	if found == nil {
		d.t.Fatalf("no %s in %d %s", pattern, a.status, a.body)
	}
	return html.UnescapeString(found[1])
}

// loginPageFor opens a page without a session, and follows its redirect or its header's link to the login.
func (d *desk) loginPageFor(page string) response {
	d.t.Helper()
	a := d.get(page, "")
	if location := a.header.Get("Location"); location != "" {
		return d.get(location, "")
	}
	return d.get(d.find(a, `id="login" href="([^"]*)"`), "")
}

func TestLinksSurviveTheLogin(t *testing.T) {
	t.Parallel()
	o := newOffice(t, openid.Config{FirstLogin: openid.FirstCreate})
	const hiddenTo = `name="to" value="([^"]*)"`
	leadsTo := func(want string, a response) {
		t.Helper()
		if got := a.header.Get("Location"); got != want {
			t.Errorf("the login leads to %q, want %q", got, want)
		}
	}

	private := o.paste(o.login("hashbin"), "content", "text", "filename", "a.md", "private", "true")
	longFile := "/dashboard/buckets/team/file?key=" + url.QueryEscape(strings.Repeat("ü", 350))
	for _, page := range []string{
		longFile, "/api_keys.php?revoked=1", "/admin/api_logs?status=404", private + "?view=rendered", "/p/Ab3Xy9Qk", "/u/abcdef/stats", "/docs",
	} {
		login := o.loginPageFor(page)
		leadsTo(page, o.post("/login", url.Values{"key": {o.keys["hashbin"]}, "to": {o.find(login, hiddenTo)}}.Encode(), ""))

		ticket, query := o.begin(o.find(login, `id="provider" href="([^"]*)"`), grant{token: ann()})
		if len(ticket) > 4000 {
			t.Errorf("browsers drop a cookie of %d bytes", len(ticket))
		}
		leadsTo(page, o.callback(ticket, query))
	}

	const logs = "/admin/api_logs?status=404"
	for page, login := range map[string]response{
		"/admin/accounts?q=ann": o.loginPageFor("/admin/accounts?q=ann"),
		logs:                    o.get(o.find(o.loginPageFor(logs), `href="(/admin/login[^"]*)"`), ""),
	} {
		leadsTo(page, o.post("/admin/login", url.Values{"token": {o.n.AdminToken()}, "to": {o.find(login, hiddenTo)}}.Encode(), ""))
	}

	for _, page := range []string{"/p/Ab3Xy9Qk?api_key=hunter2", "/p/Ab3Xy9Qk/hunter2", "/login/link?token=hunter2"} {
		if link := o.find(o.get(page, ""), `id="login" href="([^"]*)"`); strings.Contains(link, "hunter2") {
			t.Errorf("%s repeats its secret in %s", page, link)
		}
	}
	if a := o.get("/login", ""); a.status != http.StatusOK || strings.Contains(a.body, "/admin/login?") {
		t.Errorf("a login without a link: %d %s", a.status, a.body)
	}
}

func TestFragmentsSurviveTheLogin(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	lines := r.paste(r.login("hashbin"), "content", "one\ntwo", "filename", "a.txt", "private", "true") + "#L2"

	r.open(lines)
	r.do("go to the login", chromedp.Click("#login"), chromedp.WaitVisible("#key"))
	r.until("the script", `document.readyState === "complete"`)
	r.do("log in", chromedp.SendKeys("#key", r.keys["hashbin"]+"\r"))
	r.until("the line", `location.pathname + location.hash === "`+lines+`" && document.querySelector(".row:target")`)
}
