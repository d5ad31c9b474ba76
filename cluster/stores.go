package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/durable"
)

// LogKind names the kind of database for the Raft log and Raft's stable state. An existing
// directory keeps its kind.
type LogKind string

// The kinds of log.
const (
	// LogBolt is a bbolt file. It works on the operating system's files only.
	LogBolt LogKind = "bolt"
	// LogPebble is a Pebble database. It works on any file system, so tests can
	// simulate power loss.
	LogPebble LogKind = "pebble"
)

const raftFile = "raft.db"

// ParseLogKind parses the name of a kind of log, bolt or pebble. The error is KindInvalid for any
// other name.
func ParseLogKind(text string) (LogKind, error) {
	switch k := LogKind(text); k {
	case LogBolt, LogPebble:
		return k, nil
	}
	return "", storage.Invalid("cluster.ParseLogKind", "", "raft-log", "bolt or pebble")
}

// detectLogKind returns the kind of the log in dir, or "" for a blank directory. A directory must never
// get a second log, because the new one would lack the node's votes.
func detectLogKind(fs vfs.FS, dir string) (LogKind, error) {
	for _, l := range []struct {
		kind LogKind
		name string
	}{{LogBolt, raftFile}, {LogPebble, pebbleLogDir}} {
		_, err := fs.Stat(fs.PathJoin(dir, l.name))
		switch {
		case err == nil:
			return l.kind, nil
		case !errors.Is(err, iofs.ErrNotExist):
			return "", fmt.Errorf("look for a raft log: %w", err)
		}
	}
	return "", nil
}

// raftDisk stores Raft's log and its stable state (term and vote).
type raftDisk interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// logDatabase is one of the kinds of log.
type logDatabase interface {
	raftDisk
	// dropDeleted removes the bytes of deleted entries from the database's files.
	dropDeleted(ctx context.Context) error
}

// LogOptions configure OpenLog: the location of the Raft log, and callbacks for checks and writes.
type LogOptions struct {
	FS     vfs.FS  // default: the operating system's
	Dir    string  // directory of log, stable store and snapshots
	Kind   LogKind // of a new log, default: LogBolt; an existing log keeps its kind
	Logger *slog.Logger
	// IsMember is set if the node has been a member, so that a blank log has lost its votes.
	IsMember bool
	// MemTableBytes is the size of a memtable of a LogPebble; 0: 16 MiB.
	MemTableBytes uint64
	// CheckCommand checks the data of each command in the log. If it is nil, commands are not checked.
	CheckCommand func(data []byte) error
	OnFatal      func(error) // called when a write to the log failed; with LogPebble the writer then panics
	// OnWrite is called with the duration of each write of entries, including its sync. It may be nil.
	OnWrite func(took time.Duration)
}

// Log is an open Raft log, with Raft's stable state and snapshots.
type Log struct {
	disk      *measuredDisk
	stable    raft.StableStore // wraps the field disk and adds checksums
	entries   raft.LogStore    // wraps the field disk, and adds the archive and a cache
	journal   *journaledLog    // inside the field disk
	db        logDatabase      // inside the field journal
	dbPath    string
	guard     *writeGuard // of all writes to the field disk
	archive   *archive
	snapshots *snapshotStore
	hasState  bool // whether the log had content when it was opened

	checkCommand func(data []byte) error // may be nil
	inSnapshot   atomic.Int64            // bytes that had been stored in the log when the last snapshot began
}

// OpenLog opens the Raft log of a node and reads all that is not archived, which takes about a second for 100,000
// entries. It creates a missing log. If the log is damaged, the error is KindCorrupt and wraps a [*DamageError].
func OpenLog(o LogOptions) (*Log, error) {
	const op = "cluster.OpenLog"
	o.FS = cmp.Or(o.FS, vfs.Default)
	kind, err := detectLogKind(o.FS, o.Dir)
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	o.Kind = cmp.Or(kind, o.Kind, LogBolt)
	if o.Kind == LogBolt {
		o.FS = vfs.Default // bbolt works on the operating system's files only
	}
	if err := requireDatabase(o); err != nil && o.IsMember {
		return nil, logError(op, err)
	}
	if err := durable.MkdirAll(o.FS, o.Dir); err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	l, err := openStores(o)
	if err != nil {
		return nil, logError(op, err)
	}
	if damage := l.journal.damage; damage != nil {
		return nil, errors.Join(damage, l.Close())
	}
	if o.IsMember && !l.hasState {
		return nil, logError(op, errors.Join(damageIn(l.dbPath, errNoDatabase), l.Close()))
	}
	snapshot, err := l.newestSnapshot()
	if err != nil {
		return nil, storage.E(op, storage.KindCorrupt, errors.Join(err, l.Close()))
	}
	stored, err := l.verify()
	if err != nil {
		return nil, storage.E(op, storage.KindCorrupt, errors.Join(err, l.Close()))
	}
	// Reading has put the file into large pages of the cache, which a new one avoids.
	if err := l.journal.stopUnlessDiskFull(); err != nil {
		return nil, storage.E(op, storage.KindInternal, errors.Join(err, l.Close()))
	}
	if err := errors.Join(l.deleteObsolete(), removeUnfinished(o.FS, l.snapshots.dir), removeUnfinished(o.FS, l.archive.dir)); err != nil {
		return nil, storage.E(op, storage.KindInternal, errors.Join(err, l.Close()))
	}
	for _, s := range l.archive.all() {
		stored += s.dataBytesAfter(snapshot.index)
	}
	l.disk.stored.Store(stored)
	return l, nil
}

// Close closes the log. Do not call it after passing the log to [OpenRaft], which takes ownership of it.
func (l *Log) Close() error {
	return storage.Wrap("cluster.Log.Close", storage.KindInternal, l.disk.Close())
}

// logError classifies an error of opening a log.
func logError(op string, err error) error {
	if IsDamage(err) {
		return storage.E(op, storage.KindCorrupt, err)
	}
	return storage.E(op, storage.KindOf(err), err)
}

// openStores opens the log, the stable store and the snapshots. It does not check the entries for damage.
func openStores(o LogOptions) (*Log, error) {
	if err := requireSnapshotDescriptions(o); err != nil {
		return nil, err
	}
	guard := &writeGuard{report: o.OnFatal}
	db, snaps, err := openLogBackend(o, guard)
	if err != nil {
		return nil, err
	}
	journal, err := openJournal(o.FS, o.Dir, db, guard)
	if err != nil {
		return nil, errors.Join(blameIfCorrupt(o.databasePath(), err), db.Close())
	}

	disk := &measuredDisk{raftDisk: journal, onWrite: o.OnWrite}
	l := &Log{
		disk: disk, stable: checkedStable{disk}, journal: journal, db: db, dbPath: o.databasePath(), guard: guard, checkCommand: o.CheckCommand,
		snapshots: &snapshotStore{SnapshotStore: snaps, fs: o.FS, dir: o.FS.PathJoin(o.Dir, snapshotsDir)},
	}
	if l.archive, err = openArchive(o.FS, o.Dir, l.stable); err == nil {
		l.entries, err = raft.NewLogCache(logCacheEntries, wholeLog{disk, l.archive})
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open raft log: %w", blameIfCorrupt(l.dbPath, err)), disk.Close())
	}
	if l.hasState, err = raft.HasExistingState(l.entries, l.stable, l.snapshots); err != nil {
		return nil, errors.Join(fmt.Errorf("read raft state: %w", blameIfCorrupt(l.dbPath, err)), disk.Close())
	}
	return l, nil
}

func openLogBackend(o LogOptions, guard *writeGuard) (db logDatabase, snaps raft.SnapshotStore, err error) {
	switch o.Kind {
	case LogBolt:
		db, err = openBoltLog(o.databasePath(), guard)
	case LogPebble:
		db, err = openPebbleLog(o, false)
	default:
		err = fmt.Errorf("unknown raft log engine %q", o.Kind)
	}
	if err != nil {
		return nil, nil, err
	}

	if snaps, err = openSnapshotStore(o); err != nil {
		return nil, nil, errors.Join(err, db.Close())
	}
	return db, snaps, nil
}

func openSnapshotStore(o LogOptions) (raft.SnapshotStore, error) {
	if o.Kind == LogPebble {
		return openSnapshotFiles(o.FS, o.Dir)
	}

	snaps, err := raft.NewFileSnapshotStoreWithLogger(o.Dir, snapshotsKept, newHCLog(o.Logger, "raft.snapshot"))
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	// bbolt syncs its file, but not the file's directory entry. Without this sync, power loss could
	// remove the file, and with it a vote or an acknowledged entry.
	return snaps, durable.SyncDir(o.FS, o.Dir)
}

// restoreIfBehind restores an FSM from the newest snapshot if the FSM is older than the snapshot.
// The FSM can be older if the machine crashed after Raft had installed the snapshot and before the
// FSM had restored it. Replaying the log can't close that gap, because those entries are gone.
func (l *Log) restoreIfBehind(fsm raft.FSM, fsmIndex uint64) error {
	list, err := l.snapshots.List()
	if err != nil || len(list) == 0 || list[0].Index <= fsmIndex {
		return err
	}
	_, from, err := l.snapshots.Open(list[0].ID)
	if err != nil {
		return fmt.Errorf("open snapshot: %w", l.snapshots.blame(list[0].ID, err))
	}
	if err := fsm.Restore(from); err != nil {
		return fmt.Errorf("restore snapshot %s: %w", list[0].ID, err)
	}
	return nil
}

// warmPageCache reads a bbolt file from start to end, so that its pages are in the page cache when the whole log is
// checked. bbolt turns read-ahead off. After a reboot it would wait for the disk once for each page of 4 KiB.
func warmPageCache(path string) {
	f, err := os.Open(path)
	if err != nil {
		return // the log is new, or bbolt reports the error
	}
	_, _ = io.Copy(io.Discard, f) // a bad sector matters only if bbolt uses its page
	_ = f.Close()                 // it was only read, so an error does no harm
}
