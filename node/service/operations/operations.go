// Package operations has what the operator and the backups ask of a cluster: its status, its members and their drives,
// its settings, webhooks and events, where content is stored, the feed of the log, and the handover to a standby.
//
// An operation that takes an [accounts.Caller] checks that caller's permission itself.
package operations

import (
	"context"
	"log/slog"
	"sync"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/backupschedule"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/drivemanager"
	"ringbin/node/internal/keyring"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/membermanager"
	"ringbin/node/internal/monitor"
	"ringbin/node/openid"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
)

// Config has the node's options that decide what [Service.Init] sets up and reports.
type Config struct {
	PasteBaseURL string
	SMTPHost     string
	OIDC         openid.Config

	// ExtraScopes of the S3 key, and the setting cors_origins, are stored together with the first account.
	ExtraScopes, CORSOrigins []string
}

// Options are the dependencies of a [Service].
type Options struct {
	View   *localview.View
	Config Config

	State    *state.State
	Reads    *consensus.ReadBarrier
	Clock    *consensus.Clock
	Peers    *peer.Client
	Trust    *cluster.Trust
	Keys     *keyring.Keyring
	Store    *blob.Store
	Replicas *replica.Replicator
	Drives   *drivemanager.Manager
	Backups  *backupschedule.Scheduler
	Reporter *monitor.Reporter
	Monitor  *monitor.Monitor
	Manager  *membermanager.Manager
	Accounts *accounts.Service
	Content  *content.Service
}

// Service carries out the operations on one node.
type Service struct {
	view   *localview.View
	fsm    *meta.FSM
	logger *slog.Logger
	config Config

	state    *state.State
	reads    *consensus.ReadBarrier
	clock    *consensus.Clock
	peers    *peer.Client
	trust    *cluster.Trust
	keys     *keyring.Keyring
	store    *blob.Store
	replicas *replica.Replicator
	drives   *drivemanager.Manager
	backups  *backupschedule.Scheduler
	reporter *monitor.Reporter
	monitor  *monitor.Monitor
	manager  *membermanager.Manager
	accounts *accounts.Service
	content  *content.Service

	snapshots *backupSnapshots
	stored    *storedCounter
	last      lastService
}

// New returns the service. The caller must start [Service.Run].
func New(o Options) *Service {
	return &Service{
		view:   o.View,
		fsm:    o.View.FSM,
		logger: o.View.Logger,
		config: o.Config,

		state:    o.State,
		reads:    o.Reads,
		clock:    o.Clock,
		peers:    o.Peers,
		trust:    o.Trust,
		keys:     o.Keys,
		store:    o.Store,
		replicas: o.Replicas,
		drives:   o.Drives,
		backups:  o.Backups,
		reporter: o.Reporter,
		monitor:  o.Monitor,
		manager:  o.Manager,
		accounts: o.Accounts,
		content:  o.Content,

		snapshots: &backupSnapshots{},
		stored:    newStoredCounter(o.View, o.State.Now),
	}
}

// Run does the work that outlives a request until ctx ends: it counts the cluster's content, and releases the
// snapshots of backups that have become idle.
func (s *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { s.snapshots.run(ctx) })
	wg.Go(func() { s.stored.run(ctx) })
	wg.Wait()
}
