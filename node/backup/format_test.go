package backup

import (
	"encoding/json"
	"errors"
	"flag"
	"os"
	"testing"

	"ringbin/node/feed"
	"ringbin/storage/meta"
)

var update = flag.Bool("update", false, "rewrite the test data, which is allowed only for a format that is not released")

// TestStoredLogReplays holds every later version to a target with backup format 4 and segment format 1.
func TestStoredLogReplays(t *testing.T) {
	t.Parallel()
	const file = "testdata/segments1.json"
	var stored struct {
		Files  map[string][]byte
		Hashes map[string]string // by time
	}
	withFollowRig(t, func(r *followRig) {
		if *update {
			stored.Hashes = map[string]string{}
			for _, e := range []feed.Entry{r.put("a", "1"), r.addNote("note"), r.do(meta.BurnNote{Hash: "note", Revision: 1}), r.put("a", "2")} {
				stored.Hashes[formatDate(e.Date)] = r.hashes[e.Index]
			}
			r.ship()
			stored.Files = r.files.state()
			text, err := json.MarshalIndent(stored, "", "\t")
			r.must(errors.Join(err, os.WriteFile(file, text, 0o600)))
		}
		text, err := os.ReadFile(file)
		r.must(errors.Join(err, json.Unmarshal(text, &stored)))
		r.tg.files = &memFiles{now: stored.Files}
		for at, want := range stored.Hashes {
			p, err := r.tg.openPoint(r.t.Context(), at, false)
			r.must(err)
			var v VerifyReport
			if r.must(errors.Join(r.tg.checkBlobs(r.t.Context(), p.fsm, 0, 0, &v), p.close())); p.point.StateHash != want || v.Checked == 0 || v.Problems != nil {
				r.t.Errorf("%s: %+v, %+v", at, p.point, v)
			}
		}
	})
}
