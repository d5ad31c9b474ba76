package api

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

const composeButton = `#compose [type=submit]`

// openComposer opens the front page, and drops files of the given sizes on it.
func (r *reader) openComposer(sizes ...int) {
	r.t.Helper()
	r.open("/")
	r.until("the script", `document.getElementById("drop").hidden === false`)
	for _, size := range sizes {
		r.eval(fmt.Sprintf(`(() => {
			const data = new DataTransfer();
			data.items.add(new File(["f".repeat(%d)], "film.bin"));
			document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: data, bubbles: true, cancelable: true}));
		})()`, size))
	}
}

// untilShown waits until the front page is idle, and an element has a text.
func (r *reader) untilShown(selector, text string) {
	r.t.Helper()
	r.until(text, fmt.Sprintf(`!document.querySelector(".busy") && document.querySelector(%q).textContent.replace(/\s/g, " ").includes(%q)`, selector, text))
}

func TestFrontPageKeepsItsTermsInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.set(`{"paste69":{"max_upload":2048,"max_upload_key":2048,"retention_reference":2048},` + dearPrice + `}`)

	r.do("use a phone", browser.Emulate(browser.Screens[2]))
	r.openComposer(10, 20)
	r.do("send two files anonymously", chromedp.Click(composeButton))
	r.until("two delete links", `document.querySelectorAll("#files [data-copy*='/delete/']").length === 2`)
	if r.eval(`document.getElementById("files").scrollWidth <= document.getElementById("files").clientWidth`) != "true" {
		t.Error("the links are wider than the form")
	}
	r.do("use a desktop", browser.Emulate(browser.Screens[0]))

	r.logIn()
	r.openComposer(2048)
	r.do("choose 90 days", chromedp.SendKeys("#expiry", "9"))
	r.untilShown("#wrong", "is kept for at most 30 days")

	r.openComposer(1300 << 10)
	r.untilShown("#wrong", "This costs $13.00, and your balance is $12.48")
	r.operator("/api/admin/accounts/"+r.account+"/deposit", `{"amount_cents":2000,"reference":"INV-1"}`)
	r.set(`{"price_cents_per_gib_month":2097152}`)
	r.do("pay the old price", chromedp.Click(composeButton))
	r.untilShown("#wrong", "Uploads cost $20 971.52")
	r.untilShown(composeButton, "Upload and pay $26.00")
	r.do("pay the new price", chromedp.Click(composeButton))
	r.untilShown("#link", "?filename=film.bin")
	if got := r.balance(); got != 1248+2000-2600 {
		t.Errorf("the balance is %d cents", got)
	}

	r.openComposer()
	r.do("type", chromedp.SendKeys("#content", "mine"))
	r.eval(`fetch("/logout", {method: "POST", redirect: "manual"}).then(() => { window.hasLoggedOut = true; })`)
	r.until("the logout", "window.hasLoggedOut")
	for range 2 {
		r.eval(`document.getElementById("wrong").textContent = ""`)
		r.do("send", chromedp.Click(composeButton))
		r.untilShown("#wrong", "Your session has expired")
	}
}

func TestPasswordPromptKeepsTheLinkInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	page, _ := r.newNote(map[string]string{"content": "a\nb\nc", "password": "tulip-42"})

	r.open(page + "?view=rendered#L3")
	r.do("mistype", chromedp.SendKeys("#password", "rose\r"), chromedp.WaitVisible("#wrong"))
	r.do("unlock", chromedp.SendKeys("#password", "tulip-42\r"))
	r.until("the paste", `document.querySelector("[data-paste]")`)
	if got := r.eval(`location.search + location.hash`); got != "?view=rendered#L3" {
		t.Errorf("the link ends in %q", got)
	}
}
