package api

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/testenv"
)

// The author of something new gets a card with its link, and with what will happen to it. Others do not.
func TestAuthorsGetTheirLink(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	const burns, asks, shows = "Deleted after the first view", "Requires the password that you set", "the text"
	for _, tt := range []struct {
		name, cookie string
		fields       []string
		status       int // of the page for others
		has, lacks   []string
	}{
		{"a paste", "", nil, 200, []string{"Your paste is ready", "Anyone with the link can read it", "Expires on ", "save this delete link", shows}, []string{"Files and pastes"}},
		{"a paste of a user", ann, []string{"expires_in", "never"}, 200, []string{"Your paste is ready", "Kept until you delete it", "Files and pastes", shows}, []string{"save this delete link"}},
		{"a private paste", ann, []string{"private", "true"}, 404, []string{"Your paste is ready", "Only you can read it", shows}, []string{"Everybody"}},
		{"a secret that burns", ann, []string{"burn", "1", "expires_in", "7d"}, 200, []string{"Your secret link is ready", "Send it to one person", burns, "unless it is read first"}, []string{asks, shows}},
		{"a secret with a password", ann, []string{"password", "open sesame"}, 403, []string{"Your secret link is ready", asks, "Kept until you delete it", shows}, []string{burns}},
		{"both", ann, []string{"password", "open sesame", "burn", "1"}, 403, []string{burns, asks}, []string{shows}},
		{"a secret for oneself", ann, []string{"burn", "1", "private", "true"}, 404, []string{burns, "Only you can read it"}, []string{"Send it to one person"}},
	} {
		made := d.compose(tt.cookie, append([]string{"content", shows}, tt.fields...)...)
		link := made.header.Get("Location")
		key, _, _ := strings.Cut(made.header.Get("Set-Cookie"), ";")
		path := strings.TrimPrefix(link, d.base)
		for range 2 { // the second time is a reload
			a := d.get(path, strings.Trim(tt.cookie+"; "+key, "; "))
			for _, want := range append(tt.has, ">"+link+"</code>", `aria-label="QR code of the link"`, "Delete permanently") {
				if !strings.Contains(a.body, want) {
					t.Errorf("%s: %d, without %q: %s", tt.name, a.status, want, a.body)
				}
			}
			for _, no := range tt.lacks {
				if strings.Contains(a.body, no) {
					t.Errorf("%s: %q is there", tt.name, no)
				}
			}
		}
		if a := d.get(path, ""); a.status != tt.status || strings.Contains(a.body, "is ready") {
			t.Errorf("%s: others get %d %s", tt.name, a.status, a.body)
		}
	}

	made := d.post("/dashboard/links", url.Values{"do": {"shorten"}, "target": {"https://example.com/long"}}.Encode(), ann)
	page := d.get(made.header.Get("Location"), ann).body
	for _, want := range []string{">" + d.base + "/u/", `aria-label="QR code of the link"`, "Kept until you delete it", ">https://example.com/long</a>"} {
		if !strings.Contains(page, want) {
			t.Errorf("a short link: %q is missing in %s", want, page)
		}
	}
}

// An author makes a secret and sends its link. Reloading, Back and a double click burn nothing. The first reader
// gets the text, and nobody after that.
func TestSecretInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.logIn()
	r.open("/")
	r.do("type a secret", chromedp.SendKeys("#content", "the code is 1234"), chromedp.Click("[name=burn]"), chromedp.Click(`#compose button[type="submit"]`))
	const ready = `document.querySelector("h1").textContent === "Your secret link is ready"`
	r.until("the card", ready)
	link := r.eval(`document.getElementById("link").textContent`)
	r.eval(`Object.defineProperty(navigator, "clipboard", {value: {writeText: async (s) => { window.copied = s; }}})`)
	r.do("copy the link", chromedp.Click(`.ready .main`))
	r.until("the copied link", fmt.Sprintf(`window.copied === %q`, link))
	r.do("show the QR code", chromedp.Click("#qr summary"), chromedp.WaitVisible("#qr svg"))
	r.do("reload", chromedp.Reload())
	r.until("the card after a reload", ready)
	r.eval(`history.back()`)
	r.until("the form", `document.getElementById("compose")`)
	r.eval(`history.forward()`)
	r.until("the card after Back", ready)

	path := strings.TrimPrefix(link, r.base)
	for _, want := range []int{http.StatusOK, http.StatusGone} {
		a := r.post(path, "confirm=1", "")
		if a.status != want || strings.Contains(a.body, "the code is 1234") != (want == http.StatusOK) {
			t.Errorf("a reader gets %d, want %d: %s", a.status, want, a.body)
		}
	}

	r.open("/")
	r.do("another one", chromedp.SendKeys("#content", "a mistake"), chromedp.Click("[name=burn]"), chromedp.Click(`#compose button[type="submit"]`))
	r.until("its card", ready)
	path = r.eval("location.pathname")
	r.do("delete it", chromedp.Click("summary.risky"), chromedp.WaitVisible(".ready form button"), chromedp.DoubleClick(".ready form button"))
	r.until("the list without it", `location.pathname === "/dashboard/files"`)
	if a := r.get(path, ""); a.status != http.StatusNotFound {
		t.Errorf("the deleted secret is still there: %d %s", a.status, a.body)
	}
	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}
}

// The links of several files can be copied at once, and one link leads to all of them.
func TestOneLinkForManyFiles(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.open("/")
	r.until("the script", `document.getElementById("drop").hidden === false`)
	r.eval(`(() => {
		Object.defineProperty(navigator, "clipboard", {value: {writeText: async (s) => { window.copied = s; }}});
		const data = new DataTransfer();
		for (const name of ["a [draft](x).txt", "b_*_.txt"]) data.items.add(new File(["text of " + name], name));
		document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: data, bubbles: true, cancelable: true}));
		document.getElementById("content").value = "and a text";
		document.getElementById("compose").requestSubmit();
	})()`)
	r.until("the buttons", `document.querySelectorAll("#files + .choices button").length === 2`)
	links := r.eval(`[...document.querySelectorAll("#files a")].map((a) => a.href).join("\n")`)
	r.do("copy all links", chromedp.Click("#files + .choices button"))
	r.until("the copied links", fmt.Sprintf(`window.copied === %q`, links))
	r.do("make one link", chromedp.Click("#files + .choices button:last-child"))
	r.until("the card", `document.readyState === "complete" && document.getElementById("link").textContent === location.href`)
	if got := r.eval(`[...document.querySelectorAll(".prose a")].map((a) => a.href).join("\n")`); got != links || strings.Count(got, "\n") != 2 {
		t.Errorf("the list leads to %q, the files are %q", got, links)
	}
	if got := r.eval(`[...document.querySelectorAll(".prose a")].map((a) => a.textContent).join("|")`); got != "a [draft](x).txt|b_*_.txt|Text" {
		t.Errorf("the names in the list are %q", got)
	}
}
