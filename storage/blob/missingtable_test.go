package blob

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

// storeWithoutTable returns a closed store from which the table of contents[0] was moved to "lost.sst".
func storeWithoutTable(t *testing.T) (fs *vfs.MemFS, table string, contents [][]byte) {
	t.Helper()
	fs = vfs.NewCrashableMem()
	s := openAt(t, fs, testDir)
	completeIndex(t, s)
	for i, size := range []int{800, 70, 300, 900, 90, 1000} {
		contents = append(contents, content(uint64(i), size))
		put(t, s, contents[i], Mark{Generation: 1})
	}
	mustClose(t, s)

	dir := fs.PathJoin(testDir, storeDBDir)
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	at := slices.IndexFunc(names, func(name string) bool {
		return strings.HasSuffix(name, ".sst") && strings.Contains(string(readFile(t, fs, fs.PathJoin(dir, name))), string(contents[0][:50]))
	})
	table = fs.PathJoin(dir, names[at])
	if err := errors.Join(fs.Rename(table, "lost.sst"), durable.SyncDir(fs, dir)); err != nil {
		t.Fatal(err)
	}
	return fs, table, contents
}

// openReplacing opens a store as a single node does.
func openReplacing(t *testing.T, fs vfs.FS) *Store {
	t.Helper()
	s, err := Open(testDir, testOptions(fs))
	if err == nil {
		return s
	}
	if _, isCorrupt := errors.AsType[*pebbledb.CorruptError](err); !isCorrupt || !IsReplaceable(fs, testDir) {
		t.Fatal(err)
	}
	if err := ReplaceDatabase(fs, testDir); err != nil {
		t.Fatal(err)
	}
	return openAt(t, fs, testDir)
}

func mustLoseOnlyFirst(t *testing.T, s *Store, contents [][]byte) {
	t.Helper()
	if err := s.SalvageBlob(t.Context(), storage.SumCID(contents[0])); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("the blob in the damaged table: %v", err)
	}
	for _, b := range contents[1:] {
		if err := s.SalvageBlob(t.Context(), storage.SumCID(b)); err != nil {
			t.Fatalf("%d bytes: %v", len(b), err)
		}
		mustHold(t, s, b)
	}
}

func TestMissingTableLosesOnlyItsBlob(t *testing.T) {
	t.Parallel()
	fs, table, contents := storeWithoutTable(t)
	s := openReplacing(t, fs)
	mustLoseOnlyFirst(t, s, contents)
	mustClose(t, s)

	if err := fs.Rename("lost.sst", table); err != nil {
		t.Fatal(err)
	}
	s = openTest(t, testOptions(fs))
	if err := s.SalvageBlob(t.Context(), storage.SumCID(contents[0])); err != nil {
		t.Fatalf("after the table is back: %v", err)
	}
	mustHold(t, s, contents[0])
}

func TestTruncatedTableLosesOnlyItsBlob(t *testing.T) {
	t.Parallel()
	fs, table, contents := storeWithoutTable(t)
	if err := vfs.LimitedCopy(fs, "lost.sst", table, 500); err != nil {
		t.Fatal(err)
	}
	s := openReplacing(t, fs)
	mustLoseOnlyFirst(t, s, contents)
	mustClose(t, s)
}

func TestPowerCutsWhileAMissingTableIsReplaced(t *testing.T) {
	t.Parallel()
	mem, _, contents := storeWithoutTable(t)
	var mu sync.Mutex
	var cuts []*vfs.MemFS
	random := rand.New(rand.NewPCG(1, 2))
	fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpRename {
			mu.Lock()
			defer mu.Unlock()
			cuts = append(cuts, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random}))
		}
		return nil
	}))
	mustClose(t, openReplacing(t, fs))

	if len(cuts) == 0 {
		t.Fatal("no power cut")
	}
	for _, cut := range cuts {
		s := openReplacing(t, cut)
		mustLoseOnlyFirst(t, s, contents)
		mustClose(t, s)
	}
}
