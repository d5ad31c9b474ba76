package pebbledb

import (
	"runtime/debug"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestPanickedInDatabase: the stack of a recovered panic shows whether a database
// was interrupted.
func TestPanickedInDatabase(t *testing.T) {
	t.Parallel()
	db, err := pebble.Open("db", &pebble.Options{FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		panics func()
		want   bool
	}{
		"in Pebble":   {func() { _, _, _ = db.Get([]byte("key")) }, true}, // it is closed
		"in our code": {func() { panic("nil map") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
				if got := PanickedInDatabase(debug.Stack()); got != tt.want {
					t.Errorf("%v, want %v", got, tt.want)
				}
			}()
			tt.panics()
		})
	}
}
