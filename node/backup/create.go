package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/internal/blobfetch"
	"ringbin/node/internal/stores"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/meta"
)

// Source provides the data of a backup. It is the API of a node. Its methods are
// called from several goroutines.
type Source interface {
	// Snapshot opens a snapshot of the cluster's metadata for reading. It also returns the cluster's id.
	Snapshot(ctx context.Context) (body io.ReadCloser, clusterID string, err error)
	// Blob opens the bytes of a blob. If no copy in the cluster can be read, it returns KindGone if the
	// cluster has deleted the content, and KindNotFound otherwise. Any other error ends the backup.
	Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error)
}

// CreateOptions are the options of [Create].
type CreateOptions struct {
	Dir    string // a directory, or s3:URL/BUCKET/PREFIX
	Access Access
	Source Source
	// Check hashes the blobs that the backup already has, and fetches damaged ones
	// again. If Source is also a feed.Source, the same goes for the log of a continuous backup.
	Check bool
	// Prune removes files that the new backup does not need: older snapshots, and
	// blobs without a live reference. Nothing is removed while blobs are missing.
	// A full target is pruned before the backup, down to its newest complete one.
	Prune bool
	// Keep is the retention period for pruning. A snapshot and its blobs are kept if it was taken at
	// most Keep before the new snapshot.
	Keep time.Duration
	// Adopt accepts a target of the cluster from which this one was restored or promoted. The target then refuses that
	// cluster. It must be explicit, because a restore for a test is such a successor too. It also undoes such a mistake.
	// The successor of a planned switch does not need it. Adopt also confirms that a target was emptied on purpose.
	Adopt bool
	// Shared means that other machines have the same directory at the same path.
	Shared bool
	// WorkDir is a directory with room for two copies of the metadata. The default is the system's temporary
	// directory or, if that is too small, the directory of an unencrypted backup.
	WorkDir string
	Logger  *slog.Logger
	// Progress is called after each blob; it may be nil.
	Progress func(done, total int64)
}

// CreateReport has the manifest of a new backup, and statistics about the run that made it.
type CreateReport struct {
	Manifest

	Fetched      int64 `json:"fetched_blobs"`
	FetchedBytes int64 `json:"fetched_bytes"`
	Kept         int64 `json:"kept_blobs"`     // the backup already had them
	Damaged      int64 `json:"damaged_blobs"`  // it had them with wrong bytes
	Verified     int64 `json:"verified_blobs"` // the sample that was read back
	Pruned       int64 `json:"pruned_files"`
	// RepairedSegments counts the damaged or missing parts of the log that Check has stored again, and LostSegments the others.
	RepairedSegments int64 `json:"repaired_segments,omitempty"`
	LostSegments     int64 `json:"lost_segments,omitempty"`
	// NotPruned is the reason why pruning failed. The backup is good all the same.
	NotPruned string `json:"not_pruned,omitempty"`
	// VersionsKept is the reason why a versioned bucket still stores pruned files as noncurrent versions.
	VersionsKept string `json:"versions_kept,omitempty"`
}

// Create brings a backup up to date. It stores all metadata at one log index and the
// bytes of all blobs with a live reference. Before it publishes the backup, it reads back the
// metadata and a sample of the blobs. If it is interrupted, the last backup stays valid, and
// the next call reuses the blobs that were fetched.
func Create(ctx context.Context, o CreateOptions) (CreateReport, error) {
	report, err := createOnce(ctx, o)
	if o.Adopt && storage.CodeOf(err) == codeInUse { // the new cluster's own schedule may be trying the target
		err = RetryWhileInUse(ctx, func(ctx context.Context) (err error) {
			report, err = createOnce(ctx, o)
			return err
		})
	}
	if !o.Prune || !isTargetFull(err) {
		return report, err
	}

	pruned, notPruned := pruneFullTarget(ctx, o)
	if notPruned != nil {
		return report, explainStillFull(err, notPruned)
	}
	if pruned > 0 {
		report, err = createOnce(ctx, o)
		report.Pruned += pruned
	}
	if pruned > 0 && isTargetFull(err) {
		err = fullError(fmt.Sprintf("%s. Pruning has removed %d expired files, which was not enough", ErrorMessage(err), pruned))
	}
	return report, err
}

func createOnce(ctx context.Context, o CreateOptions) (CreateReport, error) {
	b := &backup{o: o}
	run := func(ctx context.Context, tg *target) error {
		b.target = tg
		return b.run(ctx)
	}
	err := withTargetForWriting(ctx, o, adding, run)
	if storage.CodeOf(err) == codeInUse && (o.Check || o.Adopt) {
		b.joined = true
		err = withTargetForWriting(ctx, o, joining, run)
	}
	return b.report, err
}

func withTargetForWriting(ctx context.Context, o CreateOptions, u use, work func(context.Context, *target) error) error {
	if want := InvalidTargetReason(o.Dir, ""); want != "" {
		return badOptionError(theAddress, "expected %s", want)
	}
	tg, err := openTarget(o.Dir, o.Access, o.Logger)
	if err != nil {
		return err
	}
	defer tg.files.close()
	if err := checkOffDrives(o.Dir); err != nil {
		return err
	}
	if err := tg.rejectForeignFiles(ctx); err != nil {
		return err
	}
	return tg.withLockAndWorkDir(ctx, u, o.WorkDir, func(ctx context.Context) error { return work(ctx, tg) })
}

// backup is a backup that is being made.
type backup struct {
	*target

	o       CreateOptions
	report  CreateReport
	fetcher blobfetch.Fetcher
	shipper *shipper // nil unless the backup is continuous
	joined  bool     // another process has locked the directory

	earlier catalog   // the backups that were finished before this run took its snapshot
	cluster string    // id of the cluster that is backed up; "" until the first snapshot
	settled time.Time // the cluster's settled date in the new snapshot
}

// run makes the backup. It starts over with a work directory in the target if the default one proves too small.
func (b *backup) run(ctx context.Context) error {
	err := b.runSteps(ctx)
	if storage.CodeOf(err) != codeWorkDirFull || b.o.WorkDir != "" {
		return err
	}
	parent := b.spareWorkParent()
	if parent == "" {
		return err
	}
	return withWorkDir(ctx, parent, func(dir string) error {
		moved := *b.target
		moved.useWorkDir(ctx, vfs.Default, dir)
		b.target = &moved
		return b.runSteps(ctx)
	})
}

func (b *backup) runSteps(ctx context.Context) error {
	err := b.prepareEncryption(ctx)
	if err != nil {
		return err
	}
	if b.earlier, err = b.readCatalog(ctx); err != nil {
		return err
	}
	if b.o.Check && b.shipper == nil {
		if err := b.repairLog(ctx); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{b.copySnapshotAndBlobs, b.verifyLog, b.publishManifest} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if b.shipper != nil {
		if err := b.shipper.onPublished(ctx, b.report.Manifest); err != nil {
			return err
		}
	}
	if b.mayPrune() {
		if err := b.pruneUnderLock(ctx); err != nil {
			b.report.NotPruned = ErrorMessage(err)
		}
		if in, remote := b.files.(*bucket); remote {
			b.report.VersionsKept = in.versionsKept
		}
	}
	return nil
}

// ErrorMessage returns the user-facing text of a backup error, or err.Error() if it has none.
func ErrorMessage(err error) string {
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text != "" {
		return e.Text
	}
	return err.Error()
}

// prepareEncryption checks that the encryption key matches the backup, and writes the [cover] file if this is a new
// encrypted backup.
func (b *backup) prepareEncryption(ctx context.Context) error {
	covered, err := b.checkEncryptionKey(ctx)
	if err != nil {
		return err
	}
	_, err = b.readManifest(ctx, manifestFile)
	if err == nil && (covered || b.key == nil) || err != nil && !isMissingOrCorrupt(err) {
		return err
	}
	if covered {
		return nil
	}
	if b.key != nil && storage.KindOf(err) == storage.KindCorrupt { // without a cover, only this manifest shows the key
		return &storage.Error{
			Op: "backup.prepareEncryption", Kind: storage.KindUnauthenticated,
			Text: "backup-key-file: this key does not open the backup in " + b.address + ": specify its key, or use another location",
		}
	}
	// No manifest shows whether the backup is encrypted. But an interrupted run may have left blobs, so check that they
	// are encrypted if and only if this run has a key.
	err = b.files.list(ctx, blobsDir, func(name string, _ int64) error {
		if isBlob, encrypted := classifyBlobFile(name); isBlob && encrypted != (b.key != nil) {
			return badOptionError("backup-key-file", "%s has an unfinished backup that was started with a different value for this option: use that value, or another location", b.address)
		}
		return nil
	})
	if err != nil || b.key == nil {
		return err
	}
	inClear := target{files: b.files}
	return inClear.writeJSON(ctx, manifestFile, cover{Format: formatCovered, Encryption: encryptionAge, KeyID: b.key.fingerprint()})
}

// classifyBlobFile reports whether a file in the folder blobs/ holds a blob, and whether it is encrypted.
func classifyBlobFile(name string) (isBlob, encrypted bool) {
	name = name[strings.LastIndexByte(name, '/')+1:]
	if hidden, ok := strings.CutSuffix(name, sealedSuffix); ok {
		sum, err := hex.DecodeString(hidden)
		return err == nil && len(sum) == sha256.Size, true
	}
	_, err := storage.ParseCID(name)
	return err == nil, false
}

// takeSnapshot downloads a snapshot of the metadata, opens it, and describes it in the report.
func (b *backup) takeSnapshot(ctx context.Context) (*meta.FSM, error) {
	const op = "backup.takeSnapshot"
	body, clusterID, err := b.o.Source.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	size, err := writeFile(b.localSnapshotPath(), io.TeeReader(body, sum))
	err = errors.Join(err, body.Close())
	switch {
	case drive.IsFull(err):
		err = workDirError(b.work, err)
	case err != nil:
		err = storage.E(op, storage.KindUnavailable, fmt.Errorf("the snapshot transfer was interrupted: %w", err))
	}
	if err != nil {
		_ = os.Remove(b.localSnapshotPath()) // it only frees the space sooner
		return nil, err
	}

	fsm, err := b.openLocalSnapshot()
	if err != nil {
		return nil, err
	}
	err = rejectLevelBelowFloor(fsm.Level())
	if err == nil {
		err = b.acceptCluster(ctx, clusterID, fsm)
	}
	if err == nil {
		err = b.rejectSelfHostedTarget(fsm)
	}
	if err == nil {
		err = b.setManifestFromSnapshot(ctx, fsm, size, sum.Sum(nil))
	}
	if err == nil && b.shipper != nil {
		err = b.shipper.attach(ctx, fsm, &b.report.Manifest)
	}
	if err != nil {
		return nil, errors.Join(err, fsm.Close())
	}
	return fsm, nil
}

// rejectLevelBelowFloor refuses a cluster whose own nodes might be unable to restore what this version writes.
func rejectLevelBelowFloor(level meta.Level) error {
	if level >= meta.LevelFloor {
		return nil
	}
	return &storage.Error{
		Op: "backup.rejectLevelBelowFloor", Kind: storage.KindConflict,
		Text: fmt.Sprintf("the cluster has level %d, but this version backs up only level %d or higher: make the backup with the version of ringbin that the cluster runs",
			level, meta.LevelFloor),
	}
}

// setManifestFromSnapshot sets the report's manifest for the metadata in fsm, whose snapshot file has the given size
// and SHA-256.
func (b *backup) setManifestFromSnapshot(ctx context.Context, fsm *meta.FSM, size int64, sum []byte) (err error) {
	m := &b.report.Manifest
	*m = manifestFromMetadata(fsm)
	m.Cluster, m.Created = b.cluster, time.Now().UTC().Truncate(time.Second)
	m.SnapshotBytes, m.SnapshotSHA256 = size, hex.EncodeToString(sum)
	b.settled = time.UnixMilli(fsm.Times().Settled)
	if m.FoundEmpty, err = b.foundEmpty(fsm); err != nil {
		return err
	}
	return countBlobs(ctx, fsm, m)
}

func countBlobs(ctx context.Context, fsm *meta.FSM, m *Manifest) error {
	return stores.ForEachLiveBlob(ctx, fsm, func(blob meta.Blob) error {
		m.Blobs++
		m.BlobBytes += blob.CID.Size()
		return nil
	})
}

// replaceSnapshotByIndex stores the chunks of the local snapshot, and replaces that file by their index.
func (b *backup) replaceSnapshotByIndex(ctx context.Context, fsm *meta.FSM) error {
	index, err := b.storeChunks(ctx, fsm)
	if err != nil {
		return err
	}
	m, sum := &b.report.Manifest, sha256.Sum256(index)
	m.Format, m.SnapshotSHA256 = formatChunked, hex.EncodeToString(sum[:])
	if m.SnapshotBytes, err = writeFile(b.localSnapshotPath(), bytes.NewReader(index)); err != nil {
		return blob.DiskError("backup.replaceSnapshotByIndex", err)
	}
	return nil
}

// acceptCluster checks that the target may hold the backups of a cluster.
func (b *backup) acceptCluster(ctx context.Context, id string, fsm *meta.FSM) error {
	epoch, err := fsm.Epoch()
	if err != nil {
		return err
	}
	if b.cluster != "" && b.cluster != id {
		return clusterChangedError(b.cluster, id)
	}
	isContinuous := slices.ContainsFunc(b.earlier, func(l Listed) bool { return l.Log != "" })
	if b.joined && (!isContinuous || b.earlier.cluster() != id) { // the lock is not that of this cluster's follower
		return inUseError(b.address, nil)
	}
	b.cluster = id

	cluster := lineageOf(id, epoch)
	if err := b.earlier.checkOwner(cluster, b.o.Adopt); err != nil || b.o.Adopt {
		return err
	}
	return b.checkSwitchStands(ctx, b.earlier, cluster)
}

// rejectSelfHostedTarget returns an error if the destination bucket is hosted by the very cluster that is backed up.
// Each backup would then contain all earlier ones, and be lost with the cluster.
//
// An address proves nothing, because a cluster has many. But this process has written a lock with a random name to the
// bucket before it took the snapshot, so the snapshot has that lock if and only if the bucket is the cluster's own.
func (b *backup) rejectSelfHostedTarget(fsm *meta.FSM) error {
	in, remote := b.files.(*bucket)
	if !remote || in.ownName == "" { // a run that only prunes has no such lock
		return nil
	}
	lock, err := fsm.Object(in.name, in.prefix+in.ownName, "", 0)
	found := lock.Found
	if err == nil && !found { // a gateway may store the lock under another name, but unless it is encrypted it keeps its CID
		_, found, err = fsm.Blob(in.ownLock, fsm.Times().Settled)
	}
	if found {
		return badOptionError(theAddress, "%s is a node of the cluster that is backed up: choose another store", in.host)
	}
	return err
}

// publishManifest names the backup and stores its snapshot and manifest. It writes the manifest only after all other
// files of the backup are durable.
func (b *backup) publishManifest(ctx context.Context) (err error) {
	const sumDigits = 16
	m := &b.report.Manifest
	if m.Name, err = b.earlier.newBackupName(*m, logGeneration(m.Log)); err != nil {
		return err
	}
	// With the checksum in its name, the file never replaces a different one that a manifest describes.
	m.Snapshot = m.Name + "-" + m.SnapshotSHA256[:sumDigits] + ".snap"
	f, err := os.Open(b.localSnapshotPath())
	if err != nil {
		return storage.E("backup.publishManifest", storage.KindInternal, err)
	}
	defer func() { _ = f.Close() }() // it was only read, so an error does no harm
	if err := b.writeFile(ctx, m.snapshotName(), f, m.SnapshotBytes); err != nil {
		return err
	}
	if err := b.files.sync(); err != nil {
		return err
	}
	if err := b.readFile(ctx, m.snapshotName(), m.checkSnapshot); err != nil {
		return err
	}
	// A follower may have published the same state, and its log must not lose that snapshot.
	if same, err := b.readManifest(ctx, manifestName(m.Name)); err == nil && m.Log == "" && same.StateHash == m.StateHash {
		m.Log, m.LogTime, m.LogProblem = same.Log, same.LogTime, same.LogProblem
	}
	if err := b.writeJSON(ctx, manifestName(m.Name), m); err != nil {
		return err
	}
	c, err := b.rereadCatalog(ctx)
	if err != nil {
		return err
	}
	return b.writeLatestManifest(ctx, c)
}

// rereadCatalog reads the catalog after this run has written its manifest. It fails if the catalog lacks that
// manifest, because a restore would miss the backup and pruning would remove its files.
func (b *backup) rereadCatalog(ctx context.Context) (catalog, error) {
	c, err := b.readCatalog(ctx)
	if err == nil && !slices.ContainsFunc(c, func(l Listed) bool { return l.Name == b.report.Name && l.err == nil }) {
		err = &storage.Error{Op: "backup.rereadCatalog", Kind: storage.KindUnavailable, Text: b.address + " does not list or return the manifest that was just written: try again"}
	}
	return c, err
}

// writeLatestManifest copies the manifest of the newest complete backup to manifest.json, where the schedule
// looks for it. Overlapping runs can leave an older one there, so the catalog does not rely on it.
func (tg *target) writeLatestManifest(ctx context.Context, c catalog) error {
	at := c.defaultIndex()
	if at < 0 || c[at].IncompleteReason() != "" {
		return nil
	}
	return tg.writeJSON(ctx, manifestFile, c[at].Manifest)
}
