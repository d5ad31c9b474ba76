package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/internal/stores"
	"ringbin/node/pathcheck"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// A backup is a directory, or the objects with one prefix in a bucket.
//
//	manifest.json           a copy of the manifest of the newest complete backup; written last
//	snapshots/NAME.json     the manifest of each backup that is kept; see catalog.go for names
//	snapshots/NAME-SUM.snap the metadata of that backup; SUM is the beginning of its SHA-256
//	chunks/PPP/CID          the parts of those snapshots that are only an index; see chunks.go
//	blobs/PPP/CID           bytes of blobs, by partition in hexadecimal; shared by all backups
//	log/                    the entries of a continuous backup; see segments.go
//	LOCK, READERS, locks/   locks; see directorylock.go and bucketlock.go
//	tmp/, ringbin-backup-*/ used while a backup is made or read
//
// A blob's file gets its final name only after its bytes were hashed and synced. So a
// file of the right size need not be fetched again.
//
// In an encrypted backup each of these files is encrypted and has the suffix .age, and names
// of blobs are hidden. An unencrypted manifest.json has only the fields of [cover].
const (
	manifestFile = "manifest.json"
	snapshotsDir = "snapshots"
	chunksDir    = "chunks"
	blobsDir     = "blobs"
	tmpDir       = "tmp"
)

// Limits of backups.
const (
	// fetchersMax is the number of small files that are transferred concurrently. It hides the latency of a distant
	// store. A larger blob takes several of these slots, up to slotsPerBlob, which bounds the memory for uploads.
	fetchersMax  = 64
	slotsPerBlob = 16
	slotBytes    = partBytes / slotsPerBlob

	fetchTriesMax = 3 // attempts to read a file or a blob whose body breaks off
	manifestMax   = 1 << 30
)

// Manifest describes one backup.
type Manifest struct {
	Format         int         `json:"format"` // as in node.json, or formatChunked
	Name           string      `json:"name"`   // unique at its target
	Cluster        string      `json:"cluster_id"`
	Index          uint64      `json:"index"` // of the last log entry that it contains
	Term           uint64      `json:"term"`
	Epoch          uint64      `json:"epoch"`
	Level          meta.Level  `json:"level"`   // of the cluster
	Time           time.Time   `json:"time"`    // date of the newest entry
	Created        time.Time   `json:"created"` // by the clock of the machine that made it
	StateHash      string      `json:"state_hash"`
	Snapshot       string      `json:"snapshot"` // file name
	SnapshotBytes  int64       `json:"snapshot_bytes"`
	SnapshotSHA256 string      `json:"snapshot_sha256"`
	Counts         meta.Counts `json:"counts"`
	Blobs          int64       `json:"blobs"` // stored blobs with a live reference
	BlobBytes      int64       `json:"blob_bytes"`
	// Missing are the blobs of which no copy could be read when the backup was made.
	Missing []storage.CID `json:"missing"`
	// Secrets are the cluster secrets that its encrypted objects (SSE-S3) need.
	Secrets SecretNumbers `json:"needed_secrets,omitempty"`
	// Former are the clusters from which this one was restored or promoted.
	Former []string `json:"former_clusters,omitempty"`
	// HandedOver is set if the cluster had stopped its writes for a standby.
	HandedOver bool `json:"handed_over,omitempty"`
	// FoundEmpty is when this backup or a recent one found that the target had lost the cluster's earlier backups.
	FoundEmpty time.Time `json:"found_empty,omitzero"`

	// The fields below are set for a snapshot of a continuous backup.
	Log     string    `json:"log,omitempty"`
	LogTime time.Time `json:"log_time,omitzero"` // the date that the log gives its last entry
	// LogProblem is why the log does not lead from its previous snapshot to this one.
	LogProblem string `json:"log_problem,omitempty"`
	// Burned is the sorted content of the notes that were burned before it could be copied. A restore burns them too.
	Burned []storage.CID `json:"burned,omitempty"`
}

func (m Manifest) date() int64 {
	if m.Log != "" {
		return m.LogTime.UnixMilli()
	}
	return m.Time.UnixMilli()
}

// cover is the unencrypted manifest.json of an encrypted backup. It identifies the key. It is written
// before any other file, so that a backup never mixes files of two keys.
type cover struct {
	Format     int    `json:"format"`
	Encryption string `json:"encryption"`
	KeyID      string `json:"key_id"`
}

// formatCovered is the format number in the unencrypted manifest.json of an encrypted backup (see
// [cover]). Versions of ringbin that can't decrypt backups refuse this number.
const formatCovered = 3

// target is an open backup.
type target struct {
	address string
	files   files
	key     *backupKey // nil: the backup is not encrypted
	logger  *slog.Logger
	work    string // directory on this machine for copies of the metadata; set by hold
	workFS  vfs.FS // for the databases in that directory; nil: the default
}

// openTarget opens the backup at an address, with the key and credential files that `access`
// names. The caller must close tg.files.
func openTarget(address string, access Access, logger *slog.Logger) (*target, error) {
	tg := &target{address: address, logger: cmp.Or(logger, slog.New(slog.DiscardHandler))}
	var err error
	if access.KeyFile != "" {
		if tg.key, err = readKey(access.KeyFile); err != nil {
			return nil, err
		}
	}
	if tg.files, err = openStorage(address, access); err != nil {
		return nil, err
	}
	return tg, nil
}

// withLockAndWorkDir locks the backup and runs the callback `work`, with tg.work set to a new temporary directory inside
// `parent`. The default is the system's temporary directory, because the target may be full or read-only.
func (tg *target) withLockAndWorkDir(ctx context.Context, u use, parent string, work func(ctx context.Context) error) error {
	if parent == "" && !hasTempDir() {
		parent = tg.spareWorkParent()
	}
	return tg.files.withLock(ctx, u, func(ctx context.Context) error {
		if spare := tg.spareWorkParent(); spare != "" { // an earlier command may have worked there
			removeAbandonedWorkDirs(spare)
		}
		return withWorkDir(ctx, parent, func(dir string) error {
			tg.useWorkDir(ctx, vfs.Default, dir)
			return work(ctx)
		})
	})
}

// spareWorkParent returns the target if it can stand in for the system's temporary directory, and otherwise "". An
// encrypted target cannot, because the copies of the metadata are not encrypted.
func (tg *target) spareWorkParent() string {
	d, local := tg.files.(*directory)
	if !local || tg.key != nil || pathcheck.Writable(d.path) != nil {
		return ""
	}
	return d.path
}

// inFolder returns the target with an empty folder of its work directory as the work directory.
func (tg *target) inFolder(name string) (*target, error) {
	inner := *tg
	inner.work = filepath.Join(tg.work, name)
	if err := errors.Join(os.RemoveAll(inner.work), os.Mkdir(inner.work, 0o700), datadir.InheritOwner(inner.work)); err != nil {
		return nil, blob.DiskError("backup.inFolder", err)
	}
	return &inner, nil
}

// withTargetForReading opens an existing backup, locks it for reading, and runs the callback `work` on it.
func withTargetForReading(ctx context.Context, address string, access Access, logger *slog.Logger, work func(context.Context, *target) error) error {
	tg, err := openTarget(address, access, logger)
	if err != nil {
		return err
	}
	defer tg.files.close()
	if _, err := tg.latestManifest(ctx); err != nil {
		return err
	}
	return tg.withLockAndWorkDir(ctx, reading, "", func(ctx context.Context) error { return work(ctx, tg) })
}

// LatestManifest returns the manifest of the newest complete backup at an address, or of the newest incomplete one if
// none is complete. It returns KindNotFound if no backup was finished there. It takes no lock, and usually reads only
// manifest.json, which can be one backup behind after runs have overlapped.
func LatestManifest(ctx context.Context, address string, access Access) (Manifest, error) {
	tg, err := openTarget(address, access, nil)
	if err != nil {
		return Manifest{}, err
	}
	defer tg.files.close()
	return tg.latestManifest(ctx)
}

// latestManifest checks that the encryption key matches the backup, and returns the manifest that [LatestManifest]
// describes.
func (tg *target) latestManifest(ctx context.Context) (Manifest, error) {
	if _, err := tg.checkEncryptionKey(ctx); err != nil {
		return Manifest{}, err
	}
	head, headErr := tg.readManifest(ctx, manifestFile)
	if headErr == nil && head.IncompleteReason() == "" || headErr != nil && !isMissingOrCorrupt(headErr) {
		return head.Manifest, headErr
	}
	m, _, err := tg.selectManifest(ctx, selection{})
	if storage.KindOf(err) == storage.KindNotFound && storage.KindOf(headErr) == storage.KindCorrupt {
		err = headErr
	}
	return m, err
}

// checkEncryptionKey returns an error unless tg.key is the backup's encryption key, or is nil for an unencrypted
// backup. It reports whether the backup has a [cover], the file that marks it as encrypted.
func (tg *target) checkEncryptionKey(ctx context.Context) (covered bool, err error) {
	const op = "backup.checkEncryptionKey"
	var c cover
	inClear := target{files: tg.files}
	switch err := inClear.readJSON(ctx, manifestFile, &c); {
	case isMissingOrCorrupt(err):
		return false, nil
	case err != nil:
		return false, err
	case c.Encryption == "" && tg.key != nil:
		return false, badOptionError("backup-key-file", "%s is not encrypted: omit the option, or start an encrypted backup in a new location", tg.address)
	case c.Encryption == "":
		return false, nil
	case c.Encryption != encryptionAge:
		return false, &storage.Error{Op: op, Kind: storage.KindConflict, Text: tg.address + " uses an encryption format that this version does not support: use a newer version"}
	case tg.key == nil:
		return false, &storage.Error{Op: op, Kind: storage.KindUnauthenticated, Text: tg.address + " is encrypted: specify its key with --backup-key-file"}
	case c.KeyID != tg.key.fingerprint():
		return false, &storage.Error{Op: op, Kind: storage.KindUnauthenticated, Text: "backup-key-file: " + tg.address + " is encrypted with a different key"}
	}
	return true, nil
}

// storedName returns a file's name in the backup's storage, which has an extra suffix if the backup is encrypted.
func (tg *target) storedName(name string) string {
	if tg.key == nil {
		return name
	}
	return name + sealedSuffix
}

// storedSize returns the stored size of a file whose plaintext has `content` bytes.
func (tg *target) storedSize(content int64) int64 {
	if tg.key == nil {
		return content
	}
	return tg.key.encryptedSize(content)
}

func (tg *target) blobName(cid storage.CID) string { return tg.contentName(blobsDir, cid) }

func (tg *target) contentName(folder string, cid storage.CID) string {
	if tg.key == nil {
		return fmt.Sprintf("%s/%03x/%s", folder, cid.Partition(), cid)
	}
	hidden := tg.key.hashedName(cid.String())
	return fmt.Sprintf("%s/%s/%s", folder, hidden[:3], hidden)
}

func (m Manifest) snapshotName() string { return snapshotsDir + "/" + m.Snapshot }

// writeFile stores a file.
func (tg *target) writeFile(ctx context.Context, name string, body io.Reader, size int64) (err error) {
	if tg.key != nil {
		if body, err = tg.key.encrypt(body); err != nil {
			return err
		}
	}
	return tg.files.put(ctx, tg.storedName(name), body, tg.storedSize(size))
}

// writeJSON stores a file durably.
func (tg *target) writeJSON(ctx context.Context, name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return storage.E("backup.writeJSON", storage.KindInternal, err)
	}
	text = append(text, '\n')
	if err := tg.writeFile(ctx, name, bytes.NewReader(text), int64(len(text))); err != nil {
		return err
	}
	return tg.files.sync()
}

// localSnapshotPath returns the path of the copy of a snapshot on this machine.
func (tg *target) localSnapshotPath() string { return filepath.Join(tg.work, "state.snap") }

// openLocalSnapshot opens the local copy of a snapshot as a metadata database. Only one such database can be open at a
// time.
func (tg *target) openLocalSnapshot() (*meta.FSM, error) {
	dir := filepath.Join(tg.work, "state")
	if err := os.RemoveAll(dir); err != nil {
		return nil, storage.E("backup.openLocalSnapshot", storage.KindInternal, err)
	}
	if file, err := os.Stat(tg.localSnapshotPath()); err == nil { // otherwise openSnapshot reports the error
		if err := checkWorkSpace(tg.work, file.Size()); err != nil {
			return nil, errors.Join(err, os.Remove(tg.localSnapshotPath()))
		}
	}
	return tg.openSnapshot(dir, tg.localSnapshotPath())
}

// openWorkDatabase opens a metadata database in the work directory.
func (tg *target) openWorkDatabase(dir string) (*meta.FSM, error) {
	if tg.workFS == nil {
		return stores.OpenMeta(dir, tg.logger)
	}
	return stores.OpenMetaOn(tg.workFS, dir, tg.logger)
}

// openSnapshot opens metadata from a snapshot file, and checks the file's trailer.
func (tg *target) openSnapshot(dir, file string) (*meta.FSM, error) {
	fsm, err := tg.openWorkDatabase(dir)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, errors.Join(storage.E("backup.openSnapshot", storage.KindNotFound, err), fsm.Close())
	}
	if err := fsm.Restore(f); err != nil { // Restore closes the file
		return nil, errors.Join(err, fsm.Close())
	}
	return fsm, nil
}

// manifestFromMetadata returns a backup manifest with those fields filled in that can be derived from the metadata in
// fsm.
func manifestFromMetadata(fsm *meta.FSM) Manifest {
	m := Manifest{
		Format: datadir.FormatForLevel(fsm.Level()), Level: fsm.Level(), Index: fsm.AppliedIndex(), Term: fsm.AppliedTerm(), Time: toTime(fsm.Now()),
		Counts: fsm.RecordCounts(), Missing: []storage.CID{}, Secrets: secretsOf(fsm.MasterKeys()),
	}
	m.HandedOver = fsm.Handover().Index != 0
	if e, err := fsm.Epoch(); err == nil {
		m.Epoch, m.Former = e.Number, e.FormerClusters
	}
	if _, hash, err := fsm.StateHash(); err == nil {
		m.StateHash = hex.EncodeToString(hash[:])
	}
	return m
}
