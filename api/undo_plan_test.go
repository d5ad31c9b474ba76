package api

import (
	"fmt"
	"net/http"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// itemID returns the value of the checkbox of a name on a plan.
func (b bucketDesk) itemID(plan, name string) string {
	b.t.Helper()
	return b.find(b.get(plan, b.cookie), `name="item" value="([^"]*)"[^>]*><b>(?:<bdi>)?`+regexp.QuoteMeta(name)+`<`)
}

// linkTo returns the target of the link with this text.
func (b bucketDesk) linkTo(page, text string) string {
	b.t.Helper()
	return b.find(b.get(page, b.cookie), `href="([^"]*)"[^>]*>`+text)
}

func (b bucketDesk) drop(names ...string) {
	b.t.Helper()
	for _, name := range names {
		b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", name)
	}
}

func TestUndoPageKeepsSaveThatFollowedDeletion(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"docs/a", "docs/b", "notes"} {
		b.put(key, "old")
	}
	b.drop("docs/")
	b.put("notes", "saved")

	plan := b.undoLink(b.page + "/versions")
	b.openForm(plan, "undo").send("Restored 2 items")
	b.has("docs/a", "old")
	b.has("notes", "saved")

	b.openForm(plan, "undo").send("no item was selected")
	b.openForm(plan, "undo").send("Restored notes", "item", b.itemID(plan, "notes"))
	b.has("notes", "old")
}

func TestUndoPageAppliesOnlyWhatItListed(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"a", "b", "c"} {
		b.put(key, "old")
	}
	b.drop("a", "b")
	b.put("b", "new work")
	plan := b.undoLink(b.page + "/versions")
	form := b.openForm(plan, "undo")
	form.fields.Add("item", b.itemID(plan, "b"))

	b.put("b", "newer work")
	b.drop("c")
	form.send("Restored a. b was skipped, because its content or its access has changed")
	b.has("a", "old")
	b.has("b", "newer work")
	b.has("c", "")
}

func TestUndoPageNamesWhatBecomesPublic(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	publishes := `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/www/*"}`
	b.setPolicy(publishes)
	b.put("www/page", "text")
	b.put("own", "text", meta.ObjectProperties{Access: meta.AccessPublic, AnyHost: true})
	b.put("plain", "text")
	b.drop("www/page", "own", "plain")
	plan := b.undoLink(b.page + "/versions")
	b.shows(plan, "1 item will be public , so anyone who has the link can read it: www/page", "own was public, returns private", "plain Deleted")

	b.setPolicy(strings.Replace(publishes, "www/", "other/", 1))
	shownAsPrivate := b.openForm(plan, "undo")
	b.shows(plan, "!will be public")
	b.setPolicy(publishes)
	shownAsPrivate.send("www/page was skipped")
	b.has("www/page", "")
}

func TestUndoPageCallsNoPrivatePastePublic(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	_, page := b.pageOfNewItem("paste", "private", "true")
	b.fill(http.StatusSeeOther, page, b.deleteForm(page)...)

	b.shows(b.undoLink("/dashboard/undo"), "Restore", "!will be public")
}

func TestUndoPageRestoresOneOfThreeItems(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	pages := map[string]string{}
	for _, name := range []string{"a.txt", "b.txt", "c.txt"} {
		pages[name] = b.uploadNamed(name, strings.Repeat(name, 100), 1)
		b.fill(http.StatusSeeOther, pages[name], "do", "delete")
	}

	plan := b.undoLink("/dashboard/undo")
	b.shows(plan, "3 items will be public")
	b.openForm(b.linkTo(plan, "Clear the selection"), "undo").send("no item was selected")
	b.openForm(plan, "undo").send("Restored b.txt. 1 item is public", "item", b.itemID(plan, "b.txt"))
	for name, want := range map[string]int{"a.txt": http.StatusNotFound, "b.txt": http.StatusOK, "c.txt": http.StatusNotFound} {
		if got := b.get(pages[name], b.cookie).status; got != want {
			t.Errorf("%s: %d, want %d", name, got, want)
		}
	}
}

func TestUndoPageChoosesBetweenQuickOverwrites(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, text := range []string{"draft", "the good one", "bad"} {
		b.put("report", text)
		for written := time.Now().UnixMilli(); time.Now().UnixMilli() == written; { // a change is selected by its time
			runtime.Gosched()
		}
	}

	states := b.linkTo(b.undoLink(b.page+"/versions"), "Changed 2 times")
	b.shows(states, "Recent changes of photos/report", "had 12 bytes before", "had 5 bytes before")
	good := b.find(b.get(states, b.cookie), `(?s)had 12.bytes before.*?href="([^"]*)"`)
	b.openForm(good, "undo").send("Restored report")
	b.has("report", "the good one")
}

func TestUndoPageOfLongPlan(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for i := range 130 {
		b.put(fmt.Sprintf("docs/%03d", i), "old")
	}
	b.put("notes", "old")
	b.drop("docs/")
	b.put("notes", "saved")

	plan := b.undoLink(b.page + "/versions")
	b.shows(plan, "131 in total", "Restore 130 items", "Revert the overwrites of 1 item", "docs/099", "!docs/100")
	second := b.linkTo(plan, "Next")
	all := b.openForm(plan, "undo")
	b.fill(http.StatusSeeOther, second, "do", "undo", "item", b.itemID(second, "docs/129"), "more", "1")
	b.has("docs/129", "old")

	all.send("The plan is now: Restore 129 items")
	b.has("docs/000", "")
	b.openForm(plan, "undo").send("Restored 129 items")
	b.has("docs/128", "old")
	b.has("notes", "saved")
}

func TestUndoPageErasesTheVersionsThatItNames(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for _, key := range []string{"secret", "spared", "back"} {
		b.put(key, "text")
	}
	b.drop("secret", "spared", "back")
	plan := b.undoLink(b.page + "/versions")
	erase := b.linkTo(plan, "Delete permanently")
	b.shows(erase, "secret deletes an old version")

	form := b.openForm(erase, "forget")
	form.fields["item"] = []string{b.itemID(erase, "secret"), b.itemID(erase, "back")}
	b.openForm(plan, "undo").send("Restored back", "item", b.itemID(plan, "back"))
	form.send("including 1 old version")
	b.has("back", "text")
	for key, want := range map[string]int{"secret": 1, "spared": 2} { // with the delete marker
		if ids := b.ids(key); len(ids) != want {
			t.Errorf("%s has the versions %q, want %d", key, ids, want)
		}
	}
	form.send("Nothing was deleted")

	b.fill(http.StatusSeeOther, erase, "do", "forget", "pages", "all")
	if ids := b.ids("spared"); len(ids) != 1 {
		t.Errorf("the versions are %q, want only the delete marker", ids)
	}
}

func TestUndoPageErasesChangeOfManyFiles(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for i := range 1001 { // more than one step
		b.put(fmt.Sprintf("docs/%04d", i), "text")
	}
	b.put("kept", "old")
	b.put("kept", "new")
	b.drop("docs/")

	erase := b.linkTo(b.undoLink(b.page+"/versions?folder=docs/"), "Delete permanently")
	b.openForm(erase, "forget").send("Permanently deleted 1001 items from the recent changes in photos/docs/, including 1001 old versions")
	if ids := b.ids("kept"); len(ids) != 2 {
		t.Errorf("a file outside the folder has the versions %q", ids)
	}
}

func TestUndoPageOffersErasureOnlyToThoseWhoMay(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("a", "text")
	writer, _ := b.asGuest()
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "add", "who", "ben@example.com", "role", "write")
	writer.drop("a")

	plan := writer.undoLink(b.page + "/versions")
	writer.shows(plan, "can be restored", "!Delete permanently")
	writer.shows(plan+"&view=erase", "You may not delete files permanently")
	writer.fill(http.StatusForbidden, plan, "do", "forget", "pages", "all")
	if ids := b.ids("a"); len(ids) != 2 {
		t.Errorf("the versions are %q, want the file and its delete marker", ids)
	}
	b.shows(plan, "Delete permanently")
}
