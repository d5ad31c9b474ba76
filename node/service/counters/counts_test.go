package counters

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"testing"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// open returns Counts with metadata in memory that contains a paste, an account and
// its short link. Nothing is written until a test flushes.
func open(t *testing.T) (*Counts, *statetest.Log) {
	t.Helper()
	st, l := statetest.New(t)
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.LevelNewest})
	now := st.Now()
	statetest.MustRun(t, st, meta.CreateAccount{ID: "a", Email: "a@example.com", Name: "A"})
	statetest.MustRun(t, st, meta.CreatePaste{ID: "paste001", CID: storage.SumCID([]byte("inline")), Created: now})
	statetest.MustRun(t, st, meta.CreateLink{ID: "link01", Account: "a", Destination: "https://example.com", Created: now})
	return New(st, &Countries{}, slog.New(slog.DiscardHandler)), l
}

func viewsOf(t *testing.T, s *Counts) int64 {
	t.Helper()
	p, found, err := s.state.Applied.Paste("paste001", s.state.Now())
	if err != nil || !found {
		t.Fatal(found, err)
	}
	return p.Views
}

func statsOf(t *testing.T, s *Counts) (meta.Link, meta.LinkDay) {
	t.Helper()
	l, found, err := s.state.Applied.Link("link01", s.state.Now())
	if err != nil || !found {
		t.Fatal(found, err)
	}
	today := int32(s.state.Now() / state.DayMillis)
	days, err := s.state.Applied.LinkClicksWithin("link01", today-1, today, nil)
	if err != nil {
		t.Fatal(err)
	}
	var sum meta.LinkDay
	for _, d := range days { // two if the test runs past midnight
		sum.Clicks += d.Clicks
		sum.Visitors += d.Visitors
		if d.Referrers != nil {
			sum.Referrers, sum.Countries, sum.Browsers = d.Referrers, d.Countries, d.Browsers
		}
	}
	return l, sum
}

// TestCountsAreExact checks that nothing is written while nothing is new, and that
// many events are written once, in few commands.
func TestCountsAreExact(t *testing.T) {
	t.Parallel()
	s, l := open(t)
	before := l.EntryCount()
	if !s.flush(t.Context()) || l.EntryCount() != before {
		t.Fatal("something was written where there was nothing")
	}
	const clicks, perVisitor = 20_000, 10
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			for i := range clicks / 4 {
				visitor := (g*clicks/4 + i) / perVisitor
				s.Click("link01", Click{
					Addr:     netip.AddrFrom4([4]byte{198, 51, byte(visitor >> 8), byte(visitor)}),
					Referrer: fmt.Sprintf("host%d.example", i%3), Browser: "curl", Country: "DE",
				})
				s.View("paste001")
			}
		})
	}
	wg.Wait()
	s.Use("key_unknown", 0, s.state.Now())
	if !s.flush(t.Context()) {
		t.Fatal("not written")
	}
	link, day := statsOf(t, s)
	if link.Clicks != clicks || day.Clicks != clicks || day.Visitors != clicks/perVisitor || viewsOf(t, s) != clicks {
		t.Fatalf("%d clicks of the link, %d of the day, %d visitors, %d views", link.Clicks, day.Clicks, day.Visitors, viewsOf(t, s))
	}
	if day.Browsers["curl"] != clicks || day.Countries["DE"] != clicks || day.Referrers["host0.example"] < clicks/4 {
		t.Fatalf("%+v", day)
	}
	if got := s.flushed.Load(); got != 2*clicks || s.gathered.Load() != got || s.dropped.Load() != 0 {
		t.Fatalf("flushed %d, gathered %d, dropped %d", got, s.gathered.Load(), s.dropped.Load())
	}
	if n := l.EntryCount() - before; n > 10 {
		t.Errorf("%d entries of the log", n)
	}
	if link.LastClick == 0 || link.LastClick > s.state.Now() {
		t.Errorf("last click at %d", link.LastClick)
	}
}

// TestCountsUnknownOutcome checks that a command with an unknown outcome is counted
// at most once, whether it was carried out at once, later or never.
func TestCountsUnknownOutcome(t *testing.T) {
	t.Parallel()
	for _, committed := range []bool{true, false} {
		t.Run(fmt.Sprint("committed ", committed), func(t *testing.T) {
			t.Parallel()
			s, l := open(t)
			for range 3 {
				s.View("paste001")
			}
			l.SetFaults(true, false)
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			if s.flush(ctx) {
				t.Fatal("written to a log that loses everything")
			}
			s.View("paste001") // counted while the command is in progress
			l.SetFaults(false, false)
			if committed {
				l.CommitUnknownOutcomeEntries(t)
				if got := viewsOf(t, s); got != 3 {
					t.Fatalf("%d views after what was lost had been committed", got)
				}
			}
			if !s.flush(t.Context()) {
				t.Fatal("not written")
			}
			if got := viewsOf(t, s); got != 4 || s.flushed.Load() != 4 {
				t.Fatalf("%d views, %d flushed", got, s.flushed.Load())
			}
		})
	}
}

// TestCountsTooLate checks a command that is refused as too late. It was not
// counted, so it is written under a new id, unless it is so old that its outcome
// can't be known.
func TestCountsTooLate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		after time.Duration
		views int64
	}{{2 * time.Minute, 3}, {30 * time.Minute, 0}} {
		t.Run(c.after.String(), func(t *testing.T) {
			t.Parallel()
			s, l := open(t)
			for range 3 {
				s.View("paste001")
			}
			l.SetFaults(true, false)
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			if s.flush(ctx) {
				t.Fatal("written to a log that loses everything")
			}
			l.SetFaults(false, false)
			l.SetClock(s.state.Now() + c.after.Milliseconds())
			for !s.flush(t.Context()) { // the first attempt is refused as too late
				if t.Context().Err() != nil {
					t.Fatal("not written")
				}
			}
			if got := viewsOf(t, s); got != c.views || s.flushed.Load() != c.views || s.dropped.Load() != 3-c.views {
				t.Fatalf("%d views, %d flushed, %d dropped", got, s.flushed.Load(), s.dropped.Load())
			}
		})
	}
}

// TestCountsWithoutLeader checks that counts are kept while there is no leader and
// written later, with the visitors of clicks.
func TestCountsWithoutLeader(t *testing.T) {
	t.Parallel()
	s, l := open(t)
	l.SetFaults(false, true)
	for i := range 10 {
		s.Click("link01", Click{Addr: netip.MustParseAddr(fmt.Sprintf("2001:db8:0:%d:%d::1", i/5, i))})
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
		if s.flush(ctx) {
			t.Fatal("written without a leader")
		}
		cancel()
	}
	l.SetFaults(false, false)
	if !s.flush(t.Context()) {
		t.Fatal("not written")
	}
	if _, day := statsOf(t, s); day.Clicks != 10 || day.Visitors != 2 {
		t.Fatalf("%d clicks of %d visitors, want 10 of two /64", day.Clicks, day.Visitors)
	}
}

// TestCountsKeepToBounds checks that memory is bounded while nothing can be written,
// and that events without room are counted as dropped.
func TestCountsKeepToBounds(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s, _ := open(t)
	for i := range talliedViewsMax + 5 {
		s.View(fmt.Sprintf("%08d", i))
	}
	s.View(fmt.Sprintf("%08d", 0)) // already in memory, so its views still count
	for i := range talliedClicksMax + 7 {
		s.Click(fmt.Sprintf("%06d", i), Click{})
	}
	for i := range 3 * namesMax {
		s.Click("000000", Click{Referrer: fmt.Sprintf("host%d.example", i), Browser: string([]byte{0xff})})
	}
	if got := s.dropped.Load(); got != 12 {
		t.Errorf("%d dropped, want 12", got)
	}
	for at, c := range s.now.clicks {
		if len(c.referrers) > namesMax || len(c.browsers) > 0 {
			t.Errorf("%s has %d referrers and %d browsers", at.link, len(c.referrers), len(c.browsers))
		}
	}
	if !s.flush(t.Context()) {
		t.Fatal("not written")
	}
}

// TestCountsFlushByThemselves checks that counts are written about once per
// configured interval, and sooner if there are many.
func TestCountsFlushByThemselves(t *testing.T) {
	t.Parallel()
	s, l := open(t)
	slow, few := int64(60_000), int64(50)
	statetest.MustRun(t, s.state, meta.SetSettings{Patch: meta.SettingsPatch{Paste69: &meta.Paste69Patch{FlushMillis: &slow, FlushCount: &few}}})
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { s.Run(ctx) })
	defer wg.Wait()
	defer cancel()
	before := l.EntryCount()
	for range few - 1 {
		s.View("paste001")
	}
	if n := l.EntryCount(); n != before {
		t.Fatalf("%d entries for what should gather", n-before)
	}
	s.View("paste001")
	deadline := time.NewTimer(testenv.Scale(20 * time.Second))
	defer deadline.Stop()
	for viewsOf(t, s) != few {
		select {
		case <-deadline.C:
			t.Fatalf("%d views", viewsOf(t, s))
		case <-time.After(time.Millisecond):
		}
	}
}

// TestLastUseOnceADay checks that a key that is used all the time is written once a
// day, whichever nodes it is used through, and that memory is bounded.
func TestLastUseOnceADay(t *testing.T) {
	t.Parallel()
	first, l := open(t)
	statetest.MustRun(t, first.state, meta.CreateKey{ID: "key", Account: "a", API: "hashbin", Hash: [32]byte{1}})
	second := New(first.state, &Countries{}, slog.New(slog.DiscardHandler))
	written := func() int64 {
		k, found, err := first.state.Applied.Key("key")
		if err != nil || !found {
			t.Fatal(found, err)
		}
		return k.LastUsed
	}
	const days, hour = 3, int64(3_600_000)
	start := first.state.Now() / state.DayMillis * state.DayMillis
	before := l.EntryCount()
	for at := start; at < start+days*state.DayMillis; at += hour {
		for _, node := range []*Counts{first, second} {
			node.Use("key", written(), at)
			if node.LastUse("key") != at {
				t.Errorf("last use %d, want %d", node.LastUse("key"), at)
			}
			if !node.flush(t.Context()) {
				t.Fatal("not written")
			}
		}
		if written()/state.DayMillis != at/state.DayMillis {
			t.Fatalf("the metadata has day %d, want %d", written()/state.DayMillis, at/state.DayMillis)
		}
	}
	if got := l.EntryCount() - before; got != days {
		t.Errorf("%d entries of the log for %d days", got, days)
	}

	// A use that is still on its way to the log is not written again.
	next := start + days*state.DayMillis
	first.Use("key", written(), next)
	l.SetFaults(false, true)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	if first.flush(ctx) {
		t.Fatal("written without a leader")
	}
	first.Use("key", written(), next+hour)
	l.SetFaults(false, false)
	before = l.EntryCount()
	if !first.flush(t.Context()) || l.EntryCount() != before+1 || written() != next {
		t.Errorf("%d entries of the log, last use %d, want one for %d", l.EntryCount()-before, written(), next)
	}
	for i := range talliedUsesMax + 5 {
		first.Use(fmt.Sprint(i), 0, start)
	}
	if len(first.used.last) > talliedUsesMax || len(first.now.uses) > talliedUsesMax {
		t.Errorf("%d and %d keys in memory", len(first.used.last), len(first.now.uses))
	}
}
