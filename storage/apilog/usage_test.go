package apilog

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/oklog/ulid/v2"
	"pgregory.net/rapid"
)

// TestUsageLog compares the log of requests on bins with a slice of entries.
func TestUsageLog(t *testing.T) {
	t.Parallel()
	const dayMillis = 86_400_000
	accounts := []string{"a", "a1", "b"}
	rapid.Check(t, func(t *rapid.T) {
		l := openLog(t, vfs.NewMem())
		defer func() { closeLog(t, l) }()
		ids := NewIDs("n1")
		var model []Entry
		appendAll(t, l, someEntries(ids, 3*dayMillis, 5)) // other requests are not in the way
		for range rapid.IntRange(1, 40).Draw(t, "entries") {
			e := Entry{
				ID: ids.Next(rapid.Int64Range(1, 5).Draw(t, "day")*dayMillis + rapid.Int64Range(0, 3).Draw(t, "time")), API: "jsonbin",
				Account: rapid.SampledFrom(accounts).Draw(t, "account"), Status: 200, Use: &Use{Bin: "x", Method: "GET"},
			}
			appendAll(t, l, []Entry{e})
			model = append(model, e)
		}
		oldest := rapid.Int64Range(0, 3).Draw(t, "oldest")
		change(t, l, func() error { return l.DropUsageBefore(t.Context(), oldest) })
		slices.SortFunc(model, func(a, b Entry) int { return a.ID.Compare(b.ID) })
		for _, account := range accounts {
			from := rapid.Int64Range(0, 5).Draw(t, "from")
			var days []int64
			for day := range int64(7) {
				want := []string{}
				for _, e := range model {
					if e.Account == account && EpochDay(e.Time()) == day && day >= oldest {
						want = append(want, e.ID.String())
					}
				}
				if len(want) > 0 && day >= from {
					days = append(days, day)
				}
				if day == 0 {
					continue
				}
				if got := usageIDs(t, l, account, day); fmt.Sprint(got) != fmt.Sprint(want) {
					t.Fatalf("%s on day %d: %v, want %v", account, day, got, want)
				}
			}
			found, err := l.Query(t.Context(), Query{Usage: &UsageQuery{Account: account, From: from}})
			if err != nil || !slices.Equal(found.Usage.Days, days) {
				t.Fatalf("days of %s from %d: %v, want %v; %v", account, from, found.Usage.Days, days, err)
			}
		}
		if got := all(t, l, Query{Limit: 10}); len(got) != 5 {
			t.Fatalf("%d other requests, want 5", len(got))
		}
	})
}

// usageIDs returns the ids of the requests on a day. It also checks that the page after each of them
// has the rest.
func usageIDs(t fataler, l *Log, account string, day int64) []string {
	t.Helper()
	read := func(after ulid.ULID) (ids []string, entries []Entry) {
		found, err := l.Query(context.Background(), Query{Usage: &UsageQuery{Account: account, Day: day, After: after}})
		if err != nil || found.Usage.More {
			t.Fatal(found, err)
		}
		for _, e := range found.Usage.Entries {
			ids = append(ids, e.ID.String())
		}
		return ids, found.Usage.Entries
	}
	ids, entries := read(ulid.ULID{})
	for i, e := range entries {
		if rest, _ := read(e.ID); !slices.Equal(rest, ids[i+1:]) {
			t.Fatalf("after %s: %v, want %v", e.ID, rest, ids[i+1:])
		}
	}
	return ids
}

// TestUsagePages checks that a day with more requests than fit on a page is read to its end.
func TestUsagePages(t *testing.T) {
	t.Parallel()
	l := openLog(t, vfs.NewMem())
	defer func() { closeLog(t, l) }()
	ids := NewIDs("n1")
	entries := make([]Entry, LimitMax+1)
	for i := range entries {
		entries[i] = Entry{ID: ids.Next(90_000_000), Account: "a", Use: &Use{Bin: "x", Method: "GET"}}
	}
	appendAll(t, l, entries)
	q := UsageQuery{Account: "a", Day: 1}
	for _, want := range []int{LimitMax, 1} {
		found, err := l.Query(t.Context(), Query{Usage: &q})
		if err != nil || len(found.Usage.Entries) != want || found.Usage.More != (want > 1) {
			t.Fatalf("%d entries, more %t, %v", len(found.Usage.Entries), found.Usage.More, err)
		}
		q.After = found.Usage.Entries[want-1].ID
	}
}
