package backup

import (
	"crypto/sha256"
	"io"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestClusterBelowTheFloorIsRefused(t *testing.T) {
	t.Parallel()
	withClusterAtLevel(t, meta.LevelFloor-1, func(r *followRig) {
		_, err := r.s.takeSnapshot(r.t.Context())
		if err == nil || !strings.Contains(ErrorMessage(err), "make the backup with the version of ringbin that the cluster runs") {
			r.t.Errorf("got %v", err)
		}

		listed, err := r.tg.readCatalog(r.t.Context())
		if err != nil || len(listed) > 0 {
			r.t.Errorf("the target has %v: %v", listed, err)
		}
	})
}

// snapshotAsVersion130 stores a snapshot as a follower of that version does.
func (r *followRig) snapshotAsVersion130() {
	ctx := r.t.Context()
	tg, err := r.s.inFolder("old")
	r.must(err)
	b := &backup{target: tg, o: r.s.o.CreateOptions, shipper: r.s}
	body, id, err := r.Snapshot(ctx)
	r.must(err)
	b.cluster = id

	sum := sha256.New()
	size, err := writeFile(b.localSnapshotPath(), io.TeeReader(body, sum))
	r.must(err)
	fsm, err := b.openLocalSnapshot()
	r.must(err)
	r.must(b.setManifestFromSnapshot(ctx, fsm, size, sum.Sum(nil)))
	r.must(r.s.attach(ctx, fsm, &b.report.Manifest))
	r.must(b.replaceSnapshotByIndex(ctx, fsm))
	r.must(fsm.Close())

	r.must(b.publishManifest(ctx))
	r.must(r.s.onPublished(ctx, b.report.Manifest))
}

func TestFollowingContinuesAcrossTheFloor(t *testing.T) {
	t.Parallel()
	withClusterAtLevel(t, meta.Level6, func(r *followRig) {
		r.snapshotAsVersion130()
		shipped := r.put("a", "1")
		r.ship()

		unshipped := r.put("a", "2")
		r.do(meta.RaiseLevel{Level: meta.LevelFloor, Members: []storage.NodeID{"n1"}})
		upgraded := r.put("a", "3")
		r.restart()
		r.ship()
		r.restores(shipped, unshipped, upgraded)

		report := r.snapshot()
		timeline := r.timeline()
		if report.LogProblem+r.problems != "" || len(timeline.Ranges) != 1 || len(timeline.Gaps) > 0 {
			r.t.Errorf("the ranges %+v, the gaps %+v and the problems %q", timeline.Ranges, timeline.Gaps, report.LogProblem+r.problems)
		}
	})
}
