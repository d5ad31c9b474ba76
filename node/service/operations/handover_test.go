package operations

import (
	"testing"

	"ringbin/storage/meta"
)

func TestMayHandOver(t *testing.T) {
	t.Parallel()
	const now = 1_000_000
	oldest := now - handoverLagMax.Milliseconds()

	for name, c := range map[string]struct {
		last meta.ReportFollower
		want bool
	}{
		"ready":                     {meta.ReportFollower{Name: "b", Standby: true, Reaches: oldest}, true},
		"too far behind":            {meta.ReportFollower{Name: "b", Standby: true, Reaches: oldest - 1}, false},
		"no complete copy yet":      {meta.ReportFollower{Name: "b", Standby: true}, false},
		"a problem":                 {meta.ReportFollower{Name: "b", Standby: true, Reaches: oldest, Problem: "full"}, false},
		"another standby is behind": {meta.ReportFollower{Name: "c", Standby: true}, true},
		"a backup is behind":        {meta.ReportFollower{Name: "b"}, true},
	} {
		if got := checkMayHandOver([]meta.Follower{{Last: c.last, Since: now}}, "b", now) == nil; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
