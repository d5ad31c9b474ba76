package api

import (
	"context"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// reader drives a browser through the pages of a node.
type reader struct {
	*desk

	ctx        context.Context // of the browser
	complaints *browser.Complaints
}

func newReader(t *testing.T, edits ...func(*node.Config)) *reader {
	t.Helper()
	limit := 2 * browser.Timeout
	if browser.WantsAllScreens() {
		limit *= time.Duration(len(browser.Screens))
	}
	ctx, cancel := context.WithTimeout(browser.Start(t), testenv.Scale(limit))
	t.Cleanup(cancel)
	complaints, err := browser.CollectComplaints(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return &reader{desk: newDesk(t, edits...), ctx: ctx, complaints: complaints}
}

func (r *reader) do(what string, actions ...chromedp.Action[chromedp.Void]) {
	r.t.Helper()
	if err := chromedp.Do(r.ctx, actions...); err != nil {
		shot, _ := chromedp.Run(r.ctx, chromedp.CaptureScreenshot())
		name := filepath.Join(os.TempDir(), "ringbin-browser-fault.png")
		_ = os.WriteFile(name, shot, 0o600)
		r.t.Fatalf("%s: %v; see %s", what, err, name)
	}
}

func (r *reader) open(path string) {
	r.t.Helper()
	r.do(path, chromedp.Navigate(r.base+path))
}

// until waits for a condition in the page, which is an expression of JavaScript.
func (r *reader) until(what, condition string) {
	r.t.Helper()
	wait := `new Promise((done) => { const look = () => { let v; try { v = ` + condition + `; } catch { /* not there yet */ } v ? done(true) : setTimeout(look, 50); }; look(); })`
	ctx, cancel := context.WithTimeout(r.ctx, testenv.Scale(browser.Timeout/3))
	defer cancel()
	for {
		_, err := chromedp.Run(ctx, chromedp.Evaluate[bool](wait, chromedp.EvalAwaitPromise))
		if err == nil {
			return
		}
		if ctx.Err() != nil || !strings.Contains(err.Error(), "ontext") && !strings.Contains(err.Error(), "navigat") { // the page went away: look in the next one
			r.t.Fatalf("%s: %v; the page shows %.1000q", what, err, r.eval(`document.body?.innerText`))
		}
	}
}

func (r *reader) eval(expression string) string {
	r.t.Helper()
	v, err := chromedp.Run(r.ctx, chromedp.Evaluate[string]("String("+expression+")"))
	if err != nil {
		r.t.Fatalf("%s: %v", expression, err)
	}
	return v
}

func (r *reader) logIn() {
	r.t.Helper()
	r.open("/login")
	r.do("log in", chromedp.SendKeys("#key", r.keys["hashbin"]+"\r"))
	r.until("the dashboard", `location.pathname === "/dashboard" && document.querySelector(".figures")`)
}

// People type, drop files, lose no text and manage their keys.
func TestPeopleUseTheSite(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.open("/")
	r.do("type", chromedp.SendKeys("#content", "hello\nworld"))
	r.until("size and price", `document.getElementById("sum").textContent.includes("11 bytes") && document.getElementById("sum").textContent.includes("free")`)
	r.do("Ctrl+Enter", chromedp.KeyEvent("\r", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	r.until("the paste", `[...document.querySelectorAll(".tx")].map((e) => e.textContent).join("") === "hello\nworld"`)
	if got := r.eval(`document.querySelector(".ready").textContent.includes("delete link")`); got != "true" {
		t.Error("the page of a new paste has no delete link")
	}

	r.open("/")
	r.until("the script", `document.getElementById("drop").hidden === false`)
	r.eval(`(() => {
		const data = new DataTransfer();
		for (const name of ["a.txt", "b.txt", "c.txt"]) data.items.add(new File(["text of " + name], name));
		document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: data, bubbles: true, cancelable: true}));
		document.getElementById("compose").requestSubmit();
	})()`)
	r.until("three links", `document.querySelectorAll("#files a:not(.later a)").length === 3`)
	r.until("no fault", `document.getElementById("wrong").hidden`)

	const isDark = `getComputedStyle(document.body).backgroundColor === "rgb(19, 21, 23)"`
	r.do("choose the dark colours", chromedp.Click("#look"))
	r.until("dark", isDark)
	r.logIn()
	r.open("/dashboard/keys")
	r.until("still dark", isDark)
	r.do("make a key", chromedp.SendKeys("#name", "backup script\r"))
	r.until("the key", `document.getElementById("token").textContent.length > 30`)
	r.do("reload", chromedp.Reload())
	r.until("one key of this name, not shown", `!document.getElementById("token") && [...document.querySelectorAll("tbody th")].filter((e) => e.textContent.includes("backup script")).length === 1`)
	r.do("rename", chromedp.Click(`[aria-label="Edit backup script"]`), chromedp.SetValue("#name", "nightly backup"), chromedp.Click(`button[value="rename"]`))
	r.until("the new name", `location.pathname === "/dashboard/keys" && document.querySelector("tbody").textContent.includes("nightly backup") && !document.querySelector("tbody").textContent.includes("backup script")`)
	r.do("revoke", chromedp.Click(`[aria-label="Edit nightly backup"]`))
	r.until("the question", `document.body.textContent.includes("Revoke “nightly backup”?")`)
	r.do("answer it", chromedp.Click(`button[value="revoke"]`))
	r.until("it is gone", `location.pathname === "/dashboard/keys" && !document.querySelector("tbody").textContent.includes("nightly backup")`)
	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}
}

// A dropped file keeps its name: the dashboard lists and finds it, and a download offers it.
func TestDroppedFilesKeepTheirNames(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.logIn()
	drop := func(password string, names ...string) {
		t.Helper()
		r.open("/")
		r.until("the script", `document.getElementById("drop").hidden === false`)
		r.eval(fmt.Sprintf(`(() => {
			const data = new DataTransfer();
			for (const name of %q.split("|")) data.items.add(new File(["text of " + name], name));
			document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: data, bubbles: true, cancelable: true}));
			document.getElementById("password").value = %q;
			document.getElementById("compose").requestSubmit();
		})()`, strings.Join(names, "|"), password))
	}
	const name, other, secret = "Maße & Größe.txt", "photo of a cat.bin", "my secret.txt"
	drop("", name, other)
	r.until("two links", `document.querySelectorAll("#files a:not(.later a)").length === 2`)
	drop("open sesame", secret)
	r.until("the page of the note", `location.pathname.startsWith("/p/")`)
	for _, tt := range []struct{ kind, search, found, not string }{
		{"paste", "", name, secret}, {"paste", "", other, secret}, {"paste", "größe", name, other}, {"paste", "cat", other, name}, {"note", "SECRET", secret, name},
	} {
		r.open("/dashboard/files?" + url.Values{"kind": {tt.kind}, "q": {tt.search}}.Encode())
		if seen := r.eval(`document.querySelector("main").textContent`); !strings.Contains(seen, tt.found) || strings.Contains(seen, tt.not) {
			t.Errorf("%s %q: the list is %s", tt.kind, tt.search, seen)
		}
	}
	r.open("/dashboard/files?q=" + url.QueryEscape("maße"))
	r.do("open its page", chromedp.Click(`tbody a`), chromedp.WaitVisible(".head a.main"), chromedp.Click(".head a.main"), chromedp.WaitVisible(`a[href*="/download/"]`))
	a := r.get(r.eval(`new URL(document.querySelector("a[href*='/download/']").href).pathname`), r.login("hashbin"))
	if _, params, err := mime.ParseMediaType(a.header.Get("Content-Disposition")); err != nil || params["filename"] != name || a.body != "text of "+name {
		t.Errorf("the download is %q %v: %q", a.header.Get("Content-Disposition"), err, a.body)
	}
}

// Pages in public buckets below the site's host set cookies for it. The site shows none of them as a new
// key, and opens with as many as the browser keeps.
func TestCookiesOfBucketsDoNoHarm(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t, func(c *node.Config) { c.S3Domain = "s3.ringbin.localhost" })
	cookie := r.login("hashbin")
	r.post("/dashboard/buckets", "do=create&name=evil", cookie)
	r.post("/dashboard/buckets/evil", "do=open", cookie)
	r.putObject(cookie, objects.Write{Bucket: "evil", Key: "index.html", Header: meta.ObjectHeader{ContentType: "text/html"}}, `<script>
		document.cookie = "new_secret=PLANTED; domain=ringbin.localhost; path=/dashboard/keys";
		document.cookie = "__Host-ringbin-new-key.dashboard.keys=PLANTED; domain=ringbin.localhost; path=/; secure";
		for (let i = 0; i < 170; i++) document.cookie = "b" + i + "=" + "x".repeat(4000) + "; domain=ringbin.localhost; path=/";
		document.title = document.cookie.length;
	</script>`)
	bucket := strings.Replace(r.base, "127.0.0.1", "evil.s3.ringbin.localhost", 1)
	r.base = strings.Replace(r.base, "127.0.0.1", "ringbin.localhost", 1)
	r.logIn()
	r.do("visit the bucket", chromedp.Navigate(bucket+"/"))
	r.until("the cookies", `Number(document.title) > 500000`)
	r.open("/dashboard/keys")
	if text := r.eval("document.body.textContent"); !strings.Contains(text, "API keys") || strings.Contains(text, "PLANTED") {
		t.Errorf("after a visit to the page of a bucket, the keys are %.500q", text)
	}
}

// Too long a text is still there after the error, with the page's script and without it.
func TestTextSurvivesErrors(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	limit := func(size int) {
		t.Helper()
		if a := request(t, http.MethodPatch, r.base+"/api/admin/settings", fmt.Sprintf(`{"paste69":{"max_upload":%d}}`, size), "X-Admin-Token", r.n.AdminToken()); a.status != http.StatusOK {
			t.Fatal(a.status, a.body)
		}
	}
	limit(10)
	const text = "more than ten bytes"
	r.open("/")
	r.do("type", chromedp.SendKeys("#content", text), chromedp.Click(`#compose button[type="submit"]`))
	r.until("the error", `document.getElementById("wrong").textContent.includes("Too large")`)
	if got := r.eval(`document.getElementById("content").value`); got != text {
		t.Errorf("with the script the text is %q", got)
	}
	limit(1 << 20)
	r.open("/")
	limit(10) // the page does not know
	r.do("type", chromedp.SendKeys("#content", text), chromedp.Click(`#compose button[type="submit"]`))
	r.until("the node's error", `/10\sbytes is the limit/.test(document.getElementById("wrong").textContent)`)
	if got := r.eval(`document.getElementById("content").value`); got != text {
		t.Errorf("after the node's error the text is %q", got)
	}

	r.do("without scripts", disableScripts(true), chromedp.Navigate(r.base+"/"), chromedp.SendKeys("#content", text), chromedp.Click(`#compose button[type="submit"]`), chromedp.WaitVisible(".problem"))
	if got := r.eval(`/10\sbytes/.test(document.querySelector(".problem").textContent)`); got != "true" {
		t.Error("the error does not name the limit")
	}
	r.do("scripts again", disableScripts(false))
	r.eval(`history.back()`)
	r.until("the text", fmt.Sprintf(`document.getElementById("content").value === %q`, text))
}

// An uploaded page can't send a form with the visitor's cookies, even if the operator serves such pages
// as HTML. Neither can a drawing.
func TestUploadsSendNoForms(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	if a := request(t, http.MethodPatch, r.base+"/api/admin/settings", `{"paste69":{"serve_html":true}}`, "X-Admin-Token", r.n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.status, a.body)
	}
	r.logIn()
	form := `<form id="f" method="post" action="` + r.base + `/dashboard/keys"><input name="do" value="create"><input name="api" value="paste69"><input name="name" value="stolen"><button id="b">x</button></form>`
	for name, page := range map[string]string{
		"html": `<!doctype html><p id="here">page</p>` + form,
		"svg":  `<svg xmlns="http://www.w3.org/2000/svg" width="300" height="200"><foreignObject width="300" height="200"><div xmlns="http://www.w3.org/1999/xhtml"><p id="here">page</p>` + strings.NewReplacer(`"do" value="create">`, `"do" value="create"/>`, `value="paste69">`, `value="paste69"/>`, `value="stolen">`, `value="stolen"/>`).Replace(form) + `</div></foreignObject></svg>`,
	} {
		a := request(t, http.MethodPost, r.base+"/p?filename=x."+name, page, "Accept", "text/plain")
		id := strings.TrimPrefix(strings.TrimSpace(a.body), r.base+"/")
		for _, path := range []string{"/raw/" + id, "/" + storage.SumCID([]byte(page)).String() + "." + name} {
			if !strings.HasPrefix(path, "/raw/") && r.get(path, "").status != http.StatusOK {
				continue // only pastes refer to it, so it is not found by its hash
			}
			r.open(path)
			r.until("the uploaded page", `document.getElementById("here")`)
			r.complaints.Take()
			r.eval(`document.getElementById("f").submit()`)
			r.eval(`document.getElementById("b").click()`)
			r.until("no other page", `document.getElementById("here")`)
		}
	}
	if a := r.get("/dashboard/keys", r.login("hashbin")); strings.Contains(a.body, "stolen") {
		t.Error("an upload has made a key")
	}
}

var keyPage = regexp.MustCompile(`/dashboard/keys/key_[^"]+`)

// Every page behind a login fits the screens, and the browser has no complaint about it.
func TestDashboardFitsScreens(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	inspectAllPages(t, newReader(t), browser.Screens)
}

func TestPlainHTTPShowsAllPages(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	inspectAllPages(t, newReader(t, withPlainHTTP), browser.Screens[:1])
}

func inspectAllPages(t *testing.T, r *reader, screens []browser.Screen) {
	t.Helper()
	bearer := []string{"Authorization", "Bearer " + r.keys["paste69"]}
	for _, name := range []string{"ring.go", "notes-with-a-very-long-name-that-somebody-gave-to-a-file-about-nothing.md"} {
		request(t, http.MethodPost, r.base+"/p?expires_in=3d&filename="+name, "package "+name, bearer...)
	}
	request(t, http.MethodPost, r.base+"/u", `{"url":"https://example.com/a/rather/long/path/that/somebody/wants/to/shorten"}`, append(bearer, "Content-Type", "application/json")...)
	content := strings.Repeat("uploaded ", 20)
	cid := storage.SumCID([]byte(content)).String()
	request(t, http.MethodPost, r.base+"/api/content?retention_months=1", content, "Authorization", "Bearer "+r.keys["hashbin"], "Content-Type", "text/plain")
	cookie := r.login("hashbin")
	bin := r.post("/dashboard/bins", `do=create&name=settings&record={"theme":"dark","list":[1,2,3]}`, cookie).header.Get("Location")
	note := r.compose(cookie, "filename", "deploy token", "content", "secret", "burn", "1").header.Get("Location")
	request(t, http.MethodPost, r.base+"/report", "link="+strings.TrimPrefix(note, r.base)+"&reason=It+is+spam", "Content-Type", "application/x-www-form-urlencoded")

	own := r.paste(cookie, "filename", "own.txt", "content", "a paste of this login")

	r.post("/dashboard/buckets", "do=create&name=photos", cookie)
	for _, do := range []string{"keep", "locks"} {
		r.post("/dashboard/buckets/photos/settings", "do="+do, cookie)
	}
	for range 3 {
		r.putObject(cookie, objects.Write{Bucket: "photos", Key: "2026/a long name of a photo from the garden.jpg"}, "picture")
	}
	r.putObject(cookie, objects.Write{Bucket: "photos", Key: "2026/b.jpg"}, "picture")
	r.post("/dashboard/buckets/photos", "do=drop&pick=2026/b.jpg", cookie)

	note = strings.TrimPrefix(note, r.base)
	if r.n.Service().Config().PlainHTTP {
		r.leaveLocalhost()
	}

	r.logIn()
	r.open("/admin/login")
	r.do("log in as the operator", chromedp.SendKeys("#token", r.n.AdminToken()+"\r"))
	r.until("the cluster", `location.pathname === "/admin"`)
	pages := []string{
		"/", "/?from=" + strings.TrimSuffix(own[1:], ".txt"), own, "/docs", "/login", "/admin/login", "/stats", "/report", note, r.post("/dashboard/links", "do=shorten&target=https://example.com/short", cookie).header.Get("Location"), "/dashboard", "/dashboard/upload", "/dashboard/files", "/dashboard/files?kind=note", "/dashboard/files?kind=upload", "/dashboard/files/upload/" + cid, "/dashboard/links",
		"/dashboard/bins", bin, "/dashboard/buckets", "/dashboard/buckets/photos/settings", "/dashboard/buckets/photos?folder=2026/", "/dashboard/buckets/photos/file?key=2026/a+long+name+of+a+photo+from+the+garden.jpg", "/dashboard/buckets/photos/versions?folder=2026/", "/dashboard/keys", keyPage.FindString(r.get("/dashboard/keys", cookie).body), "/dashboard/money", "/dashboard/account", "/api_keys.php",
		"/admin", "/admin/nodes/n0", "/admin/accounts", "/admin/accounts/" + r.account, "/admin/settings", "/admin/takedowns", "/admin/activity", "/admin/api_tokens", "/admin/api_logs",
	}
	inspectPages(t, r, screens, pages)
}

func inspectPages(t *testing.T, r *reader, screens []browser.Screen, pages []string) {
	t.Helper()
	for i, s := range screens {
		if i%3 != 0 && !browser.WantsAllScreens() {
			continue
		}
		for _, path := range pages {
			seen, picture, err := browser.OpenAndInspect(r.ctx, s, r.base+path)
			if err != nil {
				t.Fatalf("%s on %s: %v", path, s.Name, err)
			}
			for _, complaint := range r.complaints.Take() {
				t.Errorf("%s on %s: %s", path, s.Name, complaint)
			}
			if len(seen.TooWide) > 0 || !seen.Styled {
				t.Errorf("%s on %s: styled %t, wider than the screen: %q", path, s.Name, seen.Styled, seen.TooWide)
			}
			if len(seen.Touching) > 0 {
				t.Errorf("%s on %s: buttons touch: %q", path, s.Name, seen.Touching)
			}
			for _, barrier := range seen.Barriers {
				t.Errorf("%s on %s: %s", path, s.Name, barrier)
			}
			if dir := os.Getenv("RINGBIN_SCREENS"); filepath.IsAbs(dir) {
				name := strings.Trim(strings.NewReplacer("/", "-", "?", "-", "=", "-").Replace(path), "-")
				if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%.40s_%s.png", name, s.Name)), picture, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}
