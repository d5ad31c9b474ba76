package replica

import (
	"testing"
	"time"
)

func TestHours(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text, printed string
		at            string
		wait          time.Duration
	}{
		{"", "", "12:00", 0},
		{"00:00-24:00", "", "12:00", 0},
		{"01:00-06:00", "01:00-06:00", "01:00", 0},
		{"1:00 - 6:00", "01:00-06:00", "06:00", 19 * time.Hour},
		{"22:30-06:00", "22:30-06:00", "03:00", 0},
		{"22:30-24:00", "22:30-00:00", "00:00", 22*time.Hour + 30*time.Minute},
	} {
		h, err := ParseHours(tt.text)
		at, _ := time.Parse("15:04", tt.at)
		if err != nil || h.String() != tt.printed || h.timeUntilStart(at) != tt.wait {
			t.Errorf("%q at %s: %q, wait %s, %v", tt.text, tt.at, h, h.timeUntilStart(at), err)
		}
	}
	for _, text := range []string{"1-6", "01:00", "01:00-01:00", "01:00-25:00", "01:00-02:00,03:00-04:00"} {
		if h, err := ParseHours(text); err == nil {
			t.Errorf("%q is accepted as %q", text, h)
		}
	}
}

func TestPauseFollowsTheListingTime(t *testing.T) {
	t.Parallel()
	for took, want := range map[time.Duration]time.Duration{time.Second / 10: reconcileEvery, time.Minute: 1000 * time.Minute, time.Hour: listingPauseMax} {
		var l listingTime
		if l.nanoseconds.Store(int64(took)); l.pause(routinePauseFactor, reconcileEvery) != want {
			t.Errorf("after a listing of %s: %s, want %s", took, l.pause(routinePauseFactor, reconcileEvery), want)
		}
	}
}
