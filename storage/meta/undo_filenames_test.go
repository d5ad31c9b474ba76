package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

// newNewestUndoWorld is newUndoWorld at Level8.
func newNewestUndoWorld(t *testing.T) *world {
	t.Helper()
	w := newUndoWorld(t)
	w.must(w.raise(Level8))
	return w
}

func (w *world) annPuts(name string, size int64) {
	w.t.Helper()
	w.wait(1)
	w.mustAs(asAnn, w.named("ann", name, sized(size, 1)))
}

func (w *world) annsExpiry(cid storage.CID) int64 {
	w.t.Helper()
	ref, _, err := w.f.Reference("ann", cid, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	return ref.Expires
}

func TestUndoOfOverwrittenFilename(t *testing.T) {
	t.Parallel()
	w := newNewestUndoWorld(t)
	w.annPuts("thesis", 1000)
	w.must(SetRenewal{Account: "ann", CID: sized(1000, 1), Days: 60})
	w.annPuts("thesis", 2000)
	w.annPuts("thesis", 2000)
	equal(t, "changes", w.changes(asAnn, inUploads), "0-1~ by ann-login")
	balance := w.account("ann").BalanceCents

	p := w.onlyRestoration(asAnn, inUploads)
	equal(t, "plan", []any{p.Prospect, p.Replaces, p.LosesRenewal}, []any{Restorable, true, false})
	w.wait(1)
	undone := Selection{Kind: InUploads, Since: w.now}
	w.mustAs(asAnn, w.restoration(asAnn, inUploads, p))
	equal(t, "files", w.files("ann", ""), "thesis=1000")
	equal(t, "renewals", w.renewalsBySize(), "map[1000:60]")
	equal(t, "balance", w.account("ann").BalanceCents, balance)
	equal(t, "repeated", w.prospects(asAnn, inUploads), "thesis unchanged")

	equal(t, "undo of the undo", w.undo(asAnn, undone), 1)
	equal(t, "files then", w.files("ann", ""), "thesis=2000")
	w.annPuts("thesis", 3000)
	equal(t, "after newer work", w.prospects(asAnn, inUploads), "thesis newer")
	w.sound(t)
}

func TestOverwrittenFilenameNeedsLevel8(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.annPuts("thesis", 1000)
	w.annPuts("thesis", 2000)
	equal(t, "rows", w.undoRows(), 0)
}

func TestPowerLossWhileFilenameIsOverwritten(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newNewestUndoWorld(t)
	w.annPuts("thesis", 1000)
	w.annPuts("thesis", 2000)
	equal(t, "restored", w.undo(asAnn, inUploads), 1)
	chronicleOf(t, w).losePowerAtEveryWrite(t, 100)
}

func TestRecordOfRenewedUploadExpires(t *testing.T) {
	t.Parallel()
	w := newNewestUndoWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(int64(7 * dayMillis / 1000))}})
	cid := sized(1000, 1)
	w.annPuts("a", 1000)
	w.must(SetRenewal{Account: "ann", CID: cid, Days: 30})
	expires := w.annsExpiry(cid)
	w.passTime(27 * dayMillis)

	// Deleting and undoing it every day gains no time.
	for w.now+dayMillis < expires {
		w.mustAs(asAnn, DeleteReference{Account: "ann", CID: cid})
		equal(t, "restored", w.undo(asAnn, inUploads), 1)
		equal(t, "expiry", w.annsExpiry(cid), expires)
		w.must(SetRenewal{Account: "ann", CID: cid, Days: 30})
		w.passTime(dayMillis)
	}
	w.mustAs(asAnn, DeleteReference{Account: "ann", CID: cid})
	w.passTime(dayMillis + minute)

	p := w.onlyRestoration(asAnn, inUploads)
	equal(t, "plan", p.Prospect, ExpiredMeanwhile)
	w.refused(asAnn, w.restoration(asAnn, inUploads, p), storage.KindGone, errcode.ExpiredMeanwhile)
}

func TestFilenameReturnsToExtendedUpload(t *testing.T) {
	t.Parallel()
	w := newNewestUndoWorld(t)
	cid := sized(1000, 1)
	w.annPuts("a", 1000)
	w.annPuts("b", 1000)
	w.passTime(30*dayMillis - 60*minute)
	w.mustAs(asAnn, DeleteReference{Account: "ann", CID: cid, Filename: "a"})
	w.annPuts("b", 1000)
	expires := w.annsExpiry(cid)
	w.passTime(120 * minute)

	equal(t, "restored", w.undo(asAnn, inUploads), 1)
	equal(t, "files", w.files("ann", ""), "a=1000 b=1000")
	equal(t, "expiry", w.annsExpiry(cid), expires)
}

func TestUndoKeepsEarlierExpiryOfLaterUpload(t *testing.T) {
	t.Parallel()
	w := newNewestUndoWorld(t)
	cid := sized(1000, 1)
	w.must(w.upload("ann", cid, 360))
	paid := w.annsExpiry(cid)
	w.mustAs(asAnn, DeleteReference{Account: "ann", CID: cid})
	w.wait(minute)
	w.must(w.upload("ann", cid, 30))

	p := w.onlyRestoration(asAnn, inUploads)
	equal(t, "plan", p.Prospect, Newer)
	w.refused(asAnn, RestoreItem{Record: p.Record, Receipts: w.proof(cid)}, storage.KindPrecondition, "precondition_failed")

	w.mustAs(asAnn, w.restoration(asAnn, inUploads, p))
	equal(t, "expiry on request", w.annsExpiry(cid), paid)
	w.sound(t)
}

func TestUnchangedObjectHidesNoChange(t *testing.T) {
	t.Parallel()
	for _, versioning := range []Versioning{VersionsNever, VersionsEnabled} {
		w := newNewestUndoWorld(t)
		if versioning != VersionsNever {
			w.must(UpdateBucket{Name: "one", Versioning: &versioning})
		}
		put := func(size int64, contentType string) {
			w.wait(minute)
			c := w.object("dump", size)
			c.CID, c.Receipts = sized(size, 1), w.proof(sized(size, 1))
			c.ETag, c.Header.ContentType = fmt.Sprint("etag", size), contentType
			w.mustAs(asAnn, c)
		}

		put(1000, "text/plain")
		put(2000, "text/plain")
		put(2000, "text/plain")
		equal(t, "changes", w.changes(asAnn, inOne), "0-1~ by ann-login")
		equal(t, "plan", w.prospects(asAnn, inOne), "dump restorable")

		put(2000, "text/html")
		equal(t, "other headers are a change", w.changes(asAnn, inOne), "0-1~ by ann-login, 0-1~ by ann-login")
		w.sound(t)
	}
}

func TestWhichObjectsRepeatAnother(t *testing.T) {
	t.Parallel()
	sealed := func(mode EncryptionMode, n byte) Object {
		return Object{ETag: "e", CID: sized(1000, n), Encryption: Encryption{Mode: mode, Wrapped: []byte{n}}}
	}
	for name, c := range map[string]struct {
		old, next Object
		want      bool
	}{
		"the cluster's key":     {sealed(WithClusterKey, 1), sealed(WithClusterKey, 2), true},
		"a client's key":        {sealed(WithClientKey, 1), sealed(WithClientKey, 2), false},
		"no longer encrypted":   {sealed(WithClusterKey, 1), Object{ETag: "e", CID: sized(1000, 1)}, false},
		"the same parts":        {Object{ETag: "e-2", Upload: "a"}, Object{ETag: "e-2", Upload: "b"}, true},
		"a colliding ETag":      {Object{ETag: "e", CID: sized(1000, 1)}, Object{ETag: "e", CID: sized(1000, 2)}, false},
		"a private one is open": {Object{Properties: ObjectProperties{Access: AccessPrivate}}, Object{}, false},
	} {
		equal(t, name, c.next.repeats(c.old), c.want)
	}
}

func TestGoldenOverwrittenFilename(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "undo-displaced-overwritten-filename", displacedUpload{CID: sized(5, 'x'), Next: new(sized(5, 'y'))})
}
