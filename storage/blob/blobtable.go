package blob

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"ringbin/storage"
	"ringbin/storage/internal/directfile"
)

// blobTable writes the table file of one large blob, in a format that Pebble reads. Pebble's own
// writer copies each value three times, which costs more than the disk write. With blobTable,
// callers build each value directly in the write buffer.
//
// The format is sstable.TableFormatPebblev2, which Pebble can ingest into databases of all its
// format versions. The table has one data block for each value, then the index, the properties, the
// metaindex and the footer. A checksum follows each block. When Pebble compacts the table, it
// writes its newest format.
type blobTable struct {
	out    *directfile.File
	off    uint64 // size of the table so far
	index  rowBlock
	values uint64
	keyed  uint64 // total size of the keys
	valued uint64 // total size of the values
}

// Maximum sizes in bytes of the fields around a value, and constants of the table format.
const (
	trailerBytes    = 8              // after a key: sequence number and kind
	blockEnd        = 1 + crc32.Size // after a block: compression and checksum
	rowHead         = 1 + 2 + 5      // length fields, as varints
	rowFoot         = 4 + 4          // offset of the only restart point, and number of restart points
	valueOverhead   = rowHead + blobKeyBytes + trailerBytes + checksumBytes + rowFoot + blockEnd
	footerBytes     = 53
	restartInterval = 16 // every 16th row has its complete key
	noCompress      = 0
	crcOfBlocks     = 1 // Pebble's number for CRC-32C
	tableVersion    = 2 // sstable.TableFormatPebblev2
	tableMagic      = "\xf0\x9f\xaa\xb3\xf0\x9f\xaa\xb3"
)

// keyTrailer follows each key: kind "set" and sequence number 0. Pebble replaces that number when
// it ingests the table.
var keyTrailer = [trailerBytes]byte{1}

// reserveValue reserves room in the write buffer for a value of n bytes and its checksum. The caller fills
// tableValue.bytes, then calls tableValue.finish.
func (t *blobTable) reserveValue(key []byte, n int) (tableValue, error) {
	room, err := t.out.Reserve(valueOverhead + n)
	if err != nil {
		return tableValue{}, err
	}
	head := appendRowHead(room[:0], key, n)
	return tableValue{t: t, key: key, head: head, bytes: room[len(head) : len(head)+n]}, nil
}

// appendRowHead appends the fields that precede a value of n bytes in its block.
func appendRowHead(b, key []byte, n int) []byte {
	b = append(b, 0) // length of the prefix shared with the previous key
	b = binary.AppendUvarint(b, uint64(len(key)+trailerBytes))
	b = binary.AppendUvarint(b, uint64(n+checksumBytes))
	return append(append(b, key...), keyTrailer[:]...)
}

// blockBytes returns the size in bytes of a block with one row. The parameters are the lengths in
// bytes of the row's key and value.
func blockBytes(key, n int) int64 {
	lengths := len(binary.AppendUvarint(nil, uint64(key+trailerBytes))) + len(binary.AppendUvarint(nil, uint64(n+checksumBytes)))
	return int64(1 + lengths + key + trailerBytes + n + checksumBytes + rowFoot + blockEnd)
}

// tableValue is a value in the write buffer of a table, while the caller fills it in.
type tableValue struct {
	t     *blobTable
	key   []byte
	head  []byte // the fields before the value in its block
	bytes []byte // the value, which the caller fills in
}

// finish finishes a value that the caller has filled in: it appends the checksums of the value and of
// its block. The argument `sum` is the CRC of v.bytes.
func (v *tableValue) finish(sum uint32) {
	t := v.t
	n := len(v.bytes) + checksumBytes
	block := v.head[:len(v.head)+len(v.bytes)] // head and bytes are adjacent
	block = binary.LittleEndian.AppendUint32(block, storage.CombineCRC(crc32.Checksum(v.key, crcTable), sum, len(v.bytes)))
	block = append(block, 0, 0, 0, 0, 1, 0, 0, 0)
	begun := storage.CombineCRC(crc32.Checksum(v.head, crcTable), sum, len(v.bytes))
	block = appendBlockTrailerFromCRC(block, begun, len(v.head)+len(v.bytes))
	t.index.add(append(bytes.Clone(v.key), keyTrailer[:]...), t.nextBlockHandle(len(block)))
	t.out.Advance(len(block))
	t.values, t.keyed, t.valued = t.values+1, t.keyed+uint64(len(v.key)+trailerBytes), t.valued+uint64(n)
}

// writeValue writes a value that is already in memory.
func (t *blobTable) writeValue(key, value []byte) error {
	v, err := t.reserveValue(key, len(value))
	if err != nil {
		return err
	}
	copy(v.bytes, value)
	v.finish(crc32.Checksum(value, crcTable))
	return nil
}

// nextBlockHandle returns the offset and size of the next block as varints, for the index and the footer. It
// then moves t.off past that block. n is the block's size including its compression byte and
// checksum.
func (t *blobTable) nextBlockHandle(n int) []byte {
	h := binary.AppendUvarint(binary.AppendUvarint(nil, t.off), uint64(n-blockEnd))
	t.off += uint64(n)
	return h
}

// appendBlockTrailer appends the compression byte and the checksum that follow each block.
func appendBlockTrailer(b []byte) []byte { return appendBlockTrailerFromCRC(b, 0, 0) }

// appendBlockTrailerFromCRC is like appendBlockTrailer, but continues from `begun`, the CRC of the block's first n
// bytes. That saves a second pass over a large value.
func appendBlockTrailerFromCRC(b []byte, begun uint32, n int) []byte {
	b = append(b, noCompress)
	crc := crc32.Update(begun, crcTable, b[n:])
	return binary.LittleEndian.AppendUint32(b, (crc>>15|crc<<17)+0xa282ead8) // Pebble's mask
}

// writeEnd writes the index and everything after it. The file stays open, and is not synced.
func (t *blobTable) writeEnd() error {
	data := t.off
	index := t.index.encodeBlock()
	indexAt := t.nextBlockHandle(len(index))

	var props rowBlock                                                         // sorted by name
	props.add([]byte("rocksdb.block.based.table.index.type"), make([]byte, 4)) // an index with a single level
	props.add([]byte("rocksdb.comparator"), []byte("leveldb.BytewiseComparator"))
	props.add([]byte("rocksdb.compression"), []byte("NoCompression"))
	for _, p := range []struct {
		name string
		n    uint64
	}{
		{"rocksdb.data.size", data},
		{"rocksdb.deleted.keys", 0},
		{"rocksdb.filter.size", 0},
		{"rocksdb.index.size", uint64(len(index))},
		{"rocksdb.merge.operands", 0},
		{"rocksdb.num.data.blocks", t.values},
		{"rocksdb.num.entries", t.values},
		{"rocksdb.num.range-deletions", 0},
		{"rocksdb.raw.key.size", t.keyed},
		{"rocksdb.raw.value.size", t.valued},
	} {
		props.add([]byte(p.name), binary.AppendUvarint(nil, p.n))
	}
	properties := props.encodeBlock()
	propsAt := t.nextBlockHandle(len(properties))

	var meta rowBlock
	meta.add([]byte("rocksdb.properties"), propsAt)
	metaindex := meta.encodeBlock()
	metaAt := t.nextBlockHandle(len(metaindex))

	footer := append(make([]byte, 0, footerBytes), crcOfBlocks)
	footer = append(append(footer, metaAt...), indexAt...)
	footer = footer[:footerBytes-4-len(tableMagic)]
	footer = append(binary.LittleEndian.AppendUint32(footer, tableVersion), tableMagic...)
	for _, b := range [][]byte{index, properties, metaindex, footer} {
		if _, err := t.out.Write(b); err != nil {
			return err
		}
	}
	return t.out.WriteRest()
}

// rowBlock builds a block of rows in memory. Keys must be added in ascending order. Each row omits
// the prefix that its key shares with the key of the previous row.
type rowBlock struct {
	rows     []byte
	restarts []uint32 // restart points: offsets of the rows with a complete key
	count    int
	lastKey  []byte // key of the previous row
}

func (b *rowBlock) add(key, value []byte) {
	shared := 0
	if b.count%restartInterval == 0 {
		b.restarts = append(b.restarts, uint32(len(b.rows)))
	} else {
		for shared < min(len(key), len(b.lastKey)) && key[shared] == b.lastKey[shared] {
			shared++
		}
	}
	b.rows = binary.AppendUvarint(b.rows, uint64(shared))
	b.rows = binary.AppendUvarint(b.rows, uint64(len(key)-shared))
	b.rows = binary.AppendUvarint(b.rows, uint64(len(value)))
	b.rows = append(append(b.rows, key[shared:]...), value...)
	b.lastKey = append(b.lastKey[:0], key...)
	b.count++
}

// encodeBlock returns the finished block with its restart points and checksum.
func (b *rowBlock) encodeBlock() []byte {
	for _, at := range b.restarts {
		b.rows = binary.LittleEndian.AppendUint32(b.rows, at)
	}
	return appendBlockTrailer(binary.LittleEndian.AppendUint32(b.rows, uint32(len(b.restarts))))
}
