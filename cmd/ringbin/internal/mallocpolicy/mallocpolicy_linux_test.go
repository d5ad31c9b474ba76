//go:build cgo && !race

package mallocpolicy

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// TestClosedDatabasesReturnTheirMemory opens, fills and closes a database again and again, as scheduled backups do.
func TestClosedDatabasesReturnTheirMemory(t *testing.T) { //nolint:paralleltest // it measures the whole process
	const memTable = 16 << 20
	fill := func(bytes int) {
		db, err := pebble.Open(t.TempDir(), &pebble.Options{MemTableSize: memTable, DisableWAL: true})
		if err != nil {
			t.Fatal(err)
		}
		value := make([]byte, 32<<10)
		for i := range bytes / len(value) {
			err = errors.Join(err, db.Set(fmt.Append(nil, i), value, pebble.NoSync))
		}
		if err := errors.Join(err, db.Close()); err != nil {
			t.Fatal(err)
		}
	}
	fill(1 << 20)
	before := anonymousBytes(t)
	for range 8 {
		fill(2 * memTable)
	}
	if kept := anonymousBytes(t) - before; kept > memTable {
		t.Errorf("the process keeps %d MiB after all databases were closed", kept>>20)
	}
}

// anonymousBytes returns the resident memory that no file backs.
func anonymousBytes(t *testing.T) int {
	t.Helper()
	debug.FreeOSMemory()
	var size, resident, shared int
	text, err := os.ReadFile("/proc/self/statm")
	if err == nil {
		_, err = fmt.Sscan(string(text), &size, &resident, &shared)
	}
	if err != nil {
		t.Fatal(err)
	}
	return (resident - shared) * os.Getpagesize()
}
