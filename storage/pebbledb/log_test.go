package pebbledb

import (
	"log/slog"
	"os"
	"os/exec"
	"runtime/debug"
	"testing"
	"time"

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

// TestWipedDirectoryLetsProcessExit runs in a process of its own, because the failure that it looks for cannot be recovered.
func TestWipedDirectoryLetsProcessExit(t *testing.T) {
	t.Parallel()
	const dirVariable, exitCode = "RINGBIN_TEST_WIPED_DIR", 7
	dir := os.Getenv(dirVariable)
	if dir == "" {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), dirVariable+"="+t.TempDir())
		if out, err := child.CombinedOutput(); child.ProcessState.ExitCode() != exitCode {
			t.Fatalf("%v:\n%.500s", err, out)
		}
		return
	}

	exitSoon := func(error) { time.AfterFunc(100*time.Millisecond, func() { os.Exit(exitCode) }) }
	db, err := pebble.Open(dir, &pebble.Options{Logger: Log{Logger: slog.New(slog.DiscardHandler), Fatal: exitSoon}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	t.Fatalf("the flush has returned: %v", db.Flush())
}
