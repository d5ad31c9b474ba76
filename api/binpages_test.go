package api

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// wantBin reads the current record of the bin on a page, without a key.
func wantBin(t *testing.T, page openTab, status int, part string) {
	t.Helper()
	a := request(t, http.MethodGet, page.d.base+"/v3/b/"+path.Base(page.path)+"/latest", "")
	if a.status != status || !strings.Contains(a.body, part) {
		t.Errorf("without a key: %d %s, want %d with %s", a.status, a.body, status, part)
	}
}

func TestBinFormAppliesOnlyItsEdits(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	older := d.openTab("/dashboard/bins", d.login("hashbin")).press("Create bin", "name", "first", "record", `{"v":1}`, "private", "")
	older.shows(http.StatusOK, "Created a public bin")
	older.press("Save").shows(http.StatusOK, "Nothing was saved")

	older.press("Save", "private", "1", "record", `{"v":2}`).shows(http.StatusOK, "The bin is now private. Saved the JSON as version 1")
	older.press("Save", "name", "second").shows(http.StatusOK, "Renamed the bin to “second”", `"v": 2`, "!now public")
	wantBin(t, older, http.StatusUnauthorized, "")

	refused := older.press("Save", "name", "third", "record", `{"v":3}`)
	refused.shows(http.StatusConflict, "The JSON was changed", "The name was changed to “second”", `"v": 2`, `{"v":3}`)
	private := refused.press("Save").shows(http.StatusOK, "Saved the JSON as version 2. Renamed the bin to “third”", "!now public")

	private.press("Save", "name", "", "private", "", "record", "{broken").shows(http.StatusBadRequest, "Invalid JSON at line 1", "{broken")
	wantBin(t, older, http.StatusUnauthorized, "")
	private.press("Save", "name", "", "private", "").shows(http.StatusOK, "Removed the name. The bin is now public", "Bin "+path.Base(older.path))

	// The page that showed a private bin must not publish what is typed into it.
	warned := private.press("Save", "record", `{"secret":1}`).shows(http.StatusConflict, "This bin is public", `{"secret":1}`)
	wantBin(t, older, http.StatusOK, `{"v":3}`)
	warned.press("Save", "private", "1").shows(http.StatusOK, "The bin is now private. Saved the JSON")
}

func TestBinPageHasVersions(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	page := d.openTab("/dashboard/bins", d.login("hashbin")).press("Create bin", "record", `{"v":0}`).shows(http.StatusOK, "Created a private bin")
	for n := 1; n <= 21; n++ {
		page = page.press("Save", "record", fmt.Sprintf(`{"v":%d}`, n))
	}
	page.shows(http.StatusOK, "21 old versions", "Version 20 ", "!Version 0 ", "21 in total")
	page.follow("Next").follow("Version 0").shows(http.StatusOK, "An old version", `"v": 0`)
	d.openTab(page.path+"?version=22", page.cookie).shows(http.StatusNotFound)
	d.openTab(page.path+"?version=0", d.login("paste69")).shows(http.StatusForbidden, `!"v"`)
	page = page.press("Save", "record", `{"v":"replaced"}`, "keep", "").shows(http.StatusOK, "in place of the previous record", "21 old versions")

	d.setSettings(`{"jsonbin":{"versions_max":22}}`)
	full := page.press("Save", "record", `{"v":22}`).shows(http.StatusOK, "limit of 22 old versions")
	full.press("Save", "record", `{"v":23}`, "keep", "1").shows(http.StatusBadRequest, "the current record cannot be kept")

	refused := page.press("Delete 21 old versions").shows(http.StatusConflict, "22 old versions will be deleted")
	refused.press("Delete 22 old versions").shows(http.StatusOK, "Deleted 22 old versions", `"v": 22`)
	refused.press("Delete 22 old versions").shows(http.StatusOK, "nothing was deleted")
}

func TestBinLinkGivesTheCurrentRecord(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.setSettings(`{"jsonbin":{"public_update":true}}`)
	page := d.openTab("/dashboard/bins", d.login("hashbin")).press("Create bin", "private", "").press("Save", "record", `{"v":2}`)
	page.shows(http.StatusOK, "anyone with its link can read and overwrite it")

	link := regexp.MustCompile(`data-copy="([^"]+)"`).FindStringSubmatch(page.body)[1]
	if a := request(t, http.MethodGet, link, ""); !strings.Contains(a.body, `{"v":2}`) {
		t.Errorf("%s: %d %s", link, a.status, a.body)
	}

	d.setSettings(`{"jsonbin":{"public_update":false}}`)
	d.openTab(page.path, page.cookie).shows(http.StatusOK, "Writing requires one of your JSON keys", "!overwrite")
}

func TestAllBinsAndCollectionsAreListed(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	create := func(route string, header ...string) string {
		t.Helper()
		a := request(t, http.MethodPost, d.base+route, `{"a":1}`, append(header, "X-Master-Key", d.keys["master"], "Content-Type", "application/json")...)
		var made struct{ Record json.RawMessage }
		if err := json.Unmarshal([]byte(a.body), &made); err != nil || a.status != http.StatusOK {
			t.Fatalf("%s: %d %s", route, a.status, a.body)
		}
		return strings.Trim(string(made.Record), `"`)
	}
	var last string
	for n := range 21 {
		last = create("/v3/c", "X-Collection-Name", fmt.Sprintf("shelf-%02d", n))
	}
	create("/v3/b", "X-Bin-Name", "shelved", "X-Collection-Id", last)
	for n := range 50 {
		create("/v3/b", "X-Bin-Name", fmt.Sprintf("bin-%02d", n))
	}

	first := d.openTab("/dashboard/bins", d.login("hashbin")).shows(http.StatusOK, "51 bins", "21 collections", "bin-49", "bin-00", "!shelved", "!shelf-20")
	d.openTab("/dashboard/bins?page=2", first.cookie).shows(http.StatusOK, "shelved", "!bin-00")
	first.follow("Next").follow("shelf-20").shows(http.StatusOK, "shelf-20: 1 bin", "shelved", "!bin-49")
}

func TestJSONKeyCanBeReadOnly(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	bin := d.base + "/v3/b/" + path.Base(d.openTab("/dashboard/bins", cookie).press("Create bin").path)
	keys := d.openTab("/dashboard/keys", cookie)
	keys.press("Create key", "api", "hashbin", "name", "n", "json_permissions", "read").shows(http.StatusBadRequest, "apply only to keys of the type “JSON”")

	made := keys.press("Create key", "api", "access", "name", "viewer", "json_permissions", "read").shows(http.StatusOK, "Created the key “viewer”")
	secret := html.UnescapeString(regexp.MustCompile(`id="token">([^<]+)`).FindStringSubmatch(made.body)[1])
	read := request(t, http.MethodGet, bin, "", "X-Access-Key", secret)
	written := request(t, http.MethodPut, bin, `{"a":2}`, "X-Access-Key", secret, "Content-Type", "application/json")
	if read.status != http.StatusOK || written.status != http.StatusForbidden {
		t.Errorf("GET %d, PUT %d", read.status, written.status)
	}
}

func TestBinAndTokenPagesInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	request(t, http.MethodPost, r.base+"/v3/c", "", "X-Master-Key", r.keys["master"], "X-Collection-Name", "a collection with a long name")
	bin := r.openTab("/dashboard/bins", r.login("hashbin")).press("Create bin", "name", "settings", "private", "").press("Save", "record", `{"v":2}`).path

	r.logIn()
	r.open(bin)
	r.do("rename the bin", chromedp.SendKeys("#name", "-2\r"))
	r.until("only the name is saved", `document.querySelector("#outcome")?.textContent.startsWith("Renamed the bin")`)
	inspectPages(t, r, browser.Screens, []string{"/dashboard/bins", bin, bin + "?version=0", "/dashboard/keys?api=access", "/dashboard/account", "/api_keys.php"})
}
