package offline

import (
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
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// Limits of the sample of blobs that each backup reads back to verify them.
const (
	sampleBlobs = 32
	sampleBytes = 256 << 20 // a sample stops growing once it has this many bytes
)

// BackupSource provides the data of a backup. It is the API of a node. Its methods are
// called from several goroutines.
type BackupSource interface {
	// Snapshot opens a snapshot of the cluster's metadata for reading. It also returns the cluster's id.
	Snapshot(ctx context.Context) (body io.ReadCloser, clusterID string, err error)
	// Blob opens the bytes of a blob. It returns KindNotFound if no copy in the cluster
	// can be read. Any other error ends the backup.
	Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error)
}

// BackupOptions are the options of [CreateBackup].
type BackupOptions struct {
	Dir    string // a directory, or s3:URL/BUCKET/PREFIX
	Access Access
	Source BackupSource
	// Check hashes the blobs that the backup already has, and fetches damaged ones
	// again.
	Check bool
	// Prune removes files that the new backup does not need: older snapshots, and
	// blobs without a live reference. Nothing is removed while blobs are missing.
	Prune bool
	// Keep is the retention period for pruning. A snapshot and its blobs are kept if it was taken at
	// most Keep before the new snapshot.
	Keep time.Duration
	// WorkDir is a directory with room for two copies of the metadata. The default is the backup's own
	// directory. For a backup that is encrypted or in a bucket, it is the system's temporary directory.
	WorkDir string
	Logger  *slog.Logger
	// Progress is called after each blob; it may be nil.
	Progress func(done, total int64)
}

// BackupReport has the manifest of a new backup, and statistics about the run that made it.
type BackupReport struct {
	Manifest

	Fetched      int64 `json:"fetched_blobs"`
	FetchedBytes int64 `json:"fetched_bytes"`
	Kept         int64 `json:"kept_blobs"`     // the backup already had them
	Damaged      int64 `json:"damaged_blobs"`  // it had them with wrong bytes
	Verified     int64 `json:"verified_blobs"` // the sample that was read back
	Pruned       int64 `json:"pruned_files"`
	// NotPruned is the reason why pruning failed. The backup is good all the same.
	NotPruned string `json:"not_pruned,omitempty"`
}

// CreateBackup brings a backup up to date. It stores all metadata at one log index and the
// bytes of all blobs with a live reference. Before it publishes the backup, it reads back the
// metadata and a sample of the blobs. If it is interrupted, the last backup stays valid, and
// the next call reuses the blobs that were fetched.
func CreateBackup(ctx context.Context, o BackupOptions) (BackupReport, error) {
	a, err := openArchive(o.Dir, o.Access, o.Logger)
	if err != nil {
		return BackupReport{}, err
	}
	defer a.files.close()
	b := &backup{archive: a, o: o}
	err = a.hold(ctx, adding, o.WorkDir, b.run)
	return b.report, err
}

// backup is a backup that is being made.
type backup struct {
	*archive

	o      BackupOptions
	report BackupReport

	settled time.Time // the cluster's settled date in the new snapshot

	mu     sync.Mutex // protects report and looked while blobs are fetched
	looked int64
}

func (b *backup) run(ctx context.Context) error {
	was, err := b.prepare(ctx)
	if err != nil {
		return err
	}
	fsm, err := b.takeSnapshot(ctx, was.Cluster)
	if err != nil {
		return err
	}
	if err = errors.Join(b.takeContent(ctx, fsm), fsm.Close()); err != nil {
		return err
	}
	if err := b.publish(ctx, was.Index); err != nil {
		return err
	}
	if b.o.Prune && len(b.report.Missing) == 0 { // an older backup may have the missing blobs
		if err := b.files.hold(ctx, pruning, b.prune); err != nil {
			b.report.NotPruned = Cause(err)
		}
	}
	return nil
}

// Cause returns the user-facing text of a backup error, or err.Error() if it has none.
func Cause(err error) string {
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text != "" {
		return e.Text
	}
	return err.Error()
}

// prepare checks that the encryption key matches the backup, and writes the [cover] file if this is a new
// encrypted backup. It returns the manifest of the newest existing backup, or an empty manifest.
func (b *backup) prepare(ctx context.Context) (Manifest, error) {
	covered, err := b.checkKey(ctx)
	if err != nil {
		return Manifest{}, err
	}
	was, err := b.manifest(ctx, 0)
	if err == nil && (covered || b.key == nil) || err != nil && !isDamage(err) {
		return was, err
	}
	if covered {
		return Manifest{}, nil
	}
	if b.key != nil && storage.KindOf(err) == storage.KindCorrupt { // without a cover, only this manifest shows the key
		return Manifest{}, &storage.Error{
			Op: "node.prepare", Kind: storage.KindUnauthenticated,
			Text: "backup-key-file: this key does not open the backup in " + b.address + ": give its key, or use another place",
		}
	}
	// No manifest shows whether the backup is encrypted. But an interrupted run may have left blobs, so check that they
	// are encrypted if and only if this run has a key.
	err = b.files.list(ctx, archiveBlobs, func(name string, _ int64) error {
		if isBlob, encrypted := classify(name); isBlob && encrypted != (b.key != nil) {
			return badOption("backup-key-file", "%s has an unfinished backup that was begun with another setting of this option: use that, or another place", b.address)
		}
		return nil
	})
	if err != nil || b.key == nil {
		return Manifest{}, err
	}
	inClear := archive{files: b.files}
	return was, inClear.writeJSON(ctx, manifestFile, cover{Format: formatCovered, Encryption: encryptionAge, KeyID: b.key.id()})
}

// classify reports whether a file in the folder blobs/ holds a blob, and whether it is encrypted.
func classify(name string) (isBlob, encrypted bool) {
	name = name[strings.LastIndexByte(name, '/')+1:]
	if hidden, ok := strings.CutSuffix(name, sealedSuffix); ok {
		sum, err := hex.DecodeString(hidden)
		return err == nil && len(sum) == sha256.Size, true
	}
	_, err := storage.ParseCID(name)
	return err == nil, false
}

// takeSnapshot downloads a snapshot of the metadata, opens it, and checks its consistency. The snapshot must come from
// the cluster with the id `was`, which made the existing backup. For a first backup, `was` is "".
func (b *backup) takeSnapshot(ctx context.Context, was string) (*meta.FSM, error) {
	const op = "node.takeSnapshot"
	body, clusterID, err := b.o.Source.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	size, err := writeFile(b.snapshotCopy(), io.TeeReader(body, sum))
	if err = errors.Join(err, body.Close()); err != nil {
		return nil, storage.E(op, storage.KindUnavailable, fmt.Errorf("the snapshot broke off: %w", err))
	}
	if was != "" && was != clusterID {
		return nil, OtherCluster(was, clusterID)
	}
	fsm, err := b.openCopy()
	if err != nil {
		return nil, err
	}
	if _, err = fsm.Audit(ctx); err == nil {
		err = b.refuseItself(fsm)
	}
	if err != nil {
		return nil, errors.Join(err, fsm.Close())
	}
	m := &b.report.Manifest
	*m = describe(fsm)
	m.Cluster, m.Created = clusterID, time.Now().UTC().Truncate(time.Second)
	m.SnapshotBytes, m.SnapshotSHA256 = size, hex.EncodeToString(sum.Sum(nil))
	b.settled = time.UnixMilli(fsm.Times().Settled)
	return fsm, nil
}

// OtherCluster returns the error for a backup location that belongs to a different cluster. `was` is the cluster id in
// the existing backup, and `is` is the id of the cluster being backed up.
func OtherCluster(was, is string) error {
	return &storage.Error{
		Op: "node.CreateBackup", Kind: storage.KindConflict,
		Text: fmt.Sprintf("this backup is of cluster %s, the node is of %s: give this cluster a place of its own", was, is),
	}
}

// refuseItself returns an error if the destination bucket is hosted by the very cluster that is backed up. Each backup
// would then contain all earlier ones, and be lost with the cluster. To detect this, it searches the cluster's metadata
// for the lock object that this process wrote to the bucket.
func (b *backup) refuseItself(fsm *meta.FSM) error {
	in, remote := b.files.(*bucket)
	if !remote {
		return nil
	}
	_, found, err := fsm.Blob(in.ownLock, fsm.Times().Settled)
	if found {
		return badOption(theAddress, "%s is a node of the cluster that is backed up: choose another store", in.host)
	}
	return err
}

// takeContent copies the missing blobs into the backup, and reads a sample back. If the sample has
// a damaged file, takeContent checks all files.
func (b *backup) takeContent(ctx context.Context, fsm *meta.FSM) error {
	err := eachAlive(ctx, fsm, func(blob meta.Blob) error {
		b.report.Blobs++
		b.report.BlobBytes += blob.CID.Size()
		return nil
	})
	if err != nil {
		return err
	}
	var problems []string
	for _, check := range []bool{b.o.Check, true} {
		if err := b.takeBlobs(ctx, fsm, check); err != nil {
			return err
		}
		v := VerifyReport{Manifest: b.report.Manifest}
		if err := b.checkBlobs(ctx, fsm, sampleBlobs, sampleBytes, &v); err != nil {
			return err
		}
		if b.report.Verified, problems = v.Checked, v.Problems; len(problems) == 0 {
			return nil
		}
		b.logger.Warn("the sample of the backup has damaged content", "first", problems[0])
	}
	return &storage.Error{Op: "node.takeContent", Kind: storage.KindCorrupt, Text: b.address + " does not return what was written to it: " + problems[0]}
}

// takeBlobs fetches the blobs that the backup does not have yet. If `check` is set, it also verifies the existing ones.
func (b *backup) takeBlobs(ctx context.Context, fsm *meta.FSM, check bool) error {
	there, err := b.takeInventory(ctx)
	if err != nil {
		return err
	}
	r := &b.report
	r.Missing, b.looked = r.Missing[:0], 0
	err = eachAliveAtOnce(ctx, fsm, func(ctx context.Context, cid storage.CID) error {
		size, err := there.size(b.stored(b.blobName(cid)))
		if err != nil {
			return err
		}
		return b.takeBlob(ctx, cid, size == b.storedSize(cid.Size()), check)
	})
	slices.SortFunc(r.Missing, storage.CID.Compare)
	r.Kept = max(r.Blobs-r.Fetched-int64(len(r.Missing)), 0)
	return errors.Join(err, there.close())
}

func (b *backup) takeBlob(ctx context.Context, cid storage.CID, there, check bool) error {
	var damaged, found bool
	if there && check {
		err := b.checkBlob(ctx, cid)
		if damaged = isDamage(err); err != nil && !damaged {
			return err
		}
	}
	wanted := !there || damaged
	if wanted {
		var err error
		if found, err = b.fetch(ctx, cid); err != nil {
			return err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if damaged {
		b.report.Damaged++
	}
	switch {
	case found:
		b.report.Fetched++
		b.report.FetchedBytes += cid.Size()
	case wanted:
		b.report.Missing = append(b.report.Missing, cid)
	}
	if b.looked++; b.o.Progress != nil {
		b.o.Progress(b.looked, b.report.Blobs)
	}
	return nil
}

// fetch copies a blob into the backup. It reports whether the source has an intact copy.
func (b *backup) fetch(ctx context.Context, cid storage.CID) (found bool, err error) {
	for range fetchTriesMax {
		var body io.ReadCloser
		if body, err = b.o.Source.Blob(ctx, cid); storage.KindOf(err) == storage.KindNotFound {
			break
		}
		if err != nil {
			return false, err
		}
		checked := &blobReader{r: body, cid: cid, left: cid.Size(), hash: storage.NewHasher()}
		err = b.write(ctx, b.blobName(cid), checked, cid.Size())
		_ = body.Close() // it was only read, so an error does no harm
		if checked.err == nil {
			return err == nil, err
		}
		err = checked.err
	}
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	b.logger.Warn("content has no copy that can be read", "blob", cid, "err", err)
	return false, nil
}

// blobReader verifies a blob while it is read. It withholds the last bytes unless the whole blob matches its CID. So
// a writer never completes a file with wrong bytes, even if it stops at the expected size without waiting for EOF.
type blobReader struct {
	r    io.Reader
	cid  storage.CID
	left int64
	hash *storage.Hasher
	err  error // why the source gave no intact copy
}

var errOtherBytes = errors.New("has other bytes than its CID")

func (r *blobReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.r.Read(p[:min(int64(len(p)), r.left)])
	_, _ = r.hash.Write(p[:n]) // an error shows in the CID
	if r.left -= int64(n); r.left == 0 {
		if got, err := r.hash.CID(); err != nil || got != r.cid {
			r.err = errOtherBytes
		}
	} else if err != nil {
		r.err = errors.New("the body broke off: " + err.Error()) // not wrapped, so that it never matches io.EOF
	}
	if r.err != nil {
		return 0, r.err
	}
	return n, nil
}

// publish makes this backup the newest one. It writes the manifest only after all other files of
// the backup are durable. The argument `was` is the index of the newest backup when this run began.
func (b *backup) publish(ctx context.Context, was uint64) error {
	m := b.report.Manifest
	f, err := os.Open(b.snapshotCopy())
	if err != nil {
		return storage.E("node.publish", storage.KindInternal, err)
	}
	defer func() { _ = f.Close() }() // it was only read, so an error does no harm
	if err := b.write(ctx, m.snapshotName(), f, m.SnapshotBytes); err != nil {
		return err
	}
	if err := b.files.sync(); err != nil {
		return err
	}
	if err := b.read(ctx, m.snapshotName(), m.checkSnapshot); err != nil {
		return err
	}
	if err := b.writeJSON(ctx, manifestName(m.Index), m); err != nil {
		return err
	}
	// Update the manifest of the newest backup, unless another process finished a later backup during
	// this run. A backup from before this run is replaced even if its Raft index is higher, because
	// disaster recovery can lower the index.
	switch is, err := b.manifest(ctx, 0); {
	case err != nil && !isDamage(err):
		return err
	case err == nil && is.Index != was && is.Index > m.Index:
		return nil
	}
	return b.writeJSON(ctx, manifestFile, m)
}
