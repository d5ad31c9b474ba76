package clock

import (
	"math/rand/v2"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
)

const (
	second = int64(1000)
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
	proof  = 3 * day
)

func TestRead(t *testing.T) {
	t.Parallel()
	now := Times{Running: day, Date: 9 * day, Clocks: 9 * day}
	for name, tt := range map[string]struct {
		own    int64
		voters []int64 // how far their clocks are ahead of own
		want   int64
	}{
		"the leader's clock is right":         {9*day + second, nil, 9*day + second},
		"alone, and off for 40 days":          {49 * day, []int64{0}, 49 * day},
		"alone, and set back":                 {8 * day, []int64{0}, 8 * day},
		"all were off for 40 days":            {49 * day, []int64{0, -minute, 5 * minute}, 49 * day},
		"two were off, and differ a little":   {49 * day, []int64{0, -minute}, 49*day - minute},
		"only the leader is a year ahead":     {374 * day, []int64{0, -365 * day, -365 * day}, 0},
		"the leader is wrong, and all moved":  {374 * day, []int64{0, -364 * day, -364 * day}, 10 * day},
		"two, one of them a year ahead":       {374 * day, []int64{0, -365 * day}, 0},
		"two disagree about the direction":    {49 * day, []int64{0, -50 * day}, 0},
		"no majority answers":                 {49 * day, nil, 0},
		"four, two of them with empty batery": {49 * day, []int64{0, 0, -900 * day, -900 * day}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := DateForEntry(now, tt.own, func() []int64 { return tt.voters }); got != tt.want {
				t.Errorf("got day %v, want day %v", float64(got)/float64(day), float64(tt.want)/float64(day))
			}
		})
	}
}

// machine is a node in a simulated cluster.
type machine struct {
	on      bool
	wrong   int64   // how far its clock is ahead of the true time
	drift   float64 // share by which its monotonic clock is fast
	passed  float64 // what its monotonic clock has counted, in milliseconds
	counter Counter
	applied int64  // running time of the newest entry that it knows
	term    uint64 // in which it leads, or 0
}

func (m *machine) running() int64 {
	return m.counter.Now(m.applied, m.term, time.Time{}.Add(time.Hour+time.Duration(m.passed*float64(time.Millisecond))))
}

// simulation is a cluster whose clocks go wrong, compared with the true time.
type simulation struct {
	t        *testing.T
	r        *rand.Rand
	now      int64 // the true time
	machines []*machine
	leader   int
	term     uint64
	rec      Record
	running  int64 // of the newest entry

	right bool  // a majority of the clocks is right
	lost  int64 // time for which all was off, and which the settled date may still lack
	since int64 // the running time after which it lacks nothing
	early int64 // the most by which the settled date was ahead of the true time
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 1))
	s := &simulation{t: t, r: r, now: 20_000 * day, running: 20_000 * day, right: true}
	for range 1 + 2*r.IntN(3) {
		s.machines = append(s.machines, &machine{on: true, wrong: r.Int64N(second) - second/2, drift: (r.Float64() - 0.5) / slower, applied: s.running})
		s.machines[len(s.machines)-1].running()
	}
	s.lead(0)
	return s
}

// lead makes another machine the leader.
func (s *simulation) lead(i int) {
	s.machines[s.leader].term = 0
	s.leader, s.term = i, s.term+1
	s.machines[i].term = s.term
}

// pass lets time pass, with an entry at least every hour.
func (s *simulation) pass(ms int64) {
	for end := s.now + ms; s.now < end; {
		step := min(end-s.now, 1+s.r.Int64N(hour))
		s.now += step
		for _, m := range s.machines {
			if m.on {
				m.passed += float64(step) * (1 + m.drift)
			}
		}
		s.entry()
	}
}

// entry commits an entry, and checks the times after it.
func (s *simulation) entry() {
	l := s.machines[s.leader]
	stamp := Stamp{Running: max(s.running, l.running())}
	own := s.now + l.wrong
	stamp.Date = DateForEntry(s.rec.TimesAt(stamp.Running), own, func() []int64 {
		var ahead []int64
		for _, m := range s.machines {
			if m.on {
				ahead = append(ahead, m.wrong-l.wrong)
			}
		}
		if len(ahead) <= len(s.machines)/2 {
			return nil
		}
		return ahead
	})
	s.rec, s.running = s.rec.Next(stamp, proof), stamp.Running
	for _, m := range s.machines {
		if m.on {
			m.applied = s.running
			m.running()
		}
	}
	const tolerance = int64(SkewMax/time.Millisecond) + second
	at := s.rec.TimesAt(s.running)
	s.early = max(s.early, at.Settled-s.now)
	if at.Date < at.Settled {
		s.t.Errorf("the date is %d ms before the settled date", at.Settled-at.Date)
	}
	if s.right && absDiff(at.Date, s.now) > tolerance {
		s.t.Errorf("the clocks are right, and the date is off by %d s", (at.Date-s.now)/second)
	}
	if s.running > s.since {
		s.lost = 0
	}
	if late := s.now - at.Settled - s.lost; late > 2*minute+tolerance {
		s.t.Errorf("the settled date is %d s late without a reason", late/second)
	}
}

// off switches all machines off for a while.
func (s *simulation) off(ms int64) {
	s.now += ms
	s.lost += ms + hour
	s.since = s.running + 2*proof + 2*hour
	for _, m := range s.machines {
		if s.r.IntN(2) == 0 { // a restart; otherwise the machine was suspended
			m.counter = Counter{}
		}
		m.running()
	}
}

var jumps = []int64{5 * minute, hour, 9 * hour, day, 40 * day, 3650 * day}

// together sets all clocks ahead, for a time up to longest.
func (s *simulation) together(longest int64) {
	jump := jumps[s.r.IntN(len(jumps))]
	set := func(by int64) {
		for _, m := range s.machines {
			m.wrong += by
		}
	}
	s.right = false
	set(jump)
	s.pass(1 + s.r.Int64N(longest))
	set(-jump)
	s.right = true
	s.entry()
}

// one sets one clock ahead or back. Its node hands leadership over soon.
func (s *simulation) one() {
	if len(s.machines) == 1 {
		return
	}
	i := s.r.IntN(len(s.machines))
	jump := jumps[s.r.IntN(len(jumps))] * int64(1-2*s.r.IntN(2))
	s.machines[i].wrong += jump
	s.entry()
	for s.leader == i {
		s.lead(s.r.IntN(len(s.machines)))
	}
	s.pass(s.r.Int64N(2 * proof))
	s.machines[i].wrong -= jump
}

// away suspends one machine while another one leads.
func (s *simulation) away() {
	if len(s.machines) == 1 {
		return
	}
	i := s.r.IntN(len(s.machines))
	for s.leader == i {
		s.lead(s.r.IntN(len(s.machines)))
	}
	s.machines[i].on = false
	s.pass(s.r.Int64N(2 * proof))
	s.machines[i].on = true
	s.machines[i].applied = s.running
	s.machines[i].running()
	s.lead(i)
}

func (s *simulation) run(longest int64) {
	for range 8 {
		switch s.r.IntN(6) {
		case 0, 1:
			s.together(longest)
		case 2:
			s.off(1 + s.r.Int64N(60*day))
			s.together(longest)
		case 3:
			s.off(1 + s.r.Int64N(60*day))
		case 4:
			s.one()
		case 5:
			s.away()
		}
		s.pass(s.r.Int64N(2 * proof))
	}
}

// TestWrongClocks runs clusters of one to five nodes through common faults of clocks. No
// jump that is set right within a proof period may bring the settled date ahead of the true
// time, because records would be removed too early.
func TestWrongClocks(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed := range uint64(500) {
		s := newSimulation(t, seed)
		s.run(proof - hour)
		if s.early > int64(SkewMax/time.Millisecond)+second {
			t.Errorf("the settled date was %d s early", s.early/second)
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// TestLongJumpIsBelieved checks that the simulation can see an early date: clocks that are
// wrong for several proof periods are believed.
func TestLongJumpIsBelieved(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, 1)
	for _, m := range s.machines {
		m.wrong += 40 * day
	}
	s.right = false
	s.pass(proof)
	if s.early > minute {
		t.Errorf("the settled date followed a jump of 40 days after one proof period")
	}
	s.pass(proof + 2*hour)
	if s.early < 40*day-minute {
		t.Errorf("the settled date is %d h ahead after two proof periods, want 40 days", s.early/hour)
	}
}
