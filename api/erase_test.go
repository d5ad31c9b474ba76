package api

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

func newVersionedDesk(t *testing.T) bucketDesk {
	t.Helper()
	b := newBucketDesk(t)
	b.submit(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	return b
}

func (b bucketDesk) suspendVersioning() {
	b.t.Helper()
	if err := b.n.Service().Objects.SetVersioning(b.t.Context(), b.caller(b.cookie), "photos", false); err != nil {
		b.t.Fatal(err)
	}
}

// putAll writes a file several times. Unlike [bucketDesk.put], it gives each content its own ETag.
func (b bucketDesk) putAll(key string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		finish := func() (string, meta.ObjectChecksum, error) {
			return fmt.Sprintf("%x", text), meta.ObjectChecksum{}, nil
		}
		at := objects.Write{Bucket: "photos", Key: key}
		if _, err := b.n.Service().Objects.Put(b.t.Context(), b.caller(b.cookie), at, int64(len(text)), strings.NewReader(text), finish); err != nil {
			b.t.Fatal(err)
		}
	}
}

func (b bucketDesk) renameFile(from, to string) {
	b.t.Helper()
	b.submit(http.StatusSeeOther, b.filePage(from), "do", "rename", "name", to)
}

// erasePicked confirms the permanent deletion of a file or folder, and returns the confirmation and the response.
func (b bucketDesk) erasePicked(name string) (question, done response) {
	b.t.Helper()
	question = b.submit(http.StatusOK, b.page, "do", "review", "pick", name)
	value := "1"
	if strings.Contains(question.body, `name="permanently" value="versions"`) {
		value = "versions"
	}
	return question, b.confirm(http.StatusSeeOther, b.page, question, "Delete", "permanently", value)
}

// keepsVersions checks all versions of the bucket, each as NAME:SIZE or NAME:marker.
func (b bucketDesk) keepsVersions(want ...string) {
	b.t.Helper()
	found, err := b.n.Service().Objects.Versions(b.t.Context(), b.caller(b.cookie), objects.VersionList{Bucket: "photos", Limit: 100})
	var got []string
	for _, o := range found.Versions {
		if o.Marker {
			got = append(got, o.Key+":marker")
		} else {
			got = append(got, fmt.Sprint(o.Key, ":", o.Size))
		}
	}
	if err != nil || !slices.Equal(got, want) {
		b.t.Errorf("versions %v, %v; want %v", got, err, want)
	}
}

// remembers checks how many deletions and overwrites undo lists for the bucket.
func (b bucketDesk) remembers(deleted, overwritten int64) {
	b.t.Helper()
	page, err := b.n.Service().Undo.Changes(b.t.Context(), b.caller(b.cookie), undo.Selection{Place: undo.Objects, Bucket: "photos"})
	for _, c := range page.Changes {
		deleted -= c.Deleted
		overwritten -= c.Overwritten
	}
	if err != nil || deleted != 0 || overwritten != 0 {
		b.t.Errorf("undo lacks %d deletions and %d overwrites: %+v, %v", deleted, overwritten, page.Changes, err)
	}
}

func TestErasingSparesTheHistoryOfAMovedFile(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.putAll("C/scan", "1", "22")
	b.renameFile("C/scan", "/contract")

	b.putAll("C/scan", "333", "4444")
	b.shows(b.filePage("C/scan"), "with 1 old version", "!folder")
	b.wantOutcome(b.submit(http.StatusSeeOther, b.filePage("C/scan"), "do", "drop", "permanently", "versions"), "with 1 old version")
	b.keepsVersions("C/scan:marker", "C/scan:1", "contract:2")

	b.putAll("C/scan", "333", "4444")
	b.renameFile("C/scan", "/invoice")
	b.erasePicked("invoice")
	b.keepsVersions("C/scan:marker", "C/scan:1", "contract:2")

	b.putAll("C/junk", "x")
	b.erasePicked("C/")
	b.keepsVersions("C/scan:marker", "C/scan:1", "contract:2")
	b.shows(b.page+"/erase?folder=C/", "1 old version of files that were moved or renamed", "!All that is left")

	b.putAll("contract", "55555")
	b.shows(b.filePage("contract"), "under the earlier name C/scan")
	question, done := b.erasePicked("contract")
	b.wantText(question, "with 2 old versions (1 under an earlier name)")
	b.wantOutcome(done, "with 2 old versions")
	b.keepsVersions()
	b.remembers(0, 0)
}

func TestErasingSparesEarlierDeletions(t *testing.T) {
	t.Parallel()
	for name, newDesk := range map[string]func(*testing.T) bucketDesk{
		"unversioned": func(t *testing.T) bucketDesk { t.Helper(); return newBucketDesk(t) },
		"versioned":   newVersionedDesk,
		"during an upgrade": func(t *testing.T) bucketDesk {
			t.Helper()
			b := newBucketDesk(t, func(c *node.Config) { c.Level = new(meta.Level7) })
			b.setSettings(`{"undo":true}`)
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newDesk(t)
			b.putAll("Y/scan", "first draft", "first")
			b.putAll("Y/invoice", "invoice")
			b.submit(http.StatusSeeOther, b.page, "do", "drop", "pick", "Y/")

			for _, picked := range []string{"Y/scan", "Y/"} {
				b.putAll("Y/scan", "a", "b", "c")
				b.erasePicked(picked)
				b.has("Y/scan", "")
				b.remembers(2, 1)
			}

			b.openForm(b.undoLink(b.page+"/versions"), "undo").send("Restored")
			b.has("Y/invoice", "invoice")
		})
	}
}

func TestErasingARestoredFileLeavesNothing(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.putAll("a", "1", "22")
	b.submit(http.StatusSeeOther, b.filePage("a"), "do", "drop")
	b.submit(http.StatusSeeOther, b.page+"/versions", "do", "restore", "key", "a", "version", b.ids("a")[1])

	b.erasePicked("a")
	b.keepsVersions()
	b.remembers(0, 0)
}

func TestErasingIsTiedToItsConfirmation(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.putAll("docs/a", "1")
	question := b.submit(http.StatusOK, b.page, "do", "review", "pick", "docs/")

	b.putAll("docs/a", "2")
	question = b.confirm(http.StatusConflict, b.page, question, "Delete", "permanently", "versions")
	b.wantText(question, "Files were added, replaced or removed", "with 1 old version")

	b.putAll("docs/a", "3", "2")
	question = b.confirm(http.StatusConflict, b.page, question, "Delete", "permanently", "versions")
	b.wantText(question, "would now include 3 old versions")

	b.wantOutcome(b.confirm(http.StatusSeeOther, b.page, question, "Delete", "permanently", "versions"), "1 file permanently, with 3 old versions")
	b.keepsVersions()
}

func TestErasingALongHistory(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	for i := range meta.HistoryMax + 2 {
		b.putAll("log", fmt.Sprint(i))
	}
	b.renameFile("log", "old")

	b.erasePicked("old")
	b.keepsVersions()
	b.remembers(0, 0)
}

func TestErasingAnUploadSparesAnEarlierOneOfItsFilename(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	first := b.uploadNamed("docs/a.txt", strings.Repeat("first ", 100), 1)
	b.fill(http.StatusSeeOther, first, "do", "delete")
	b.fill(http.StatusSeeOther, b.uploadNamed("docs/a.txt", strings.Repeat("second ", 100), 1), "do", "delete", "permanently", "1")

	b.openForm(b.undoLink("/dashboard/undo"), "undo").send("Restored docs/a.txt")
	b.shows(first, "a.txt")
}

func TestErasingAChangeSparesAMovedFile(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.putAll("scan", "1", "22")
	b.renameFile("scan", "contract")
	b.putAll("scan", "333")
	b.submit(http.StatusSeeOther, b.filePage("scan"), "do", "drop")

	plan := b.undoLink(b.page + "/versions?" + url.Values{"file": {"scan"}}.Encode())
	b.openForm(plan+"&view=erase", "forget").send("including 1 old version")
	b.keepsVersions("contract:2", "scan:marker", "scan:marker", "scan:1")
}

func TestErasingSparesTheDeletedFileWhoseNameWasTaken(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.putAll("final", "first")
	b.submit(http.StatusSeeOther, b.filePage("final"), "do", "drop")
	b.putAll("draft", "a", "b")
	b.renameFile("draft", "final")

	b.erasePicked("final")
	b.remembers(1, 0)
}

func TestErasingWhileVersioningIsSuspended(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.putAll("a", "1")
	b.suspendVersioning()
	b.putAll("a", "22")
	b.renameFile("a", "b")
	b.putAll("b", "333")

	b.erasePicked("b")
	b.keepsVersions()
	b.remembers(0, 0)
}

// While versioning is suspended, a write replaces the delete marker that separates it from the deleted file.
func TestErasingSparesAFileWhoseMarkerWasReplaced(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"scan", "renamed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newVersionedDesk(t)
			b.putAll("scan", "1", "22")
			b.suspendVersioning()
			b.submit(http.StatusSeeOther, b.filePage("scan"), "do", "drop")
			b.putAll("scan", "333")
			if name != "scan" {
				b.renameFile("scan", name)
			}

			b.erasePicked(name)
			b.keepsVersions("scan:marker", "scan:2", "scan:1")
			b.remembers(1, 1)
		})
	}
}

func TestErasingAMovedFileThatWasRestoredWhileVersioningIsSuspended(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.putAll("a", "1")
	b.suspendVersioning()
	b.putAll("a", "22")
	b.renameFile("a", "b")
	b.submit(http.StatusSeeOther, b.filePage("b"), "do", "drop")
	b.openForm(b.undoLink(b.page+"/versions?file=b"), "undo").send("Restored")

	b.erasePicked("b")
	b.keepsVersions()
	b.remembers(0, 0)
}

func TestErasingForgetsWhatWasOverwrittenBeforeVersioning(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.putAll("a", "1", "22")
	b.submit(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.putAll("a", "333")
	b.renameFile("a", "b")

	b.erasePicked("b")
	b.keepsVersions()
	b.remembers(0, 0)
}

func TestErasingFollowsAFileWhoseMovedVersionIsGone(t *testing.T) {
	t.Parallel()
	b := newVersionedDesk(t)
	b.putAll("a", "1", "22")
	b.renameFile("a", "b")
	b.putAll("b", "333")
	moved := []meta.ObjectDeletion{{Key: "b", Version: b.ids("b")[1]}}
	if _, err := b.n.Service().Objects.DeleteMany(t.Context(), b.caller(b.cookie), "photos", moved, objects.Condition{}); err != nil {
		t.Fatal(err)
	}

	b.erasePicked("b")
	b.keepsVersions()
	b.remembers(0, 0)
}

func TestErasingAnUnnamedUploadSparesItsUntickedFilename(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	text := strings.Repeat("upload ", 100)
	b.uploadNamed("", text, 1)
	page := b.uploadNamed("a.txt", text, 1)
	b.fill(http.StatusSeeOther, page, "do", "delete")

	plan := b.undoLink("/dashboard/undo") + "&view=erase"
	unnamed := b.itemID(plan, page[strings.LastIndexByte(page, '/')+1:])
	b.openForm(plan, "forget").send("Permanently deleted 1 item", "item", unnamed)
	b.shows("/dashboard/undo", "1 deleted", "a.txt")
}
