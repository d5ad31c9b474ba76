package meta

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

func TestUndoRestoresObjects(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	tagged := w.object("a", 1000)
	tagged.Header = ObjectHeader{ContentType: "image/png", Meta: map[string]string{"mtime": "1"}}
	tagged.Properties.Tags, tagged.Checksum = []Tag{{"k", "v"}}, ObjectChecksum{"crc32", "AAAAAA=="}
	w.must(tagged)
	w.must(w.object("b", 2000))
	w.must(w.object("tiny", 5))
	w.uploaded("parts", 100, 200, 300)
	before := map[string]Object{}
	for _, name := range []string{"a", "b", "tiny", "parts"} {
		before[name] = w.current(name)
	}
	parts, used := w.partCIDs("parts"), w.account("ann").UsedBytes

	w.wait(minute)
	w.deleteAs(asAnn, "a", "tiny", "parts", "never there")
	w.mustAs(asAnn, w.object("b", 8))
	w.mustAs(asAnn, w.object("new", 9))
	w.must(Sweep{Limit: 2}) // the parts are in both tables now
	equal(t, "changes", w.changes(asAnn, inOne), "3-1~ by ann-login")
	w.sound(t)

	equal(t, "restored", w.undo(asAnn, inOne), 4)
	for name, want := range before {
		got := w.current(name)
		want.Modified, want.Upload = w.now, got.Upload
		equal(t, name, got, want)
	}
	equal(t, "parts", w.partCIDs("parts"), parts)
	equal(t, "a new file", w.current("new").Size, int64(9))
	w.sweepAll()
	equal(t, "used", w.account("ann").UsedBytes, used)
	equal(t, "repeated", w.prospects(asAnn, inOne), "a unchanged, b unchanged, parts unchanged, tiny unchanged")

	ofUndo := inOne
	ofUndo.By = &Author{Account: "ann", Key: "ann-login", Undo: true}
	w.undo(asAnn, ofUndo)
	equal(t, "after undoing the undo", w.current("b").Size, int64(8))
	w.sound(t)
}

// Undo must not change what is erased, or when.
func TestDisplacedRecordsHoldNothing(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	put := w.object("a", 1000)
	w.must(put)
	w.uploaded("parts", 100, 200)
	w.deleteAs(asAnn, "a", "parts")
	w.sweepAll()
	equal(t, "usage", w.account("ann").Free, Usage{Deleted: 3, DeletedBytes: 1300})
	equal(t, "referenced", w.standing(put.CID).Referenced, false)

	w.wait(dayMillis - 1)
	w.sweepAll()
	equal(t, "before the grace period ends", w.prospects(asAnn, inOne), "a restorable, parts restorable")
	late := w.restorations(asAnn, inOne)[0]
	restoring := w.restoration(asAnn, inOne, late)

	w.wait(1)
	equal(t, "condemned", mustBe[CondemnResult](w, Condemn{CIDs: w.condemnDue()}).Condemned, 3)
	equal(t, "afterwards", w.prospects(asAnn, inOne), "a erased, parts erased")
	w.refused(asAnn, restoring, storage.KindUnavailable, "not_enough_replicas")

	w.sweepAll()
	equal(t, "rows", w.undoRows(), 0)
	w.sound(t)
}

func TestUndoKeepsNewerWork(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	for _, name := range []string{"recreated", "edited", "raced"} {
		w.must(w.object(name, 1000))
	}
	w.deleteAs(asAnn, "recreated", "raced")
	w.mustAs(asAnn, w.object("edited", 1))
	mistake := inOne
	mistake.Until = w.now

	w.wait(1)
	w.mustAs(asAnn, w.object("recreated", 2))
	w.mustAs(asAnn, w.object("edited", 3))
	equal(t, "plan", w.prospects(asAnn, mistake), "edited newer, raced restorable, recreated newer")

	plan := w.restorations(asAnn, mistake)
	w.mustAs(asAnn, w.object("raced", 4))
	w.mustAs(asAnn, w.object("edited", 5))
	for _, p := range plan[:2] {
		w.refused(asAnn, w.restoration(asAnn, mistake, p), storage.KindPrecondition, "precondition_failed")
	}
	w.mustAs(asAnn, w.restoration(asAnn, mistake, plan[2]))
	equal(t, "replaced on request", w.current("recreated").Size, int64(1000))
}

func TestUndoOfNameThatChangedSeveralTimes(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	write := func(name string, sizes ...int64) {
		for _, size := range sizes {
			w.wait(1)
			c := w.object(name, size)
			c.ETag = fmt.Sprint("etag", size)
			w.mustAs(asAnn, c)
		}
	}
	write("saved", 100, 200, 300)
	write("repeated", 100, 200, 200)
	write("deleted", 100, 200)
	w.wait(1)
	w.deleteAs(asAnn, "deleted")

	listed := inOne
	listed.By = &Author{Account: "ann", Key: "ann-login"}
	for _, q := range []Selection{inOne, listed} {
		equal(t, "plan", w.prospects(asAnn, q), "deleted restorable, repeated restorable, saved newer")
	}
	equal(t, "a period returns its beginning", w.restorations(asAnn, inOne)[0].Size, int64(100))
	equal(t, "a listed change returns what was deleted", w.restorations(asAnn, listed)[0].Size, int64(200))

	file := Selection{Kind: InBucket, Bucket: "one", Prefix: "deleted", Exact: true}
	equal(t, "a file's changes", w.changes(asAnn, file), "1-0~ by ann-login, 0-1~ by ann-login")
	overwrite := w.changePage(asAnn, file, 9).Changes[1]
	file.Since, file.Until, file.By = overwrite.Since, overwrite.Until, &overwrite.By
	equal(t, "the older one returns", w.onlyRestoration(asAnn, file).Size, int64(100))
}

// Making room would erase the very content that the undo restores next.
func TestUndoNeedsNoRoomForDeletedContent(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(100_000))})
	for _, name := range []string{"a", "b", "c"} {
		w.must(w.object(name, 30_000))
	}
	for _, name := range []string{"a", "b", "c"} {
		w.mustAs(asAnn, w.object(name, 33_000))
	}
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(99_000))})
	w.must(w.object("c", 33_000))
	w.refused(asAnn, w.object("a", 1000), storage.KindFull, "insufficient_storage")

	equal(t, "restored", w.undo(asAnn, inOne), 2)
	w.deleteAs(asAnn, "a")
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(70_000))})
	again := Selection{Kind: InBucket, Bucket: "one", Prefix: "a", Exact: true}
	w.refused(asAnn, w.restoration(asAnn, again, w.onlyRestoration(asAnn, again)), storage.KindFull, "insufficient_storage")
}

func TestUndoKeepsEncryptionAndDropsAccess(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(PutMasterKey{Key: MasterKey{Number: 1, Sealed: []byte{1}}})
	public, private := w.object("public", 1000), w.encryptedObject("private", 1000, WithClientKey)
	public.Properties.Access, private.Properties.Access = AccessPublic, AccessPrivate
	w.must(public)
	w.must(private)
	w.deleteAs(asAnn, "public", "private")
	w.must(SetSettings{Patch: SettingsPatch{S3: &S3Patch{Encryption: new(EncryptionAlways)}}})

	w.undo(asAnn, inOne)
	equal(t, "public ACL", w.current("public").Properties.Access, AccessAsBucket)
	equal(t, "private ACL", w.current("private").Properties.Access, AccessPrivate)
	equal(t, "encryption", w.current("private").Encryption, private.Encryption)
	w.refused(asAnn, w.object("new", 1000), storage.KindConflict, errcode.EncryptionRequired)
}

func TestUndoWithVersioning(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(w.object("null", 900))
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	public := w.object("public", 800)
	public.Properties.Access = AccessPublic
	w.must(public)
	for _, name := range []string{"deleted", "overwritten", "secret"} {
		w.must(w.object(name, 1000))
	}
	deleted, secret := w.current("deleted"), w.bucketOne().VersionID(w.current("secret"))

	w.deleteAs(asAnn, "null", "public", "deleted", "deleted", "secret")
	w.mustAs(asAnn, w.object("overwritten", 1))
	w.mustAs(asAnn, DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "secret", Version: secret}}})
	equal(t, "changes", w.changes(asAnn, inOne), "4-1~ by ann-login")
	equal(t, "plan", w.prospects(asAnn, inOne), "deleted restorable, null restorable, overwritten restorable, public restorable, secret version_deleted")

	w.undo(asAnn, inOne)
	equal(t, "the same version, which needs no quota", w.current("deleted"), deleted)
	equal(t, "null version", w.current("null").Size, int64(900))
	equal(t, "overwritten", w.current("overwritten").Size, int64(1000))
	equal(t, "ACL", w.current("public").Properties.Access, AccessAsBucket)
	equal(t, "repeated", w.undo(asAnn, inOne), 0)

	w.wait(minute)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)})
	w.deleteAs(asAnn, "null")
	w.undo(asAnn, Selection{Kind: InBucket, Bucket: "one", Since: w.now})
	equal(t, "a null version that a marker has replaced", w.current("null").Size, int64(900))
	w.sound(t)
}

func TestUndoOfPeriodNamesWhatWasDeletedByID(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	ids, writes := map[string]string{}, map[string]PutObject{}
	write := func(name string, size int64) {
		writes[name] = w.object(name, size)
		w.mustAs(asAnn, writes[name])
		ids[name] = w.bucketOne().VersionID(w.current(name))
	}
	w.must(w.object("rolled back", 800))
	for _, name := range []string{"purged", "rolled back", "old version", "hidden", "written again"} {
		write(name, 900)
	}
	w.must(w.object("old version", 1000))
	w.deleteAs(asAnn, "hidden")

	w.wait(minute)
	period := Selection{Kind: InBucket, Bucket: "one", Since: w.now}
	write("temporary", 900)
	for name, id := range ids {
		w.mustAs(asAnn, DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: name, Version: id}}})
	}
	w.mustAs(asAnn, writes["written again"])

	equal(t, "changes", w.changes(asAnn, period), "3-0~ by ann-login")
	equal(t, "plan", w.prospects(asAnn, period), "purged version_deleted, rolled back version_deleted, written again unchanged")
	equal(t, "restored", w.undo(asAnn, period), 0)
	equal(t, "what others see", w.changes(asBob, period), "")
}

func TestImportedHistoryIsNoChange(t *testing.T) {
	t.Parallel()
	for versioning, want := range map[Versioning]string{VersionsEnabled: "", VersionsNever: "1-1~ by ann-login"} {
		w := newUndoWorld(t)
		deletion := Import{IfOrigin: "2"}
		if versioning != VersionsNever {
			w.must(UpdateBucket{Name: "one", Versioning: &versioning})
			deletion.Origin = "3"
		}
		equal(t, "first version", w.code(asAnn, w.imported(Import{Origin: "1"})), "")
		equal(t, "second version", w.code(asAnn, w.imported(Import{Origin: "2", IfOrigin: "1"})), "")
		equal(t, "deletion", w.code(asAnn, importedDeletion("", deletion)), "")
		equal(t, "changes", w.changes(asAnn, inOne), want)
	}
}

func TestRestoredObjectOutlivesItsLifecycleRule(t *testing.T) {
	t.Parallel()
	for _, versioned := range []bool{false, true} {
		w := newUndoWorld(t)
		if versioned {
			w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
		}
		w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "a", Days: 1}}})
		w.must(w.object("a", 1000))
		w.atMidnight(2)
		w.must(ExpireObjects{Bucket: "one", Keys: []string{"a"}})
		equal(t, "changes", w.changes(asAnn, inOne), "1-0~ by ")

		w.undo(asAnn, inOne)
		w.must(ExpireObjects{Bucket: "one", Keys: []string{"a"}})
		equal(t, "modified", w.current("a").Modified, w.now)
	}
}

func TestUndoOfDeletedBucket(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled), Public: new(true), Rules: &[]ExpiryRule{{ID: "a", Days: 9}}})
	w.must(SetMembers{Bucket: "one", Members: []Member{{Account: "bob", Role: Reader}}})
	erase := func(o Object) ObjectDeletion { return ObjectDeletion{Key: o.Key, Version: w.bucketOne().VersionID(o)} }
	var all []ObjectDeletion
	for i, name := range []string{"secret", "a", "a", "b"} {
		w.must(w.object(name, int64(1000+i)))
		all = append(all, erase(w.current(name)))
	}

	w.mustAs(asAnn, DeleteObjects{Bucket: "one", Objects: all[:1]})
	w.wait(burstPauseMax + 1)
	w.mustAs(asAnn, DeleteObjects{Bucket: "one", Objects: all[1:]})
	equal(t, "deletions by id", w.changes(asAnn, inOne), "")
	w.mustAs(asAnn, DeleteBucket{Name: "one"})

	deleted := Selection{Kind: InBuckets}
	equal(t, "changes", w.changes(asAnn, Selection{}), "3-0~ by ann-login")
	restoring := RestoreBucket{Record: w.onlyRestoration(asAnn, deleted).Record, Name: "one"}
	w.refused(asBob, restoring, storage.KindNotFound, errcode.NotRestorable)
	b := valueOf[Bucket](t, w.mustAs(asAnn, restoring))
	equal(t, "what returns", []any{b.Public, len(b.Members), len(b.Rules), b.Versioning}, []any{false, 0, 0, VersionsEnabled})

	equal(t, "plan", w.prospects(asAnn, inOne), "a restorable, b restorable")
	w.undo(asAnn, inOne)
	equal(t, "the newest version", w.current("a").Size, int64(1002))
	equal(t, "deleted buckets", w.changes(asAnn, deleted), "")
	w.sound(t)
}

// Each case prepares a deletion of ann's, after which nobody may see or restore it.
func TestRecordsBecomeUnreachable(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*world){
		"forgotten": func(w *world) {
			w.mustAs(asAnn, ForgetDisplaced{Kind: InBucket, Bucket: "one", Prefix: "a", Exact: true})
		},
		"bucket's off": func(w *world) { w.mustAs(asAnn, SetBucketUndo{Name: "one", Off: true}) },
		"off and on again": func(w *world) {
			w.mustAs(asAnn, SetBucketUndo{Name: "one", Off: true})
			w.must(w.object("b", 1000))
			w.deleteAs(asAnn, "b")
			w.mustAs(asAnn, SetBucketUndo{Name: "one"})
		},
		"cluster's off": func(w *world) { w.must(SetSettings{Patch: SettingsPatch{Undo: new(false)}}) },
		"name is reused": func(w *world) {
			w.mustAs(asAnn, DeleteBucket{Name: "one"})
			w.must(CreateBucket{Name: "one", Account: "ann"})
		},
		"transferred there and back": func(w *world) {
			for _, to := range []string{"bob", "ann"} {
				w.must(TransferBucket{Name: "one", To: to})
				w.sweepAll()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newUndoWorld(t)
			w.must(w.object("a", 1000))
			w.deleteAs(asAnn, "a")
			restoring := w.restoration(asAnn, inOne, w.onlyRestoration(asAnn, inOne))

			change(w)
			for _, h := range []Header{asAnn, asBob} {
				equal(t, "changes", w.changes(h, inOne), "")
				w.refused(h, restoring, storage.KindNotFound, errcode.NotRestorable)
			}
			w.sound(t)
		})
	}
}

func TestWhoMayUndo(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(w.object("anns", 1000))
	w.must(w.object("bobs", 1000))
	w.must(w.object("taken", 1000))
	w.deleteAs(asAnn, "anns")
	w.deleteAs(Header{}, "taken")
	w.must(SetMembers{Bucket: "one", Members: []Member{{Account: "bob", Role: Writer}}})
	w.deleteAs(asBob, "bobs")
	equal(t, "the owner sees", w.prospects(asAnn, inOne), "anns restorable, bobs restorable")
	equal(t, "the member sees", w.prospects(asBob, inOne), "bobs restorable")

	plan := w.restorations(asAnn, inOne)
	anns, bobs := w.restoration(asAnn, inOne, plan[0]), w.restoration(asAnn, inOne, plan[1])
	w.refused(asBob, anns, storage.KindNotFound, errcode.NotRestorable)
	w.refused(Header{}, anns, storage.KindNotFound, errcode.NotRestorable)
	w.refused(asBob, SetBucketUndo{Name: "one", Off: true}, storage.KindForbidden, errcode.AccessDenied)

	stolen := w.s3Key("stolen", []string{S3Read, S3Write}, nil)
	for _, c := range []Command{anns, ForgetDisplaced{Kind: InBucket, Bucket: "one"}, SetBucketUndo{Name: "one", Off: true}} {
		w.refused(stolen, c, storage.KindForbidden, errcode.AccessDenied)
	}

	w.must(SetMembers{Bucket: "one", Members: []Member{{Account: "bob", Role: Reader}}})
	equal(t, "a reader sees", w.changes(asBob, inOne), "")
	w.refused(asBob, bobs, storage.KindForbidden, errcode.AccessDenied)
	w.must(SetMembers{Bucket: "one", Members: []Member{{Account: "bob", Role: Writer}}})
	w.mustAs(asBob, bobs)
}

func TestUndoRefusesTakenDownContent(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	put := w.object("a", 1000)
	w.must(put)
	w.uploaded("parts", 100, 200)
	part := w.partCIDs("parts")[1]
	w.deleteAs(asAnn, "a", "parts")
	plan := w.restorations(asAnn, inOne)

	for _, cid := range []storage.CID{put.CID, part} {
		w.must(BlockContent{CID: cid, Block: true, Reason: "r"})
	}
	equal(t, "plan", w.prospects(asAnn, inOne), "a taken_down, parts taken_down")
	w.refused(asAnn, w.restoration(asAnn, inOne, plan[0]), storage.KindForbidden, "content_blocked")
	w.refused(asAnn, RestorePart{Record: plan[1].Record, Bucket: "one", Upload: "u", Number: 2, Receipts: w.proof(part)}, storage.KindForbidden, "content_blocked")
}

func TestPurgeDropsDisplacedRecords(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "a", Days: 1}}})
	w.must(w.object("a", 1000))
	w.atMidnight(2)
	w.must(DeleteAccount{"ann"})
	w.wait(dayMillis - 1)
	w.must(ExpireObjects{Bucket: "one", Keys: []string{"a"}})
	equal(t, "records", w.rows(tableDisplaced), 1)

	w.wait(1)
	w.sweepAll()
	equal(t, "deleted", w.account("ann").IsDeleted(), true)
	equal(t, "rows", w.undoRows(), 0)
	w.sound(t)
}

func TestUndoCap(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{UndoRecordsMax: new(int64(3))}})
	churn := func(names string) {
		for name := range strings.SplitSeq(names, "") {
			w.wait(undoSlotMillis)
			w.must(w.object(name, 1))
			w.deleteAs(asAnn, name)
		}
	}

	churn("abc")
	equal(t, "incomplete at the cap", w.changePage(asAnn, inOne, 9).IncompleteUntil, int64(0))
	churn("de")
	w.sweepAll()
	equal(t, "plan", w.prospects(asAnn, inOne), "c restorable, d restorable, e restorable")
	equal(t, "incomplete", w.changePage(asAnn, inOne, 9).IncompleteUntil, w.now-3*undoSlotMillis)

	churn("fghijk")
	equal(t, "records if no sweep runs", w.rows(tableDisplaced), 3*undoOverrun)
	equal(t, "incomplete", w.changePage(asAnn, inOne, 9).IncompleteUntil, w.now)
	w.sound(t)
}

func TestListOfChanges(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(CreateBucket{Name: "two", Account: "ann"})
	backup := w.s3Key("backup", []string{S3Read, S3Write}, nil)
	w.putEmpty("one", "a/1", "a/2", "a/b/3", "a/b/4", "ab", "c")
	w.putEmpty("two", "x")

	w.deleteAs(asAnn, "c")
	w.wait(2 * undoSlotMillis)
	began := w.now
	for _, name := range []string{"a/b/4", "a/1", "a/b/3"} {
		w.deleteAs(asAnn, name)
		w.wait(undoSlotMillis)
	}
	w.deleteAs(backup, "a/2", "ab")
	w.mustAs(asAnn, DeleteObjects{Bucket: "two", Objects: []ObjectDeletion{{Key: "x"}}})

	equal(t, "bucket", w.changes(asAnn, inOne), "2-0~ by backup, 3-0~ by ann-login, 1-0~ by ann-login")
	equal(t, "folder", w.changes(asAnn, Selection{Kind: InBucket, Bucket: "one", Prefix: "a/"}), "1-0~ by backup, 3-0~ by ann-login")
	equal(t, "name", w.changes(asAnn, Selection{Kind: InBucket, Bucket: "one", Prefix: "a", Exact: true}), "")
	equal(t, "period", w.changes(asAnn, Selection{Kind: InBucket, Bucket: "one", Since: began + 1, Until: w.now - 1}), "2-0~ by ann-login")
	equal(t, "account", len(w.changePage(asAnn, Selection{}, 9).Changes), 4)

	page := w.changePage(asAnn, inOne, 2)
	joined := page.Changes[1]
	equal(t, "a joined change", []any{joined.Since, joined.Until, joined.Folder}, []any{began, began + 2*undoSlotMillis, "a/"})
	equal(t, "the next page", []any{page.More, page.OlderUntil}, []any{true, began - 2*undoSlotMillis})
}

// TestNextPageOfChangesSkipsNothing ends a page before a pause. The slot before that pause has several changes, of which
// each is the newest once.
func TestNextPageOfChangesSkipsNothing(t *testing.T) {
	t.Parallel()
	names := []string{"aaa", "bbb", "ccc", "ddd"}
	for first := range names {
		w := newUndoWorld(t)
		authors := []Header{asAnn, w.s3Key("backup", []string{S3Read, S3Write}, nil)}
		for _, name := range names {
			w.must(CreateBucket{Name: name, Account: "ann"})
		}

		w.wait(undoSlotMillis - w.now%undoSlotMillis)
		for i := range names {
			at := (first + i) % len(names)
			w.wait(1)
			w.mustAs(authors[at/2], DeleteBucket{Name: names[at]})
		}
		newest := w.now
		w.wait(3 * undoSlotMillis)
		w.mustAs(asAnn, DeleteBucket{Name: "one"})

		page := w.changePage(asAnn, Selection{Kind: InBuckets}, 1)
		equal(t, "the next page", []any{len(page.Changes), page.OlderUntil}, []any{1, newest})
	}
}

func TestListingChangesReadsNoOtherObjects(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.putEmpty("one", "a", "b")
	w.deleteAs(asAnn, "a")
	var names []string
	for i := range 300 {
		names = append(names, fmt.Sprint("other", i))
	}
	w.putEmpty("one", names...)
	w.costsAtMost(20, func() { w.changes(asAnn, inOne) })
}

func TestForgetContinues(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newUndoWorld(t)
	var names []string
	for i := range forgetWorkMax {
		names = append(names, fmt.Sprint("a/", i))
	}
	w.putEmpty("one", append(names, "b")...)
	w.deleteAs(asAnn, names...)
	w.deleteAs(asAnn, "b")

	c, commands := ForgetDisplaced{Kind: InBucket, Bucket: "one", Prefix: "a/"}, 0
	for more := true; more; more = len(c.Resume) > 0 {
		c.Resume = valueOf[Forgotten](t, w.mustAs(asAnn, c)).Resume
		commands++
	}
	equal(t, "commands", commands, 2)
	equal(t, "plan", w.prospects(asAnn, inOne), "b restorable")
	w.sound(t)
}

// After any mistakes, an undo from some time on gives each name that existed then what it had.
func TestUndoModel(t *testing.T) {
	t.Parallel()
	names := []string{"a", "a/b", "a/c", "ab", "b"}
	rapid.Check(t, func(r *rapid.T) {
		w, done := modelWorld(t, r)
		defer done()
		w.must(CreateAccount{ID: "ann", Email: "ann@example.org"})
		w.setUpUndo()
		if v := rapid.SampledFrom([]Versioning{VersionsNever, VersionsEnabled, VersionsSuspended}).Draw(r, "versioning"); v != VersionsNever {
			w.must(UpdateBucket{Name: "one", Versioning: &v})
		}
		play := func() {
			for range rapid.IntRange(0, 12).Draw(r, "steps") {
				w.stepOfMistake(r, rapid.SampledFrom(names).Draw(r, "name"))
			}
		}
		etags := func() map[string]string {
			all := map[string]string{}
			for _, name := range names {
				all[name] = w.current(name).ETag
			}
			maps.DeleteFunc(all, func(_, etag string) bool { return etag == "" })
			return all
		}

		play()
		w.wait(1)
		want, mistake := etags(), Selection{Kind: InBucket, Bucket: "one", Since: w.now}
		play()
		for _, p := range w.restorations(asAnn, mistake) {
			if p.Prospect == Restorable || p.Prospect == Newer {
				w.mustAs(asAnn, w.restoration(asAnn, mistake, p))
			}
		}
		got := etags()
		for _, name := range slices.Sorted(maps.Keys(want)) {
			equal(r, name, got[name], want[name])
		}

		equal(r, "problems", problemsOf(t, w.f), []string(nil))
		w.wait(dayMillis)
		w.sweepAll()
		equal(r, "rows after the grace period", w.undoRows(), 0)
	})
}

func (w *world) stepOfMistake(r *rapid.T, name string) {
	switch rapid.IntRange(0, 5).Draw(r, "step") {
	case 0:
		w.mustAs(asAnn, w.object(name, 1000))
	case 1:
		id := fmt.Sprint("upload", w.ids)
		w.must(BeginUpload{ID: id, Bucket: "one", Key: name})
		w.must(w.part(id, 2, 100))
		w.must(w.part(id, 7, 200))
		w.mustAs(asAnn, CompleteUpload{Upload: id, Revision: 2, Parts: 2, Size: 300, ETag: id})
	case 2:
		w.deleteAs(asAnn, name)
	case 3:
		if o := w.current("b"); o.ETag != "" && name != "b" {
			w.mustAs(asAnn, w.copyOf("b", name))
		}
	case 4:
		w.must(Sweep{Limit: 1})
	default:
		w.wait(rapid.Int64Range(1, 2*undoSlotMillis).Draw(r, "pause"))
	}
}

func TestGoldenUndo(t *testing.T) {
	t.Parallel()
	cid, burst := sized(5, 'x'), Burst{testStart, testStart + 1, 300}
	id := displacedID{
		group: changeGroup{"acc_1", testStart / undoSlotMillis, place{InBucket, 300}, Author{"acc_2", "key_1", true}},
		name:  "2026/a.jpg", rowOrder: rowOrder{rankOrdinary, 70_000, testStart, wasOverwritten},
	}
	equal(t, "key", splitDisplacedKey(golden(t, "undo-key", id.key())), id)

	goldenRecord(t, "undo-displaced", displaced{
		Since:  testStart,
		Object: &displacedObject{Object{ETag: "e", CID: cid}, true, "f", testStart, 0},
		Bucket: &displacedBucket{300, burst, VersionsEnabled, 70_000, true, BucketEncryption{ByDefault: true}, BlockPublic, gib, nil, false, false},
		Upload: &displacedUpload{cid, refRecord{Uploaded: testStart, Expires: never}, true, nil},
		Paste:  &Paste{ID: "p", CID: cid}, Note: &Note{Hash: "n", CID: cid}, Bin: &Bin{ID: "b", Base: cid},
	})
	goldenRecord(t, "undo-log", undoLog{"acc_1", 300, 70_000, testStart, testStart + 1, 0})
	goldenRecord(t, "undo-part-list", partList{300, testStart})
	goldenRecord(t, "undo-bucket", Bucket{Undo: BucketUndo{true, 300, burst, burst, 0, ""}})
	goldenRecord(t, "undo-bucket-returned", BucketUndo{Returned: testStart})
	goldenRecord(t, "undo-bucket-deleted-as", BucketUndo{DeletedAs: "photos"})
	goldenRecord(t, "undo-displaced-restrictions", displacedBucket{Denies: goldenDenies(), DisablesACLs: true})
	goldenRecord(t, "undo-displaced-knows-denies", displacedBucket{KnowsDenies: true})
	goldenRecord(t, "undo-settings", Settings{Undo: true, UndoRecordsMax: 300})
	goldenRecord(t, "undo-forgotten", Forgotten{300, []byte{1}, "2026/a"})
	goldenRecord(t, "undo-item-restored", ItemRestored{cid})
}

func TestRepeatedUndoDoesNotBringTheMistakeBack(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(w.object("a", 1000))
	mistake := inOne
	mistake.Since = w.now
	w.mustAs(asAnn, w.object("a", 7))

	half := w.f.Settings().deletionGraceMillis() / 2
	w.wait(half)
	equal(t, "restored", w.undo(asAnn, mistake), 1)

	w.wait(half + minute)
	w.sweepAll()
	equal(t, "the mistake's record is gone", w.changes(asAnn, inOne), "0-1~ by ann-login undo")
	equal(t, "restored again", w.undo(asAnn, mistake), 0)

	ofTheUndo := inOne
	ofTheUndo.By = &w.changePage(asAnn, inOne, 1).Changes[0].By
	equal(t, "the undo itself can be undone", w.onlyRestoration(asAnn, ofTheUndo).Size, int64(7))
}

func TestForgetPassesNamesThatTheClientCannotRestore(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	var names []string
	for i := range 40 {
		names = append(names, fmt.Sprint("kept/", i), fmt.Sprint("own/", i))
	}
	w.putEmpty("one", names...)
	w.deleteAs(asAnn, names...)

	costly := costlyPolicy(true, func(i int) string { return fmt.Sprint("one/*", i, "x*") })
	costly[0].Actions, costly[0].Resources[0] = access.GetObject, "one/kept/*"
	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Policy: costly})

	c, commands := ForgetDisplaced{Kind: InBucket, Bucket: "one"}, 0
	for more := true; more && commands < len(names); more = len(c.Resume) > 0 {
		done := valueOf[Forgotten](t, w.mustAs(asAnn, c))
		c.Resume, c.After = done.Resume, done.After
		commands++
	}
	equal(t, "a few commands", commands > 2 && commands < 40, true)

	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy})
	equal(t, "left", w.changes(asAnn, inOne), "40-0~ by ann-login")
}
