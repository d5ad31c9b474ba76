package backup

import (
	"os"
	"testing"

	"ringbin/storage"
)

func TestWhichErasedContentABackupBurns(t *testing.T) {
	t.Parallel()
	type result struct {
		missing, reported int
		rewritten         bool
	}

	for name, c := range map[string]struct {
		erased     []string
		continuous bool
		want       result
	}{
		"a note":                         {[]string{"note"}, false, result{rewritten: true}},
		"in a continuous backup":         {[]string{"note"}, true, result{reported: 1}},
		"nothing":                        {nil, false, result{}},
		"an object too":                  {[]string{"note", "object"}, false, result{missing: 2}},
		"an object has the same content": {[]string{"shared"}, false, result{missing: 1, rewritten: true}},
	} {
		withFollowRig(t, func(r *followRig) {
			r.addNote("note")
			r.addNote("shared")
			r.put("a", "object")
			r.put("b", "shared")
			erased := map[storage.CID]bool{}
			for _, word := range c.erased {
				cid, _ := r.store(word)
				erased[cid] = true
			}

			b := &backup{target: r.tg}
			if c.continuous {
				b.shipper = r.s
			}
			r.must(os.WriteFile(b.localSnapshotPath(), nil, 0o600))
			r.must(b.markDeletedNotesBurned(r.t.Context(), r.fsm, erased))

			snapshot, err := os.Stat(b.localSnapshotPath())
			r.must(err)
			if got := (result{len(erased), len(b.report.Burned), snapshot.Size() > 0}); got != c.want {
				r.t.Errorf("%s: %+v, want %+v", name, got, c.want)
			}
		})
	}
}
