package api

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// A second master key would end the first one, so the page of that key asks before.
func TestMasterKeyIsReplacedOnPurpose(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	works := func(key string) bool {
		return request(t, http.MethodGet, d.base+"/v3/c", "", "X-Master-Key", key).status == http.StatusOK
	}
	for _, c := range []struct{ page, do, cookie string }{{"/dashboard/keys", "create", cookie}, {"/admin/accounts/" + d.account, "key", d.asOperator()}} {
		if a := d.post(c.page, "api=jsonbin&name=n&do="+c.do, c.cookie); a.status != http.StatusConflict || !strings.Contains(a.body, "To replace it") {
			t.Errorf("%s: %d %s", c.page, a.status, a.body)
		}
	}
	if !works(d.keys["master"]) {
		t.Fatal("the master key has ended")
	}
	row, _, _ := strings.Cut(d.get("/dashboard/keys", cookie).body, ">master</a>")
	page := row[strings.LastIndex(row, `href="`)+len(`href="`) : len(row)-1]
	made := d.post(page, "do=replace", cookie)
	set, _, _ := strings.Cut(made.header.Get("Set-Cookie"), ";")
	_, key, _ := strings.Cut(set, "=")
	if key, _ = url.QueryUnescape(key); made.status != http.StatusSeeOther || works(d.keys["master"]) || !works(key) {
		t.Errorf("%s: %d %v", page, made.status, made.header)
	}
	if !strings.Contains(d.get("/dashboard/keys", cookie).body, ">master</a>") {
		t.Error("the new key has no name")
	}
}

// A refused form keeps what was typed, and the forms beside it what is stored.
func TestRefusedFormLeavesOthers(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie, page := d.asOperator(), "/admin/accounts/"+d.account
	if a := d.post(page, "do=deposit&amount=12.50&reference=invoice+17", cookie); a.status != http.StatusSeeOther {
		t.Fatalf("%d %s", a.status, a.body)
	}
	a := d.post(page, "do=deposit&amount=13&reference=invoice+17", cookie)
	for _, want := range []string{"This reference was already used", `value="13"`, `value="invoice 17"`, `value="Ann"`, `value="ann@example.com"`} {
		if !strings.Contains(a.body, want) {
			t.Errorf("%d, without %s: %s", a.status, want, a.body)
		}
	}
}

// So do lists to choose from, and checkboxes.
func TestRefusedFormKeepsChoices(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	a := d.post("/dashboard/keys", "do=create&api=s3&days=365&name=", d.login("hashbin"))
	for _, want := range []string{`value="s3" checked>`, `<option value="365" selected>`} {
		if !strings.Contains(a.body, want) || strings.Contains(d.get("/dashboard/keys", d.login("hashbin")).body, want) {
			t.Errorf("%d, without %s alone: %s", a.status, want, a.body)
		}
	}
	a = d.post("/admin/accounts/"+d.account, "do=change&name=Ann&quota=x&disabled=1", d.asOperator())
	if !strings.Contains(a.body, `name="disabled" value="1" checked`) || strings.Contains(a.body, `name="admin" value="1" checked`) {
		t.Errorf("%d %s", a.status, a.body)
	}
}

// A form that changes how long something is kept changes nothing unless somebody chooses a time.
func TestKeptAsItIs(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("paste69")
	long := "example.com/?state=" + strings.Repeat("a", 4000) + "&end=1"
	if a := d.post("/dashboard/links", url.Values{"do": {"shorten"}, "target": {long}, "expires_in": {"90d"}}.Encode(), cookie); a.status != http.StatusSeeOther {
		t.Fatalf("%d %s", a.status, a.body)
	}
	links := d.get("/dashboard/links", cookie).body
	at := strings.Index(links, "/dashboard/links/")
	if at < 0 || strings.Contains(links, `maxlength="2048"`) {
		t.Fatal(links)
	}
	page := links[at : at+len("/dashboard/links/abcdef")]
	before := d.get(page, cookie).body
	if !strings.Contains(before, ">in 89") && !strings.Contains(before, ">in 90") || !strings.Contains(before, `<option value="">No change</option>`) || !strings.Contains(before, "end=1") {
		t.Errorf("%s: %s", page, before)
	}
	if a := d.post(page, "do=keep&expires_in=", cookie); a.status != http.StatusSeeOther || d.get(page, cookie).body != before {
		t.Errorf("%s: %d, and it is no longer kept as long", page, a.status)
	}
}
