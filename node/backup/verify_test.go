package backup

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

func (r *followRig) verified(o VerifyOptions) (v VerifyReport) {
	r.t.Helper()
	r.must(r.tg.verify(r.t.Context(), o, &v))
	return v
}

// fillHistory adds two snapshots and five blobs, of which the newest snapshot has two.
func (r *followRig) fillHistory() {
	r.put("shared", "shared")
	r.put("a", "only in the log")
	r.put("a", "only in an old snapshot")
	r.snapshot()
	r.put("a", "current")
	r.snapshot()
	r.put("again", "shared")
	r.put("b", "after the snapshots")
	r.ship()
}

func TestVerifyNoticesDamageToAnyFile(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.fillHistory()
		newest := manifestName(r.verified(VerifyOptions{}).Name)
		for name, data := range r.files.state() {
			if name == newest || !strings.Contains(name, "/") { // manifest.json and its original stand in for each other
				continue
			}
			r.files.set(name, []byte("rotten"))
			if v := r.verified(VerifyOptions{}); len(v.Problems) == 0 {
				r.t.Errorf("damage to %s goes unnoticed: %+v", name, v.Coverage)
			}
			r.files.set(name, data)
		}

		r.files.set(manifestFile, []byte("rotten"))
		if v := r.verified(VerifyOptions{}); len(v.Problems) > 0 || len(v.Warnings) != 1 {
			r.t.Errorf("damage to the copy of the manifest: %q, %q", v.Problems, v.Warnings)
		}
	})
}

func TestVerifySaysWhatItCovered(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.fillHistory()
		v, offered := r.verified(VerifyOptions{}), r.timeline().Ranges[0]
		if c := v.Coverage; !c.Whole || c.Snapshots != 3 || v.Checked != 5 || len(c.Passed) != 1 || c.Passed[0] != (Period{offered.From, offered.To}) {
			r.t.Errorf("%d blobs, %q, %+v", v.Checked, v.Problems, c)
		}

		old, _ := r.store("only in an old snapshot")
		r.files.set(r.tg.blobName(old), nil)
		if v := r.verified(VerifyOptions{}); len(v.Problems) != 1 || len(v.Coverage.Affected) != 1 || !v.Coverage.Affected[0].To.Equal(v.LogTime) {
			r.t.Errorf("%q, %+v", v.Problems, v.Coverage)
		}
		for _, o := range []VerifyOptions{{Name: v.Name}, {At: Latest}, {Sample: 1}} {
			if v := r.verified(o); v.Coverage.Whole || len(v.Coverage.Omitted) == 0 || len(v.Problems) > 0 {
				r.t.Errorf("%+v: %q, %+v", o, v.Problems, v.Coverage)
			}
		}
	})
}

func TestVerifyTellsDamageFromKnownLossAndPruning(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.failing[r.put("a", "erased").Blobs[0]] = storage.KindGone
		r.put("a", "current")
		r.snapshot()
		if v := r.verified(VerifyOptions{}); len(v.Problems) > 0 || len(v.Warnings) != 1 || len(v.Coverage.Affected) != 1 {
			r.t.Errorf("a blob that was never copied: %+v", v)
		}

		oldest := r.timeline().backups[0]
		r.files.onList = func(folder string) {
			if folder == logsDir {
				r.files.set(manifestName(oldest.Name), nil)
				r.files.set(oldest.snapshotName(), nil)
			}
		}
		if v := r.verified(VerifyOptions{}); len(v.Problems) > 0 || !strings.Contains(fmt.Sprint(v.Coverage.Omitted), "pruned") {
			r.t.Errorf("concurrent pruning: %q, %+v", v.Problems, v.Coverage)
		}
	})
}
