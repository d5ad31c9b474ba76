package api

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"ringbin/node/service/abuse"
	"ringbin/node/service/accounts"
	"ringbin/testcluster/wait"
)

const (
	reportsPage = "/admin/takedowns"
	staleTerms  = "something has changed since you opened this page"
)

func TestOldPageUndoesNoLaterTakedown(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	for _, link := range []string{c.paste("", "content", "buy now"), c.newShortLink("https://example.com/phish")} {
		field := "&link=" + url.QueryEscape(link)
		c.submit(reportsPage, "do=block&reason=mistake"+field)
		history, review := c.openTab(reportsPage, c.cookie), c.openTab(reportsPage+"?"+field, c.cookie)

		c.submit(reportsPage, "do=block&reason=court+order"+field, "Added your reason", "see the newer entry")
		history.press("Undo").shows(http.StatusConflict, staleTerms, "“court order”")
		review.press("Undo").shows(http.StatusConflict, staleTerms, "“court order”")

		c.submit(reportsPage, "do=allow"+field, "Undid")
		c.submit(reportsPage, "do=block&reason=mistake"+field, "Took down")
		history.press("Undo takedown", "link", link).shows(http.StatusConflict, "history has new entries")
		history.press("Undo").shows(http.StatusConflict, staleTerms).press("Undo").shows(http.StatusOK, "Undid the takedown")
		review.press("Undo").shows(http.StatusOK, "Nothing was undone")

		c.submit(reportsPage, "do=block&reason=again"+field, "Took down")
		c.openTab(review.path, c.cookie).press("Undo").shows(http.StatusOK, "Undid the takedown")
	}
}

func TestOldPageClosesNoUnreadReport(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	note, _ := c.newNote(map[string]string{"content": "cheap watches", "title": "Offer"})
	c.report(note, 1)
	list, review := c.openTab(reportsPage, c.cookie), c.openTab(reportsPage+"?link="+note, c.cookie)

	addition := abuse.NewReport{Link: note, Reason: "also malware"}
	if _, err := c.n.Service().Abuse.Report(t.Context(), netip.MustParseAddr("192.0.2.1"), addition); err != nil {
		t.Fatal(err)
	}
	list = list.press("Dismiss").shows(http.StatusConflict, staleTerms, "also malware")
	c.report(note, 2)
	list.press("Dismiss").shows(http.StatusConflict, staleTerms).press("Dismiss").shows(http.StatusOK, "Dismissed the reports")

	review.press("Take down", "reason", "spam").shows(http.StatusConflict, "have been closed")
}

func TestRefusedDecisionShowsOnlyItsItem(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	offer, _ := c.newNote(map[string]string{"content": "cheap watches", "title": "Offer"})
	c.report(offer, 1)
	list := c.openTab(reportsPage, c.cookie)

	c.report(offer, 2)
	recipe, _ := c.newNote(map[string]string{"content": "flour", "title": "Recipe"})
	c.report(recipe, 1)
	list.press("Dismiss").shows(http.StatusConflict, staleTerms, "cheap watches", "!Recipe")
}

func TestReportSaysWhatATakedownReaches(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	for burn, reach := range map[string]string{"false": "every unencrypted paste", "true": "other uploads of the same content are not blocked"} {
		note, _ := c.newNote(map[string]string{"content": "cheap watches", "burn_after_read": burn})
		c.report(note, 1)
		c.openTab(reportsPage+"?link="+note, c.cookie).shows(http.StatusOK, reach)
	}
}

func TestReviewWarnsBeforeClosingThePages(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	review := c.post("/admin/settings", "do=review&set.admin_api=false", c.cookie)
	if !strings.Contains(review.body, "closes these pages") {
		t.Errorf("the review has no warning: %s", review.body)
	}
	c.submit("/admin/settings", "do=apply&set.admin_api=false", "Changed admin_api")
}

func TestOldAccountPagesAroundADeletion(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	active, confirmation := c.openTab(c.accountPage, c.cookie), c.openTab(c.accountPage+"/delete", c.cookie)

	c.submit(c.accountPage, "do=deposit&amount=50&reference=INV-1")
	confirmation = confirmation.press("Delete account", "typed", "ann@example.com").shows(http.StatusConflict, "The balance is $62.48")
	c.newNote(map[string]string{"content": "new"})
	confirmation = confirmation.press("Delete account").shows(http.StatusConflict, "data has changed")
	scheduled := confirmation.press("Delete account").shows(http.StatusOK, "scheduled its deletion", "Balance $62.48")

	active.press("Save", "disabled", "1").shows(http.StatusConflict, "undo the deletion first", "!had no changes")

	requested := func() int64 {
		a, err := c.n.Service().Accounts.ByID(c.account)
		if err != nil {
			t.Fatal(err)
		}
		return a.Deletion.Requested
	}
	first := requested()
	wait.For(t, time.Minute, "a deletion with a later date", func() bool {
		c.submit(c.accountPage, "do=undo", "Restored")
		c.submit(c.accountPage+"/delete", "do=delete&typed=ann@example.com")
		return requested() != first
	})
	scheduled.press("Undo deletion").shows(http.StatusConflict, "requested again").press("Undo deletion").shows(http.StatusOK, "Restored")

	c.submit(c.accountPage, "do=change&email=bob@example.com")
	active.press("Create link").shows(http.StatusConflict, "address is “bob@example.com”")
	active.press("Create key", "name", "spare").shows(http.StatusConflict, staleTerms)
}

func TestOperatorRevokesCreatedKeys(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	service := c.n.Service().Accounts
	for _, tt := range []struct{ name, form, want string }{
		{"kept", "", "created with it and still work: “kept child”"},
		{"leaked", "&created=1", "and those created with it: “leaked child”"},
	} {
		parent, secret, err := service.CreateKey(t.Context(), accounts.Caller{Operator: true}, c.account, accounts.NewKey{API: "hashbin", Name: tt.name})
		if err != nil {
			t.Fatal(err)
		}
		request(t, http.MethodPost, c.base+"/api/auth/apikeys", `{"name":"`+tt.name+` child"}`, "Content-Type", "application/json", "Authorization", "Bearer "+secret)

		c.openTab(c.accountPage, c.cookie).shows(http.StatusOK, "created with “"+tt.name+"”", "including 1 key in this list")
		c.submit(c.accountPage, "do=revoke&sure=1&key="+parent.ID+tt.form, tt.want)
	}
	c.openTab(c.accountPage, c.cookie).shows(http.StatusOK, "kept child", "!leaked child")
}

func TestOldPageAddsNoRefund(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	const button = "Reverse deposit"
	opening := "opening balance of " + c.account

	first := c.openTab(c.accountPage, c.cookie)
	second := first.press(button, "amount", "2").shows(http.StatusOK, "Took back $2.00")
	for _, amount := range []string{"", "2", "3"} {
		first.press(button, "amount", amount).shows(http.StatusConflict, staleTerms, "$2.00 of", "$10.48 remains")
	}

	// A concurrent form passes the check of its terms, like one that has none.
	c.submit(c.accountPage, "do=reverse&reference="+url.QueryEscape(opening), "$2.00 of this deposit was already taken back")

	c.operator("/api/admin/accounts/"+c.account+"/reversal", `{"reference":"`+opening+`","amount_cents":100,"refund_id":"re_1"}`)
	second = second.press(button, "amount", "1").shows(http.StatusConflict, staleTerms, "$9.48 remains")
	last := second.press(button).shows(http.StatusOK, "Took back $1.00", "The balance is $8.48")
	last.press(button).shows(http.StatusOK, "Took back $8.48")
	last.press(button).shows(http.StatusOK, "already reversed")
}

func TestOldPageRepeatsNoRefundOfAScript(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	before := c.openTab(c.accountPage, c.cookie)

	c.operator("/api/admin/accounts/"+c.account+"/reversal", `{"reference":"opening balance of `+c.account+`","amount_cents":100,"refund_id":"re_1"}`)
	before.press("Reverse deposit", "amount", "1").shows(http.StatusConflict, staleTerms, "Balance $11.48")
}

func TestOperatorMessagesFitThePage(t *testing.T) {
	t.Parallel()
	c := newConsole(t)
	const reverse = "do=reverse&reference=INV-1&amount="
	c.submit(c.accountPage, "do=deposit&reference=INV-1&amount=12,50", "no commas")
	c.submit(c.accountPage, "do=deposit&reference=INV-1&amount=99999999999999999999", "must be smaller")
	c.submit(c.accountPage, "do=deposit&reference=INV-1&amount=20")
	c.submit(c.accountPage, reverse+"21", "larger than the deposit")
	c.submit(c.accountPage, reverse+"12.50")
	c.submit(c.accountPage, reverse+"1", "$12.50 of this deposit")
	c.wantText(c.get(c.accountPage, c.cookie), "partly reversed", "takes up to $7.50")
	c.submit(c.accountPage, reverse+"1&refund_id=admin-page-1", "$1.00 of the $20.00")
	c.submit(c.accountPage, reverse+"1&refund_id=admin-page-1", "already reversed")
	c.submit(c.accountPage, reverse+"&refund_id=admin-page-2", "$6.50 of the $20.00")

	c.submit("/admin/settings", "do=review&set.free_quota_bytes=100", "100 bytes")
	c.wantText(c.get("/admin/api_logs?user_id=ann@example.com", c.cookie), "“User number” takes a value such as 123")
	c.submit(reportsPage, "do=block&reason=spam&link=https://other.example"+c.newShortLink("https://example.com/"), "if other.example is another site")

	c.submit(c.accountPage, "do=change&disabled=1")
	c.submit(c.accountPage, "do=invite", "Enable it in its settings", "!ringbin account")
}
