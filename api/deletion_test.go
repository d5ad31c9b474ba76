package api

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/storage/meta"
)

// deleteForm returns the fields that the delete form of a page has now, followed by `more`.
func (b bucketDesk) deleteForm(page string, more ...string) []string {
	b.t.Helper()
	return append(b.hiddenOf(b.get(page, b.cookie), `name="term_delet`), append([]string{"do", "delete"}, more...)...)
}

// wantOutcome follows the redirect of a form with the cookies that it has set.
func (b bucketDesk) wantOutcome(a response, parts ...string) {
	b.t.Helper()
	b.wantText(openTab{d: b.desk, cookie: b.cookie}.after(a).response, parts...)
}

// pageOfNewItem creates a paste or a secret, and returns its public page and its page on the dashboard.
func (b bucketDesk) pageOfNewItem(kind string, fields ...string) (public, own string) {
	b.t.Helper()
	public, _, _ = strings.Cut(b.paste(b.cookie, append(fields, "content", strings.Repeat("text ", 100))...), "?")
	id, _, _ := strings.Cut(public[strings.LastIndex(public, "/")+1:], ".")
	return public, "/dashboard/files/" + kind + "/" + id
}

func (b bucketDesk) report(link, reason string) response {
	return b.post("/report", url.Values{"link": {b.base + link}, "reason": {reason}}.Encode(), "")
}

func TestDeleteFormKeepsItsPromise(t *testing.T) {
	t.Parallel()
	for kind, create := range map[string]func(bucketDesk) string{
		"paste": func(b bucketDesk) string {
			_, page := b.pageOfNewItem("paste", "filename", "mine")
			return page
		},
		"secret": func(b bucketDesk) string {
			_, page := b.pageOfNewItem("note", "filename", "mine", "password", "correct horse")
			return page
		},
		"upload": func(b bucketDesk) string { return b.uploadNamed("mine", strings.Repeat("upload ", 100), 1) },
		"bin": func(b bucketDesk) string {
			made := b.fill(http.StatusSeeOther, "/dashboard/bins", "do", "create", "name", "mine", "record", `{"a":1}`)
			return strings.TrimPrefix(made.header.Get("Location"), b.base)
		},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			b := newBucketDesk(t)
			page := create(b)
			b.shows(page, "Delete “mine”?", "You can undo this for 24 hours", "Delete permanently instead")
			undoable := b.deleteForm(page)

			b.setSettings(`{"undo":false}`)
			b.wantText(b.fill(http.StatusConflict, page, undoable...), "Nothing was done", "This cannot be undone", "!Delete permanently instead")
			final := b.deleteForm(page)
			b.setSettings(`{"undo":true}`)
			b.fill(http.StatusConflict, page, final...)

			b.wantOutcome(b.fill(http.StatusSeeOther, page, undoable...), "Deleted “mine”. You can undo this until")
			b.openForm(b.undoLink("/dashboard/undo"), "undo").send("Restored")
			b.wantOutcome(b.fill(http.StatusSeeOther, page, b.deleteForm(page, "permanently", "1")...), "Deleted “mine” permanently")
			b.shows("/dashboard/undo", "Nothing was deleted")
			b.fill(http.StatusNotFound, page, undoable...)
		})
	}
}

func TestShareCardTellsWhetherUndoKeepsASecret(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	card, page := b.pageOfNewItem("note", "password", "correct horse", "expires_in", "1h")
	b.shows(card, "You can undo this until it expires on", "!cannot be undone")
	b.fill(http.StatusSeeOther, page, b.deleteForm(card, "permanently", "1")...)

	card, page = b.pageOfNewItem("note", "burn", "true")
	b.shows(card, "This cannot be undone", "!You can undo")
	b.wantOutcome(b.fill(http.StatusSeeOther, page, b.deleteForm(card)...), "permanently")
	b.shows("/dashboard/undo", "Nothing was deleted")
}

func TestDeleteFormNamesAllFilenames(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	text := strings.Repeat("upload ", 100)
	page := b.uploadNamed("a.txt", text, 1)
	older := b.deleteForm(page)

	b.uploadNamed("b.txt", text, 1)
	b.wantText(b.fill(http.StatusConflict, page, older...), "the same content under 1 other filename")
}

func TestReportedPasteIsRestorable(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	public, page := b.pageOfNewItem("paste")
	b.wantText(b.report(public, "my passport"), "Thank you", "!earlier report")
	b.wantText(b.report(public, "see above"), "added to the earlier report")
	b.wantText(b.report(public, "see above"), "already sent this report")

	b.shows(page, "You can undo this for")
	b.fill(http.StatusSeeOther, page, b.deleteForm(page)...)
	b.openForm(b.undoLink("/dashboard/undo"), "undo").send("Restored")
	b.wantText(b.get("/admin/takedowns", b.asOperator()), "my passport", "see above")
}

func TestDeleteFormOfReportedPasteDuringUpgrade(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t, func(c *node.Config) { c.Level = new(meta.Level7) })
	public, page := b.pageOfNewItem("paste")
	undoable := b.deleteForm(page)

	b.wantText(b.report(public, "spam"), "Thank you")
	b.wantText(b.fill(http.StatusConflict, page, undoable...), "This cannot be undone")
}

func TestOutcomeOfExpiryForm(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	_, page := b.pageOfNewItem("paste", "expires_in", "1h")
	b.wantOutcome(b.fill(http.StatusSeeOther, page, "do", "keep"), "nothing was changed")
	b.wantOutcome(b.fill(http.StatusSeeOther, page, "do", "keep", "expires_in", "7d"), "It now expires on")
}
