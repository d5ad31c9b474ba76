package api

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/node/service/abuse"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

func TestEnterTakesNothingDownInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	c := console{r.desk, r.asOperator(), "/admin/accounts/" + r.account}
	note, _ := r.newNote(map[string]string{"content": "cheap watches", "title": "Offer", "password": "hunter22"})
	c.report(note, 1)
	unbroken := abuse.NewReport{Link: note, Reason: strings.Repeat("w", 300)}
	if _, err := r.n.Service().Abuse.Report(t.Context(), netip.MustParseAddr("192.0.2.2"), unbroken); err != nil {
		t.Fatal(err)
	}
	c.submit("/admin/takedowns", "do=block&reason=phish&link="+c.newShortLink("https://example.com/phish"))
	c.submit(c.accountPage, "do=change&quota=2GiB&admin=1")

	r.open("/admin/login")
	r.do("log in", chromedp.SendKeys("#token", r.n.AdminToken()+"\r"), chromedp.WaitVisible("#nodes"))
	r.open(c.accountPage)
	r.do("press Enter in a deposit", chromedp.SendKeys("#amount", "5"), chromedp.SendKeys("#reference", "INV-1\r"), chromedp.SendKeys("#reference", "0"))
	r.open("/admin/takedowns")
	r.do("press Enter in a report", chromedp.SendKeys("section [name=reason]", "satire\r"))
	r.do("press Enter in the form", chromedp.SendKeys("#link", note), chromedp.SendKeys("#reason", "spam\r"), chromedp.WaitVisible("#preview"))
	r.until("the reason is kept", `document.querySelector("[name=reason]").value === "spam"`)
	c.awaitTexts("/admin/takedowns", c.cookie, "Dismiss", "!Offer taken down")
	c.awaitTexts(c.accountPage, c.cookie, "Balance $12.48")

	inspectPages(t, r, browser.Screens, []string{"/admin/takedowns", "/admin/takedowns?link=" + note, "/admin/activity"})

	r.open("/admin/takedowns?link=" + note)
	r.do("take it down", chromedp.Click(`button[value="block"]`), chromedp.WaitVisible("#outcome"))
	c.awaitTexts("/admin/takedowns", c.cookie, "No open reports", "Offer taken down")
}
