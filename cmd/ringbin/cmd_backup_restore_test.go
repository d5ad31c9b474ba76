package main

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/backup"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// blobFilesIn returns the modification time of each blob's file below the directories.
func blobFilesIn(t *testing.T, dirs ...string) map[string]time.Time {
	t.Helper()
	files := map[string]time.Time{}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if cid, noCID := storage.ParseCID(filepath.Base(path)); err != nil || noCID != nil || cid.Inline() {
				return err
			}
			info, err := e.Info()
			if err == nil {
				files[path] = info.ModTime()
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// TestRestoreReusesDriveFiles restores a backup to drives that already have most of its content.
func TestRestoreReusesDriveFiles(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	r := newObjectRig(t, 1)
	saved, drives := filepath.Join(t.TempDir(), "backup"), []string{t.TempDir(), t.TempDir()}
	r.putOnBothDrives("large", 3)
	large := int64(len(r.objects))
	r.put("small", 1000)
	r.must("backup", "create", saved)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const roomy, full = 1, 1 << 60 // bytes that must stay free
	restore := func(minFree int64) (report backup.RestoreReport, problems string) {
		t.Helper()
		markers := map[string]drive.Marker{}
		for _, d := range drives {
			var err error
			markers[d], err = drive.Add(vfs.Default, d, drive.AddOptions{TakeOver: true, MinFree: minFree})
			check(err)
		}
		code, out, problems := failing("backup", "restore", saved, "--output=json", "--allow-lost-secret", "--data-dir="+filepath.Join(t.TempDir(), "data"), "--drive="+strings.Join(drives, ","))
		if code == 0 {
			check(json.Unmarshal([]byte(out), &report))
			return report, problems
		}
		for d, before := range markers {
			if after, err := drive.ReadMarker(vfs.Default, d); err != nil || after != before {
				t.Errorf("a failed restore has changed the marker %+v to %+v: %v", before, after, err)
			}
		}
		return report, problems
	}
	wantRestored := func(minFree, reused int64) {
		t.Helper()
		report, problems := restore(minFree)
		if files := blobFilesIn(t, drives...); report.Blobs != large+1 || report.Reused != reused || int64(len(files)) != large {
			t.Fatalf("want %d reused blobs; %d files, %+v: %s", reused, len(files), report, problems)
		}
	}
	wantFailure := func(minFree int64, message string) {
		t.Helper()
		before := blobFilesIn(t, drives...)
		if report, problems := restore(minFree); report.Blobs > 0 || !strings.Contains(problems, message) {
			t.Errorf("want %q; %+v: %s", message, report, problems)
		}
		if after := blobFilesIn(t, drives...); !maps.Equal(before, after) {
			t.Errorf("a failed restore has changed the files %v to %v", before, after)
		}
	}
	wantRestored(roomy, 0)
	wantRestored(full, large)

	// One file is absent, one has a wrong bit, and one is intact only on the drive.
	paths := slices.Sorted(maps.Keys(blobFilesIn(t, drives...)))
	check(os.Remove(paths[0]))
	wantFailure(full, "the drives need 514 KiB for the backup's content, but have only 0 B free") // with the rest of its last block
	b, err := os.ReadFile(paths[1])
	check(err)
	b[len(b)/2] ^= 1
	check(os.WriteFile(paths[1], b, 0o600))
	removeFromBackup := func(name string) {
		for path := range blobFilesIn(t, saved) {
			if filepath.Base(path) == name {
				check(os.Remove(path))
			}
		}
	}
	removeFromBackup(filepath.Base(paths[2]))
	if report, problems := restore(roomy); report.Blobs != large+1 || report.Reused != large-2 {
		t.Errorf("%+v: %s", report, problems)
	}
}
