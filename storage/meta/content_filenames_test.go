package meta

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

func newNaming(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level3))
	return w
}

func (w *world) named(account, name string, cid storage.CID) CommitUpload {
	c := w.upload(account, cid, 30)
	c.Filename = name
	return c
}

// files reads an account's filenames with the sizes of their content, two on a page.
func (w *world) files(account, prefix string) string {
	w.t.Helper()
	var all []string
	for cursor, more := "", true; more; more = cursor != "" {
		page, next, err := w.f.Files(account, prefix, cursor, 2, w.f.Now())
		if err != nil {
			w.t.Fatal(err)
		}
		for _, f := range page {
			all = append(all, fmt.Sprintf("%s=%d", f.Filename, f.CID.Size()))
		}
		cursor = next
	}
	return strings.Join(all, " ")
}

func TestFilenames(t *testing.T) {
	t.Parallel()
	w := newNaming(t)
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org", Name: "Bob", BalanceCents: 10, EntryID: "opening-bob"})
	big, small, empty := sized(1000, 1), sized(5, 2), sized(0, 0)
	equal(t, "cost of the first name", w.mustUpload(w.named("ann", "d/b", big)).CostCents, int64(1))
	equal(t, "cost of the second", w.mustUpload(w.named("ann", "d/a", big)).CostCents, int64(0))
	w.must(w.named("ann", "d/a", big))
	w.must(w.named("ann", "d/e/", empty))
	w.must(w.named("ann", "d/empty", empty))
	w.must(w.named("ann", "da", small))
	w.must(w.named("bob", "bobs", big))
	w.must(Extend{Account: "ann", CID: big, Days: 30, EntryID: "longer"})
	w.must(w.upload("ann", big, 30))
	equal(t, "all", w.files("ann", ""), "d/a=1000 d/b=1000 d/e/=0 d/empty=0 da=5")
	equal(t, "a folder", w.files("ann", "d/e"), "d/e/=0 d/empty=0")
	equal(t, "another account", w.files("bob", ""), "bobs=1000")
	ref, _, err := w.f.Reference("ann", big, w.f.Now())
	equal(t, "the upload", []any{ref.Filename, ref.MoreFilenames, err}, []any{"d/a", true, nil})
	w.sound(t)

	equal(t, "content that lost the name", w.mustUpload(w.named("ann", "da", big)).Former, &small)
	ref, live, err := w.f.Reference("ann", small, w.f.Now())
	equal(t, "it stays without a name", []any{ref.Filename, live, err}, []any{"", true, nil})
	w.refused(Header{}, DeleteReference{Account: "ann", CID: small, Filename: "da"}, storage.KindNotFound, "not_found")

	w.must(DeleteReference{Account: "ann", CID: empty, Filename: "d/empty"})
	equal(t, "one name less", w.files("ann", "d/e"), "d/e/=0")
	w.must(DeleteReference{Account: "ann", CID: empty, Filename: "d/e/"})
	_, live, _ = w.f.Reference("ann", empty, w.f.Now())
	equal(t, "the upload after its last name", live, false)
	w.must(DeleteReference{Account: "ann", CID: big})
	equal(t, "after the removal of the content", w.files("ann", "")+w.files("bob", ""), "bobs=1000")
	w.sound(t)
}

// TestFilenamesAreRemovedWithTheirUpload uploads the same content again before any sweep has run.
func TestFilenamesAreRemovedWithTheirUpload(t *testing.T) {
	t.Parallel()
	cid := sized(0, 0)
	for name, end := range map[string]func(*world){
		"removed": func(w *world) { w.must(DeleteReference{Account: "ann", CID: cid}) },
		"expired": func(w *world) { w.now += 31 * dayMillis },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newNaming(t)
			for i := range 3 * filenamesAtOnce {
				w.must(w.named("ann", fmt.Sprint(i), cid))
			}
			end(w)
			equal(t, "content that lost the name", w.mustUpload(w.named("ann", "3", cid)).Former, (*storage.CID)(nil))
			equal(t, "before the sweeps", w.files("ann", ""), "3=0")
			w.sound(t)
			equal(t, "a short sweep", w.must(Sweep{Limit: 2}), SweepResult{Removed: 2, More: true})
			w.sweepAll()
			equal(t, "after them", w.files("ann", ""), "3=0")
			equal(t, "references", w.account("ann").Free.References, int64(1))
			w.sound(t)
		})
	}
}

func TestFilenamesRefused(t *testing.T) {
	t.Parallel()
	cid := sized(5, 1)
	w := newLimited(t, SettingsPatch{QuotaBytes: new(int64(3 * referenceBytes))})
	w.refused(Header{}, w.named("ann", "a", cid), storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level3))
	w.must(Tick{}) // the first entry at this level stores the clocks
	for _, name := range []string{"/a", "../a", "a/../b", "a//b", ".", "./", "/", "a\x00b", "folder/", strings.Repeat("a", FilenameMax+1)} {
		w.refused(Header{}, w.named("ann", name, cid), storage.KindInvalid, "invalid_parameter")
	}
	w.refused(Header{}, w.named(anonymous, "a", cid), storage.KindInvalid, "invalid_parameter")

	long := strings.Repeat("a", FilenameMax)
	w.must(w.named("ann", long, cid))
	w.must(w.named("ann", "b", cid))
	w.refused(Header{}, w.named("ann", "c", cid), storage.KindFull, "insufficient_storage")
	_, next, _ := w.f.Files("ann", "", "", 1, w.f.Now())
	page, _, err := w.f.Files("ann", "", next, 1, w.f.Now())
	equal(t, "the page after the longest name", []any{len(page), err}, []any{1, nil})
	w.must(DeleteReference{Account: "ann", CID: cid, Filename: long})
	w.must(w.named("ann", "c", cid))
	w.sound(t)
}

// A folder may contain the bytes that a program has uploaded by itself. Removing the folder must not take them away.
func TestUploadWithoutFilenameOutlastsFilenames(t *testing.T) {
	t.Parallel()
	cid := sized(1000, 1)
	for _, c := range []struct {
		names []string
		stays bool
	}{
		{[]string{"", "a"}, true},
		{[]string{"a", ""}, true},
		{[]string{"a", "", "a"}, true},
		{[]string{"a", "a"}, false},
	} {
		w := newNaming(t)
		for _, name := range c.names {
			w.must(w.named("ann", name, cid))
		}
		w.must(Extend{Account: "ann", CID: cid, Days: 30, EntryID: "longer"})
		w.must(DeleteReference{Account: "ann", CID: cid, Filename: "a"})
		_, live, err := w.f.Reference("ann", cid, w.f.Now())
		equal(t, fmt.Sprintf("after uploads as %q", c.names), []any{live, w.files("ann", ""), err}, []any{c.stays, "", nil})
		w.sound(t)
	}
}
