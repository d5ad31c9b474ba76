package api

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/api/web/encrypted"
	"ringbin/testcluster/testenv"
)

// The script of the pages decrypts the test vectors of package encrypted.
func TestVectorsInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	vectors, err := os.ReadFile("web/encrypted/testdata/vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var want []struct{ About, Name, Content, Error string }
	if err := json.Unmarshal(vectors, &want); err != nil || len(want) == 0 {
		t.Fatal(err)
	}
	r := newReader(t)
	r.open("/")
	r.until("the script", `!document.getElementById("encryption").hidden`)
	got, err := chromedp.Run(r.ctx, chromedp.Evaluate[[]string](`Promise.all(`+string(vectors)+`.map(async (v) => {
		try {
			const paste = await decrypt(v.Text, v.Key);
			return [paste.name, await base64Of(paste.content) || "", ""].join("|");
		} catch (fault) {
			return "||" + (fault.message === "version" ? "version" : "key");
		}
	}))`, chromedp.EvalAwaitPromise))
	if err != nil || len(got) != len(want) {
		t.Fatal(got, err)
	}
	for i, v := range want {
		if wanted := v.Name + "|" + v.Content + "|" + v.Error; got[i] != wanted {
			t.Errorf("%s: %q, want %q", v.About, got[i], wanted)
		}
	}
}

// tap puts a proxy between the browser and the node, and returns all that the browser has sent so far.
func (r *reader) tap() (sent func() string) {
	r.t.Helper()
	node, err := url.Parse(r.base)
	if err != nil {
		r.t.Fatal(err)
	}
	var mu sync.Mutex
	var all bytes.Buffer
	forward := &httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) {
		p.SetURL(node)
		p.Out.Host = p.In.Host
	}}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		dump, err := httputil.DumpRequest(req, true)
		mu.Lock()
		all.Write(dump)
		mu.Unlock()
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		forward.ServeHTTP(w, req)
	}))
	r.t.Cleanup(proxy.Close)
	r.base = proxy.URL
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return all.String()
	}
}

// A paste that is encrypted in the browser opens with its whole link alone. No request has its name, its text
// or its key.
func TestEncryptedInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	sent := r.tap()
	const name, text = "plan for Größe.txt", "meet at nine\n<b>sharp</b>"
	r.open("/")
	r.do("type", chromedp.SendKeys("#content", text), chromedp.SendKeys("#name", name), chromedp.Click("[name=encrypt]"), chromedp.Click(`#compose button[type="submit"]`))
	shown := fmt.Sprintf(`document.querySelector("#encrypted code").textContent === %q`, text)
	r.until("the decrypted text", shown)
	link := r.eval("location.href")
	at, key, _ := strings.Cut(link, "#")
	for what, is := range map[string]bool{
		"the card has the whole link":      r.eval(`document.getElementById("link").textContent`) == link,
		"Copy link has it, too":            r.eval(`document.querySelector(".head [data-copy]").dataset.copy`) == link,
		"no warning of a missing key":      r.eval(`document.getElementById("keyless").hidden`) == "true",
		"the name is shown":                r.eval(`document.querySelector(".head h1").textContent.trim()`) == name,
		"no QR code without the key":       r.eval(`document.getElementById("qr")`) == "null",
		"the file can be saved by name":    r.eval(`document.querySelector("#encrypted a").download`) == name,
		"the key is one":                   encrypted.IsKey(key),
		"the format is that of the client": r.stored(at, key) == name+"|"+text,
	} {
		if !is {
			t.Errorf("it is not so that %s", what)
		}
	}

	wrong := "A" + key[1:]
	if wrong == key {
		wrong = "B" + key[1:]
	}
	r.eval(`location.hash = "` + wrong + `"`)
	r.until("the wrong key", `document.querySelector("#encrypted").textContent.includes("the key in this link is wrong") && !document.querySelector("#encrypted code")`)
	r.open("/stats")
	r.do("without the key", chromedp.Navigate(at))
	r.until("the missing key", `document.querySelector("#encrypted").textContent.includes("This link is missing its decryption key") && !document.getElementById("keyless").hidden`)
	r.eval(`location.hash = "` + key + `"`)
	r.until("the text after all", shown)

	for _, secret := range []string{key, "meet at nine", "plan for", url.QueryEscape("Größe"), base64.StdEncoding.EncodeToString([]byte("meet at nine"))[:12]} {
		if all := sent(); !strings.Contains(all, encrypted.Prefix) || strings.Contains(all, secret) {
			t.Errorf("the browser has sent %q, or no encrypted paste", secret)
		}
	}
	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}
}

// stored returns the name and the text of an encrypted paste, as programs read it.
func (r *reader) stored(link, key string) string {
	r.t.Helper()
	a := request(r.t, http.MethodGet, link, "")
	name, content, err := encrypted.Open([]byte(a.body), key)
	if err != nil {
		r.t.Errorf("%s: %d %v: %s", link, a.status, err, a.body)
	}
	return name + "|" + string(content)
}

// Encrypted secrets burn and ask for a password, too. The key survives the forms on the way to the text.
func TestEncryptedSecretInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	sent := r.tap()
	r.logIn()
	r.open("/")
	r.do("type", chromedp.SendKeys("#content", "twice locked"), chromedp.Click("[name=encrypt]"), chromedp.Click("[name=burn]"), chromedp.SendKeys("#password", "open sesame"), chromedp.Click(`#compose button[type="submit"]`))
	r.until("the card", `document.querySelector("h1").textContent === "Your secret link is ready" && document.getElementById("keyless").hidden`)
	link := r.eval(`document.getElementById("link").textContent`)
	at, key, _ := strings.Cut(link, "#")
	if !encrypted.IsKey(key) {
		t.Fatalf("the link is %s", link)
	}
	if a := r.get(strings.TrimPrefix(at, r.base), r.login("hashbin")); !strings.Contains(a.body, `id="keyless"`) || strings.Contains(a.body, `class="qr"`) {
		t.Errorf("without its key, the author's link is shown as if it were whole: %s", a.body)
	}

	r.open("/dashboard/account")
	r.do("log out", chromedp.Click(".sub button"))
	r.until("logged out", `!document.querySelector(".sub")`)
	r.do("open the link", chromedp.Navigate(link), chromedp.SendKeys("#password", "open sesame\r"))
	r.until("the warning", `document.querySelector("button.risky") && document.getElementById("keyless").hidden`)
	r.do("open it without its key", chromedp.Navigate(r.base+"/stats"), chromedp.Navigate(at))
	r.until("the warning that it could not be read", `document.querySelector("button.risky") && !document.getElementById("keyless").hidden`)
	r.do("open the whole link again", chromedp.Navigate(r.base+"/stats"), chromedp.Navigate(link))
	r.do("burn it", chromedp.Click("button.risky"))
	r.until("the text", `document.getElementById("code").textContent === "twice locked"`)
	if all := sent(); strings.Contains(all, key) || strings.Contains(all, "twice locked") {
		t.Error("the browser has sent the key or the text")
	}
	for _, complaint := range r.complaints.Take() {
		if !strings.Contains(complaint, "403") { // the page that asks for the password
			t.Error(complaint)
		}
	}
}
