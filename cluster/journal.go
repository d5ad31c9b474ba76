package cluster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/durable"
)

// bbolt flushes the disk twice for each commit. The journal is a small file that takes new entries with one flush. When
// it is full, a checkpoint moves them to the database, and a new salt makes its records obsolete. Terms and votes go
// straight to the database.
//
//   - The database stores the salt. While it records that the journal is in use, the file must be intact. Otherwise the
//     file may have only records that the database has taken over.
//   - The salt changes only after the database has the journal's entries.
//   - Entries that Raft replaces change in the database only after the salt has, so no replay revives one.
//   - A node that stops cleanly leaves no journal.

const (
	journalBytes = 4 << 20 // unless Tuning.JournalBytes is set
	// journalStartFactor times its size must be free above the node's minimum for the journal to start.
	journalStartFactor = 4
	// journalStopFactor times its size is the most that a checkpoint needs, because bbolt fills its pages by half.
	journalStopFactor = 2
	// journalRetryPause follows a failure to create the file, which could otherwise keep filling a nearly full disk.
	journalRetryPause = time.Minute

	keyJournal = "Journal"
)

// journalState is the value of keyJournal in the database's stable store.
type journalState struct {
	salt   uint64 // the last one, if the journal is not in use
	blocks int    // 0: the journal is not in use
}

func (s journalState) isInUse() bool { return s.blocks > 0 }

// stopped returns the state that follows s when the journal stops.
func (s journalState) stopped() journalState { return journalState{salt: s.salt} }

// journaledLog is a log's database together with its journal.
type journaledLog struct {
	raftDisk // the database, with its writes guarded

	stable checkedStable // the same database, unguarded
	fs     vfs.FS
	path   string
	guard  *writeGuard

	// covered is an index up to which a snapshot or the archive has replaced the entries.
	covered atomic.Uint64

	// writeLock protects the fields below, and is held while entries change. It is a channel, because the virtual clock
	// of tests stands still while a goroutine waits for a mutex.
	writeLock       chan struct{}
	file            vfs.File // nil: the journal is not in use
	state           journalState
	end             int // the block at which the next record begins; state.blocks if a checkpoint must come first
	payload, record []byte
	isBeingCreated  bool
	retryAt         time.Time
	damage          error // KindCorrupt with a [*DamageError]; nil: the journal is intact

	// These change only under writeLock.
	inUse atomic.Bool
	tail  atomic.Pointer[[]*raft.Log] // the entries in the journal, by ascending index
}

// readJournal returns a log with the entries of the database and of its journal, if it has one. It changes no file. If
// the journal may have lost an entry, the log has those before it, and its field damage is set.
func readJournal(fs vfs.FS, dir string, db raftDisk, guard *writeGuard) (*journaledLog, error) {
	j := &journaledLog{
		raftDisk:  guardedDisk{db, guard},
		stable:    checkedStable{db},
		fs:        fs,
		path:      fs.PathJoin(dir, journalFile),
		guard:     guard,
		writeLock: make(chan struct{}, 1),
	}
	j.tail.Store(new([]*raft.Log))
	if err := j.readState(); err != nil {
		return nil, err
	}

	image, err := j.readImage()
	if err != nil {
		return nil, err
	}
	if !j.state.isInUse() {
		if image.hasForeignRecord(j.state.salt) {
			j.damage = j.damageError(errForeignJournal)
		}
		return j, nil
	}

	size := j.state.blocks * blockBytes
	image = image[:min(size, len(image))]
	records, damage := image.readRecords(j.state.salt)
	if len(image) < size {
		damage = fmt.Errorf("%d of its %d bytes are missing", size-len(image), size)
	}
	if damage != nil {
		j.damage = j.damageError(damage)
	}
	j.tail.Store(&records.entries)
	j.end = records.end
	j.record = slices.Clone(image[records.last*blockBytes : records.end*blockBytes])
	return j, nil
}

// openJournal is like readJournal, and returns a log that accepts writes. If the journal is damaged, only
// [journaledLog.storeForRecovery] may write.
func openJournal(fs vfs.FS, dir string, db raftDisk, guard *writeGuard) (*journaledLog, error) {
	j, err := readJournal(fs, dir, db, guard)
	if err != nil || !j.state.isInUse() || j.damage != nil {
		return j, err
	}

	if j.file, err = fs.OpenReadWrite(j.path, vfs.WriteCategoryUnspecified); err != nil {
		return nil, err
	}
	// Raft acknowledges whatever it finds in the log, but the last record may be in the page cache only: the process may
	// have been killed before its sync, or that may have failed, after which the kernel writes the pages no more.
	if err := j.writeAndSync(j.end*blockBytes - len(j.record)); err != nil {
		return nil, errors.Join(err, j.file.Close())
	}
	j.inUse.Store(true)
	return j, nil
}

func (j *journaledLog) damageError(cause error) error {
	return storage.E("cluster.damageError", storage.KindCorrupt, damageIn(j.path, cause))
}

func (j *journaledLog) readState() error {
	b, err := j.stable.Get([]byte(keyJournal))
	switch {
	case err != nil && err.Error() == errNotFound.Error():
		return nil
	case err != nil:
		return err
	case len(b) != 8+4:
		return j.damageError(fmt.Errorf("its record in the database has %d bytes", len(b)))
	}

	j.state = journalState{salt: binary.BigEndian.Uint64(b), blocks: int(binary.BigEndian.Uint32(b[8:]))}
	return nil
}

// readImage returns a shorter image if the file is missing or cut off.
func (j *journaledLog) readImage() (journalImage, error) {
	f, err := j.fs.Open(j.path)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	image, err := io.ReadAll(f)
	return image, errors.Join(err, f.Close())
}

// storeState durably replaces the value of keyJournal.
func (j *journaledLog) storeState(s journalState) error {
	b := binary.BigEndian.AppendUint64(nil, s.salt)
	b = binary.BigEndian.AppendUint32(b, uint32(s.blocks))
	return j.guard.runAppend(func() error { return j.stable.Set([]byte(keyJournal), b) })
}

func (j *journaledLog) lock() (unlock func()) {
	j.writeLock <- struct{}{}
	return func() { <-j.writeLock }
}

// start creates the journal, unless it is in use. Appends continue while it writes the file.
func (j *journaledLog) start(bytes int) error {
	if !j.beginCreation() {
		return nil
	}
	state := journalState{salt: firstSalt(), blocks: max(1, bytes/blockBytes)}
	file, err := createJournalFile(j.fs, j.path, state)

	defer j.lock()()
	j.isBeingCreated = false
	if err != nil {
		j.retryAt = time.Now().Add(journalRetryPause)
		return errors.Join(err, j.removeFile())
	}
	j.file = file
	j.state = state
	j.end = state.blocks // the first checkpoint stores a salt
	j.inUse.Store(true)
	return nil
}

func (j *journaledLog) beginCreation() (mayCreate bool) {
	defer j.lock()()
	if j.file != nil || j.isBeingCreated || time.Now().Before(j.retryAt) {
		return false
	}
	j.isBeingCreated = true
	return true
}

// stop moves the journal's entries to the database, and removes its file. After an error, the log is intact and usable.
func (j *journaledLog) stop() error {
	defer j.lock()()
	return j.stopLocked()
}

func (j *journaledLog) stopLocked() error {
	if j.isBeingCreated {
		return nil // the file has no entries yet
	}
	if j.file == nil {
		return j.removeFile() // a crash may have left one
	}
	if err := j.checkpoint(j.state.stopped()); err != nil {
		return err
	}

	err := j.file.Close()
	j.file = nil
	j.inUse.Store(false)
	return errors.Join(err, j.removeFile())
}

// stopUnlessDiskFull leaves the journal in use if the database has no space for its entries.
func (j *journaledLog) stopUnlessDiskFull() error {
	if err := j.stop(); !isDiskFull(err) {
		return err
	}
	return nil
}

// removeFile may be called only while the database records that the journal is not in use.
func (j *journaledLog) removeFile() error {
	if _, err := j.fs.Stat(j.path); errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err := j.fs.Remove(j.path); err != nil {
		return err
	}
	return durable.SyncDir(j.fs, j.fs.PathDir(j.path))
}

// checkpoint moves the journal's entries to the database, and then stores the next state. The caller holds writeLock.
func (j *journaledLog) checkpoint(next journalState) error {
	if tail := *j.tail.Load(); len(tail) > 0 {
		if err := j.raftDisk.StoreLogs(tail); err != nil {
			return err
		}
	}

	j.end = j.state.blocks // after a failure, the salt on disk is unknown
	if err := j.storeState(next); err != nil {
		return err
	}
	j.state = next
	j.end = 0
	j.tail.Store(new([]*raft.Log))
	return nil
}

// empty makes all records obsolete, including one whose append has failed. The caller holds writeLock.
func (j *journaledLog) empty() error {
	return j.checkpoint(journalState{salt: j.state.salt + 1, blocks: j.state.blocks})
}

// StoreLog implements raft.LogStore.
func (j *journaledLog) StoreLog(l *raft.Log) error { return j.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (j *journaledLog) StoreLogs(logs []*raft.Log) error {
	defer j.lock()()
	if j.file != nil && j.isDiskNearlyFull() {
		if err := j.stopLocked(); err != nil {
			return err
		}
	}
	if j.file == nil || len(logs) == 0 {
		return j.raftDisk.StoreLogs(logs)
	}

	j.payload = encodePayload(j.payload[:0], logs)
	blocks := blocksFor(len(j.payload))
	tail := *j.tail.Load()
	replacesEntries := len(tail) > 0 && logs[0].Index <= tail[len(tail)-1].Index
	if replacesEntries || j.end+blocks > j.state.blocks {
		if err := j.empty(); err != nil {
			return err
		}
	}
	if blocks > j.state.blocks {
		return j.raftDisk.StoreLogs(logs)
	}

	if err := j.guard.runAppend(j.writeRecord); err != nil {
		return err
	}
	j.end += blocks
	longer := append(*j.tail.Load(), logs...) // readers never look beyond the length that they have loaded
	j.tail.Store(&longer)
	return nil
}

// isDiskNearlyFull reports whether a checkpoint could lack space. The journal would otherwise keep accepting entries
// that neither the database nor the FSM can store.
func (j *journaledLog) isDiskNearlyFull() bool {
	use, err := j.fs.GetDiskUsage(j.path)
	return err == nil && use.AvailBytes < uint64(journalStopFactor*j.state.blocks*blockBytes)
}

func (j *journaledLog) writeRecord() error {
	j.record = appendRecord(j.record[:0], j.state.salt, j.end, j.payload)
	return j.writeAndSync(j.end * blockBytes)
}

// writeAndSync writes j.record at an offset.
func (j *journaledLog) writeAndSync(offset int) error {
	if _, err := j.file.WriteAt(j.record, int64(offset)); err != nil {
		return err
	}
	return j.file.SyncData()
}

// DeleteRange implements raft.LogStore. Deleting old entries needs no space for a checkpoint.
func (j *journaledLog) DeleteRange(first, last uint64) error {
	defer j.lock()()
	tail := *j.tail.Load()
	precedesJournal := len(tail) > 0 && last < tail[0].Index
	if j.file == nil || precedesJournal {
		return j.raftDisk.DeleteRange(first, last)
	}
	if last <= j.covered.Load() {
		return j.deleteCovered(first, last)
	}

	if err := j.empty(); err != nil {
		return err
	}
	return j.raftDisk.DeleteRange(first, last)
}

// deleteCovered leaves the entries in the file until the next append. If a crash revives them before that, they are either
// committed, or obsolete in a way that [logRange] recognizes. The caller holds writeLock.
func (j *journaledLog) deleteCovered(first, last uint64) error {
	if err := j.raftDisk.DeleteRange(first, last); err != nil {
		return err
	}

	isDeleted := func(e *raft.Log) bool { return e.Index >= first && e.Index <= last }
	rest := slices.DeleteFunc(slices.Clone(*j.tail.Load()), isDeleted)
	j.tail.Store(&rest)
	j.end = j.state.blocks // the next append begins with a checkpoint
	return nil
}

// GetLog implements raft.LogStore. Like the two methods below, it looks in the order in which entries move, so it misses none.
func (j *journaledLog) GetLog(index uint64, l *raft.Log) error {
	tail := *j.tail.Load()
	i, found := slices.BinarySearchFunc(tail, index, func(e *raft.Log, index uint64) int { return cmp.Compare(e.Index, index) })
	if !found {
		*l = raft.Log{} // bbolt would decode into its data, which may be that of an entry in the journal
		return j.raftDisk.GetLog(index, l)
	}
	*l = *tail[i]
	return nil
}

// FirstIndex implements raft.LogStore.
func (j *journaledLog) FirstIndex() (uint64, error) {
	tail := *j.tail.Load()
	first, err := j.raftDisk.FirstIndex()
	if err != nil || len(tail) == 0 {
		return first, err
	}
	return min(cmp.Or(first, tail[0].Index), tail[0].Index), nil
}

// LastIndex implements raft.LogStore.
func (j *journaledLog) LastIndex() (uint64, error) {
	tail := *j.tail.Load()
	last, err := j.raftDisk.LastIndex()
	if err != nil || len(tail) == 0 {
		return last, err
	}
	return max(last, tail[len(tail)-1].Index), nil
}

// Close implements io.Closer. It leaves the journal as it is.
func (j *journaledLog) Close() error {
	defer j.lock()()
	var err error
	if j.file != nil {
		err = j.file.Close()
		j.file = nil
	}
	return errors.Join(err, j.raftDisk.Close())
}

// StartJournal makes appends to the log take one flush soon. The caller must have made sure that every version which
// can open the data directory knows the journal. It repeats the call from time to time, because the journal
// waits for free space, and [Raft.Purge] stops it.
func (r *Raft) StartJournal() {
	if r.log.journal.inUse.Load() {
		return
	}
	select {
	case r.journalWanted <- struct{}{}:
	default:
	}
}

// runJournalStarter creates the journal in the background, until r closes.
func (r *Raft) runJournalStarter() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.journalWanted:
			r.startJournalIfSpace()
		}
	}
}

func (r *Raft) startJournalIfSpace() {
	bytes := cmp.Or(r.opts.Tuning.JournalBytes, journalBytes)
	if space, err := r.opts.Retention.Space(); err == nil && space.Spare < int64(journalStartFactor*bytes) {
		return
	}
	if err := r.log.journal.start(bytes); err != nil {
		r.warnings.Warn("the Raft log has no journal yet, so writes take longer", "error", err)
	}
}
