package objects

import (
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestConditionalDeletions checks If-Match: *, and that each deletion of a request meets or fails its own condition.
func TestConditionalDeletions(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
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
	all := []meta.ObjectDeletion{{Key: "b", If: exists}, {Key: "c", If: &meta.ObjectConditions{Size: new(int64(2))}}}
	results, err := s.DeleteMany(t.Context(), c, "one", all, Condition{Invocation: "call"})
	if err != nil || results[0].Err != nil || storage.CodeOf(results[1].Err) != "precondition_failed" {
		t.Errorf("%+v, %v", results, err)
	}
	if page, err := s.List(t.Context(), c, List{Bucket: "one", Limit: 10}); err != nil || len(page.Objects) != 1 || page.Objects[0].Key != "c" {
		t.Errorf("%+v, %v", page.Objects, err)
	}
}
