package blob

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestTruncatedFileLosesNoBlobSilently cuts the manifest and the tables of a store whose last writes are large blobs.
// Only the manifest names those, so Pebble would delete them if it took the cut for a torn write.
func TestTruncatedFileLosesNoBlobSilently(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	s, err := Open(testDir, testOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	contents := largeBlobs(3)
	for _, b := range contents {
		put(t, s, b, Mark{Generation: 1})
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	dir := fs.PathJoin(testDir, storeDBDir)
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	refused := map[bool]int{}
	for _, name := range names {
		isTable := strings.HasSuffix(name, ".sst")
		if !isTable && !strings.HasPrefix(name, "MANIFEST-") {
			continue
		}
		path := fs.PathJoin(dir, name)
		whole := readFile(t, fs, path)
		step := 7
		if isTable {
			step = len(whole)
		}
		for length := len(whole) - 1; length >= 0; length -= step {
			cut := vfs.NewMem()
			if ok, err := vfs.Clone(fs, cut, "", ""); !ok || err != nil {
				t.Fatal(ok, err)
			}
			writeFile(t, cut, path, whole[:length])
			if !opensWhole(t, cut, contents, fmt.Sprintf("%d of %d bytes of %s", length, len(whole), name)) {
				refused[isTable]++
			}
		}
	}
	if refused[true] == 0 || refused[false] == 0 {
		t.Errorf("%d cuts of a table and %d of the manifest were noticed", refused[true], refused[false])
	}
}
