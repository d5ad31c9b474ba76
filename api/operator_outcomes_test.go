package api

import (
	"fmt"
	"html"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"ringbin/api/site"
	"ringbin/node/service/abuse"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// console is a desk with the operator's login.
type console struct {
	*desk

	cookie, accountPage string
}

func newConsole(t *testing.T) console {
	t.Helper()
	d := newDesk(t)
	return console{d, d.asOperator(), "/admin/accounts/" + d.account}
}

// submit sends a form and follows its redirect. The resulting page must have all texts, and none that begins with "!".
func (c console) submit(path, form string, texts ...string) response {
	c.t.Helper()
	a := c.post(path, form, c.cookie)
	if a.status == http.StatusSeeOther {
		a = openTab{d: c.desk, cookie: c.cookie}.after(a).response
	}

	page := mainText(a)
	for _, text := range texts {
		if absent, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(page, absent) == isAbsent {
			c.t.Fatalf("%s: want %q in: %s", form, text, page)
		}
	}
	return a
}

func (c console) report(link string, reporter int) {
	c.t.Helper()
	from := netip.AddrFrom4([4]byte{192, 0, 2, byte(reporter)})
	if _, err := c.n.Service().Abuse.Report(c.t.Context(), from, abuse.NewReport{Link: link, Reason: "spam"}); err != nil {
		c.t.Fatal(err)
	}
}

func TestOldSettingsPageAppliesOnlyItsEdits(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	const page, price = "/admin/settings", "price_cents_per_gib_month"
	c.changeSettings(`{"` + price + `":3,"hide_after_reports":4}`)
	old := c.guardsIn(c.get(page, c.cookie))
	c.changeSettings(`{"` + price + `":77,"hide_after_reports":5}`)

	edit := "&set." + price + "=3&set.contact=help@example.com" + old
	review := c.submit(page, "do=review"+edit, "Apply these changes?", "help@example.com", "!"+price)
	back := c.submit(page, "do=edit&set.contact=help@example.com"+c.guardsIn(review))
	expectPage(t, back, http.StatusOK, `value="help@example.com"`, `value="77"`)
	c.submit(page, "do=apply"+edit, "Changed contact from empty to help@example.com")
	c.submit(page, "do=apply"+edit, "Nothing was saved")
	c.submit(page, "do=review&set.hide_after_reports=4&reset.hide_after_reports=true"+old, "hide_after_reports was changed to “5”")

	refused := c.submit(page, "do=apply&set."+price+"=9"+old, price+" was changed to “77”")
	if got := c.n.Service().Settings().PriceCentsPerGiB; got != 77 {
		t.Errorf("the price is %d", got)
	}
	c.submit(page, "do=apply&set."+price+"=9"+c.guardsIn(refused), "from 77 to 9")
}

func TestOldAccountAndBucketPagesApplyOnlyTheirEdits(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	old := c.guardsIn(c.get(c.accountPage, c.cookie))
	c.submit(c.accountPage, "do=change&name=Anna&disabled=1", "renamed from “Ann”", "it is disabled")

	c.submit(c.accountPage, "do=change&name=Ann&email=ann@example.com&quota=1.5TB"+old, "Saved Anna: its quota is 1500GB", "!enabled again")
	c.submit(c.accountPage, "do=change&name=Annie"+old, "The name was changed to “Anna”")
	c.submit(c.accountPage, "do=change&name=Ann&email=ann@example.com&quota="+old, "Nothing was saved, because the form had no changes")
	c.submit(c.accountPage, "do=change&email="+old, "cannot be removed")
	c.submit(c.accountPage, "do=change", "it is enabled again")

	c.fillBuckets()
	const bucket = "/admin/buckets/photos"
	old = c.guardsIn(c.get(bucket, c.cookie))
	c.submit(bucket, "do=quota&quota=2GiB"+old, "Set the quota of photos to 2GiB")
	c.submit(bucket, "do=quota&quota="+old, "Nothing was saved", "Quota 2 GiB")
	c.submit(bucket, "do=quota&quota=3GiB"+old, "The quota was changed to “2GiB”")
	c.awaitTexts("/admin/activity", c.cookie, "!sent the request")
}

func TestOperatorOutcomesComeFromResults(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	const deposit, reverse = "do=deposit&amount=20&reference=INV-3", "do=reverse&reference=INV-3"
	c.submit(c.accountPage, deposit, "Deposited $20.00 as INV-3. The balance is $32.48")
	c.submit(c.accountPage, reverse, "Took back $20.00", "INV-3 reversed")
	c.submit(c.accountPage, reverse, "already reversed")
	c.submit(c.accountPage, deposit, "INV-3 was used before; nothing was credited", "Balance $12.48")
	c.submit(c.accountPage, "do=deposit&reference=x&amount=0", "at least $0.01")
	c.submit(c.accountPage, "do=deposit&reference=x&amount=90071992547409.91", "too large", "!2^53")

	revoke := "do=revoke&sure=1&key=" + c.operator("/api/admin/accounts/"+c.account+"/apikeys", `{"name":"spare"}`)["id"]
	c.submit(c.accountPage, revoke, "Revoked the key “spare”")
	c.submit(c.accountPage, revoke, "Nothing was revoked")

	c.submit("/admin", "do=release", "was not paused")
	c.submit("/admin", "do=hold", "Paused rebalancing")
	c.submit("/admin", "do=hold", "already paused")
	member := "/admin/nodes/" + c.n.Service().Config().Name
	c.awaitTexts(member, c.cookie, "ends the pause")
	c.submit(member, "do=stay", "was not draining")

	c.newNote(map[string]string{"content": "a secret"})
	c.awaitTexts(c.accountPage, c.cookie, "Pastes 1 including 1 secret")
}

func TestTakedownsShowTheirPresentState(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	const page = "/admin/takedowns"
	paste := "&link=" + url.QueryEscape(c.paste("", "content", "buy now", "filename", "spam.txt"))
	c.submit(page, "do=allow"+paste, "no takedown is in effect for “spam.txt”", "No takedowns yet")

	history := c.submit(page, "do=block&reason=spam"+paste, "Took down “spam.txt”", "spam.txt taken down")
	c.submit(page, "do=block&reason=spam"+paste, "Nothing was changed")
	undo := "do=allow&link=" + c.find(history, `<input type="hidden" name="link" value="([^"]+)"><button`)
	after := c.submit(page, undo, "Undid the takedown of “spam.txt”", "spam.txt undone", "spam.txt takedown, later undone")
	if strings.Contains(after.body, ">Undo</button>") {
		t.Error("an undone takedown keeps its button")
	}
	c.awaitActivity(c.cookie, "spam.txt was allowed again", "By: admin token")

	const target = "https://example.com/phish"
	link := c.newShortLink(target)
	expectPage(t, c.submit(page, "do=block&reason=phish&link="+link, "Took down the short links to "+target), http.StatusOK, `name="destination" value="`+target)
	c.submit(page, "do=allow&destination="+target, "Undid the takedown of the short links to "+target)
	if a := c.get(link, ""); a.header.Get("Location") != target {
		t.Errorf("the link answers %d", a.status)
	}
}

func (c console) newShortLink(target string) string {
	c.t.Helper()
	a := request(c.t, http.MethodPost, c.base+"/u", `{"url":"`+target+`"}`, "Content-Type", "application/json", "Authorization", "Bearer "+c.keys["paste69"])
	return c.find(a, `(/u/\w+)"`)
}

func TestUndoOfAnErasedTakedownSaysSo(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newConsole(t)
	const page = "/admin/takedowns"
	c.changeSettings(`{"deletion_grace_seconds":1}`)
	history := c.submit(page, "do=block&reason=spam&link="+url.QueryEscape(c.paste("", "content", "buy now", "filename", "spam.txt")))
	undo := "do=allow&link=" + c.find(history, `<input type="hidden" name="link" value="([^"]+)"><button`)

	wait.For(t, 2*time.Minute, "the erasure", func() bool { return strings.Contains(c.get(page, c.cookie).body, "taken down, content gone") })
	c.submit(page, undo, "Nothing was restored, because the content is gone", "spam.txt uploads allowed, content gone")
}

func TestOperatorReviewsAProtectedPaste(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	const page = "/admin/takedowns"
	note, _ := c.newNote(map[string]string{"content": "<b>behind a password", "title": "Offer", "password": "hunter22"})
	c.awaitTexts(page+"?link="+note, c.cookie, "Offer", "!behind a password")

	c.report(note, 1)
	list := c.get(page, c.cookie)
	expectPage(t, list, http.StatusOK, `Reports <span class="chip warn">1</span>`, `href="`+c.accountPage+`">ann@example.com`, `<textarea id="why-`)
	expectPage(t, c.get(page+"?link="+note, c.cookie), http.StatusOK, "&lt;b&gt;behind a password")

	c.submit(page, "do=block&link="+note+"&"+site.TermPrefix+"content=other", "The item has other content")
	dismissed := c.submit(page, "do=dismiss&reason=only%0D%0Asatire&link="+note+c.guardsIn(list), "Dismissed the reports of “Offer”")
	if strings.Contains(dismissed.body, `Reports <span`) {
		t.Error("the badge lags")
	}
	c.submit(page, "do=dismiss&link="+note, "Nothing was dismissed")
	c.awaitActivity(c.cookie, "Offer stays online", "only satire")
}

func TestOperatorListsHaveAPagerAndATotal(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newConsole(t)
	c.changeSettings(`{"keys_max":100,"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`)
	for i := range 101 {
		c.operator("/api/admin/accounts", fmt.Sprintf(`{"email":"u%d@example.com","name":"U"}`, i))
	}
	for i := range 51 {
		c.operator("/api"+c.accountPage+"/apikeys", fmt.Sprintf(`{"name":"k%d"}`, i))
		c.operator("/api"+c.accountPage+"/deposit", fmt.Sprintf(`{"amount_cents":1,"reference":"INV-%d."}`, i))
		note, _ := c.newNote(map[string]string{"content": fmt.Sprint("note ", i), "title": fmt.Sprintf("N%d.", i)})
		c.submit("/admin/takedowns", "do=block&reason=spam&link="+note)
	}
	for i := range 26 {
		note, _ := c.newNote(map[string]string{"content": fmt.Sprint("reported ", i)})
		c.report(note, i)
	}

	for _, tt := range []struct{ path, list, total, onNextPage string }{
		{"/admin/accounts", "", "102", "@example.com"},
		{c.accountPage, " of keys", fmt.Sprint(51 + len(c.keys)), "Revoke"},
		{c.accountPage, " of deposits", "52", "INV-30."},
		{"/admin/takedowns", " of takedowns", "51", "N0. taken down"},
		{"/admin/takedowns", " of reports", "26", "Dismiss"},
		{"/admin/activity", "", `\d{3}`, "By: admin token"},
	} {
		next := c.find(c.get(tt.path, c.cookie), `aria-label="Pages`+tt.list+`">[^\n]*? `+tt.total+` in total</span><a class="button" href="([^"]+)" rel="next"`)
		c.awaitTexts(html.UnescapeString(next), c.cookie, "Page 2", tt.onNextPage)
	}
}
