package backup

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// RestoreOptions are the options of [Restore].
type RestoreOptions struct {
	Dir    string // location of the backup: a directory, or s3:URL/BUCKET/PREFIX
	Access Access
	// Name and Index select the moment of a snapshot, and At any moment: a time, [Latest], or the name of a backup or a
	// [Point]. The default is Latest. An earlier moment keeps the restrictions that the target knows of.
	Name    string
	Index   uint64
	At      string
	DataDir string // of the new node; it must have no data of a node, but may have an unfinished restore
	// Drives receive the large blobs. Each must have a marker that no node has claimed. Intact files that
	// they already have are reused.
	Drives []string
	// AllowLost continues if blobs of the backup are missing or damaged. Their
	// references are restored, but reading them fails.
	AllowLost bool
	// AllowLostHistory continues if a part of the target after the moment cannot be read. The restrictions in that part
	// are lost, and Latest means the last moment before it.
	AllowLostHistory bool
	// Secret is the cluster secret; if empty, SecretFile is read. A backup with S3 keys or other sealed data needs it.
	Secret     []byte
	SecretFile string
	// AllowLostSecret continues if that secret does not unseal all of that. It is restored, but
	// using it fails until the nodes have the right secret.
	AllowLostSecret bool
	Logger          *slog.Logger
	// RaftLog is the kind of the new node's Raft log. It is for simulations; "": bolt.
	RaftLog cluster.LogKind

	// OutageWait is how long the restore waits for a backup that has become unreachable; 0: a few seconds.
	OutageWait time.Duration
	// Progress is called often, and Notice with what the operator should know before the end. Both may be nil, and
	// no calls overlap.
	Progress func(RestoreProgress)
	Notice   func(text string)

	secretOnce func() (*cluster.Trust, error) // see withSecretReadOnce
}

// RestoreReport describes the new cluster.
type RestoreReport struct {
	Node      storage.NodeID `json:"node"`
	Cluster   string         `json:"cluster_id"` // id of the new cluster
	From      string         `json:"from_cluster_id"`
	Index     uint64         `json:"index"` // of the backup
	Epoch     uint64         `json:"epoch"`
	Counts    meta.Counts    `json:"counts"`
	Blobs     int64          `json:"blobs"`
	BlobBytes int64          `json:"blob_bytes"`
	// Reused counts the part of Blobs that was intact on the drives or left by an earlier run, and was not read from the backup.
	Reused      int64         `json:"reused_blobs"`
	ReusedBytes int64         `json:"reused_bytes"`
	Lost        []storage.CID `json:"lost"`
	// PausedWebhooks are the S3 event targets to which the new cluster posts nothing until the operator resumes them.
	PausedWebhooks []string `json:"paused_targets"`
	// DigestPaused is set if the expiry digest is paused in the same way.
	DigestPaused bool `json:"digest_paused,omitempty"`
	// LostSecrets are the cluster secrets that encrypted objects need, and that the restore did not have.
	LostSecrets SecretNumbers `json:"lost_secrets,omitempty"`
	// NeededSecrets are those that S3 keys and other stored secrets need, and that the restore did not have.
	NeededSecrets SecretNumbers `json:"needed_secrets,omitempty"`
	// Resumed is true if an earlier run has begun the restore.
	Resumed bool `json:"resumed,omitempty"`
	// PendingDeletions are the accounts whose deletion the new cluster resumes after a new grace period.
	PendingDeletions []PendingDeletion `json:"pending_deletions,omitempty"`
	Point            *Point            `json:"point"`
}

// PendingDeletion is an account that was being deleted at the time of the backup.
type PendingDeletion struct {
	Account string `json:"account"`
	Email   string `json:"email,omitempty"`
	Started bool   `json:"started"` // the backup lacks some of its data
}

// accountsPerPage is how many accounts a restore reads at a time.
const accountsPerPage = 1000

func findPendingDeletions(fsm *meta.FSM) (pending []PendingDeletion, _ error) {
	for cursor := ""; ; {
		page, next, err := fsm.Accounts(cursor, accountsPerPage)
		for _, a := range page {
			if a.IsBeingDeleted() {
				pending = append(pending, PendingDeletion{a.ID, a.Email, a.Deletion.Started})
			}
		}
		if cursor = next; err != nil || next == "" {
			return pending, err
		}
	}
}

// Restore makes the data directory of a new cluster with one node from a backup. The node
// starts like any other, and others can join it. The new cluster treats the nodes of the backed-up
// cluster as permanently removed. Until the directory is complete, no node starts in it, and another
// call continues with the content that it has.
func Restore(ctx context.Context, o RestoreOptions) (RestoreReport, error) {
	if o.DataDir == "" {
		return RestoreReport{}, storage.Invalid("backup.Restore", "", "data-dir", "required")
	}
	r := &restore{o: o.withSecretReadOnce(), fs: datadir.InheritingFS(vfs.Default), meter: restoreMeter{o: &o}}
	r.mayCompress = mayCompressContent(o)
	err := datadir.CheckRestorable(r.fs, o.DataDir)
	if err != nil {
		return RestoreReport{}, err
	}
	earlier := datadir.PeekIdentity(o.DataDir)
	if r.markers, err = readUsableMarkers(o, earlier.Node); err != nil {
		return RestoreReport{}, err
	}

	if r.target, err = openTarget(o.Dir, o.Access, o.Logger); err != nil {
		return RestoreReport{}, err
	}
	defer r.files.close()
	if err := r.findBackup(ctx, earlier.Restore.Source == o.Dir); err != nil {
		return RestoreReport{}, err
	}
	err = r.files.withLock(ctx, reading, r.run)
	return r.report, err
}

// newRestoredIdentity returns the identity of a new cluster's first node while its restore is unfinished.
func newRestoredIdentity() datadir.Identity {
	node := datadir.NewNodeID()
	return datadir.Identity{Format: datadir.FormatRestoring, Node: node, Incarnation: 1, Cluster: cluster.DeriveID([]storage.NodeID{node})}
}

// writeRaftLog makes the state that of a new cluster, and stores it as the first snapshot of its node. It returns the
// identity with which that node can start.
func (r *restore) writeRaftLog(fsm *meta.FSM) (datadir.Identity, error) {
	if err := r.beginEpoch(fsm); err != nil {
		return datadir.Identity{}, err
	}
	state, err := fsm.Snapshot()
	if err != nil {
		return datadir.Identity{}, storage.E("backup.writeRaftLog", storage.KindInternal, err)
	}

	// Write only the Raft log with a snapshot. When the node starts, it restores the
	// metadata from there.
	id := datadir.Identity{Format: datadir.FormatForLevel(fsm.Level()), Node: r.report.Node, Incarnation: 1, Cluster: r.report.Cluster, Join: new(string)}
	log := cluster.LogOptions{Dir: filepath.Join(r.o.DataDir, datadir.Raft), Kind: r.o.RaftLog, Logger: r.logger}
	return id, cluster.BootstrapFromState(log, []storage.NodeID{id.Node}, fsm.AppliedIndex(), max(fsm.AppliedTerm(), 1), state)
}

// beginEpoch applies the entry that founds the new cluster, which also raises the level, and reports its effects.
func (r *restore) beginEpoch(fsm *meta.FSM) error {
	self := meta.Node{ID: r.report.Node, Incarnation: 1, Capacity: storage.DefaultCapacity}
	reason := fmt.Sprintf("restored from a backup of cluster %s at index %d", r.report.From, r.report.Index)
	begin := meta.NewEpoch{Node: self, Reason: reason, Former: r.report.From}
	_, epoch, err := stores.NewEpochEntry(fsm, begin, fsm.AppliedIndex()+1, fsm.AppliedTerm())
	if err != nil {
		return err
	}
	r.report.Epoch = epoch.Number

	if r.report.PausedWebhooks, err = stores.PausedWebhooks(fsm); err != nil {
		return err
	}
	if r.report.DigestPaused, err = fsm.IsDigestPaused(); err != nil {
		return err
	}
	r.report.PendingDeletions, err = findPendingDeletions(fsm)
	return err
}

// writeTemporaryNode makes a data directory without content from a state, whose cluster and index are in `origin`.
func writeTemporaryNode(dataDir string, fsm *meta.FSM, origin RestoreReport, logger *slog.Logger) error {
	id := newRestoredIdentity()
	origin.Node, origin.Cluster = id.Node, id.Cluster
	r := &restore{target: &target{logger: logger}, o: RestoreOptions{DataDir: dataDir}, report: origin}
	id, err := r.writeRaftLog(fsm)
	if err != nil {
		return err
	}
	if err := fsm.CopyTo(filepath.Join(dataDir, datadir.Meta)); err != nil { // so that the node need not load its snapshot
		return err
	}
	return datadir.WriteIdentity(vfs.Default, dataDir, id)
}
