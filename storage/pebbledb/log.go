package pebbledb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage/pebbledb/quickopen"
)

// Log is the logger of ringbin's Pebble databases. Pebble's default logger writes to stderr,
// and would end the process because of one flipped bit.
type Log struct {
	Logger *slog.Logger
	Fatal  func(error)         // called when the database can't continue; may be nil
	Slow   func(time.Duration) // called for each slow operation of the file system; may be nil
}

var _ pebble.Logger = Log{}

// Infof drops Pebble's messages unless the log level is at least 4 below debug.
func (l Log) Infof(format string, args ...any) {
	if l.Logger.Enabled(context.Background(), slog.LevelDebug-4) {
		l.Logger.Debug("pebble", "text", fmt.Sprintf(format, args...))
	}
}

// Errorf logs an error of Pebble as a warning.
func (l Log) Errorf(format string, args ...any) {
	l.Logger.Warn("pebble", "text", fmt.Sprintf(format, args...))
}

// Fatalf is called when Pebble can't continue, because a write to its log failed. Fatalf must not
// return. Otherwise Pebble would acknowledge a batch that was not written.
func (l Log) Fatalf(format string, args ...any) {
	err := fmt.Errorf("pebble: "+format, args...)
	l.Logger.Error("the database failed", "err", err)
	if l.Fatal != nil {
		l.Fatal(err)
	}
	panic(err)
}

// BackgroundError logs a failed flush or compaction, which Pebble retries.
func (l Log) BackgroundError(err error) {
	l.Logger.Error("database background work failed", "err", err)
}

// WatchFlushes returns a function for pebble.EventListener.FlushEnd that calls Fatal once if flushes keep failing. The
// database would otherwise stall all writes as soon as its memtables are full. If waitForRoom is true, a
// lack of space, descriptors or memory is not fatal, because it can end without a restart.
func (l Log) WatchFlushes(waitForRoom bool) func(pebble.FlushInfo) {
	var once sync.Once
	return quickopen.WatchFlushes(func(err error) {
		errno, _ := errors.AsType[syscall.Errno](err)
		if l.Fatal != nil && (!waitForRoom || !slices.Contains(shortages, errno)) {
			once.Do(func() { l.Fatal(err) })
		}
	})
}

var shortages = []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}

// DiskSlow logs an operation of the file system that takes long.
func (l Log) DiskSlow(info pebble.DiskSlowInfo) {
	l.Logger.Warn("disk is slow", "path", info.Path, "duration", info.Duration)
	if l.Slow != nil {
		l.Slow(info.Duration)
	}
}

// databases are the package paths of the database libraries, as they appear in stack traces.
var databases = [][]byte{[]byte("github.com/cockroachdb/pebble/"), []byte("go.etcd.io/bbolt.")}

// PanickedInDatabase reports whether a panic came from a database library. stack is the stack
// trace, taken where the panic is recovered. Such a panic follows a disk error. It leaves locks
// held and commits waiting for ever, so the process must end.
func PanickedInDatabase(stack []byte) bool {
	return slices.ContainsFunc(databases, func(name []byte) bool { return bytes.Contains(stack, name) })
}
