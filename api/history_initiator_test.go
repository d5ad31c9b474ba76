package api

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/node/openid"
	"ringbin/testcluster/wait"
)

// awaitActivity waits until one row of the page "Activity" contains all parts.
func (d *desk) awaitActivity(cookie string, parts ...string) {
	d.t.Helper()
	wait.Until(d.t, 30*time.Second, "a row with "+strings.Join(parts, " and "), func() string {
		var all strings.Builder
		for row := range strings.SplitSeq(d.get("/admin/activity", cookie).body, "<tr>") {
			text := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(row, ""))
			missing := false
			for _, part := range parts {
				missing = missing || !strings.Contains(text, part)
			}
			if !missing {
				return ""
			}
			all.WriteString(text)
		}
		return all.String()
	})
}

func TestActivitySaysWhoChangedWhat(t *testing.T) {
	t.Parallel()
	o := newOffice(t, openid.Config{RolesClaim: "roles", OperatorRole: "ops"})
	logIn := func(name string) string {
		return cookieIn(o.through(asOperator, claims{"sub": name, "email": name + "@example.com", "email_verified": true, "roles": "ops"}), operatorCookie)
	}
	olga, piet, token := logIn("olga"), logIn("piet"), o.asOperator()
	account := "/admin/accounts/" + o.account

	o.patch("/api/admin/settings", `{"price_cents_per_gib_month":3}`)
	o.post("/admin/settings", "do=apply&set.price_cents_per_gib_month=77", olga)
	o.post("/admin/settings", "do=apply&set.price_cents_per_gib_month=5", piet)
	o.post(account, "do=deposit&amount=20&reference=INV-3", olga)
	o.post(account, "do=reverse&reference=INV-3", piet)
	o.post(account, "do=key&name=spare&api=paste69", piet)
	o.patch("/api/admin/accounts/"+o.account, `{"name":"Anna","quota_bytes":2048}`)

	o.awaitActivity(token, "price_cents_per_gib_month: from 3 to 77", "By: olga@example.com")
	o.awaitActivity(token, "price_cents_per_gib_month: from 77 to 5", "By: piet@example.com")
	o.awaitActivity(token, "$20.00 was deposited", "By: olga@example.com")
	o.awaitActivity(token, "was reversed", "By: piet@example.com")
	o.awaitActivity(token, "piet@example.com created the key “spare”")
	o.awaitActivity(token, "name: from Ann to Anna", "quota: from default to 2KiB", "By: admin token")

	events := request(t, http.MethodGet, o.base+"/api/admin/cluster/events", "", "X-Admin-Token", o.n.AdminToken()).body
	if want := `"by":"piet@example.com","changes":[{"name":"price_cents_per_gib_month","old":"77","new":"5","secret":false}]`; !strings.Contains(events, want) {
		t.Errorf("the API lacks %s in %s", want, events)
	}

	t.Run("a changed name invalidates the cookie", func(t *testing.T) {
		t.Parallel()
		const inName = len(operatorCookie+"=") + 14
		if a := o.get("/admin/activity", olga[:inName]+"AAAA"+olga[inName+4:]); a.status != http.StatusSeeOther {
			t.Errorf("status %d", a.status)
		}
	})
}

func TestActivityNamesAnAdministrator(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ben := d.operator("/api/admin/accounts", `{"email":"ben@example.com","name":"Ben"}`)["id"]
	d.keys["ben"] = d.operator("/api/admin/accounts/"+ben+"/apikeys", `{"name":"root","api":"pastewizard","scopes":["admin"]}`)["key"]
	for _, call := range [][2]string{{"token_edit.php", `{"token_id":1,"rate_limit_per_minute":9}`}, {"token_revoke.php", `{"token_id":1}`}} {
		a := request(t, http.MethodPost, d.base+"/api/v1/"+call[0], call[1], "Authorization", "Bearer "+d.keys["ben"], "Content-Type", "application/json")
		if a.status != http.StatusOK {
			t.Fatalf("%s: %d %s", call[0], a.status, a.body)
		}
	}

	cookie := d.asOperator()
	d.awaitActivity(cookie, "The account Ben was changed", "administrator: from false to true", "By: admin token")
	d.awaitActivity(cookie, "of Ann was changed", "rate per minute: from 0 to 9", "By: Ben (administrator)")
	d.awaitActivity(cookie, "Ben revoked the key", "for Ann")
}
