package table

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

// TestDeletedWALLeavesNoGap: the applied index is in the newest WAL, so Raft would not replay the entries of an older one.
func TestDeletedWALLeavesNoGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		fs := vfs.NewCrashableMem()
		d, err := Open("db", testOptions(fs))
		must(err)
		defer func() { must(d.Close()) }()
		synctest.Wait() // Pebble removes an obsolete WAL
		dir := fs.PathJoin("db", d.name)
		names, err := fs.List(dir)
		must(err)

		const entries = 100 // they fill the first memtable, which is too small for a flush
		for i := range uint64(entries) {
			x := d.Begin()
			x.Set([]byte{testTable, byte(i)}, make([]byte, 10_000))
			_, err := d.Commit(x, Position{Index: i + 1, Term: 1})
			must(err)
			must(x.Close())
		}
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return !pebbledb.IsWAL(name) }) {
			must(fs.Remove(fs.PathJoin(dir, name)))
		}
		must(errors.Join(durable.SyncDir(fs, dir), d.Sync()))

		d.CheckWAL()
		synctest.Wait()
		restarted, err := Open("db", testOptions(fs.CrashClone(vfs.CrashCloneCfg{})))
		must(err)
		defer func() { must(restarted.Close()) }()
		must(restarted.View(func(r Reader) {
			if rows := len(contents(r)); rows != entries {
				t.Errorf("%d rows of %d", rows, entries)
			}
		}))
	})
}

func TestSwappedDirectoryStaysWhole(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path, original := filepath.Join(t.TempDir(), "db"), filepath.Join(t.TempDir(), "original")
	d, err := Open(path, testOptions(vfs.Default))
	must(err)
	x := d.Begin()
	x.Set([]byte{testTable, 1}, []byte("row"))
	_, err = d.Commit(x, Position{Index: 1, Term: 1})
	must(errors.Join(err, x.Close()))

	must(os.Rename(path, original))
	if err := d.Flush(); !errors.Is(err, pebbledb.ErrDisplaced) {
		t.Errorf("a flush without a directory: %v", err)
	}

	must(os.MkdirAll(filepath.Join(path, d.name), 0o700))
	if d.Flush() == nil || d.Close() == nil {
		t.Error("it flushes into the other directory")
	}

	d, err = Open(original, testOptions(vfs.Default))
	must(err)
	defer func() { must(d.Close()) }()
	must(d.View(func(r Reader) {
		if rows := len(contents(r)); rows != 1 {
			t.Errorf("%d rows", rows)
		}
	}))
}
