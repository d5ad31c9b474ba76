package objects

import (
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestDeletionsDuringUpgrade checks that If-Match: * keeps working below Level5, and that newer conditions fail
// separately instead of being ignored.
func TestDeletionsDuringUpgrade(t *testing.T) {
	t.Parallel()
	s, _, c := newServiceAt(t, meta.Level4, "")
	for _, key := range []string{"a", "b", "c"} {
		finish := func() (string, meta.ObjectChecksum, error) { return etag(key), meta.ObjectChecksum{}, nil }
		if _, err := s.Put(t.Context(), c, Write{Bucket: "one", Key: key}, 1, strings.NewReader(key), finish); err != nil {
			t.Fatal(err)
		}
	}
	exists := &meta.ObjectConditions{Exists: true}
	for _, want := range []string{"", "precondition_failed"} {
		if _, err := s.Delete(t.Context(), c, Name{Bucket: "one", Key: "a"}, Condition{If: exists}); storage.CodeOf(err) != want {
			t.Errorf("%v, want %q", err, want)
		}
	}
	all := []meta.ObjectDeletion{{Key: "b", If: exists}, {Key: "c", If: &meta.ObjectConditions{Size: new(int64(1))}}}
	results, err := s.DeleteMany(t.Context(), c, "one", all, Condition{Invocation: "call"})
	if err != nil || results[0].Err != nil || storage.CodeOf(results[1].Err) != meta.CodeUpgradeUnfinished {
		t.Errorf("%+v, %v", results, err)
	}
	if page, err := s.List(t.Context(), c, List{Bucket: "one", Limit: 10}); err != nil || len(page.Objects) != 1 || page.Objects[0].Key != "c" {
		t.Errorf("%+v, %v", page.Objects, err)
	}
}

// TestBeginDuringUpgrade checks that an upload is refused if it would lose a condition that needs Level5.
func TestBeginDuringUpgrade(t *testing.T) {
	t.Parallel()
	s, _, c := newServiceAt(t, meta.Level4, "")
	for want, cond := range map[string]Condition{"": {Absent: true}, meta.CodeUpgradeUnfinished: {If: &meta.ObjectConditions{NotETags: []string{"e"}}}} {
		if _, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "a", Condition: cond}); storage.CodeOf(err) != want {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
