// Package requestlog logs requests that were made with a key, and all requests on bins of
// JSONBin. Each node logs the requests that it served. Queries search the logs of all nodes
// as one.
package requestlog

import (
	"context"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/apilog"
)

// Peers queries the logs of other nodes.
type Peers interface {
	RequestLogs(ctx context.Context, id storage.NodeID, query []byte) ([]byte, error)
}

// Options are the dependencies and settings of a Service.
type Options struct {
	State          *state.State
	Accounts       *accounts.Service
	Self           func() storage.NodeID
	Peers          Peers
	FS             vfs.FS
	Dir            string
	Log            apilog.Options
	CheckFreeSpace func() error // returns why the volume has no room for the log now, or nil
	Logger         *slog.Logger

	RetireEvery time.Duration // between deletions of old entries; 0: an hour
}

// Service logs requests and searches the logs.
type Service struct {
	state    *state.State
	accounts *accounts.Service
	self     func() storage.NodeID
	peers    Peers
	logger   *slog.Logger
	*requestLog
	usage usageCounts
}

// New opens this node's log of API requests and returns a Service. If the log can't be
// opened, the Service tries again later.
func New(o Options) *Service {
	log := openLog(o.FS, o.Dir, o.Self(), o.Log, o.State.Now, o.CheckFreeSpace)
	log.retireEvery = o.RetireEvery
	return &Service{
		state: o.State, accounts: o.Accounts, self: o.Self, peers: o.Peers, logger: o.Logger,
		requestLog: log,
	}
}
