package quickopen

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tornFS is a file system for Pebble that reads the torn end of a WAL quickly. Power loss often
// leaves a last record whose checksum is wrong. Pebble then searches the record for a flipped bit,
// which takes up to seconds, and ignores the record in any case. tornFS marks such a record as
// invalid while Pebble reads it, so that the search does not begin. It never changes the file.
type tornFS struct{ vfs.FS }

// Open implements vfs.FS.
func (fs tornFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err // unwrapped, because Pebble checks the kind of error
	}
	return &tornWAL{File: f, block: make([]byte, walBlock)}, nil
}

// Unwrap implements vfs.FS.
func (fs tornFS) Unwrap() vfs.FS { return fs.FS }

// A WAL consists of 32 KiB blocks, which contain chunks. Each chunk is a part of a record. It
// begins with a checksum, a length, and a format byte that determines the length of the header.
const (
	walBlock     = 32 << 10
	walLengthAt  = 4
	walFormatAt  = 6
	walHeadMin   = 7
	walSearchMin = 1 << 10 // in a shorter chunk, Pebble's search for a flipped bit takes under 1 ms
	walInvalid   = 0xff    // a format byte that Pebble rejects
)

// walHeads maps a chunk's format byte to the length of its header in bytes. Format 0 has no content.
var walHeads = [...]int{0, 7, 7, 7, 7, 11, 11, 11, 11, 19, 19, 19, 19}

// tornWAL wraps a write-ahead log file for sequential reading. It reads block by block, and marks
// a partly written record as invalid before Pebble sees it.
type tornWAL struct {
	vfs.File
	block []byte
	rest  []byte // of the block, not returned yet
}

// Read implements vfs.File.
func (w *tornWAL) Read(p []byte) (int, error) {
	if len(w.rest) == 0 {
		n, err := io.ReadFull(w.File, w.block)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return 0, err // unwrapped, because Pebble checks the kind of error
		}
		w.rest = w.block[:n]
		markTornChunk(w.rest)
	}
	n := copy(p, w.rest)
	w.rest = w.rest[n:]
	return n, nil
}

// markTornChunk finds the block's first chunk with a wrong checksum and, unless it is short, makes its format byte
// invalid. Pebble stops reading the block at that chunk either way, but now skips its slow search for a flipped bit.
func markTornChunk(block []byte) {
	for at := 0; at+walHeadMin <= len(block); {
		chunk := block[at:]
		format := int(chunk[walFormatAt])
		if format >= len(walHeads) || walHeads[format] == 0 {
			return
		}
		length := int(binary.LittleEndian.Uint16(chunk[walLengthAt:]))
		end := walHeads[format] + length
		if end > len(chunk) {
			return
		}
		if walChecksum(chunk[walFormatAt:end]) != binary.LittleEndian.Uint32(chunk) {
			if length >= walSearchMin {
				chunk[walFormatAt] = walInvalid
			}
			return
		}
		at += end
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// walChecksum returns the checksum of a chunk: its CRC-32C, masked as in LevelDB.
func walChecksum(b []byte) uint32 {
	sum := crc32.Checksum(b, castagnoli)
	return (sum>>15 | sum<<17) + 0xa282ead8
}
