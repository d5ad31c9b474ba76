// Package drivemanager keeps a node's drives in service: it attaches them, tests them on request, and records their
// outages in the cluster's event log.
package drivemanager

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringbin/node/internal/consensus"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/monitor"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/replica"
	"ringbin/storage/watch"
)

// defaultDriveCheckEvery is how often a node looks for its drives that are out of service.
const defaultDriveCheckEvery = 10 * time.Second

// Options are the dependencies of a [Manager].
type Options struct {
	View *localview.View

	Store      *blob.Store
	Replicas   *replica.Replicator
	State      *state.State
	Reads      *consensus.ReadBarrier
	Monitor    *monitor.Monitor
	Changes    *watch.List   // notified when the state of a drive may have changed
	CheckEvery time.Duration // between two looks at the drives that are out of service; 0: 10 s
}

// Manager enables the store's index, and attaches drives.
type Manager struct {
	view *localview.View

	store    *blob.Store
	replicas *replica.Replicator
	state    *state.State
	reads    *consensus.ReadBarrier
	monitor  *monitor.Monitor
	changes  *watch.List
	every    time.Duration
}

// New returns the manager of a node's drives.
func New(o Options) *Manager {
	return &Manager{
		view:     o.View,
		store:    o.Store,
		replicas: o.Replicas,
		state:    o.State,
		reads:    o.Reads,
		monitor:  o.Monitor,
		changes:  o.Changes,
		every:    cmp.Or(o.CheckEvery, defaultDriveCheckEvery),
	}
}

// Run attaches the drives until ctx ends. It must begin after the cluster has reached the floor, because a release before
// 1.1.0 cannot take back a store with an index.
func (m *Manager) Run(ctx context.Context) {
	for {
		m.attachNewDrives(ctx)
		if len(m.store.DrivePaths()) == 0 && m.store.IndexStatus().Enabled {
			return
		}

		select {
		case <-ctx.Done():
			return
		case <-time.After(m.every):
		}
	}
}

// attachNewDrives attaches the drives that are new or have returned.
func (m *Manager) attachNewDrives(ctx context.Context) {
	if !m.view.HasJoined() || !m.view.HasReachedFloor() {
		return
	}

	if err := m.store.EnableIndex(); err != nil {
		m.view.Logger.Error("cannot enable the blob index", "err", err)
		return
	}

	m.store.MoveMediumBlobs(m.view.FSM.Settings().MediumBlobsOnDrives)
	m.store.AttachAndRefreshDrives(ctx, blob.Membership{Cluster: m.view.ClusterID(), Node: m.view.SelfID(), WasRemoved: m.view.WasRemoved})
}

// Probe tests the drives in service, which wakes them, and attaches those that are new or have returned. If
// any file is missing or bad, it also has the drives scanned, because the operator may just have put it back. That
// includes content that only peers miss: a node that owns no shard of it may have got an old replica back.
func (m *Manager) Probe(ctx context.Context) {
	lostOnPeers := m.monitor.IsAnyContentLost()
	m.store.ProbeDrives()
	m.attachNewDrives(ctx)

	st := m.replicas.Status()
	unreadable := slices.ContainsFunc(m.store.Drives(), func(d storage.DriveStatus) bool { return d.Unreadable > 0 })
	lacksCopies := st.Lost+st.Corrupt+st.Missing > 0
	if lacksCopies || unreadable || lostOnPeers {
		m.store.RequestScans()
	}

	if st.Lost > 0 || m.store.HasAbsentCopies() { // the operator may have deleted the items
		m.replicas.ScheduleReconcile()
	}
}

// RecordEvents keeps the cluster's event log in step with this node's drives until ctx ends.
func (m *Manager) RecordEvents(ctx context.Context) {
	if len(m.store.DrivePaths()) == 0 {
		return
	}

	events := &driveEvents{view: m.view, state: m.state, catchUp: m.reads.CatchUp, drives: m.store.Drives}
	periodic.Repeat(ctx, m.every, m.changes.Watch, events.recordChanges)
}
