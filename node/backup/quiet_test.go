package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// idle runs the follower's routine rounds.
func (r *followRig) idle(d time.Duration) {
	r.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		caughtUp, err := r.s.shipBatch(r.t.Context(), r.s.routineUrgency())
		r.must(err)
		if caughtUp {
			time.Sleep(r.s.o.Interval())
		}
	}
}

// stateAt returns the live blobs of a time and the warnings about it, or the error.
func (r *followRig) stateAt(at time.Time) string {
	r.t.Helper()
	p, err := r.tg.openPoint(r.t.Context(), formatDate(at.UnixMilli()), false)
	if err != nil {
		return ErrorMessage(err)
	}
	defer func() { r.must(p.close()) }()
	return fmt.Sprintf("%d blobs %q", len(r.live[p.point.Index]), p.point.Warnings)
}

func (r *followRig) wantStateAt(at time.Time, want string) {
	r.t.Helper()
	if got := r.stateAt(at); !strings.Contains(got, want) {
		r.t.Errorf("got %s, want %s", got, want)
	}
}

func TestIdleBackupWritesNothing(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		first := r.put("a", "a")
		r.idle(3 * time.Minute)
		r.files.onSync = func(*memFiles) { r.t.Error("the idle backup has written a file") }
		r.idle(20 * time.Minute)
		r.files.onSync = nil
		if lag := time.Since(toTime(r.reported.Reaches)); lag > 80*time.Second {
			r.t.Errorf("the cluster sees a lag of %v", lag)
		}
		r.checkFiles(r.files)

		silent := time.Now().Add(-time.Minute)
		r.wantStateAt(silent, `1 blobs ["the cluster has been idle since`)
		r.wantStateAt(time.Now(), "does not reach")
		if listed := r.surveyed().Ranges[0]; listed.To.Before(silent) || listed.IdleSince.IsZero() {
			r.t.Errorf("the list shows %+v", listed)
		}

		second := r.put("b", "b")
		r.idle(time.Second)
		r.wantStateAt(silent, "1 blobs []")
		r.restores(first, second)
		if timeline := r.timeline(); len(timeline.Ranges) != 1 || timeline.Gaps != nil {
			r.t.Errorf("the silence has left %+v", timeline)
		}
		if report := r.snapshot(); report.LogProblem != "" {
			r.t.Error(report.LogProblem)
		}
	})
}

func TestSilenceEndsWithTheFollower(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		end   func(*followRig)
		after time.Duration
	}{
		"stopped":             {func(r *followRig) { r.s.leaveQuietTail(r.t.Context()) }, time.Hour},
		"killed for two days": {func(*followRig) {}, 48 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withFollowRig(t, func(r *followRig) {
				r.idle(3 * time.Minute)
				test.end(r)
				time.Sleep(test.after)
				unsaved := r.put("a", "a")
				time.Sleep(time.Hour)
				r.wantStateAt(toTime(unsaved.Date), "does not reach")

				r.restart()
				r.ship()
				r.restores(unsaved)
			})
		})
	}
}
