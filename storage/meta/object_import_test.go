package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

const conflict = "precondition_failed"

// code returns the code with which a command, or its first deletion, is refused, or "".
func (w *world) code(h Header, c Command) string {
	w.t.Helper()
	r := w.do(h, c)
	if r.Err != nil {
		return r.Err.Code
	}
	deleted, _ := r.Value.(ObjectsDeleted)
	return deleted.Refused[0]
}

func (w *world) imported(in Import) PutObject {
	c := w.object("a", 100)
	c.Import = &in
	return c
}

func importedDeletion(version string, in Import) DeleteObjects {
	return DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a", Version: version, Import: &in}}}
}

// origins returns the origins of the versions in the bucket, newest first. "*" marks the version null.
func (w *world) origins() (all []string) {
	w.t.Helper()
	page, err := w.f.ObjectVersions(VersionList{Bucket: "one", Limit: 100, Now: w.now})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, v := range page.Versions {
		all = append(all, v.Origin.ID+map[bool]string{true: "*"}[v.ID == VersionNull]+map[bool]string{true: " edited"}[v.Origin.Edited])
	}
	return all
}

// TestImportKeepsTheOrder checks that a version is written once, and only after the one that the import expects.
func TestImportKeepsTheOrder(t *testing.T) {
	t.Parallel()
	w := newVersionedStore(t)
	for i, step := range []struct {
		c    Command
		want string
	}{
		{w.imported(Import{Origin: "2", IfOrigin: "1"}), conflict},
		{w.imported(Import{Origin: "1", Null: true}), ""},
		{w.imported(Import{Origin: "1", Null: true}), conflict},
		{importedDeletion("", Import{Origin: "2", IfOrigin: "1"}), ""},
		{importedDeletion("", Import{Origin: "2", IfOrigin: "1"}), conflict},
		{importedDeletion("", Import{IfOrigin: "2"}), conflict}, // it would add a marker without an origin
		{w.imported(Import{Origin: "3"}), conflict},
		{w.imported(Import{IfOrigin: "2"}), "invalid_parameter"},
		{w.imported(Import{Origin: "3", IfOrigin: "2"}), ""},
	} {
		equal(t, fmt.Sprint("step ", i), w.code(Header{}, step.c), step.want)
	}
	equal(t, "versions", w.origins(), []string{"3", "2", "1*"})
	w.must(w.imported(Import{Origin: "4", IfOrigin: "3", Null: true}))
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsSuspended)})
	w.must(w.imported(Import{Origin: "5", IfOrigin: "4"}))
	equal(t, "versions", w.origins(), []string{"5", "4*", "3", "2"})
	equal(t, "erasing another origin", w.code(Header{}, importedDeletion(VersionNull, Import{IfOrigin: "1"})), conflict)
	equal(t, "erasing", w.code(Header{}, importedDeletion(VersionNull, Import{IfOrigin: "4"})), "")
	equal(t, "versions", w.origins(), []string{"5", "3", "2"})
	w.sound(t)
}

// TestImportSparesWhatClientsWrote tries each change of an import after each direct change of an imported version.
func TestImportSparesWhatClientsWrote(t *testing.T) {
	t.Parallel()
	for _, versioning := range []Versioning{VersionsNever, VersionsEnabled, VersionsSuspended} {
		for name, direct := range map[string]func(*world){
			"put":    func(w *world) { w.must(w.object("a", 100)) },
			"upload": func(w *world) { w.uploaded("a", 100) },
			"tags":   func(w *world) { w.must(UpdateObject{Bucket: "one", Key: "a", Tags: &[]Tag{{Key: "k"}}}) },
			"copy": func(w *world) {
				o := readVersion(w, "a", "")
				w.must(CopyObject{FromBucket: "one", FromKey: "a", FromETag: o.ETag, FromModified: o.Modified, Bucket: "one", Key: "a"})
			},
		} {
			w := newKeyStore(t)
			if versioning != VersionsNever {
				w.must(UpdateBucket{Name: "one", Versioning: &versioning})
			}
			w.must(w.imported(Import{Origin: "1", Null: true}))
			w.must(BeginUpload{ID: "u", Bucket: "one", Key: "a", Origin: "2"})
			direct(w)
			before := w.origins()
			b, _, _ := w.f.Bucket("one")
			for _, c := range []Command{
				w.imported(Import{Origin: "2", IfOrigin: "1", Null: true}),
				w.imported(Import{Origin: "2"}),
				CompleteUpload{Upload: "u", Parts: 1, ETag: "e-1", Import: &Import{Origin: "2", IfOrigin: "1"}},
				importedDeletion("", Import{Origin: "2", IfOrigin: "1", Null: true}),
				importedDeletion(b.VersionID(readVersion(w, "a", "")), Import{IfOrigin: "1"}),
				importedDeletion(b.VersionID(readVersion(w, "a", "")), Import{}),
				UpdateObject{Bucket: "one", Key: "a", Tags: &[]Tag{}, Import: &Import{IfOrigin: "1"}},
			} {
				equal(t, fmt.Sprintf("versioning %d, %s, %T", versioning, name, c), w.code(Header{}, c), conflict)
			}
			equal(t, "versions", w.origins(), before)
			w.sound(t)
		}
	}
}

// TestImportSparesAnOldNullVersion checks the version that a new version null replaces, which need not be the newest.
func TestImportSparesAnOldNullVersion(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]UpdateObject{
		conflict:             {Tags: &[]Tag{{Key: "k"}}},
		errcode.ObjectLocked: {Hold: new(true), Import: &Import{IfOrigin: "1"}},
	} {
		w := newVersionedStore(t)
		w.must(UpdateBucket{Name: "one", Lock: &BucketLock{On: true}})
		w.must(w.imported(Import{Origin: "1", Null: true}))
		w.must(w.imported(Import{Origin: "2", IfOrigin: "1"}))
		change.Bucket, change.Key, change.Version = "one", "a", VersionNull
		w.must(change)
		equal(t, "a version", w.code(Header{}, w.imported(Import{Origin: "3", IfOrigin: "2", Null: true})), want)
		equal(t, "a marker", w.code(Header{}, importedDeletion("", Import{Origin: "3", IfOrigin: "2", Null: true})), want)
		equal(t, "erasing", w.code(Header{}, importedDeletion(VersionNull, Import{IfOrigin: "1"})), want)
	}
}

func TestImportKeepsTimesAndLocks(t *testing.T) {
	t.Parallel()
	w := newVersionedStore(t)
	w.must(UpdateBucket{Name: "one", Lock: &BucketLock{On: true, Mode: LockCompliance, Days: 9}})
	writes, backdates := w.s3Key("w", []string{S3Write}, nil), w.s3Key("b", []string{S3Write, S3Backdate}, nil)
	then, passed := w.now-100*dayMillis, ObjectLock{Mode: LockCompliance, Until: w.now - dayMillis}

	equal(t, "with the scope put", w.code(w.s3Key("p", []string{S3Put}, nil), w.imported(Import{Origin: "1"})), errcode.AccessDenied)
	equal(t, "with a prefix", w.code(w.s3Key("x", []string{S3Write}, []string{"one/a"}), w.imported(Import{Origin: "1"})), errcode.AccessDenied)
	equal(t, "a time without the scope", w.code(writes, w.imported(Import{Origin: "1", Modified: then})), errcode.AccessDenied)
	equal(t, "a future time", w.code(backdates, w.imported(Import{Origin: "1", Modified: w.now + 2*dayMillis})), "invalid_parameter")
	w.mustAs(backdates, w.imported(Import{Origin: "1", Modified: then}))
	o := readVersion(w, "a", "")
	equal(t, "time and lock", []any{o.Modified, o.Properties.Lock}, []any{then, ObjectLock{}})

	w.mustAs(writes, BeginUpload{ID: "u", Bucket: "one", Key: "a", Origin: "2", Properties: ObjectProperties{Lock: passed}})
	cid := sized(100, 7)
	w.mustAs(writes, PutPart{Upload: "u", Number: 1, CID: cid, ETag: "e", Receipts: w.proof(cid)})
	complete := func(in *Import) CompleteUpload {
		return CompleteUpload{Upload: "u", Revision: 1, Parts: 1, Size: 100, ETag: "aa-1", Import: in}
	}
	equal(t, "without the origin", w.code(writes, complete(nil)), "invalid_parameter")
	equal(t, "an ETag without the scope", w.code(writes, complete(&Import{Origin: "2", IfOrigin: "1", ETag: "bb-7"})), errcode.AccessDenied)
	equal(t, "an ETag like an MD5", w.code(backdates, complete(&Import{Origin: "2", IfOrigin: "1", ETag: "bb"})), "invalid_parameter")
	for range 2 { // a retry gets the same result
		w.mustAs(backdates, complete(&Import{Origin: "2", IfOrigin: "1", ETag: "bb-7", Modified: then}))
	}
	o = readVersion(w, "a", "")
	equal(t, "ETag, time and lock", []any{o.ETag, o.Modified, o.Properties.Lock}, []any{"bb-7", then, passed})

	direct := w.object("b", 100)
	direct.Properties.Lock = passed
	w.refused(Header{}, direct, storage.KindInvalid, "retain_until")
	w.sound(t)
}

// TestExpiryOfImportedVersions checks that the next import can tell a lifecycle rule's marker from a client's.
func TestExpiryOfImportedVersions(t *testing.T) {
	t.Parallel()
	w := newVersionedStore(t)
	w.must(w.imported(Import{Origin: "1"}))
	w.must(w.object("b", 100))
	w.must(UpdateBucket{Name: "one", Rules: daily(1, "")})
	w.atMidnight(1)
	w.expire()
	equal(t, "versions", w.origins(), []string{OriginExpiry, "1", "", ""})
	w.sound(t)
}

func TestImportsNeedLevel5(t *testing.T) {
	t.Parallel()
	in := &Import{Origin: "1"}
	for _, c := range []Command{
		PutObject{Import: in},
		CompleteUpload{Import: in},
		UpdateObject{Import: in},
		importedDeletion("", *in),
		BeginUpload{Origin: "1"},
		SetBucketText{Kind: TextImport},
		CreateS3Key{Scopes: []string{S3Backdate}},
	} {
		equal(t, fmt.Sprintf("%T", c), RequiredLevel(c), Level5)
	}
}

func TestOnlyBackdateSkipsADefaultRetention(t *testing.T) {
	t.Parallel()
	w := newVersionedStore(t)
	w.must(w.raise(Level6))
	w.must(CreateBucket{Name: "new", Account: "ann", Lock: true})
	writes, backdates := w.s3Key("w", []string{S3Write}, nil), w.s3Key("b", []string{S3Write, S3Backdate}, nil)
	for bucket, want := range map[string]string{"one": "", "new": errcode.AccessDenied} {
		w.must(UpdateBucket{Name: bucket, Lock: &BucketLock{On: true, Mode: LockCompliance, Days: 9}})
		put := func(key string, lock ObjectLock) PutObject {
			c := w.imported(Import{Origin: "1"})
			c.Bucket, c.Key, c.Properties.Lock = bucket, key, lock
			return c
		}
		equal(t, "without a lock", w.code(writes, put("a", ObjectLock{})), want)
		equal(t, "with an expired lock", w.code(writes, put("b", ObjectLock{Mode: LockCompliance, Until: w.now - dayMillis})), want)
		equal(t, "in parts", w.code(writes, BeginUpload{ID: bucket, Bucket: bucket, Key: "c", Origin: "1"}), want)
		w.mustAs(writes, put("d", ObjectLock{Mode: LockCompliance, Until: w.now + dayMillis}))
		w.mustAs(backdates, put("e", ObjectLock{}))
	}
}

// TestImportRecordChangesWithItsSetting checks that a command stores both or neither.
func TestImportRecordChangesWithItsSetting(t *testing.T) {
	t.Parallel()
	w, tooLong := newVersionedStore(t), make([]byte, bucketTextMax+1)
	w.must(w.raise(Level6))
	for i, step := range []struct {
		command Command
		want    string // whether the bucket is public, its tags, and the record
	}{
		{UpdateBucket{Name: "one", Public: new(true), ImportRecord: tooLong}, "false  "},
		{UpdateBucket{Name: "one", Public: new(true), ImportRecord: []byte("first")}, "true  first"},
		{SetBucketText{Bucket: "one", Kind: TextTags, Text: tooLong, ImportRecord: []byte("second")}, "true  first"},
		{SetBucketText{Bucket: "one", Kind: TextTags, Text: []byte("tags"), ImportRecord: tooLong}, "true  first"},
		{SetBucketText{Bucket: "one", Kind: TextTags, Text: []byte("tags"), ImportRecord: []byte("second")}, "true tags second"},
	} {
		w.do(Header{}, step.command)
		b, _, _ := w.f.Bucket("one")
		tags, _ := w.f.BucketText(b, TextTags)
		record, _ := w.f.BucketText(b, TextImport)
		if got := fmt.Sprintf("%t %s %s", b.Public, tags, record); got != step.want || RequiredLevel(step.command) != Level6 {
			t.Errorf("step %d: %q at level %d, want %q at level 6", i, got, RequiredLevel(step.command), step.want)
		}
	}
}
