package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/node"
	"ringbin/storage/meta"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// undoLink returns the target of the first Undo button on a page.
func (b bucketDesk) undoLink(page string) string {
	b.t.Helper()
	return b.find(b.get(page, b.cookie), `href="([^"]*)" aria-label="Undo: `)
}

func TestUndoOfFolderOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"docs/a", "docs/old/b", "docs/c", "other"} {
		b.put(key, "text of "+key)
	}
	b.wantText(b.fill(http.StatusOK, b.page, "do", "review", "pick", "docs/"), "You can undo this for")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "docs/")
	b.put("docs/c", "new work")
	b.shows(b.page+"/versions", "3 deleted · photos/docs/", "!Old versions")
	b.shows(b.page+"/versions?folder=docs/old/", "1 deleted · photos/docs/old/b")

	plan := b.undoLink(b.page + "/versions")
	b.shows(plan, "2 items", "can be restored", "docs/c It was written again")
	b.has("docs/a", "")
	b.openForm(plan, "undo").send("Restored 2 items")
	b.has("docs/old/b", "text of docs/old/b")
	b.has("docs/c", "new work")
	b.openForm(plan, "undo").send("Restored docs/c", "item", b.itemID(plan, "docs/c"))
	b.has("docs/c", "text of docs/c")

	guest, _ := b.asGuest()
	guest.fill(http.StatusForbidden, plan, "do", "undo")
}

func TestPermanentDeletionOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, key := range []string{"secret", "secret", "secret2", "later"} {
		b.put(key, "text")
	}
	b.fill(http.StatusSeeOther, b.filePage("secret2"), "do", "drop")
	b.fill(http.StatusSeeOther, b.filePage("secret"), "do", "drop", "permanently", "1")
	b.shows(b.page+"/versions", "1 deleted · photos/secret2", "!overwritten ·")
	b.openForm(b.undoLink(b.page+"/versions")+"&view=erase", "forget").send("Permanently deleted 1 item")

	upload := b.uploadNamed("a.txt", strings.Repeat("upload ", 100), 1)
	b.fill(http.StatusSeeOther, upload, "do", "delete")
	b.openForm(b.undoLink("/dashboard/undo"), "undo").send("Restored a.txt")
	b.fill(http.StatusSeeOther, upload, "do", "delete", "permanently", "1")
	b.shows("/dashboard/undo", "Nothing was deleted")

	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "undo-off")
	b.shows(b.filePage("later"), "This cannot be undone")
	b.fill(http.StatusSeeOther, b.filePage("later"), "do", "drop")
	b.shows(b.page+"/versions", "Undo is off for the bucket photos", "!1 deleted")

	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("versioned", "text")
	b.wantText(b.fill(http.StatusConflict, b.page, "do", "drop", "pick", "versioned", "permanently", "1"), "nothing was deleted")
	b.has("versioned", "text")
}

func TestUndoOfBucketOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("a", "text")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "a")
	b.fill(http.StatusSeeOther, b.page, "do", "delete")
	b.shows("/dashboard/buckets", "Bucket deleted, 1 deleted · photos")
	plan := b.undoLink("/dashboard/buckets")
	b.shows(plan, "The bucket comes back", "no members, Allow statements or rules")

	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	b.shows(plan, "needs a different name")
	b.fill(http.StatusConflict, plan, "do", "undo", "as", "photos")
	b.shows(plan+"&as=photos-old", "comes back as photos-old", "a Deleted")
	b.openForm(plan+"&as=photos-old", "undo").send("Restored the bucket photos-old with 1 item")
	b.page += "-old"
	b.has("a", "text")
}

func TestUndoPageSaysThatDeniesAreUnknown(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t, func(c *node.Config) { c.Level = new(meta.Level7) })
	b.fill(http.StatusSeeOther, b.page, "do", "delete")
	plan := b.undoLink("/dashboard/buckets")

	b.shows(plan, "Its Deny statements are unknown", "no members or rules")
	b.openForm(plan, "undo").send("Restored the bucket photos with 0 items. Its Deny statements are unknown")
}

func TestUndeleteOfFolder(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.setSettings(`{"undo":false}`)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for _, key := range []string{"docs/a", "docs/old/b", "docs2"} {
		b.put(key, "old")
		b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", key)
		b.put(key, "new")
		b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", key)
	}
	b.shows(b.page+"/versions", "docs/ deleted folder Undelete")

	b.openForm(b.page+"/undelete?folder=docs/", "undelete").send("Undeleted 2 files")
	b.has("docs/a", "new")
	b.has("docs/old/b", "new")
	b.has("docs2", "")
	if ids := b.ids("docs/a"); len(ids) != 3 {
		t.Errorf("the older marker must stay: %q", ids)
	}
}

func TestUndoInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r, b, _ := newPhotoReader(t)
	for _, screen := range []browser.Screen{browser.Screens[0], browser.Screens[2]} {
		b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "project/")
		r.do("open the bucket", browser.Emulate(screen), chromedp.Navigate(r.base+b.page))

		const undoButton = `a[aria-label^="Undo: "]`
		r.step("deleted-files-"+screen.Name, chromedp.Click("#deleted-files"), chromedp.WaitVisible(undoButton))
		r.step("undo-plan-"+screen.Name, chromedp.Click(undoButton), chromedp.WaitVisible("[value=undo]"))
		r.step("undo-done-"+screen.Name, chromedp.Click("[value=undo]"), chromedp.WaitVisible("#deleted-files"))
		for i := range 30 {
			b.has(fmt.Sprintf("project/summer trip/IMG_2026_%04d.txt", i), fmt.Sprint("picture ", i))
		}
	}
	for _, complaint := range r.complaints.Take() {
		t.Error(complaint)
	}
}
