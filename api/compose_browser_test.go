package api

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// A link with a key never shows a paste that is not encrypted, also with text behind the key.
func TestKeyRequiresEncryption(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	cookie := r.login("hashbin")
	for _, burn := range []string{"", "1"} { // a paste and a note; their author opens both without a warning page
		link := r.compose(cookie, "content", "pay to account 7", "burn", burn).header.Get("Location")
		path := strings.TrimPrefix(link, r.base)
		if burn != "" {
			r.logIn()
		}
		r.open(path + "#" + strings.Repeat("A", 43) + "&utm_source=mail")
		r.until("no text", `!document.querySelector("main").textContent.includes("account 7") && !document.querySelector("[data-paste]")`)
	}
}

// Text that comes with a picture of itself is pasted alone. A picture without text becomes a file.
func TestClipboardOnFrontPage(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.open("/")
	r.until("the script", `document.getElementById("drop").hidden === false`)
	got := r.eval(`["north\t12", ""].map((text) => {
		const data = new DataTransfer();
		data.setData("text/plain", text);
		data.items.add(new File(["png"], "image.png"));
		document.body.dispatchEvent(new ClipboardEvent("paste", {clipboardData: data, bubbles: true}));
		return document.getElementById("files").children.length;
	}).join()`)
	if got != "0,1" {
		t.Errorf("files after pasting with and without text: %s", got)
	}
}

// A URL that is pasted alone can be shortened, unless the user asks for a protection that links do not have.
func TestFrontPageShortensURL(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.set(`{"paste69":{"fetch_titles":false}}`)
	r.logIn()
	r.open("/")
	const target, offered = "https://example.com/a?b=c&d", `!document.getElementById("shorten").hidden`
	r.do("paste a URL", chromedp.SendKeys("#content", target+"\n"))
	r.until("the offer", offered)
	r.do("add text", chromedp.SendKeys("#content", "x"))
	r.until("no offer for text", "!"+offered)
	r.do("remove the text", chromedp.SendKeys("#content", "\b"), chromedp.Click(`[name="burn"]`))
	r.until("no offer for a secret", "!"+offered)
	r.do("shorten", chromedp.Click(`[name="burn"]`), chromedp.SendKeys("#expiry", "7"), chromedp.Click("#shorten"))
	r.until("the page of the link, with its expiry", `location.pathname.startsWith("/dashboard/links/") && document.querySelector(".ready time")`)
	if a := r.get(r.eval(`new URL(document.getElementById("link").textContent).pathname`), ""); a.header.Get("Location") != target {
		t.Errorf("the link leads to %q (%d)", a.header.Get("Location"), a.status)
	}
}

// On a phone, the button that creates the paste needs no scrolling, and no choice is cut off.
func TestFrontPageOnPhone(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	for _, s := range browser.Screens[2:4] {
		r.do("open the page", browser.Emulate(s), chromedp.Navigate(r.base+"/"))
		if r.eval(`scrollY === 0 && document.querySelector("#compose [type=submit]").getBoundingClientRect().bottom <= innerHeight`) != "true" {
			t.Errorf("%s: the button is not on the first screen", s.Name)
		}
		cut := r.eval(`[...document.querySelectorAll("#compose .field select")].filter((select) => {
			const shown = select.offsetWidth;
			select.style.width = "max-content";
			return select.offsetWidth > shown;
		}).map((select) => select.id)`)
		if cut != "" {
			t.Errorf("%s: cut off: %s", s.Name, cut)
		}
	}
}
