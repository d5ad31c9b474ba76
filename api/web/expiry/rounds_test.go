package expiry

import (
	"testing"
	"time"
)

func TestCutoffSelectsWhatIsLeftAtEveryStep(t *testing.T) {
	t.Parallel()
	const month = 30 * 24 * time.Hour
	type upload struct {
		expires  time.Time
		extended bool
	}
	var all []*upload
	for _, after := range []time.Duration{0, 12 * month, month, 0, time.Second, month - time.Second, 2 * month, month + time.Second, -time.Hour} {
		all = append(all, &upload{expires: time.Unix(1_800_000_000, 0).Add(after)})
	}

	steps := 0
	for _, round := range Rounds(all, 30, func(u *upload) time.Time { return u.expires }) {
		for _, next := range round.Uploads {
			next.expires, next.extended = next.expires.Add(month), true
			steps++
			for _, u := range all {
				if u.expires.Before(round.Cutoff) == u.extended {
					t.Fatalf("step %d: the cutoff %s is wrong for %+v", steps, round.Cutoff, u)
				}
			}
		}
	}
	if steps != len(all) {
		t.Errorf("%d extensions for %d uploads", steps, len(all))
	}
}
