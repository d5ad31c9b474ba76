package cli

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"ringbin/cmd/internal/exitcode"
)

// Interruption records what a signal has cut off.
type Interruption struct{ cutWrite atomic.Bool }

type interruptionKey struct{}

// WithInterruption returns a context in which the clients of a command report the requests that its cancellation cuts off.
func WithInterruption(ctx context.Context) (context.Context, *Interruption) {
	i := new(Interruption)
	return context.WithValue(ctx, interruptionKey{}, i), i
}

// noteAttempt is called at the end of each attempt of a request.
func noteAttempt(ctx context.Context, method string) {
	i, found := ctx.Value(interruptionKey{}).(*Interruption)
	isWrite := method != http.MethodGet && method != http.MethodHead
	if found && isWrite && ctx.Err() != nil {
		i.cutWrite.Store(true)
	}
}

// Err returns the error of the interrupted command. A node may finish a write although its client has gone, so the
// command's own report can lack some.
func (i *Interruption) Err() error {
	message := "interrupted"
	if i.cutWrite.Load() {
		message += "; changes that were in progress may have been made, although they are not reported above"
	}
	return exitcode.Attach(exitcode.Interrupted, errors.New(message))
}
