package table

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"
)

const testTable = 't'

func testOptions(fs vfs.FS) Options {
	return Options{
		FS: fs, Logger: slog.New(slog.DiscardHandler), OnHalt: func(err error) { panic(err) },
		Readable: func(Reader) error { return nil }, Load: func(Reader, Position, [32]byte) error { return nil },
	}
}

func contents(r Reader) map[string]string {
	all := map[string]string{}
	Scan(r, []byte{testTable}, func(k, v []byte) bool {
		all[string(k)] = string(v)
		return true
	})
	return all
}

// TestCommandsOnRows compares random batches with a map. Some commands fail after they have written, and some
// scan the state in between. The few keys collide often, and a small filter makes batches look into sstables and
// memtables.
func TestCommandsOnRows(t *testing.T) {
	t.Parallel()
	refused := errors.New("refused")
	rapid.Check(t, func(rt *rapid.T) {
		fs := vfs.NewMem()
		d, err := Open("db", testOptions(fs))
		if err != nil {
			rt.Fatal(err)
		}
		d.memtables.youngMax = rapid.IntRange(1, 20).Draw(rt, "most")
		model := map[string]string{}
		for index := range uint64(rapid.IntRange(1, 12).Draw(rt, "batches")) {
			x := d.Begin()
			for range rapid.IntRange(0, 5).Draw(rt, "commands") {
				next := maps.Clone(model)
				fails := rapid.Bool().Draw(rt, "fails")
				err := x.RunWithRollback(func() {
					for range rapid.IntRange(0, 5).Draw(rt, "steps") {
						step(rt, x, next)
					}
					if fails {
						AbortOnError(refused)
					}
				})
				if fails != errors.Is(err, refused) || !fails && err != nil {
					rt.Fatalf("fails: %t, %v", fails, err)
				}
				if !fails {
					model = next
				}
			}
			if got := contents(x); !maps.Equal(got, model) {
				rt.Fatalf("the batch has %q, want %q", got, model)
			}
			if _, err := d.Commit(x, Position{Index: index + 1, Term: 1}); err != nil {
				rt.Fatal(err)
			}
			if err := x.Close(); err != nil {
				rt.Fatal(err)
			}
			if same, err := d.Verify(context.Background()); err != nil || !same {
				rt.Fatalf("the hash is that of the rows: %t, %v", same, err)
			}
			if rapid.Bool().Draw(rt, "flush") {
				if err := d.Flush(); err != nil {
					rt.Fatal(err)
				}
			}
		}
		if err := d.Close(); err != nil {
			rt.Fatal(err)
		}
	})
}

// plainNumber is a record that batches cache and pass on.
type plainNumber int

func (plainNumber) Plain() {}

// stepOnRecord is like step, for rows that have a Plain record.
func stepOnRecord(rt *rapid.T, x *Tx, model map[string]string) {
	k := []byte{testTable, rapid.ByteRange('x', 'z').Draw(rt, "key")}
	n := plainNumber(rapid.IntRange(0, 9).Draw(rt, "number")) // its encoding is that one byte
	switch rapid.IntRange(0, 3).Draw(rt, "step") {
	case 0:
		x.Del(k)
		delete(model, string(k))
	case 1:
		x.Set(k, []byte{byte(n)})
		model[string(k)] = string([]byte{byte(n)})
	case 2:
		Put(x, k, n)
		model[string(k)] = string([]byte{byte(n)})
	}
	if !rapid.Bool().Draw(rt, "read") {
		return
	}
	want, known := model[string(k)]
	if got, found := Get[plainNumber](x, k); found != known || found && byte(got) != want[0] {
		rt.Fatalf("%q is %d, found: %t; want %q", k, got, found, want)
	}
}

func step(rt *rapid.T, x *Tx, model map[string]string) {
	if rapid.Bool().Draw(rt, "record") {
		stepOnRecord(rt, x, model)
		return
	}
	k := string([]byte{testTable, rapid.ByteRange('a', 'f').Draw(rt, "key")})
	v := rapid.SampledFrom([]string{"", "1", "2"}).Draw(rt, "value")
	old, known := model[k]
	switch rapid.IntRange(0, 5).Draw(rt, "step") {
	case 0:
		x.Del([]byte(k))
		delete(model, k)
	case 1:
		if known {
			x.DeleteKnown([]byte(k), []byte(old))
			delete(model, k)
		}
	case 2:
		if !known {
			x.Add([]byte(k), []byte(v))
			model[k] = v
		}
	case 3:
		if got := contents(x); !maps.Equal(got, model) {
			rt.Fatalf("within a command the state is %q, want %q", got, model)
		}
	default:
		x.Set([]byte(k), []byte(v))
		model[k] = v
	}
	if got, found := Value(x, []byte(k)); found != (model[k] != "" || hasKey(model, k)) || string(got) != model[k] {
		rt.Fatalf("%q is %q, want %q", k, got, model[k])
	}
}

func hasKey(m map[string]string, k string) bool {
	_, ok := m[k]
	return ok
}

// TestSnapshotIsTheState checks that a snapshot has the state of its moment, and that another database
// gets the same state and hash from it.
func TestSnapshotIsTheState(t *testing.T) {
	t.Parallel()
	a, b := openTest(t), openTest(t)
	write := func(v string, index uint64) [32]byte {
		x := a.Begin()
		defer func() { _ = x.Close() }()
		if err := Try(func() { x.Set([]byte{testTable, 1}, []byte(v)) }); err != nil {
			t.Fatal(err)
		}
		hash, err := a.Commit(x, Position{Index: index, Term: 3})
		if err != nil {
			t.Fatal(err)
		}
		return hash
	}
	hash := write("old", 5)
	s, err := a.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	write("new", 6)
	var file bytes.Buffer
	if err := s.Write(&file); err != nil {
		t.Fatal(err)
	}
	s.Close()
	var loaded [32]byte
	var at Position
	b.opts.Load = func(_ Reader, p Position, h [32]byte) error {
		at, loaded = p, h
		return nil
	}
	if err := b.Restore(&file); err != nil {
		t.Fatal(err)
	}
	if loaded != hash || at != (Position{Index: 5, Term: 3}) {
		t.Errorf("restored %v with another hash: %t", at, loaded != hash)
	}
	if err := b.View(func(r Reader) {
		if v, _ := Value(r, []byte{testTable, 1}); string(v) != "old" {
			t.Errorf("restored %q", v)
		}
	}); err != nil {
		t.Error(err)
	}
}

func openTest(t *testing.T) *DB {
	t.Helper()
	d, err := Open("db", testOptions(vfs.NewMem()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// TestFiltersMissNoKey checks that the filter of unflushed keys misses none, and rarely has a wrong one.
func TestFiltersMissNoKey(t *testing.T) {
	t.Parallel()
	m := &openTest(t).memtables
	if !m.coversUnflushedBatches() {
		t.Fatal("not complete after the start")
	}
	mistaken := 0
	const keys = 10_000
	key := func(n int) []byte { return []byte{testTable, byte(n >> 16), byte(n >> 8), byte(n)} }
	for n := range keys {
		m.add(key(n))
		if !m.mayContain(key(n)) {
			t.Fatalf("key %d is forgotten", n)
		}
	}
	for n := range keys {
		if m.mayContain(key(keys + n)) {
			mistaken++
		}
	}
	if mistaken > keys/100 {
		t.Errorf("%d of %d keys that were not written pass", mistaken, keys)
	}
}

// TestTryReturnsOnlyItsOwn checks that a fault of the program is not taken for a refusal.
func TestTryReturnsOnlyItsOwn(t *testing.T) {
	t.Parallel()
	defer func() {
		if recover() == nil {
			t.Error("a panic is hidden")
		}
	}()
	_ = Try(func() { panic("a fault") })
}

// TestUnusedTables checks that a table with rows never counts as unused: in an older snapshot, or after a restart.
func TestUnusedTables(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	d, err := Open("db", testOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	commit := func(index uint64, change func(x *Tx)) {
		x := d.Begin()
		change(x)
		_, err := d.Commit(x, Position{Index: index, Term: 1})
		if err = errors.Join(err, x.Close()); err != nil {
			t.Fatal(err)
		}
	}
	check := func(r Reader) {
		if IsUnused(r, testTable) || IsUnused(r, Local) {
			t.Error("a table with rows counts as unused")
		}
		if !IsUnused(r, testTable+1) {
			t.Error("an empty table is not known to be unused")
		}
	}

	commit(1, func(x *Tx) { x.Set([]byte{testTable}, nil) })
	if err := errors.Join(d.View(check), d.Close()); err != nil {
		t.Fatal(err)
	}

	if d, err = Open("db", testOptions(fs)); err != nil {
		t.Fatal(err)
	}
	err = d.ViewSnapshot(func(r Reader) {
		commit(2, func(x *Tx) { x.Del([]byte{testTable}) })
		check(r)
	})
	if err = errors.Join(err, d.Close()); err != nil {
		t.Fatal(err)
	}
}
