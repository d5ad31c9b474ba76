package api

import (
	"net/http"
	"testing"

	"ringbin/node/service/undo"
)

func TestEraseLeavesNoVersionOfDeletedNames(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	for _, key := range []string{"a", "ab", "docs/gone", "docs/back"} {
		b.put(key, "old")
		b.put(key, "new")
		b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", key)
	}
	b.put("docs/back", "newer work")

	for _, q := range []undo.Selection{{Name: "a"}, {Prefix: "docs/"}} {
		q.Place, q.Bucket = undo.Objects, "photos"
		if erased, err := b.n.Service().Undo.Erase(t.Context(), b.caller(b.cookie), q); erased != 2 || err != nil {
			t.Errorf("%+v: erased %d versions, want 2: %v", q, erased, err)
		}
	}
	for prefix, want := range map[string]int{"a": 3, "ab": 3, "docs/gone": 0, "docs/back": 4} {
		if ids := b.ids(prefix); len(ids) != want {
			t.Errorf("the names that begin with %s have the versions %q, want %d", prefix, ids, want)
		}
	}
	b.has("docs/back", "newer work")
	b.shows("/dashboard/undo", "1 deleted, 1 overwritten")
}
