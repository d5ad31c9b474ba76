package backup

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/storage/meta"
)

func TestNewestHistory(t *testing.T) {
	t.Parallel()
	// saved is a snapshot at a minute. Its log, if any, began in a generation and gains an entry each minute until another.
	type saved struct {
		generation, index, minute, log, until, epoch uint64
		cluster                                      string
	}
	original := saved{generation: 1, index: 100, log: 1, until: 60}
	clone := saved{generation: 2, index: 50, minute: 20, log: 2, until: 30}
	for name, test := range map[string]struct {
		want string
		all  []saved
	}{
		"brief clone":               {"refused", []saved{original, clone}},
		"clone that ends last":      {"refused", []saved{original, {generation: 2, index: 50, minute: 20, log: 2, until: 70}}},
		"clone without a log":       {"refused", []saved{original, {generation: 2, index: 50, minute: 20}}},
		"busy clone after a gap":    {"refused", []saved{original, {generation: 1, index: 900, minute: 20, log: 1, until: 30}}},
		"recovered clone":           {"refused", []saved{original, {generation: 2, index: 50, minute: 20, log: 2, until: 30, epoch: 1}}},
		"rollback":                  {"warned", []saved{original, {generation: 2, index: 50, minute: 61, log: 2, until: 70}}},
		"rollback without logs":     {"warned", []saved{{generation: 1, index: 100}, {generation: 2, index: 50, minute: 1}}},
		"rollback long ago":         {"", []saved{original, {generation: 2, index: 50, minute: 61}, {generation: 2, index: 500, minute: 90}}},
		"rollback from the future":  {"warned", []saved{{generation: 1, index: 100, log: 1, until: 1e6}, clone}},
		"successor after overlap":   {"warned", []saved{original, {generation: 2, index: 50, minute: 20}, {generation: 2, index: 500, minute: 90}}},
		"recovery":                  {"", []saved{original, {generation: 2, index: 50, minute: 61, epoch: 1}}},
		"adoption":                  {"", []saved{original, {generation: 2, index: 50, minute: 61, cluster: "new"}}},
		"adoption beside the first": {"warned", []saved{original, {generation: 2, index: 50, minute: 20, cluster: "new"}}},
		"manual backup":             {"", []saved{original, {generation: 1, index: 120, minute: 20}}},
		"second follower":           {"", []saved{original, {generation: 1, index: 120, minute: 20, log: 1, until: 30}}},
		"upgrade from 1.0.0":        {"", []saved{{index: 100}, {generation: 1, index: 120, minute: 20}}},
	} {
		start := time.Now().Add(-24 * time.Hour).Truncate(time.Second)
		date := func(minute uint64) time.Time { return start.Add(time.Duration(minute) * time.Minute) }
		var c catalog
		all := logs{}
		for i, s := range test.all {
			at := date(s.minute)
			m := Manifest{Name: fmt.Sprint(i), Cluster: s.cluster, Epoch: s.epoch, Index: s.index, Time: at, LogTime: at, Created: at}
			if s.log != 0 {
				m.Log = fmt.Sprint(s.log*generationUnit, "-", i)
				all[m.Log] = segmentList{{after: s.index, last: s.index + s.until - s.minute, from: at.UnixMilli(), to: date(s.until).UnixMilli()}}
			}
			c = append(c, Listed{Manifest: m, generation: s.generation, Default: i == len(test.all)-1})
		}

		got := ""
		warnings, err := c.checkDefault(all)
		if err != nil {
			got = "refused"
		} else if warnings != nil {
			got = "warned"
		}
		hasRivals := newTimeline(c, all).rivals() != nil
		if got != test.want || hasRivals != (err != nil) {
			t.Errorf("%s: want %q, got %q, %v", name, test.want, warnings, err)
		}
	}
}

func TestCloneIsNotTheLatest(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		image := r.do(meta.CreateKey{ID: "stolen", Account: "ann", API: "hashbin", Name: "k"})
		clone := *r
		clone.fsm, clone.entries, clone.hashes, clone.live = nil, slices.Clone(r.entries), slices.Clone(r.hashes), slices.Clone(r.live)
		key := meta.CreateKey{ID: "newer", Account: "ann", API: "hashbin", Name: "n"}
		key.Hash[0] = 1
		beforeClone := r.do(key)
		r.ship()

		clone.rewind(image.Index)
		clone.restart()
		clone.snapshot()
		r.must(clone.fsm.Close())
		last := r.do(meta.RevokeKey{Account: "ann", ID: "stolen"})
		r.ship()

		var names []string
		for _, at := range []string{Latest, ""} {
			_, err := r.tg.openSelected(r.t.Context(), selection{}, at, false, &VerifyReport{})
			if names = regexp.MustCompile(`\d+@\d+`).FindAllString(fmt.Sprint(err), -1); len(names) != 2 {
				r.t.Fatalf("--at %q does not name both histories: %v", at, err)
			}
		}
		if s := r.surveyed(); catalog(s.Backups).defaultIndex() >= 0 || !strings.Contains(fmt.Sprint(s.Warnings), names[0]) {
			r.t.Errorf("the list: %+v", s)
		}
		if v := r.verified(VerifyOptions{}); len(v.Warnings) != 1 || len(v.Problems) > 0 || v.Coverage.Snapshots != 2 {
			r.t.Errorf("verify: %+v", v)
		}

		if p := r.pointAt(names[0]); p.Index < last.Index || p.Corrections != nil {
			r.t.Errorf("the clone has changed the original: %+v", p)
		}
		for _, at := range []string{names[1], formatDate(beforeClone.Date)} {
			if p := r.pointAt(at); len(p.Corrections) != 1 || p.Corrections[0].ID != "stolen" {
				r.t.Errorf("%s must keep exactly the original's revocation: %+v", at, p)
			}
		}

		next := r.snapshot()
		if p := r.pointAt(Latest); p.Index < next.Index || p.Corrections != nil {
			r.t.Errorf("after the original's next snapshot: %+v", p)
		}
	})
}

func TestOneSnapshotHasOneDate(t *testing.T) {
	t.Parallel()
	written := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	only := Listed{Manifest: Manifest{Name: "only", Index: 7, Time: written, LogTime: written, Created: written.Add(time.Minute)}}

	got := newTimeline(catalog{only}, logs{}).histories()[0].String()
	if !strings.HasSuffix(got, "(backed up at 2026-01-02T03:04:05Z)") {
		t.Error(got)
	}
}
