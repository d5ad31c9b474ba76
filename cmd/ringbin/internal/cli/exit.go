package cli

import (
	"context"
	"time"

	"ringbin/cmd/ringbin/internal/watchdog"
	"ringbin/node/backup"
)

// Time limits for stopping. Only the watchdog enforces them, so nothing else needs to give up on a step that hangs.
const (
	CloseWithin = 30 * time.Second // total time to stop
	CloseRest   = 5 * time.Second  // the last part of CloseWithin, for closing files if requests did not finish

	ExitWithin = CloseWithin - LastLineWait // until the watchdog begins to exit
)

// LastLineWait is how long a forced exit waits for standard error to take its message.
const LastLineWait = 500 * time.Millisecond

// ExitIfFull returns a context for the package backup that makes the process exit if a database finds its volume full,
// because that would wait indefinitely. The functions in `before` run first.
func ExitIfFull(ctx context.Context, before ...func()) context.Context {
	var watched context.Context
	watched = backup.WithOnFatal(ctx, func(err error) {
		for _, f := range before {
			f()
		}
		watchdog.Arm(ctx, CloseRest, err) // the disk may hang
		backup.PrepareExit(watched)
		watchdog.Arm(ctx, 0, err)
		<-ctx.Done() // the database must not go on before the process has exited
	})
	return watched
}
