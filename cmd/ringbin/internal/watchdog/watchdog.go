// Package watchdog makes a process exit that has a reason to, even if its shutdown hangs. A database
// that has met a disk error may never open or close, and a write to a full pipe never returns.
//
// There is no limit on a process that has no reason to exit, so a start may take as long as it needs.
package watchdog

import (
	"context"
	"errors"
	"os"
	"time"
)

// repeatPause is the time within which signals count as one. Programs such as timeout(1) send
// theirs to the process and again to its group.
const repeatPause = 20 * time.Millisecond

// The causes of an exit after a signal.
var (
	ErrSecondSignal = errors.New("interrupted again; exiting immediately")
	ErrTimeout      = errors.New("the shutdown did not finish in time; exiting without waiting for it")
)

// exitKey is the context's key for the function that exits.
type exitKey struct{}

// Start returns a context that is canceled at the first signal, and that [Arm] accepts. It calls exit when `limit` has
// passed since that signal, or at the next one. The watch of the signals lasts until parent ends.
func Start(parent context.Context, signals <-chan os.Signal, limit time.Duration, exit func(cause error)) context.Context {
	ctx, cancel := context.WithCancel(context.WithValue(parent, exitKey{}, exit))
	go func() {
		defer cancel()
		var first time.Time
		for {
			select {
			case <-parent.Done():
				return
			case <-signals:
			}
			if first.IsZero() {
				first = time.Now()
				Arm(ctx, limit, ErrTimeout)
				cancel()
			} else if time.Since(first) > repeatPause {
				exit(ErrSecondSignal)
			}
		}
	}()
	return ctx
}

// Arm makes the process exit with `cause` when `limit` has passed, unless disarm is called before. It never
// blocks. It does nothing unless ctx descends from the result of [Start].
func Arm(ctx context.Context, limit time.Duration, cause error) (disarm func()) {
	exit, watched := ctx.Value(exitKey{}).(func(error))
	if !watched {
		return func() {}
	}
	timer := time.AfterFunc(limit, func() { exit(cause) })
	return func() { timer.Stop() }
}
