package meta

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/testenv"
)

func newMoveWorld(t *testing.T) *world {
	t.Helper()
	w := newUndoWorld(t)
	w.must(w.raise(Level8))
	return w
}

// putFiles writes objects as ann, so that overwrites leave displaced records.
func (w *world) putFiles(names ...string) {
	w.t.Helper()
	for _, name := range names {
		w.now++
		w.mustAs(asAnn, w.object(name, 100))
	}
}

func (w *world) planMove(from, to, after string) MovePage {
	w.t.Helper()
	page, err := w.f.PlanMoves(inPerson(asAnn), MoveQuery{Bucket: "one", Renames: Renames{{from, to}}, After: after, Now: w.now, WithRecords: true})
	if err != nil {
		w.t.Fatal(err)
	}
	return page
}

// move moves a file or a folder as a node does.
func (w *world) move(from, to string) (count MoveCount) {
	w.t.Helper()
	w.now++
	for page := (MovePage{More: true}); page.More; {
		page = w.planMove(from, to, page.Last)
		for batch := range slices.Chunk(page.Moves, 10) {
			done := valueOf[ObjectsMoved](w.t, w.mustAs(asAnn, MoveObjects{Bucket: "one", Moves: batch, MayPublish: true}))
			count.Add(done.Count)
		}
	}
	return count
}

func (w *world) moveOf(from, to string) MoveObjects {
	o := w.current(from)
	return MoveObjects{Bucket: "one", Moves: []ObjectMove{{From: from, To: to, ETag: o.ETag, Modified: o.Modified}}}
}

// versionNames lists all versions, with a minus before each delete marker.
func (w *world) versionNames() string {
	w.t.Helper()
	page, err := w.f.ObjectVersions(VersionList{Bucket: "one", Limit: 100, Now: w.now})
	equal(w.t, "error", err, nil)
	var names []string
	for _, v := range page.Versions {
		if v.Marker {
			v.Key = "-" + v.Key
		}
		names = append(names, v.Key)
	}
	return strings.Join(names, " ")
}

func (w *world) publishFolder(folder string) {
	w.t.Helper()
	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Prefix: folder, Actions: ActionGet, AnyHost: true}}})
}

func TestMoveNeedsNoQuotaAndKeepsTheObject(t *testing.T) {
	t.Parallel()
	for _, versioning := range []Versioning{VersionsNever, VersionsEnabled, VersionsSuspended} {
		w := newMoveWorld(t)
		if versioning != VersionsNever {
			w.must(UpdateBucket{Name: "one", Versioning: &versioning})
		}
		file := w.encryptedObject("a/file", 1000, WithClientKey)
		file.Properties = ObjectProperties{Access: AccessPrivate, Tags: []Tag{{Key: "k"}}}
		file.Header.ContentType = "text/plain"
		w.must(file)
		w.uploaded("a/parts", 5<<20, 100)
		w.putFiles("a", "a0")
		w.must(SetBucketQuota{Name: "one", Bytes: 1})
		before, account, parts := w.current("a/file"), w.account("ann"), w.partCIDs("a/parts")

		equal(t, "count", w.move("a/", "b/"), MoveCount{Files: 2})

		after := w.current("b/file")
		before.Key, before.Modified, before.Sequence = after.Key, w.now, after.Sequence
		equal(t, "object", after, before)
		equal(t, "parts", w.partCIDs("b/parts"), parts)
		equal(t, "names", w.versionNames(), "a a0 b/file b/parts")
		equal(t, "account", w.account("ann"), account)
		equal(t, "rows of undo", w.undoRows(), 0)
		w.sweepAll()
		w.sound(t)
	}
}

func TestMoveIsRefusedAsAWhole(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.putFiles("a", "b", "taken", "locked")
	w.refused(asAnn, w.moveOf("a", "c"), storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level8))
	w.publishFolder("www/")
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.must(UpdateBucket{Name: "one", Lock: &BucketLock{On: true}})
	w.must(UpdateObject{Bucket: "one", Key: "locked", Hold: new(true)})

	for code, last := range map[string]MoveObjects{
		errcode.NameTaken:    w.moveOf("b", "taken"),
		errcode.ObjectLocked: w.moveOf("locked", "d"),
		errcode.WouldPublish: w.moveOf("b", "www/b"),
	} {
		both := w.moveOf("a", "c")
		both.Moves = append(both.Moves, last.Moves...)
		w.refused(asAnn, both, storage.KindConflict, code)
	}
	w.refused(asBob, w.moveOf("a", "c"), storage.KindForbidden, errcode.AccessDenied)
	equal(t, "on request", w.move("b", "www/b"), MoveCount{Files: 1, Public: 1, Published: 1})

	w.must(TransferBucket{Name: "one", To: "bob"})
	w.refused(asBob, w.moveOf("a", "c"), storage.KindConflict, errcode.TransferRunning)
}

func TestMoveNeedsRightsOnBothNames(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.putFiles("own/a", "read/a", "other/a")
	w.must(SetBucketText{Bucket: "one", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{
		{Account: "bob", Prefix: "own/", Actions: ActionGet | ActionAdd | ActionDelete},
		{Account: "bob", Prefix: "read/", Actions: ActionGet},
		{Account: "bob", Prefix: "other/", Actions: ActionAdd | ActionDelete},
	}})
	for _, r := range []Rename{{"own/a", "read/b"}, {"read/a", "own/b"}, {"other/a", "own/b"}} {
		w.refused(asBob, w.moveOf(r.From, r.To), storage.KindForbidden, errcode.AccessDenied)
	}

	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled), Rules: &[]ExpiryRule{{ID: "r", Prefix: "own/tmp/", Days: 1, OldDays: 1}}})
	w.refused(asBob, w.moveOf("own/a", "own/tmp/a"), storage.KindConflict, errcode.ErasesVersion)
	w.mustAs(asBob, w.moveOf("own/a", "own/b"))

	w.now += 10 * dayMillis
	equal(t, "the owner's move", w.move("own/b", "own/tmp/b"), MoveCount{Files: 1, Expiring: 1})
	equal(t, "an old file under a short rule", w.current("own/tmp/b").Size, int64(100))
}

func TestMoveSkipsAnObjectThatHasChanged(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.putFiles("d/a", "d/b", "d/c")
	planned := MoveObjects{Bucket: "one", Moves: w.planMove("d/", "e/", "").Moves}
	w.putFiles("d/a")
	w.deleteAs(asAnn, "d/b")

	equal(t, "result", valueOf[ObjectsMoved](t, w.mustAs(asAnn, planned)), ObjectsMoved{Count: MoveCount{Files: 1}, Skipped: []int64{0, 1}})
	equal(t, "repeated", valueOf[ObjectsMoved](t, w.mustAs(asAnn, planned)), ObjectsMoved{Skipped: []int64{0, 1, 2}})
	equal(t, "names", w.versionNames(), "d/a e/c")
	w.sound(t)
}

func TestMoveMergesFolders(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	for _, name := range []string{"a/", "a/empty/", "b/"} {
		w.must(w.object(name, 0))
	}
	w.putFiles("a/1", "b/2")
	equal(t, "count", w.move("a/", "b/"), MoveCount{Files: 1, Folders: 2})
	equal(t, "names", w.versionNames(), "b/ b/1 b/2 b/empty/")
	equal(t, "rows of undo", w.undoRows(), 0)
	w.sound(t)

	w.putFiles("b/b/b/x")
	_, err := w.f.PlanMoves(inPerson(asAnn), MoveQuery{Bucket: "one", Renames: Renames{{"b/b/", "b/"}}, Now: w.now})
	equal(t, "a name that a repetition would move again", storage.CodeOf(err), errcode.MovesAgain)
}

func TestMoveLeavesOldVersions(t *testing.T) {
	t.Parallel()
	for _, versioning := range []Versioning{VersionsEnabled, VersionsSuspended} {
		w := newMoveWorld(t)
		w.putFiles("a", "b")
		w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
		w.putFiles("a")
		w.deleteAs(asAnn, "b")
		w.must(UpdateBucket{Name: "one", Versioning: &versioning})

		equal(t, "count", w.move("a", "b"), MoveCount{Files: 1, WithVersions: 1})
		equal(t, "versions", w.versionNames(), "-a a b -b b")
		equal(t, "earlier key", w.current("b").Earlier.Key, "a")
		equal(t, "undo", w.prospects(asAnn, inOne), "b newer")

		w.move("b", "c")
		w.move("c", "d")
		equal(t, "versions", w.versionNames(), "-a a -b b d")
		equal(t, "earlier key", w.current("d").Earlier.Key, "a")

		w.move("d", "a")
		equal(t, "after moving back", w.versionNames(), "a a -b b")
		equal(t, "earlier name", w.current("a").Earlier, EarlierName{})
		w.sound(t)
	}
}

func TestDisplacedRecordsFollowAMove(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.putFiles("other", "restored", "d/gone")
	w.deleteAs(asAnn, "restored")
	equal(t, "restored", w.undo(asAnn, inOne), 1)
	w.deleteAs(asAnn, "other", "d/gone")
	w.putFiles("other", "saved", "saved", "d/kept", "stays", "stays")

	for _, name := range []string{"other", "restored", "saved", "d/"} {
		w.move(name, strings.ToUpper(name))
	}
	equal(t, "undo", w.prospects(asAnn, inOne), "D/gone restorable, RESTORED unchanged, SAVED restorable, other restorable, stays restorable")
	w.sound(t)
}

func TestMoveOfManyObjectsAndRecords(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	for i := range MovePageMax + 1 {
		w.must(PutObject{Bucket: "one", Key: fmt.Sprint("a/", i), CID: sized(1, 1), ETag: "e"})
	}
	for i := range MoveRecordsMax + 2*moveRecordsEach {
		w.mustAs(asAnn, PutObject{Bucket: "one", Key: "a/1", CID: sized(1, 1), ETag: fmt.Sprint(i)})
	}
	w.putFiles("a/z")
	w.deleteAs(asAnn, "a/z")
	records := w.rows(tableDisplaced)

	equal(t, "count", w.move("a/", "b/"), MoveCount{Files: MovePageMax + 1})
	equal(t, "under the old name", w.changes(asAnn, Selection{Kind: InBucket, Bucket: "one", Prefix: "a/"}), "")
	equal(t, "records", w.rows(tableDisplaced), records)
	w.sound(t)
}

func TestReportsAndTakedownsFollowAMove(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.must(SetSettings{Patch: SettingsPatch{HideAfterReports: new(int64(2))}})
	w.publishFolder("")
	w.putFiles("d/a", "e/a", "d/blocked")
	w.must(report(ObjectItem("one", "d/a", ""), 1))
	w.must(report(ObjectItem("one", "d/a", ""), 2))
	w.must(report(ObjectItem("one", "e/a", ""), 3))
	w.deleteAs(asAnn, "e/a")
	w.must(BlockContent{CID: w.current("d/blocked").CID, Block: true, Reason: "order"})

	w.move("d/", "e/")

	hidden, err := w.f.IsObjectHidden("one", "e/a", "")
	equal(t, "hidden", []any{hidden, err}, []any{true, nil})
	_, waits, _ := w.f.ReportsOf(ObjectItem("one", "d/a", ""))
	equal(t, "reports of the old name", waits, false)
	blocked, _ := w.f.Object("one", "e/blocked", "", w.now)
	equal(t, "blocked", blocked.Blocked, true)
	w.sound(t)
}

func TestReportsOfADeletedFileFollowItsFolder(t *testing.T) {
	t.Parallel()
	for _, areSetAside := range []bool{false, true} {
		w := newMoveWorld(t)
		w.putFiles("d/gone", "d/other")
		item := ObjectItem("one", "d/gone", "")
		w.must(report(item, 1))
		w.deleteAs(asAnn, "d/gone")
		if areSetAside {
			w.must(DismissReports{Items: []Item{item}, Gone: true})
		}

		w.move("d/", "e/")
		equal(t, "restored", w.undo(asAnn, inOne), 1)
		r, _, err := w.f.ReportsOf(ObjectItem("one", "e/gone", ""))
		equal(t, "reports", []any{len(r.Reports), err}, []any{1, nil})
		w.sound(t)
	}
}

func TestMoveQueuesEvents(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.putFiles("a")
	w.must(SetWebhook{Name: "hook", URL: "https://example.org/"})
	w.eventRules(EventRule{Webhook: "hook", Created: true, Removed: true})
	w.move("a", "b")
	equal(t, "events", w.events("hook"), []string{fmt.Sprint(EventDelete, " a"), fmt.Sprint(EventCopy, " b")})
}

func TestPastObjectStaysOutOfThePublicFolder(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.publishFolder("www/")
	w.putFiles("www/again")
	w.move("www/again", "before")
	w.putFiles("www/again", "www/back", "www/hidden", "www/renamed", "www/twice")
	w.now++
	w.must(Tick{})

	past, _ := w.rewindAfter(t, func() {
		for _, r := range []Rename{
			{"before", "after"},
			{"www/back", "back"},
			{"back", "www/back"},
			{"www/hidden", "staff/hidden"},
			{"www/renamed", "www/other"},
			{"www/twice", "www/2"},
			{"www/2", "staff/2"},
		} {
			w.move(r.From, r.To)
		}
	})
	equal(t, "names", past.versionNames(), "before staff/2 staff/hidden www/again www/back www/renamed")
	past.sound(t)
}

func TestPastObjectGetsTheACLOfItsLaterName(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.must(UpdateBucket{Name: "one", Public: new(true), AnyHost: true})
	w.putFiles("a")
	past := w.copyOfNow(t)
	w.move("a", "b")
	w.must(UpdateObject{Bucket: "one", Key: "b", Access: new(AccessPrivate)})

	equal(t, "listed", past.keepAfterSnapshot(w, PastScope{}), "object: private")
	equal(t, "ACL", past.current("a").Properties.Access, AccessPrivate)
}

func TestPowerLossDuringMoves(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newMoveWorld(t)
	w.publishFolder("a/")
	w.putFiles("a/1", "a/1", "a/2")
	w.move("a/", "b/")
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.putFiles("b/1")
	w.move("b/", "c/")
	chronicleOf(t, w).losePowerAtEveryWrite(t, 100)
}

func TestGoldenMovedObject(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "moved-object", Object{ETag: "e", CID: sized(5, 'x'), MovedAway: true, File: 299, Earlier: EarlierName{Key: "a", Marker: 300}, WasPublic: PublicName{Key: "www/a", Until: testStart}})
	goldenRecord(t, "objects-moved", ObjectsMoved{Count: MoveCount{1, 2, 3, 4, 5, 6}, Skipped: []int64{7}})
}
