package disk

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestUsualWrite(t *testing.T) {
	t.Parallel()
	const quick, slow = 5 * time.Millisecond, time.Second
	for name, c := range map[string]struct {
		took  []time.Duration
		usual time.Duration
		slow  int64
	}{
		"too few":             {[]time.Duration{slow, slow, slow, slow}, 0, 0},
		"quick, with a pause": {[]time.Duration{quick, quick, slow, quick, quick}, quick, 0},
		"slow for long":       {slices.Repeat([]time.Duration{slow}, 20), slow, writesKept},
		"slow again":          {append(slices.Repeat([]time.Duration{quick}, 20), slow, slow, slow, slow, slow), slow, 5},
		"simulated":           {make([]time.Duration, 5), time.Microsecond, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var w Writes
				for _, took := range c.took {
					w.Add(took)
				}
				if usual, slow := w.MedianDuration(), w.CountSlow(); usual != c.usual || slow != c.slow {
					t.Errorf("usual %v, slow %d; want %v, %d", usual, slow, c.usual, c.slow)
				}
				time.Sleep(writesWindow)
				if usual, slow := w.MedianDuration(), w.CountSlow(); usual != 0 || slow != 0 {
					t.Errorf("after a long pause: usual %v, slow %d", usual, slow)
				}
			})
		})
	}
}

func TestEquallySlowDisksAreNotMuchFaster(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var leader, slow, quick Writes
	for i := range 10_000 {
		leader.Add(time.Duration(random.Int64N(int64(time.Second))))
		slow.Add(time.Duration(random.Int64N(int64(time.Second))))
		if IsMuchFaster(slow.HighDuration(), leader.MedianDuration()) {
			t.Fatalf("after %d writes, %v is much faster than %v", i, slow.HighDuration(), leader.MedianDuration())
		}
	}
	for _, millis := range []int{1, 2, 900, 3, 4} {
		quick.Add(time.Duration(millis) * time.Millisecond)
	}
	if !IsMuchFaster(quick.HighDuration(), leaderSlow) {
		t.Errorf("one pause makes a quick disk count as %v", quick.HighDuration())
	}
}

func TestMuchQuicker(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		other, own time.Duration
		want       bool
	}{
		{5 * time.Millisecond, 600 * time.Millisecond, true},
		{5 * time.Millisecond, 50 * time.Millisecond, false},    // own is quick enough
		{400 * time.Millisecond, 600 * time.Millisecond, false}, // all are slow
		{0, 600 * time.Millisecond, false},                      // the other one is not known
		{5 * time.Millisecond, 0, false},
	} {
		if got := IsMuchFaster(c.other, c.own); got != c.want {
			t.Errorf("%v instead of %v: %v", c.other, c.own, got)
		}
	}
}
