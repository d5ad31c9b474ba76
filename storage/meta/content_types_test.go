package meta

import (
	"testing"

	"ringbin/storage"
)

// typed returns the command for an upload with a content type that the client declared.
func (w *world) typed(account string, cid storage.CID, days int, contentType string) CommitUpload {
	c := w.upload(account, cid, days)
	c.ContentType, c.TypeDeclared = contentType, w.f.Level() >= Level5
	return c
}

// contentTypes returns the type with which a CID is served, followed by the type of each account's upload.
func (w *world) contentTypes(cid storage.CID, accounts ...string) []string {
	w.t.Helper()
	all := []string{w.blob(cid).ContentType}
	for _, account := range accounts {
		ref, _, err := w.f.Reference(account, cid, w.f.Now())
		if err != nil {
			w.t.Fatal(err)
		}
		all = append(all, ref.ContentType)
	}
	return all
}

func newTyping(t *testing.T, level Level) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(level))
	for _, id := range []string{"bob", "cat"} {
		w.must(CreateAccount{ID: id, Email: id + "@example.org", Name: id, BalanceCents: 100, EntryID: "opening-" + id})
	}
	return w
}

func TestOldestLiveUploadDecidesType(t *testing.T) {
	t.Parallel()
	w, cid := newTyping(t, Level5), sized(1000, 1)
	w.must(w.paste("paste", "ann", cid))
	// These arrive within one second, in the reverse order of the accounts' ids.
	w.must(w.typed("cat", cid, 30, "image/png"))
	w.must(w.typed("bob", cid, 30, "text/css"))
	w.must(w.typed("ann", cid, 90, "text/csv"))
	equal(t, "three uploads", w.contentTypes(cid, "ann", "bob", "cat"), []string{"image/png", "text/csv", "text/css", "image/png"})

	w.must(w.typed("ann", cid, 90, "text/html"))
	w.must(w.typed("cat", cid, 30, "image/gif"))
	equal(t, "corrected", w.contentTypes(cid, "ann", "bob", "cat"), []string{"image/gif", "text/html", "text/css", "image/gif"})

	w.must(w.upload("cat", cid, 30))
	w.must(Extend{Account: "cat", CID: cid, Days: 30, EntryID: "extension"})
	equal(t, "after a guess and an extension", w.contentTypes(cid, "cat"), []string{"image/gif", "image/gif"})

	w.must(DeleteReference{Account: "cat", CID: cid})
	equal(t, "after a deletion", w.contentTypes(cid), []string{"text/css"})

	w.now += 31 * dayMillis
	w.must(w.raise(Level5)) // any command moves the time on
	w.must(w.upload("cat", cid, 30))
	equal(t, "after an expiry", w.contentTypes(cid, "cat"), []string{"text/html", "text/plain"})
}

func TestUploadsFromBeforeLevel5KeepTheirType(t *testing.T) {
	t.Parallel()
	w, cid := newTyping(t, Level4), sized(1000, 1)
	w.must(w.typed("ann", cid, 30, "image/png"))
	w.must(w.typed("bob", cid, 30, "text/css"))
	declared := w.upload("ann", cid, 30)
	declared.TypeDeclared = true
	equal(t, "level of a correction", RequiredLevel(declared), Level5)

	w.must(w.raise(Level5))
	w.must(w.typed("cat", cid, 30, "text/csv"))
	equal(t, "upgraded", w.contentTypes(cid, "ann", "bob", "cat"), []string{"image/png", "image/png", "image/png", "text/csv"})
	w.must(w.typed("ann", cid, 30, "image/gif"))
	equal(t, "corrected", w.contentTypes(cid, "ann", "bob"), []string{"image/gif", "image/gif", "image/png"})
}
