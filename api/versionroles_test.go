package api

import (
	"net/http"
	"testing"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// An erasure is planned from a list of versions. Another client can act before it is applied.
func TestErasureSparesWhatHasTakenItsPlace(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	remove := func(d meta.ObjectDeletion) error {
		t.Helper()
		results, err := b.n.Service().Objects.DeleteMany(t.Context(), b.caller(b.cookie), "photos", []meta.ObjectDeletion{d}, objects.Condition{})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Err
	}
	want := func(kind storage.Kind, d meta.ObjectDeletion) {
		t.Helper()
		if err := remove(d); err == nil || storage.KindOf(err) != kind {
			t.Errorf("%+v: %v", d, err)
		}
	}
	must := func(d meta.ObjectDeletion) {
		t.Helper()
		if err := remove(d); err != nil {
			t.Fatalf("%+v: %v", d, err)
		}
	}

	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put("a", "undeleted")
	must(meta.ObjectDeletion{Key: "a"})
	ids := b.ids("a")
	must(meta.ObjectDeletion{Key: "a", Version: ids[0], Only: meta.AsMarker})
	want(storage.KindPrecondition, meta.ObjectDeletion{Key: "a", Version: ids[1], Only: meta.AsOldVersion})
	b.has("a", "undeleted")

	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "replace")
	must(meta.ObjectDeletion{Key: "a"})
	b.put("a", "has the id of the marker")
	want(storage.KindPrecondition, meta.ObjectDeletion{Key: "a", Version: meta.VersionNull, Only: meta.AsMarker})
	b.has("a", "has the id of the marker")

	must(meta.ObjectDeletion{Key: "a", Version: ids[1], Only: meta.AsOldVersion})
	if left := b.ids("a"); len(left) != 1 {
		t.Errorf("versions: %q", left)
	}
}
