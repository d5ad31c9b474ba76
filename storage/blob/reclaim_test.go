package blob

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/pebbledb"
)

// TestGarbageOutlivesPowerLoss erases too little for a compaction, loses power, and then fills the volume.
func TestGarbageOutlivesPowerLoss(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ size, random int }{
		"tiny": {16_000, 16_000}, "chunks": {100_000, 100_000}, "compressible": {200_000, 60_000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const erased = 1_500_000
				fs := vfs.NewCrashableMem()
				s := openTest(t, Options{FS: fs})
				var kept [][]byte
				var gone []storage.CID
				for i := range uint64(2 * erased / c.random) {
					b := append(content(i, c.random), make([]byte, c.size-c.random)...)
					if cid := put(t, s, b, Mark{}); i%2 == 0 {
						gone = append(gone, cid)
					} else {
						kept = append(kept, b)
					}
				}
				if err := s.db.Flush(); err != nil {
					t.Fatal(err)
				}
				for _, cid := range gone {
					if ok, err := s.Erase(cid, 1); !ok || err != nil {
						t.Fatal(ok, err)
					}
				}
				for i := range uint64(erased / c.random) { // Pebble compacts a table of only tombstones without being asked
					put(t, s, append(content(1000+i, c.random), make([]byte, c.size-c.random)...), Mark{})
				}
				fs = fs.CrashClone(vfs.CrashCloneCfg{})
				s = openTest(t, Options{FS: fs})
				reclaimWithFree := func(free uint64) (bool, error) {
					synctest.Wait()
					fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: free, TotalBytes: 10 << 30})
					time.Sleep(2 * spaceCacheTTL)
					return s.Reclaim(t.Context())
				}
				if did, err := reclaimWithFree(5 << 30); did || err != nil || s.GarbageBytes() < erased*9/10 || s.GarbageBytes() > erased*12/10 {
					t.Fatalf("with room: %t, %v, %d bytes of garbage\n%s", did, err, s.GarbageBytes(), pebbledb.Unwrap(s.db).Metrics())
				}
				if _, err := reclaimWithFree(1000); storage.KindOf(err) != storage.KindFull {
					t.Errorf("without room for a compaction: %v", err)
				}
				before := pebbledb.Unwrap(s.db).Metrics().Total().TablesSize
				if did, err := reclaimWithFree(1 << 30); !did || err != nil || s.GarbageBytes() > erased/100 {
					t.Errorf("below the floor: %t, %v, %d bytes of garbage", did, err, s.GarbageBytes())
				}
				if freed := before - pebbledb.Unwrap(s.db).Metrics().Total().TablesSize; freed < erased*9/10 {
					t.Errorf("%d bytes were freed", freed)
				}
				if did, err := reclaimWithFree(1 << 30); did || err != nil {
					t.Errorf("without garbage: %t, %v", did, err)
				}
				for _, b := range kept {
					mustHold(t, s, b)
				}
			})
		})
	}
}

func TestStepEnds(t *testing.T) {
	t.Parallel()
	tables := make([]pebble.SSTableInfo, 5)
	for i := range tables {
		tables[i].Size, tables[i].Smallest.UserKey = 10, []byte{classSmall, byte(i)}
	}
	if ends := stepEnds(tables, 20); len(ends) != 3 || ends[0][1] != 2 || ends[1][1] != 4 || ends[2][0] <= classIndex {
		t.Errorf("the steps end at %x", ends)
	}
}
