package api

import (
	"archive/zip"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// rowNames finds the names that the page of a folder lists.
var rowNames = regexp.MustCompile(`name="pick" value="([^"]*)"`)

// lists checks which files and folders a page has, in their order.
func (b bucketDesk) lists(query string, want ...string) {
	b.t.Helper()
	a := b.get(b.page+query, b.cookie)
	var got []string
	for _, m := range rowNames.FindAllStringSubmatch(a.body, -1) {
		name, err := url.PathUnescape(html.UnescapeString(m[1]))
		if err != nil {
			b.t.Error(err)
		}
		got = append(got, name)
	}
	if a.status != http.StatusOK || !slices.Equal(got, want) {
		b.t.Errorf("%s lists %q, want %q", query, got, want)
	}
}

// A folder can be searched and sorted, and is there while it is empty.
func TestFoldersOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, name := range []string{"Beach.png", "a", "trip/beach", "notes about a beach", "c"} {
		b.put("2026/"+name, strings.Repeat("x", len(name)))
	}
	b.lists("?folder=2026/", "2026/trip/", "2026/Beach.png", "2026/a", "2026/c", "2026/notes about a beach")
	b.lists("?folder=2026/&q=BEACH", "2026/Beach.png", "2026/notes about a beach", "2026/trip/beach")
	b.lists("?folder=2026/&sort=size", "2026/notes about a beach", "2026/Beach.png", "2026/a", "2026/c", "2026/trip/")
	b.lists("?folder=2026/&sort=size&turn=1", "2026/trip/", "2026/a", "2026/c", "2026/Beach.png", "2026/notes about a beach")
	b.lists("?folder=2026/&turn=1", "2026/trip/", "2026/notes about a beach", "2026/c", "2026/a", "2026/Beach.png")

	made := "?" + url.Values{"folder": {"2026/50% & more/"}}.Encode()
	if a := b.fill(http.StatusSeeOther, b.page+"?folder=2026/", "do", "folder", "name", "50% & more"); a.header.Get("Location") != b.page+made {
		t.Errorf("a new folder leads to %s", a.header.Get("Location"))
	}
	b.lists(made)
	b.lists("?folder=2026/&q=50", "2026/50% & more/")
	b.fill(http.StatusBadRequest, b.page, "do", "folder", "name", "/")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "2026/50% & more/")
	b.lists("?folder=2026/&q=50")
}

// Files are moved, renamed and deleted with their folders. None takes the place of another one.
func TestMoveOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, name := range []string{"2026/a", "2026/day 1/b", "2026/day 1/c/d", "2025/a", "top"} {
		b.put(name, "text of "+name)
	}
	b.fill(http.StatusSeeOther, b.page, "do", "move", "pick", "2026/day 1/", "to", "2025/")
	b.has("2025/day 1/c/d", "text of 2026/day 1/c/d")
	b.has("2026/day 1/b", "")
	b.fill(http.StatusSeeOther, b.page, "do", "move", "pick", "2025/day 1/", "to", "/first day")
	b.has("first day/b", "text of 2026/day 1/b")
	b.fill(http.StatusSeeOther, b.page, "do", "move", "pick", "first day/b", "to", "/B.txt")
	b.has("B.txt", "text of 2026/day 1/b")
	if a := b.fill(http.StatusConflict, b.page, "do", "move", "pick", "2026/a", "to", "2025/"); !strings.Contains(a.body, "A file named 2025/a already exists") || !strings.Contains(a.body, `value="2025/"`) {
		t.Errorf("a name that is taken: %s", a.body)
	}
	b.has("2026/a", "text of 2026/a")
	b.has("2025/a", "text of 2025/a")
	b.fill(http.StatusBadRequest, b.page, "do", "move", "pick", "first day/", "to", "first day/c/")
	b.fill(http.StatusBadRequest, b.page, "do", "move", "to", "2025/")
	several := url.Values{"do": {"move"}, "pick": {"top", "B.txt"}, "to": {"one name"}}
	if a := b.post(b.page, several.Encode(), b.cookie); !strings.Contains(a.body, "Move into the new folder") || strings.Contains(a.body, "Rename to") {
		t.Errorf("two files with one name: %s", a.body)
	}
	several.Set("do", "drop")
	if a := b.post(b.page, several.Encode(), b.cookie); a.status != http.StatusSeeOther {
		t.Errorf("two files are deleted: %d %s", a.status, a.body)
	}
	b.lists("", "2025/", "2026/", "first day/")
}

// A ZIP file has what is ticked, by the names that the page shows.
func TestZipOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	want := map[string]string{"Größe.txt": "one", "day 1/b": "two", "day 1/empty": "", "day 1/x_y": "three"}
	b.put("2026/Größe.txt", "one")
	b.put("2026/day 1/b", "two")
	b.put("2026/day 1/empty", "")
	b.put("2026/day 1/x\ny", "three")
	b.put("2026/other", "not ticked")
	a := b.post(b.page+"?folder=2026/", url.Values{"do": {"zip"}, "pick": {"2026/Größe.txt", "2026/day 1/", "2026/deleted"}}.Encode(), b.cookie)
	z, err := zip.NewReader(strings.NewReader(a.body), int64(len(a.body)))
	if err != nil || a.header.Get("Content-Disposition") != `attachment; filename="2026.zip"; filename*=UTF-8''2026.zip` {
		t.Fatalf("%d %v %v", a.status, a.header, err)
	}
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if expected, found := want[f.Name]; err != nil || !found || string(text) != expected || f.Method != zip.Deflate {
			t.Errorf("%q is %q, %v", f.Name, text, err)
		}
		delete(want, f.Name)
	}
	if len(want) > 0 {
		t.Errorf("missing: %q", want)
	}
	b.fill(http.StatusBadRequest, b.page, "do", "zip")
}

// A move with a collision changes nothing, even if the two files are equal.
func TestMoveIsCheckedFirst(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, name := range []string{"inbox/1", "inbox/2", "inbox/3", "done/2"} {
		b.put(name, "same")
	}
	b.fill(http.StatusSeeOther, b.page+"?folder=inbox/", "do", "share")
	merge := b.fill(http.StatusOK, b.page, "do", "move", "pick", "inbox/", "to", "done")
	b.confirm(http.StatusConflict, b.page, merge, "Merge")
	b.fill(http.StatusBadRequest, b.page, "do", "move", "pick", "inbox/", "to", "/"+strings.Repeat("x", meta.ObjectKeyMax-1))
	b.lists("?folder=inbox/", "inbox/1", "inbox/2", "inbox/3")
	if a := b.get(b.page+"?folder=inbox/", b.cookie); !strings.Contains(a.body, "Stop sharing inbox/") {
		t.Errorf("a rejected move revoked the share: %s", a.body)
	}
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "inbox/2")
	b.confirm(http.StatusSeeOther, b.page, merge, "Merge")
	b.lists("", "done/")
}

// A folder that is deleted or renamed leaves no share behind, nor do its subfolders.
func TestShareIsRevokedWithItsFolder(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, folder := range []string{"party/", "trip/day 1/", "trips/"} {
		b.put(folder+"a", "x")
		b.fill(http.StatusSeeOther, b.page, "do", "share", "folder", folder)
	}
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "party/")
	b.fill(http.StatusSeeOther, b.page, "do", "move", "pick", "trip/", "to", "/holiday")
	got, err := b.n.Service().Objects.Bucket(t.Context(), b.caller(b.cookie), "photos")
	if err != nil || len(got.Grants) != 1 || got.Grants[0].Prefix != "trips/" {
		t.Errorf("grants: %+v, %v", got.Grants, err)
	}
}

// A shared folder stays when its last file is removed, so that its share stays visible.
func TestEmptiedSharedFolderStays(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"party/a", "trip/day 1/a", "private/a"} {
		b.put(key, "x")
	}
	b.fill(http.StatusSeeOther, b.page, "do", "share", "folder", "party/")
	b.fill(http.StatusSeeOther, b.page, "do", "share", "folder", "trip/")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "party/a", "pick", "private/a")
	b.fill(http.StatusSeeOther, b.page, "do", "move", "pick", "trip/day 1/", "to", "/")
	b.lists("", "day 1/", "party/", "trip/")
}

// A private bucket's page names the objects that are public by their own ACL.
func TestPublicObjectsOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("a", "x")
	if a := b.get(b.page, b.cookie); !strings.Contains(a.body, "Only you can read") {
		t.Errorf("a private bucket: %s", a.body)
	}
	b.put("2026/payslip", "x", meta.ObjectProperties{Access: meta.AccessPublic, AnyHost: true})
	for _, query := range []string{"", "?folder=2026/"} {
		a := b.get(b.page+query, b.cookie)
		if strings.Contains(a.body, "Only you can read") || !strings.Contains(a.body, "partly public") || !strings.Contains(a.body, "<code>2026/payslip</code>") {
			t.Errorf("%q: %s", query, a.body)
		}
	}
}

// The depth of a folder does not multiply the size of its page or ZIP file.
func TestDeepFolders(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, page := range []string{b.page + "?folder=", b.page + "/versions?folder=", b.page + "/versions?file="} {
		for depth, want := range map[int]int{meta.ObjectKeyMax: http.StatusOK, 30_000: http.StatusBadRequest} {
			if a := b.get(page+strings.Repeat("/", depth), b.cookie); a.status != want || len(a.body) > 100<<10 {
				t.Errorf("%s with %d slashes: %d, %d bytes", page, depth, a.status, len(a.body))
			}
		}
	}
	for i := range 151 {
		b.put(fmt.Sprintf("deep/%d%sx", i, strings.Repeat("/", 1000)), "")
	}
	b.fill(http.StatusRequestEntityTooLarge, b.page, "do", "zip", "pick", "deep/")
}

// Downloads have names that every system can create, and that show a Content-Encoding.
func TestNamesOfDownloads(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("c/Ltd./aux.txt", "x")
	b.put("c/empty/", "")
	for _, key := range []string{"c/visits.csv", "c/x.tgz"} {
		b.putObject(b.cookie, objects.Write{Bucket: "photos", Key: key, Header: meta.ObjectHeader{ContentEncoding: "gzip"}}, "x")
	}
	if got := b.get(b.page+"/object?key=c/visits.csv", b.cookie).header.Get("Content-Disposition"); got != `attachment; filename="visits.csv.gz"; filename*=UTF-8''visits.csv.gz` {
		t.Errorf("Content-Disposition: %s", got)
	}
	a := b.post(b.page, url.Values{"do": {"zip"}, "pick": {"c/", "c/x.tgz", "c/"}}.Encode(), b.cookie)
	z, err := zip.NewReader(strings.NewReader(a.body), int64(len(a.body)))
	if err != nil {
		t.Fatal(a.status, err)
	}
	var got []string
	for _, f := range z.File {
		got = append(got, f.Name)
	}
	if want := []string{"c/Ltd._/_aux.txt", "c/empty/", "c/visits.csv.gz", "c/x.tgz"}; !slices.Equal(got, want) {
		t.Errorf("names %q, want %q", got, want)
	}
}
