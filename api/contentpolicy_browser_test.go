package api

import (
	"encoding/binary"
	"encoding/json"
	"image"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/storage"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// silence returns a WAV file of a quarter of a second.
func silence() string {
	const rate, size = 8000, 2000
	le := binary.LittleEndian
	b := le.AppendUint32([]byte("RIFF"), 36+size)
	b = append(b, "WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00"...) // PCM, one channel
	b = le.AppendUint32(le.AppendUint32(b, rate), rate)
	b = le.AppendUint32(append(b, "\x01\x00\x08\x00data"...), size) // one byte for each sample
	return string(b) + strings.Repeat("\x80", size)
}

// systemFont returns a TrueType font of this machine. Chromium's packages install some.
func systemFont(t *testing.T) string {
	t.Helper()
	for _, pattern := range []string{"/usr/share/fonts/*/*/*.ttf", "/usr/share/fonts/*/*.ttf", "/System/Library/Fonts/*/Arial.ttf"} {
		names, _ := filepath.Glob(pattern) // fails only for a malformed pattern
		for _, name := range names {
			if font, err := os.ReadFile(name); err == nil {
				return string(font)
			}
		}
	}
	t.Skip("NO FONT: install a TrueType font (Debian: apt-get install fonts-dejavu-core)")
	return ""
}

// expectAt opens a link, and waits until an expression has the wanted value. It polls from outside, because a sandboxed
// document runs no timers.
func (r *reader) expectAt(link, expression, want string) {
	r.t.Helper()
	r.do(link, chromedp.Navigate(link))
	got := r.eval(expression)
	for end := time.Now().Add(testenv.Scale(browser.Timeout / 6)); got != want && time.Now().Before(end); got = r.eval(expression) {
		time.Sleep(20 * time.Millisecond)
	}
	if got != want {
		r.t.Errorf("%s: %q, want %q", link, got, want)
	}
}

// TestUsersContentInABrowser opens users' content from every API, on both ports, in a browser that is logged in.
func TestUsersContentInABrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t, withS3Port)
	cookie, port := r.login("hashbin"), "http://"+r.n.Addresses().S3
	r.changeSettings(`{"paste69":{"serve_html":true}}`)
	r.logIn()
	const script = `<script>document.documentElement.id = "ran"; document.cookie = "planted=script; path=/"</script>`
	var pixel strings.Builder
	if err := png.Encode(&pixel, image.NewGray(image.Rect(0, 0, 1, 1))); err != nil {
		t.Fatal(err)
	}
	r.publish(cookie, "files", "a.png", "image/png", pixel.String())
	r.publish(cookie, "files", "a.css", "text/css", `@font-face{font-family:f;src:url(a.ttf)} p{color:red;font-family:f}`)
	r.publish(cookie, "files", "a.ttf", "application/octet-stream", systemFont(t))
	r.publish(cookie, "files", "a.js", "text/javascript", `document.documentElement.id = "ran"`)

	create := func(method, path, body string, header ...string) string {
		var made struct {
			ID, Hash string
			Metadata struct{ ID string }
		}
		a := request(t, method, r.base+path, body, header...)
		if err := json.Unmarshal([]byte(a.body), &made); err != nil || a.status >= http.StatusBadRequest {
			t.Fatalf("%s: %d %s", path, a.status, a.body)
		}
		return made.ID + made.Hash + made.Metadata.ID
	}
	signer := r.s3At(r.base)
	// upload returns a file's links on the public port, and then its link on the S3 port.
	upload := func(extension, mediaType, content string) []string {
		name, cid := "a."+extension, storage.SumCID([]byte(content)).String()
		r.publish(cookie, "files", name, mediaType, content)
		create(http.MethodPost, "/api/content", content, "X-API-Key", r.keys["hashbin"], "X-Content-Hash", cid, "X-Retention-Days", "30")
		paste := create(http.MethodPost, "/p?filename="+name, content, "Content-Type", "application/octet-stream")
		return []string{r.base + "/raw/" + paste, r.base + "/" + cid + "." + extension, r.presign(signer, "files/"+name, ""), r.base + "/files/" + name, port + "/files/" + name}
	}

	for _, link := range append(upload("wav", "audio/wav", silence()), r.base+"/dashboard/buckets/files/object?show=1&key=a.wav") {
		r.expectAt(link, `document.querySelector("video")?.duration`, "0.25")
	}
	const inert = `document.documentElement.id + " " + origin + " " + (() => { try { return document.cookie } catch (e) { return e.name } })()`
	const blocked = "loaded null SecurityError"
	drawing := `<svg xmlns="http://www.w3.org/2000/svg" id="loaded"><style>rect{fill:red}</style><rect width="9" height="9"/>` + script + `</svg>`
	for _, link := range upload("svg", "image/svg+xml", drawing) {
		r.expectAt(link, inert+` + " " + getComputedStyle(document.querySelector("rect")).fill`, blocked+" rgb(255, 0, 0)")
	}
	const looks = ` + " " + getComputedStyle(document.querySelector("p")).color + " " + document.images[0].naturalWidth + " " +
		[...document.fonts].some((f) => f.status === "loaded") + " " + document.querySelector("audio").duration`
	page := `<!doctype html><html id="loaded"><link rel="stylesheet" href="/files/a.css"><p>text<img src="/files/a.png">` +
		`<audio src="/files/a.wav" controls></audio><script src="/files/a.js"></script>` + script
	for _, link := range upload("html", "text/html", page) {
		if strings.HasPrefix(link, port+"/") {
			r.expectAt(link, inert+looks, blocked+" rgb(255, 0, 0) 1 true 0.25")
		} else {
			r.expectAt(link, inert+looks, blocked+" rgb(0, 0, 0) 0 false NaN")
		}
	}
	r.expectAt(r.presign(signer, "files/a.html", "response-content-type=audio/wav,text/html"), inert, blocked)
	const asJSON = "application/json"
	bin := create(http.MethodPost, "/v3/b", `{"a":"<script>"}`, "X-Master-Key", r.keys["master"], "X-Bin-Private", "false", "Content-Type", asJSON)
	note := create(http.MethodPost, "/api/v1/paste_create.php", `{"content":"<script>"}`, "Authorization", "Bearer "+r.keys["writer"], "Content-Type", asJSON)
	for _, path := range []string{"/v3/b/" + bin, "/p/" + note + "?raw=1"} {
		r.expectAt(r.base+path, inert, " null SecurityError")
	}

	await := func(promise string) string {
		got, err := chromedp.Run(r.ctx, chromedp.Evaluate[string](promise, chromedp.EvalAwaitPromise))
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	for _, base := range []string{r.base, port} { // a response without a policy leaves only the node to refuse a worker
		r.do("open a response without a policy", chromedp.Navigate(r.presign(r.s3At(base), "files/a.js", "tagging=")))
		if got := await(`navigator.serviceWorker.register("/files/a.js").then(() => "installed", (e) => e.message)`); !strings.Contains(got, "400") {
			t.Errorf("a service worker at %s: %s", base, got)
		}
	}

	// The site's pages have their own style, and load no other, even if markup gets past the sanitiser.
	r.publish(cookie, "assets", "style.css", "text/css", `html{order:7}`)
	r.publish(cookie, "assets", "img/a.png", "image/png", pixel.String())
	r.open("/dashboard/keys")
	load := func(tag, attribute, link string) string {
		return await(`new Promise((done) => document.head.append(Object.assign(document.createElement("` + tag + `"),
			{rel: "stylesheet", ` + attribute + `: "` + link + `", onload: () => done("loaded"), onerror: () => done("refused")})))`)
	}
	for _, link := range []string{"/files/a.css", "/" + storage.SumCID([]byte("html{order:7}")).String() + ".css", port + "/assets/style.css"} {
		if got := load("link", "href", link); got != "refused" {
			t.Errorf("the style sheet %s was %s", link, got)
		}
	}
	load("link", "href", "/assets/style.css?x-id=GetObject")
	if got := load("script", "src", "/files/a.js") + " " + load("img", "src", "/assets/img/a.png"); got != "refused loaded" {
		t.Errorf("a user's script and image were %s", got)
	}
	if got := r.eval(`[document.styleSheets[0].cssRules.length > 9, getComputedStyle(document.documentElement).order, document.cookie.includes("planted")]`); got != "true,0,false" {
		t.Errorf("own style, user's style and user's cookie are %s", got)
	}
}
