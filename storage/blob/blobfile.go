package blob

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

// blobFiles tracks the open SSTables of large blobs, one file per blob. The chunks are at known
// offsets (see blobTable), so readers bypass Pebble and read the file directly. Through Pebble,
// each chunk would go into the block cache. That costs several times the read itself, and evicts
// rows that small blobs need.
// Memory mapping and direct I/O are both slower for these reads, and explicit read-ahead is no faster than the kernel's.
//
// Each chunk that is read this way is checked by its own CRC, which covers the CID and the chunk
// number. If the file has another format, the CRC is wrong or the read fails, the caller reads the
// chunk through Pebble, which classifies the error. The scrub (the background integrity check)
// always reads through Pebble, and so checks Pebble's blocks as well.
type blobFiles struct {
	lay layout

	mu   sync.Mutex // protects open; held only briefly
	open map[storage.CID]*blobFile
}

// blobFile is one open table of a large blob. Pebble owns it and closes it.
type blobFile struct {
	vfs.File
	files *blobFiles
	cid   storage.CID
	path  string

	mu     sync.RWMutex // read-locked during reads, so that Close waits for them
	closed bool
}

// blobFS is the file system that Pebble uses. It registers the open tables of large blobs, so that
// readers can take chunks directly from these files.
type blobFS struct {
	vfs.FS
	files *blobFiles
}

// Open implements vfs.FS. It registers the SSTables of large blobs, so that readers can bypass Pebble and
// read them directly. It registers only handles that Pebble opens for random reads, because Pebble keeps
// those open. For a long sequential read, Pebble opens a second, short-lived handle.
func (fs blobFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	if err != nil || !strings.HasSuffix(name, ".sst") || !slices.Contains(o, vfs.RandomReadsOption) {
		return f, err // unwrapped, because Pebble checks the kind of error
	}
	// Linux caches a file in large pages if it is read sequentially from the first read. Copying
	// from large pages takes a third of the time.
	vfs.SequentialReadsOption.Apply(f)
	table, ok := fs.files.register(f, name)
	if !ok {
		vfs.RandomReadsOption.Apply(f)
	}
	return table, nil
}

// Unwrap implements vfs.FS.
func (fs blobFS) Unwrap() vfs.FS { return fs.FS }

// register records f as the open table of a large blob, if it is one. Such a table begins with a
// row without content (see firstTableKey). register returns the file that Pebble must use. The bool is
// false for any other table.
func (b *blobFiles) register(f vfs.File, path string) (vfs.File, bool) {
	const keyBytes = blobKeyBytes - chunkNumberBytes
	row := make([]byte, blockBytes(keyBytes, 0))
	if _, err := f.ReadAt(row, 0); err != nil {
		return f, false
	}
	head := appendRowHead(nil, make([]byte, keyBytes), 0)
	at := len(head) - len(keyTrailer) - keyBytes
	key := row[at : at+keyBytes]
	if key[0] != classLarge || !bytes.Equal(row[:at], head[:at]) {
		return f, false
	}
	if _, err := verifyAndStripChecksum(key, row[len(head):len(head)+checksumBytes]); err != nil {
		return f, false
	}
	cid, err := cidOfKey(key)
	if err != nil {
		return f, false
	}
	table := &blobFile{File: f, files: b, cid: cid, path: path}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open[cid] = table
	return table, true
}

// Close implements vfs.File.
func (f *blobFile) Close() error {
	f.files.mu.Lock()
	if f.files.open[f.cid] == f {
		delete(f.files.open, f.cid)
	}
	f.files.mu.Unlock()
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	return f.File.Close() // unwrapped, because Pebble checks the kind of error
}

// isTableOpen reports whether a blob's table is open.
func (b *blobFiles) isTableOpen(cid storage.CID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open[cid] != nil
}

// openLargeBlobTable makes Pebble open the table that begins with a large blob, and returns its path. The bool is
// false if there is no such table.
func (s *Store) openLargeBlobTable(cid storage.CID) (string, bool) {
	if s.readRow(cid, s.lay.firstTableKey(cid), func([]byte) error { return nil }) != nil {
		return "", false
	}
	return s.files.pathOf(cid)
}

// pathOf returns the path of a blob's table, if it is open.
func (b *blobFiles) pathOf(cid storage.CID) (string, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f := b.open[cid]; f != nil {
		return f.path, true
	}
	return "", false
}

// unregister unregisters a blob's open table file, so that readers go through Pebble.
func (b *blobFiles) unregister(cid storage.CID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.open, cid)
}

// readChunks reads chunks from a blob's open table, as [layout.readChunks] does. If the bool is false, it
// read nothing, and the caller must read chunk i through Pebble.
func (b *blobFiles) readChunks(cid storage.CID, i, end int64, buf []byte) ([]byte, bool) {
	chunks := b.read(cid, func(f io.ReaderAt) ([]byte, error) { return b.lay.readChunks(f, cid, i, end, buf) })
	return chunks, len(chunks) > 0
}

// read calls `from` with a blob's table, and returns its bytes. It returns nil if the table is not open.
func (b *blobFiles) read(cid storage.CID, from func(io.ReaderAt) ([]byte, error)) []byte {
	b.mu.Lock()
	f := b.open[cid]
	b.mu.Unlock()
	if f == nil {
		return nil
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.closed {
		return nil
	}
	content, _ := from(f.File) // Pebble classifies the error
	return content
}

// readChunks reads chunks from a blob's table into buf, starting with chunk i. The table may be in
// the database or on a drive. It stops at the first chunk that fails a check, begins at or after the
// offset `end`, or does not fit into buf with its checksum. It returns an error only if chunk i fails.
func (l layout) readChunks(f io.ReaderAt, cid storage.CID, i, end int64, buf []byte) ([]byte, error) {
	filled := 0
	for at := i * l.chunk; at < min(end, cid.Size()); at += l.chunk {
		size := int(min(l.chunk, cid.Size()-at))
		if cap(buf) < filled+size+checksumBytes {
			break
		}
		// The next chunk overwrites this chunk's checksum in buf, so that the content is contiguous.
		framed := buf[filled : filled+size+checksumBytes]
		key := l.chunkKey(cid, uint32(at/l.chunk))
		_, err := f.ReadAt(framed, l.contentOffset(cid, at/l.chunk))
		if err == nil {
			_, err = verifyAndStripChecksum(key, framed)
		}
		if err != nil && filled == 0 {
			return nil, err
		}
		if err != nil {
			break
		}
		filled += size
	}
	return buf[:filled], nil //nolint:nilerr // the next call begins at the chunk that failed, and returns its error
}

// contentOffset returns where the bytes of chunk i begin in a blob's table.
func (l layout) contentOffset(cid storage.CID, i int64) int64 {
	size := min(l.chunk, cid.Size()-i*l.chunk)
	return l.blockOffset(i) + int64(len(appendRowHead(nil, l.chunkKey(cid, uint32(i)), int(size))))
}

// blockOffset returns where the block of chunk i begins in a blob's table.
func (l layout) blockOffset(i int64) int64 {
	return blockBytes(blobKeyBytes-chunkNumberBytes, 0) + i*blockBytes(blobKeyBytes, int(l.chunk))
}

// chunksEnd returns where the block of the last chunk ends in the table of a blob of this size.
func (l layout) chunksEnd(size int64) int64 {
	last := (size - 1) / l.chunk
	return l.blockOffset(last) + blockBytes(blobKeyBytes, int(size-last*l.chunk))
}
