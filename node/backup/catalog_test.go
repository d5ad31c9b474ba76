package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// wantBackups checks the indexes of the backups in a directory, oldest first, and which one is the default.
func wantBackups(t *testing.T, dir string, chosen uint64, indexes ...uint64) {
	t.Helper()
	list, err := List(t.Context(), dir, Access{})
	var got []uint64
	for _, l := range list {
		got = append(got, l.Index)
	}
	if err != nil || !slices.Equal(got, indexes) {
		t.Fatalf("backups at %v, want %v: %v", got, indexes, err)
	}
	if v, err := Verify(t.Context(), VerifyOptions{Dir: dir}); err != nil || v.Index != chosen || len(v.Problems) > 0 {
		t.Fatalf("the default must be %d: %+v: %v", chosen, v, err)
	}
}

// writeManifest writes a manifest to files of a backup directory.
func writeManifest(t *testing.T, dir string, m Manifest, files ...string) {
	t.Helper()
	tg := target{files: newDirectory(dir)}
	for _, file := range files {
		if err := tg.withLockAndWorkDir(t.Context(), adding, "", func(ctx context.Context) error { return tg.writeJSON(ctx, file, m) }); err != nil {
			t.Fatal(err)
		}
	}
}

// createdByRelease makes a backup with the names that versions up to 1.0.0 use.
func createdByRelease(t *testing.T, dir string, source fixedSource) Manifest {
	t.Helper()
	m := created(t, CreateOptions{Dir: t.TempDir(), Source: source}).Manifest
	m.Name, m.Snapshot = "", fmt.Sprintf("%d.snap", m.Index)
	m.Format, m.SnapshotBytes, m.SnapshotSHA256 = datadir.FormatLeveled, int64(len(source.state)), fmt.Sprintf("%x", sha256.Sum256(source.state))
	writeManifest(t, dir, m, manifestName(strconv.FormatUint(m.Index, 10)), manifestFile)
	if err := os.WriteFile(filepath.Join(dir, m.snapshotName()), source.state, 0o600); err != nil {
		t.Fatal(err)
	}
	return m
}

// TestRepeatedIndex checks that a backup of a rewound cluster replaces no other one, and is the newest.
func TestRepeatedIndex(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	needed := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 20, 0)})
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 20, 0)}) // the same state again
	wantBackups(t, dir, 20, 20)
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 20, time.Hour)})
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 15, 2*time.Hour)})
	wantBackups(t, dir, 15, 20, 20, 15)
	if v, err := Verify(t.Context(), VerifyOptions{Dir: dir, Name: needed.Name}); err != nil || v.StateHash != needed.StateHash || len(v.Problems) > 0 {
		t.Errorf("the first backup: %+v: %v", v, err)
	}
	if _, err := Verify(t.Context(), VerifyOptions{Dir: dir, Index: 20}); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("an ambiguous index: %v", err)
	}
}

// TestLateBackupOfOldEpoch checks the order of two runs that overlap a recovery.
func TestLateBackupOfOldEpoch(t *testing.T) {
	t.Parallel()
	before := catalog{{Manifest: Manifest{Index: 100}, number: generationUnit + 100, generation: 1}}
	late, lateErr := before.newBackupName(Manifest{Index: 200}, 0)
	recovered, err := before.newBackupName(Manifest{Epoch: 1, Index: 150}, 0)
	if err = errors.Join(err, lateErr); err != nil || late != "1000000000000200" || recovered != "2000000000000150" {
		t.Errorf("%s, %s: %v", late, recovered, err)
	}
}

// TestSecondRestoreBeginsAGeneration checks that its backups do not hide what the first restored cluster has withdrawn.
func TestSecondRestoreBeginsAGeneration(t *testing.T) {
	t.Parallel()
	first := catalog{{Manifest: Manifest{Cluster: "first", Epoch: 1, Index: 100}, number: 2*generationUnit + 100, generation: 2}}
	for cluster, want := range map[string]string{"first": "2000000000000106", "second": "3000000000000106"} {
		if name, err := first.newBackupName(Manifest{Cluster: cluster, Epoch: 1, Index: 106}, 0); err != nil || name != want {
			t.Errorf("the %s cluster: %s, %v; want %s", cluster, name, err, want)
		}
	}
}

// TestStaleHead checks that an older run that writes manifest.json last does not hide the newer backup.
func TestStaleHead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	older := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10, 0)})
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 11, 0)})
	writeManifest(t, dir, older.Manifest, manifestFile)
	wantBackups(t, dir, 11, 10, 11)
}

// TestTargetSharedWithRelease lets this version and a released one take turns, as leaders do in a rolling upgrade.
func TestTargetSharedWithRelease(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	createdByRelease(t, dir, sourceAt(t, 50, 0))
	createdByRelease(t, dir, sourceAt(t, 10, time.Hour)) // after a rollback
	wantBackups(t, dir, 10, 50, 10)
	m := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 11, 2*time.Hour)})
	if _, err := strconv.ParseUint(m.Name, 10, 64); err != nil {
		t.Errorf("version 1.0.0 would prune the blobs of this backup: %v", err)
	}
	wantBackups(t, dir, 11, 10, 50, 11)
	createdByRelease(t, dir, sourceAt(t, 12, 3*time.Hour))
	wantBackups(t, dir, 12, 10, 50, 11, 12)
	if r := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 13, 4*time.Hour), Prune: true}); r.Pruned != 4 {
		t.Errorf("%d files were pruned", r.Pruned)
	}
	wantBackups(t, dir, 13, 50, 11, 13) // the backups on both sides of a rollback stay for a week
}

// TestIncompleteBackupOfRelease checks that the default skips an incomplete backup that manifest.json names.
func TestIncompleteBackupOfRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	createdByRelease(t, dir, sourceAt(t, 10, 0))
	m := createdByRelease(t, dir, sourceAt(t, 11, 0))
	m.Missing = []storage.CID{storage.SumCID(make([]byte, 100))}
	writeManifest(t, dir, m, manifestName("11"), manifestFile)
	wantBackups(t, dir, 10, 10, 11)
}

// TestDamagedManifestExpires checks that a damaged manifest stops pruning only while its backup may be retained.
func TestDamagedManifestExpires(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const day = 24 * time.Hour
	for _, damage := range []string{`{"format": 2, "na`, `{}`} {
		dir := t.TempDir()
		var all []Manifest
		for i, age := range []time.Duration{30 * day, 20 * day, 10 * day} {
			m := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10+uint64(i), 30*day-age)}).Manifest
			m.Created = m.Created.Add(-age)
			writeManifest(t, dir, m, manifestName(m.Name), manifestFile)
			all = append(all, m)
		}
		damaged := manifestName(all[1].Name)
		if err := os.WriteFile(filepath.Join(dir, damaged), []byte(damage), 0o600); err != nil {
			t.Fatal(err)
		}
		o := CreateOptions{Dir: dir, Source: sourceAt(t, 13, 30*day), Prune: true, Keep: 15 * day}
		if r, err := Create(t.Context(), o); err != nil || r.Pruned != 0 || !strings.Contains(r.NotPruned, damaged) {
			t.Errorf("within the retention period: %+v: %v", r, err)
		}
		o.Keep = 5 * day
		if r := created(t, o); r.Pruned != 6 {
			t.Errorf("after the retention period, %d files were pruned", r.Pruned)
		}
		wantBackups(t, dir, 13, 13)
	}
}

// TestNewerFormatStopsPruning checks that nothing is removed while a backup has a format that this version can't read.
func TestNewerFormatStopsPruning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10, 0)})
	writeManifest(t, dir, Manifest{Format: 9}, manifestName("5"))
	r, err := Create(t.Context(), CreateOptions{Dir: dir, Source: sourceAt(t, 11, 0), Prune: true})
	if err != nil || r.Pruned != 0 || !strings.Contains(r.NotPruned, "newer version") {
		t.Errorf("%+v: %v", r, err)
	}
}

// unlistable is a directory whose files can be read but not listed.
type unlistable struct{ *directory }

func (unlistable) list(context.Context, string, func(string, int64) error) error {
	return storage.E("test", storage.KindForbidden, os.ErrPermission)
}

func TestChooseWithoutListing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 10, 0)})
	created(t, CreateOptions{Dir: dir, Source: sourceAt(t, 11, 0)})
	tg := target{files: unlistable{newDirectory(dir)}}
	for s, index := range map[selection]uint64{{}: 11, {name: first.Name}: 10} {
		if m, _, err := tg.selectManifest(t.Context(), s); err != nil || m.Index != index {
			t.Errorf("%+v: index %d: %v", s, m.Index, err)
		}
	}
}

// lagging is a directory whose listings are empty.
type lagging struct{ *directory }

func (lagging) list(context.Context, string, func(string, int64) error) error { return nil }

// TestUnlistedManifestFailsTheRun checks that a run does not report a backup that a restore would not find.
func TestUnlistedManifestFailsTheRun(t *testing.T) {
	t.Parallel()
	tg := &target{files: lagging{newDirectory(t.TempDir())}, logger: slog.New(slog.DiscardHandler)}
	b := &backup{target: tg, o: CreateOptions{Source: sourceAt(t, 10, 0)}}
	if err := b.withLockAndWorkDir(t.Context(), adding, t.TempDir(), b.run); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("%+v: %v", b.report, err)
	}
}
