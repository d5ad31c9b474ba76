package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
	"ringbin/storage/meta"
)

// RestoreOptions are the options of [Restore].
type RestoreOptions struct {
	Dir    string // location of the backup: a directory, or s3:URL/BUCKET/PREFIX
	Access Access
	Name   string // of the backup to restore; without Name and Index, the newest complete one is restored
	Index  uint64 // selects the backup by its Raft index
	// At selects a moment instead: a time, [Latest], or the name of a backup or a [Point]. The state then keeps the
	// protections of the target's newest one.
	At      string
	DataDir string // of the new node; it must be empty or not exist
	// Drives receive the large blobs. Each must have a marker that no node has claimed. Intact files that
	// they already have are reused.
	Drives []string
	// AllowLost continues if blobs of the backup are missing or damaged. Their
	// references are restored, but reading them fails.
	AllowLost bool
	// Secret is the cluster secret; if empty, SecretFile is read. Only a backup with master keys (SSE-S3) needs it.
	Secret     []byte
	SecretFile string
	// AllowLostSecret continues if that secret does not unseal all master keys. Their objects are restored, but
	// reading them fails until the nodes have the right secret.
	AllowLostSecret bool
	Logger          *slog.Logger
	// RaftLog is the kind of the new node's Raft log. It is for simulations; "": bolt.
	RaftLog cluster.LogKind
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
	// Reused counts the part of Blobs that was intact on the drives, and was not read from the backup.
	Reused      int64         `json:"reused_blobs"`
	ReusedBytes int64         `json:"reused_bytes"`
	Lost        []storage.CID `json:"lost"`
	Skipped     []string      `json:"skipped,omitempty"` // as in [VerifyReport]
	// PausedWebhooks are the S3 event targets to which the new cluster posts nothing until the operator resumes them.
	PausedWebhooks []string `json:"paused_targets"`
	// LostSecrets are the cluster secrets that encrypted objects need, and that the restore did not have.
	LostSecrets SecretNumbers `json:"lost_secrets,omitempty"`
	// PendingDeletions are the accounts whose deletion the new cluster resumes after a new grace period.
	PendingDeletions []PendingDeletion `json:"pending_deletions,omitempty"`
	// Point is the moment that At has selected. Without At, HasLog is true if a log continues the restored snapshot.
	Point  *Point `json:"point,omitempty"`
	HasLog bool   `json:"has_log,omitempty"`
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

// restoring is the suffix of a data directory that is being filled.
const restoring = ".restoring"

// Restore makes the data directory of a new cluster with one node from a backup. The node
// starts like any other, and others can join it. The new cluster treats the nodes of the backed-up
// cluster as permanently removed. The directory is built under a temporary name, and renamed when
// it is complete.
func Restore(ctx context.Context, o RestoreOptions) (RestoreReport, error) {
	const op = "backup.Restore"
	if o.DataDir == "" {
		return RestoreReport{}, storage.Invalid(op, "", "data-dir", "required")
	}
	if entries, err := os.ReadDir(o.DataDir); err == nil && len(entries) > 0 {
		return RestoreReport{}, &storage.Error{Op: op, Kind: storage.KindConflict, Text: fmt.Sprintf("%s is not empty: restore the backup to a new directory", o.DataDir)}
	}
	markers, err := readUnclaimedMarkers(o)
	if err != nil {
		return RestoreReport{}, err
	}
	r := &restore{o: o, dir: filepath.Clean(o.DataDir) + restoring, markers: markers}
	err = withArchiveForReading(ctx, o.Dir, o.Access, o.Logger, func(ctx context.Context, a *archive) error {
		r.archive = a
		if err := r.run(ctx); err != nil {
			return errors.Join(err, os.RemoveAll(r.dir), r.releaseDrives())
		}
		return nil
	})
	return r.report, err
}

// restore is a restore in progress.
type restore struct {
	*archive

	o       RestoreOptions
	dir     string
	markers []drive.Marker // of o.Drives, before the restore
	missing []storage.CID  // the blobs that the backup is known to lack, sorted
	level   meta.Level     // of the new cluster
	report  RestoreReport
	mu      sync.Mutex // protects report while blobs are read
}

func (r *restore) run(ctx context.Context) error {
	const op = "backup.run"
	var v VerifyReport
	fsm, past, err := r.openSelected(ctx, selection{r.o.Name, r.o.Index}, r.o.At, &v)
	if err != nil {
		return err
	}
	if len(v.Problems) > 0 {
		if fsm != nil {
			err = fsm.Close()
		}
		text := "the backup is damaged: " + v.Problems[0] + `. Select an older one from "ringbin backup list" with --backup-name`
		return errors.Join(&storage.Error{Op: op, Kind: storage.KindCorrupt, Text: text}, err)
	}
	lostSecrets, err := r.o.checkMasterKeys(fsm.MasterKeys())
	switch {
	case err != nil:
	case past != nil:
		err = past.protect(ctx)
	case v.Burned != nil:
		_, err = fsm.BurnNotesWithout(r.newReplay(fsm, v.Manifest).burned)
	}
	if err != nil {
		return errors.Join(err, fsm.Close())
	}
	if err := errors.Join(os.RemoveAll(r.dir), durable.MkdirAll(vfs.Default, r.dir)); err != nil {
		return errors.Join(storage.E(op, storage.KindInternal, err), fsm.Close())
	}
	self := newFirstNode()
	r.report = RestoreReport{
		Node: self.ID, Cluster: cluster.DeriveID([]storage.NodeID{self.ID}), From: v.Cluster, Index: v.Index, Counts: v.Counts, Lost: []storage.CID{},
		Skipped: v.Skipped, PausedWebhooks: []string{}, LostSecrets: lostSecrets, Point: v.Point, HasLog: v.Log != "",
	}
	r.missing = v.Missing
	err = r.writeDataDir(ctx, fsm, self)
	if err = errors.Join(err, fsm.Close()); err != nil {
		return err
	}
	return r.finalizeDataDir()
}

func newFirstNode() meta.Node {
	return meta.Node{ID: datadir.NewNodeID(), Incarnation: 1, Capacity: storage.DefaultCapacity}
}

// writeDataDir writes all files of the new data directory except node.json.
func (r *restore) writeDataDir(ctx context.Context, fsm *meta.FSM, self meta.Node) error {
	const op = "backup.writeDataDir"
	if err := r.restoreBlobs(ctx, fsm); err != nil {
		return err
	}
	if len(r.report.Lost) > 0 && !r.o.AllowLost {
		return &storage.Error{
			Op: op, Kind: storage.KindCorrupt,
			Text: fmt.Sprintf("%d blobs of the backup are missing or corrupt, starting with %s: use --allow-lost to restore the rest", len(r.report.Lost), r.report.Lost[0]),
		}
	}
	return r.writeRaftLog(fsm, self)
}

// writeRaftLog makes the state that of a new cluster, and stores it as the first snapshot of its node.
func (r *restore) writeRaftLog(fsm *meta.FSM, self meta.Node) error {
	const op = "backup.writeRaftLog"
	reason := fmt.Sprintf("restored from a backup of cluster %s at index %d", r.report.From, r.report.Index)
	begin := meta.NewEpoch{Node: self, Reason: reason, Former: r.report.From}
	_, epoch, err := stores.NewEpochEntry(fsm, begin, fsm.AppliedIndex()+1, fsm.AppliedTerm())
	if err != nil {
		return err
	}
	r.level, r.report.Epoch = fsm.Level(), epoch.Number // a new epoch raises the level
	webhooks, err := fsm.Webhooks()
	if err != nil {
		return err
	}
	for _, t := range webhooks {
		if t.Paused {
			r.report.PausedWebhooks = append(r.report.PausedWebhooks, t.Name)
		}
	}
	if r.report.PendingDeletions, err = findPendingDeletions(fsm); err != nil {
		return err
	}
	state, err := fsm.Snapshot()
	if err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	// Write only the Raft log with a snapshot. When the node starts, it restores the
	// metadata from there.
	log := cluster.LogOptions{Dir: filepath.Join(r.dir, datadir.Raft), Kind: r.o.RaftLog, Logger: r.logger}
	return cluster.BootstrapFromState(log, []storage.NodeID{self.ID}, fsm.AppliedIndex(), max(fsm.AppliedTerm(), 1), state)
}

func (r *restore) restoreBlobs(ctx context.Context, fsm *meta.FSM) error {
	store, err := stores.OpenBlobs(filepath.Join(r.dir, datadir.Blobs), r.report.Node, r.o.Drives, r.logger) // a store outlives the call that opens it
	if err != nil {
		return err
	}
	store.ExpectRename(datadir.PathForMarkers(vfs.Default, r.o.DataDir))
	mark := blob.Mark{Generation: fsm.AppliedIndex() + 1, Time: fsm.Times().Running}
	if err := r.prepareDrives(ctx, store, fsm, mark); err != nil {
		return errors.Join(err, store.Close())
	}
	err = forEachLiveBlobParallel(ctx, fsm, func(ctx context.Context, cid storage.CID) error { return r.restoreBlob(ctx, store, fsm, cid, mark) })
	slices.SortFunc(r.report.Lost, storage.CID.Compare)
	if err == nil {
		err = requireDrivesOK(store)
	}
	return errors.Join(err, store.Close())
}

func (r *restore) restoreBlob(ctx context.Context, store *blob.Store, fsm *meta.FSM, cid storage.CID, mark blob.Mark) error {
	if info, held, err := store.Stat(cid); err != nil || held && !info.Corrupt {
		return err // prepareDrives has hashed and counted the file
	}
	err := r.readFile(ctx, r.blobName(cid), func(content io.Reader) error {
		_, err := store.Put(ctx, cid, content, mark) // Put checks the bytes against the CID
		if kind := storage.KindOf(err); err == nil || kind == storage.KindFull || kind == storage.KindInternal {
			return err // nil or a local disk error; any other error means that the backup's file is damaged
		}
		return storage.E("backup.restoreBlob", storage.KindCorrupt, err)
	})
	if err != nil && !isMissingOrCorrupt(err) { // a failure of the backup's storage does not mean that the blob is lost
		return err
	}
	inShards := err != nil && hasIntactShards(ctx, store, fsm, cid)
	r.mu.Lock()
	defer r.mu.Unlock()
	if inShards {
		r.report.Reused++
		r.report.ReusedBytes += cid.Size()
	} else if err != nil {
		r.logger.Warn("content is missing or corrupt in the backup", "blob", cid, "err", err)
		r.report.Lost = append(r.report.Lost, cid)
		return nil
	}
	r.report.Blobs++
	r.report.BlobBytes += cid.Size()
	return nil
}

// finalizeDataDir writes node.json and gives the directory its final name.
func (r *restore) finalizeDataDir() error {
	const op = "backup.finalizeDataDir"
	id := datadir.Identity{Format: datadir.FormatForLevel(r.level), Node: r.report.Node, Incarnation: 1, Cluster: r.report.Cluster, Join: new(string)}
	if err := datadir.WriteIdentity(vfs.Default, r.dir, id); err != nil {
		return err
	}
	path := filepath.Clean(r.o.DataDir)
	err := os.Remove(path) // the data directory may already exist, empty
	if err == nil || errors.Is(err, os.ErrNotExist) {
		err = durable.Rename(vfs.Default, r.dir, path)
	}
	return storage.Wrap(op, storage.KindInternal, err)
}
