package serve

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"ringbin/api"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/watchdog"
	"ringbin/node"
	"ringbin/storage"
)

// faultDrain is the time for current requests after a fault; some may hang.
const faultDrain = 5 * time.Second

// openWatchedNode opens a node, and arms the watchdog at its first fault, which may come while it is still opening.
func openWatchedNode(ctx context.Context, cfg node.Config) (*node.Node, error) {
	var first sync.Once
	cfg.OnFatal = func(err error) {
		stillWorks := errors.Is(err, node.ErrReopen) || errors.Is(err, node.ErrLeft) // such a node still works until it is closed
		if !stillWorks {
			first.Do(func() { watchdog.Arm(ctx, faultDrain+cli.CloseRest, withExitCode(err)) })
		}
	}
	n, err := node.Open(ctx, cfg, api.New)
	return n, withExitCode(err)
}

// withExitCode gives the reason why a node has stopped its exit code.
func withExitCode(err error) error {
	if errors.Is(err, node.ErrRemoved) {
		return exitcode.Attach(exitcode.Removed, err)
	}
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Kind == storage.KindCorrupt && e.Text != "" { // it names a damaged file
		return exitcode.Attach(exitcode.Config, err)
	}
	return err
}

// closeStoppedNode closes a node that has stopped for the reason `why`. Unless the caller should open it
// again, it returns the error with which the process exits.
func closeStoppedNode(ctx context.Context, n *node.Node, log *slog.Logger, why error) (reopen bool, err error) {
	disarm := watchdog.Arm(ctx, cli.ExitWithin, watchdog.ErrTimeout)
	defer disarm()

	switch {
	case errors.Is(why, node.ErrReopen):
		err = closeNode(n, cli.CloseWithin-cli.CloseRest)
		return err == nil && ctx.Err() == nil, err
	case errors.Is(why, node.ErrLeft):
		log.Info("left the cluster: this node's data directory can be wiped")
		return false, closeNode(n, cli.CloseWithin-cli.CloseRest)
	}

	if err := closeNode(n, faultDrain); err != nil {
		log.Warn("not closed cleanly after the fault", "err", err)
	}
	return false, withExitCode(why)
}

// closeReplacedNode returns errReplaced once the data directory is free for a standby.
func closeReplacedNode(ctx context.Context, n *node.Node) error {
	disarm := watchdog.Arm(ctx, cli.ExitWithin, watchdog.ErrTimeout)
	defer disarm()

	err := closeNode(n, faultDrain)
	if err != nil && !errors.Is(err, node.ErrBackupBehind) { // the backups now belong to the other site
		return err
	}
	return errReplaced
}

// closeNode closes a node and gives running requests the duration `drain` to finish. It may never return after
// a disk error.
func closeNode(n *node.Node, drain time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), drain)
	defer cancel()
	return n.Close(ctx)
}
