package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/storage/meta"
)

// makePrivate closes the object "a".
func (r *followRig) makePrivate() {
	r.do(meta.UpdateObject{Bucket: "photos", Key: "a", Access: new(meta.AccessPrivate)})
}

func (r *followRig) remove(key string) {
	r.do(meta.DeleteObjects{Bucket: "photos", Objects: []meta.ObjectDeletion{{Key: key}}})
}

// snapshotAfterGap takes a snapshot that no log leads to.
func (r *followRig) snapshotAfterGap() {
	r.compacted = r.fsm.AppliedIndex()
	r.restart()
	r.snapshot()
}

// manualSnapshot takes a snapshot without a log.
func (r *followRig) manualSnapshot() Manifest {
	b := &backup{target: r.tg, o: CreateOptions{Source: r}}
	r.must(b.run(r.t.Context()))
	return b.report.Manifest
}

func (r *followRig) protectedPoint(at string, allowLostHistory bool) (*Point, error) {
	p, err := r.tg.openPoint(r.t.Context(), at, allowLostHistory)
	if err != nil {
		return nil, err
	}
	defer func() { r.must(p.close()) }()
	return p.point, p.protect(r.t.Context())
}

func describeCorrections(p *Point) string {
	var all []string
	for _, c := range p.Corrections {
		all = append(all, c.ID+": "+c.Text)
	}
	return strings.Join(all, "\n")
}

func TestRestrictionOutlastsDeletion(t *testing.T) {
	t.Parallel()
	for name, later := range map[string]func(*followRig){
		"in the log before the newest snapshot": func(r *followRig) {
			r.makePrivate()
			r.remove("a")
			r.ship()
			r.snapshot()
		},
		"in a log that has a manual snapshot": func(r *followRig) {
			r.manualSnapshot()
			r.makePrivate()
			r.remove("a")
			r.ship()
			r.snapshot()
		},
		"in a snapshot between two gaps": func(r *followRig) {
			r.makePrivate()
			r.snapshotAfterGap()
			r.remove("a")
			r.snapshotAfterGap()
		},
		"in the snapshot before the log that deletes it": func(r *followRig) {
			r.makePrivate()
			r.snapshotAfterGap()
			r.remove("a")
			r.ship()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFollowRig(t, func(r *followRig) {
				r.put("a", "secret")
				point := r.put("b", "open")
				r.ship()
				r.remove("b")
				later(r)
				if got := describeCorrections(r.pointAt(formatDate(point.Date))); got != "photos/a: private" {
					r.t.Errorf("got %q", got)
				}
			})
		})
	}
}

func TestUnreadableHistoryIsRefused(t *testing.T) {
	t.Parallel()
	laterSegment := func(r *followRig) string {
		r.put("b", "2")
		r.ship()
		name := r.s.segments.end().name()
		r.put("b", "3")
		r.ship()
		return name
	}
	for name, test := range map[string]struct {
		damage        func(*followRig)
		refusesLatest bool
	}{
		"damaged segment": {func(r *followRig) { r.files.set(laterSegment(r), []byte("rotten")) }, true},
		"missing segment": {func(r *followRig) { r.files.set(laterSegment(r), nil) }, true},
		"damaged segment before a snapshot": {func(r *followRig) {
			segment := laterSegment(r)
			r.snapshot()
			r.files.set(segment, []byte("rotten"))
		}, false},
		"damaged snapshot": {func(r *followRig) {
			r.put("b", "2")
			r.files.set(r.manualSnapshot().snapshotName(), []byte("rotten"))
		}, true},
		"damaged manifest before a snapshot": {func(r *followRig) {
			r.put("b", "2")
			r.files.set(manifestName(r.manualSnapshot().Name), []byte("rotten"))
			r.put("b", "3")
			r.manualSnapshot()
		}, false},
		"damaged manifest": {func(r *followRig) {
			r.put("b", "2")
			r.files.set(manifestName(r.manualSnapshot().Name), []byte("rotten"))
			r.files.set(manifestFile, nil)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFollowRig(t, func(r *followRig) {
				point := r.put("a", "1")
				r.ship()
				r.makePrivate()
				r.ship()
				test.damage(r)

				isRefusal := func(err error) bool { return strings.Contains(fmt.Sprint(err), "--allow-lost-history") }
				if _, err := r.protectedPoint(Latest, false); isRefusal(err) != test.refusesLatest {
					r.t.Errorf("the newest moment: %v", err)
				}
				if _, err := r.protectedPoint(formatDate(point.Date), false); !isRefusal(err) {
					r.t.Errorf("an earlier moment: %v", err)
				}
				p, err := r.protectedPoint(formatDate(point.Date), true)
				if err != nil || !strings.Contains(fmt.Sprint(p.Warnings), "are lost") || !strings.HasPrefix(describeCorrections(p), "photos/a: ") {
					r.t.Errorf("with the option: %+v, %v", p, err)
				}
			})
		})
	}
}

func TestEverySelectionIsAMoment(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		r.do(meta.CreateKey{ID: "stolen", Account: "ann", API: "hashbin", Name: "k"}, meta.UpdateBucket{Name: "photos", Rules: &[]meta.ExpiryRule{{ID: "old", Days: 9}}})
		r.ship()
		snapshot := r.snapshot()
		r.do(meta.RevokeKey{Account: "ann", ID: "stolen"})
		last := r.put("a", "only in the log")
		r.ship()

		dir := r.t.TempDir()
		for name, data := range r.files.state() {
			if path := filepath.Join(dir, name); data != nil {
				r.must(os.MkdirAll(filepath.Dir(path), 0o700))
				r.must(os.WriteFile(path, data, 0o600))
			}
		}
		restored := func(o RestoreOptions) RestoreReport {
			o.Dir, o.DataDir = dir, r.t.TempDir()
			report, err := Restore(r.t.Context(), o)
			r.must(err)
			return report
		}

		if got := restored(RestoreOptions{}); got.Index < last.Index || got.Blobs != 1 || got.Point.Corrections != nil {
			r.t.Errorf("the default: %+v, %+v", got, got.Point)
		}
		for _, o := range []RestoreOptions{{Name: snapshot.Name}, {Index: snapshot.Index}} {
			const want = `stolen: revoked ("k" of account ann)` + "\n" + `photos: lifecycle rule "old" is disabled`
			if got := restored(o); got.Index != snapshot.Index || describeCorrections(got.Point) != want {
				r.t.Errorf("%+v: %+v", o, got.Point)
			}
		}
	})
}

func TestFractionOfASecondSelectsNoLaterSnapshot(t *testing.T) {
	t.Parallel()
	second := time.Now().Add(-time.Hour).Truncate(time.Second).UTC()
	timeline := newTimeline(catalog{
		{Manifest: Manifest{Name: "1", Index: 1, Time: second.Add(-time.Minute)}},
		{Manifest: Manifest{Name: "2", Index: 2, Time: second.Add(600 * time.Millisecond)}},
	}, nil)
	clock := second.Format("2006-01-02T15:04:05")
	for text, want := range map[string]string{
		clock + "Z": "2", clock + ".000Z": "1", clock + ".599Z": "1", clock + ",6Z": "2",
		fmt.Sprint("@", second.Unix()): "2", fmt.Sprint("@", second.Unix(), ".5"): "1", fmt.Sprint(second.UnixMilli()): "1",
	} {
		m, err := parseMoment(text)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := timeline.locateSnapshot(timeline.orUnixTime(m, text)); err != nil || got.base.Name != want {
			t.Errorf("%s selects %v: %v", text, got, err)
		}
	}
}
