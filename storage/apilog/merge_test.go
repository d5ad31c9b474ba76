package apilog

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"
	"github.com/oklog/ulid/v2"
	"pgregory.net/rapid"

	"ringbin/storage"
)

// found returns the answer of a node that has these entries and reads only a
// limited number of them.
func found(entries []Entry, q Query, readLimit int) QueryResult {
	f := QueryResult{Entries: []Entry{}}
	for i, e := range newestFirst(entries) {
		if !q.Before.IsZero() && e.ID.Compare(q.Before) >= 0 {
			continue
		}
		if q.matches(e) {
			f.Entries = append(f.Entries, e)
		}
		if readLimit--; readLimit == 0 || len(f.Entries) == q.Limit {
			if i+1 < len(entries) {
				f.SearchedTo = e.ID
			}
			break
		}
	}
	return f
}

// TestMerge: pages over several nodes contain each earlier entry exactly once,
// newest first. That holds whatever each node has, however much it reads, and
// whatever is logged in the meantime.
func TestMerge(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([][]Entry, rapid.IntRange(1, 4).Draw(t, "nodes"))
		makers := make([]*IDs, len(nodes))
		reads := make([]int, len(nodes))
		var want []Entry
		q := Query{Limit: rapid.IntRange(1, 8).Draw(t, "limit"), Endpoint: rapid.SampledFrom([]string{"", "raw.php"}).Draw(t, "endpoint")}
		for i := range nodes {
			makers[i] = NewIDs(storage.NodeID(fmt.Sprint("n", i)))
			reads[i] = rapid.IntRange(1, 20).Draw(t, "reads")
			nodes[i] = someEntries(makers[i], rapid.Int64Range(1, 10).Draw(t, "time"), rapid.IntRange(0, 30).Draw(t, "entries"))
			want = append(want, nodes[i]...)
		}
		want = slices.DeleteFunc(want, func(e Entry) bool { return !q.matches(e) })
		got := []Entry{}
		for pages := 0; ; pages++ {
			if pages > 10+len(nodes)*31 {
				t.Fatal("it does not lead on")
			}
			results := make([]QueryResult, len(nodes))
			for i := range nodes {
				results[i] = found(nodes[i], q, reads[i])
			}
			page, next := MergeResults(results, q.Limit)
			if len(page) > q.Limit {
				t.Fatalf("%d entries on a page of %d", len(page), q.Limit)
			}
			for _, e := range page {
				if !slices.Contains(nodes[e.From], e.Entry) {
					t.Fatalf("%v is not node %d's", e.Entry, e.From)
				}
				got = append(got, e.Entry)
			}
			if next.IsZero() {
				break
			}
			q.Before = next
			late := rapid.IntRange(0, len(nodes)-1).Draw(t, "who logs")
			nodes[late] = append(nodes[late], someEntries(makers[late], 1000, 3)...)
		}
		seen := slices.DeleteFunc(slices.Clone(got), func(e Entry) bool { return e.Time() >= 1000 })
		if d := cmp.Diff(newestFirst(want), seen, cmp.Transformer("none", noneIsEmpty)); d != "" {
			t.Fatal(d)
		}
		if !slices.IsSortedFunc(got, func(a, b Entry) int { return b.ID.Compare(a.ID) }) {
			t.Fatal("not newest first")
		}
	})
}

// TestMergeFew: a page is the last one if no node has more entries, even if it is
// exactly full.
func TestMergeFew(t *testing.T) {
	t.Parallel()
	if page, next := MergeResults(nil, 5); len(page) > 0 || !next.IsZero() {
		t.Errorf("of nobody: %v %s", page, next)
	}
	l := openLog(t, vfs.NewMem())
	defer closeLog(t, l)
	appendAll(t, l, someEntries(NewIDs("n1"), 1, 5))
	for limit, last := range map[int]bool{4: false, 5: true, 6: true} {
		f, err := l.Query(context.Background(), Query{Limit: limit})
		if err != nil {
			t.Fatal(err)
		}
		page, next := MergeResults([]QueryResult{f, {}}, limit)
		if len(page) != min(limit, 5) || (next == ulid.ULID{}) != last {
			t.Errorf("limit %d: %d entries, next %s", limit, len(page), next)
		}
	}
}
