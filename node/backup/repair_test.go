package backup

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

func TestCheckRepairsTheLog(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		damage         []byte
		repaired, lost int64
	}{
		"damaged":               {[]byte("rotten"), 1, 0},
		"missing":               {nil, 1, 0},
		"gone from the cluster": {[]byte("rotten"), 0, 1},
	} {
		withFollowRig(t, func(r *followRig) {
			deleted := r.put("a", "1")
			r.ship()
			within := r.put("a", "2")
			r.ship()
			damaged := r.s.segments.end()
			r.ship()
			r.files.set(damaged.name(), c.damage)
			blob := r.tg.blobName(deleted.Blobs[0])
			r.files.state()[blob][0]++
			if c.lost > 0 {
				r.compacted = damaged.last
			}

			b := &backup{target: r.tg, o: CreateOptions{Source: r, Check: true}}
			r.must(b.run(r.t.Context()))
			if b.report.RepairedSegments != c.repaired || b.report.LostSegments != c.lost || !bytes.Equal(r.files.state()[blob], r.blobs[deleted.Blobs[0]]) {
				t.Errorf("%s: %+v", name, b.report)
			}
			later := r.put("a", "3")
			r.ship()
			r.restores(later)
			if c.lost == 0 {
				r.restores(within)
			}
			if _, err := r.s.checkRecentSegments(r.t.Context()); err != nil || r.problems != "" {
				t.Errorf("%s: after the repair, the follower reports %q: %v", name, r.problems, err)
			}
		})
	}
}

func TestCheckKeepsTheLogOfAnotherHistory(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.ship()
		r.ship()
		damaged := r.s.segments.end()
		r.put("a", "only in the backup")
		r.ship()
		intact := r.s.segments.end()
		r.files.set(damaged.name(), []byte("rotten"))

		r.rewind(damaged.last)
		for r.fsm.AppliedIndex() <= intact.last {
			r.put("a", "after the rollback")
		}
		b := &backup{target: r.tg, o: CreateOptions{Source: r, Check: true}}
		r.must(b.run(r.t.Context()))

		if end := r.timeline().logs[intact.log].end(); end != intact || b.report.RepairedSegments != 0 {
			t.Errorf("the log ends with %s instead of %s", end.name(), intact.name())
		}
	})
}

func TestFollowerNoticesDamage(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		last := r.snapshot().Manifest
		r.ship()
		damaged := r.s.segments.end()
		r.ship()
		r.files.set(damaged.name(), []byte("rotten"))
		r.restart()
		r.s.o.Every = testKeep

		_, err := r.s.checkRecentSegments(r.t.Context())
		if err != nil || !strings.Contains(r.problems, damaged.name()) || r.reported.Reaches != 0 || !r.s.needsSnapshot(last) {
			t.Errorf("reported %+v: %v", r.reported, err)
		}
		if r.s.needsSnapshot(r.snapshot().Manifest) || r.reported.Reaches == 0 {
			t.Errorf("after the next snapshot: %+v", r.reported)
		}
	})
}

// TestCheckJoinsOnlyAFollower matters because version 1.2.0 prunes without regard to READERS.
func TestCheckJoinsOnlyAFollower(t *testing.T) {
	t.Parallel()
	o := CreateOptions{Dir: t.TempDir(), Source: sourceAt(t, 10, 0), Check: true}
	created(t, o)
	err := newDirectory(o.Dir).withLock(t.Context(), adding, func(ctx context.Context) error {
		_, err := Create(ctx, o)
		return err
	})
	if storage.CodeOf(err) != codeInUse {
		t.Errorf("got %v", err)
	}
}
