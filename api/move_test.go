package api

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/node/service/objects"
)

var (
	hiddenInputs  = regexp.MustCompile(`<input type="hidden" name="([^"]+)" value="([^"]*)">`)
	submitButtons = regexp.MustCompile(`<button [^>]*type="submit" name="([^"]+)" value="([^"]*)">([^<]*)</button>`)
)

// confirm submits a page that asks a question, with the button whose label contains a text.
func (b bucketDesk) confirm(status int, path string, question response, label string, more ...string) response {
	b.t.Helper()
	_, main, _ := strings.Cut(question.body, "<main")
	for _, m := range hiddenInputs.FindAllStringSubmatch(main, -1) {
		more = append(more, m[1], html.UnescapeString(m[2]))
	}
	for _, m := range submitButtons.FindAllStringSubmatch(main, -1) {
		if strings.Contains(m[3], label) {
			return b.submit(status, path, append(more, m[1], html.UnescapeString(m[2]))...)
		}
	}
	b.t.Fatalf("no button %q in %s", label, main)
	return response{}
}

// submit is like [bucketDesk.fill] for a form in which a field can have several values.
func (b bucketDesk) submit(status int, path string, fields ...string) response {
	b.t.Helper()
	form := url.Values{}
	for pair := range slices.Chunk(fields, 2) {
		form.Add(pair[0], pair[1])
	}
	a := b.post(path, form.Encode(), b.cookie)
	if a.status != status {
		b.t.Fatalf("%s %v: %d, want %d: %s", path, fields, a.status, status, a.body)
	}
	return a
}

func TestDestinationsOfAMove(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("docs/web/index", "x")
	b.put("docs/Re\u0301sume\u0301/cv", "x")
	b.put("archive/old", "x")
	page := b.page + "?folder=docs/"

	for _, tt := range []struct{ file, to, button, want, outcome string }{
		{"a", "web/", "", "docs/web/a", "Moved 1 file to docs/web/"},
		{"b", "../", "", "b", "Moved 1 file to the top of photos"},
		{"c", "R\u00e9sum\u00e9/", "", "docs/Re\u0301sume\u0301/c", "Moved 1 file"},
		{"d.txt", "e.txt", "", "docs/e.txt", "Renamed d.txt to e.txt"},
		{"f", "/2026/", "", "2026/f", "Moved 1 file to 2026/"},
		{"g", "web", "into the folder photos/docs/web/", "docs/web/g", "Moved 1 file to docs/web/"},
		{"h", "notes", "Rename to photos/docs/notes", "docs/notes", "Renamed h to notes"},
		{"i", "archive/", "into the folder photos/archive/", "archive/i", "Moved 1 file to archive/"},
		{"j", "drafts/", "into the new folder photos/docs/drafts/", "docs/drafts/j", "Moved 1 file to docs/drafts/"},
	} {
		from := "docs/" + tt.file
		b.put(from, from)
		form := []string{"do", "move", "pick", from, "to", tt.to}
		if tt.button == "" {
			b.wantOutcome(b.submit(http.StatusSeeOther, page, form...), tt.outcome)
		} else {
			question := b.submit(http.StatusOK, page, form...)
			b.has(from, from)
			b.wantOutcome(b.confirm(http.StatusSeeOther, page, question, tt.button), tt.outcome)
		}
		b.has(tt.want, from)
		b.has(from, "")
	}

	for _, name := range []string{"", "  ", "a/ /b", "../../"} {
		b.submit(http.StatusBadRequest, page, "do", "move", "pick", "docs/notes", "to", name)
		b.submit(http.StatusBadRequest, page, "do", "folder", "name", name)
	}
	b.wantOutcome(b.submit(http.StatusSeeOther, page, "do", "folder", "name", "R\u00e9sum\u00e9"), "exists already")
}

func TestFormsSayThatAFileIsMissing(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("here", "x")
	b.wantOutcome(b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "gone", "to", "archive/"), "Nothing was moved", "gone no longer exists")
	b.wantOutcome(b.submit(http.StatusSeeOther, b.filePage("gone"), "do", "rename", "name", "new"), "Nothing was renamed", "gone no longer exists")
	for _, action := range []string{"review", "drop"} {
		b.wantOutcome(b.submit(http.StatusSeeOther, b.page, "do", action, "pick", "gone/"), "Nothing was deleted", "gone/ no longer exists")
	}
	b.wantOutcome(b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "gone", "pick", "here", "to", "/archive/"), "Moved 1 file to archive/", "gone no longer exists")
}

func TestMoveIntoAPublicFolderAsks(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"www/index", "www/old/a", "staff/pay"} {
		b.put(key, "x")
	}
	b.submit(http.StatusSeeOther, b.page, "do", "share", "folder", "www/")

	question := b.submit(http.StatusOK, b.page, "do", "move", "pick", "staff/", "to", "www/")
	b.wantText(question, "This makes 1 file public")
	b.put("staff/secret", "x")
	question = b.confirm(http.StatusOK, b.page, question, "make public")
	b.wantText(question, "This makes 2 files public")
	b.has("www/staff/pay", "")

	b.wantOutcome(b.confirm(http.StatusSeeOther, b.page, question, "make public"), "Moved 2 files to www/", "Anyone can read 2 files")
	b.wantOutcome(b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "www/old/", "to", "/www/new"), "Renamed old/ to new/ (1 file)")
}

func TestDeletingASelectionNamesItsFiles(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"plan.txt", "trip/a", "trip/day 1/b", "kept"} {
		b.put(key, "x")
	}
	b.submit(http.StatusSeeOther, b.page, "do", "folder", "name", "trip/empty")
	review := func() response {
		return b.submit(http.StatusOK, b.page, "do", "review", "pick", "plan.txt", "pick", "trip/")
	}

	question := review()
	b.wantText(question, "plan.txt", "trip/", "2 files", "Delete 3 files (3 bytes)?", "You can undo this", "!kept")
	b.put("trip/newer", "x")
	b.wantText(b.confirm(http.StatusConflict, b.page, question, "Delete"), "4 files")
	b.has("plan.txt", "x")

	b.wantOutcome(b.confirm(http.StatusSeeOther, b.page, review(), "Delete"), "Deleted 4 files")
	b.lists("", "kept")
}

func TestPermanentDeletionLeavesNothingUnderEarlierNames(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, text := range []string{"first", "second"} {
		b.put("scan", text)
		b.put("tax/return", text)
	}
	b.submit(http.StatusSeeOther, b.filePage("scan"), "do", "rename", "name", "passport")
	b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "tax/", "to", "/2026")
	b.shows("/dashboard/undo", "2 overwritten", "!1 deleted")

	b.submit(http.StatusSeeOther, b.page, "do", "drop", "pick", "passport", "pick", "2026/", "permanently", "1")
	b.shows("/dashboard/undo", "Nothing was deleted or overwritten that can still be undone")
}

func TestOldVersionsOfAMovedFile(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.submit(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for _, name := range []string{"a", "b"} {
		b.put(name, "first "+name)
		b.put(name, "second "+name)
		next := string(name[0] + 1)
		b.wantOutcome(b.submit(http.StatusSeeOther, b.filePage(name), "do", "rename", "name", next), "old versions of 1 file stay")
		b.shows(b.filePage(next), "under the earlier name "+name)
		b.shows(b.page+"/versions?"+url.Values{"file": {next}}.Encode(), "older versions under "+name)
	}
	b.put("a", "another file")

	b.wantOutcome(b.submit(http.StatusSeeOther, b.filePage("c"), "do", "drop", "permanently", "versions"), "with 3 old versions")
	left, err := b.n.Service().Objects.Versions(t.Context(), b.caller(b.cookie), objects.VersionList{Bucket: "photos", Limit: 10})
	if err != nil || len(left.Versions) != 1 {
		t.Errorf("%+v, %v", left.Versions, err)
	}
	b.has("a", "another file")
}

func TestMovedFileIsNotListedAsDeleted(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.submit(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("docs/a", "first")
	b.put("docs/a", "second")
	b.submit(http.StatusSeeOther, b.page, "do", "move", "pick", "docs/", "to", "/papers")

	b.shows(b.page+"/versions?folder=docs/", "a moved")
	b.shows(b.page+"/undelete?folder=docs/", "No deleted files were found")
}

func TestPermanentDeletionSparesAnUndeletedEarlierName(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.submit(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("a", "first")
	b.put("a", "second")
	b.submit(http.StatusSeeOther, b.filePage("a"), "do", "rename", "name", "b")
	b.submit(http.StatusSeeOther, b.page+"/versions", "do", "undelete", "key", "a", "version", b.ids("a")[0])

	b.submit(http.StatusSeeOther, b.filePage("b"), "do", "drop", "permanently", "versions")
	b.has("a", "first")
}

func TestAuditOfAMove(t *testing.T) {
	t.Parallel()
	o := newAuditedOffice(t)
	b := bucketDesk{desk: o.desk, page: "/dashboard/buckets/photos", cookie: o.login("hashbin")}
	b.submit(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	b.put("a", "x")
	b.submit(http.StatusSeeOther, b.filePage("a"), "do", "rename", "name", "b")
	o.audits("action", "copy", "bucket", "photos", "key", "b", "source_key", "a")
	o.audits("action", "delete", "bucket", "photos", "key", "a")
}
