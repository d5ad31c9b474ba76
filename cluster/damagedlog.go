package cluster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	iofs "io/fs"
	"log/slog"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/durable"
)

const (
	// damagedInfix is in the name of each file that a recovery has given up. The recovery's index follows.
	damagedInfix = ".damaged-"
	// replacementDir has the new database until it is complete.
	replacementDir = "replacement" + snapshotTmp
)

// DamagedLog is the log of a stopped node whose database or newest snapshot is damaged. A recovery continues from the FSM
// with the entries that are intact in any of the log's files, and then replaces the database.
type DamagedLog struct {
	o         LogOptions
	snapshots []storedSnapshot
	archive   *segments
	intact    map[uint64]*raft.Log // from the database and the journal
	term      uint64               // the highest that is known

	// Replay sets these.
	base    position // of the durable state that the new log continues
	entries []*raft.Log
}

// OpenDamagedLog reads what is intact in a Raft directory, and changes nothing. Of the options, it uses FS, Dir, Logger
// and CheckCommand.
func OpenDamagedLog(o LogOptions) (*DamagedLog, error) {
	o.FS = cmp.Or(o.FS, vfs.Default)
	l := &DamagedLog{o: o, intact: map[uint64]*raft.Log{}}
	return l, storage.Wrap("cluster.OpenDamagedLog", storage.KindInternal, l.read())
}

func (l *DamagedLog) read() (err error) {
	if l.snapshots, err = inspectSnapshots(l.o.FS, l.o.Dir); err != nil {
		return err
	}
	if l.archive, err = listSegments(l.o.FS, l.o.Dir); err != nil {
		return err
	}
	if err := l.readDatabase(); err != nil {
		return err
	}

	// The database has the salt, so the records of all salts count. Most are entries that it has taken over.
	image, err := (&journaledLog{fs: l.o.FS, path: l.path(journalFile)}).readImage()
	for _, salt := range image.salts() {
		for _, e := range image.intactEntries(salt) {
			l.add(e)
		}
	}
	return err
}

func (l *DamagedLog) path(name string) string { return l.o.FS.PathJoin(l.o.Dir, name) }

// add keeps an intact entry. Of two with the same index, the one of the later term has replaced the other.
func (l *DamagedLog) add(e *raft.Log) {
	if checkEntry(e, e.Index, l.o.CheckCommand) != nil {
		return
	}
	if other, found := l.intact[e.Index]; !found || other.Term < e.Term {
		l.intact[e.Index] = e
	}
	l.term = max(l.term, e.Term)
}

func (l *DamagedLog) readDatabase() error {
	path, err := l.findDatabase()
	if err != nil || path == "" {
		return err
	}

	if l.o.Kind == LogPebble {
		err = l.readPebble(path)
	} else {
		err = readBoltPages(path, l.addBoltEntry, l.addStableValue)
	}
	if IsDamage(err) {
		return nil
	}
	return err
}

// findDatabase sets the kind of the log, and returns the path of its database. If an interrupted recovery has set that
// aside, it returns the path of this copy, and without one "".
func (l *DamagedLog) findDatabase() (path string, err error) {
	if l.o.Kind, err = detectLogKind(l.o.FS, l.o.Dir); err != nil || l.o.Kind != "" {
		return l.o.databasePath(), err
	}

	l.o.Kind = LogBolt
	if len(l.snapshots) > 0 && l.snapshots[0].isSingleFile() {
		l.o.Kind = LogPebble
	}
	names, err := l.o.FS.List(l.o.Dir)
	if errors.Is(err, iofs.ErrNotExist) {
		return "", nil
	}
	newest := uint64(0)
	for _, name := range names {
		for _, kind := range []LogKind{LogBolt, LogPebble} {
			var index uint64
			if _, err := fmt.Sscanf(name, kind.databaseName()+damagedInfix+"%d", &index); err == nil && index > newest {
				l.o.Kind, path, newest = kind, l.path(name), index
			}
		}
	}
	return path, err
}

func (l *DamagedLog) addBoltEntry(key, value []byte) error {
	e, err := decodeBoltEntry(key, value)
	if err == nil {
		l.add(e)
	}
	return err
}

func (l *DamagedLog) addStableValue(key, stored []byte) error {
	value, err := cutChecksum(key, stored)
	if err == nil && slices.Equal(key, keyCurrentTerm) && len(value) == 8 {
		l.term = max(l.term, binary.BigEndian.Uint64(value))
	}
	return err
}

func (l *DamagedLog) readPebble(path string) error {
	db, err := openPebbleLogAt(path, LogOptions{FS: l.o.FS, Logger: slog.New(slog.DiscardHandler)}, true)
	if err != nil {
		return err
	}

	// Each error below only hides what the damage has taken.
	if stored, err := db.Get(keyCurrentTerm); err == nil {
		_ = l.addStableValue(keyCurrentTerm, stored)
	}
	last, _ := db.LastIndex()
	for i := last; i > 0; i-- {
		e := new(raft.Log)
		if db.GetLog(i, e) != nil {
			break // each read of a bad block takes seconds
		}
		l.add(e)
	}
	return db.Close()
}

// Replay is like [OfflineLog.Replay] for an FSM whose last entry has the given index and term. It stops before the first
// entry that is intact nowhere.
func (l *DamagedLog) Replay(fsm raft.BatchingFSM, fsmIndex, fsmTerm uint64) (LogEnd, error) {
	const op = "cluster.DamagedLog.Replay"
	l.base = position{fsmIndex, fsmTerm}
	if err := l.restoreIfBehind(fsm); err != nil {
		return LogEnd{}, storage.E(op, storage.KindCorrupt, err)
	}

	end := LogEnd{Index: l.base.index, Term: l.base.term}
	for {
		e := l.entryAfter(position{end.Index, end.Term})
		if e == nil {
			break
		}
		l.entries = append(l.entries, e)
		end.Index, end.Term = e.Index, e.Term
	}
	l.term = max(l.term, end.Term)
	if known := l.lastAppliedEver(); end.Index < known {
		return LogEnd{}, &storage.Error{
			Op: op, Kind: storage.KindCorrupt,
			Text: fmt.Sprintf("the metadata and the intact part of the Raft log in %s end at index %d, but the node had reached %d: "+
				`recover another node, or use "ringbin backup restore"`, l.o.Dir, end.Index, known),
		}
	}

	if err := applyAll(l.entries, fsm, &end); err != nil {
		return LogEnd{}, storage.E(op, storage.KindCorrupt, err)
	}
	end.Members = l.newestMembers()
	for index := range l.intact {
		if index > end.Index {
			end.Stranded++
		}
	}
	return end, nil
}

// restoreIfBehind loads the newest intact snapshot that is ahead of the FSM.
func (l *DamagedLog) restoreIfBehind(fsm raft.FSM) error {
	for _, s := range l.snapshots {
		if s.fault != nil || s.at.index <= l.base.index || isPlaceholder(s.meta) {
			continue
		}
		if from, err := s.openContent(l.o.FS); err == nil {
			l.base = s.at
			return fsm.Restore(from)
		}
	}
	return nil
}

// entryAfter returns nil if the next entry is lost. One of an earlier term was replaced, and does not count.
func (l *DamagedLog) entryAfter(at position) *raft.Log {
	e := new(raft.Log)
	if l.archive.read(at.index+1, e) != nil {
		e = l.intact[at.index+1]
	}
	if e == nil || e.Term < at.term {
		return nil
	}
	return e
}

// lastAppliedEver returns an index that the node's FSM has once applied. A recovery that ends earlier would give up
// more than the last writes, because the metadata is lost or old as well.
func (l *DamagedLog) lastAppliedEver() uint64 {
	index := uint64(1)
	for _, s := range l.snapshots {
		index = max(index, s.at.index)
	}
	for _, s := range l.archive.all() {
		index = max(index, s.last)
	}
	return index
}

// newestMembers returns nil if no configuration is intact.
func (l *DamagedLog) newestMembers() (members []Server) {
	newest := uint64(0)
	for _, s := range l.snapshots {
		if s.fault == nil && s.meta.ConfigurationIndex > newest {
			members, newest = toServers(s.meta.Configuration), s.meta.ConfigurationIndex
		}
	}
	for _, e := range l.intact {
		if e.Type == raft.LogConfiguration && e.Index > newest {
			members, newest = toServers(raft.DecodeConfiguration(e.Data)), e.Index
		}
	}
	return members
}

// CountCommands is like [OfflineLog.CountCommands], and must follow Replay. It includes the entries that are stranded,
// and all that were applied but are not intact.
func (l *DamagedLog) CountCommands(from uint64, selects func(command []byte) bool) (count int, _ error) {
	replayed := l.base.index + uint64(len(l.entries))
	for i := from; i <= replayed; i++ {
		if l.intact[i] == nil {
			count++
		}
	}

	for i, e := range l.intact {
		if i >= from && e.Type == raft.LogCommand && selects(e.Data) {
			count++
		}
	}
	return count, nil
}

// ForceSingleVoter is like [OfflineLog.ForceSingleVoter], and must follow Replay. It keeps the damaged files under new
// names. The old database goes first and the new one comes last, so after a crash no node starts, and another recovery
// finds the same entries.
func (l *DamagedLog) ForceSingleVoter(id storage.NodeID, command []byte) (index uint64, _ error) {
	term := l.term + 1 // no entry of the old files can then pass for a later one
	last := l.base.index + uint64(len(l.entries))
	entries := slices.Concat(l.entries, singleVoterEntries(id, command, position{last, term}))
	index = entries[len(entries)-1].Index
	return index, storage.Wrap("cluster.DamagedLog.ForceSingleVoter", storage.KindInternal, l.replaceDatabase(id, entries))
}

func (l *DamagedLog) replaceDatabase(id storage.NodeID, entries []*raft.Log) error {
	fs, last := l.o.FS, entries[len(entries)-1]
	replacement := l.o
	replacement.Dir = l.path(replacementDir)
	if err := writeDatabase(replacement, entries); err != nil {
		return errors.Join(err, fs.RemoveAll(replacement.Dir))
	}

	if err := l.setAside(l.o.databasePath(), last.Index); err != nil {
		return err
	}
	if err := l.startSnapshotsAtBase(id, last.Index); err != nil {
		return err
	}
	if err := durable.Rename(fs, replacement.databasePath(), l.o.databasePath()); err != nil {
		return err
	}
	if err := l.setAside(l.path(journalFile), last.Index); err != nil {
		return err
	}
	return fs.RemoveAll(replacement.Dir)
}

// writeDatabase makes a Raft directory with only a database.
func writeDatabase(o LogOptions, entries []*raft.Log) error {
	if err := o.FS.RemoveAll(o.Dir); err != nil {
		return err
	}
	if err := durable.MkdirAll(o.FS, o.Dir); err != nil {
		return err
	}
	db, _, err := openLogBackend(o, new(writeGuard))
	if err != nil {
		return err
	}

	err = checkedStable{db}.SetUint64(keyCurrentTerm, entries[len(entries)-1].Term)
	for some := range slices.Chunk(entries, replayBatch) {
		if err == nil {
			err = db.StoreLogs(some)
		}
	}
	return errors.Join(err, db.Close())
}

// setAside renames a file or folder, if it exists. It replaces no earlier one.
func (l *DamagedLog) setAside(path string, recoveryIndex uint64) error {
	if _, err := l.o.FS.Stat(path); errors.Is(err, iofs.ErrNotExist) {
		return nil
	}

	for ; ; recoveryIndex++ {
		kept := fmt.Sprint(path, damagedInfix, recoveryIndex)
		if _, err := l.o.FS.Stat(kept); err != nil {
			return durable.Rename(l.o.FS, path, kept)
		}
	}
}

// startSnapshotsAtBase makes the newest snapshot end at l.base. If that is the FSM's position, a placeholder does.
func (l *DamagedLog) startSnapshotsAtBase(id storage.NodeID, recoveryIndex uint64) error {
	hasBase := false
	for _, s := range l.snapshots {
		if s.fault == nil && s.at.index <= l.base.index {
			hasBase = hasBase || s.at == l.base
			continue
		}
		kept := fmt.Sprint(l.path("snapshot-"+l.o.FS.PathBase(s.path)), damagedInfix, recoveryIndex)
		if err := durable.Rename(l.o.FS, s.path, kept); err != nil {
			return err
		}
	}
	if hasBase || l.base.index == 0 {
		return nil
	}

	store, err := openSnapshotStore(l.o)
	if err != nil {
		return err
	}
	return storeSnapshot(store, []storage.NodeID{id}, l.base, Placeholder{})
}

// Close implements io.Closer. No file is open between the calls.
func (l *DamagedLog) Close() error { return nil }

func isSetAside(name string) bool { return strings.Contains(name, damagedInfix) }
