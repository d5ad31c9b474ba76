package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/durable"
)

// replayBatch is how many entries Replay passes to the FSM in one batch.
const replayBatch = 256

var (
	keyCurrentTerm = []byte("CurrentTerm") // as raft names it in its stable store

	errNoLog     = errors.New("there is no raft log")
	errNoEntries = errors.New("the log is empty and there is no snapshot")
)

// OfflineLog is the Raft log of a stopped node.
type OfflineLog struct {
	log *Log
	// appliedBeyond is the end of a log whose damaged journal has lost entries that the FSM has applied; 0: it has not.
	appliedBeyond uint64
	// salvaged are the entries behind the journal's damage that continue the state of the FSM.
	salvaged []*raft.Log
}

// LogEnd describes the end of a Raft log.
type LogEnd struct {
	Index    uint64
	Term     uint64    // of the last entry
	Appended time.Time // when the leader appended the last entry; zero: unknown
	Members  []Server  // of the newest configuration in the log or the snapshot
	Stranded int       // intact entries behind a lost one
}

// OpenOfflineLog opens the Raft log in dir for a recovery. The error is KindNotFound if there is no log. If its journal is
// damaged, the log ends before the damage; see [OfflineLog.JournalDamage]. After other damage, the error of this function
// or of Replay wraps a [*DamageError].
func OpenOfflineLog(dir string, logger *slog.Logger) (*OfflineLog, error) {
	return openOffline(vfs.Default, dir, logger)
}

// OpenOfflineLogIn opens the Raft log in dir on any file system. It refuses one with a damaged journal.
func OpenOfflineLogIn(fs vfs.FS, dir string, logger *slog.Logger) (*OfflineLog, error) {
	l, err := openOffline(fs, dir, logger)
	if err == nil && l.log.journal.damage != nil {
		return nil, errors.Join(l.log.journal.damage, l.Close())
	}
	return l, err
}

// JournalDamage describes the damage to the journal, or returns "" if there is none.
func (l *OfflineLog) JournalDamage() string {
	if damage, found := errors.AsType[*DamageError](l.log.journal.damage); found {
		return damage.Err.Error()
	}
	return ""
}

func openOffline(fs vfs.FS, dir string, logger *slog.Logger) (*OfflineLog, error) {
	const op = "cluster.openOffline"
	kind, err := detectLogKind(fs, dir)
	if err == nil && kind == "" {
		return nil, storage.E(op, storage.KindNotFound, errNoLog)
	}
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}

	o := LogOptions{FS: fs, Dir: dir, Kind: kind, Logger: logger}
	if err := requireDatabase(o); err != nil {
		return nil, logError(op, err)
	}
	log, err := openStores(o)
	if err != nil {
		return nil, logError(op, err)
	}
	return &OfflineLog{log: log}, nil
}

// Verify reads the database as a start does, with the given check of commands.
func (l *OfflineLog) Verify(checkCommand func(data []byte) error) error {
	l.log.checkCommand = checkCommand
	if _, err := l.log.verify(); err != nil {
		return logError("cluster.OfflineLog.Verify", err)
	}

	// Pebble takes damage near the end of its write-ahead log for a torn write, and may so have lost the journal's salt.
	if _, isPebble := l.log.db.(*pebbleLog); isPebble && errors.Is(l.log.journal.damage, errForeignJournal) {
		return l.log.journal.damage
	}
	return nil
}

// Close closes the log.
func (l *OfflineLog) Close() error { return l.log.Close() }

// Snapshots returns the log's snapshots, which stay readable after Close.
func (l *OfflineLog) Snapshots() raft.SnapshotStore { return l.log.snapshots }

// ReadEntry reads an entry from the database or the archive, or returns raft.ErrLogNotFound.
func (l *OfflineLog) ReadEntry(index uint64, e *raft.Log) error {
	return l.log.entries.GetLog(index, e)
}

// Replay applies the rest of the log to an FSM that has already applied the entries up to fsmIndex.
// It returns the end of the log. It applies every entry as if it were committed. Whether the last
// entries really were committed is unknown, because the other members are lost. The error is
// KindCorrupt if the log or a snapshot is damaged, or does not match the FSM. Only after damage to the journal may the FSM be ahead.
func (l *OfflineLog) Replay(fsm raft.BatchingFSM, fsmIndex uint64) (LogEnd, error) {
	const op = "cluster.OfflineLog.Replay"
	if err := l.log.requireEntriesThrough(fsmIndex); err != nil && l.log.journal.damage == nil {
		return LogEnd{}, logError(op, err)
	}
	if err := l.log.restoreIfBehind(fsm, fsmIndex); err != nil {
		return LogEnd{}, storage.E(op, storage.KindCorrupt, err)
	}
	end, first, err := l.indexBounds()
	if err != nil {
		return LogEnd{}, logError(op, err)
	}
	start, err := l.log.startingPoint(fsmIndex)
	if err != nil {
		return LogEnd{}, storage.E(op, storage.KindCorrupt, err)
	}
	if start != nil {
		end.Members = toServers(start.Configuration)
	} else if snapshot, _ := l.log.newestSnapshot(); first != 0 { // startingPoint has read it
		first = min(first, snapshot.index+1)
	}
	if err := applyFrom(l.log.entries, first, fsm, &end); err != nil {
		return LogEnd{}, storage.E(op, storage.KindCorrupt, err)
	}

	if fsmIndex > end.Index {
		l.appliedBeyond = fsmIndex
		end.Index = fsmIndex
		end.Appended = time.Time{}
	}
	if err := l.applySalvaged(fsm, &end); err != nil {
		return LogEnd{}, storage.E(op, storage.KindCorrupt, err)
	}
	return end, nil
}

// applySalvaged continues with the intact entries behind the journal's damage, if the FSM has all before them.
func (l *OfflineLog) applySalvaged(fsm raft.BatchingFSM, end *LogEnd) (err error) {
	l.salvaged, err = l.log.journal.salvage(end.Index + 1)
	if err != nil || len(l.salvaged) == 0 {
		return err
	}

	last := l.salvaged[len(l.salvaged)-1]
	end.Index, end.Term = last.Index, last.Term
	return applyAll(l.salvaged, fsm, end)
}

// applyAll is like applyFrom for the consecutive entries with which a log ends.
func applyAll(entries []*raft.Log, fsm raft.BatchingFSM, end *LogEnd) error {
	store := raft.NewInmemStore()
	if err := store.StoreLogs(entries); err != nil || len(entries) == 0 {
		return err
	}
	return applyFrom(store, entries[0].Index, fsm, end)
}

// applyFrom applies the entries from `first` to the end of the log, and records the last members and time in `end`.
func applyFrom(entries raft.LogStore, first uint64, fsm raft.BatchingFSM, end *LogEnd) error {
	batch := make([]*raft.Log, 0, replayBatch)
	for i := first; i != 0 && i <= end.Index; i++ {
		var e raft.Log
		if err := entries.GetLog(i, &e); err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
		if e.Type == raft.LogConfiguration {
			end.Members = toServers(raft.DecodeConfiguration(e.Data))
		}
		if !e.AppendedAt.IsZero() {
			end.Appended = e.AppendedAt
		}
		batch = append(batch, &e)
		if len(batch) == replayBatch || i == end.Index {
			for _, a := range fsm.ApplyBatch(batch) {
				if err, ok := a.(error); ok && err != nil {
					return err
				}
			}
			batch = batch[:0]
		}
	}
	return nil
}

// CountCommands counts the commands from an index on that the function `selects` accepts. The result is an upper
// bound, because it includes all entries that only a snapshot has.
func (l *OfflineLog) CountCommands(from uint64, selects func(command []byte) bool) (count int, _ error) {
	end, first, err := l.indexBounds()
	if err != nil {
		return 0, err
	}
	first = cmp.Or(first, end.Index+1)
	if first > from {
		count = int(first - from)
	}

	for i := max(from, first); i <= end.Index; i++ {
		var e raft.Log
		if err := l.log.entries.GetLog(i, &e); err != nil {
			return 0, fmt.Errorf("entry %d: %w", i, err)
		}
		if e.Type == raft.LogCommand && selects(e.Data) {
			count++
		}
	}
	return count, nil
}

// indexBounds returns the end of the log, and the index of the first entry that is not obsolete. That index is
// 0 if the log has no such entries.
func (l *OfflineLog) indexBounds() (end LogEnd, first uint64, err error) {
	snaps, err := l.log.snapshots.List()
	if err != nil {
		return end, 0, fmt.Errorf("list snapshots: %w", err)
	}
	if len(snaps) > 0 {
		end = LogEnd{Index: snaps[0].Index, Term: snaps[0].Term, Members: toServers(snaps[0].Configuration)}
	}
	first, last, err := logRange(l.log.disk, position{end.Index, end.Term})
	if err != nil {
		return end, 0, err
	}
	switch {
	case last == 0 && len(snaps) == 0:
		return end, 0, damageIn(l.log.dbPath, errNoEntries)
	case last > end.Index:
		var e raft.Log
		if err := l.log.disk.GetLog(last, &e); err != nil {
			return end, 0, fmt.Errorf("entry %d: %w", last, err)
		}
		end.Index, end.Term = last, e.Term
	}
	return end, first, nil
}

// ForceSingleVoter makes a node the only voter, so that it can continue after the loss of the other
// members. It appends two entries to the log: the new configuration and the given command. It
// returns the index of the command. Both entries are written in one durable step. After power loss
// the log has both entries or neither.
func (l *OfflineLog) ForceSingleVoter(id storage.NodeID, command []byte) (index uint64, err error) {
	const op = "cluster.OfflineLog.ForceSingleVoter"
	end, _, err := l.indexBounds()
	if err != nil {
		return 0, storage.E(op, storage.KindInternal, err)
	}
	term, err := l.log.stable.GetUint64(keyCurrentTerm)
	if err != nil {
		return 0, storage.E(op, storage.KindInternal, fmt.Errorf("read term: %w", err))
	}
	term = max(term, end.Term)
	if l.appliedBeyond > end.Index { // the FSM is durable, and takes the place of the lost entries
		end.Index = l.appliedBeyond
		snapshotTerm := term
		if len(l.salvaged) > 0 {
			snapshotTerm = l.salvaged[0].Term // terms never decrease
		}
		if err := storeSnapshot(l.log.snapshots, []storage.NodeID{id}, position{end.Index, snapshotTerm}, Placeholder{}); err != nil {
			return 0, storage.E(op, storage.KindInternal, err)
		}
	}

	end.Index += uint64(len(l.salvaged))
	entries := singleVoterEntries(id, command, position{end.Index, term})
	if err := l.log.journal.storeForRecovery(slices.Concat(l.salvaged, entries)); err != nil {
		return 0, storage.E(op, storage.KindInternal, fmt.Errorf("write log: %w", err))
	}
	return end.Index + 2, nil
}

// singleVoterEntries returns the two entries of a recovery, which follow an index and have the given term.
func singleVoterEntries(id storage.NodeID, command []byte, after position) []*raft.Log {
	return []*raft.Log{
		{Index: after.index + 1, Term: after.term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configurationOf(id)), AppendedAt: time.Now()},
		{Index: after.index + 2, Term: after.term, Type: raft.LogCommand, Data: command, AppendedAt: time.Now()},
	}
}

func configurationOf(voters ...storage.NodeID) (c raft.Configuration) {
	for _, id := range voters {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return c
}

// BootstrapFromState creates the Raft directory of a new cluster that begins with an
// existing state. The log is empty, and a snapshot of the state replaces all earlier entries. The
// directory must be blank. Of the options, it uses FS, Dir, Kind and Logger.
func BootstrapFromState(o LogOptions, voters []storage.NodeID, index, term uint64, state raft.FSMSnapshot) error {
	const op = "cluster.BootstrapFromState"
	fs := cmp.Or(o.FS, vfs.Default)
	if err := durable.MkdirAll(fs, o.Dir); err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	log, err := openStores(LogOptions{FS: fs, Dir: o.Dir, Kind: cmp.Or(o.Kind, LogBolt), Logger: o.Logger})
	if err != nil {
		return storage.E(op, storage.KindInternal, err)
	}
	return storage.Wrap(op, storage.KindInternal, errors.Join(log.writeInitialSnapshot(voters, index, term, state), log.Close()))
}

// Placeholder is the state for [BootstrapFromState] if the only voter's FSM already has the real one, durably. It takes no
// time to write. The node treats it as a damaged snapshot, and replaces it soon after its start.
type Placeholder struct{}

// Persist implements raft.FSMSnapshot.
func (Placeholder) Persist(sink raft.SnapshotSink) error { return sink.Close() }

// Release implements raft.FSMSnapshot.
func (Placeholder) Release() {}

var errPlaceholder = errors.New("the node has not written its first snapshot yet")

func isPlaceholder(m raft.SnapshotMeta) bool {
	return m.ID != "" && m.Size == 0 && m.ConfigurationIndex == m.Index
}

// writeInitialSnapshot writes the given FSM state into a blank Raft log as its first snapshot.
func (l *Log) writeInitialSnapshot(voters []storage.NodeID, index, term uint64, state raft.FSMSnapshot) error {
	defer state.Release()
	if l.hasState {
		return errors.New("the directory is not empty")
	}
	if err := l.stable.SetUint64(keyCurrentTerm, term); err != nil {
		return fmt.Errorf("write term: %w", err)
	}
	return storeSnapshot(l.snapshots, voters, position{index, term}, state)
}

func storeSnapshot(store raft.SnapshotStore, voters []storage.NodeID, at position, state raft.FSMSnapshot) error {
	sink, err := store.Create(raft.SnapshotVersionMax, at.index, at.term, configurationOf(voters...), at.index, noTransport{})
	if err != nil {
		return fmt.Errorf("make snapshot: %w", err)
	}
	if err := state.Persist(sink); err != nil { // Persist closes the sink, or cancels it
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// noTransport is a stub for the snapshot store, which needs a transport only to encode addresses in
// Raft's legacy format. Addresses are node ids here, and nothing is sent.
type noTransport struct{ raft.Transport }

// EncodePeer implements raft.Transport.
func (noTransport) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }

// ApplyOffline applies one command to an FSM at the given index and term, without a log. The error
// is KindCorrupt if the FSM returned an error.
func ApplyOffline(fsm raft.BatchingFSM, index, term uint64, command []byte) error {
	return ApplyEntries(fsm, []Entry{{index, term, command}})
}

// ApplyEntries is like [ApplyOffline], for several entries with commands.
func ApplyEntries(fsm raft.BatchingFSM, entries []Entry) error {
	for some := range slices.Chunk(entries, replayBatch) {
		batch := make([]*raft.Log, len(some))
		for i, e := range some {
			batch[i] = &raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogCommand, Data: e.Data}
		}
		for _, a := range fsm.ApplyBatch(batch) {
			if err, ok := a.(error); ok && err != nil {
				return storage.E("cluster.ApplyEntries", storage.KindCorrupt, err)
			}
		}
	}
	return nil
}
