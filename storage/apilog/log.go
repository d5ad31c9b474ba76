package apilog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/fxamacker/cbor/v2"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

// Settings of the database. An upgrade of the format can't be undone, so switch to a new one only
// when the previous release of ringbin can already read it.
const (
	format       = pebble.FormatTableFormatV6
	memTable     = 4 << 20
	memTablesMax = 4 // with this many unflushed tables, Pebble makes writers wait
	unflushedMax = (memTablesMax - 1) * memTable
	cacheBytes   = 4 << 20
	version      = 1 // format of the keys and values below
)

// A key is a tag byte followed by an entry's id. Keys increase with time, so each new SSTable sorts
// after the previous ones, and old entries can be removed in one step. Keys of requests on bins
// have the day and the owner's account before the id, see [usageKey].
const (
	tagVersion byte = 'f'
	tagEntry   byte = 'l'
	tagUsage   byte = 'u'
)

// AppendMax is the maximum number of entries in one call of Append.
const AppendMax = 1000

// asideMark is appended to the directory name of a corrupt log when it is moved aside. Only the
// newest such directory is kept.
const asideMark = ".bad-"

// Options configure a Log.
type Options struct {
	FS         vfs.FS // default: the operating system's
	Logger     *slog.Logger
	OnDiskSlow func(took time.Duration) // called for each slow file operation; may be nil
}

// Log stores the requests that this node served. Entries survive power loss once Append has
// returned.
type Log struct {
	fs     vfs.FS
	dir    string
	logger *slog.Logger

	life   sync.RWMutex // all calls lock it for reading, Close for writing
	db     pebbledb.DB
	closed bool

	broken atomic.Pointer[error] // the error after which the log must be opened again
}

// Open opens the log of API requests in dir, or creates an empty one. If the log's files are
// corrupt, Open moves them aside and creates an empty log.
func Open(dir string, o Options) (*Log, error) {
	const op = "apilog.Open"
	o.FS = cmp.Or(o.FS, vfs.Default)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	l := &Log{fs: o.FS, dir: dir, logger: o.Logger}
	err := l.open(o)
	if rot, rotten := errors.AsType[*pebbledb.CorruptError](err); rotten {
		l.logger.Error("cannot open the request log: moving it aside and starting an empty one", "path", rot.Path, "err", rot.Err)
		if err = blob.QuarantineDir(l.fs, l.dir, l.dir+asideMark); err == nil {
			err = l.open(o)
		}
	}
	if err != nil {
		return nil, storage.E(op, storage.KindInternal, err)
	}
	return l, nil
}

func (l *Log) open(o Options) error {
	if err := durable.MkdirAll(l.fs, l.fs.PathDir(l.dir)); err != nil {
		return err
	}
	cache := pebble.NewCache(cacheBytes)
	defer cache.Unref()
	log := pebbledb.Log{Logger: l.logger, Slow: o.OnDiskSlow}
	po := &pebble.Options{
		FS: pebbledb.ZeroAheadFS(pebbledb.OrderedFS(l.fs)), Cache: cache, FormatMajorVersion: format, MemTableSize: memTable, MemTableStopWritesThreshold: memTablesMax,
		Logger: logger{log, l},
		EventListener: &pebble.EventListener{
			BackgroundError: log.BackgroundError,
			DiskSlow:        log.DiskSlow,
			// Only log the corruption. The call that reads the corrupt block returns an error.
			DataCorruption: func(i pebble.DataCorruptionInfo) { log.BackgroundError(i.Details) },
		},
	}
	err := pebbledb.Create(l.fs, l.dir, po)
	if err != nil {
		return err
	}
	db, err := pebbledb.Open(l.fs, l.dir, po)
	if err != nil {
		return err
	}
	l.db = pebbledb.Wrap(db)
	if err := l.checkVersion(); err != nil {
		return errors.Join(err, l.db.Close())
	}
	return nil
}

func (l *Log) checkVersion() error {
	v, closer, err := l.db.Get([]byte{tagVersion})
	if errors.Is(err, pebble.ErrNotFound) {
		err = l.db.Set([]byte{tagVersion}, []byte{version}, pebble.Sync)
		return errors.Join(err, l.fatalError())
	}
	if pebbledb.IsCorrupt(err) {
		return &pebbledb.CorruptError{Path: l.dir, Err: err}
	}
	if err != nil {
		return fmt.Errorf("read the log's version: %w", err)
	}
	known := len(v) == 1 && v[0] == version
	if err := closer.Close(); err != nil {
		return fmt.Errorf("read the log's version: %w", err)
	}
	if !known {
		return errors.New("this binary does not support the request log's version")
	}
	return nil
}

// logger is the logger that is passed to Pebble. Unlike Pebble's default, it does not end the process on a fatal error.
// The request log only stops accepting entries.
type logger struct {
	pebbledb.Log
	l *Log
}

// Fatalf is called when Pebble can't continue. Pebble assumes that Fatalf does not return, but this
// implementation does. So a write may seem to succeed although its batch was lost. Writers must
// check Log.fatalError after each write.
func (g logger) Fatalf(format string, args ...any) {
	err := fmt.Errorf("pebble: "+format, args...)
	g.Logger.Error("the request log failed", "err", err)
	g.l.broken.CompareAndSwap(nil, &err)
}

var errClosed = errors.New("the log is closed")

// fatalError returns the reason why the log can't be written any more, or nil.
func (l *Log) fatalError() error {
	if l.closed {
		return errClosed
	}
	if err := l.broken.Load(); err != nil {
		return *err
	}
	return nil
}

// checkWritable returns the reason why the log should not be written now, or nil.
func (l *Log) checkWritable() error {
	if err := l.fatalError(); err != nil {
		return err
	}
	// Refuse writes while the memtables are nearly full. If Pebble can't flush them to disk, it
	// blocks the next writer, and Close would wait for that writer.
	if pebbledb.Unwrap(l.db).Metrics().MemTable.Size >= unflushedMax {
		return errors.New("earlier entries are not flushed to disk yet")
	}
	return nil
}

// IsBroken reports whether the log must be closed and opened again before it accepts entries.
func (l *Log) IsBroken() bool { return l.broken.Load() != nil }

// Append writes entries, and returns once they survive power loss. After an error, it is unknown
// which of the entries are in the log.
func (l *Log) Append(entries []Entry) error {
	const op = "apilog.Append"
	l.life.RLock()
	defer l.life.RUnlock()
	if err := l.checkWritable(); err != nil {
		return storage.E(op, storage.KindUnavailable, err)
	}
	b := l.db.NewBatch()
	defer func() { _ = b.Close() }()
	for _, e := range entries {
		v, err := cbor.Marshal(e)
		if err == nil {
			err = b.Set(entryKey(e), v, nil)
		}
		if err != nil {
			return storage.E(op, storage.KindInternal, err)
		}
	}
	if err := errors.Join(b.Commit(pebble.Sync), l.fatalError()); err != nil {
		return blob.DiskError(op, err)
	}
	return nil
}

func entryKey(e Entry) []byte {
	if e.Use != nil {
		return usageKey(e)
	}
	return append([]byte{tagEntry}, e.ID[:]...)
}

// DropBefore erases all entries older than a time in Unix milliseconds, except entries for requests
// on bins. It frees their disk space at once, and leaves no tombstones that would slow down reads.
func (l *Log) DropBefore(ctx context.Context, millis int64) error {
	return l.dropRange(ctx, "apilog.DropBefore", []byte{tagEntry}, entryKey(Entry{ID: firstIDAt(millis)}))
}

// dropRange erases the entries in a range of keys.
func (l *Log) dropRange(ctx context.Context, op string, first, end []byte) error {
	l.life.RLock()
	defer l.life.RUnlock()
	if err := l.checkWritable(); err != nil {
		return storage.E(op, storage.KindUnavailable, err)
	}
	old, err := l.hasEntries(first, end)
	if err == nil && old {
		err = errors.Join(l.db.Excise(ctx, pebble.KeyRange{Start: first, End: end}), l.fatalError())
	}
	return storage.Wrap(op, storage.KindInternal, err)
}

// hasEntries reports whether there are entries in a range.
func (l *Log) hasEntries(first, end []byte) (bool, error) {
	it, err := l.db.NewIter(&pebble.IterOptions{LowerBound: first, UpperBound: end})
	if err != nil {
		return false, err
	}
	found := it.First()
	return found, it.Close()
}

// Close closes the log. Other calls fail afterwards.
func (l *Log) Close() error {
	l.life.Lock()
	defer l.life.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	return storage.Wrap("apilog.Close", storage.KindInternal, l.db.Close())
}

// HasQuarantinedLog reports whether there is a corrupt log that Open has moved aside from dir.
func HasQuarantinedLog(fs vfs.FS, dir string) (bool, error) {
	paths, err := blob.ListQuarantinedDirs(fs, dir+asideMark)
	return len(paths) > 0, storage.Wrap("apilog.HasQuarantinedLog", storage.KindInternal, err)
}
