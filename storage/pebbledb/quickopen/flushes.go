package quickopen

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// flushTriesMax is how many flushes in a row must fail before the disk counts as broken or full.
	flushTriesMax = 10
	// abandonedPause slows the retries of an open that was given up. Pebble itself never pauses.
	abandonedPause = time.Second
)

// WatchFlushes returns a function for pebble.EventListener.FlushEnd. Pebble retries a failed flush without limit, and
// everything that waits for it hangs. So when the file system has failed several in a row, each further failure
// is passed to `failing`, with Pebble's lock held.
func WatchFlushes(failing func(error)) func(pebble.FlushInfo) {
	var failures atomic.Int64
	return func(info pebble.FlushInfo) {
		if _, fromSystem := errors.AsType[syscall.Errno](info.Err); !fromSystem { // an empty result is an error too
			failures.Store(0)
		} else if failures.Add(1) >= flushTriesMax {
			failing(fmt.Errorf("cannot write a table: %w", info.Err))
		}
	}
}

// opening is the result of pebble.Open.
type opening struct {
	db       *pebble.DB
	err      error
	panicked any
}

// openUnlessFlushesFail is pebble.Open, but returns an error if the replayed log cannot be flushed. Nothing can
// interrupt pebble.Open then, so it goes on in the background and keeps the database locked. If the
// disk recovers, it closes the database.
func openUnlessFlushesFail(path string, o *pebble.Options) (*pebble.DB, error) {
	failed, opened, abandoned := make(chan error, 1), make(chan opening), make(chan struct{})
	watched := o.Clone() // the caller may use its options again
	watched.AddEventListener(pebble.EventListener{FlushEnd: WatchFlushes(func(err error) {
		select {
		case <-abandoned:
			time.Sleep(abandonedPause)
		default:
		}
		select {
		case failed <- err:
		default:
		}
	})})
	go func() {
		var r opening
		defer func() {
			r.panicked = recover()
			select {
			case opened <- r:
			case <-abandoned:
				if r.db != nil {
					_ = r.db.Close() // the caller has the first error
				}
			}
		}()
		r.db, r.err = pebble.Open(path, watched)
	}()
	select {
	case r := <-opened:
		if r.panicked != nil {
			panic(r.panicked)
		}
		return r.db, r.err
	case err := <-failed:
		close(abandoned)
		return nil, err
	}
}
