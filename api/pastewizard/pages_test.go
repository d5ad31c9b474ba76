package pastewizard

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/site/highlight"
	"ringbin/node/service/abuse"
	"ringbin/node/service/requestlog"
	"ringbin/storage/meta"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// evil is text that breaks a page unless it is escaped everywhere.
const evil = `"><script>alert(1)</script><img src=x onerror=alert(2)>'</pre></code>{{.}}&amp;`

const sampleTime = int64(1_795_338_296_000)

// samplePage renders a page from sample data, without a node.
type samplePage struct {
	name  string
	serve func(*pages, http.ResponseWriter, *http.Request, site.Site) error
}

func sampleTokens() []tokenRow {
	rows := []tokenRow{
		{Key: meta.Key{Number: 7, Name: "ci", Scopes: userScopes, RatePerMinute: 60, Created: sampleTime, LastUsed: sampleTime}, User: 123, UserName: "John Doe", Creator: "token 6"},
		{Key: meta.Key{Number: 8, Name: evil, Scopes: adminScopes, Created: sampleTime}, User: 4_000_000_000, UserName: evil, Creator: "key " + evil},
		{Key: meta.Key{Number: 9, Name: "old", Scopes: userScopes[:1], RatePerMinute: 1_000_000, Created: sampleTime, Revoked: sampleTime}},
	}
	for i := range rows {
		rows[i].Editor = newEditor(rows[i].Key)
	}
	rows[1].Editor.IsRefused = true // opens the editor
	return rows
}

// sampleReady has no paths: those depend on the site.
var sampleReady = &site.Ready{Title: "Your secret link is ready", Advice: evil, Link: "https://paste.example/p/Ab3Xy9Qk", Facts: []string{"Deleted after the first view", evil}}

func samplePages(tb testing.TB) []samplePage {
	tb.Helper()
	own, err := os.ReadFile("pages.go")
	if err != nil {
		tb.Fatal(err)
	}
	plain := func(name, template string, status int, body any) samplePage {
		return samplePage{name, func(p *pages, w http.ResponseWriter, r *http.Request, at site.Site) error {
			return p.show(w, r, site.Page{
				Status: status, Site: at, Name: template, Title: "A page " + evil, Body: body, Tabs: []site.Tab{{Path: "/dashboard", Name: "Overview"}, {Path: "/" + name, Name: evil}}, About: evil,
			})
		}}
	}
	note := func(name string, page notePage, content string) samplePage {
		return samplePage{name, func(p *pages, w http.ResponseWriter, r *http.Request, at site.Site) error {
			page.Hash, page.Now, page.Size = "Ab3Xy9Qk", at.Now, int64(len(content))
			return p.showNote(w, r, site.Page{Site: at, Title: name + evil}, page, []byte(content), name == "note-prose")
		}}
	}
	soon := sampleTime + 600_000
	tokens := forms.List[tokenRow]{Items: sampleTokens(), Pager: site.Pager{Page: 2, Total: 53}}
	ownToken, anyToken := tokenInput{Offered: userScopes, Ticked: userScopes}, tokenInput{Name: evil, Offered: adminScopes, Ticked: userScopes}
	filters := logFilters(fields{"endpoint": textValue(evil), "status": textValue("200")})
	return []samplePage{
		{"problem", func(p *pages, w http.ResponseWriter, r *http.Request, at site.Site) error {
			return p.frame.ShowError(w, r, at, site.Problem{Status: http.StatusGone, Message: "Paste has expired"}, nil)
		}},
		plain("password", "password", http.StatusForbidden, passwordPage{Hash: "Ab3Xy9Qk"}),
		plain("password-wrong", "password", http.StatusForbidden, passwordPage{Hash: "Ab3Xy9Qk", Wrong: true}),
		plain("warning", "warning", http.StatusOK, warningPage{Hash: "Ab3Xy9Qk", Expires: soon}),
		plain("warning-encrypted", "warning", http.StatusOK, warningPage{Hash: "Ab3Xy9Qk", Encrypted: true}),
		plain("secret", "warning", http.StatusOK, warningPage{Hash: "Ab3Xy9Qk", Expires: soon, Ready: sampleReady}),
		plain("login", "login", http.StatusOK, loginPage{To: keysPath}),
		plain("login-wrong", "login", http.StatusForbidden, loginPage{To: keysPath, Wrong: keyRefused}),
		plain("login-lost", "login", http.StatusOK, loginPage{To: keysPath, Warning: site.NeedsHTTPS}),
		plain("report", "report", http.StatusOK, newReportPage(abuse.NewReport{Link: evil, Reason: evil, Contact: evil})),
		plain("report-wrong", "report", http.StatusNotFound, reportPage{Wrong: nothingThere, Link: "https://paste.example/u/abc123", ReasonMax: 9}),
		plain("report-sent", "report", http.StatusOK, reportPage{Sent: true}),
		plain("keys", "keys", http.StatusOK, tokensPage{NewSecret: "pw_" + strings.Repeat("aZ0", 14) + "x", Tokens: tokens, Revoked: true, New: ownToken}),
		plain("keys-none", "keys", http.StatusOK, tokensPage{New: ownToken}),
		plain("revoked", "revoked", http.StatusOK, revokedPage{Number: 6, Left: sampleTokens(), Back: tokensPath + "?user_id=123"}),
		plain("tokens", "tokens", http.StatusOK, tokensPage{
			Tokens: tokens, User: "123", Back: "?user_id=123", DefaultLimit: 60, New: anyToken, Wrong: evil,
		}),
		plain("adminscope", "adminscope", http.StatusOK, adminScopePage{Token: evil, Statement: evil, Hidden: site.HiddenField("name", evil), Back: tokensPath}),
		plain("logs", "logs", http.StatusOK, logsPage{Filters: filters, Missing: []string{"n3", evil}, Logs: forms.List[requestlog.Found]{Items: []requestlog.Found{
			{Time: sampleTime, Token: 7, User: 123, UserName: evil, Endpoint: "paste.php", Status: 200, Addr: "203.0.113.9", Node: "n2"},
			{Time: sampleTime, Token: 8, Endpoint: "unknown", Status: 404, Addr: "2001:db8:1234:5678:9abc:def0:1234:5678", Node: "n1"},
		}}}),
		plain("logs-none", "logs", http.StatusOK, logsPage{Filters: filters}),
		note("note", notePage{Privacy: "unlisted", Language: "go", Created: sampleTime, Expires: soon, Views: 42}, string(own)),
		note("note-password", notePage{Privacy: "unlisted", Language: "go", Created: sampleTime, Ready: sampleReady}, "package secret\n"),
		note("note-encrypted", notePage{Burned: true, Created: sampleTime, Views: 1}, "ringbin-encrypted:1:lkF7"),
		note("note-burned", notePage{Burned: true, Language: "php", Created: sampleTime, Views: 1}, "<?php\necho \"Hello\";\n"),
		note("note-prose", notePage{Language: "markdown", Created: sampleTime, Views: 1}, "# Title\n\n- [x] done\n- [ ] open\n"),
		note("note-evil", notePage{Privacy: "private", Language: "html", Created: sampleTime, Views: 1}, evil+"\n"+evil),
	}
}

func openPages(tb testing.TB) *pages {
	tb.Helper()
	p, err := newPages(highlight.New(time.Minute))
	if err != nil {
		tb.Fatal(err)
	}
	return p
}

// rendered renders a page at the address of a site.
func rendered(t *testing.T, p *pages, sample samplePage, base string) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/"+sample.name, http.NoBody)
	if err := sample.serve(p, w, r, siteAt(base)); err != nil {
		t.Fatal(err)
	}
	return w
}

func siteAt(base string) site.Site {
	return site.Site{Base: base, Now: sampleTime + 1000, Reports: true, Visitor: site.Visitor{Name: "John Doe " + evil, Note: "$12.48", Own: "/dashboard/account", Out: "/logout", Home: "/dashboard", HomeName: "Dashboard"}}
}

// Pages load nothing from elsewhere, and all their links and forms have the path prefix of the site.
func TestPagesAreSound(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	for _, sample := range samplePages(t) {
		for _, base := range []string{"https://paste.example", "https://paste.example/some/where"} {
			w := rendered(t, p, sample, base)
			document, err := html.Parse(w.Body)
			if err != nil {
				t.Fatal(err)
			}
			for _, fault := range append(browser.FindForbiddenMarkup(document, base), browser.LinksOutsidePrefix(document, strings.TrimPrefix(base, "https://paste.example"))...) {
				t.Errorf("%s: %s", sample.name, fault)
			}
			if got := w.Header().Get("Cache-Control"); got != "private, no-store, no-transform" {
				t.Errorf("%s: Cache-Control is %q", sample.name, got)
			}
		}
	}
}

// A page shows the whole content of a note unchanged, whatever its size.
func TestNoteIsShownWhole(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	long := strings.Repeat("12345678 <&>\"'\n", highlight.BytesMax/15)
	for _, content := range []string{evil, "a\nb", "\n\n", " ", "\tif a < b && c > d {\n\t}\n", "ümläut\u2028\n🙂", long, long + "1234567890\nthe end"} {
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody)
		if err := p.showNote(w, r, site.Page{}, notePage{Language: "go"}, []byte(content), false); err != nil {
			t.Fatal(err)
		}
		document, err := html.Parse(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		var rows, whole strings.Builder
		for _, n := range browser.Elements(document) {
			switch {
			case browser.Attr(n, "id") == "code":
				whole.WriteString(browser.InnerText(n))
			case browser.Attr(n, "class") == "tx":
				rows.WriteString(browser.InnerText(n))
			}
		}
		if rows.String() != content && whole.String() != content {
			t.Errorf("%.60q (%d bytes) is shown as %.60q (%d bytes)", content, len(content), whole.String(), whole.Len())
		}
	}
}

// screensDir is the directory for screenshots of the pages. Git ignores it.
const screensDir = "testdata/screens"

// Every page opens in a real browser, in light and dark colours, on a desktop and on
// phones. The browser reports no errors and no violations of the policy. Nothing is
// wider than the screen, and the style sheet is applied.
func TestPagesInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx := browser.Start(t)
	p := openPages(t)
	samples := samplePages(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, sample := range samples {
			if r.URL.Path == "/"+sample.name {
				if err := sample.serve(p, w, r, siteAt("http://"+r.Host)); err != nil {
					t.Error(err)
				}
				return
			}
		}
		if !site.IsAsset(r.URL.Path) {
			http.NotFound(w, r)
			return
		}
		site.ServeAsset(w, r)
	}))
	t.Cleanup(server.Close)
	complaints, err := browser.CollectComplaints(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range browser.Screens {
		if i%3 != 0 && !browser.WantsAllScreens() {
			continue
		}
		for _, sample := range samples {
			url := server.URL + "/" + sample.name
			seen, picture, err := browser.OpenAndInspect(ctx, s, url)
			if err != nil {
				t.Fatalf("%s on %s: %v", sample.name, s.Name, err)
			}
			for _, complaint := range complaints.Take() {
				if strings.Contains(complaint, url+"\n") { // error pages have an error status on purpose
					continue
				}
				t.Errorf("%s on %s: %s", sample.name, s.Name, complaint)
			}
			if len(seen.TooWide) > 0 {
				t.Errorf("%s on %s is wider than the screen: %q", sample.name, s.Name, seen.TooWide)
			}
			for _, barrier := range seen.Barriers {
				t.Errorf("%s on %s: %s", sample.name, s.Name, barrier)
			}
			if !seen.Styled {
				t.Errorf("%s on %s is not styled", sample.name, s.Name)
			}
			if !browser.WantsAllScreens() {
				continue
			}
			if err := os.MkdirAll(screensDir, 0o750); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(screensDir, fmt.Sprintf("%s-%s.png", sample.name, s.Name)), picture, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}
