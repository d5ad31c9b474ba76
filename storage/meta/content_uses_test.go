package meta

import (
	"fmt"
	"slices"
	"testing"

	"ringbin/storage"
)

// allUses reads all pages of the uses of content.
func (w *world) allUses(limit int) (all []ContentUse) {
	w.t.Helper()
	for cursor := ""; ; {
		page, next, err := w.f.ContentUses(cursor, limit, w.now)
		if err != nil || len(page) > limit || next != "" && next == cursor {
			w.t.Fatalf("%d uses for the limit %d, cursor %q: %v", len(page), limit, next, err)
		}
		if all, cursor = append(all, page...), next; next == "" {
			return all
		}
	}
}

func TestContentUses(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(w.raise(LevelNewest))
	upload := sized(2000, 200)
	w.mustUpload(w.upload("ann", upload, 30))
	w.must(w.paste("paste", "", sized(3000, 201)))
	w.must(w.paste("inline", "ann", storage.SumCID([]byte("short"))))
	w.must(w.note("note", "ann", sized(4000, 202)))
	bin := mustBe[Bin](w, w.newBin(203))
	for n := range byte(2) {
		update := w.update(bin.ID, 204+n)
		update.Versioning, update.Master = new(true), true
		w.must(update)
	}
	schema := mustBe[SchemaDoc](w, CreateSchemaDoc{Account: "ann", Random: w.random(), Name: "s", CID: record(206), Receipts: w.proof(record(206))})
	w.must(w.object("plain", 100))
	w.uploaded("parts", 1000, 10, 2000)
	parts, _ := w.f.Object("one", "parts", "", w.now)
	w.must(CreateBucket{Name: "two", Account: "ann"})
	w.must(CopyObject{FromBucket: "one", FromKey: "parts", FromETag: parts.Object.ETag, FromModified: parts.Object.Modified, Bucket: "two", Key: "copy"})
	w.must(BeginUpload{ID: "open", Bucket: "one", Key: "unfinished"})
	w.must(PutPart{Upload: "open", Number: 7, CID: record(207), ETag: "e", Receipts: w.proof(record(207))})
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	version := mustBe[ObjectWritten](w, w.object("plain", 200)).Version
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "parts"}}})

	whole := w.allUses(1000)
	var got []string
	var used []storage.CID
	for _, u := range whole {
		got = append(got, fmt.Sprintf("%s %s%s/%s@%s #%d %d %s", u.Kind, u.ID, u.Bucket, u.Key, u.Version, u.Part, u.Size, u.Account))
		used = append(used, u.CID)
	}
	equal(t, "uses", got, []string{
		"content " + upload.String() + "/@ #0 2000 ann",
		"paste paste/@ #0 3000 ",
		"bin " + bin.ID + "/@0 #0 1000 ann",
		"bin " + bin.ID + "/@1 #0 1000 ann",
		"bin " + bin.ID + "/@2 #0 1000 ann",
		"schema " + schema.ID + "/@ #0 1000 ann",
		"note note/@ #0 4000 ann",
		"object one/plain@" + version + " #0 200 ann",
		"multipart openone/unfinished@ #7 0 ann",
		"noncurrent one/parts@null #1 3010 ann",
		"noncurrent one/parts@null #3 3010 ann",
		"noncurrent one/plain@null #0 100 ann",
		"object two/copy@ #1 3010 ann",
		"object two/copy@ #3 3010 ann",
	})

	// Repair and the search for lost content must agree on which blobs are needed.
	blobs, err := w.f.Blobs(nil, 1000, w.now)
	if err != nil {
		t.Fatal(err)
	}
	var live []storage.CID
	for _, b := range blobs {
		live = append(live, b.CID)
	}
	slices.SortFunc(used, storage.CID.Compare)
	equal(t, "used blobs", slices.Compact(used), live)
	equal(t, "kinds of reference that this test covers", len(refKinds), 5)

	for limit := 1; limit <= len(whole); limit++ {
		equal(t, fmt.Sprint("uses in pages of ", limit), w.allUses(limit), whole)
	}

	w.now += 40 * dayMillis
	for _, u := range w.allUses(1000) {
		if slices.Contains([]UseKind{UseContent, UsePaste, UseNote, UseMultipart}, u.Kind) {
			t.Errorf("%+v has expired", u)
		}
	}
}

// TestContentUsesAfterDeletion checks that the next page is complete although the row that its cursor names is gone.
func TestContentUsesAfterDeletion(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.uploaded("a", 1000, 2000)
	w.uploaded("b", 3000, 4000)
	page, next, err := w.f.ContentUses("", 3, w.now) // the bucket, "a" and its first part
	if err != nil || len(page) != 1 {
		t.Fatalf("%+v: %v", page, err)
	}
	w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a"}}})
	if page, next, err = w.f.ContentUses(next, 100, w.now); err != nil || next != "" {
		t.Fatalf("cursor %q: %v", next, err)
	}
	equal(t, "the second page", page, w.allUses(100))
	equal(t, "parts", len(page), 2)
}

func TestContentUseOfEncryptedObject(t *testing.T) {
	t.Parallel()
	w := newEncryptingStore(t)
	w.must(w.encryptedObject("k", 1000, WithClusterKey))
	uses := w.allUses(10)
	if len(uses) != 1 || uses[0].Size != 1000 || uses[0].CID.Size() != WithClusterKey.StoredSize(1000) {
		t.Errorf("%+v", uses)
	}
}
