package blob

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// BenchmarkRewrites measures the bytes that the database writes for each new byte of blobs from 16 to 512 KiB, while it
// grows to 1, 4, 16 and 64 GiB. It is a model: the blobs and all sizes in the options are divided by 512.
func BenchmarkRewrites(b *testing.B) {
	const scale = 512
	o := pebbleOptions(newStore("", Options{}.withDefaults()))
	o.MemTableSize, o.LBaseMaxBytes, o.FlushSplitBytes = o.MemTableSize/scale, o.LBaseMaxBytes/scale, o.FlushSplitBytes/scale
	for i := range o.TargetFileSizes {
		o.TargetFileSizes[i] /= scale
	}
	o.FS = vfs.NewMem()
	db, err := pebble.Open("db", o)
	if err != nil {
		b.Fatal(err)
	}
	random := rand.NewChaCha8([32]byte{})
	var stored, storedBefore, writtenBefore uint64
	for gib := uint64(1); gib <= 64; gib *= 4 {
		for err == nil && stored < gib<<30/scale {
			row := make([]byte, (16<<10+random.Uint64()%(496<<10))/scale)
			_, _ = random.Read(row) // never fails
			err = db.Set(row[:8], row[8:], pebble.NoSync)
			if stored += uint64(len(row)); stored%(4*o.MemTableSize) < uint64(len(row)) {
				awaitCompactions(db) // as they keep up with real uploads
			}
		}
		total := db.Metrics().Total()
		written := total.TableBytesFlushed + total.TableBytesCompacted + total.BlobBytesFlushed + total.BlobBytesCompacted // the first includes the WAL
		b.ReportMetric(float64(written-writtenBefore)/float64(stored-storedBefore), fmt.Sprintf("x@%02dGiB", gib))
		storedBefore, writtenBefore = stored, written
	}
	if err := errors.Join(err, db.Close()); err != nil {
		b.Fatal(err)
	}
}

func awaitCompactions(db *pebble.DB) {
	for db.Metrics().Compact.NumInProgress > 0 {
		time.Sleep(time.Millisecond)
	}
}
