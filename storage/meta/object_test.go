package meta

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// newStore returns a cluster at Level2 in which ann has the bucket "one".
func newStore(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level2))
	w.must(CreateBucket{Name: "one", Account: "ann"})
	return w
}

// object returns the command for an object with content of its own.
func (w *world) object(key string, size int64) PutObject {
	cid := sized(size, byte(w.ids))
	return PutObject{Bucket: "one", Key: key, CID: cid, ETag: fmt.Sprint("etag", w.ids), Receipts: w.proof(cid)}
}

// uploaded makes an object of parts with these sizes.
func (w *world) uploaded(key string, sizes ...int64) {
	w.t.Helper()
	id := fmt.Sprint("upload", w.ids)
	w.must(BeginUpload{ID: id, Bucket: "one", Key: key})
	c := CompleteUpload{Upload: id, Revision: uint64(len(sizes)), Parts: int64(len(sizes)), ETag: "etag-" + id}
	for i, size := range sizes {
		cid := sized(size, byte(w.ids))
		w.must(PutPart{Upload: id, Number: int64(i + 1), CID: cid, ETag: fmt.Sprint(i), Receipts: w.proof(cid)})
		c.Size += size
	}
	w.must(c)
}

// TestObjectQuota checks that each object counts in full, also one that shares its parts
// with another one, and that replaced content makes room.
func TestObjectQuota(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(100_000))})
	full := func(c Command) {
		t.Helper()
		w.refused(Header{}, c, storage.KindFull, "insufficient_storage")
	}
	w.must(w.object("a", 60_000))
	full(w.object("b", 50_000))
	w.must(w.object("a", 90_000)) // in place of 60,000 bytes
	w.must(w.object("a", 10_000))
	w.wait(dayMillis) // deleted content counts until nodes may erase it
	w.must(Condemn{CIDs: w.condemnDue()})
	w.uploaded("parts", 20_000, 20_000)
	equal(t, "used", w.account("ann").UsedBytes, int64(50_000))

	o, err := w.f.Object("one", "parts", "", w.now)
	if err != nil {
		t.Fatal(err)
	}
	copied := CopyObject{FromBucket: "one", FromKey: "parts", FromETag: o.Object.ETag, FromModified: o.Object.Modified, Bucket: "one", Key: "copy"}
	w.must(copied)
	equal(t, "used with a copy", w.account("ann").UsedBytes, int64(90_000))
	copied.Key = "second copy"
	full(copied)
	copied.Key = "copy"
	w.must(copied) // in place of the same

	w.must(BeginUpload{ID: "u", Bucket: "one", Key: "x"})
	cid := sized(11_000, 1)
	full(PutPart{Upload: "u", Number: 1, CID: cid, ETag: "e", Receipts: w.proof(cid)})
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "parts"}}})
	equal(t, "used without the first", w.account("ann").UsedBytes, int64(50_000))
	w.sound(t)
}

// TestDeletedBucketHasNothingLeft checks that a new bucket has nothing of a deleted one
// with its name, before and after sweeps.
func TestDeletedBucketHasNothingLeft(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	for n := range 5 {
		id := fmt.Sprint("u", n)
		w.must(BeginUpload{ID: id, Bucket: "one", Key: "x"})
		cid := sized(1000, byte(n))
		w.must(PutPart{Upload: id, Number: 1, CID: cid, ETag: "e", Receipts: w.proof(cid)})
	}
	w.must(w.object("a", 1000))
	w.refused(Header{}, DeleteBucket{Name: "one"}, storage.KindConflict, "bucket_not_empty")
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a"}, {Key: "never there"}}})
	w.must(DeleteBucket{Name: "one"})
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	w.must(CreateBucket{Name: "one", Account: "bob"})
	w.refused(Header{}, AbortUpload{Upload: "u1"}, storage.KindNotFound, "no_such_upload")
	w.sound(t)
	w.sweep(2)
	_, uploads, _, err := w.f.Uploads(UploadList{Bucket: "one", Limit: 10})
	equal(t, "uploads", []any{len(uploads), err}, []any{0, error(nil)})
	equal(t, "used", w.account("ann").UsedBytes, int64(0))
	for _, letter := range []byte{tableUploads, tableUploadsOf, tableParts, tableDue} {
		equal(t, fmt.Sprintf("rows of table 0x%02x", letter), w.rows(letter), 0)
	}
	w.sound(t)
}

// TestUploadsExpire checks that an upload that is not completed ends after the days that the
// setting allows, and that its parts are removed.
func TestUploadsExpire(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(BeginUpload{ID: "seven", Bucket: "one", Key: "x"})
	w.must(SetSettings{Patch: SettingsPatch{S3: &S3Patch{UploadDays: new(int64(1))}}})
	w.must(BeginUpload{ID: "one", Bucket: "one", Key: "x"})
	cid := sized(1000, 1)
	part := PutPart{Upload: "one", Number: 1, CID: cid, ETag: "e", Receipts: w.proof(cid)}
	w.must(part)
	w.now += dayMillis
	w.must(Tick{})
	part.Receipts = w.proof(cid)
	w.refused(Header{}, part, storage.KindNotFound, "no_such_upload")
	_, uploads, _, err := w.f.Uploads(UploadList{Bucket: "one", Limit: 10})
	if err != nil || len(uploads) != 1 || uploads[0].ID != "seven" {
		t.Errorf("uploads: %+v, %v", uploads, err)
	}
	w.sweep(10)
	equal(t, "used", w.account("ann").UsedBytes, int64(0))
	b, _, _ := w.f.Bucket("one")
	equal(t, "unfinished uploads", b.Uploads, int64(1))
	w.now += 6 * dayMillis
	w.sweep(10)
	equal(t, "rows of uploads", w.rows(tableUploads), 0)
	w.sound(t)
}

// TestListSeeksBehindPrefix checks that a folder costs a list one step, however many names it has.
func TestListSeeksBehindPrefix(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newStore(t)
	b, _, err := w.f.Bucket("one")
	if err != nil {
		t.Fatal(err)
	}
	for _, folder := range []string{"a/", "b/", "c/", "d/"} { // only rows of a list, which is much faster than commands
		batch := w.f.db.Pebble().NewBatch()
		for n := range 250_000 {
			if err := batch.Set(b.objectKey(fmt.Sprintf("%s%06d", folder, n)), nil, nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(batch.Commit(pebble.NoSync), batch.Close()); err != nil {
			t.Fatal(err)
		}
	}
	w.poke(func(x *tx) { table.Put(x, b.objectKey("e"), Object{}) })
	w.costsAtMost(6, func() {
		page, err := w.f.Objects(ObjectList{Bucket: "one", Delimiter: "/", Limit: 10})
		if err != nil || len(page.Prefixes) != 4 || len(page.Objects) != 1 {
			t.Errorf("%+v, %v", page, err)
		}
	})
}

// TestLists compares lists of random names, page by page, with a sorted slice.
func TestLists(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2)) // the same names in each run
	text := func(maximum int) string {
		b := make([]byte, random.IntN(maximum+1))
		for i := range b {
			b[i] = "ab/"[random.IntN(3)]
		}
		return string(b)
	}
	for range 10 {
		w := newStore(t)
		names := map[string]bool{}
		for range 60 {
			name := "a" + text(4)
			names[name] = true
			w.must(w.object(name, 10))
		}
		sorted := slices.Sorted(maps.Keys(names))
		for range 500 {
			l := ObjectList{Bucket: "one", Prefix: text(2), Delimiter: text(2), After: text(4), Limit: 1 + random.IntN(8)}
			equal(t, fmt.Sprintf("%+v of %q", l, sorted), listAll(t, w.f, l), foldedNames(sorted, l))
		}
	}
}

// objectWorld has a row in every table of S3, and rows that wait for a sweep.
func objectWorld(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	c := w.object("a", 1000)
	c.Call = Call{1}
	w.must(c)
	w.uploaded("parts", 1000, 2000)
	w.must(BeginUpload{ID: "open", Bucket: "one", Key: "x"})
	cid := sized(1000, 1)
	w.must(PutPart{Upload: "open", Number: 1, CID: cid, ETag: "e", Receipts: w.proof(cid)})
	w.must(CreateBucket{Name: "gone", Account: "ann"})
	w.must(BeginUpload{ID: "left", Bucket: "gone", Key: "x"})
	w.must(DeleteBucket{Name: "gone"})
	w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "all", Days: 1}}})
	return w
}

// TestCheckFindsMissingObjectRows checks that Check reports each missing row of S3.
func TestCheckFindsMissingObjectRows(t *testing.T) {
	t.Parallel()
	good := objectWorld(t)
	good.sound(t)
	seen := map[byte]bool{}
	for k := range good.content() {
		if k[0] < tableBuckets && k[0] != tableDue || k[0] > tableExpirySearch {
			continue
		}
		seen[k[0]] = true
		w := objectWorld(t)
		w.poke(func(x *tx) { x.Del([]byte(k)) })
		if reportOf(t, w) == "" {
			t.Errorf("row %x is gone, and nothing is told", k)
		}
	}
	equal(t, "tables", len(seen), int(tableExpirySearch-tableBuckets)+2)
}

// TestObjectSnapshot checks that a snapshot contains everything of S3, and that sweeps go
// on after a restore.
func TestObjectSnapshot(t *testing.T) {
	t.Parallel()
	w := objectWorld(t)
	other := newWorld(t)
	if err := restore(other.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	other.log, other.now, other.ids = w.log, w.now, w.ids
	equal(t, "state hash", stateHash(t, other.f), stateHash(t, w.f))
	w.sweep(2)
	other.sweep(2)
	equal(t, "state hash", stateHash(t, other.f), stateHash(t, w.f))
	other.sound(t)
}
