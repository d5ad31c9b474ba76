package pebbledb

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// failingTables returns the options of a new database, which cannot create a table while `failures` is positive.
func failingTables(t *testing.T, errno syscall.Errno, failures *atomic.Int64) *pebble.Options {
	t.Helper()
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") && failures.Add(-1) >= 0 {
			return errno
		}
		return nil
	}))
	o := &pebble.Options{FS: fs, Logger: Log{Logger: slog.New(slog.DiscardHandler)}}
	if err := Create(fs, "db", o); err != nil {
		t.Fatal(err)
	}
	return o
}

// openAndWrite leaves a row that is only in the write-ahead log.
func openAndWrite(t *testing.T, o *pebble.Options) *pebble.DB {
	t.Helper()
	db, err := Open(o.FS, "db", o.Clone())
	if err == nil {
		err = db.Set([]byte("key"), []byte("value"), pebble.Sync)
	}
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// TestOpenFailsIfTheLogCannotBeFlushed: the database opens again, complete, once the disk has recovered.
func TestOpenFailsIfTheLogCannotBeFlushed(t *testing.T) {
	t.Parallel()
	for _, errno := range []syscall.Errno{syscall.EIO, syscall.ENOSPC} {
		t.Run(errno.Error(), func(t *testing.T) {
			t.Parallel()
			var failures atomic.Int64
			o := failingTables(t, errno, &failures)
			if err := openAndWrite(t, o).Close(); err != nil {
				t.Fatal(err)
			}
			failures.Store(1 << 40)
			if _, err := Open(o.FS, "db", o.Clone()); !errors.Is(err, errno) || IsCorrupt(err) {
				t.Fatalf("got %v", err)
			}
			failures.Store(0)
			db, err := Open(o.FS, "db", o.Clone())
			for ; errors.Is(err, syscall.EAGAIN); db, err = Open(o.FS, "db", o.Clone()) { // the first attempt has the lock
				time.Sleep(10 * time.Millisecond)
			}
			if err != nil {
				t.Fatal(err)
			}
			_, row, err := db.Get([]byte("key"))
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(row.Close(), db.Close()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestOnlyLastingFlushErrorsAreFatal(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		errno       syscall.Errno
		failures    int64
		waitForRoom bool
		want        int
	}{
		"a broken disk":            {syscall.EIO, 30, true, 1},
		"a passing error":          {syscall.EIO, 3, true, 0},
		"a full disk":              {syscall.ENOSPC, 30, true, 0},
		"a full disk, during load": {syscall.ENOSPC, 30, false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var failures atomic.Int64
			fatal := make(chan error, tt.failures)
			o := failingTables(t, tt.errno, &failures)
			o.EventListener = &pebble.EventListener{FlushEnd: Log{Fatal: func(err error) { fatal <- err }}.WatchFlushes(tt.waitForRoom)}
			db := openAndWrite(t, o)
			failures.Store(tt.failures)
			if err := errors.Join(db.Flush(), db.Close()); err != nil || len(fatal) != tt.want {
				t.Errorf("%d fatal errors, want %d: %v", len(fatal), tt.want, err)
			}
		})
	}
}
