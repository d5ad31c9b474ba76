package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// TestPowerCutsWhileFollowing cuts the target's power at every step of shipping, snapshots and pruning.
func TestPowerCutsWhileFollowing(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.files.onSync = r.checkFiles
		var written []feed.Entry
		var pruned int64
		for round := range 5 {
			for i := range 3 { // only the log names the first two versions
				written = append(written, r.put("a", fmt.Sprint(round, i)))
				r.ship()
			}
			r.pass(testKeep / 2)
			r.restart()
			report := r.snapshot()
			if pruned += report.Pruned; report.NotPruned+report.LogProblem+r.problems != "" {
				r.t.Fatalf("%+v; %s", report, r.problems)
			}
			r.checkFiles(r.files)
			if from := r.timeline().Ranges[0].From; from.After(toTime(written[0].Date)) && time.Since(from) < testKeep {
				r.t.Fatalf("only the last %v can be restored", time.Since(from))
			}
		}
		if pruned == 0 || r.files.state()[r.tg.blobName(written[0].Blobs[0])] != nil || len(r.timeline().Ranges) != 1 {
			r.t.Errorf("%d files were pruned; %+v", pruned, r.timeline().Ranges)
		}
		r.restores(written[len(written)-5:]...)
		r.refuses(written[0], "before the oldest", 1)
	})
}

func TestUploadDuringPruning(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.put("a", "returns")
		gone := r.put("a", "goes")
		r.put("a", "stays")
		r.ship()
		r.snapshot()
		r.pass(2 * testKeep)
		var again feed.Entry
		r.files.onList = func(folder string) {
			if folder == blobsDir && r.s.spared != nil { // pruning has just found the blob unneeded
				again = r.put("b", "returns")
				r.ship()
			}
		}
		r.snapshot()
		r.checkFiles(r.files)
		if r.restores(again); r.files.state()[r.tg.blobName(gone.Blobs[0])] != nil {
			r.t.Error("an expired blob was kept")
		}
	})
}

func TestOverlappingLeaders(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		old := r.s
		r.restart()
		var written []feed.Entry
		for i := range 4 {
			written = append(written, r.put("a", fmt.Sprint(i)))
			r.ship()
			old, r.s = r.s, old
		}
		if r.restores(written...); r.snapshot().LogProblem != "" || len(r.timeline().Ranges) != 1 {
			r.t.Errorf("%+v", r.timeline().Ranges)
		}
	})
}

func TestGapsAreRefused(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*followRig){
		"compacted log": func(r *followRig) {
			r.compacted = r.fsm.AppliedIndex()
			r.restart()
		},
		"removed segment": func(r *followRig) {
			r.ship()
			lost := r.s.segments.end()
			r.ship()
			r.files.set(lost.name(), nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFollowRig(t, func(r *followRig) {
				before := r.put("a", "1")
				r.ship()
				within := r.put("a", "2")
				lose(r)
				r.snapshot()
				after := r.put("a", "3")
				r.ship()
				r.refuses(within, "in a gap", 2)
				r.refuses(r.put("a", "4"), "does not reach", 1)
				if r.restores(before, after); len(r.timeline().Gaps) != 1 || r.problems == "" {
					r.t.Errorf("gaps %v, reported %q", r.timeline().Gaps, r.problems)
				}
			})
		})
	}
}

func TestUnknownSegmentStopsPruning(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, damage := range [][]byte{nil, []byte("rotten")} {
		withFollowRig(t, func(r *followRig) {
			r.snapshot()
			r.pass(2 * testKeep)
			r.put("a", "only here")
			r.put("a", "later")
			r.ship()
			name := r.s.segments.end().name()
			r.ship()
			r.files.set(name, damage)
			if report := r.snapshot(); report.Pruned != 0 || !strings.Contains(report.NotPruned, "Pruning resumes") || report.LogProblem == "" {
				r.t.Fatalf("%+v", report)
			}
			r.pass(2 * testKeep)
			if report := r.snapshot(); report.Pruned == 0 || report.NotPruned != "" {
				r.t.Errorf("after it has expired: %+v", report)
			}
		})
	}
}

// TestPruningNeedsEvidence has a snapshot expire while something is wrong with the next one, which the period needs.
func TestPruningNeedsEvidence(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for says, disturb := range map[string]func(*followRig, Manifest){
		"appeared or vanished": func(r *followRig, base Manifest) {
			name := manifestName(base.Name)
			text := r.files.state()[name]
			r.files.set(name, nil)
			r.files.onList = func(folder string) {
				if folder == logsDir && r.s.spared != nil {
					r.files.set(name, text)
				}
			}
		},
		"Pruning resumes": func(r *followRig, base Manifest) {
			chunks, _, _ := r.tg.readChunkIndex(r.t.Context(), base)
			r.files.set(r.tg.contentName(chunksDir, chunks[0]), nil)
		},
		"the whole history": func(r *followRig, _ Manifest) { r.s.o.Keep = 0 },
	} {
		withFollowRig(t, func(r *followRig) {
			r.snapshot()
			base := r.snapshot().Manifest
			r.pass(2 * testKeep)
			disturb(r, base)
			if report := r.snapshot(); !strings.Contains(report.NotPruned, says) || r.files.state()[base.snapshotName()] == nil {
				r.t.Errorf("want %q: %+v", says, report)
			}
		})
	}
}

func TestSnapshotFromTheFutureExpires(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.ahead = 365 * 24 * time.Hour
		r.ship()
		r.snapshot()
		r.ahead = 0
		r.ship()
		base := r.snapshot()
		r.pass(2 * testKeep)
		if report := r.snapshot(); r.timeline().backups[0].Name != base.Name {
			r.t.Errorf("%+v", report)
		}
	})
}

func TestFollowingOutlivesMissingContent(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		note := r.addNote("burned")
		r.do(meta.BurnNote{Hash: "burned", Revision: 1})
		r.failing[note.Blobs[0]] = storage.KindGone
		if r.ship(); r.problems != "" {
			r.t.Errorf("a burned note is no problem: %s", r.problems)
		}
		erased, lost := r.put("a", "erased"), r.put("a", "lost")
		r.failing[erased.Blobs[0]], r.failing[lost.Blobs[0]] = storage.KindGone, storage.KindNotFound
		if r.ship(); !strings.Contains(r.problems, "2 blobs") || !strings.Contains(fmt.Sprint(r.timeline().Ranges[0].Problems), "2 blobs") {
			r.t.Errorf("reported %q, listed %+v", r.problems, r.timeline().Ranges)
		}
		delete(r.failing, lost.Blobs[0])
		r.must(r.s.retryUnreadable(r.t.Context()))
		for e, want := range map[*feed.Entry]int{&note: 0, &erased: 1, &lost: 0} {
			r.open(*e, func(p *pastState) {
				var v VerifyReport
				r.must(p.protect(r.t.Context()))
				r.must(r.tg.checkBlobs(r.t.Context(), p.fsm, 0, 0, &v))
				if len(v.Problems) != want {
					r.t.Errorf("point %d lacks %q", e.Index, v.Problems)
				}
			})
		}
	})
}

func TestPastKeepsLaterProtections(t *testing.T) {
	t.Parallel()
	for name, between := range map[string]func(*followRig){
		"in one log": (*followRig).ship,
		"across a gap": func(r *followRig) {
			r.compacted = r.fsm.AppliedIndex()
			r.restart()
			r.snapshot()
		},
		"in an abandoned history": func(r *followRig) {
			forked := r.reported.Index
			r.ship()
			r.rewind(forked)
			r.restart()
			r.snapshot()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFollowRig(t, func(r *followRig) {
				r.do(meta.CreateKey{ID: "stolen", Account: "ann", API: "hashbin", Name: "k"}, meta.CreateAccount{ID: "bob", Email: "bob@example.org"})
				r.addNote("read")
				r.addNote("unread")
				point := r.put("a", "illegal")
				r.ship()
				r.do(meta.RevokeKey{Account: "ann", ID: "stolen"}, meta.BurnNote{Hash: "read", Revision: 1}, meta.BlockContent{CID: point.Blobs[0], Block: true}, meta.DeleteAccount{ID: "bob"})
				between(r)
				r.open(point, func(p *pastState) {
					r.must(p.protect(r.t.Context()))
					key, _, _ := p.fsm.Key("stolen")
					read, _, _ := p.fsm.Note("read")
					unread, _, _ := p.fsm.Note("unread")
					blob, _, _ := p.fsm.Blob(point.Blobs[0], 0)
					bob, _, _ := p.fsm.Account("bob")
					if key.Revoked == 0 || read.Burned == 0 || !blob.Blocked || !bob.Disabled || !unread.HasContent() || len(p.point.Corrections) != 4 {
						r.t.Errorf("the past has revived something: %+v", p.point)
					}
				})
			})
		})
	}
}

func TestPastDoesNotExpireAgain(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.do(meta.UpdateBucket{Name: "photos", Rules: &[]meta.ExpiryRule{{ID: "daily", Days: 1}}})
		r.put("a", "1")
		midnight := time.Now().Truncate(24 * time.Hour).Add(48 * time.Hour)
		time.Sleep(time.Until(midnight) - 5*time.Minute)
		point := r.do(meta.Tick{})
		r.ship()
		r.open(point, func(p *pastState) {
			before, _ := p.fsm.Object("photos", "a", "", midnight.UnixMilli())
			r.must(p.protect(r.t.Context()))
			if after, _ := p.fsm.Object("photos", "a", "", midnight.UnixMilli()); before.Found || !after.Found || len(p.point.Corrections) != 1 {
				r.t.Errorf("the object expires again: %+v", p.point)
			}
		})
	})
}

func TestClockJumps(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		time.Sleep(time.Hour) // the cluster is off
		first := r.put("a", "1")
		r.ahead = 40 * 24 * time.Hour
		future := r.put("a", "2")
		r.ahead = 0
		corrected := r.put("a", "3")
		r.pass(5 * time.Minute)
		r.ahead = -time.Minute
		repeated := r.put("a", "4")
		r.pass(5 * time.Minute)
		r.ahead = -400 * 24 * time.Hour
		behind := r.put("a", "6")
		r.pass(10 * time.Minute)
		r.ahead = 0
		last := r.put("a", "5")
		r.ship()
		whileOff := r.entries[first.Index-1]
		whileOff.Date = first.Date - time.Minute.Milliseconds()
		r.restores(whileOff, first, future, corrected, last)
		behind.Date += (400 * 24 * time.Hour).Milliseconds()
		r.refuses(behind, "in a gap", 2)
		r.refuses(repeated, "ambiguous", 2)
	})
}

// rolledBack is a cluster whose disks are rolled back right after it has sent a snapshot.
type rolledBack struct{ *followRig }

func (r rolledBack) Snapshot(ctx context.Context) (io.ReadCloser, string, error) {
	defer r.rewind(r.put("a", "lost").Index - 1)
	return r.followRig.Snapshot(ctx)
}

func TestSnapshotOfAnotherHistory(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.s.o.Source = rolledBack{r}
		if _, err := r.s.takeSnapshot(r.t.Context()); !strings.Contains(fmt.Sprint(err), "not part of the log") {
			r.t.Errorf("got %v", err)
		}
	})
}

// TestOlderVersionsRefuseLogs checks the number that versions up to 1.2.0 read before they change anything.
func TestOlderVersionsRefuseLogs(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		if head, err := r.tg.readManifest(r.t.Context(), manifestFile); err != nil || head.Format <= formatCovered {
			r.t.Errorf("an older version would prune format %d: %v", head.Format, err)
		}
	})
}

func TestSnapshotsShareAndRepairChunks(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		for i := range 100 { // bulk without blobs
			text := make([]byte, 20<<10)
			_, _ = rand.Read(text)
			name := fmt.Sprint("bulk-", i)
			r.do(meta.CreateAccount{ID: name, Email: name + "@example.org"}, meta.CreateBucket{Name: name, Account: name})
			for _, kind := range []string{meta.TextCORS, meta.TextTags} {
				r.do(meta.SetBucketText{Bucket: name, Kind: kind, Text: text})
			}
		}
		create := func() (added int, m Manifest) {
			before, b := r.files.state(), &backup{target: r.tg, o: CreateOptions{Source: r}}
			r.must(b.run(r.t.Context()))
			for name, data := range r.files.state() {
				added += len(data) - len(before[name])
			}
			return added, b.report.Manifest
		}
		first, m := create()
		chunks, _, err := r.tg.readChunkIndex(r.t.Context(), m)
		r.must(err)
		r.files.state()[r.tg.contentName(chunksDir, chunks[len(chunks)/2])][20]++
		r.put("b", "2")
		if second, _ := create(); second > first/2 {
			r.t.Errorf("one object adds %d bytes to %d", second, first)
		}
		r.must(r.tg.copySnapshot(r.t.Context(), m))
	})
}

func TestParseMoment(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"2026-12-30T14:00:00Z", "2026-12-30 15:00:00 +01:00", "2026-12-30t14:00z\n", "2026-12-30 14:00:00.000 UTC", "2026-12-30T09:00:00-0500"} {
		if m, err := parseMoment(text); err != nil || !m.time.Equal(time.Date(2026, 12, 30, 14, 0, 0, 0, time.UTC)) {
			t.Errorf("%q: %v, %v", text, m, err)
		}
	}
	for text, want := range map[string]string{"2026-12-30 14:00": "no time zone", "2026-12-30": "no time zone", "tomorrow": "expected a time", "1@x": "expected a time", " ": "expected a time"} {
		if _, err := parseMoment(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestReadersExcludeOnlyPruning(t *testing.T) {
	t.Parallel()
	o := CreateOptions{Dir: t.TempDir(), Source: sourceAt(t, 10, 0), Prune: true}
	created(t, o)
	err := withTargetForReading(t.Context(), o.Dir, Access{}, nil, func(ctx context.Context, tg *target) error {
		o.Source = sourceAt(t, 11, 0)
		if r, err := Create(ctx, o); err != nil || r.Pruned != 0 || !strings.Contains(r.NotPruned, "restoring or verifying") {
			t.Errorf("%+v: %v", r, err)
		}
		_, err := os.Stat(tg.work)
		return err
	})
	if err != nil || created(t, o).Pruned != 2 {
		t.Errorf("after the reader: %v", err)
	}
}

func TestOnlyAbandonedWorkDirsAreRemoved(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	killed, foreign := filepath.Join(parent, workDirPrefix+"1"), filepath.Join(parent, workDirPrefix+"of-the-user")
	err := withWorkDir(t.Context(), parent, func(string) error {
		return errors.Join(os.Mkdir(killed, 0o700), os.Mkdir(foreign, 0o700), os.WriteFile(filepath.Join(killed, ownerFile), nil, 0o600),
			withWorkDir(t.Context(), parent, func(string) error {
				left, err := filepath.Glob(filepath.Join(parent, "*"))
				if len(left) != 3 || slices.Contains(left, killed) {
					t.Errorf("left: %q", left)
				}
				return err
			}))
	})
	if err != nil {
		t.Fatal(err)
	}
}
