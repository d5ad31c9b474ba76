package node

import (
	"context"
	"time"

	"ringbin/node/backup"
)

// OpenPast starts a node on loopback that serves a past state from a backup, so that a command can copy data out of it.
// Its clock continues from that state, it reads content from the backup, and it neither repairs, deletes nor sends anything.
// Of cfg, the caller sets only the secret and the logger.
func OpenPast(ctx context.Context, cfg Config, past *backup.Past, handlers func(*Service) Handlers) (*Node, error) {
	const anyPort = "127.0.0.1:0"
	opened := time.Now()
	cfg.DataDir, cfg.HTTP, cfg.RPC, cfg.Gossip = past.DataDir, anyPort, anyPort, anyPort
	cfg.FreeFloorBytes, cfg.NoLibraryMetrics, cfg.past = -1, true, past
	cfg.Clock = func() time.Time { return past.Clock.Add(time.Since(opened)) }
	return Open(ctx, cfg, handlers)
}
