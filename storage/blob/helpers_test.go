package blob

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// testLayout has all classes of blobs below 1 KB: tiny up to 80 bytes, small
// below 400 and medium from 100, large from there on. A chunk has 100 bytes.
var testLayout = layout{chunk: 100, tinyMax: 80, mediumMin: 100, smallMax: 400}

const testDir = "data/blobs"

// borderSizes are the sizes around each limit of testLayout, without inline ones.
var borderSizes = []int{65, 66, 79, 80, 81, 99, 100, 101, 149, 150, 151, 199, 200, 201, 300, 399, 400, 401, 500, 501, 999, 1000, 1001}

// content returns n bytes that depend only on seed.
func content(seed uint64, n int) []byte {
	rng := rand.New(rand.NewPCG(seed, uint64(n)))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

// corruptions collects the calls of OnCorrupt.
type corruptions struct {
	mu   sync.Mutex
	cids []storage.CID
}

func (c *corruptions) told(cid storage.CID, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cids = append(c.cids, cid)
}

// take returns the CIDs that were reported since its last call.
func (c *corruptions) take() []storage.CID {
	c.mu.Lock()
	defer c.mu.Unlock()
	told := c.cids
	c.cids = nil
	return told
}

func testOptions(fs vfs.FS) Options {
	return Options{FS: fs, CacheBytes: 1 << 20, MemTableBytes: 256 << 10, layout: testLayout, pageSize: 3}
}

// openTest opens an indexed store that is closed at the end of the test.
func openTest(t *testing.T, o Options) *Store {
	t.Helper()
	s := openWithoutIndex(t, o)
	if !o.ReadOnly {
		completeIndex(t, s)
	}
	return s
}

// completeIndex enables the index and returns once it is complete.
func completeIndex(t tester, s *Store) {
	t.Helper()
	if err := s.EnableIndex(); err != nil {
		t.Fatalf("EnableIndex: %v", err)
	}
	waitFor(t, "the index", func() bool { return s.IndexStatus().Complete && s.Stats().Counted })
}

// openWithoutIndex opens a store as it runs below cluster level 4. It is closed at the end of the test.
func openWithoutIndex(t *testing.T, o Options) *Store {
	t.Helper()
	s, err := Open(testDir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// tester is a testing.T or a rapid.T.
type tester interface {
	Helper()
	Fatalf(format string, args ...any)
}

// waitFor returns once a condition holds.
func waitFor(t tester, what string, holds func() bool) {
	t.Helper()
	late := time.After(testenv.Scale(30 * time.Second))
	for !holds() {
		select {
		case <-late:
			t.Fatalf("%s: not within 30 s", what)
		case <-time.After(time.Millisecond):
		}
	}
}

// waitCounted returns once the blobs from before the start are counted.
func waitCounted(t tester, s *Store) {
	t.Helper()
	waitFor(t, "the count of the blobs", func() bool { return s.Stats().Counted })
}

// put stores content and returns its name.
func put(t *testing.T, s *Store, b []byte, m Mark) storage.CID {
	t.Helper()
	cid := storage.SumCID(b)
	info, err := s.Put(t.Context(), cid, bytes.NewReader(b), m)
	if err != nil {
		t.Fatalf("Put of %d bytes: %v", len(b), err)
	}
	if info.CID != cid || info.Generation < m.Generation || info.Time < m.Time || info.Corrupt {
		t.Fatalf("Put gives %+v", info)
	}
	return cid
}

// readRange reads a range through Read or WriteTo.
func readRange(s *Store, cid storage.CID, offset, length int64, writeTo bool) ([]byte, error) {
	r, err := s.Open(context.Background(), cid, offset, length)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	if writeTo {
		var b bytes.Buffer
		_, err = r.WriteTo(&b)
		return b.Bytes(), err
	}
	return io.ReadAll(r)
}

func readAll(s *Store, cid storage.CID) ([]byte, error) { return readRange(s, cid, 0, -1, true) }

// mustHold fails the test unless the store returns the blob with the right bytes.
func mustHold(t *testing.T, s *Store, b []byte) storage.BlobInfo {
	t.Helper()
	cid := storage.SumCID(b)
	info, ok, err := s.Stat(cid)
	if err != nil || !ok || info.Corrupt || info.CID != cid {
		t.Fatalf("Stat of %d bytes: %+v, %t, %v", len(b), info, ok, err)
	}
	got, err := readAll(s, cid)
	if err != nil || !bytes.Equal(got, b) {
		t.Fatalf("%d bytes of %d are read: %v", len(got), len(b), err)
	}
	return info
}

// mustBeEmpty fails the test if the database has a key or staging has a file.
func mustBeEmpty(t *testing.T, s *Store) {
	t.Helper()
	it, err := s.db.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly})
	if err != nil {
		t.Fatal(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		if it.Key()[0] != classSaved {
			t.Errorf("key %x is left", it.Key())
		}
	}
	if err := it.Close(); err != nil {
		t.Fatal(err)
	}
	mustStageNothing(t, s)
	if st := s.Stats(); st.Blobs != 0 || st.Bytes != 0 {
		t.Errorf("stats count %+v", st)
	}
}

func mustStageNothing(t *testing.T, s *Store) {
	t.Helper()
	names, err := s.fs.List(s.staging)
	if err != nil || len(names) != 0 {
		t.Errorf("staging holds %q, %v", names, err)
	}
}
