package quickopen_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/pebbledb/quickopen"
	"ringbin/testcluster/testenv"
)

// TestDamagedWALOpensAlike damages the WAL of a database in many ways. quickopen.Open must
// find the same rows as Pebble alone, or fail as Pebble does.
func TestDamagedWALOpensAlike(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 0))
	const tries = 100
	fewer := 0
	options := func(fs vfs.FS) *pebble.Options {
		return &pebble.Options{FS: fs, FormatMajorVersion: pebble.FormatNewest, Logger: quietLog{}}
	}
	for try := range tries {
		made := vfs.NewCrashableMem()
		db, err := pebble.Open("db", options(made))
		if err != nil {
			t.Fatal(err)
		}
		const rows = 40
		for i := range rows {
			value := make([]byte, 1+r.IntN(4<<10))
			if err := db.Set(fmt.Appendf(nil, "%03d", i), value, &pebble.WriteOptions{Sync: r.IntN(8) == 0}); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.LogData(nil, pebble.Sync); err != nil {
			t.Fatal(err)
		}
		state := made.CrashClone(vfs.CrashCloneCfg{})
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		damage(t, state, r)
		copyFS := func() *vfs.MemFS { return state.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: r}) }
		want, wantErr := rowsOf(pebble.Open("db", options(copyFS())))
		got, gotErr := rowsOf(quickopen.Open("db", options(copyFS())))
		if (wantErr == nil) != (gotErr == nil) || !slices.Equal(got, want) {
			t.Errorf("try %d: %d rows, %v; Pebble alone finds %d rows, %v", try, len(got), gotErr, len(want), wantErr)
		}
		if len(want) < rows {
			fewer++
		}
	}
	if fewer == 0 {
		t.Error("no database lost a row: the WALs were not damaged")
	}
}

// damage overwrites a few bytes of the WAL, near its end in half of the cases.
func damage(t *testing.T, fs vfs.FS, r *rand.Rand) {
	t.Helper()
	names, err := fs.List("db")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if filepath.Ext(name) != ".log" {
			continue
		}
		path := fs.PathJoin("db", name)
		in, err := fs.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(in)
		if err != nil || in.Close() != nil {
			t.Fatal(err)
		}
		at := r.IntN(len(b))
		if r.IntN(2) == 0 {
			at = len(b) - 1 - r.IntN(min(len(b), 4<<10))
		}
		for i := range b[at:min(len(b), at+1+r.IntN(8))] {
			b[at+i] ^= byte(1 + r.IntN(255))
		}
		out, err := fs.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := out.Write(b); err != nil || out.Close() != nil {
			t.Fatal(err)
		}
	}
}

// rowsOf returns the keys in a database that was opened, and closes it.
func rowsOf(db *pebble.DB, err error) ([]string, error) {
	if err != nil {
		return nil, err
	}
	it, err := db.NewIter(nil)
	if err != nil {
		return nil, err
	}
	var keys []string
	for ok := it.First(); ok; ok = it.Next() {
		keys = append(keys, string(it.Key()))
	}
	if err := it.Close(); err != nil {
		return nil, err
	}
	return keys, db.Close()
}
