package meta

import (
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// newQuotaWorld returns a cluster in which ann's empty bucket "one" has a quota of 1000 bytes.
func newQuotaWorld(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	w.must(w.raise(Level5))
	w.must(SetBucketQuota{Name: "one", Bytes: 1000})
	return w
}

func (w *world) part(upload string, number, size int64) PutPart {
	cid := sized(size, byte(w.ids))
	return PutPart{Upload: upload, Number: number, CID: cid, ETag: "e", Receipts: w.proof(cid)}
}

func (w *world) bucketOne() Bucket {
	w.t.Helper()
	b, _, err := w.f.Bucket("one")
	if err != nil {
		w.t.Fatal(err)
	}
	return b
}

func (w *world) overBucketQuota(c Command) {
	w.t.Helper()
	equal(w.t, "reason", w.refused(Header{}, c, storage.KindFull, "insufficient_storage")["reason"], "bucket_quota")
}

func TestBucketQuotaLimitsObjects(t *testing.T) {
	t.Parallel()
	w := newQuotaWorld(t)
	a := mustBe[ObjectWritten](w, w.object("a", 600))
	w.overBucketQuota(w.object("b", 401))
	w.overBucketQuota(CopyObject{FromBucket: "one", FromKey: "a", FromETag: a.ETag, FromModified: a.Modified, Bucket: "one", Key: "b"})
	w.must(w.object("b", 400))
	w.overBucketQuota(w.object("inline", 1))
	w.overBucketQuota(w.object("a", 601))
	w.must(w.object("a", 600))
	for claim, want := range map[Claim]bool{{Size: 1}: true, {Size: 600, Freed: 600}: false, {Size: 601, Replaces: new(sized(600, 1))}: true} {
		claim.Account, claim.Bucket = "ann", "one"
		equal(t, "predicted refusal", storage.IsQuotaFull(w.f.CheckQuota(claim)), want)
	}

	w.must(SetBucketQuota{Name: "one", Bytes: 100})
	w.must(w.object("a", 500)) // shrinking stays possible above the quota
	w.must(SetBucketQuota{Name: "one", Bytes: 1000})
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a"}}})
	w.overBucketQuota(w.object("a", 101)) // the old version still counts
	w.must(SetBucketQuota{Name: "one"})
	w.must(w.object("a", 5000))
	w.sound(t)
}

func TestBucketQuotaCountsParts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end  func(*world)
		used int64
	}{
		"complete": {func(w *world) {
			w.must(CompleteUpload{Upload: "u", Revision: 5, Parts: 1, Size: 500, ETag: "e", Drop: []int64{2}})
		}, 500},
		"abort":  {func(w *world) { w.must(AbortUpload{Upload: "u"}) }, 0},
		"expire": {func(w *world) { w.wait(40 * dayMillis) }, 0},
		"lifecycle rule": {func(w *world) {
			w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "r", UploadDays: 1}}})
			w.atMidnight(1)
			w.must(ExpireObjects{Bucket: "one", Uploads: []string{"u"}})
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newQuotaWorld(t)
			w.must(BeginUpload{ID: "u", Bucket: "one", Key: "big"})
			w.must(w.part("u", 1, 600))
			w.overBucketQuota(w.part("u", 2, 401))
			w.overBucketQuota(w.object("other", 401))
			w.must(w.part("u", 1, 500))
			w.must(w.part("u", 3, 500))
			w.must(DropParts{Upload: "u", Numbers: []int64{3, 4}})
			w.must(w.part("u", 2, 500))
			w.sound(t)
			c.end(w)
			w.sweep(1)
			equal(t, "used bytes", w.bucketOne().UsedBytes(), c.used)
			w.sound(t)
		})
	}
}

// TestBucketQuotaWithPartsFromBeforeIt covers an upload that spans the upgrade.
func TestBucketQuotaWithPartsFromBeforeIt(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(BeginUpload{ID: "u", Bucket: "one", Key: "big"})
	w.must(w.part("u", 1, 900))
	w.must(w.part("u", 2, 900))
	w.refused(Header{}, SetBucketQuota{Name: "one", Bytes: 1000}, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level5))
	w.must(SetBucketQuota{Name: "one", Bytes: 1000})
	w.must(w.part("u", 2, 200))
	equal(t, "used bytes", w.bucketOne().UsedBytes(), int64(0))
	w.overBucketQuota(CompleteUpload{Upload: "u", Revision: 3, Parts: 2, Size: 1100, ETag: "e"})
	w.must(CompleteUpload{Upload: "u", Revision: 3, Parts: 1, Size: 900, ETag: "e", Drop: []int64{2}})
	equal(t, "used bytes", w.bucketOne().UsedBytes(), int64(900))
	w.sound(t)
}

func TestWhoSetsABucketQuota(t *testing.T) {
	t.Parallel()
	w, _ := newSharing(t)
	w.must(w.raise(Level5))
	w.refused(by("bob"), SetBucketQuota{Name: "one", Bytes: 1}, storage.KindForbidden, errcode.AccessDenied)
	w.mustAs(by("ann"), SetBucketQuota{Name: "one", Bytes: 1})
	w.must(SetBucketQuota{Name: "one", Bytes: 2})
	w.refused(by("ann"), SetBucketQuota{Name: "one"}, storage.KindConflict, errcode.OperatorQuota)
	w.must(SetBucketQuota{Name: "one"})
	w.mustAs(by("ann"), SetBucketQuota{Name: "one", Bytes: 3})
}

func TestSummaryKeepsWhatListsShow(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		b                       Bucket
		public, anyHost, expiry bool
	}{
		{b: Bucket{Grants: []Grant{{Account: "bob"}}, Rules: []ExpiryRule{{UploadDays: 1}, {Days: 1, Disabled: true}}}},
		{b: Bucket{Public: true, Grants: []Grant{{}}, Block: BlockPublic}},
		{b: Bucket{Grants: []Grant{{Account: "bob", AnyHost: true}, {}}}, public: true},
		{b: Bucket{Grants: []Grant{{}, {AnyHost: true}}, Rules: []ExpiryRule{{}, {Days: 1}}}, public: true, anyHost: true, expiry: true},
	} {
		for _, b := range []Bucket{c.b, c.b.summary()} {
			equal(t, "public, without a domain, expiry", []bool{b.HasPublicAccess(), b.WithoutDomain().HasPublicAccess(), b.HasExpiry()}, []bool{c.public, c.anyHost, c.expiry})
		}
	}
}

func TestGoldenBucketQuota(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "Bucket.Quota", Bucket{Name: "photos", QuotaBytes: 1 << 40, QuotaByOperator: true, PartBytes: 70_000})
	goldenRecord(t, "Upload.PartBytes", Upload{ID: "u", PartBytes: 70_000})
}

// goldenRecord pins the stored form of a record.
func goldenRecord[T any](t *testing.T, name string, v T) {
	t.Helper()
	b, err := table.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, name, table.Decode[T](nil, golden(t, "value-"+name, b)), v)
}

func TestGoldenBucketLevel(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "Bucket.Level", Bucket{Name: "photos", Level: Level6})
}

func TestOperatorQuotaOutlivesItsBucket(t *testing.T) {
	t.Parallel()
	for level, want := range map[Level]int64{Level5: 0, Level6: 2000} {
		w, _ := newSharing(t)
		w.must(w.raise(level))
		recreate := func(account string) Bucket {
			w.must(DeleteBucket{Name: "tenant"})
			w.sound(t)
			return mustBe[Bucket](w, CreateBucket{Name: "tenant", Account: account})
		}
		w.must(CreateBucket{Name: "tenant", Account: "ann"})
		w.mustAs(by("ann"), SetBucketQuota{Name: "tenant", Bytes: 1000})
		equal(t, "the owner's quota", recreate("ann").QuotaBytes, int64(0))
		w.must(SetBucketQuota{Name: "tenant", Bytes: 2000})
		equal(t, "the quota of another account", recreate("bob").QuotaBytes, int64(0))
		equal(t, "the operator's quota", recreate("ann").QuotaBytes, want)
		w.must(SetBucketQuota{Name: "tenant"})
		equal(t, "a removed quota", recreate("ann").QuotaBytes, int64(0))
	}
	goldenRecord(t, "keptQuota", keptQuota{"ann", "photos", 1000, true})
}

func TestNewBucketQuotasLimitItems(t *testing.T) {
	t.Parallel()
	w := newQuotaWorld(t)
	w.must(w.raise(Level6))
	w.must(SetBucketQuota{Name: "one", Bytes: 1 << 10})
	w.must(w.object("a", 0))
	w.must(w.object("b", 0)) // the bucket is from level 5
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a"}, {Key: "b"}}})
	owner := mustBe[Bucket](w, DeleteBucket{Name: "one"}).Account
	w.must(CreateBucket{Name: "one", Account: owner})
	w.must(w.object("a", 0))
	w.must(w.object("b", 0)) // the kept quota is from that bucket
	tooMany := func(c Command) {
		t.Helper()
		equal(t, "reason", w.refused(Header{}, c, storage.KindFull, "insufficient_storage")["reason"], "bucket_quota_references")
	}
	w.must(SetBucketQuota{Name: "one", Bytes: 4 << 10})
	long := w.object("c", 0)
	long.Header.ContentType = strings.Repeat("a", 1500)
	w.must(long)
	w.must(w.object("a", 1))
	tooMany(w.object("d", 0))
	tooMany(BeginUpload{ID: "u", Bucket: "one", Key: "d"})
	var tags []Tag
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		tags = append(tags, Tag{Key: name, Value: strings.Repeat("v", 250)})
	}
	tooMany(UpdateObject{Bucket: "one", Key: "a", Tags: &tags})

	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "c"}}})
	w.must(BeginUpload{ID: "u", Bucket: "one", Key: "d"})
	for _, number := range []int64{1, 2, 2} {
		w.must(w.part("u", number, 0))
	}
	tooMany(w.part("u", 3, 0))
	w.must(AbortUpload{Upload: "u"})
	equal(t, "extra items", w.bucketOne().ExtraItems, int64(0))

	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.must(SetBucketQuota{Name: "one", Bytes: 2 << 10})
	for _, want := range []string{"", "insufficient_storage"} { // only the first marker hides an object
		equal(t, "deleting from a full bucket", w.code(Header{}, DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a"}}}), want)
	}
	w.sound(t)
	goldenRecord(t, "Bucket.ExtraItems", Bucket{Name: "photos", QuotaLimitsItems: true, ExtraItems: 2})
	goldenRecord(t, "Upload.ExtraItems", Upload{ID: "u", ExtraItems: 2})
}
