package blob

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// records returns about n bytes of JSON that depend only on seed.
func records(seed uint64, n int) []byte {
	rng := rand.New(rand.NewPCG(seed, uint64(n)))
	b := []byte("[")
	for len(b) < n {
		b = fmt.Appendf(b, `{"id":%d,"customer":"customer-%d","status":%q,"total_cents":%d,"currency":"EUR"},`,
			rng.IntN(1e6), rng.IntN(1e3), []string{"open", "paid", "shipped"}[rng.IntN(3)], rng.IntN(1e5))
	}
	return append(b, "{}]"...)
}

// TestSpaceOfSmallBlobs checks that text takes less disk than its size, and random content hardly more.
func TestSpaceOfSmallBlobs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		blob       func(seed uint64, n int) []byte
		size       int
		percentMax int
	}{
		{"JSON", records, 2000, 50},
		{"JSON", records, 20_000, 40},
		{"JSON", records, 100_000, 40},
		{"random", content, 20_000, 103},
	} {
		t.Run(fmt.Sprint(c.name, " ", c.size), func(t *testing.T) {
			t.Parallel()
			fs := vfs.NewMem()
			s := openTest(t, Options{FS: fs})
			var blobs [][]byte
			stored := 0
			for seed := uint64(0); stored < 1<<20; seed++ {
				b := c.blob(seed, c.size)
				put(t, s, b, Mark{Generation: 1})
				blobs, stored = append(blobs, b), stored+len(b)
			}
			if err := s.db.Flush(); err != nil {
				t.Fatal(err)
			}
			used := 0
			for _, path := range tables(t, fs) {
				used += len(readFile(t, fs, path))
			}
			percent := 100 * used / stored
			t.Logf("%d %% of the size", percent)
			if used == 0 || percent > c.percentMax {
				t.Errorf("tables of %d bytes for %d bytes of content, want at most %d %%", used, stored, c.percentMax)
			}
			for _, b := range blobs {
				mustHold(t, s, b)
			}
		})
	}
}
