package blob

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
	"ringbin/testcluster/testenv"
)

// openDamaged opens a store that reports its damage through the returned flag.
func openDamaged(t *testing.T, fs vfs.FS) (*Store, *atomic.Bool) {
	t.Helper()
	damaged := &atomic.Bool{}
	o := testOptions(fs)
	o.OnDamaged = func() { damaged.Store(true) }
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	return s, damaged
}

// reopen closes a store whose database is damaged, and opens it with a new database.
func reopen(t *testing.T, s *Store, damaged *atomic.Bool) *Store {
	t.Helper()
	waitFor(t, "a new database", damaged.Load)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openTest(t, testOptions(s.fs))
	if !s.Rebuilding() {
		t.Fatal("the damaged database is not being replaced")
	}
	return s
}

// replaced returns a store that holds contents only in a database that is being replaced.
func replaced(t *testing.T, fs vfs.FS, contents ...[]byte) *Store {
	t.Helper()
	s, damaged := openDamaged(t, fs)
	for _, b := range contents {
		put(t, s, b, Mark{Generation: 1})
	}
	s.damage.addFailedCompactions(damagedJobsMax)
	return reopen(t, s, damaged)
}

// flip changes one bit of a file.
func flip(t *testing.T, fs vfs.FS, path string, at int) {
	t.Helper()
	b := readFile(t, fs, path)
	b[at] ^= 1 << (at % 8)
	writeFile(t, fs, path, b)
}

// mustBeOne fails the test unless the directory has exactly one database.
func mustBeOne(t *testing.T, fs vfs.FS, want string) {
	t.Helper()
	names, err := fs.List(testDir)
	if err != nil {
		t.Fatal(err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == storeStagingDir })
	if !slices.Equal(names, []string{want}) {
		t.Errorf("the store's directory has %q, want %q", names, want)
	}
}

// TestRottenDatabaseIsReplaced (P6, I2): a database with a corrupt table is replaced when the store
// is opened again. Good copies are served from the old database, corrupt ones are not, and neither
// get receipts. In the end one database is left, with all blobs in it.
func TestRottenDatabaseIsReplaced(t *testing.T) {
	t.Parallel()
	fs := filledTables(t)
	for _, path := range tables(t, fs) {
		if b := readFile(t, fs, path); bytes.Contains(b, rotContents()[0]) {
			flip(t, fs, path, bytes.Index(b, rotContents()[0])+1)
		}
	}
	s, damaged := openDamaged(t, fs)
	if _, err := s.List(nil, 100); storage.KindOf(err) != storage.KindCorrupt {
		t.Fatalf("List past a corrupt block: %v", err)
	}
	s = reopen(t, s, damaged)
	good, bad := 0, 0
	for _, b := range rotContents() {
		cid := storage.SumCID(b)
		got, readErr := readAll(s, cid)
		if _, ok, err := s.Confirm(cid, Mark{Generation: 5}); ok || err != nil {
			t.Errorf("a copy in the old database is confirmed: %v", err)
		}
		status, err := s.CopyStatus(cid)
		if err != nil {
			t.Fatal(err)
		}
		adopted := s.SalvageBlob(t.Context(), cid)
		switch {
		case readErr == nil && bytes.Equal(got, b) && status == storage.CopyGood && adopted == nil:
			good++
		case readErr != nil && bytes.HasPrefix(b, got) && status != storage.CopyGood && storage.KindOf(adopted) == storage.KindCorrupt:
			bad++
			put(t, s, b, Mark{Generation: 9})
		case readErr != nil && len(got) == 0 && status != storage.CopyGood && adopted == nil:
			// Only its mark was in the corrupt block, and mustHold checks the bytes.
		default:
			t.Errorf("%d bytes of %d, %v; status %d; adopted: %v", len(got), len(b), readErr, status, adopted)
		}
		mustHold(t, s, b)
	}
	if good == 0 || bad == 0 {
		t.Fatalf("%d good, %d bad: want some of each", good, bad)
	}
	if err := s.FinishRebuild(); err != nil {
		t.Fatal(err)
	}
	if s.Rebuilding() {
		t.Error("the replacement has no end")
	}
	mustBeOne(t, fs, dbName(2))
	for _, b := range rotContents() {
		mustHold(t, s, b)
	}
	infos, err := s.List(nil, 100)
	if err != nil || len(infos) != len(rotContents()) {
		t.Errorf("List has %d blobs, %v", len(infos), err)
	}
}

// TestOldDatabaseOutlivesItsReaders: while somebody reads from the old database, or it can't be
// renamed, FinishRebuild leaves it in place. A later call removes it.
func TestOldDatabaseOutlivesItsReaders(t *testing.T) {
	t.Parallel()
	var failing atomic.Bool
	mem := vfs.NewMem()
	b := content(1, 950)
	s := replaced(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if failing.Load() && op.Kind == errorfs.OpRename && mem.PathBase(op.Path) == storeDBDir {
			return errorfs.ErrInjected
		}
		return nil
	})), b)
	r, err := s.Open(t.Context(), storage.SumCID(b), 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.SalvageBlob(t.Context(), storage.SumCID(b)); err != nil {
		t.Fatal(err)
	}
	if err := s.FinishRebuild(); err != nil || !s.Rebuilding() {
		t.Errorf("with a reader: replacing %t, %v", s.Rebuilding(), err)
	}
	var got bytes.Buffer
	if _, err := r.WriteTo(&got); err != nil || !bytes.Equal(got.Bytes(), b) {
		t.Errorf("%d bytes, %v", got.Len(), err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	failing.Store(true)
	if err := s.FinishRebuild(); !errors.Is(err, errorfs.ErrInjected) || !s.Rebuilding() {
		t.Errorf("without a rename: replacing %t, %v", s.Rebuilding(), err)
	}
	failing.Store(false)
	if err := s.FinishRebuild(); err != nil || s.Rebuilding() {
		t.Errorf("replacing %t, %v", s.Rebuilding(), err)
	}
	mustBeOne(t, mem, dbName(2))
	mustHold(t, s, b)
}

// TestReplacementOfReleasedVersions: 0239ac2 and db00ed9 wrote marks into the new database that hide
// copies in the old one. They hide nothing now, and a new copy replaces them.
func TestReplacementOfReleasedVersions(t *testing.T) {
	t.Parallel()
	for _, flags := range []byte{flagCorrupt, 2} {
		var contents [][]byte
		for _, size := range borderSizes {
			contents = append(contents, content(1, size))
		}
		s := replaced(t, vfs.NewMem(), contents...)
		for _, b := range contents {
			cid := storage.SumCID(b)
			if err := setMarkRow(s, cid, encodeMarkWithChecksum(markKey(cid), Mark{}, flags)); err != nil {
				t.Fatal(err)
			}
		}
		if infos, err := s.List(nil, 100); err != nil || len(infos) != 0 {
			t.Errorf("%d blobs are listed in a new database, %v", len(infos), err)
		}
		for _, b := range contents {
			if got, err := readAll(s, storage.SumCID(b)); err != nil || !bytes.Equal(got, b) {
				t.Errorf("flags %d: %d bytes of %d, %v", flags, len(got), len(b), err)
			}
			if err := s.SalvageBlob(t.Context(), storage.SumCID(b)); err != nil {
				t.Error(err)
			}
			mustHold(t, s, b)
		}
	}
}

// TestFailingCompactionsReplaceTheDatabase: a database is replaced if compactions
// fail repeatedly because of corrupt blocks.
func TestFailingCompactionsReplaceTheDatabase(t *testing.T) {
	t.Parallel()
	fs := filledTables(t)
	for _, path := range tables(t, fs) {
		b := readFile(t, fs, path)
		if at := bytes.Index(b, rotContents()[1]); at >= 0 {
			flip(t, fs, path, at)
		}
	}
	s, damaged := openDamaged(t, fs)
	for i := 0; i < 3*damagedJobsMax && !damaged.Load(); i++ { // Pebble would start each of them by itself
		put(t, s, content(uint64(1000+i), 100), Mark{Generation: 1})
		if err := s.db.Compact(t.Context(), []byte{0}, []byte{0xff, 0xff}, false); err == nil {
			t.Fatal("a corrupt table is compacted")
		}
	}
	s = reopen(t, s, damaged)
	put(t, s, content(5000, 300), Mark{Generation: 1})
}

// TestPowerLossWhileReplacing (invariants I1, I3): power may be lost before any write operation
// while a database is being replaced. Acknowledged blobs are there, and erased ones are not.
func TestPowerLossWhileReplacing(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCrasher(t)
	tiny, small, large := crashBlobs()
	s := c.open()
	c.put(s, tiny[0], 1)
	c.put(s, small[0], 1)
	c.put(s, large[0], 1)
	c.confirm(s, small[0], 2)
	s.damage.addFailedCompactions(damagedJobsMax)
	waitFor(t, "a new database", func() bool {
		_, err := c.disk.Stat(c.disk.PathJoin(testDir, dbName(2)))
		return err == nil
	})
	c.put(s, large[1], 1) // the store takes writes until it is closed
	c.close(s)
	s = c.open()
	c.put(s, small[1], 3)
	c.put(s, tiny[0], 4) // written again, since copies in the old database are not confirmed
	for _, b := range [][]byte{small[0], large[0], large[1]} {
		if err := s.SalvageBlob(t.Context(), storage.SumCID(b)); err != nil {
			t.Fatal(err)
		}
	}
	c.close(s)
	s = c.open()
	c.put(s, tiny[1], 5)
	if err := s.FinishRebuild(); err != nil {
		t.Fatal(err)
	}
	c.erase(s, large[1])
	c.put(s, large[1], 6)
	c.close(s)
	t.Logf("%d power losses", len(c.crashes))
	for i, crash := range c.crashes {
		if lost := crash.check(t); lost > 0 || t.Failed() {
			t.Fatalf("%d promises broken by power loss %d, before %s, with %d %% of what was not synced", lost, i, crash.before, crash.unsynced)
		}
	}
}

// TestRotInWhatADatabaseIsOpenedWith (invariant I16): if any byte is corrupt in a file that is
// needed to open a database, it opens with all its blobs or returns a CorruptError. In the
// latter case it is set aside, and an empty one opens. It never opens with fewer blobs, with one
// exception. In the last 32 KiB of a log Pebble can't distinguish corruption from a torn write. The
// next pass finds what was lost there.
func TestRotInWhatADatabaseIsOpenedWith(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	fs := vfs.NewMem()
	s, err := Open(testDir, testOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	var contents [][]byte
	for i := range 6 {
		b := content(uint64(i), 300+i%2*500) // small ones in the log, large ones in the manifest
		put(t, s, b, Mark{Generation: 1})
		contents = append(contents, b)
		if i == 2 {
			if err := s.db.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	dir := fs.PathJoin(testDir, storeDBDir)
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(5, 6))
	opened, rotten := map[string]int{}, map[string]int{}
	for _, name := range names {
		kind, _, _ := strings.Cut(name, "-")
		if strings.HasSuffix(name, ".sst") {
			continue
		}
		if strings.HasSuffix(name, ".log") {
			kind = "log"
		}
		path := fs.PathJoin(dir, name)
		b := readFile(t, fs, path)
		for at := rng.IntN(11); at < len(b); at += 11 {
			mine := vfs.NewMem()
			if ok, err := vfs.Clone(fs, mine, "", ""); !ok || err != nil {
				t.Fatal(ok, err)
			}
			flip(t, mine, path, at)
			if opensWhole(t, mine, contents, fmt.Sprintf("byte %d of %d of %s", at, len(b), name)) {
				opened[kind]++
			} else {
				rotten[kind]++
			}
		}
	}
	t.Logf("opened with all: %v; rotten: %v", opened, rotten)
	if rotten["MANIFEST"] == 0 || rotten["OPTIONS"] > 0 {
		t.Error("no rot was noticed in a manifest, or rot in the options, which have no data, has cost the database")
	}
}

// opensWhole reports whether a store opened with all its blobs. If not, it must
// return a CorruptError, and open empty once the database is set aside.
func opensWhole(t *testing.T, fs vfs.FS, contents [][]byte, what string) bool {
	t.Helper()
	s, err := Open(testDir, testOptions(fs))
	if err == nil {
		for _, b := range contents {
			if got, err := readAll(s, storage.SumCID(b)); (err != nil || !bytes.Equal(got, b)) && (!strings.HasSuffix(what, ".log") || storage.KindOf(err) != storage.KindNotFound) {
				t.Errorf("%s: opened without a blob of %d bytes: %v", what, len(b), err)
			}
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		return true
	}
	rot, ok := errors.AsType[*pebbledb.CorruptError](err)
	if !ok {
		t.Errorf("%s: %v", what, err)
		return false
	}
	if err := QuarantineDatabase(fs, rot); err != nil {
		t.Fatal(err)
	}
	if has, err := HasStore(fs, testDir); has || err != nil {
		t.Errorf("a database that was set aside counts: %v", err)
	}
	if s, err = Open(testDir, testOptions(fs)); err != nil {
		t.Fatalf("%s: after it was set aside: %v", what, err)
	}
	if !s.Rebuilding() {
		t.Errorf("%s: a store that came up blank says nothing of it", what)
	}
	for _, b := range contents {
		put(t, s, b, Mark{Generation: 2})
	}
	if err := s.FinishRebuild(); err != nil {
		t.Error(err)
	}
	mustBeOne(t, fs, dbName(1))
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	return false
}

// TestVerify: the scrub compares content with its digest. A value that was
// changed and framed again passes every checksum.
func TestVerify(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	for _, size := range []int{120, 300, 950} {
		cid := put(t, s, content(1, size), Mark{})
		if ok, err := s.Verify(t.Context(), cid); !ok || err != nil {
			t.Errorf("Verify of a good copy: %t, %v", ok, err)
		}
		key := firstKey(s, cid)
		if err := rewrite(s, key, func(v []byte) []byte {
			v[len(v)-checksumBytes-1] ^= 1
			return appendChecksum(key, v[:len(v)-checksumBytes])
		}); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Verify(t.Context(), cid); storage.KindOf(err) != storage.KindCorrupt {
			t.Errorf("Verify of a wrong copy: %v", err)
		}
		if h, err := s.CopyStatus(cid); h != storage.CopyCorrupt || err != nil {
			t.Errorf("Holding = %d, %v", h, err)
		}
	}
	if ok, err := s.Verify(t.Context(), storage.SumCID(content(3, 500))); ok || err != nil {
		t.Errorf("Verify of what is not held: %t, %v", ok, err)
	}
}
