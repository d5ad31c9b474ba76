package main

import (
	"context"
	"time"

	"ringbin/cmd/ringbin/internal/watchdog"
	"ringbin/node/backup"
)

// Time limits for stopping. Only the watchdog enforces them, so nothing else needs to give up on a step that hangs.
const (
	closeWithin = 30 * time.Second // total time to stop
	closeRest   = 5 * time.Second  // the last part of closeWithin, for closing files if requests did not finish

	exitWithin = closeWithin - lastLineWait // until the watchdog begins to exit
)

// lastLineWait is how long a forced exit waits for standard error to take its message.
const lastLineWait = 500 * time.Millisecond

// exitIfFull returns a context for the package backup that makes the process exit if a database finds its volume full,
// because that would wait indefinitely. The functions in `before` run first.
func exitIfFull(ctx context.Context, before ...func()) context.Context {
	return backup.WithOnFatal(ctx, func(err error) {
		for _, f := range before {
			f()
		}
		watchdog.Arm(ctx, 0, err)
		<-ctx.Done() // the database must not go on before the process has exited
	})
}
