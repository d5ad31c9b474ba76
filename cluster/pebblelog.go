package cluster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"ringbin/storage/pebbledb"
)

// Settings of the Pebble log. A database can't be converted back to an older format. So raise
// pebbleLogFormat only when the previous release can already read the new format.
const (
	pebbleLogFormat   = pebble.FormatTableFormatV6
	pebbleLogMemTable = 16 << 20 // unless LogOptions.MemTableBytes is set
	pebbleLogCache    = 8 << 20

	pebbleLogDir     = "log"
	pebbleLogVersion = 1 // version of the keys and values below
)

// The keys of the Pebble log: a tag, then an entry's index or a name.
const (
	tagVersion byte = 'f'
	tagEntry   byte = 'l'
	tagStable  byte = 's'
)

// entryHead is the length of an entry's header in bytes: index, term, type,
// time of appending, and length of the extensions. Extensions and data follow.
const entryHead = 8 + 8 + 1 + 8 + 4

// errNotFound is the error for a stable key that was never set. Raft recognizes it by its text.
var errNotFound = errors.New("not found")

// pebbleLog keeps Raft's log and its stable state in a Pebble database on any
// file system. Writes that StoreLogs and Set have acknowledged survive power
// loss.
type pebbleLog struct {
	db   *pebble.DB
	sync *pebble.WriteOptions
	wals *pebbledb.WALWatch
	// writeLock is held during each write. Raft writes from two goroutines only, so sharing a sync
	// between writes would gain nothing. The lock is a channel, because the virtual clock of tests
	// stands still while a goroutine waits for a mutex.
	writeLock chan struct{}
}

var (
	_ raft.LogStore    = (*pebbleLog)(nil)
	_ raft.StableStore = (*pebbleLog)(nil)
)

// openPebbleLog opens the log in l.Dir. It creates a missing one unless readOnly is set.
func openPebbleLog(l LogOptions, readOnly bool) (*pebbleLog, error) {
	return openPebbleLogAt(l.FS.PathJoin(l.Dir, pebbleLogDir), l, readOnly)
}

func openPebbleLogAt(path string, l LogOptions, readOnly bool) (*pebbleLog, error) {
	fs := l.FS
	cache := pebble.NewCache(pebbleLogCache)
	defer cache.Unref()
	log := pebbledb.Log{Logger: l.Logger, Fatal: l.OnFatal}
	o := &pebble.Options{
		FS: pebbledb.ZeroAheadFS(pebbledb.OrderedFS(fs)), Cache: cache, FormatMajorVersion: pebbleLogFormat, Logger: log,
		MemTableSize: cmp.Or(l.MemTableBytes, pebbleLogMemTable),
		EventListener: &pebble.EventListener{
			BackgroundError: log.BackgroundError,
			FlushEnd:        log.WatchFlushes(true),
			DiskSlow:        log.DiskSlow,
			// Logging the corruption is enough: the read of the damaged block fails, which stops
			// Raft. A node never continues with a log that it can't read (invariant I16).
			DataCorruption: func(i pebble.DataCorruptionInfo) { log.BackgroundError(i.Details) },
		},
	}
	if !readOnly {
		if err := pebbledb.Create(fs, path, o); err != nil {
			return nil, err
		}
	}
	o.ReadOnly = readOnly
	wals := pebbledb.WatchWALs(path, o, l.Logger)
	db, err := pebbledb.Open(fs, path, o)
	if err != nil {
		return nil, fmt.Errorf("open raft log: %w", blameIfCorrupt(path, err))
	}
	p := &pebbleLog{db: db, sync: pebble.Sync, wals: wals, writeLock: make(chan struct{}, 1)}
	if err := p.checkVersion(); err != nil {
		return nil, errors.Join(blameIfCorrupt(path, err), db.Close())
	}
	return p, nil
}

func (p *pebbleLog) checkVersion() error {
	v, err := p.get([]byte{tagVersion})
	switch {
	case errors.Is(err, errNotFound):
		return p.set([]byte{tagVersion}, []byte{pebbleLogVersion})
	case err != nil:
		return err
	case len(v) != 1 || v[0] != pebbleLogVersion:
		return fmt.Errorf("raft log has version %x, this binary supports %d", v, pebbleLogVersion)
	}
	return nil
}

// lock precedes each write, which must not go to a deleted write-ahead log.
func (p *pebbleLog) lock() (unlock func()) {
	p.writeLock <- struct{}{}
	p.wals.FlushIfDeleted(pebbledb.Wrap(p.db))
	return func() { <-p.writeLock }
}

func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64([]byte{tagEntry}, index) }

// FirstIndex implements raft.LogStore.
func (p *pebbleLog) FirstIndex() (uint64, error) { return p.boundaryIndex((*pebble.Iterator).First) }

// LastIndex implements raft.LogStore.
func (p *pebbleLog) LastIndex() (uint64, error) { return p.boundaryIndex((*pebble.Iterator).Last) }

func (p *pebbleLog) boundaryIndex(seek func(*pebble.Iterator) bool) (index uint64, err error) {
	it, err := p.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tagEntry}, UpperBound: []byte{tagEntry + 1}})
	if err != nil {
		return 0, fmt.Errorf("read raft log: %w", err)
	}
	if seek(it) {
		index = binary.BigEndian.Uint64(it.Key()[1:])
	}
	if err := it.Close(); err != nil { // also returns the error that stopped the iterator
		return 0, fmt.Errorf("read raft log: %w", err)
	}
	return index, nil
}

// GetLog implements raft.LogStore.
func (p *pebbleLog) GetLog(index uint64, l *raft.Log) error {
	b, err := p.get(entryKey(index))
	if errors.Is(err, errNotFound) {
		return raft.ErrLogNotFound
	}
	if err != nil {
		return err
	}
	return decodeEntry(b, l)
}

// StoreLog implements raft.LogStore.
func (p *pebbleLog) StoreLog(l *raft.Log) error { return p.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. It writes all entries in one batch with one sync.
func (p *pebbleLog) StoreLogs(logs []*raft.Log) error {
	size := 0
	for _, l := range logs {
		size += entryHead + len(l.Data) + len(l.Extensions)
	}
	b := p.db.NewBatchWithSize(size)
	defer func() { _ = b.Close() }()
	var buf []byte
	for _, l := range logs {
		buf = appendEncodedEntry(buf[:0], l)
		if err := b.Set(entryKey(l.Index), buf, nil); err != nil {
			return fmt.Errorf("write raft log: %w", err)
		}
	}
	defer p.lock()()
	if err := b.Commit(p.sync); err != nil {
		return fmt.Errorf("write raft log: %w", err)
	}
	return nil
}

// DeleteRange implements raft.LogStore. The range includes first and last.
func (p *pebbleLog) DeleteRange(first, last uint64) error {
	defer p.lock()()
	if err := p.db.DeleteRange(entryKey(first), append(entryKey(last), 0), p.sync); err != nil {
		return fmt.Errorf("shorten raft log: %w", err)
	}
	return nil
}

// Set implements raft.StableStore.
func (p *pebbleLog) Set(key, value []byte) error { return p.set(stableKey(key), value) }

// Get implements raft.StableStore.
func (p *pebbleLog) Get(key []byte) ([]byte, error) { return p.get(stableKey(key)) }

// SetUint64 implements raft.StableStore.
func (p *pebbleLog) SetUint64(key []byte, value uint64) error {
	return p.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore.
func (p *pebbleLog) GetUint64(key []byte) (uint64, error) {
	b, err := p.Get(key)
	if err != nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("raft's %s has %d bytes, want 8", key, len(b))
	}
	return binary.BigEndian.Uint64(b), nil
}

func stableKey(key []byte) []byte { return append([]byte{tagStable}, key...) }

func (p *pebbleLog) set(key, value []byte) error {
	defer p.lock()()
	if err := p.db.Set(key, value, p.sync); err != nil {
		return fmt.Errorf("write raft's state: %w", err)
	}
	return nil
}

func (p *pebbleLog) get(key []byte) ([]byte, error) {
	v, closer, err := p.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, errNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("read raft log: %w", err)
	}
	v = append([]byte(nil), v...)
	if err := closer.Close(); err != nil {
		return nil, fmt.Errorf("read raft log: %w", err)
	}
	return v, nil
}

// Close implements io.Closer.
func (p *pebbleLog) Close() error {
	if err := p.db.Close(); err != nil {
		return fmt.Errorf("close raft log: %w", err)
	}
	return nil
}

func appendEncodedEntry(b []byte, l *raft.Log) []byte {
	b = binary.BigEndian.AppendUint64(b, l.Index)
	b = binary.BigEndian.AppendUint64(b, l.Term)
	b = append(b, byte(l.Type))
	appended := int64(0) // 0 stands for the zero time.Time, whose UnixNano is undefined
	if !l.AppendedAt.IsZero() {
		appended = l.AppendedAt.UnixNano()
	}
	b = binary.BigEndian.AppendUint64(b, uint64(appended))
	b = binary.BigEndian.AppendUint32(b, uint32(len(l.Extensions)))
	b = append(b, l.Extensions...)
	return append(b, l.Data...)
}

func decodeEntry(b []byte, l *raft.Log) error {
	if len(b) < entryHead {
		return fmt.Errorf("raft log entry has %d bytes", len(b))
	}
	*l = raft.Log{Index: binary.BigEndian.Uint64(b), Term: binary.BigEndian.Uint64(b[8:]), Type: raft.LogType(b[16])}
	if at := int64(binary.BigEndian.Uint64(b[17:])); at != 0 {
		l.AppendedAt = time.Unix(0, at)
	}
	extensions := int(binary.BigEndian.Uint32(b[25:]))
	b = b[entryHead:]
	if extensions > len(b) {
		return fmt.Errorf("raft log entry %d is cut off", l.Index)
	}
	if extensions > 0 {
		l.Extensions = b[:extensions:extensions]
	}
	l.Data = b[extensions:]
	return nil
}
