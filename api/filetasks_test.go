package api

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

func (b bucketDesk) filePage(key string) string {
	return b.page + "/file?" + url.Values{"key": {key}}.Encode()
}

// asGuest returns the desk of another account, and that account's id.
func (b bucketDesk) asGuest() (bucketDesk, string) {
	b.t.Helper()
	account := b.operator("/api/admin/accounts", `{"email":"ben@example.com","name":"Ben"}`)["id"]
	b.keys["guest"] = b.operator("/api/admin/accounts/"+account+"/apikeys", `{"name":"k"}`)["key"]
	b.cookie = b.login("guest")
	return b, account
}

func (b bucketDesk) setPolicy(statements ...string) {
	b.t.Helper()
	accessDesk{bucketDesk: b}.savePolicy(http.StatusSeeOther, b.page+"/policy", `{"Version":"2012-10-17","Statement":[`+strings.Join(statements, ",")+`]}`)
}

func TestNewNameStaysInItsFolder(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, tt := range []struct{ file, pick, to, want string }{
		{"docs/a", "docs/a", "b.txt", "docs/b.txt"},
		{"docs/c", "docs/c", "/c", "c"},
		{"docs/d", "docs/d", "/other/e", "other/e"},
		{"docs/f", "docs/f", "/", "f"},
	} {
		b.put(tt.file, "text")
		b.fill(http.StatusSeeOther, b.page+"?q=found+by+a+search", "do", "move", "pick", tt.pick, "to", tt.to)
		b.has(tt.want, "text")
		b.has(tt.file, "")
	}

	b.put("docs/old/a", "text")
	b.confirm(http.StatusSeeOther, b.page, b.fill(http.StatusOK, b.page, "do", "move", "pick", "docs/old/", "to", "new"), "Rename")
	b.has("docs/new/a", "text")
}

func TestSearchIncludesSubfolders(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"a/b/plan 1", "a/plans/other", "a/secret/plan 2", "a/secret/deep/plan 3", "z plan"} {
		b.put(key, "text")
	}
	b.lists("?q=plan", "z plan", "a/plans/", "a/b/plan 1", "a/secret/plan 2", "a/secret/deep/plan 3")
	b.lists("?q=plan&folder=a/secret/", "a/secret/plan 2", "a/secret/deep/plan 3")
	b.lists("?sort=size", "z plan", "a/")
	b.shows(b.page+"?q=plan&folder=a/", "4 matches", "b/plan 1", "!too many")

	guest, account := b.asGuest()
	statement := func(effect, prefix string) string {
		return fmt.Sprintf(`{"Effect":%q,"Principal":{"AWS":%q},"Action":"s3:ListBucket","Resource":"arn:aws:s3:::photos","Condition":{"StringLike":{"s3:prefix":%q}}}`, effect, account, prefix)
	}
	b.setPolicy(statement("Allow", "a/*"), statement("Deny", "a/secret/*"))
	guest.lists("?q=plan&folder=a/", "a/plans/", "a/b/plan 1")
	guest.shows(b.page+"?q=plan", "!plan 1", "!z plan")

	for i := range 5 { // together, the names of these folders exceed what a search keeps
		b.put("deep/"+strconv.Itoa(i)+strings.Repeat("/x", 500)+"/plan", "text")
	}
	b.shows(b.page+"?q=plan", "5 matches", "too many files or folders")
}

func TestFilePageRenamesAndDeletes(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"docs/a", "docs/taken", "docs/sub/kept"} {
		b.put(key, "text of "+key)
	}
	b.fill(http.StatusSeeOther, b.page+"?folder=docs/", "do", "folder", "name", "sub")
	leadsTo := func(want string, a response) {
		t.Helper()
		if got := a.header.Get("Location"); got != want {
			t.Errorf("the form leads to %s, want %s", got, want)
		}
	}

	const renamed = "docs/50% <b>"
	b.wantText(b.fill(http.StatusConflict, b.filePage("docs/a"), "do", "rename", "name", "taken"), "docs/taken already exists")
	b.fill(http.StatusBadRequest, b.filePage("docs/a"), "do", "rename", "name", "")
	leadsTo(b.filePage(renamed), b.fill(http.StatusSeeOther, b.filePage("docs/a"), "do", "rename", "name", "50% <b>"))
	b.has(renamed, "text of docs/a")
	b.wantOutcome(b.fill(http.StatusSeeOther, b.filePage("docs/a"), "do", "rename", "name", "again"), "Nothing was renamed")

	reader, _ := b.asGuest()
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "add", "role", "read", "who", "ben@example.com")
	reader.shows(b.filePage(renamed), "Next file", "!Rename", "!Delete 50%")
	reader.fill(http.StatusForbidden, b.filePage(renamed), "do", "rename", "name", "mine")
	reader.fill(http.StatusForbidden, b.filePage(renamed), "do", "drop")

	b.fill(http.StatusBadRequest, b.filePage("docs/sub/"), "do", "drop")
	leadsTo(b.page+"?folder=docs%2F", b.fill(http.StatusSeeOther, b.filePage(renamed), "do", "drop"))
	b.lists("?folder=docs/", "docs/sub/", "docs/taken")
	b.has("docs/sub/kept", "text of docs/sub/kept")
}

func TestFilePageLeadsToItsNeighbors(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	files := []string{"d/a", "d/ab", "d/ab1", "d/ab2", "d/ab3", "d/ab4", "d/m" + strings.Repeat("long", 200), "d/ü", "d/üb"}
	for _, key := range append([]string{"c", "d/", "d/b/x", "d/c/x", "d/e/x", "d/n/x", "e"}, files...) {
		b.put(key, "text")
	}

	for i, key := range files {
		want := map[string]string{}
		if i > 0 {
			want["prev"] = b.filePage(files[i-1])
		}
		if i < len(files)-1 {
			want["next"] = b.filePage(files[i+1])
		}

		got := map[string]string{}
		for _, m := range regexp.MustCompile(`rel="(prev|next)" href="([^"]*)"`).FindAllStringSubmatch(b.get(b.filePage(key), b.cookie).body, -1) {
			got[m[1]] = html.UnescapeString(m[2])
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%.20s leads to %v, want %v", key, got, want)
		}
	}

	guest, account := b.asGuest()
	b.setPolicy(`{"Effect":"Allow","Principal":{"AWS":"` + account + `"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}`)
	guest.shows(b.filePage("d/ab"), "Download", "!Next file", "!Previous file")
}

// newPhotoReader returns a browser that is logged in, and a bucket with 30 files in a nested folder.
func newPhotoReader(t *testing.T) (r *reader, b bucketDesk, folder string) {
	t.Helper()
	r = newReader(t)
	b = bucketDesk{desk: r.desk, cookie: r.login("hashbin"), page: "/dashboard/buckets/photos"}
	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	for i := range 30 {
		b.put(fmt.Sprintf("project/summer trip/IMG_2026_%04d.txt", i), "picture "+strconv.Itoa(i))
	}
	r.logIn()
	return r, b, b.page + "?folder=project/summer+trip/"
}

// The bar for selected files floats over a long list, and so must the forms that it opens.
func TestFormsForSelectedFilesOpenOnScreen(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r, _, folder := newPhotoReader(t)
	for _, screen := range []browser.Screen{browser.Screens[0], browser.Screens[2]} {
		for _, action := range []string{"move", "review"} {
			r.do("open the folder", browser.Emulate(screen), chromedp.Navigate(r.base+folder))
			button := `document.querySelector(".picked [value=` + action + `]")`
			r.eval(`document.querySelector("[name=pick]").checked = true`)
			r.eval(button + `.closest("details")?.setAttribute("open", "")`)

			if r.eval(button+`.getBoundingClientRect().bottom <= innerHeight`) != "true" {
				t.Errorf("%s: the button for %q is below the screen", screen.Name, action)
			}
			r.step("selected-" + action + "-" + screen.Name)
		}

		r.step("selected-drop-"+screen.Name, chromedp.Click(`[value="review"]`), chromedp.WaitVisible(`[value="drop"]`))
		if r.eval(`document.querySelector("[value=drop]").getBoundingClientRect().bottom <= innerHeight && document.body.scrollWidth <= innerWidth`) != "true" {
			t.Errorf("%s: the confirmation does not fit on the screen", screen.Name)
		}
	}
}

func TestFilesComeFirst(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r, b, folder := newPhotoReader(t)
	// The emulated screens have no toolbars, which take about this much of a real one.
	const toolbars = "130"
	const isVisible = `((e) => e.checkVisibility() && e.getBoundingClientRect().bottom <= innerHeight - ` + toolbars + `)`

	check := func(name string) {
		for screen, want := range map[browser.Screen]int{browser.Screens[0]: 10, browser.Screens[2]: 5} {
			r.step(name+"-"+screen.Name, browser.Emulate(screen), chromedp.Navigate(r.base+folder))
			r.until("the script", `!document.getElementById("all").hidden`)
			got, err := strconv.Atoi(r.eval(`[...document.querySelectorAll("table.files tbody tr")].filter(` + isVisible + `).length`))
			t.Logf("%s, %s: %d files", name, screen.Name, got)
			if err != nil || got < want {
				t.Errorf("%s, %s: %d files on the first screen, want %d (%v)", name, screen.Name, got, want, err)
			}
			if r.eval(`document.querySelector("tbody th").getBoundingClientRect().left < document.querySelector("[name=pick]").getBoundingClientRect().right`) == "true" {
				t.Errorf("%s, %s: a name covers its checkbox", name, screen.Name)
			}
			if r.eval(isVisible+`(document.getElementById("deleted-files"))`) != "true" {
				t.Errorf("%s, %s: the link to deleted files is not on the first screen", name, screen.Name)
			}
		}
	}
	check("plain")

	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.fill(http.StatusSeeOther, b.page, "do", "open")
	withS3Client(b).setLifecycle(expiryRule("old", "project/", 30))
	check("configured")
}

func TestFileTasksInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r, b, folder := newPhotoReader(t)
	isAt := func(name string) {
		t.Helper()
		r.until(name, `document.readyState === "complete" && document.title.startsWith("`+name+`")`)
	}

	for i, screen := range []browser.Screen{browser.Screens[0], browser.Screens[2]} {
		name := func(offset int) string { return fmt.Sprintf("IMG_2026_%04d.txt", 3*i+offset) }
		r.do("open the folder", browser.Emulate(screen), chromedp.Navigate(r.base+folder))
		r.step("upload-"+screen.Name, chromedp.Click("summary.main"), chromedp.WaitVisible(`[data-pick=files]`))
		r.open(folder)
		r.eval(`Object.defineProperty(navigator, "clipboard", {value: {writeText: async (s) => { window.copied = s; }}})`)
		r.step("copied-"+screen.Name, chromedp.Click(chromedp.CSS(`[aria-label="Copy link to `+name(0)+`"]`)), chromedp.WaitVisible("#copied code"))
		if link := r.eval("window.copied"); !strings.Contains(link, "X-Amz-Expires=86400&") || request(t, http.MethodGet, link, "").body != "picture "+strconv.Itoa(3*i) {
			t.Errorf("the clipboard has %s", link)
		}

		r.open(b.filePage("project/summer trip/" + name(0)))
		r.do("go on", chromedp.Click("[rel=next]"))
		isAt(name(1))
		r.step("rename-"+screen.Name, chromedp.Click(".head summary"), chromedp.WaitVisible("#name"))
		r.eval(`document.getElementById("name").value = ""`)
		r.do("rename", chromedp.SendKeys("#name", "beach.txt\r"))
		isAt("beach.txt")
		r.step("delete-"+screen.Name, chromedp.Click(".head summary.risky"), chromedp.WaitVisible("[value=drop]"))
		r.do("delete", chromedp.Click("[value=drop]"), chromedp.WaitVisible("table.files"))
		b.has("project/summer trip/"+name(1), "")
		b.has("project/summer trip/beach.txt", "")
	}
	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}

	r.open(folder)
	b.fill(http.StatusSeeOther, b.filePage("project/summer trip/IMG_2026_0000.txt"), "do", "drop")
	r.do("copy the link of a deleted file", chromedp.Click(`[aria-label="Copy link to IMG_2026_0000.txt"]`), chromedp.WaitVisible("#copied .bad"))

	r.do("share without scripts", disableScripts(true), chromedp.Navigate(r.base+folder), chromedp.Click(`[aria-label="Share IMG_2026_0002.txt"]`), chromedp.WaitVisible("#share"))
}
