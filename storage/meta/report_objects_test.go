package meta

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// TestGoldenObjectReport pins the command and the row of a report of an object.
func TestGoldenObjectReport(t *testing.T) {
	t.Parallel()
	item := ObjectItem("photos", "2026/ä.html", VersionNull)
	b, err := EncodeCommand(goldenHeader(), AddReport{Item: item, From: [16]byte{1}, Reason: "phishing"})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "report-of-object", b)
	golden(t, "key-report-of-object", item.reportKey())
}

// TestReportsOfObjects uses the longest keys, which fit neither into a cursor nor, all together, into one command.
func TestReportsOfObjects(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	bucket := w.object("", 1).Bucket
	report := func(key string) AddReport { return AddReport{Item: ObjectItem(bucket, key, ""), Reason: "spam"} }
	w.uploaded("parts", 5<<20, 100)
	w.refused(Header{}, report("parts"), storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.must(w.raise(Level5))
	w.must(report("parts"))
	s, found, err := w.f.DescribeItem(report("parts").Item, w.now)
	equal(t, "the first part stands for the object", []any{s.CID.Size(), s.Private, found, err}, []any{int64(5 << 20), true, true, nil})
	w.must(DeleteObjects{Bucket: bucket, Objects: []ObjectDeletion{{Key: "parts"}}})
	w.refused(Header{}, report("missing"), storage.KindNotFound, "not_found")

	const count = CommandMax/ObjectKeyMax + 1
	keyOf := func(i int) string { return fmt.Sprintf("%03d", i) + strings.Repeat("k", ObjectKeyMax-3) }
	for i := range count {
		w.must(w.object(keyOf(i), 10))
		w.must(report(keyOf(i)))
	}
	listed := 0
	for cursor := ""; listed == 0 || cursor != ""; {
		page, next, err := w.f.Reports(cursor, 20, w.now)
		if err != nil || len(page) == 0 {
			t.Fatalf("after %d reports: %v", listed, err)
		}
		listed, cursor = listed+len(page), next
	}
	equal(t, "listed reports", listed, count)

	for i := range count {
		w.must(DeleteObjects{Bucket: bucket, Objects: []ObjectDeletion{{Key: keyOf(i)}}})
	}
	for range 3 {
		gone, err := w.f.StaleReports(w.now)
		if err != nil {
			t.Fatal(err)
		}
		w.must(DismissReports{Items: gone, Gone: true})
	}
	equal(t, "rows of reports", w.rows(tableReports), 0)
}

func TestObjectDetailsTellWhatATakedownReaches(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.putFiles("plain")
	w.must(w.encryptedObject("encrypted", 1000, WithClientKey))
	w.uploaded("one part", 100)
	w.uploaded("two parts", 5<<20, 100)

	for _, name := range []string{"plain", "encrypted", "one part", "two parts"} {
		s, found, err := w.f.DescribeItem(ObjectItem("one", name, ""), w.now)
		equal(t, "error", err, nil)
		equal(t, name+" is found", found, true)
		equal(t, name+" has its own key", s.HasOwnKey, name == "encrypted")
		equal(t, name+" has parts", s.HasParts, name == "two parts")
	}
}
