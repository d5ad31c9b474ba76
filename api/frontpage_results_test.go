package api

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/storage"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

func TestUploadAsksBeforeItTakesAName(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.set(`{` + dearPrice + `}`)
	ann, older, newer := d.login("hashbin"), strings.Repeat("o", 1<<10), strings.Repeat("n", 1<<10)
	form := append(d.hiddenOf(d.get("/dashboard/upload", ann), `name="days"`), "days", "30")
	d.wantResponse(d.pay(ann, older, form...), http.StatusSeeOther)
	d.wantResponse(d.pay(ann, older, form...), http.StatusSeeOther)

	page := "/dashboard/files/upload/" + storage.SumCID([]byte(older)).String()
	renew := append(d.hiddenOf(d.get(page, ann), `value="renew"`), "do", "renew", "days", "360")
	d.wantResponse(d.post(page, encodePairs(renew), ann), http.StatusSeeOther)

	before := d.balance()
	d.wantResponse(d.pay(ann, newer, append([]string{"replace", "outdated"}, form...)...), http.StatusConflict)
	asked := d.wantResponse(d.pay(ann, newer, form...), http.StatusConflict, "already have an upload named", "its automatic renewal every 360 days")
	if d.balance() != before {
		t.Error("the question was charged for")
	}

	tick := regexp.MustCompile(`name="replace" value="([^"]+)"`).FindStringSubmatch(asked.body)
	if tick == nil {
		t.Fatalf("no checkbox: %s", asked.body)
	}
	d.wantResponse(d.pay(ann, newer, append(form, "replace", tick[1])...), http.StatusSeeOther)
}

func TestFormWithoutScriptNamesTheNextStep(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.set(`{"paste69":{"max_upload":1024,"max_upload_key":2048}}`)
	ann := d.login("hashbin")

	d.wantResponse(d.compose(ann, "content", strings.Repeat("x", 3000)), http.StatusRequestEntityTooLarge, "upload it at")
	d.wantResponse(d.compose(ann, "content", "x", "url", "https://e.example"), http.StatusBadRequest, "either text or one file")
}

func TestFrontPageReportsUploadsInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.set(`{"paste69":{"max_upload":1024,"max_upload_key":4096},` + dearPrice + `}`)
	r.logIn()
	r.do("use a phone", browser.Emulate(browser.Screens[2]))

	r.openComposer(3 << 10)
	r.set(`{"paste69":{"max_upload_key":2048}}`)
	r.do("send a paste beyond the new limit", chromedp.Click(composeButton))
	r.untilShown("#limits", "free up to 2 KiB")
	r.do("pay", chromedp.Click(composeButton))
	r.untilShown("#outcome", "for $0.03")

	r.openComposer(3 << 10)
	r.do("send it again", chromedp.Click(composeButton))
	r.untilShown("#outcome", "Nothing was charged")

	r.openComposer(10, 5<<10)
	r.do("send another file of that name", chromedp.Click(composeButton))
	r.untilShown("#files", "You already have an upload named")
	if r.eval(`document.documentElement.scrollWidth <= document.documentElement.clientWidth`) != "true" {
		t.Error("the page is wider than the screen")
	}
	if got := r.balance(); got != 1248-3 {
		t.Errorf("the balance is %d cents before the answer", got)
	}

	r.do("agree", chromedp.Click("[name=replace]"), chromedp.Click(composeButton))
	r.untilShown("#files", "It took the name of an older upload, which is not renewed")
	r.untilShown(".who", "$12.40")
}

func TestFrontPageGuardsKeysInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.set(`{"paste69":{"max_upload":1024}}`)
	const asks = `!window.dispatchEvent(new Event("beforeunload", {cancelable: true}))`

	r.openComposer(900)
	r.do("encrypt", chromedp.Click("[name=encrypt]"))
	r.untilShown("#wrong", "Too large: film.bin has 1.2 KiB when encrypted")

	r.openComposer(10, 20)
	r.do("encrypt", chromedp.Click("[name=encrypt]"), chromedp.Click(composeButton))
	r.untilShown("#files + .choices", "Save these links")
	r.do("add one more", chromedp.SendKeys("#content", "third"), chromedp.Click(composeButton))
	r.until("three links", `!document.querySelector(".busy") && document.querySelectorAll("#files a[target=_blank]").length === 3`)
	if r.eval(asks) != "true" {
		t.Error("the page can be left without a question")
	}

	r.eval(`void Object.defineProperty(navigator, "clipboard", {value: {writeText: async () => {}}})`)
	r.do("copy all links", chromedp.Click("#files + .choices button"))
	r.until("no question", "!"+asks)
}

func TestListOfLinksFollowsItsPastesInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.logIn()

	r.openComposer(10, 20)
	r.do("send private pastes", chromedp.SetValue("#access", "true"), chromedp.SetValue("#expiry", "7d"), chromedp.Click(composeButton))
	r.untilShown("#files + .choices", "visible only to you")
	r.do("change the form", chromedp.SetValue("#access", "false"), chromedp.SetValue("#expiry", "1h"), chromedp.Click("#files + .choices button:last-child"))
	r.until("the list", `document.querySelectorAll(".prose a").length === 2`)

	if a := r.get(r.eval("location.pathname"), ""); a.status == http.StatusOK {
		t.Errorf("the list is public: %s", a.body)
	}
	if r.eval(`[...document.querySelectorAll("time")].some((e) => new Date(e.dateTime) - Date.now() > 6 * 864e5)`) != "true" {
		t.Error("the list expires before its pastes")
	}
}

func TestListShowsTheSizeOfASecretsText(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")

	d.wantResponse(d.compose(ann, "content", strings.Repeat("x", 28), "burn", "1"), http.StatusSeeOther)
	d.wantResponse(d.get("/dashboard/files", ann), http.StatusOK, "28 bytes")
}
