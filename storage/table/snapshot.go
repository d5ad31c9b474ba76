package table

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	iofs "io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

// A snapshot has a header, the pairs in key order, and a trailer:
//
//	"ringbin meta 1\n"
//	pairs, without those of a Derived index: uvarint length, key, uvarint length, value
//	uvarint 0
//	count, applied index: 8 bytes big-endian each
//	SHA-256 of everything before it
const (
	snapshotHead = "ringbin meta 1\n"

	snapshotKeyMax   = 64 << 10
	snapshotValueMax = 16 << 20
)

// Names in the directory: the file that names the active database, and the prefix
// of database names.
const (
	activeFile = "ACTIVE"
	dbPrefix   = "db-"
)

// ensureActiveDB returns the name of the active database, and creates one if there is
// none. It removes other databases that a crash has left.
func (d *DB) ensureActiveDB() (string, error) {
	if err := durable.MkdirAll(d.opts.FS, d.dir); err != nil {
		return "", err
	}
	name, err := d.readActiveName()
	if err != nil {
		return "", err
	}
	if err := d.removeInactiveDBs(name); err != nil {
		return "", err
	}
	if name != "" {
		return name, nil
	}
	name = dbPrefix + "1"
	db, err := d.openDB(name, false)
	if err != nil {
		return "", err
	}
	if err := db.Close(); err != nil {
		return "", fmt.Errorf("make metadata: %w", err)
	}
	return name, d.activate(name)
}

func (d *DB) readActiveName() (string, error) {
	file, err := d.opts.FS.Open(d.opts.FS.PathJoin(d.dir, activeFile))
	if errors.Is(err, iofs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("open %s: %w", activeFile, err)
	}
	b, err := io.ReadAll(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", fmt.Errorf("read %s: %w", activeFile, err)
	}
	name := strings.TrimSpace(string(b))
	names, err := d.opts.FS.List(d.dir)
	if err != nil {
		return "", fmt.Errorf("list %s: %w", d.dir, err)
	}
	if !strings.HasPrefix(name, dbPrefix) || !slices.Contains(names, name) { // the real database would count as inactive
		return "", fmt.Errorf("%w: %s names %.40q, which does not exist", ErrDamaged, d.opts.FS.PathJoin(d.dir, activeFile), name)
	}
	return name, nil
}

// CheckTables is [pebbledb.Check] for the closed database in dir.
func CheckTables(ctx context.Context, fs vfs.FS, dir string) error {
	name, err := (&DB{opts: Options{FS: fs}, dir: dir}).readActiveName()
	if err != nil || name == "" {
		return err
	}
	return pebbledb.Check(ctx, fs, fs.PathJoin(dir, name), nil)
}

// activate makes a complete database the active one. The change is atomic and survives
// a crash.
func (d *DB) activate(name string) error {
	if err := durable.SyncDir(d.opts.FS, d.opts.FS.PathJoin(d.dir, name)); err != nil {
		return err
	}
	if err := durable.SyncDir(d.opts.FS, d.dir); err != nil {
		return err
	}
	return durable.WriteFile(d.opts.FS, d.opts.FS.PathJoin(d.dir, activeFile), []byte(name+"\n"))
}

func (d *DB) removeInactiveDBs(name string) error {
	names, err := d.opts.FS.List(d.dir)
	if err != nil {
		return fmt.Errorf("list %s: %w", d.dir, err)
	}
	for _, n := range names {
		if strings.HasPrefix(n, dbPrefix) && n != name && !slices.Contains(d.snapshots.replacedDBsInUse(), n) {
			if err := d.opts.FS.RemoveAll(d.opts.FS.PathJoin(d.dir, n)); err != nil {
				return fmt.Errorf("remove %s: %w", n, err)
			}
		}
	}
	return nil
}

// Snapshot is the state at one log index. Until it is closed, the database keeps that state.
type Snapshot struct {
	d      *DB
	db     pebbledb.DB
	pebble pebbledb.Reader
	index  uint64
}

// openSnapshots counts the open snapshots of each database. A restore may replace a
// database whose snapshots are still being read. The database is then closed and
// removed when its last snapshot is released.
type openSnapshots struct {
	mu      sync.Mutex // protects the fields below
	count   map[pebbledb.DB]int
	retired map[pebbledb.DB]string // names of databases that were replaced
}

func (o *openSnapshots) add(db pebbledb.DB) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.count == nil {
		o.count, o.retired = map[pebbledb.DB]int{}, map[pebbledb.DB]string{}
	}
	o.count[db]++
}

// markDBReplaced records that a database was replaced. It returns true if the database has no open
// snapshot, so that the caller can close it now.
func (o *openSnapshots) markDBReplaced(db pebbledb.DB, name string) (free bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.count[db] == 0 {
		return true
	}
	o.retired[db] = name
	return false
}

// release must be called when a snapshot of db is closed. If db was replaced and nobody
// reads it any more, release returns its name, and the caller closes and removes it.
// Otherwise it returns "".
func (o *openSnapshots) release(db pebbledb.DB) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.count[db]--; o.count[db] > 0 {
		return ""
	}
	delete(o.count, db)
	name := o.retired[db]
	delete(o.retired, db)
	return name
}

// replacedDBsInUse returns the names of replaced databases that are still read.
func (o *openSnapshots) replacedDBsInUse() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.retired))
}

// Snapshot returns the present state.
func (d *DB) Snapshot() (*Snapshot, error) {
	defer d.HoldOpen()()
	d.snapshots.add(d.db)
	s := &Snapshot{d: d, db: d.db, pebble: d.db.NewSnapshot()}
	err := Try(func() {
		if b, ok := Value(NewReader(s.pebble), appliedKey); ok {
			s.index = parsePosition(b).Index
		}
	})
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Index returns the index of the last entry in the state; 0 if nothing was applied.
func (s *Snapshot) Index() uint64 { return s.index }

// View is like [DB.View] for the snapshot's state.
func (s *Snapshot) View(read func(Reader)) error { return Try(func() { read(NewReader(s.pebble)) }) }

// Close releases the state.
func (s *Snapshot) Close() {
	_ = s.pebble.Close() // it was only read
	name := s.d.snapshots.release(s.db)
	if name == "" {
		return
	}
	if err := errors.Join(s.db.Close(), s.d.opts.FS.RemoveAll(s.d.opts.FS.PathJoin(s.d.dir, name))); err != nil {
		s.d.opts.Logger.Warn("replaced metadata not removed", "name", name, "err", err)
	}
}

// Write writes the state to a file or connection, in the form that [DB.Restore] reads.
func (s *Snapshot) Write(to io.Writer) error {
	buffered := bufio.NewWriterSize(to, 1<<20)
	sum := sha256.New()
	w := io.MultiWriter(sum, buffered) // hash first, because a file's Write may modify the buffer
	if _, err := io.WriteString(w, snapshotHead); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	var count uint64
	var scratch []byte
	pair := func(k, v []byte) bool {
		count++
		scratch = binary.AppendUvarint(scratch[:0], uint64(len(k)))
		scratch = append(scratch, k...)
		scratch = binary.AppendUvarint(scratch, uint64(len(v)))
		scratch = append(scratch, v...)
		_, err := w.Write(scratch)
		AbortOnError(err)
		return true
	}
	err := Try(func() {
		ScanRange(NewReader(s.pebble), nil, DerivedPrefix, pair) // each node builds the Derived index itself
		ScanRange(NewReader(s.pebble), PrefixEnd(DerivedPrefix), nil, pair)
	})
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	trailer := binary.BigEndian.AppendUint64([]byte{0}, count)
	trailer = binary.BigEndian.AppendUint64(trailer, s.index)
	if _, err := w.Write(trailer); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	if _, err := buffered.Write(sum.Sum(nil)); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	if err := buffered.Flush(); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// Restore replaces the whole state by a snapshot. If it fails, the old state stays. It reads the
// snapshot into a new database, checks the trailer, syncs, and only then replaces the old database.
// If only this last step fails, the error wraps [ErrReplace].
func (d *DB) Restore(from io.Reader) error {
	name, err := d.nextDBName()
	if err == nil {
		err = d.createFromSnapshot(name, from)
	}
	if err != nil {
		return err
	}
	if err := d.switchToDB(name); err != nil {
		return fmt.Errorf("%w: %w", ErrReplace, err)
	}
	return nil
}

// ErrReplace means that a complete new state could not take the place of the old one.
var ErrReplace = errors.New("can't replace the metadata")

func (d *DB) nextDBName() (string, error) {
	n, err := strconv.Atoi(strings.TrimPrefix(d.name, dbPrefix))
	if err != nil {
		return "", fmt.Errorf("%w: database is named %q", ErrDamaged, d.name)
	}
	return dbPrefix + strconv.Itoa(n+1), nil
}

// createFromSnapshot creates a database from a snapshot.
func (d *DB) createFromSnapshot(name string, from io.Reader) error {
	if err := d.opts.FS.RemoveAll(d.opts.FS.PathJoin(d.dir, name)); err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return fmt.Errorf("clear %s: %w", name, err)
	}
	db, err := d.openDB(name, true)
	if err != nil {
		return err
	}
	err = readSnapshot(db, from)
	if err == nil {
		err = d.opts.Readable(NewReader(db))
	}
	if err == nil {
		err = d.opts.Derived.rebuildIfStale(db, d.opts.Logger)
	}
	if err != nil {
		return errors.Join(err, db.Close())
	}
	if err := errors.Join(db.Flush(), db.Close()); err != nil {
		return fmt.Errorf("fill %s: %w", name, err)
	}
	return nil
}

func (d *DB) switchToDB(name string) error {
	d.life.Lock()
	defer d.life.Unlock()
	if err := d.activate(name); err != nil {
		return err
	}
	db, err := d.openDB(name, false)
	if err != nil {
		return err
	}
	old, oldName := d.db, d.name
	d.db, d.name = db, name
	if err := d.load(); err != nil {
		return err
	}
	if d.snapshots.markDBReplaced(old, oldName) {
		if err := old.Close(); err != nil {
			return fmt.Errorf("close replaced metadata: %w", err)
		}
	}
	return d.removeInactiveDBs(name)
}

// sumReader hashes the bytes that are read through it, but not those that are only
// buffered.
type sumReader struct {
	r   *bufio.Reader
	sum hash.Hash
}

func (s sumReader) ReadByte() (byte, error) {
	b, err := s.r.ReadByte()
	if err == nil {
		s.sum.Write([]byte{b})
	}
	return b, err
}

func (s sumReader) readBytes(n uint64, limit int) ([]byte, error) {
	if n > uint64(limit) {
		return nil, fmt.Errorf("%d bytes exceed the limit of %d", n, limit)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(s.r, b); err != nil {
		return nil, err
	}
	s.sum.Write(b)
	return b, nil
}

// readPair reads one key-value pair of a snapshot. A nil key marks the end.
func (s sumReader) readPair() (key, value []byte, err error) {
	n, err := binary.ReadUvarint(s)
	if err != nil || n == 0 {
		return nil, nil, err
	}
	if key, err = s.readBytes(n, snapshotKeyMax); err != nil {
		return nil, nil, err
	}
	if n, err = binary.ReadUvarint(s); err != nil {
		return nil, nil, err
	}
	value, err = s.readBytes(n, snapshotValueMax)
	return key, value, err
}

func readSnapshot(db pebbledb.DB, from io.Reader) error {
	r := sumReader{r: bufio.NewReaderSize(from, 1<<20), sum: sha256.New()}
	head, err := r.readBytes(uint64(len(snapshotHead)), len(snapshotHead))
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	if string(head) != snapshotHead {
		return fmt.Errorf("snapshot has an unexpected header %q", head)
	}
	batch := db.NewBatch()
	defer func() { _ = batch.Close() }()
	var count uint64
	var last []byte
	for {
		k, v, err := r.readPair()
		if err != nil {
			return fmt.Errorf("read snapshot: %w", err)
		}
		if k == nil {
			break
		}
		if bytes.Compare(last, k) >= 0 {
			return errors.New("snapshot is out of order")
		}
		last = k
		count++
		if err := batch.Set(k, v, nil); err != nil {
			return fmt.Errorf("read snapshot: %w", err)
		}
		if batch.Len() >= batchBytes {
			if err := batch.Commit(pebble.NoSync); err != nil {
				return fmt.Errorf("read snapshot: %w", err)
			}
			batch.Reset()
		}
	}
	if err := batch.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	return r.readTrailer(db, count)
}

// readTrailer reads the snapshot's trailer and verifies its checksum, pair count and applied index.
// This detects missing or changed data.
func (s sumReader) readTrailer(db pebbledb.DB, count uint64) error {
	b, err := s.readBytes(16, 16)
	if err != nil {
		return fmt.Errorf("read trailer: %w", err)
	}
	want := s.sum.Sum(nil)
	var got [sha256.Size]byte
	if _, err := io.ReadFull(s.r, got[:]); err != nil {
		return fmt.Errorf("read trailer: %w", err)
	}
	if !bytes.Equal(want, got[:]) || binary.BigEndian.Uint64(b) != count {
		return errors.New("snapshot does not match its trailer")
	}
	at, closer, err := db.Get(appliedKey)
	if errors.Is(err, pebble.ErrNotFound) && binary.BigEndian.Uint64(b[8:]) == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read applied index: %w", err)
	}
	defer func() { _ = closer.Close() }()
	if !bytes.Equal(at[:8], b[8:]) {
		return errors.New("snapshot index does not match its trailer")
	}
	return nil
}

// CopyTo writes the present state into another directory, which [Open] can open. Where
// the file system allows it, it hard-links sstables instead of copying them.
func (d *DB) CopyTo(dir string) error {
	defer d.HoldOpen()()
	fs := d.opts.FS
	if err := durable.MkdirAll(fs, dir); err != nil {
		return err
	}
	// After some crashes, Pebble opens without writing its manifest. Until a flush does, a checkpoint would get an empty one.
	if err := pebbledb.Unwrap(d.db).Flush(); err != nil {
		return fmt.Errorf("copy metadata: %w", err)
	}
	if err := pebbledb.Unwrap(d.db).Checkpoint(fs.PathJoin(dir, dbPrefix+"1"), pebble.WithFlushedWAL()); err != nil {
		return fmt.Errorf("copy metadata: %w", err)
	}
	return durable.WriteFile(fs, fs.PathJoin(dir, activeFile), []byte(dbPrefix+"1\n"))
}
