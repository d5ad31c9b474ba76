package backup

import (
	"strings"
	"testing"
	"time"
)

func (r *followRig) surveyed() *Survey {
	r.t.Helper()
	s, err := r.tg.survey(r.t.Context())
	r.must(err)
	return s
}

func TestListOffersOnlyWhatRestores(t *testing.T) {
	t.Parallel()
	for _, damage := range [][]byte{nil, []byte("rotten")} {
		withFollowRig(t, func(r *followRig) {
			r.ship()
			lost := r.put("a", "1")
			r.ship()
			name := r.s.segments.end().name()
			r.ship()
			r.files.set(name, damage)

			s := r.surveyed()
			if len(s.Ranges) != 1 || s.Ranges[0].last >= lost.Index || len(s.Warnings) != 1 {
				r.t.Fatalf("%+v, %q", s.Ranges, s.Warnings)
			}
			_, err := r.protectedPoint(s.Ranges[0].To.Format(time.RFC3339Nano), strings.Contains(s.Warnings[0], "--allow-lost-history"))
			r.must(err)

			next := r.snapshot()
			if s = r.surveyed(); len(s.Ranges) != 2 || len(s.Gaps) != 1 {
				r.t.Fatalf("after the next snapshot: %+v", s.Timeline)
			}
			r.pointAt(s.Ranges[1].From.Format(time.RFC3339Nano))

			r.files.set(next.snapshotName(), damage)
			if s = r.surveyed(); len(s.Ranges) != 1 || s.Backups[1].Problem == "" {
				r.t.Errorf("without that snapshot: %+v", s.Timeline)
			}
		})
	}
}

func TestListReadsABoundedPartOfTheLog(t *testing.T) {
	t.Parallel()
	const total = 2 * surveySegmentsMax
	var log segmentList
	for i := range uint64(total) {
		log = append(log, segmentFile{after: i, last: i + 1, to: int64(i)})
	}
	for unverified, want := range map[uint64]int{1: surveySegmentsMin, 5000: 5000, total: surveySegmentsMax} {
		c := catalog{{Manifest: Manifest{Log: "1", Index: total - unverified}}}
		if got := segmentsToProbe(c, logs{"1": log}); len(got) != want || got[0] != log.end() {
			t.Errorf("with %d unverified segments, it reads %d from %+v", unverified, len(got), got[0])
		}
	}
}
