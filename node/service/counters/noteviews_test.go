package counters

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"ringbin/storage/meta"
)

// TestNoteViewsModel lets two nodes count views of one note. It mixes counting,
// taking, writing (which both see) and settling in any order. Each node must show
// growing numbers that never exceed the true total. Once everything is written, both
// must show the next true number.
func TestNoteViewsModel(t *testing.T) {
	t.Parallel()
	type counter struct {
		views   *noteViews
		pending []meta.ViewCount // taken, not written
		written []meta.ViewCount // not settled
		last    int64
	}
	rapid.Check(t, func(rt *rapid.T) {
		var replicated, total int64
		nodes := make([]*counter, 2)
		for i := range nodes {
			nodes[i] = &counter{views: newNoteViews(func(string) (int64, bool, error) { return replicated, true, nil })}
		}
		view := func(c *counter) {
			total++
			shown, kept, err := c.views.addView("n")
			if err != nil || !kept || shown <= c.last || shown > total {
				rt.Fatalf("shown %d after %d, of %d views (%t, %v)", shown, c.last, total, kept, err)
			}
			c.last = shown
		}
		write := func(c *counter) {
			for _, v := range c.pending {
				replicated += v.N
			}
			c.pending, c.written = nil, append(c.written, c.pending...)
		}
		settle := func(c *counter) {
			c.views.markViewsCommitted(c.written)
			c.written = nil
		}
		of := func(do func(*counter)) func(*rapid.T) {
			return func(rt *rapid.T) { do(nodes[rapid.IntRange(0, 1).Draw(rt, "node")]) }
		}
		rt.Repeat(map[string]func(*rapid.T){
			"view": of(view), "write": of(write), "settle": of(settle),
			"take": of(func(c *counter) { c.pending = append(c.pending, c.views.takeUncommittedViews()...) }),
		})
		for _, c := range nodes {
			c.pending = append(c.pending, c.views.takeUncommittedViews()...)
			write(c)
			settle(c)
			c.views.takeUncommittedViews() // removes entries that settle had to keep
			if len(c.views.all) != 0 {
				rt.Fatalf("%d entries are left", len(c.views.all))
			}
		}
		if replicated != total {
			rt.Fatalf("%d of %d views are written", replicated, total)
		}
		for _, c := range nodes {
			if shown, _, _ := c.views.addView("n"); shown != total+1 {
				rt.Fatalf("shown %d after %d views", shown, total)
			}
		}
	})
}

// TestNoteViewsGivenUp checks that dropped views are missing in the total, but that
// no reader sees a number fall while the note is open. After that the entry is
// removed.
func TestNoteViewsGivenUp(t *testing.T) {
	t.Parallel()
	open := true
	v := newNoteViews(func(string) (int64, bool, error) { return 7, open, nil })
	for want := int64(8); want < 11; want++ {
		if got, _, _ := v.addView("n"); got != want {
			t.Fatalf("shown %d, want %d", got, want)
		}
	}
	v.markViewsCommitted(v.takeUncommittedViews())
	if got, _, _ := v.addView("n"); got != 11 {
		t.Errorf("shown %d after 10", got)
	}
	v.markViewsCommitted(v.takeUncommittedViews())
	open = false
	v.takeUncommittedViews()
	if len(v.all) != 0 {
		t.Error("the entry of a note that has ended stays")
	}
}

// TestNoteViewsKeepToBounds checks that a view without room is lost and has no other
// effect.
func TestNoteViewsKeepToBounds(t *testing.T) {
	t.Parallel()
	v := newNoteViews(func(string) (int64, bool, error) { return 3, true, nil })
	for i := range viewedNotesMax + 5 {
		if got, kept, _ := v.addView(fmt.Sprint(i)); got != 4 || kept != (i < viewedNotesMax) {
			t.Fatalf("note %d: %d %t", i, got, kept)
		}
	}
	if got, kept, _ := v.addView("0"); got != 5 || !kept {
		t.Errorf("known: %d %t", got, kept)
	}
}
