package api

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// A user previews, locks, undeletes and erases versions: on a desktop with JavaScript, and on a phone without.
func TestVersionsInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, screen := range []browser.Screen{browser.Screens[0], browser.Screens[2]} {
		t.Run(screen.Name, func(t *testing.T) {
			t.Parallel()
			r := newReader(t)
			r.do("choose the screen", browser.Emulate(screen))
			r.logIn()
			r.do("choose JavaScript", disableScripts(strings.HasPrefix(screen.Name, "phone")))
			manageVersions(r)
		})
	}
}

func manageVersions(r *reader) {
	b := bucketDesk{desk: r.desk, cookie: r.login("hashbin"), page: "/dashboard/buckets/photos"}
	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "locks")
	b.operator("/api/admin/accounts", `{"email":"bob@example.com","name":"Bob"}`)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "add", "who", "bob@example.com", "role", "read")
	for _, key := range []string{"Tax 2026/return.txt", "Tax 2026/Résumé.txt", "notes about the last quarter.txt"} {
		b.put(key, "first")
		b.put(key, "second")
	}
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "Tax 2026/")
	versions := chromedp.Navigate(r.base + b.page + "/versions")

	r.step("lock", versions, chromedp.Click(`tbody tr:last-child summary`), chromedp.WaitVisible("#until1"))
	r.eval(`document.getElementById("until1").value = "` + time.Now().AddDate(0, 0, 3).Format(time.DateOnly) + `"`)
	r.do("press Enter in the date", chromedp.Focus("#until1"), chromedp.KeyEvent("\r"))
	r.step("after-enter")
	b.shows(b.page+"/versions", "!locked until")
	r.step("erase-one", versions, chromedp.Click(`tbody tr:last-child summary.risky`), chromedp.WaitVisible(`tbody tr:last-child [value=erase]`))

	r.step("version", chromedp.Click(`tbody tr:last-child th a`), chromedp.WaitVisible("#code"))
	r.step("undelete", versions, chromedp.Click(`[aria-label="Undelete Tax 2026/"]`), chromedp.WaitVisible(`[name=deletion]`))
	r.step("undeleted", chromedp.Click(`[value=undelete]`), chromedp.WaitVisible("#outcome"))
	b.has("Tax 2026/return.txt", "second")

	r.step("publish", chromedp.Click(`.head summary`), chromedp.WaitVisible(`[value=share]`))
	r.step("erase", versions, chromedp.Click(`a[href$="/erase"]`), chromedp.WaitVisible(`button.long[value=erase]`))
	r.step("erased", chromedp.Click(`[value=erase]`), chromedp.WaitVisible("#outcome"))
	if ids := b.ids(""); len(ids) != 3 {
		r.t.Errorf("the versions %q are left, want the three current ones", ids)
	}

	r.step("member", chromedp.Navigate(r.base+b.page+"/settings"), chromedp.Click(`summary[aria-label^=Remove]`), chromedp.WaitVisible(`[value=remove]`))
	r.do("remove the member", chromedp.Click(`[value=remove]`), chromedp.WaitVisible("#outcome"))
	b.shows(b.page+"/settings", "!bob@example.com")
	r.step("dead-link", chromedp.Navigate(r.base+"/photos/private.txt"))
}

func TestUploadRepeatsNoRefusedFormInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	b := bucketDesk{desk: r.desk, cookie: r.login("hashbin"), page: "/dashboard/buckets/photos"}
	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	file := filepath.Join(t.TempDir(), "new.txt")
	if err := os.WriteFile(file, []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}

	r.logIn()
	r.open(b.page)
	r.eval(`(document.getElementById("name").value = "/", document.querySelector("[value=folder]").click(), 0)`)
	r.until("the refusal", `document.querySelector(".wrong") && document.getElementById("drop")?.hidden === false`)
	r.do("upload", chromedp.SetUploadFiles(`#upload [name=file]`, []string{file}))
	r.until("the list", `document.querySelector("table")?.textContent.includes("new.txt") && document.getElementById("drop")?.hidden === false`)

	if got := r.eval(`document.querySelectorAll(".wrong").length + ", " + document.getElementById("sum").textContent`); got != "0, 1 of 1 file uploaded" {
		t.Errorf("errors and outcome: %s", got)
	}
}
