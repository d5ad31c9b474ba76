package table

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"ringbin/testcluster/testenv"
)

// gapRig is a database whose batches a test applies one by one.
type gapRig struct {
	*DB

	fatal func(...any)
	index uint64
}

func newGapRig(fatal func(...any)) *gapRig {
	d, err := Open("db", testOptions(vfs.NewMem()))
	g := &gapRig{DB: d, fatal: fatal}
	g.must(err)
	return g
}

func (g *gapRig) must(err error) {
	if err != nil {
		g.fatal(err)
	}
}

func (g *gapRig) apply(change func(*Tx)) {
	x := g.Begin()
	change(x)
	g.index++
	_, err := g.Commit(x, Position{Index: g.index, Term: 1})
	g.must(errors.Join(err, x.Close()))
}

func numbered(n int) []byte { return fmt.Appendf(nil, "%c%06d", testTable, n) }

// smallKey draws from few keys, some of which are direct neighbours.
func smallKey(rt *rapid.T) []byte {
	return append(numbered(rapid.IntRange(0, 12).Draw(rt, "key")), make([]byte, rapid.IntRange(0, 1).Draw(rt, "zeros"))...)
}

// compareMoves moves an iterator at random, and compares each position with the rows that the state should have.
func compareMoves(rt *rapid.T, r Reader, model map[string]bool) {
	from, to := []byte{testTable}, []byte{testTable + 1}
	if a, b := smallKey(rt), smallKey(rt); string(a) < string(b) {
		from, to = a, b
	}
	rows := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(k string) bool { return k < string(from) || k >= string(to) })
	it := Iterate(r, from, to)
	defer it.Close()
	at, ok := -1, false
	for range rapid.IntRange(1, 8).Draw(rt, "moves") {
		key := smallKey(rt)
		position, _ := slices.BinarySearch(rows, string(key))
		switch move := rapid.IntRange(0, 7).Draw(rt, "move"); {
		case move >= 6 && ok:
			at, ok = at+1, it.Next()
		case move >= 4 && ok:
			at, ok = at-1, it.Prev()
		case move%4 == 0:
			at, ok = 0, it.First()
		case move%4 == 1:
			at, ok = len(rows)-1, it.Last()
		case move%4 == 2:
			at, ok = position, it.SeekGE(key)
		default:
			at, ok = position-1, it.SeekLT(key)
		}
		if want := at >= 0 && at < len(rows); ok != want || ok && string(it.Key()) != rows[at] {
			rt.Fatalf("the iterator is at %q (valid: %t), want row %d of %q", it.Key(), ok, at, rows)
		}
	}
}

// TestGapsHideNoRow makes iterators record a gap at every move. Batches, refused commands, abandoned batches, views
// and old snapshots must all still see exactly their own rows.
func TestGapsHideNoRow(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g := newGapRig(rt.Fatal)
		defer func() { g.must(g.Close()) }()
		g.gaps.minSteps = rapid.IntRange(0, 2).Draw(rt, "steps")
		model := map[string]bool{}
		command := func(x *Tx, rows map[string]bool) {
			for range rapid.IntRange(0, 8).Draw(rt, "changes") {
				switch key := smallKey(rt); rapid.IntRange(0, 3).Draw(rt, "change") {
				case 0:
					x.Set(key, nil)
					rows[string(key)] = true
				case 1:
					x.Del(key)
					delete(rows, string(key))
				case 2:
					compareMoves(rt, x, rows)
				default:
					g.must(g.View(func(r Reader) { compareMoves(rt, r, model) }))
				}
			}
		}
		batch := func() {
			next := maps.Clone(model)
			g.apply(func(x *Tx) {
				command(x, next)
				_ = x.RunWithRollback(func() {
					command(x, maps.Clone(next))
					AbortOnError(errors.New("refused"))
				})
				command(x, next)
			})
			model = next
		}
		rt.Repeat(map[string]func(*rapid.T){
			"batch": func(*rapid.T) { batch() },
			"flush": func(*rapid.T) { g.must(g.Flush()) },
			"abandoned batch": func(*rapid.T) {
				x := g.Begin()
				defer func() { g.must(x.Close()) }()
				command(x, maps.Clone(model))
			},
			"old snapshot": func(*rapid.T) {
				then := model
				g.must(g.ViewSnapshot(func(r Reader) {
					batch()
					compareMoves(rt, r, then)
				}))
			},
		})
	})
}

// TestGapsUnderConcurrentReads moves one row through a range while readers record gaps around it.
func TestGapsUnderConcurrentReads(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const places, moves = 50, 5000
	g := newGapRig(t.Fatal)
	g.gaps.minSteps = 0
	g.apply(func(x *Tx) { x.Set(numbered(0), nil) })
	var done atomic.Bool
	var readers sync.WaitGroup
	for _, view := range []func(func(Reader)) error{g.View, g.ViewSnapshot} {
		readers.Go(func() {
			for !done.Load() {
				var rows map[string]string
				if err := view(func(r Reader) { rows = contents(r) }); err != nil || len(rows) != 1 {
					t.Errorf("a reader sees the rows %q, want one: %v", rows, err)
					return
				}
			}
		})
	}
	for n := range moves {
		g.apply(func(x *Tx) {
			x.Del(numbered(n * 7 % places))
			x.Set(numbered((n+1)*7%places), nil)
		})
	}
	done.Store(true)
	readers.Wait()
	g.must(g.Close())
}

// TestEmptyingARangeIsLinear repeatedly finds the row at one end of a range and deletes it.
func TestEmptyingARangeIsLinear(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const rows = 2000
	end := func(r Reader, move func(*Iterator) bool) []byte {
		it := Iterate(r, []byte{testTable}, []byte{testTable + 1})
		defer it.Close()
		move(it)
		return slices.Clone(it.Key())
	}
	for name, empty := range map[string]func(g *gapRig, move func(*Iterator) bool){
		"in one batch": func(g *gapRig, move func(*Iterator) bool) {
			g.apply(func(x *Tx) {
				for range rows {
					x.Del(end(x, move))
				}
			})
		},
		"in many batches": func(g *gapRig, move func(*Iterator) bool) {
			for range rows {
				g.apply(func(x *Tx) { x.Del(end(x, move)) })
			}
		},
		"found by a reader": func(g *gapRig, move func(*Iterator) bool) {
			for range rows {
				var key []byte
				g.must(g.ViewSnapshot(func(r Reader) { key = end(r, move) }))
				g.apply(func(x *Tx) { x.Del(key) })
			}
		},
	} {
		for side, move := range map[string]func(*Iterator) bool{"first": (*Iterator).First, "last": (*Iterator).Last} {
			t.Run(name+"/"+side, func(t *testing.T) {
				t.Parallel()
				g := newGapRig(t.Fatal)
				g.apply(func(x *Tx) {
					for n := range rows {
						x.Set(numbered(n), nil)
					}
				})
				empty(g, move)
				if steps := g.IteratorSteps(); steps > rows*gapSteps {
					t.Errorf("%d steps for %d rows", steps, rows)
				}
				g.must(g.Close())
			})
		}
	}
}
