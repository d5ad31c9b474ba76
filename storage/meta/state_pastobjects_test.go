package meta

import (
	"fmt"
	"strings"
	"testing"
)

// keepAfterSnapshot compares the past state with one later state.
func (w *world) keepAfterSnapshot(later *world, scope PastScope) (listed string) {
	w.t.Helper()
	restrictions, err := w.f.NewRestrictions(scope)
	equal(w.t, "error", err, nil)
	equal(w.t, "error", restrictions.Observe(later.f), nil)
	found, err := restrictions.Keep(later.f)
	equal(w.t, "error", err, nil)
	return listCorrections(found)
}

func TestPastBucketIsNotThatOfAForkWithItsNumber(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name   string
		author Header
	}{{"reports", asBob}, {"other", asBob}, {"other", asAnn}} {
		past := newUndoWorld(t)
		fork := past.copyOfNow(t)
		fork.skipAppliedEntries()
		past.must(CreateBucket{Name: "reports", Account: "ann"})
		past.mustAs(asAnn, PutObject{Bucket: "reports", Key: "a", CID: sized(1, 1), ETag: "e"})

		fork.now += minute
		fork.must(CreateBucket{Name: row.name, Account: row.author.Actor.Account})
		for range 2 { // the first one leaves an undo record
			fork.mustAs(row.author, PutObject{Bucket: row.name, Key: "a", CID: sized(1, 1), ETag: "e", Properties: ObjectProperties{Access: AccessPrivate}})
		}

		equal(t, "listed", past.keepAfterSnapshot(fork, PastScope{}), "")
		b, _, _ := past.f.Bucket("reports")
		other, _, _ := fork.f.Bucket(row.name)
		equal(t, "number", b.Number, other.Number)
		equal(t, "owner", b.Account, "ann")
	}
}

func TestPastItemStaysClosedIfOtherContentWasReopened(t *testing.T) {
	t.Parallel()
	for _, isCleaned := range []bool{false, true} {
		w := newUndoWorld(t)
		w.must(SetSettings{Patch: SettingsPatch{HideAfterReports: new(int64(2))}})
		newBin := func(versions bool) string {
			public := w.newBin(1)
			public.Private = false
			id := mustBe[Bin](w, public).ID
			update := w.update(id, 2)
			update.Versioning = &versions
			w.must(update)
			return id
		}
		binIDs := []string{newBin(false), newBin(true)}
		for _, hash := range []string{"text", "title", "abuse"} {
			w.must(w.note(hash, "ann", sized(10, 1)))
		}
		abuse := Item{ItemNote, "abuse"}

		setClosed := func(privacy Privacy, password string) {
			for _, hash := range []string{"text", "title"} {
				w.must(EditNote{Hash: hash, Account: "ann", Privacy: &privacy, Password: &password})
			}
			for _, id := range binIDs {
				w.must(SetBinPrivacy{ID: id, Private: privacy == PrivacyPrivate})
			}
		}
		past, _ := w.rewindAfter(t, func() {
			setClosed(PrivacyPrivate, "hash")
			w.must(report(abuse, 1))
			w.must(report(abuse, 2))
			if isCleaned {
				w.must(EditNote{Hash: "text", Account: "ann", Content: &NoteContent{CID: sized(10, 2)}})
				w.must(EditNote{Hash: "abuse", Account: "ann", Content: &NoteContent{CID: sized(10, 2)}})
				w.must(EditNote{Hash: "title", Account: "ann", Title: new("clean")})
				for _, id := range binIDs {
					w.must(w.update(id, 3))
				}
			}
			setClosed(PrivacyPublic, "")
			w.must(DismissReports{Items: []Item{abuse}})
		})

		for _, hash := range []string{"text", "title"} {
			equal(t, hash+" is private", past.noteNow(hash).Privacy == PrivacyPrivate, isCleaned)
			equal(t, hash+" has a password", past.noteNow(hash).Password == "hash", isCleaned)
		}
		for _, id := range binIDs {
			equal(t, "the bin is private", past.bin(id).Private, isCleaned)
		}
		isHidden, _ := past.f.IsHidden(abuse)
		equal(t, "hidden", isHidden, isCleaned)
	}
}

func TestPastUndoRecordStaysClosedIfOtherContentWasReopened(t *testing.T) {
	t.Parallel()
	for etag, want := range map[string]string{"first": "", "clean": "object: private if undo brings it back"} {
		w := newUndoWorld(t)
		w.putWithACL("a", "first", AccessAsBucket)
		w.deleteAs(asAnn, "a")
		_, listed := w.rewindAfter(t, func() {
			w.putWithACL("a", "first", AccessPrivate)
			w.putWithACL("a", etag, AccessPublic)
		})
		equal(t, "listed", listed, want)
	}
}

func TestPastVersionLosesItsPublicACLWithItsDeletion(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	public := PutObject{Bucket: "one", Key: "a", CID: sized(1, 1), ETag: "first", Properties: ObjectProperties{Access: AccessPublic}}
	version := mustBe[ObjectWritten](w, public).Version
	w.putWithACL("a", "second", AccessPublic)

	_, listed := w.rewindAfter(t, func() {
		w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a", Version: version}}})
	})
	equal(t, "listed", listed, "object: without its public ACL (version "+version+")")
}

func TestPastListsManyObjectsInFewLines(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{Undo: new(false)}})
	var names []string
	for n := range objectsListedMax + 5 {
		names = append(names, fmt.Sprint("file", n))
		w.putWithACL(names[n], "e", AccessPublic)
	}
	past := w.copyOfNow(t)
	w.deleteAs(asAnn, names...)

	want := strings.Repeat("object: without its public ACL\n", objectsListedMax) + "bucket: 5 more objects, each: without its public ACL"
	equal(t, "listed", past.keepAfterSnapshot(w, PastScope{}), want)
	for _, name := range names {
		equal(t, name+" is public", past.isShownToAll(name), false)
	}
}

func TestPastScopeLimitsTheComparison(t *testing.T) {
	t.Parallel()
	for scope, want := range map[PastScope]string{
		{}:                "object: private\nnote: private",
		{Bucket: "one"}:   "object: private",
		{Bucket: "two"}:   "",
		{NoObjects: true}: "note: private",
	} {
		w := newUndoWorld(t)
		w.putWithACL("a", "first", AccessPublic)
		w.must(w.note("secret", "ann", sized(10, 1)))
		past := w.copyOfNow(t)
		w.putWithACL("a", "first", AccessPrivate)
		w.must(EditNote{Hash: "secret", Account: "ann", Privacy: new(PrivacyPrivate)})
		equal(t, fmt.Sprint(scope), past.keepAfterSnapshot(w, scope), want)
	}
}

func TestPastKeepsStricterKeysMode(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		level            Level
		was, later, want string
	}{
		{Level8, KeysModeMail, KeysModeLog, KeysModeLog},
		{Level8, KeysModeLog, KeysModeMail, KeysModeLog},
		{Level8, KeysModeOpen, KeysModeMail, KeysModeMail},
		{Level7, KeysModeOpen, KeysModeMail, KeysModeClosed},
		{Level7, keysModeOff, KeysModeMail, keysModeOff},
	} {
		w := newUndoWorld(t)
		if row.level == Level8 {
			w.must(w.raise(Level8))
		}
		w.must(setKeysMode(row.was))
		past, _ := w.rewindAfter(t, func() {
			if row.level != Level8 {
				w.must(w.raise(Level8))
			}
			w.must(setKeysMode(row.later))
		})
		equal(t, fmt.Sprint(row), past.f.Settings().Paste69.KeysMode, row.want)
	}
}
