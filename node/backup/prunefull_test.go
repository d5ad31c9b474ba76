package backup

import (
	"context"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// fullFiles refuses every write.
type fullFiles struct{ *memFiles }

func (fullFiles) put(context.Context, string, io.Reader, int64) error {
	return targetFullError("test", syscall.ENOSPC)
}

// pruneFull prunes the target as if it had been full for some time, with a power cut at every step.
func (r *followRig) pruneFull(after time.Duration) error {
	for end := time.Now().Add(after); time.Now().Before(end); r.do(meta.Tick{}) {
		time.Sleep(silenceMax / 2)
	}
	tg := *r.tg
	tg.files = fullFiles{r.files}
	r.reported, r.files.onSync = feed.Progress{}, r.checkFiles
	defer func() { r.files.onSync = nil }()
	return (&backup{target: &tg, o: r.s.o.CreateOptions}).pruneWithoutNewBackup(r.t.Context())
}

func (r *followRig) hasBlobOf(e feed.Entry) bool {
	return r.files.state()[r.tg.blobName(e.Blobs[0])] != nil
}

func TestFullTargetLosesOnlyExpiredBackups(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		expired, returns := r.put("a", "expired"), r.put("a", "returns")
		saved := r.put("a", "in the snapshot").Blobs[0]
		r.ship()
		newest := r.snapshot()
		last := r.put("a", "in the log")
		r.ship()
		r.put("a", "returns") // the target may have its last copy

		r.must(r.pruneFull(testKeep / 2))
		r.restores(expired)

		index := r.files.state()[newest.snapshotName()]
		r.files.set(newest.snapshotName(), []byte("rotten"))
		if err := r.pruneFull(testKeep); err == nil || strings.Contains(err.Error(), "delete") || !r.hasBlobOf(expired) {
			t.Errorf("while the newest snapshot is damaged: %v", err)
		}

		r.files.set(newest.snapshotName(), index)
		r.files.set(r.tg.blobName(saved), nil)
		if err := r.pruneFull(0); err == nil || !r.hasBlobOf(expired) {
			t.Errorf("while the newest snapshot lacks a blob: %v", err)
		}

		r.files.set(r.tg.blobName(saved), r.blobs[saved])
		r.must(r.pruneFull(0))
		r.restores(last)
		if r.hasBlobOf(expired) || !r.hasBlobOf(returns) {
			t.Errorf("expired content is kept: %t; live content is kept: %t", r.hasBlobOf(expired), r.hasBlobOf(returns))
		}
	})
}

func TestFullTargetDropsItsLogLast(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	large := strings.Repeat("x", 4000)
	for name, c := range map[string]struct {
		age       time.Duration
		snapshots int
		live      string
		drops     bool
	}{
		"expired, and in the way":      {2 * testKeep, 1, "small", true},
		"within the retention period":  {testKeep / 2, 1, "small", false},
		"an older backup can go first": {2 * testKeep, 2, "small", false},
		"the next backup is too large": {2 * testKeep, 1, large + large, false},
	} {
		withFollowRig(t, func(r *followRig) {
			for range c.snapshots - 1 {
				r.snapshot()
			}
			deleted := r.put("a", large)
			r.ship()
			r.put("a", c.live)

			r.must(r.pruneFull(c.age))
			if r.hasBlobOf(deleted) == c.drops || len(r.timeline().backups) != 1 {
				t.Errorf("%s: the log's content is kept: %t; %+v", name, r.hasBlobOf(deleted), r.timeline().Ranges)
			}
			r.restart()
			r.snapshot()
			r.checkFiles(r.files)
			if strings.Contains(r.problems, "a gap begins") != c.drops {
				t.Errorf("%s: reported %q", name, r.problems)
			}
		})
	}
}

func TestFreeSpaceBeyondAQuotaDoesNotCount(t *testing.T) {
	t.Parallel()
	b := &backup{target: &target{files: newDirectory(t.TempDir())}}
	if underQuota, onSmallDisk := b.usableFreeBytes(1), b.usableFreeBytes(1<<62); underQuota != 0 || onSmallDisk == 0 {
		t.Errorf("%d bytes count under a quota, and %d on a disk that is too small", underQuota, onSmallDisk)
	}
}

func TestFullTargetOfAnotherClusterIsKept(t *testing.T) {
	t.Parallel()
	o := CreateOptions{Dir: t.TempDir(), Source: sourceAt(t, 10, 0)}
	created(t, o)
	o.Source = sourceAt(t, 11, 0)
	created(t, o)

	o.Prune = true
	other := o
	other.Source = otherClusterSource{o.Source}
	if pruned, err := pruneFullTarget(t.Context(), other); pruned != 0 || storage.KindOf(err) != storage.KindConflict {
		t.Errorf("another cluster has pruned %d files: %v", pruned, err)
	}
	if pruned, err := pruneFullTarget(t.Context(), o); pruned != 2 || err != nil {
		t.Errorf("the owner has pruned %d files: %v", pruned, err)
	}
}

func TestFullTargetKeepsTheOriginalBesideAClone(t *testing.T) {
	t.Parallel()
	o := CreateOptions{Dir: t.TempDir()}
	for _, index := range []uint64{11, 12, 10} {
		o.Source = sourceAt(t, index, 0)
		created(t, o)
	}
	o.Prune = true
	if _, err := pruneFullTarget(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if left, err := List(t.Context(), o.Dir, Access{}); len(left) != 2 || left[0].Index != 12 {
		t.Errorf("left are %+v: %v", left, err)
	}
}

func TestCloneDoesNotPruneTheOriginal(t *testing.T) {
	t.Parallel()
	o := CreateOptions{Dir: t.TempDir(), Prune: true}
	for _, index := range []uint64{11, 12, 10, 13, 14} {
		o.Source = sourceAt(t, index, 0)
		created(t, o)
	}
	left, err := List(t.Context(), o.Dir, Access{})
	if len(left) != 3 || left[0].Index != 12 {
		t.Fatalf("left are %+v: %v", left, err)
	}

	later := &backup{earlier: left, settled: left[0].Time.Add(2 * rivalKeptFor)}
	later.report.Created = left[0].Created.Add(2 * rivalKeptFor)
	if kept, _ := later.backupsToKeep(left, nil); len(kept) != 1 {
		t.Errorf("long after a rollback, these stay: %+v", kept)
	}
}

type otherClusterSource struct{ Source }

func (s otherClusterSource) Snapshot(ctx context.Context) (io.ReadCloser, string, error) {
	body, _, err := s.Source.Snapshot(ctx)
	return body, "other", err
}
