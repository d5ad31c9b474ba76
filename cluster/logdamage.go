package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"ringbin/storage/pebbledb"
)

// DamageError reports a file of the Raft log without which the node must not take part in consensus, because it may
// have forgotten a vote or an entry (invariant I15). A restart cannot help. See [OpenDamagedLog].
type DamageError struct {
	Path string
	Err  error
}

// Error implements error.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is missing or damaged: %v", e.Path, e.Err)
}

// Unwrap returns the cause.
func (e *DamageError) Unwrap() error { return e.Err }

// IsDamage reports whether an error wraps a [*DamageError].
func IsDamage(err error) bool {
	_, is := errors.AsType[*DamageError](err)
	return is
}

// damageIn blames a file for an error, unless that is nil or blames one already.
func damageIn(path string, err error) error {
	if err == nil || IsDamage(err) {
		return err
	}
	return &DamageError{Path: path, Err: err}
}

// databaseName returns the name of the database in a Raft directory.
func (k LogKind) databaseName() string {
	if k == LogPebble {
		return pebbleLogDir
	}
	return raftFile
}

func (o LogOptions) databasePath() string { return o.FS.PathJoin(o.Dir, o.Kind.databaseName()) }

// blameIfCorrupt is for the error of opening a Pebble log, which may also be due to a lack of space or permissions.
func blameIfCorrupt(path string, err error) error {
	if corrupt, is := errors.AsType[*pebbledb.CorruptError](err); is {
		return damageIn(path, corrupt.Err)
	}
	if pebbledb.IsCorrupt(err) || errors.Is(err, pebble.ErrReadOnly) { // only a log that has lost its version writes one
		return damageIn(path, err)
	}
	return err
}

var errNoDatabase = errors.New("a member's log cannot be empty; if it was moved, put it back before you run any other command, and if it is on a volume of its own, check that this is mounted")

// requireDatabase keeps a member from creating a blank database in the place of a lost one.
func requireDatabase(o LogOptions) error {
	info, err := o.FS.Stat(o.databasePath())
	isEmptyFile := err == nil && o.Kind == LogBolt && info.Size() == 0
	if errors.Is(err, fs.ErrNotExist) || isEmptyFile {
		return damageIn(o.databasePath(), errNoDatabase)
	}
	if o.Kind == LogPebble {
		return requireWAL(o)
	}
	return nil
}

var errNoWAL = errors.New("its *.log files, which hold the newest entries and votes, were deleted")

// requireWAL keeps Pebble from opening a log that has lost its newest writes. A database always has a write-ahead log.
func requireWAL(o LogOptions) error {
	names, err := o.FS.List(o.databasePath())
	if err == nil && !slices.ContainsFunc(names, pebbledb.IsWAL) {
		return damageIn(o.databasePath(), errNoWAL)
	}
	return nil // opening the database reports any other fault
}

// verify reads the database, and returns the size of the entries that follow the newest snapshot.
func (l *Log) verify() (stored int64, _ error) {
	snapshot, err := l.newestSnapshot()
	if err != nil {
		return 0, err
	}
	stored, err = verifyStores(l.disk, l.stable, snapshot, l.checkCommand)
	if err != nil {
		return 0, damageIn(l.dbPath, err)
	}

	first, _, err := logRange(l.disk, snapshot)
	if covered := max(snapshot.index, l.archive.lastIndex()); err == nil && first > covered+1 {
		err = fmt.Errorf("it begins at entry %d, but the snapshots and the archive end at %d", first, covered)
	}
	return stored, damageIn(l.dbPath, err)
}

// requireEntriesThrough checks that the log has not lost its end. An FSM applies only entries that are durable in it.
func (l *Log) requireEntriesThrough(fsmIndex uint64) error {
	snapshot, err := l.newestSnapshot()
	if err != nil {
		return err
	}
	last, err := l.disk.LastIndex()
	if end := max(last, snapshot.index); err == nil && fsmIndex > end {
		err = fmt.Errorf("the metadata is at index %d and the log ends at %d: the log is not this node's, or lost its end", fsmIndex, end)
	}
	return damageIn(l.dbPath, err)
}

// checkConfiguration checks a configuration that may have been stored without a checksum.
func checkConfiguration(c raft.Configuration) error {
	for _, s := range c.Servers {
		hasKnownRole := s.Suffrage == raft.Voter || s.Suffrage == raft.Nonvoter
		if s.ID == "" || string(s.ID) != string(s.Address) || !hasKnownRole {
			return errors.New("it has an invalid member")
		}
	}
	if countVoters(c) == 0 {
		return errors.New("it has no voter")
	}
	return nil
}

func countVoters(c raft.Configuration) (voters int) {
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters
}
