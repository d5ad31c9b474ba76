package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/internal/secrets"
	"ringbin/node/internal/stores"
	"ringbin/node/optionfile"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// restoreRig restores the backups of a followRig's cluster from a directory.
type restoreRig struct {
	*followRig

	o RestoreOptions
}

func withRestoreRig(t *testing.T, test func(r *restoreRig)) {
	t.Helper()
	withFollowRig(t, func(r *followRig) {
		r.put("small", "small")
		test(&restoreRig{r, RestoreOptions{Dir: r.t.TempDir(), DataDir: r.t.TempDir()}})
	})
}

func (r *restoreRig) backUp() CreateReport {
	return created(r.t, CreateOptions{Dir: r.o.Dir, Access: r.o.Access, Source: r.followRig})
}

// interrupt cancels a restore once it has so many bytes of content.
func (r *restoreRig) interrupt(bytes int64) {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	o := r.o
	o.Progress = func(p RestoreProgress) {
		if p.Stage == stageCopyContent && p.Done >= bytes {
			cancel()
		}
	}
	if _, err := Restore(ctx, o); !errors.Is(err, context.Canceled) {
		r.t.Fatalf("got %v, want a cancellation", err)
	}
	if _, err := datadir.OpenExisting(o.DataDir); !strings.Contains(fmt.Sprint(err), "unfinished restore") {
		r.t.Fatalf("opening an unfinished restore: %v", err)
	}
}

func (r *restoreRig) wantRefusal(o RestoreOptions, text string) {
	r.t.Helper()
	if _, err := Restore(r.t.Context(), o); !strings.Contains(fmt.Sprint(err), text) {
		r.t.Fatalf("got %v, want %q", err, text)
	}
}

// finish completes the restore, and hashes all content of the restored moment.
func (r *restoreRig) finish() RestoreReport {
	r.t.Helper()
	report, err := Restore(r.t.Context(), r.o)
	r.must(err)
	d, err := datadir.OpenExisting(r.o.DataDir)
	r.must(err)
	store, err := stores.OpenBlobs(d.Path(datadir.Blobs), report.Node, nil, nil)
	r.must(err)
	for _, cid := range r.live[report.Index] {
		if intact, err := store.Verify(r.t.Context(), cid); !intact {
			r.t.Errorf("%s is not restored: %v", cid, err)
		}
	}
	if report.Blobs != int64(len(r.live[report.Index])) || d.Exists(datadir.RestoreWork) {
		r.t.Errorf("a wrong count, or temporary files are left: %+v", report)
	}
	r.must(errors.Join(store.Close(), d.Close()))
	return report
}

func TestRestoreDistrustsAnOldMarker(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	withRestoreRig(t, func(r *restoreRig) {
		r.backUp()
		r.interrupt(1)
		r.must(os.MkdirAll(filepath.Join(r.o.DataDir, datadir.Meta, "db"), 0o700))
		r.wantRefusal(r.o, "has the data of a node")
	})
}

func TestRestoreResumesWithinBlob(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, name := range []string{"plain", "encrypted", "drive"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withRestoreRig(t, func(r *restoreRig) {
				switch name {
				case "encrypted":
					r.o.Access.KeyFile = fileWith(r.t, newKey(r.t))
				case "drive":
					r.o.Drives = []string{r.t.TempDir()}
					_, err := drive.Add(vfs.Default, r.o.Drives[0], drive.AddOptions{MinFree: 1})
					r.must(err)
				}
				large := r.put("large", strings.Repeat("large", 20_000)).Blobs[0]
				r.backUp()
				r.interrupt(large.Size() / 2)
				if r.o.Drives != nil {
					r.wantRefusal(RestoreOptions{Dir: r.o.Dir, DataDir: r.o.DataDir}, "add --drive "+r.o.Drives[0])
				}

				// A restore that read this part again would fail.
				tg, err := openTarget(r.o.Dir, r.o.Access, nil)
				r.must(err)
				f, err := os.OpenFile(filepath.Join(r.o.Dir, tg.storedName(tg.blobName(large))), os.O_WRONLY, 0)
				r.must(err)
				_, err = f.WriteAt([]byte("damage"), large.Size()/5)
				r.must(errors.Join(err, f.Close()))
				r.finish()
			})
		})
	}
}

func TestResumedRestoreSelectsMoment(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		first, second string
		wantNewer     bool
	}{
		{"20 minutes ago", "20 minutes ago", false},
		{"20 minutes ago", "10 minutes ago", true},
		{Latest, Latest, true},
	} {
		withRestoreRig(t, func(r *restoreRig) {
			older := r.backUp()
			time.Sleep(time.Hour)
			r.o.At = tt.first
			r.interrupt(0)

			r.put("small", "overwritten")
			r.backUp()
			time.Sleep(time.Hour)
			r.o.At = tt.second
			if report := r.finish(); report.Index > older.Index != tt.wantNewer {
				r.t.Errorf("%+v: restored index %d; the older backup has %d", tt, report.Index, older.Index)
			}
		})
	}
}

func TestRestoreKilledBeforeItsLastWrite(t *testing.T) {
	t.Parallel()
	withRestoreRig(t, func(r *restoreRig) {
		r.backUp()
		r.interrupt(0)
		marker := datadir.PeekIdentity(r.o.DataDir)
		r.finish()
		r.wantRefusal(r.o, "is not empty")

		r.must(datadir.WriteIdentity(vfs.Default, r.o.DataDir, marker))
		if report := r.finish(); report.Node != marker.Node || report.Reused != report.Blobs {
			r.t.Errorf("%+v", report)
		}
	})
}

func TestUnmountedBackupLosesNoContent(t *testing.T) {
	t.Parallel()
	withRestoreRig(t, func(r *restoreRig) {
		r.backUp()
		away := filepath.Join(r.t.TempDir(), "away")
		unmountFor := func(outage time.Duration) func(RestoreProgress) {
			unmount := sync.OnceFunc(func() {
				r.must(os.Rename(r.o.Dir, away))
				time.AfterFunc(outage, func() { _ = os.Rename(away, r.o.Dir) })
			})
			return func(p RestoreProgress) {
				if p.Stage == stageCopyContent {
					unmount()
				}
			}
		}
		r.o.AllowLost, r.o.OutageWait = true, time.Minute

		r.o.Progress = unmountFor(2 * time.Minute)
		r.wantRefusal(r.o, "has disappeared")
		time.Sleep(2 * time.Minute)
		r.o.Progress = unmountFor(30 * time.Second)
		r.finish()
	})
}

func TestRestoreNeedsTheSecretOfStoredSecrets(t *testing.T) {
	t.Parallel()
	withRestoreRig(t, func(r *restoreRig) {
		right := cluster.NewSecret()
		trust, err := optionfile.LoadClusterSecret([]byte(right), "")
		r.must(err)
		sealer, err := secrets.Derive(trust, cluster.SealWebhooks, "c")
		r.must(err)
		r.do(meta.SetWebhook{Name: "events", URL: "https://example.org", Sealed: sealer.Seal([]byte("token"), []byte("events"))})
		r.backUp()

		for secret, want := range map[string]SecretNumbers{right: nil, cluster.NewSecret(): {1}, "": {1}} {
			var stage, warnedIn string
			r.o.Progress = func(p RestoreProgress) { stage = p.Stage }
			r.o.Notice = func(string) { warnedIn = stage }
			r.o.DataDir, r.o.Secret, r.o.AllowLostSecret = r.t.TempDir(), []byte(secret), false
			if want != nil {
				r.wantRefusal(r.o, "--allow-lost-secret")
				if left, err := os.ReadDir(r.o.DataDir); err != nil || len(left) > 0 {
					r.t.Errorf("a refused restore has left %v: %v", left, err)
				}
				r.o.AllowLostSecret = true
			}
			got := r.finish().NeededSecrets
			if !slices.Equal(got, want) || (warnedIn == stageReadMetadata) != (want != nil) {
				r.t.Errorf("got %v and a warning in the stage %q, want %v", got, warnedIn, want)
			}
		}
	})
}

// smallVolume reports a fixed amount of free space.
type smallVolume struct {
	vfs.FS

	free uint64
}

func (v smallVolume) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: v.free, TotalBytes: v.free}, nil
}

func TestRestoreChecksSpaceBeforeCopying(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	// Both sets have 2.6 MB, but only small blobs are compressed.
	for blobs, fits := range map[int]bool{4: false, 8: true} {
		withRestoreRig(t, func(r *restoreRig) {
			for i := range blobs {
				r.put(fmt.Sprint(i), strings.Repeat(fmt.Sprint(i), 40_000/blobs))
			}
			r.backUp()
			tg, err := openTarget(r.o.Dir, Access{}, nil)
			r.must(err)

			attempt := &restore{target: tg, o: r.o, fs: smallVolume{vfs.Default, restoreFloorBytes + logMemTables*memTableMin + 1<<20}, meter: restoreMeter{o: &r.o}}
			err = attempt.run(r.t.Context())
			left, _ := os.ReadDir(r.o.DataDir)
			refused := storage.KindOf(err) == storage.KindFull && len(left) == 0
			if fits && err != nil || !fits && !refused {
				r.t.Errorf("%d blobs: %v, and the directory has %v", blobs, err, left)
			}
			if !fits {
				compressed := &restore{target: tg, o: r.o, fs: attempt.fs, meter: restoreMeter{o: &r.o}, mayCompress: true}
				r.must(compressed.run(r.t.Context()))
			}
		})
	}
}

// fullForFlushes has no room for the tables that the databases in one folder flush, until it is enlarged.
type fullForFlushes struct {
	vfs.FS

	folder   string
	enlarged atomic.Bool
}

func (v *fullForFlushes) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == "pebble-memtable-flush" && strings.HasPrefix(name, v.folder) && !v.enlarged.Load() {
		return nil, syscall.ENOSPC
	}
	return v.FS.Create(name, category)
}

func TestRestoreReportsDatabaseThatWaitsForSpace(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{datadir.RestoreWork, datadir.Blobs} {
		withRestoreRig(t, func(r *restoreRig) {
			for i := range 8 { // more than a memtable
				r.put(fmt.Sprint(i), strings.Repeat(fmt.Sprint(i), 5000))
			}
			r.backUp()
			tg, err := openTarget(r.o.Dir, Access{}, nil)
			r.must(err)

			volume := &fullForFlushes{FS: smallVolume{vfs.Default, 64 << 20}, folder: filepath.Join(r.o.DataDir, folder)}
			ctx := WithOnFatal(r.t.Context(), func(err error) {
				if storage.KindOf(err) != storage.KindFull || !strings.Contains(ErrorMessage(err), r.o.DataDir) {
					r.t.Errorf("%s: got %v", folder, err)
				}
				volume.enlarged.Store(true)
			})
			attempt := func() error {
				return (&restore{target: tg, o: r.o, fs: volume, meter: restoreMeter{o: &r.o}}).run(ctx)
			}
			err = attempt()
			if storage.KindOf(err) == storage.KindFull { // a blob arrived while the ballast knew the volume to be full
				err = attempt()
			}
			r.must(err)
			if !volume.enlarged.Load() {
				r.t.Errorf("%s: the full volume was not reported", folder)
			}
		})
	}
}
