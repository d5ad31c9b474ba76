package blob

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage/pebbledb"
)

func deleteWALs(t *testing.T, fs vfs.FS, dir string) (deleted int) {
	t.Helper()
	dir = fs.PathJoin(dir, storeDBDir)
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, ".log") {
			if err := fs.Remove(fs.PathJoin(dir, name)); err != nil {
				t.Fatal(err)
			}
			deleted++
		}
	}
	return deleted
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
	mustHold(t, openTest(t, testOptions(fs)), b)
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
	if s.isWALDeleted() {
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

	mustHold(t, openTest(t, testOptions(mem)), b)
}

func TestMovedStoreClosesWithoutLoss(t *testing.T) {
	t.Parallel()
	from, to, b := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to"), content(1, 300)
	o := testOptions(vfs.Default)
	o.FreeFloorBytes = -1
	s, err := Open(from, o)
	if err != nil {
		t.Fatal(err)
	}
	put(t, s, b, Mark{Generation: 1})
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
	s.CheckWAL()
	mustClose(t, s)

	s = openAt(t, vfs.Default, to)
	mustHold(t, s, b)
	mustClose(t, s)
}
