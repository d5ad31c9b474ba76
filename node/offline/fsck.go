package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
	"ringbin/storage/pebbledb"
	"ringbin/storage/table"
)

// FsckOptions are the options of [Fsck].
type FsckOptions struct {
	DataDir string
	Blobs   bool // also read and hash every blob
	Logger  *slog.Logger
	// Problem is called with one line for each problem when it is found; it may be
	// nil.
	Problem func(string)
}

// FsckReport is the result of [Fsck].
type FsckReport struct {
	Node        storage.NodeID     `json:"node"`
	Cluster     string             `json:"cluster_id"`
	Incarnation uint64             `json:"incarnation"`
	Epoch       uint64             `json:"epoch"`
	Log         cluster.LogSummary `json:"log"`
	Applied     uint64             `json:"applied_index"`
	Counts      meta.Counts        `json:"counts"`
	Blobs       int64              `json:"blobs"` // copies that the store lists
	Hashed      int64              `json:"hashed_blobs"`
	HashedBytes int64              `json:"hashed_bytes"`
	Quarantined int64              `json:"quarantined"` // copies that failed an earlier check and are still bad; also in Problems
	// Orphans are copies without a live reference. They will be deleted and are no
	// problem.
	Orphans int64 `json:"orphans"`
	// Unheld are replicas and shards that the ring assigns to this node and that it does not have. They do not
	// count as damage if there are other nodes, from which repair fetches them.
	Unheld int64 `json:"owned_and_not_held"`
	// Drives are the node's drives. Each one that is out of service is a problem. Its blobs
	// could not be checked, and do not count as Unheld.
	Drives   []storage.DriveStatus `json:"drives,omitempty"`
	Problems []string              `json:"problems"`
	// Remedies say what to do about the problems.
	Remedies []string `json:"remedies,omitempty"`
	// NotStarted is set for a restored node before its first start. Its metadata exists only as a Raft snapshot, of which
	// the checksum was verified. Epoch, Applied, Counts, Orphans and Unheld are then 0.
	NotStarted bool `json:"not_started,omitempty"`
}

// Fsck checks a node's data directory while no node runs on it, and changes nothing. Damage is
// listed in the report. An error means that the directory could not be checked.
func Fsck(ctx context.Context, o FsckOptions) (FsckReport, error) {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	d, err := datadir.OpenExisting(o.DataDir)
	if err != nil && storage.KindOf(err) != storage.KindCorrupt {
		return FsckReport{Problems: []string{}}, err
	}
	f := &fsck{o: o, d: d, report: FsckReport{Problems: []string{}}}
	if err != nil {
		f.addProblem("%s", messageOf(err)) // without node.json it is unknown to which node the other files belong
		return f.report, nil
	}
	err = f.run(ctx)
	return f.report, errors.Join(err, d.Close())
}

type fsck struct {
	o      FsckOptions
	d      *datadir.Dir
	report FsckReport
	// cutShort is set if listing the blob store stopped early because of damaged data.
	cutShort bool
	denied   bool // the current check has lacked a permission
	// unopenable is the path of a database of the blob store that keeps a single node from starting.
	unopenable string
}

// addProblem adds a line to the report and calls FsckOptions.Problem.
func (f *fsck) addProblem(format string, args ...any) {
	line := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ")
	f.report.Problems = append(f.report.Problems, line)
	if f.o.Problem != nil {
		f.o.Problem(line)
	}
}

// messageOf prefers an error's text for users.
func messageOf(err error) string {
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text != "" {
		return e.Text
	}
	return err.Error()
}

// withRemedy runs a check, and adds a remedy for a file or folder to the report if the check finds a problem. A missing
// permission needs none.
func (f *fsck) withRemedy(name string, check func(), remedy func() string) {
	before := len(f.report.Problems)
	f.denied = false
	check()
	if len(f.report.Problems) > before && !f.denied {
		f.report.Remedies = append(f.report.Remedies, f.d.Path(name)+": "+remedy())
	}
}

// addOpenFailure reports a store that cannot be opened. A missing permission must not look like damage.
func (f *fsck) addOpenFailure(store string, err error) {
	if at, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(at, fs.ErrPermission) {
		f.denied = true
		f.addProblem("%s: %v, so it was not checked: run the command as root", store, at)
		return
	}
	f.addProblem("%s: %v", store, err)
}

func (f *fsck) run(ctx context.Context) error {
	f.checkIdentity()
	f.withRemedy(datadir.SecretFile, f.checkSecret, secretRemedy)
	f.withRemedy(datadir.DriveStamps, f.checkStamps, stampsRemedy)
	f.withRemedy(datadir.Logs, func() { f.checkRequestLog(ctx) }, requestLogRemedy)
	if f.report.Cluster == "" && !f.d.HasEntries(datadir.Raft) && !f.d.HasEntries(datadir.Meta) { // as after a rejoin
		f.report.Remedies = append(f.report.Remedies, f.d.Path(datadir.IdentityFile)+": start the node with --join")
		return nil
	}
	f.withRemedy(datadir.Raft, f.checkLog, f.logRemedy)
	f.report.NotStarted = f.isRestoredAndNotStarted()
	f.checkFolders()

	var fsm *meta.FSM
	var err error
	f.withRemedy(datadir.Meta, func() { fsm, err = f.checkMetadata(ctx) }, f.d.MetadataRemedy)
	if err != nil {
		return err
	}
	if fsm != nil {
		f.withRemedy(datadir.Raft, f.compareLogAndMetadata, f.d.LogRemedy)
		f.checkMembership(fsm)
	}
	if f.o.Blobs {
		f.withRemedy(datadir.Blobs, func() { err = f.checkBlobs(ctx, fsm) }, f.contentRemedy)
	}
	if fsm != nil {
		err = errors.Join(err, fsm.Close())
	}
	return err
}

func (f *fsck) checkIdentity() {
	id := f.d.Identity()
	f.report.Node, f.report.Cluster, f.report.Incarnation = id.Node, id.Cluster, id.Incarnation
	if id.Node == "" || id.Incarnation == 0 {
		f.addProblem("%s: it names no node", datadir.IdentityFile)
	}
	if id.Cluster == "" {
		f.addProblem("%s: this node is not a member of a cluster yet", datadir.IdentityFile)
	}
}

// isRestoredAndNotStarted reports whether the directory is as a restore leaves it: the founder of a cluster with a snapshot,
// from which its first start loads the metadata. That start also appends to the Raft log.
func (f *fsck) isRestoredAndNotStarted() bool {
	r := f.report
	isFounder := r.Cluster == cluster.DeriveID([]storage.NodeID{r.Node})
	hasOnlySnapshot := r.Log.Snapshot > 0 && r.Log.Last == 0
	return isFounder && hasOnlySnapshot && !f.d.Exists(datadir.Meta)
}

func (f *fsck) checkFolders() {
	for _, name := range []string{datadir.Raft, datadir.Meta, datadir.Blobs} {
		isDue := name != datadir.Meta || !f.report.NotStarted
		if isDue && !f.d.Exists(name) {
			f.addProblem("%s/ is missing", name)
		}
	}
}

// checkMetadata checks the metadata and returns it, or nil if it can't be opened.
func (f *fsck) checkMetadata(ctx context.Context) (*meta.FSM, error) {
	if !f.d.Exists(datadir.Meta) {
		return nil, nil // see checkFolders
	}
	if err := table.CheckTables(ctx, vfs.Default, f.d.Path(datadir.Meta)); err != nil {
		f.addOpenFailure("metadata", err)
		return nil, ctx.Err()
	}
	fsm, err := meta.Open(f.d.Path(datadir.Meta), meta.Options{
		FS: vfs.Default, Logger: f.o.Logger, ReadOnly: true,
		OnHalt: func(err error) { f.addProblem("metadata: %v", err) },
	})
	if err != nil {
		f.addOpenFailure("metadata", err)
		return nil, nil // the problem was reported
	}
	if err := fsm.Check(ctx, func(p string) { f.addProblem("%s", p) }); err != nil {
		if ctx.Err() != nil {
			return nil, errors.Join(err, fsm.Close())
		}
		f.addProblem("metadata: %v", err)
	}
	r := &f.report
	r.Applied, r.Counts = fsm.AppliedIndex(), fsm.RecordCounts()
	if e, err := fsm.Epoch(); err == nil {
		r.Epoch = e.Number
	}
	end := max(r.Log.Last, r.Log.Snapshot)
	if end > 0 && r.Log.First > r.Applied+1 && r.Log.Snapshot <= r.Applied {
		f.addProblem("metadata: it has applied index %d, and the log begins at %d", r.Applied, r.Log.First)
	}
	return fsm, nil
}

// compareLogAndMetadata finds a log that has lost its end, unless its damage is known.
func (f *fsck) compareLogAndMetadata() {
	r := f.report
	if end := max(r.Log.Last, r.Log.Snapshot); end > 0 && r.Applied > end && !r.Log.Damaged {
		f.addProblem("metadata: it has applied index %d, and the log ends at %d", r.Applied, end)
	}
}

func (f *fsck) checkMembership(fsm *meta.FSM) {
	if gone, err := fsm.WasRemoved(f.report.Node); err == nil && gone {
		f.addProblem("this node was removed from the cluster")
	}
}

func isUnopenable(err error) bool {
	_, is := errors.AsType[*pebbledb.CorruptError](err)
	return is
}

// listedAtOnce is the page size for listing the blobs in the store.
const listedAtOnce = 1000

// checkBlobs verifies the hash of every blob that the store lists. Damage in the store can end that listing early. So this
// method also looks up each blob that the hash ring assigns to this node.
func (f *fsck) checkBlobs(ctx context.Context, fsm *meta.FSM) error {
	if !f.d.Exists(datadir.Blobs) {
		return nil
	}
	if err := blob.CheckFiles(vfs.Default, f.d.Path(datadir.Blobs)); err != nil && f.d.Identity().IsAlone() {
		f.addProblem("blob store: %s", messageOf(err))
	}

	err := blob.CheckTables(ctx, vfs.Default, f.d.Path(datadir.Blobs))
	if err != nil && !isUnopenable(err) && !errors.Is(err, fs.ErrPermission) { // the next step reports those
		f.addProblem("blob store: %v", err)
	}
	store, err := blob.Open(f.d.Path(datadir.Blobs), blob.Options{ // a store outlives the call that opens it
		FS: vfs.Default, Logger: f.o.Logger, ReadOnly: true, FreeFloorBytes: -1, Node: f.report.Node, DataDir: f.o.DataDir,
		OnFatal: func(err error) { f.addProblem("blob store: %v", err) },
	})
	if corrupt, is := errors.AsType[*pebbledb.CorruptError](err); is && !blob.IsReplaceable(vfs.Default, f.d.Path(datadir.Blobs)) {
		f.unopenable = corrupt.Path
	}
	if err != nil {
		f.addOpenFailure("blob store", err)
		return nil
	}
	err = f.checkListedBlobs(ctx, store, fsm)
	if fsm != nil {
		err = errors.Join(err, f.checkOwnedBlobs(ctx, store, fsm))
	}
	if f.report.Unheld > 0 && f.d.Identity().IsAlone() {
		f.addProblem("blob store: %d blobs are missing, and there is no other node that has them", f.report.Unheld)
	}
	f.report.Drives = store.Drives()
	for _, d := range absentDrives(store) {
		f.addProblem("drive %s is %s. Its %d blobs (%d bytes) were not checked: mount it and run fsck again", d.Path, d.StateText(), d.Blobs, d.Bytes)
	}
	return errors.Join(err, store.Close())
}

func (f *fsck) checkListedBlobs(ctx context.Context, store *blob.Store, fsm *meta.FSM) error {
	var after *storage.CID
	for {
		infos, err := store.List(after, listedAtOnce)
		if err != nil {
			f.addProblem("blob store: it cannot be listed completely: %v", err)
			f.cutShort = true
			return nil
		}
		for i := range infos {
			f.report.Blobs++
			if err := f.verifyBlob(ctx, store, infos[i]); err != nil {
				return err
			}
			if fsm == nil {
				continue
			}
			if live, err := hasLiveReference(fsm, infos[i].CID); err != nil {
				f.addProblem("metadata: %v", err)
			} else if !live {
				f.report.Orphans++
			}
		}
		if len(infos) < listedAtOnce {
			return nil
		}
		after = &infos[len(infos)-1].CID
	}
}

// hasLiveReference reports whether a blob is a replica or a shard of content that is in use.
func hasLiveReference(fsm *meta.FSM, cid storage.CID) (bool, error) {
	if cid.IsShard() {
		form, err := fsm.Form(cid)
		if err != nil || !cid.IsShardOf(form.Content) {
			return false, err
		}
		cid = form.Content
	}
	b, _, err := fsm.Blob(cid, fsm.Times().Settled)
	return b.Alive, err
}

// verifyBlob reads a stored blob and checks it against its CID. Damage goes into the report; verifyBlob returns an
// error only if ctx was cancelled.
func (f *fsck) verifyBlob(ctx context.Context, store *blob.Store, info storage.BlobInfo) error {
	if info.Corrupt && store.Recheck(ctx, info.CID) { // the node ends the quarantine when it next looks at the file
		f.report.Hashed++
		f.report.HashedBytes += info.CID.Size()
		return nil
	}
	if info.Corrupt {
		f.report.Quarantined++
		f.addProblem("blob %s: it is in quarantine, or its mark can't be read", info.CID)
		return ctx.Err()
	}
	r, err := store.Open(ctx, info.CID, 0, -1)
	if err == nil {
		check := storage.NewHashCheck(info.CID)
		_, err = io.Copy(check, r)
		_ = r.Close() // it was only read, so an error does no harm
		if err == nil && check.Err() != nil {
			err = errors.New("its content does not match its CID")
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		f.addProblem("blob %s: %v", info.CID, err)
		return nil
	}
	f.report.Hashed++
	f.report.HashedBytes += info.CID.Size()
	return nil
}

// checkOwnedBlobs checks that the store has each blob that the hash ring assigns to this node, and counts the missing
// ones.
func (f *fsck) checkOwnedBlobs(ctx context.Context, store *blob.Store, fsm *meta.FSM) error {
	cur, _ := fsm.Ring()
	if cur == nil {
		return nil
	}
	err := stores.ForEachStoredBlob(ctx, fsm, func(cid storage.CID) error {
		if !cur.Owns(f.report.Node, cid) {
			return nil
		}
		info, held, err := store.Stat(cid)
		if err == nil && !held { // it may be in a database that is being replaced
			var status storage.CopyStatus
			if status, err = store.CopyStatus(cid); status == storage.CopyGood {
				return f.verifyBlob(ctx, store, storage.BlobInfo{CID: cid})
			}
		}
		switch {
		case err != nil:
			f.addProblem("blob %s: %v", cid, err)
		case !held && isOnAbsentDrive(store, cid): // the drive is reported as a whole
		case !held:
			f.report.Unheld++
		case f.cutShort:
			return f.verifyBlob(ctx, store, info) // some copies are hashed twice
		}
		return nil
	})
	if err != nil && ctx.Err() == nil {
		f.addProblem("metadata: %v", err)
		return nil
	}
	return err
}
