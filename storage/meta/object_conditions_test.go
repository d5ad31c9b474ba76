package meta

import (
	"reflect"
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
)

func newVersionedStore(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	w.must(w.raise(Level5))
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	return w
}

// TestObjectConditions applies each condition to a write and a deletion of an object, a missing name and a deleted one.
func TestObjectConditions(t *testing.T) {
	t.Parallel()
	const failed, missing = "precondition_failed", "no_such_key"
	w := newVersionedStore(t)
	write := func(key string) ObjectWritten {
		c := w.object(key, 5)
		c.ETag = "e"
		return valueOf[ObjectWritten](t, w.must(c))
	}
	type codes [3]string // for an object, a missing name and a delete marker
	at := func(modified, offset int64) *int64 { return new(modified/1000*1000 + offset) }
	for name, test := range map[string]struct {
		conditions    func(modified int64) ObjectConditions
		put, deletion codes
	}{
		"exists":      {func(int64) ObjectConditions { return ObjectConditions{Exists: true} }, codes{"", missing, missing}, codes{"", failed, failed}},
		"in list":     {func(int64) ObjectConditions { return ObjectConditions{ETags: []string{"x", "e"}} }, codes{"", missing, missing}, codes{"", missing, missing}},
		"not in list": {func(int64) ObjectConditions { return ObjectConditions{ETags: []string{"x", "y"}} }, codes{failed, missing, missing}, codes{failed, missing, missing}},
		"excluded":    {func(int64) ObjectConditions { return ObjectConditions{NotETags: []string{"x", "e"}} }, codes{failed}, codes{failed}},
		"allowed":     {func(int64) ObjectConditions { return ObjectConditions{NotETags: []string{"x"}} }, codes{}, codes{}},
		"size":        {func(int64) ObjectConditions { return ObjectConditions{Size: new(int64(5))} }, codes{}, codes{"", "", failed}},
		"other size":  {func(int64) ObjectConditions { return ObjectConditions{Size: new(int64(6))} }, codes{failed}, codes{failed, "", failed}},
		"same second": {func(m int64) ObjectConditions { return ObjectConditions{Modified: at(m, 999)} }, codes{}, codes{"", "", failed}},
		"next second": {func(m int64) ObjectConditions { return ObjectConditions{Modified: at(m, 1000)} }, codes{failed}, codes{failed, "", failed}},
		"unmodified":  {func(m int64) ObjectConditions { return ObjectConditions{UnmodifiedSince: at(m, 0)} }, codes{}, codes{"", "", failed}},
		"modified":    {func(m int64) ObjectConditions { return ObjectConditions{UnmodifiedSince: at(m, -1)} }, codes{failed}, codes{failed, "", failed}},
	} {
		for i, state := range []string{"object", "missing", "marker"} {
			prepare := func(key string) *ObjectConditions {
				if state == "missing" {
					return new(test.conditions(w.now))
				}
				w.wait(1250)
				modified := write(key).Modified
				if state == "marker" {
					w.wait(5000)
					w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: key}}})
				}
				return new(test.conditions(modified))
			}
			key := name + " " + state
			conditions := prepare("put " + key)
			put := w.object("put "+key, 7)
			put.Match.If = conditions
			code := ""
			if err := w.do(Header{}, put).Err; err != nil {
				code = err.Code
			}
			equal(t, put.Key, code, test.put[i])

			deletion := ObjectDeletion{Key: key, If: prepare(key)}
			done := valueOf[ObjectsDeleted](t, w.must(DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{deletion}}))
			equal(t, "delete "+key, done.Refused[0], test.deletion[i])
		}
	}
}

func TestObjectConditionsNeedLevel5(t *testing.T) {
	t.Parallel()
	m := ObjectMatch{If: &ObjectConditions{Exists: true}}
	for _, c := range []Command{
		PutObject{Match: m},
		CopyObject{Match: m},
		CompleteUpload{Match: m},
		BeginUpload{Match: ObjectMatch{Absent: true}},
		DeleteObjects{Objects: []ObjectDeletion{{}, {If: m.If}}},
	} {
		equal(t, string(commandSpec(c).name), RequiredLevel(c), Level5)
	}
}

// TestRetriedDeletions checks that a retry gets the first result, with its markers and refusals, and deletes nothing.
func TestRetriedDeletions(t *testing.T) {
	t.Parallel()
	w := newVersionedStore(t)
	w.must(w.object("a", 5))
	w.must(w.object("b", 6))
	five := &ObjectConditions{Size: new(int64(5))}
	c := DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: "a", If: five}, {Key: "b", If: five}}, Call: Call{1}}
	first := valueOf[ObjectsDeleted](t, w.must(c))
	equal(t, "refused", first.Refused, map[int64]string{1: "precondition_failed"})
	equal(t, "marker", first.Versions[0].Marker, true)
	w.must(w.object("a", 5))
	equal(t, "retry", valueOf[ObjectsDeleted](t, w.must(c)), first)
	if s, err := w.f.Object("one", "a", "", w.now); err != nil || !s.Found {
		t.Errorf("the retry has deleted the new object: %v", err)
	}
}

// TestConditionOfUpload checks that the condition with which an upload began holds until its completion.
func TestConditionOfUpload(t *testing.T) {
	t.Parallel()
	w := newVersionedStore(t)
	w.must(BeginUpload{ID: "u", Bucket: "one", Key: "a", Match: ObjectMatch{Absent: true}})
	cid := sized(5, 'x')
	w.must(PutPart{Upload: "u", Number: 1, CID: cid, ETag: "p", Receipts: w.proof(cid)})
	rival := w.object("a", 5)
	w.must(rival)
	w.refused(Header{}, BeginUpload{ID: "v", Bucket: "one", Key: "a", Match: ObjectMatch{Absent: true}}, storage.KindPrecondition, "precondition_failed")
	c := CompleteUpload{Upload: "u", Revision: 1, Parts: 1, Size: 5, ETag: "e-1"}
	w.refused(Header{}, c, storage.KindPrecondition, "precondition_failed")
	c.Match.ETag = rival.ETag
	w.must(c)
}

func TestGoldenObjectConditions(t *testing.T) {
	t.Parallel()
	mustBeFilled(t, "ObjectConditions", reflect.ValueOf(goldenConditions()))
	for name, record := range map[string]any{
		"record-Upload.Match":       Upload{ID: "upload1", Match: ObjectMatch{If: goldenConditions()}},
		"record-callRecord.Deleted": callRecord{Expires: testStart, Deleted: &ObjectsDeleted{Refused: map[int64]string{1: "no_such_key"}}},
	} {
		b, err := table.Marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, name, b)
	}
}

func goldenConditions() *ObjectConditions {
	return &ObjectConditions{
		Exists: true, ETags: []string{"a", "b"}, NotETags: []string{"c"}, Size: new(int64(300)), Modified: new(testStart), UnmodifiedSince: new(testStart + 1000),
	}
}
