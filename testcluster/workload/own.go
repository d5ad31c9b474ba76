package workload

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"ringbin/testcluster/testenv"
)

// returnWait is how long a step gets to return after its context has expired.
const returnWait = 5 * time.Second

// AddClient starts a client of the test's own, which calls `step` repeatedly. It pauses and stops with the other clients.
func (w *Clients) AddClient(name string, step func(context.Context) error, onFailure func()) {
	w.startClient(func(*worker) error {
		if err := runStep(step); err != nil {
			onFailure()
			return fmt.Errorf("%s: %w", name, err)
		}
		time.Sleep(tryPause) // a step that never waits would starve the nodes, and stop virtual time
		return nil
	})
}

// runStep turns every way in which a step can go wrong into an error, so that the test can still report its faults.
func runStep(step func(context.Context) error) error {
	limit := testenv.Scale(giveUpAfter)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()

	result := make(chan error, 1)
	go func() {
		err := errors.New("the function exited its goroutine, as t.Fatal does: return an error instead")
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
			result <- err
		}()
		err = step(ctx)
	}()

	var err error
	select {
	case err = <-result:
	case <-time.After(limit + returnWait):
	}
	if ctx.Err() != nil {
		return errors.Join(fmt.Errorf("one call took more than %v: the function must perform one operation and return", limit), err)
	}
	return err
}
