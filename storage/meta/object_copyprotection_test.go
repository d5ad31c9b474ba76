package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

func TestCopyOfObjectThatBecamePrivate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		level      Level
		asStored   bool
		sent, want ObjectAccess
	}{
		{Level8, false, AccessAsBucket, AccessPrivate},
		{Level8, false, AccessPublic, AccessPublic},
		{Level8, true, AccessPublic, AccessPrivate},
		{Level7, false, AccessAsBucket, AccessAsBucket},
		{Level7, true, AccessPublic, AccessPublic},
	} {
		w := newStore(t)
		w.must(w.raise(c.level))
		source := mustBe[ObjectWritten](w, w.object("a", 10))
		w.must(UpdateObject{Bucket: "one", Key: "a", Access: new(AccessPrivate)})
		w.must(CopyObject{
			FromBucket: "one", FromKey: "a", FromETag: source.ETag, FromModified: source.Modified,
			Bucket: "one", Key: "b", Properties: ObjectProperties{Access: c.sent}, AsStored: c.asStored,
		})

		copied, err := w.f.Object("one", "b", "", w.now)
		equal(t, "error", err, nil)
		equal(t, fmt.Sprint(c), copied.Object.Properties.Access, c.want)
	}
}

func TestOverwritingKeepsAnObjectPrivate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		level           Level
		was, sent, want ObjectAccess
	}{
		{Level8, AccessPrivate, AccessAsBucket, AccessPrivate},
		{Level8, AccessPrivate, AccessPublic, AccessPublic},
		{Level8, AccessPublic, AccessAsBucket, AccessAsBucket},
		{Level8, AccessAsBucket, AccessAsBucket, AccessAsBucket},
		{Level7, AccessPrivate, AccessAsBucket, AccessAsBucket},
	} {
		w := newStore(t)
		w.must(w.raise(c.level))
		for i, access := range []ObjectAccess{c.was, c.sent} {
			put := w.object("a", int64(10+i))
			put.Properties.Access = access
			w.must(put)
		}

		current, err := w.f.Object("one", "a", "", w.now)
		equal(t, "error", err, nil)
		equal(t, fmt.Sprint(c), current.Object.Properties.Access, c.want)
		w.sound(t)
	}
}

func TestProtectingAnUploadNeedsTheRightToChangeIt(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(w.raise(Level8))
	w.must(BeginUpload{ID: "u", Bucket: "one", Key: "a"})
	protect := ProtectUpload{Upload: "u", Private: true}

	w.refused(w.s3Key("reads", []string{S3Read}, nil), protect, storage.KindForbidden, errcode.AccessDenied)
	w.mustAs(w.s3Key("writes", []string{S3Write}, nil), protect)
	w.sound(t)
}

func TestOldBucketQuotasLimitItemsFromLevel8(t *testing.T) {
	t.Parallel()
	w := newQuotaWorld(t)
	w.must(SetBucketQuota{Name: "one", Bytes: 1 << 10})
	w.must(w.raise(Level7))
	w.must(w.object("a", 0))
	w.must(w.object("b", 0))

	w.must(w.raise(Level8))
	w.refused(Header{}, w.object("c", 0), storage.KindFull, "insufficient_storage")
	w.must(w.object("b", 0))
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a"}, {Key: "b"}}})
	w.must(w.object("c", 0))
	w.sound(t)
}

func TestOldKeysKeepOnlyLock(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(w.raise(Level3))
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.must(UpdateBucket{Name: "one", Lock: &BucketLock{On: true}})
	old, granted := w.s3Key("old", []string{S3Append}, nil), w.s3Key("granted", []string{S3Append}, nil)
	w.must(w.raise(Level5))
	w.must(GrantScopes{Account: "ann", ID: "granted", Scopes: []string{S3Publish}})

	w.must(w.raise(Level7))
	k, _, err := w.f.Key("old")
	equal(t, "error", err, nil)
	equal(t, "a node lets it publish at level 7", w.f.KeyRights(k).Allow(ActionPublish), false)
	equal(t, "a log of level 7", w.allowedEffects(old), []string{"lock", "publish"})

	w.must(w.raise(Level8))
	equal(t, "the old key", w.allowedEffects(old), []string{"lock"})
	equal(t, "the key with the scope", w.allowedEffects(granted), []string{"lock", "publish"})

	w.s3Key("new", []string{S3Append}, nil)
	for _, id := range []string{"old", "new"} {
		w.must(RecordScopeRefusal{ID: id, Scopes: []string{S3Publish}})
	}
	refused, err := w.f.ScopeRefusals(w.f.Times().Date)
	if err != nil || len(refused) != 1 || refused[0].ID != "old" {
		t.Errorf("refusals %v, %v", refused, err)
	}
	w.sound(t)
}
