package blob

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
	"ringbin/testcluster/testenv"
)

// TestEraseIf: may gets the mark that the last writer left, and its answer decides.
func TestEraseIf(t *testing.T) {
	t.Parallel()
	for _, size := range borderSizes {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			s := openTest(t, testOptions(vfs.NewMem()))
			b, neighbour := content(1, size), content(2, size)
			cid := put(t, s, b, Mark{Generation: 3, Time: 30})
			put(t, s, neighbour, Mark{})
			if _, _, err := s.Confirm(cid, Mark{Generation: 5, Time: 50}); err != nil {
				t.Fatal(err)
			}
			asked := 0
			erase := func(answer bool, fault error) (bool, error) {
				return s.EraseIf(t.Context(), cid, func(held storage.BlobInfo) (bool, error) {
					asked++
					if held != (storage.BlobInfo{CID: cid, Generation: 5, Time: 50}) {
						t.Errorf("asked with %+v", held)
					}
					return answer, fault
				})
			}
			if ok, err := erase(false, nil); ok || err != nil {
				t.Errorf("kept: %t, %v", ok, err)
			}
			fault := errors.New("not now")
			if ok, err := erase(true, fault); ok || !errors.Is(err, fault) {
				t.Errorf("failed: %t, %v", ok, err)
			}
			mustHold(t, s, b)
			if ok, err := erase(true, nil); !ok || err != nil || asked != 3 {
				t.Errorf("erased: %t, %v; asked %d times", ok, err, asked)
			}
			if ok, err := erase(true, nil); ok || err != nil || asked != 3 {
				t.Errorf("nothing to erase: %t, %v; asked %d times", ok, err, asked)
			}
			mustHold(t, s, neighbour)
			if st := s.Stats(); st.Blobs != 1 || st.Bytes != int64(size) {
				t.Errorf("stats count %+v", st)
			}
			put(t, s, b, Mark{Generation: 1})
			if info := mustHold(t, s, b); info.Generation != 1 {
				t.Errorf("what comes again has the old mark: %+v", info)
			}
		})
	}
}

// TestReclaim: erased blobs give their room back: large ones at once, small ones
// when there are enough of them. Other blobs stay.
func TestReclaim(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	o := testOptions(vfs.NewMem())
	o.layout = layout{chunk: 64 << 10, tinyMax: 16 << 10, mediumMin: 64 << 10, smallMax: 256 << 10}
	s := openTest(t, o)
	tables := func() int64 { return pebbledb.Unwrap(s.db).Metrics().Total().TablesSize }
	var small, large []storage.CID
	for i := range uint64(200) {
		small = append(small, put(t, s, content(i, 100_000), Mark{}))
	}
	for i := range uint64(10) {
		large = append(large, put(t, s, content(i, 1_000_000), Mark{}))
	}
	if err := s.db.Flush(); err != nil {
		t.Fatal(err)
	}
	full := tables()
	erase := func(cids []storage.CID) {
		t.Helper()
		for i, cid := range cids {
			if i%10 == 0 {
				continue
			}
			if ok, err := s.Erase(cid, 1); !ok || err != nil {
				t.Fatal(ok, err)
			}
		}
	}
	erase(large)
	if left := tables(); left > full-9_000_000 {
		t.Errorf("%d bytes of %d are left when the large blobs are erased", left, full)
	}
	if did, err := s.Reclaim(t.Context()); did || err != nil {
		t.Errorf("nothing to reclaim: %t, %v", did, err)
	}
	erase(small)
	if did, err := s.Reclaim(t.Context()); !did || err != nil {
		t.Errorf("reclaimed: %t, %v", did, err)
	}
	if left, held := tables(), s.Stats().Bytes; left > held+held/10 {
		t.Errorf("%d bytes of tables for %d bytes of content", left, held)
	}
	for i, cid := range append(small, large...) {
		_, ok, err := s.Stat(cid)
		if ok != (i%10 == 0) || err != nil {
			t.Fatalf("blob %d: %t, %v", i, ok, err)
		}
		if !ok {
			continue
		}
		if b, err := readAll(s, cid); err != nil || storage.SumCID(b) != cid {
			t.Errorf("blob %d: %v", i, err)
		}
	}
}

func TestEraseKeepsProtectedFile(t *testing.T) {
	t.Parallel()
	keepFile := func(f *twoFiles) {
		must(f.t, f.s.drives.editKnownDrive(f.home.ID(), func(k *knownDrive) { k.Kept = []string{f.cid.String()} }))
	}
	for name, tt := range map[string]struct {
		change func(*twoFiles)
		want   bool
	}{
		"own drive":       {func(*twoFiles) {}, true},
		"protected drive": {(*twoFiles).protect, false},
		"kept file":       {keepFile, false},
		"failed drive":    {(*twoFiles).failHome, false},
	} {
		f := newTwoFiles(t)
		tt.change(f)
		erased, err := f.s.Erase(f.cid, 3)
		if deleted := !f.isOn(f.home); erased != tt.want || deleted != tt.want || err != nil {
			t.Errorf("%s: reported %t, deleted %t, %v", name, erased, deleted, err)
		}
	}
}

// Each range deletion in a memtable makes the next read slower.
func TestErasingLeavesNoRangeDeletions(t *testing.T) {
	t.Parallel()
	s := openTest(t, testOptions(vfs.NewMem()))
	for _, size := range []int{70, 90, 330} {
		cid := put(t, s, content(1, size), Mark{Generation: 1})
		if erased, err := s.Erase(cid, 2); !erased || err != nil {
			t.Fatal(erased, err)
		}
	}
	mustBeEmpty(t, s)

	must(t, s.db.Flush())
	levels, err := pebbledb.Unwrap(s.db).SSTables(pebble.WithProperties())
	must(t, err)
	for _, table := range slices.Concat(levels...) {
		if n := table.Properties.NumRangeDeletions; n > 0 {
			t.Errorf("%d range deletions", n)
		}
	}
}
