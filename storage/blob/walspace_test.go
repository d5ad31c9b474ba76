package blob

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// reservingFile records what was preallocated.
type reservingFile struct {
	vfs.File

	bytes int64
}

func (f *reservingFile) Preallocate(_, length int64) error {
	f.bytes += length
	return nil
}

func TestWALReservesNothingOnANearlyFullVolume(t *testing.T) {
	t.Parallel()
	const floor, length = 1 << 30, 16 << 20
	for free, want := range map[uint64]int64{floor + nearlyFull + length: length, floor + nearlyFull + length - 1: 0} {
		fs := vfs.NewMem()
		fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: free, TotalBytes: 1 << 40})
		var f reservingFile
		err := thriftyWAL{&f, &spaceWatch{fs: fs, floor: floor}}.Preallocate(0, length)
		if f.bytes != want || (err == nil) != (want > 0) {
			t.Errorf("with %d bytes free, %d are reserved: %v", free, f.bytes, err)
		}
	}
}
