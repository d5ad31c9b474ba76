package blob

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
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

// storeWithoutSharedTable returns a store that is being replaced. Its database had one table with all contents but the
// first, and lacks a newer one, whose key range covers all their small rows, their marks and their index rows.
func storeWithoutSharedTable(t *testing.T, wrap func(vfs.FS) vfs.FS) (_ *Store, contents [][]byte) {
	t.Helper()
	fs := vfs.NewMem()
	s := openAt(t, fs, testDir)
	completeIndex(t, s)
	contents = [][]byte{content(0, 65)}
	for _, size := range borderSizes[1:] {
		contents = append(contents, content(1, size))
		put(t, s, content(1, size), Mark{Generation: 1})
	}
	mustClose(t, s)

	s = openAt(t, fs, testDir)
	older := tables(t, fs)
	put(t, s, contents[0], Mark{Generation: 2})
	mustClose(t, s)
	for _, path := range tables(t, fs) {
		if !slices.Contains(older, path) {
			must(t, fs.Remove(path))
		}
	}

	s = openReplacing(t, wrap(fs))
	t.Cleanup(func() { mustClose(t, s) })
	return s, contents
}

func unwrapped(fs vfs.FS) vfs.FS { return fs }

func TestMissingSharedTableLosesOnlyItsBlob(t *testing.T) {
	t.Parallel()
	s, contents := storeWithoutSharedTable(t, unwrapped)
	mustLoseOnlyFirst(t, s, contents)
}

func TestMissingSharedTableHidesNothingFromABundle(t *testing.T) {
	t.Parallel()
	s, contents := storeWithoutSharedTable(t, unwrapped)
	small := slices.DeleteFunc(contents, func(b []byte) bool { return !s.IsSmall(storage.SumCID(b)) })
	var cids []storage.CID
	for _, b := range small {
		cids = append(cids, storage.SumCID(b))
	}

	s.SalvageSmall(t.Context(), cids)
	for _, b := range small[1:] {
		mustHold(t, s, b)
	}
}

// TestMissingSharedTableHidesNoRemnant: before they are copied, and on a full disk, the blobs must not count as lost.
func TestMissingSharedTableHidesNoRemnant(t *testing.T) {
	t.Parallel()
	s, contents := storeWithoutSharedTable(t, unwrapped)
	for _, b := range contents[1:] {
		r, err := s.OpenRemnant(t.Context(), storage.SumCID(b), 3, -1)
		must(t, err)
		got, err := io.ReadAll(r)
		if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, b[3:]) {
			t.Errorf("%d bytes of %d: %v", len(got), len(b), err)
		}
	}
}

func TestFailedSearchOfTablesProvesNothing(t *testing.T) {
	t.Parallel()
	var failing atomic.Bool
	s, contents := storeWithoutSharedTable(t, func(fs vfs.FS) vfs.FS {
		return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if failing.Load() && op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst") {
				return syscall.EIO
			}
			return nil
		}))
	})

	for _, b := range contents[1:3] { // the first search also lists the tables
		cid := storage.SumCID(b)
		failing.Store(true)
		if err := s.SalvageBlob(t.Context(), cid); err == nil || ProvesNoGoodCopy(err) {
			t.Errorf("SalvageBlob while reads fail: %v", err)
		}
		if _, err := s.OpenRemnant(t.Context(), cid, 0, -1); err == nil || ProvesNoGoodCopy(err) {
			t.Errorf("OpenRemnant while reads fail: %v", err)
		}
		failing.Store(false)
		must(t, s.SalvageBlob(t.Context(), cid))
	}
}

// TestSalvageTrustsOnlyTheHash: a quarantine may be due to another blob's table, and a checksum may cover wrong bytes.
func TestSalvageTrustsOnlyTheHash(t *testing.T) {
	t.Parallel()
	s, damaged := openDamaged(t, vfs.NewMem())
	b := content(1, 300)
	intact, changed := put(t, s, b, Mark{Generation: 1}), put(t, s, content(2, 300), Mark{Generation: 1})
	key := firstKey(s, changed)
	must(t, rewrite(s, key, func(v []byte) []byte {
		v[0] ^= 1
		return appendChecksum(key, v[:len(v)-checksumBytes])
	}))
	for _, cid := range []storage.CID{intact, changed} {
		must(t, s.writeMark(storage.BlobInfo{CID: cid, Generation: 1, Corrupt: true}))
	}
	s.damage.addFailedCompactions(damagedJobsMax)
	s = reopen(t, s, damaged)

	must(t, s.SalvageBlob(t.Context(), intact))
	mustHold(t, s, b)
	if err := s.SalvageBlob(t.Context(), changed); storage.KindOf(err) != storage.KindCorrupt {
		t.Errorf("wrong bytes: %v", err)
	}
}
