package blob

import (
	"bytes"
	"testing"

	"ringbin/storage"
)

// TestShardsLeaveTheMinimumFree stores shards as a rebuild does, on a drive that has room for fewer than 100 files.
func TestShardsLeaveTheMinimumFree(t *testing.T) {
	t.Parallel()
	m, s, _ := startWithEmptyDrives(t, testDrives[0])
	m.mu.Lock()
	m.sizes[testDrives[0]] = 100_000
	m.mu.Unlock()
	d := s.drives.activeDrivesMatching(anySlot)[0]
	d.MeasureUsage()
	for seed := uint64(0); d.AvailableBytes() >= 0; seed++ {
		name, b := testShard(seed, 0)
		_, err := s.Put(t.Context(), name, bytes.NewReader(b), Mark{Generation: 2})
		if seed > 0 && storage.KindOf(err) == storage.KindFull {
			mostOnOneDrive(t, s, seed, 0) // reads the earlier shards
			return
		}
		must(t, err)
	}
	t.Errorf("a shard took the last free space: %+v", s.Drives())
}
