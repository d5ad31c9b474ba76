//go:build cgo && !race

package largepages_test

import (
	"bytes"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	_ "ringbin/cmd/ringbin/internal/largepages"
)

// TestMemtables checks that the kernel was asked for large pages for Pebble's memtables.
func TestMemtables(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/sys/kernel/mm/transparent_hugepage/enabled"); err != nil {
		t.Skip("this kernel has no large pages:", err)
	}
	before := largeBytes(t)
	const memTable = 8 << 20
	db, err := pebble.Open("db", &pebble.Options{FS: vfs.NewMem(), MemTableSize: memTable})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	for i := range 24 { // memtables begin small and double in size
		if err := db.Set([]byte{byte(i)}, make([]byte, 1<<20), nil); err != nil {
			t.Fatal(err)
		}
	}
	if got := largeBytes(t) - before; got < memTable {
		t.Errorf("%d bytes are marked for large pages, want a memtable of %d at least", got, memTable)
	}
}

// largeBytes returns the size of this process's memory that is marked for large pages.
func largeBytes(t *testing.T) int {
	t.Helper()
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	total, size := 0, 0
	sizeLine := regexp.MustCompile(`^Size: +(\d+) kB`)
	for line := range bytes.Lines(maps) {
		if m := sizeLine.FindSubmatch(line); m != nil {
			size, _ = strconv.Atoi(string(m[1])) // the pattern allows digits only
		}
		if bytes.HasPrefix(line, []byte("VmFlags:")) && bytes.Contains(line, []byte(" hg")) {
			total += size << 10
		}
	}
	return total
}
