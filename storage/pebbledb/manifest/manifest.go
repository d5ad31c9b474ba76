// Package manifest checks the manifest of a Pebble database, which Pebble itself does not.
package manifest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	iofs "io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// ErrCorrupt is the cause of the errors for corrupt files.
var ErrCorrupt = errors.New("the file is corrupt")

// Format of Pebble's manifest: blocks of chunks. No chunk crosses the end of a block. Each chunk
// has a masked CRC-32C over its type and its bytes.
const (
	blockBytes  = 32 << 10
	headerBytes = 4 + 2 + 1 // CRC, length, type
	typesMax    = 4         // full, first, middle, last
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// Check returns an error if a marker is missing, or a chunk of the manifest is corrupt. Pebble ignores everything from the
// first bad chunk on, because it assumes that power loss cut off the file there. It would delete all
// tables that the ignored chunks name.
//
// A chunk that power loss did cut off is no error. Check recognizes it because it lies after the bytes that
// are known to have been synced, and is shorter than its length field says or contains a page of zeros.
func Check(fs vfs.FS, dir string) error {
	name, err := atomicfs.ReadMarker(fs, dir, "manifest")
	if errors.Is(err, iofs.ErrNotExist) {
		return nil // no directory: Pebble returns the error
	}
	if err != nil {
		return fmt.Errorf("look for the manifest: %w", err)
	}
	if err := checkMarkers(fs, dir); err != nil {
		return err
	}
	if name == "" {
		return nil // no manifest: Pebble returns the error
	}

	// The length comes first. Nothing has locked the database yet, so another process may be extending the manifest.
	synced, err := readSynced(fs, dir, name)
	if err != nil {
		return fmt.Errorf("read the manifest's length: %w", err)
	}
	b, err := readWhole(fs, fs.PathJoin(dir, name))
	if err != nil {
		return fmt.Errorf("read the manifest: %w", err)
	}

	end, ok := endOfIntactChunks(b)
	if uint64(end) < synced {
		return fmt.Errorf("%s: only %d of its %d bytes are intact: %w", name, end, synced, ErrCorrupt)
	}
	if ok || isTornTail(b[end:]) {
		return nil
	}
	return fmt.Errorf("manifest: bad chunk at %d of %d: %w", end, len(b), ErrCorrupt)
}

// isTornTail reports whether power loss cut off the end of a file. Its argument is the file's tail,
// starting at the first bad chunk.
func isTornTail(end []byte) bool {
	const zeros = 16 // so many zeros in a row mean that a page was not written
	if len(end) < headerBytes || bytes.Contains(end, make([]byte, zeros)) {
		return true
	}
	if headerBytes+int(binary.LittleEndian.Uint16(end[4:])) <= len(end) {
		return false
	}
	// The chunk is shorter than its length field says. Either it was cut off, or the length field
	// is corrupt.
	whole := bytes.Clone(end)
	binary.LittleEndian.PutUint16(whole[4:], uint16(len(end)-headerBytes))
	if _, good := checkChunk(whole, 0); good {
		return false
	}
	for at := 1; at+headerBytes <= len(end); at++ {
		if _, good := checkChunk(end, at); good {
			return false // a good chunk follows, so nothing was cut off
		}
	}
	return true
}

func readWhole(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, errors.Join(err, f.Close())
}

// endOfIntactChunks checks the manifest's chunks in b in order, and returns where the intact ones end. ok is false if a
// bad chunk begins at that position.
func endOfIntactChunks(b []byte) (at int, ok bool) {
	for at < len(b) {
		if left := blockBytes - at%blockBytes; left < headerBytes {
			at += left // too little room for a chunk
			continue
		}
		n, good := checkChunk(b, at)
		if !good {
			return at, false
		}
		at += n
	}
	return at, true
}

// checkChunk checks the chunk at a position, and returns its length in bytes including the
// header.
func checkChunk(b []byte, at int) (n int, good bool) {
	if at+headerBytes > len(b) {
		return 0, false
	}
	n = headerBytes + int(binary.LittleEndian.Uint16(b[at+4:]))
	if kind := b[at+6]; kind < 1 || kind > typesMax {
		return 0, false
	}
	if at%blockBytes+n > blockBytes || at+n > len(b) {
		return 0, false
	}
	c := crc32.Checksum(b[at+6:at+n], crcTable)
	masked := (c>>15 | c<<17) + 0xa282ead8
	return n, masked == binary.LittleEndian.Uint32(b[at:])
}
