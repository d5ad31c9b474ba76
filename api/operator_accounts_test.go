package api

import (
	"fmt"
	"html"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

var markup = regexp.MustCompile(`<[^>]*>`)

// mainText returns the words in the main part of a page, separated by single spaces.
func mainText(a response) string {
	_, content, _ := strings.Cut(a.body, "<main")
	return strings.Join(strings.Fields(html.UnescapeString(markup.ReplaceAllString(content, " "))), " ")
}

// awaitTexts reloads a page until it has all texts, and none of those that begin with "!".
func (d *desk) awaitTexts(path, cookie string, texts ...string) {
	d.t.Helper()
	wait.Until(d.t, 30*time.Second, path, func() string {
		page := mainText(d.get(path, cookie))
		for _, text := range texts {
			if absent, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(page, absent) == isAbsent {
				return fmt.Sprintf("want %q in: %s", text, page)
			}
		}
		return ""
	})
}

// fillBuckets gives the account a public bucket with two objects, and a bucket with a locked and an unlocked version.
func (d *desk) fillBuckets() {
	d.t.Helper()
	cookie := d.login("hashbin")
	for _, b := range []objects.NewBucket{{Name: "photos", Public: true}, {Name: "vault", Lock: true}} {
		if _, err := d.n.Service().Objects.CreateBucket(d.t.Context(), d.caller(cookie), b); err != nil {
			d.t.Fatal(err)
		}
	}
	held := meta.ObjectProperties{Lock: meta.ObjectLock{Hold: true}}
	for i, w := range []objects.Write{{Bucket: "photos", Key: "a"}, {Bucket: "photos", Key: "b"}, {Bucket: "vault", Key: "a"}, {Bucket: "vault", Key: "b", Properties: held}} {
		d.putObject(cookie, w, strings.Repeat(fmt.Sprint(i), 1024))
	}
}

// The operator finds an account by its email address, and sees its quotas, buckets and access key ids.
func TestOperatorSeesAccounts(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.fillBuckets()
	d.operator("/api/admin/accounts", `{"email":"joann@example.com","name":"Jo"}`)
	s3 := d.operator("/api/admin/accounts/"+d.account+"/apikeys", `{"name":"restic","api":"s3"}`)
	operator, page := d.asOperator(), "/admin/accounts/"+d.account
	d.awaitTexts("/admin/accounts?q=Ann@Example.com", operator, "ann@example.com 4 KiB 10 GiB for free content $12.48", "!joann")
	d.awaitTexts("/admin/accounts?q=nn@example", operator, " ann@example.com", "joann@example.com")
	if a := d.get("/admin/accounts/ann@example.com", operator); a.header.Get("Location") != page {
		t.Errorf("the address leads to %q (%d)", a.header.Get("Location"), a.status)
	}
	if a := d.get("/admin/accounts/bob@example.com", operator); a.status != http.StatusNotFound || !strings.Contains(a.body, "bob@example.com") {
		t.Errorf("an unknown address: %d %s", a.status, mainText(a))
	}
	d.awaitTexts(page, operator, "Quota for free content 10 GiB 4 KiB used", "default: 10 GiB for free content", "photos public 2 KiB", "vault private locked 2 KiB", "restic "+s3["id"], "Deposit", "!"+s3["key"])

	d.set(privateServer)
	d.set(`{"free_quota_bytes":0}`)
	d.awaitTexts(page, operator, "Quota unlimited", "default: unlimited", "!Balance", "!Deposit for")
	d.post(page, "do=change&name=Ann&quota=200GiB", operator)
	d.awaitTexts("/admin/accounts", operator, "4 KiB 200 GiB custom", "0 bytes unlimited", "!$")
}

// The operator pages through the buckets of all accounts, and sets and removes a bucket's quota.
func TestOperatorManagesBuckets(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.fillBuckets()
	operator := d.asOperator()
	d.awaitTexts("/admin/buckets", operator, "photos public ann@example.com 2 2 KiB none", "vault private locked ann@example.com", "!Next")
	for _, c := range []struct {
		typed  string
		status int
		shown  string
	}{
		{"1.5GiB", http.StatusSeeOther, "Quota 1.5 GiB set by the operator"},
		{"5", http.StatusBadRequest, "Quota 1.5 GiB"},
		{"-5GiB", http.StatusBadRequest, "Quota 1.5 GiB"},
		{"", http.StatusSeeOther, "Quota none"},
	} {
		if a := d.post("/admin/buckets/photos", "do=quota&quota="+c.typed, operator); a.status != c.status {
			t.Errorf("%q: %d %s", c.typed, a.status, mainText(a))
		}
		d.awaitTexts("/admin/buckets/photos", operator, c.shown)
	}
	user := d.login("hashbin")
	for _, path := range []string{"/admin/buckets", "/admin/buckets/photos", "/admin/accounts/" + d.account + "/delete"} {
		if a := d.get(path, user); !strings.HasPrefix(a.header.Get("Location"), "/admin/login") {
			t.Errorf("%s for a user: %d", path, a.status)
		}
	}

	other := &desk{t: t, n: d.n, base: d.base}
	id := d.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)["id"]
	other.keys = map[string]string{"hashbin": d.operator("/api/admin/accounts/"+id+"/apikeys", `{"name":"b"}`)["key"]}
	bob := other.caller(other.login("hashbin"))
	for i := range state.PageMax - 1 {
		if _, err := d.n.Service().Objects.CreateBucket(t.Context(), bob, objects.NewBucket{Name: fmt.Sprintf("bob-%02d", i)}); err != nil {
			t.Fatal(err)
		}
	}
	d.awaitTexts("/admin/buckets", operator, "bob-00 private bob@example.com", "photos", "!vault", "101 in total Next")
	d.awaitTexts(regexp.MustCompile(`/admin/buckets\?cursor=[^"&]+`).FindString(d.get("/admin/buckets", operator).body), operator, "vault", "!photos", "!Next")
}

// A deletion needs confirmation and can be undone. After the grace period it keeps locked versions, and can only be stopped.
func TestOperatorDeletesAccount(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	d.fillBuckets()
	operator, page := d.asOperator(), "/admin/accounts/"+d.account
	submit := func(path, form string, status int) {
		t.Helper()
		if a := d.post(path, form, operator); a.status != status {
			t.Fatalf("%s: %d %s", form, a.status, mainText(a))
		}
	}
	keyWorks := func(want bool) {
		t.Helper()
		if a := request(t, http.MethodGet, d.base+"/api/balance", "", "Authorization", "Bearer "+d.keys["hashbin"]); (a.status == http.StatusOK) != want {
			t.Fatalf("the account's key gets %d", a.status)
		}
	}
	const confirmed = "do=delete&typed=ann@example.com"
	d.awaitTexts(page+"/delete", operator, "24 hours", "Stored data 4 KiB Buckets 2 Objects 4 Keys", "1 locked version, 1 with a legal hold", "$12.48 is not refunded")
	submit(page+"/delete", "do=delete&typed=Ann", http.StatusBadRequest)
	keyWorks(true)
	submit(page+"/delete", confirmed, http.StatusSeeOther)
	keyWorks(false)
	d.awaitTexts(page, operator, "You can undo the deletion until", "Objects 4", "!Create key", "!Save")
	d.awaitTexts("/admin/accounts", operator, "Ann deletion scheduled")
	submit(page, "do=undo", http.StatusSeeOther)
	keyWorks(true)

	d.set(`{"deletion_grace_seconds":1}`)
	submit(page+"/delete", confirmed, http.StatusSeeOther)
	d.awaitTexts(page, operator, "Waiting for object locks", "Buckets 1 Objects 1", "1 locked version", "!Undo deletion", "!photos")
	submit(page, "do=undo", http.StatusConflict) // from a page that was opened during the grace period
	keyWorks(false)
	submit(page, "do=stop", http.StatusSeeOther)
	keyWorks(true)

	bob := "/admin/accounts/" + d.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob","balance_cents":5}`)["id"]
	submit(bob+"/delete", "do=delete&typed=bob@example.com", http.StatusSeeOther)
	d.awaitTexts(bob, operator, "Deleted account", "$0.05 stays in the ledger")
	d.awaitTexts("/admin/accounts", operator, "Ann", "!Bob")
}

// In a browser, on a desktop and on a phone, the operator limits a bucket and deletes an account. Every page fits the screen.
func TestOperatorManagesAccountInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	r.fillBuckets()
	r.operator("/api/admin/accounts/"+r.account+"/apikeys", `{"name":"restic","api":"s3"}`)
	r.open("/admin/login")
	r.do("log in", chromedp.SendKeys("#token", r.n.AdminToken()+"\r"), chromedp.WaitVisible("#nodes"))
	for _, screen := range []browser.Screen{browser.Screens[0], browser.Screens[2]} {
		sees := func(name, text string) {
			t.Helper()
			r.until(name, fmt.Sprintf(`document.readyState === "complete" && document.querySelector("main").innerText.replace(/\s/g, " ").includes(%q)`, text))
			if r.eval(`document.documentElement.scrollWidth > document.documentElement.clientWidth`) == "true" {
				t.Errorf("%s is wider than %s", name, screen.Name)
			}
			if dir := os.Getenv("RINGBIN_SCREENS"); filepath.IsAbs(dir) {
				picture, err := chromedp.Run(r.ctx, chromedp.FullScreenshot(100))
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, "operator-"+name+"_"+screen.Name+".png"), picture, 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		r.do("open the buckets", browser.Emulate(screen), chromedp.Navigate(r.base+"/admin/accounts"), chromedp.Click(`.sub a[href="/admin/buckets"]`))
		sees("buckets", "vault")
		r.do("set a quota", chromedp.Click(`a[href="/admin/buckets/photos"]`), chromedp.SetValue("#quota", "200GiB"), chromedp.Click(`button[value="quota"]`))
		r.until("the quota is saved", `!!document.getElementById("outcome")`)
		sees("bucket", "200 GiB")
		r.do("search", chromedp.Navigate(r.base+"/admin/accounts"), chromedp.SendKeys("#q", "ann@example.com\r"))
		r.until("the result", `location.search`)
		sees("accounts", "10 GiB")
		r.do("open the account", chromedp.Click("tbody a"))
		sees("account", "2 KiB of 200 GiB")
		r.do("ask to delete it", chromedp.Click(`a[href$="/delete"]`))
		sees("delete", "is not refunded")
		r.do("confirm", chromedp.SendKeys("#typed", "ann@example.com\r"), chromedp.Click(`button[value="delete"]`))
		sees("scheduled", "scheduled for deletion")
		r.do("undo", chromedp.Click(`button[value="undo"]`), chromedp.WaitVisible("#quota"))
	}
	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}
}
