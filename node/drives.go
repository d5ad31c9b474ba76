package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/replica"
)

// defaultDriveCheckEvery is how often a node looks for its drives that are out of service.
const defaultDriveCheckEvery = 10 * time.Second

// driveManager enables the store's index, and attaches drives.
type driveManager struct {
	view     *localview.View
	store    *blob.Store
	replicas *replica.Replicator
	every    time.Duration
}

func newDriveManager(v *localview.View, store *blob.Store, replicas *replica.Replicator, every time.Duration) *driveManager {
	return &driveManager{view: v, store: store, replicas: replicas, every: cmp.Or(every, defaultDriveCheckEvery)}
}

// run must begin after the cluster has reached the floor, because a release before 1.1.0 cannot take back a store with an
// index. It returns when ctx ends.
func (m *driveManager) run(ctx context.Context) {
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
func (m *driveManager) attachNewDrives(ctx context.Context) {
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

// probeAndAttachDrives is like attachNewDrives, but first tests the drives in service, which wakes them. If
// any file is missing or bad, it also has the drives scanned, because the operator may just have put it back. That
// includes content that only peers miss: a node that owns no shard of it may have got an old replica back.
func (m *driveManager) probeAndAttachDrives(ctx context.Context, lostOnPeers bool) {
	m.store.ProbeDrives()
	m.attachNewDrives(ctx)
	st := m.replicas.Status()
	unreadable := slices.ContainsFunc(m.store.Drives(), func(d storage.DriveStatus) bool { return d.Unreadable > 0 })
	if st.Lost+st.Corrupt+st.Missing > 0 || unreadable || lostOnPeers {
		m.store.RequestScans()
	}
	if st.Lost > 0 || m.store.HasAbsentCopies() { // the operator may have deleted the items
		m.replicas.ScheduleReconcile()
	}
}

// recordDriveEvents keeps the cluster's event log in step with this node's drives until ctx ends.
func (n *Node) recordDriveEvents(ctx context.Context) {
	if len(n.store.DrivePaths()) > 0 {
		events := &driveEvents{view: n.view, state: n.state, catchUp: n.reads.CatchUp, drives: n.store.Drives}
		periodic.Repeat(ctx, n.drives.every, n.driveChanges.Watch, events.recordChanges)
	}
}

// Drives returns the state of the node's drives. It causes no I/O on them.
func (n *Node) Drives() []storage.DriveStatus { return n.reporter.Drives() }

// ProbeDrives tests all drives now, which wakes idle ones. The node then knows of drives that were
// removed, exchanged or added while it had no reason to access them.
func (n *Node) ProbeDrives(ctx context.Context) {
	n.drives.probeAndAttachDrives(ctx, n.monitor.IsAnyContentLost())
}

// RemoveDrive starts moving the blobs off the drive at a path; [Node.Drives] shows the progress. If
// the drive is out of service, the node stops expecting it.
func (n *Node) RemoveDrive(path string) error { return n.store.RemoveDrive(path) }
