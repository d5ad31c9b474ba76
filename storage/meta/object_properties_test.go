package meta

import (
	"strings"
	"testing"

	"ringbin/storage"
)

// TestTagsCountAsMetadata checks that tags use the quota like names and headers, also when they change.
func TestTagsCountAsMetadata(t *testing.T) {
	t.Parallel()
	w := newStore(t)
	w.must(w.raise(Level3))
	references := func() int64 {
		t.Helper()
		s, err := w.f.Object("one", "a", "", w.now)
		if err != nil || !s.Found {
			t.Fatal(s, err)
		}
		return s.Object.References
	}
	c := w.object("a", 10)
	c.Properties.Tags = []Tag{{Key: "team", Value: strings.Repeat("v", 3000)}}
	w.must(c)
	equal(t, "references with tags", references(), int64(2))
	w.must(UpdateObject{Bucket: "one", Key: "a", Tags: &[]Tag{{Key: "team", Value: "a"}}})
	equal(t, "references with short ones", references(), int64(0))
	w.refused(Header{}, UpdateObject{Bucket: "one", Key: "a", Tags: &[]Tag{{Key: strings.Repeat("k", objectTagsMax+1)}}}, storage.KindInvalid, "invalid_parameter")
	w.sound(t)
}
