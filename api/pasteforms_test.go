package api

import (
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

func encodePairs(pairs []string) string {
	form := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		form.Set(pair[0], pair[1])
	}
	return form.Encode()
}

// wantResponse checks the status of a page, and parts of its HTML.
func (d *desk) wantResponse(a response, status int, parts ...string) response {
	d.t.Helper()
	if a.status != status {
		d.t.Fatalf("status %d, want %d: %s", a.status, status, a.body)
	}
	for _, part := range parts {
		if !strings.Contains(strings.ReplaceAll(a.body, "\u00a0", " "), part) {
			d.t.Errorf("the page lacks %s: %s", part, a.body)
		}
	}
	return a
}

func TestPasteNeverChangesItsOwner(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	guest, _ := b.asGuest()
	form := append(b.hiddenOf(b.get("/", b.cookie), `id="compose"`), "content", "my <text>", "filename", "mine.txt", "expires_in", "7d")

	// The page that asks for a login keeps the terms, so sending it again without one fails too.
	ended := b.wantResponse(b.compose("", form...), http.StatusForbidden, "session has expired", "my &lt;text&gt;")
	again := append(b.hiddenOf(ended, "Submit again"), "content", "my <text>")
	b.wantResponse(b.compose("", again...), http.StatusForbidden)

	other := b.wantResponse(b.compose(guest.cookie, form...), http.StatusConflict, "You are logged in as", "my &lt;text&gt;", `value="mine.txt"`, `value="7d" selected`)
	if n := b.n.Service().Pastes.Stats().Pastes; n != 0 {
		t.Fatalf("%d pastes were created", n)
	}

	b.wantResponse(b.compose(b.login("hashbin"), again...), http.StatusSeeOther)
	b.wantResponse(b.compose(guest.cookie, append(b.hiddenOf(other, `id="compose"`), "content", "agreed")...), http.StatusSeeOther)
	b.wantResponse(b.compose("", append(b.hiddenOf(b.get("/", ""), `id="compose"`), "content", "anonymous")...), http.StatusSeeOther)
}

func TestFrontPagePromisesOnlyPossiblePeriods(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	older := b.hiddenOf(b.get("/", b.cookie), `id="compose"`)
	b.set(`{"paste69":{"key_min_days":8,"key_max_days":40,"retention_reference":1000}}`)

	secret := append(older, "content", "text", "password", "tulip-42", "burn", "1", "private", "true")
	refused := b.wantResponse(b.compose(b.cookie, secret...), http.StatusConflict,
		"kept for 8 to 40 days", `value="30d"`, `placeholder="Type it again" required`, `name="burn" value="1" checked`, `value="true" selected`)
	if strings.Contains(refused.body, `value="90d"`) || strings.Contains(refused.body, "tulip-42") {
		t.Errorf("the page offers 90 days, or repeats the password: %s", refused.body)
	}

	large := append(b.hiddenOf(refused, `id="compose"`), "content", strings.Repeat("x", 1000), "expires_in", "30d")
	b.wantResponse(b.compose(b.cookie, large...), http.StatusBadRequest, "kept for at most 8 days")
}

func TestUploadFormChargesNoUnseenPrice(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	file := strings.Repeat("f", 10<<10)
	older := b.hiddenOf(b.get("/dashboard/upload", b.cookie), `name="file"`)
	b.set(`{` + dearPrice + `}`)

	refused := b.wantResponse(b.pay(b.cookie, file, append(older, "days", "90")...), http.StatusConflict, "Uploads cost $10", `value="90" selected`)
	form := append(b.hiddenOf(refused, `name="file"`), "days", "90")
	b.wantResponse(b.pay(b.cookie, file, form...), http.StatusSeeOther)
	if got := b.balance(); got != 1248-30 {
		t.Errorf("the balance is %d cents", got)
	}
}

func TestUploadFormKeepsItsPriceWhileTheFileIsSent(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	form := append(b.hiddenOf(b.get("/dashboard/upload", b.cookie), `name="file"`), "days", "30")

	body, sender := io.Pipe()
	parts := multipart.NewWriter(sender)
	go func() {
		for pair := range slices.Chunk(form, 2) {
			_ = parts.WriteField(pair[0], pair[1]) // a failed write shows in the response
		}
		file, _ := parts.CreateFormFile("file", "film.bin")
		_, _ = file.Write(make([]byte, 32<<20)) // more than the sockets hold, so the handler has passed the terms
		patch := `{"price_cents_per_gib_month":3000}`
		request(t, http.MethodPatch, b.base+"/api/admin/settings", patch, "X-Admin-Token", b.n.AdminToken())
		_ = sender.CloseWithError(parts.Close())
	}()

	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, b.base+"/dashboard/upload", body)
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"Cookie": {b.cookie}, "Content-Type": {parts.FormDataContentType()}, "Accept": {"application/json"}}
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusConflict || b.balance() != 1248 {
		t.Errorf("status %d, and a balance of %d cents", resp.StatusCode, b.balance())
	}
}

func TestLinkFormsApplyOnlyEdits(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.set(`{"paste69":{"fetch_titles":false}}`)
	b.openForm("/dashboard/links", "shorten").send("Created the short link", "target", "https://example.com/old", "ending", "talk")
	const page = "/dashboard/links/talk"

	renaming, redirecting := b.openForm(page, "lead"), b.openForm(page, "lead")
	b.openForm(page, "lead").send("now leads to https://example.com/new", "target", "https://example.com/new")
	renaming.send("Saved the title", "title", "renamed")
	redirecting.send("The destination was changed to “https://example.com/new”", "target", "https://example.com/mine")
	b.shows(page, "renamed", "Redirects to https://example.com/new")

	b.openForm(page, "lead").send("Nothing was changed")
	b.openForm(page, "keep").send("nothing was changed")
	b.openForm(page, "delete").send("Deleted the short link")

	older := b.openForm("/dashboard/links", "shorten")
	guest, _ := b.asGuest()
	older.tab.cookie = guest.cookie
	older.send("You are logged in as", "target", "https://example.com/")
}

func TestNoteEditorKeepsTheOtherTabsTitle(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	page, editor := b.newNote(map[string]string{"content": "first", "title": "plan"})
	older := append(b.hiddenOf(b.get(editor, b.cookie), `value="save"`), "do", "save")
	b.openForm(editor, "save").send("Saved the title and the text", "title", "their plan", "content", "theirs")

	refused := b.fill(http.StatusConflict, editor, append(older, "title", "plan", "content", "mine")...)
	b.wantResponse(refused, http.StatusConflict, "Current version", "theirs</textarea>", "mine</textarea>", `value="their plan"`)
	b.fill(http.StatusSeeOther, editor, append(b.hiddenOf(refused, `value="save"`), "do", "save", "title", "their plan", "content", "mine")...)
	b.shows(page, "their plan", "mine", "!Author", "!Ann Created")
	b.openForm(editor, "save").send("Nothing was saved")
}

func TestOlderRenewalFormRevivesNoRenewal(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	file := b.uploadNamed("trip/a", strings.Repeat("a", 100), 3)
	b.shows(file, "Expires in 90 days")

	for _, page := range []string{file, "/dashboard/folder?name=trip"} {
		b.openForm(page, "prolong").send("by 30 days for $0.01", "days", "30")
		b.openForm(page, "renew").send("Turned on the automatic renewal", "days", "30")
		unedited, edited, off := b.openForm(page, "renew"), b.openForm(page, "renew"), b.openForm(page, "unrenew")
		off.send("Turned off the automatic renewal")

		off.send("Nothing was changed. Automatic renewal is off")
		unedited.send("Nothing was changed. Automatic renewal is off", "days", "30")
		edited.send("Automatic renewal was changed to “off”", "days", "90")
	}
}

func TestOverviewCountsEverything(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := newBucketDesk(t)
	b.set(`{"paste69":{"fetch_titles":false,"rates":{"write_key":{"per_second":0,"burst":0},"read_addr":{"per_second":0,"burst":0}}}}`)
	for i := range 120 {
		id := fmt.Sprint("link", i)
		b.fill(http.StatusSeeOther, "/dashboard/links", "do", "shorten", "target", "https://example.com/", "ending", id, "expires_in", "1d")
		b.get("/u/"+id, "")
	}
	for i := range 12 {
		b.fill(http.StatusSeeOther, "/dashboard/bins", "do", "create", "record", `{"a":1}`, "name", fmt.Sprint("bin-", i))
	}
	for i := range 51 {
		b.uploadNamed(fmt.Sprint("file-", i), strings.Repeat("u", 100+i), 1)
	}

	wait.For(t, time.Minute, "all clicks", func() bool { return strings.Contains(b.get("/dashboard", b.cookie).body, "120 in 30 days") })
	b.shows("/dashboard", "51 uploads, 120 links, 12 bins", "Expires within a week 120 Review", "and 115 more", "$0.51 spent")
	for page, total := range map[string]int{"links": 120, "files": 51, "files?kind=upload": 51, "money": 52} {
		b.shows("/dashboard/"+page, fmt.Sprint("Page 1 · ", total, " in total"))
	}

	b.cookie = b.login("paste69")
	b.shows("/dashboard", "120 links", "!51 uploads", "!12 bins")
}

func TestBillingNamesWhatWasPaidFor(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	b := newBucketDesk(t, func(c *node.Config) {
		c.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		c.Monotonic = c.Clock
	})
	kept, gone := b.uploadNamed("kept.bin", strings.Repeat("k", 100), 1), b.uploadNamed("gone.bin", strings.Repeat("g", 100), 3)
	b.openForm(kept, "renew").send("Turned on", "days", "30")
	b.openForm(gone, "delete").send("Deleted")

	ahead.Store(int64(29*24*time.Hour + time.Hour))
	b.cookie = b.login("hashbin")
	wait.For(t, time.Minute, "the renewal", func() bool { return b.balance() == 1248-3 })
	page := b.get("/dashboard/money", b.cookie)
	b.wantText(page, "Automatic renewal: kept.bin", "Upload: kept.bin", "Upload: a file that has been deleted", "90 days")
	if strings.Contains(page.body, gone) {
		t.Error("the page links to the deleted upload")
	}
}

func TestUploadLinkNamesItsFile(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	link := b.find(b.get(b.uploadNamed(url.QueryEscape("tax/Bücher 1.csv"), "a,b", 1), b.cookie), `<code id="link">([^<]+)`)

	const name = `; filename="B_cher 1.csv"; filename*=UTF-8''B%C3%BCcher%201.csv`
	bare, _, _ := strings.Cut(link, "?")
	for target, want := range map[string]string{link: "inline" + name, link + "&download=true": "attachment" + name, bare: "", bare + "?filename=%00": ""} {
		if a := request(t, http.MethodGet, target, ""); a.body != "a,b" || a.header.Get("Content-Disposition") != want {
			t.Errorf("%s: %d %v", target, a.status, a.header)
		}
	}
}

func TestDeadLinksShowBrowsersAPage(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cid := storage.SumCID([]byte(strings.Repeat("gone", 100))).String()
	for _, path := range []string{"/" + cid, "/" + cid + ".pdf", "/api/content/" + cid, "/abcdefgh.txt", "/raw/abcdefgh", "/download/abcdefgh", "/p/abcdefgh/raw", "/u/abcdef"} {
		d.wantResponse(d.get(path, ""), http.StatusNotFound, "<h1>Not found</h1>")
		if a := request(t, http.MethodGet, d.base+path, ""); a.status != http.StatusNotFound || !strings.HasPrefix(a.body, "{") {
			t.Errorf("%s, for a program: %d %s", path, a.status, a.body)
		}
	}

	for _, header := range [][]string{{"User-Agent", "Java/21"}, {"Authorization", "Bearer " + d.keys["hashbin"]}} {
		d.wantResponse(d.send(http.MethodGet, "/api/content/"+cid, "", "", "", header...), http.StatusNotFound, `"code":"content_not_found"`)
	}
}

func TestLinkStatisticsInABrowser(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, "/dashboard/links", "do", "shorten", "target", "https://example.com/", "title", "t", "ending", "talk")
	b.send(http.MethodGet, "/u/talk", "", "", "", "User-Agent", "curl/8.5.0")
	const stats = "/u/talk/stats"

	if a := b.get(stats, ""); a.header.Get("Location") != "/login?to=%2Fu%2Ftalk%2Fstats" {
		t.Errorf("without a session: %d %v", a.status, a.header)
	}
	b.wantResponse(b.get(stats+"?start_date=2020-02-01&end_date=2020-01-01", b.cookie), http.StatusOK, `name="start_date" value="2020-01-01"`, "No clicks")
	wait.For(t, time.Minute, "the click", func() bool { return strings.Contains(b.get(stats, b.cookie).body, ">curl<") })
	b.shows(stats, "GeoIP", "!No clicks")
}

func TestOnlyEncryptedPastesCountAsEncrypted(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for content, isEncrypted := range map[string]bool{"plain": false, sealed: true} {
		for kind, burn := range map[string]string{"paste": "", "note": "1"} {
			link := b.compose(b.cookie, "filename", "encrypted.txt", "content", content, "burn", burn).header.Get("Location")
			id, _, _ := strings.Cut(link[strings.LastIndexByte(link, '/')+1:], ".")

			if own := b.get("/dashboard/files/"+kind+"/"+id, b.cookie); strings.Contains(own.body, "Copy link") == isEncrypted {
				t.Errorf("%s with %s: %s", kind, content, own.body)
			}
			if kind == "note" && strings.Contains(b.get("/p/"+id, "").body, "missing its key") != isEncrypted {
				t.Errorf("the warning of a secret with %s is wrong", content)
			}
		}
	}
	b.shows("/dashboard/files", "encrypted.txt", "!Copy link")
}
