package blob

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	iofs "io/fs"

	"ringbin/storage"
	"ringbin/storage/internal/rowfilter"
)

// Keys of a blob in the database:
//
//	0x00 CID chunk    small blobs
//	0x40 CID          marks: what has changed about a copy since its header was written
//	0x50 name         saved values
//	0x60 CID          the index, see indexRow
//	0xff CID          the empty first row of a large blob, see firstTableKey
//	0xff CID chunk    large blobs, in tables of their own
//
// CID is as [storage.CID.AppendKey] writes it, and chunk is a big-endian number. The header of a blob is stored as its
// last chunk, 0xffffffff. Large blobs sort after all small ones. If they were between the random
// keys of small blobs, every compaction would rewrite them.
const (
	classSmall byte = 0x00
	classMark  byte = 0x40
	classSaved byte = 0x50
	classIndex byte = 0x60
	classLarge byte = 0xff

	headerChunk = 1<<32 - 1

	hashedCIDBytes   = storage.CIDBinaryMax
	chunkNumberBytes = 4
	blobKeyBytes     = 1 + hashedCIDBytes + chunkNumberBytes
)

// layout determines how a blob is divided into rows.
type layout struct {
	chunk     int64 // bytes of a chunk
	tinyMax   int64 // up to this size the content is part of the header's value
	mediumMin int64 // small blobs of at least this size can move to drives; see medium.go
	smallMax  int64 // smaller blobs are written as one batch, others as a table
}

// IsLarge reports whether a blob is large enough to be written directly to a drive.
func (s *Store) IsLarge(cid storage.CID) bool { return s.lay.sizeClass(cid.Size()) == classLarge }

var defaultLayout = layout{chunk: 256 << 10, tinyMax: 16 << 10, mediumMin: storage.BundledMax + 1, smallMax: 512 << 10}

// mayBeOnDrive reports whether a blob is large or medium.
func (l layout) mayBeOnDrive(cid storage.CID) bool { return cid.Size() >= l.mediumMin }

func (l layout) isMedium(cid storage.CID) bool { return l.mayBeOnDrive(cid) && cid.Size() < l.smallMax }

func (l layout) sizeClass(size int64) byte {
	if size < l.smallMax {
		return classSmall
	}
	return classLarge
}

// chunkCount returns how many chunk rows a blob of this size has. A tiny blob has none: its content is in its header.
func (l layout) chunkCount(size int64) uint32 {
	if size <= l.tinyMax {
		return 0
	}
	return uint32((size + l.chunk - 1) / l.chunk)
}

// chunkKey returns the key of a chunk.
func (l layout) chunkKey(cid storage.CID, chunk uint32) []byte {
	b := append(make([]byte, 0, blobKeyBytes), l.sizeClass(cid.Size()))
	return binary.BigEndian.AppendUint32(cid.AppendKey(b), chunk)
}

// firstTableKey returns the first key in a large blob's SSTable. Its row (the "lead") has an empty value, and exists
// only to keep the table's first block small. That block is read often: by Pebble when it ingests the
// table, and by Store.List for every large blob. The tables of blobs that early releases stored have no such row.
func (l layout) firstTableKey(cid storage.CID) []byte {
	key := l.chunkKey(cid, 0)
	return key[:len(key)-chunkNumberBytes]
}

// keyRange returns the range of all keys of a blob. It starts with the first key and ends just after
// the header's key.
func (l layout) keyRange(cid storage.CID) (start, end []byte) {
	end = l.chunkKey(cid, headerChunk)
	return l.firstTableKey(cid), append(end, 0)
}

func markKey(cid storage.CID) []byte { return classKey(classMark, cid) }

func classKey(class byte, cid storage.CID) []byte {
	b := make([]byte, 0, 1+hashedCIDBytes)
	return cid.AppendKey(append(b, class))
}

// blobRowHash and markRowHash return the hashes under which Store.rows, a filter of the rows that may exist, records
// a blob's two metadata rows: its header or index row, and its mark (later updates to the header). A writer must add the
// hash to the filter before it writes the row.
func blobRowHash(cid storage.CID) [rowfilter.HashBytes]byte {
	digest := cid.Digest()
	return [rowfilter.HashBytes]byte(digest[:])
}

func markRowHash(cid storage.CID) [rowfilter.HashBytes]byte {
	digest := cid.Digest()
	return [rowfilter.HashBytes]byte(digest[rowfilter.HashBytes:])
}

// cidOfKey returns the CID that a key belongs to.
func cidOfKey(key []byte) (storage.CID, error) {
	if len(key) < 1+hashedCIDBytes {
		return storage.CID{}, fmt.Errorf("key of %d bytes", len(key))
	}
	return storage.CIDFromKey(key[1 : 1+hashedCIDBytes])
}

// checksumBytes is the size of the CRC-32C at the end of each stored value. The CRC covers the key as well
// as the value, so it also detects a value that is stored under the wrong key.
const checksumBytes = 4

// appendChecksum appends the checksum of key and value to the value.
func appendChecksum(key, value []byte) []byte {
	return binary.LittleEndian.AppendUint32(value, checksumOf(key, value))
}

func checksumOf(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, crcTable), crcTable, value)
}

var crcTable = crc32.MakeTable(crc32.Castagnoli)

var errBadCRC = errors.New("checksum does not match")

// verifyAndStripChecksum checks a framed value and returns it without its checksum.
func verifyAndStripChecksum(key, framed []byte) ([]byte, error) {
	n := len(framed) - checksumBytes
	if n < 0 || checksumOf(key, framed[:n]) != binary.LittleEndian.Uint32(framed[n:]) {
		return nil, errBadCRC
	}
	return framed[:n], nil
}

// The header of a blob consists of version, size, generation and time. For a tiny blob (up to
// layout.tinyMax bytes), the content follows in the same value.
const (
	headerVersion = 1
	headerBytes   = 1 + 8 + 8 + 8
)

func appendHeader(b []byte, cid storage.CID, m Mark) []byte {
	b = append(b, headerVersion)
	b = binary.BigEndian.AppendUint64(b, uint64(cid.Size()))
	b = binary.BigEndian.AppendUint64(b, m.Generation)
	return binary.BigEndian.AppendUint64(b, uint64(m.Time))
}

// parseHeader parses a header without its checksum. The result `tiny` is the blob's content, if the
// blob is small enough to be stored in its header.
func parseHeader(cid storage.CID, b []byte) (m Mark, tiny []byte, err error) {
	if len(b) < headerBytes || b[0] != headerVersion {
		return Mark{}, nil, errors.New("header is malformed")
	}
	if int64(binary.BigEndian.Uint64(b[1:])) != cid.Size() {
		return Mark{}, nil, errors.New("header size does not match its CID")
	}
	m.Generation = binary.BigEndian.Uint64(b[9:])
	m.Time = int64(binary.BigEndian.Uint64(b[17:]))
	return m, b[headerBytes:], nil
}

// Encoding of a mark, the row that holds later updates to a blob's header. A mark consists of the generation
// (a Raft index) and the time at which the node last confirmed its copy, followed by one byte of flags.
const (
	markBytes       = 8 + 8 + 1
	flagCorrupt     = 1 // the copy failed a check; commits 0239ac2 and db00ed9 also wrote flag 2, for erased copies
	framedMarkBytes = markBytes + checksumBytes
)

func encodeMarkWithChecksum(key []byte, m Mark, flags byte) []byte {
	b := make([]byte, 0, framedMarkBytes)
	b = binary.BigEndian.AppendUint64(b, m.Generation)
	b = binary.BigEndian.AppendUint64(b, uint64(m.Time))
	return appendChecksum(key, append(b, flags))
}

func parseMark(key, framed []byte) (m Mark, flags byte, err error) {
	b, err := verifyAndStripChecksum(key, framed)
	if err != nil {
		return Mark{}, 0, err
	}
	if len(b) != markBytes {
		return Mark{}, 0, errors.New("mark is malformed")
	}
	m.Generation = binary.BigEndian.Uint64(b)
	m.Time = int64(binary.BigEndian.Uint64(b[8:]))
	return m, b[16], nil
}

func isNotExist(err error) bool { return errors.Is(err, iofs.ErrNotExist) }
