package backup

import (
	"context"
	"time"

	"ringbin/node/internal/periodic"
	"ringbin/storage"
)

const (
	lockTries      = 20 // they outlast the interval between two segments
	lockRetryPause = time.Second
)

// RetryWhileInUse repeats work while another process briefly holds the lock of a directory: a previous leader or an old
// primary that stores its last writes, or a schedule whose attempt is about to be refused.
func RetryWhileInUse(ctx context.Context, work func(context.Context) error) error {
	for try := 1; ; try++ {
		err := work(ctx)
		if storage.CodeOf(err) != codeInUse || try == lockTries {
			return err
		}
		if err := periodic.Sleep(ctx, lockRetryPause); err != nil {
			return err
		}
	}
}
