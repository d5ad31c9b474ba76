package blob

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

func listWALs(t *testing.T, fs vfs.FS, dir string) (paths []string) {
	t.Helper()
	names, err := fs.List(dir)
	must(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".log") {
			paths = append(paths, fs.PathJoin(dir, name))
		}
	}
	return paths
}

func deleteWALs(t *testing.T, fs vfs.FS, dir string) (deleted int) {
	t.Helper()
	paths := listWALs(t, fs, fs.PathJoin(dir, storeDBDir))
	for _, path := range paths {
		must(t, fs.Remove(path))
	}
	return len(paths)
}

func openAt(t *testing.T, fs vfs.FS, dir string) *Store {
	t.Helper()
	s, err := Open(dir, testOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustClose(t *testing.T, s *Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestCleanStopNeedsNoWAL(t *testing.T) {
	t.Parallel()
	fs, b := vfs.NewMem(), content(1, 300)
	s := openAt(t, fs, testDir)
	put(t, s, b, Mark{Generation: 1})
	mustClose(t, s)

	deleteWALs(t, fs, testDir)
	must(t, CheckFiles(fs, testDir))
	mustHold(t, openTest(t, testOptions(fs)), b)
}

func TestMissingWALsAreNoticedAfterAPowerCut(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	must(t, CheckFiles(fs, testDir))
	mustClose(t, openAt(t, fs, testDir))
	put(t, openTest(t, testOptions(fs)), content(1, 300), Mark{Generation: 1})

	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	must(t, CheckFiles(crashed, testDir))
	deleteWALs(t, crashed, testDir)
	if err := CheckFiles(crashed, testDir); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("without the WALs: %v", err)
	}
}

func TestDeletedWALIsSavedBeforeAPowerCut(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	s := openTest(t, testOptions(fs))
	if err := s.db.Flush(); err != nil { // leaves a WAL that Pebble wants to reuse
		t.Fatal(err)
	}
	before, unnoticed, after := content(1, 300), content(2, 300), content(3, 300)
	put(t, s, before, Mark{Generation: 1})
	if n := deleteWALs(t, fs, testDir); n < 2 {
		t.Fatalf("only %d WALs were deleted", n)
	}
	put(t, s, unnoticed, Mark{Generation: 1})

	s.CheckWAL()
	if s.wal.files.IsAnyDeleted() {
		t.Fatal("the store still writes to a deleted WAL")
	}
	waitFor(t, "the flush", func() bool { return pebbledb.Unwrap(s.db).Metrics().MemTable.Count == 1 })
	put(t, s, after, Mark{Generation: 1})

	restarted := openTest(t, testOptions(fs.CrashClone(vfs.CrashCloneCfg{})))
	for _, b := range [][]byte{before, unnoticed, after} {
		mustHold(t, restarted, b)
	}
}

func TestCloseOnAFullDiskKeepsTheWAL(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	mem, b := vfs.NewMem(), content(1, 300)
	s := openAt(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") {
			return syscall.ENOSPC
		}
		return nil
	})), testDir)
	put(t, s, b, Mark{Generation: 1})
	full.Store(true)
	mustClose(t, s)

	if _, err := mem.Stat(mem.PathJoin(testDir, storeDBDir, unflushedFile)); err != nil {
		t.Errorf("the store would not miss its WALs: %v", err)
	}
	mustHold(t, openTest(t, testOptions(mem)), b)
}

func TestMovedStoreClosesWithoutLoss(t *testing.T) {
	t.Parallel()
	for name, isCopyInPlace := range map[string]bool{"moved": false, "swapped for its copy": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, to, copied := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to"), filepath.Join(t.TempDir(), "copy")
			o := testOptions(vfs.Default)
			o.FreeFloorBytes = -1
			var fatal error
			o.OnFatal = func(err error) { fatal = err }
			s, err := Open(from, o)
			must(t, err)
			must(t, os.CopyFS(copied, os.DirFS(from)))
			b := content(1, 300)
			put(t, s, b, Mark{Generation: 1})
			s.CheckWAL()
			must(t, fatal)

			must(t, os.Rename(from, to))
			if isCopyInPlace {
				must(t, os.Rename(copied, from))
			}
			s.CheckWAL()
			if fatal == nil {
				t.Error("the store continues without its folder")
			}
			mustClose(t, s)

			s = openAt(t, vfs.Default, to)
			mustHold(t, s, b)
			mustClose(t, s)
		})
	}
}

func TestReclaimFlushesNothingIntoAnotherDirectory(t *testing.T) {
	t.Parallel()
	path, moved, other := filepath.Join(t.TempDir(), "path"), filepath.Join(t.TempDir(), "moved"), filepath.Join(t.TempDir(), "other")
	o := testOptions(vfs.Default)
	o.FreeFloorBytes = -1
	s, err := Open(path, o)
	must(t, err)
	completeIndex(t, s)
	must(t, s.db.Flush())
	must(t, os.MkdirAll(filepath.Join(other, storeDBDir), 0o700))
	b := content(1, 300)
	put(t, s, b, Mark{Generation: 1})

	must(t, os.Rename(path, moved))
	must(t, os.Rename(other, path))
	s.SetFull(true)               // only then does Reclaim flush
	_, _ = s.Reclaim(t.Context()) // it may miss the tables
	mustClose(t, s)

	if names, err := vfs.Default.List(filepath.Join(path, storeDBDir)); err != nil || len(names) > 0 {
		t.Errorf("the other directory has got %v (%v)", names, err)
	}
	s = openAt(t, vfs.Default, moved)
	mustHold(t, s, b)
	mustClose(t, s)
}

// TestDeletedOlderWALIsSaved: Pebble starts with small memtables, and flushes them only when several have filled.
func TestDeletedOlderWALIsSaved(t *testing.T) {
	t.Parallel()
	fs, dir := vfs.NewCrashableMem(), testDir+"/"+storeDBDir
	o := testOptions(fs)
	o.MemTableBytes = 4 << 20
	s := openTest(t, o)
	first := slices.Max(listWALs(t, fs, dir))

	var contents [][]byte
	for slices.Max(listWALs(t, fs, dir)) == first {
		contents = append(contents, content(uint64(len(contents)), 390))
		put(t, s, contents[len(contents)-1], Mark{Generation: 1})
	}
	must(t, errors.Join(fs.Remove(first), durable.SyncDir(fs, dir)))

	s.CheckWAL()
	waitFor(t, "the flush", func() bool { return pebbledb.Unwrap(s.db).Metrics().MemTable.Count == 1 })
	restarted := openTest(t, testOptions(fs.CrashClone(vfs.CrashCloneCfg{})))
	for _, b := range contents {
		mustHold(t, restarted, b)
	}
}

func TestRetiredWALsAreNotMissed(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	for i := range 2 * memTablesMax {
		put(t, s, content(uint64(i), 300), Mark{Generation: 1})
		must(t, s.db.Flush())
		if s.wal.files.IsAnyDeleted() {
			t.Fatalf("a WAL counts as deleted after %d flushes", i+1)
		}
	}
}
