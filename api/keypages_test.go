package api

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"testing"
	"time"

	"ringbin/node/openid"
	"ringbin/testcluster/wait"
)

func TestKeyFormsReportTheirResult(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	older := d.openTab("/dashboard/keys", d.login("hashbin")).follow("ShareX")
	older.press("Rename", "name", "phone").shows(http.StatusOK, "Renamed the key “ShareX” to “phone”")
	older.press("Rename").shows(http.StatusOK, "Nothing was saved", "!ShareX ·")
	older.press("Rename", "name", "tablet").shows(http.StatusConflict, "The name was changed to “phone”").press("Rename").shows(http.StatusOK, "“phone” to “tablet”")

	older.press("Revoke “ShareX”").shows(http.StatusOK, "Revoked the key “tablet”")
	older.press("Revoke “ShareX”").shows(http.StatusOK, "had already expired or been revoked")
}

func TestCreateFormsCarryTheirAccount(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	bob := d.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)["id"]
	d.keys["bob"] = d.operator("/api/admin/accounts/"+bob+"/apikeys", `{"name":"k"}`)["key"]

	for path, button := range map[string]string{"/dashboard/bins": "Create bin", "/dashboard/keys": "Create key", "/api_keys.php": "Create token"} {
		page := d.openTab(path, d.login("hashbin"))
		page.cookie = d.login("bob")
		name := "typed on " + path
		refused := page.press(button, "name", name).shows(http.StatusConflict, "You are logged in as Bob. If you agree", "!"+name)
		refused.press(button).shows(http.StatusOK, name)
	}
}

func TestKeysSessionsAndTokensArePaged(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.setSettings(`{"keys_max":100}`)
	var cookie string
	for n := range 51 {
		d.operator("/api/admin/accounts/"+d.account+"/apikeys", fmt.Sprintf(`{"name":"more-%d","api":"pastewizard"}`, n))
		cookie = d.login("hashbin")
	}

	d.openTab("/dashboard/keys", cookie).follow("Next").shows(http.StatusOK, "Page 2 · 56 in total", "!All JSON")
	d.openTab("/api_keys.php", cookie).shows(http.StatusOK, "53 active tokens", "!more-50").follow("Next").shows(http.StatusOK, "Page 2 · 53 in total", "more-50")
	d.openTab("/admin/api_tokens", d.asOperator()).follow("Next").press("Save", "name", "last").shows(http.StatusOK, "Saved token 53, “last”", "Page 2 · 53 in total")

	second := d.openTab("/dashboard/account", cookie).follow("Next").shows(http.StatusOK, "Page 2 · 51 in total")
	second.press("Log out everywhere").shows(http.StatusOK, "Revoked 51 sessions")
	second.cookie = d.login("hashbin")
	second.press("Revoke").shows(http.StatusOK, "had already expired or been revoked")
}

func TestTokenFormAppliesOnlyItsEdits(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.operator("/api/admin/accounts/"+d.account+"/apikeys", `{"name":"ci","api":"pastewizard","scopes":["read","admin"],"rate_limit_per_minute":60}`)
	older := d.openTab("/admin/api_tokens", d.asOperator())
	older.press("Save").shows(http.StatusOK, "Nothing was saved")
	older.press("Save", "scope_admin", "", "rate_limit_per_minute", "5").shows(http.StatusOK, "Scopes: read. Requests: 5 per minute")

	older.press("Save", "name", "renamed", "scope_write", "1").shows(http.StatusOK, "Saved token 3, “renamed”. Scopes: read, write. Requests: 5 per minute")
	refused := older.press("Save", "rate_limit_per_minute", "9").shows(http.StatusConflict, "The rate limit was changed to “5”")
	refused.press("Save").shows(http.StatusOK, "“renamed”. Scopes: read, write. Requests: 9 per minute")
	d.openTab("/admin/activity", older.cookie).shows(http.StatusOK, "from 5 to 9")

	older.press("Revoke “ci”").shows(http.StatusOK, "Revoked token 3, “renamed”")
	older.press("Revoke “ci”").shows(http.StatusOK, "had already been revoked")
	older.press("Save", "name", "late").shows(http.StatusNotFound, "has been revoked")
}

func TestAdminScopeIsConfirmed(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	wantRole := func(isAdmin bool) {
		t.Helper()
		if a, err := d.n.Service().Accounts.ByID(d.account); err != nil || a.Admin != isAdmin {
			t.Fatalf("administrator: %t, %v", a.Admin, err)
		}
	}
	page := d.openTab("/admin/api_tokens", d.asOperator())
	page.press("Create token", "name", "root").shows(http.StatusBadRequest, "Enter the email address")
	page.press("Create token", "name", "root", "user_id", "nobody@example.com").shows(http.StatusNotFound, "no account with the email address")

	question := page.press("Create token", "name", "root", "user_id", "ann@example.com", "scope_admin", "1")
	question.shows(http.StatusOK, "This makes ann@example.com an administrator", "!re-enables")
	wantRole(false)
	question.press("Grant the admin scope").shows(http.StatusOK, "Your new token", "read, write, admin")
	wantRole(true)
	d.openTab("/admin/activity", page.cookie).shows(http.StatusOK, "administrator: ")

	question = page.press("Save", "scope_admin", "1").shows(http.StatusOK, "already an administrator")
	request(t, http.MethodPatch, d.base+"/api/admin/accounts/"+d.account, `{"role":"user"}`, "X-Admin-Token", d.n.AdminToken())
	again := question.press("Grant the admin scope").shows(http.StatusOK, "This makes", "re-enables the admin scope of 1 other token")
	wantRole(false)
	again.press("Grant the admin scope").shows(http.StatusOK, "Its account is an administrator")
	wantRole(true)
}

func TestAPILogShowsTimesThatItsFilterTakes(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	request(t, http.MethodGet, d.base+"/api/v1/paste.php?hash=aaaaaaaa", "", "Authorization", "Bearer "+d.keys["reader"])

	cookie, cell := d.asOperator(), regexp.MustCompile(`<td class="num">(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d)</td>`)
	var shown []string
	wait.For(t, 10*time.Second, "the request is logged", func() bool {
		shown = cell.FindStringSubmatch(d.get("/admin/api_logs", cookie).body)
		return shown != nil
	})
	at, err := time.Parse(time.DateTime, shown[1])
	if err != nil {
		t.Fatal(err)
	}

	filter := url.Values{"from": {shown[1]}, "to": {at.Add(time.Second).Format(time.DateTime)}}
	d.openTab("/admin/api_logs?"+filter.Encode(), cookie).shows(http.StatusOK, "paste.php 404")
}

func TestConnectingALoginNamesItsAccountAndResult(t *testing.T) {
	t.Parallel()
	o := newOffice(t, openid.Config{})
	bob := o.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)["id"]
	o.keys["bob"] = o.operator("/api/admin/accounts/"+bob+"/apikeys", `{"name":"k"}`)["key"]
	cookie := o.login("hashbin")

	page := o.openTab("/dashboard/account", cookie)
	page.cookie = o.login("bob")
	page.press("Connect Acme account").shows(http.StatusConflict, "You are logged in as Bob")

	page.cookie = cookie
	page.after(o.connect(cookie, cookie, claims{"sub": "4711"})).shows(http.StatusOK, "The Acme login of 4711 is connected to this account")
}
