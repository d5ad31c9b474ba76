package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage/durable"
)

// The journal's file has a fixed size and no holes, so that a sync changes no metadata of the file system and takes one
// flush of the disk. Each append is a record of whole blocks, and so never rewrites a block with an earlier one.
//
// A disk writes each sector completely or not at all. Every sector of the file therefore has a checksum, even an unused
// one. An interrupted append leaves a mix of intact sectors, new and old, whereas damage leaves a sector that is neither.
// That distinguishes the two even in the last record.
//
//	sector:  CRC-32C of its number and the rest (4), salt (8), record id (8), first block (4), payload length (4), payload
//	payload: for each entry, its length (4) and the entry as in a Pebble log
const (
	journalFile = "raft.journal"

	sectorBytes     = 512
	sectorHeadBytes = 4 + 8 + 8 + 4 + 4
	sectorDataBytes = sectorBytes - sectorHeadBytes
	blockSectors    = 8
	blockBytes      = blockSectors * sectorBytes
)

// recordHead is at the start of each sector of a record. Unused sectors have only the salt with which the file was created.
type recordHead struct {
	salt   uint64 // of the journal when the record was written; records with another salt are obsolete
	id     uint64 // distinguishes the record from an interrupted one in the same place
	block  uint32
	length uint32
}

func (h recordHead) blocks() int { return blocksFor(int(h.length)) }

// blocksFor returns the size of the record with a payload of so many bytes.
func blocksFor(payloadBytes int) int {
	const perBlock = blockSectors * sectorDataBytes
	return max(1, (payloadBytes+perBlock-1)/perBlock)
}

// saltsPerFile is more than one file ever uses. Its salts count up from a random number, so they also identify it.
const saltsPerFile = 1 << 40

func firstSalt() uint64 {
	return 1 + rand.Uint64N(1<<63) //nolint:gosec // it needs no secrecy: no entry's data can begin a sector
}

func encodePayload(b []byte, logs []*raft.Log) []byte {
	for _, l := range logs {
		b = binary.BigEndian.AppendUint32(b, uint32(entryHead+len(l.Extensions)+len(l.Data)))
		b = appendEncodedEntry(b, l)
	}
	return b
}

func decodePayload(payload []byte) ([]*raft.Log, error) {
	var logs []*raft.Log
	for len(payload) > 0 {
		if len(payload) < 4 || uint64(binary.BigEndian.Uint32(payload)) > uint64(len(payload)-4) {
			return nil, errors.New("an entry is cut off")
		}

		end := 4 + int(binary.BigEndian.Uint32(payload))
		e := new(raft.Log)
		if err := decodeEntry(payload[4:end:end], e); err != nil {
			return nil, err
		}
		logs = append(logs, e)
		payload = payload[end:]
	}
	return logs, nil
}

// appendSector appends the sector with the given number in the file. It takes as much of data as fits, and returns the rest.
func appendSector(b []byte, number int, h recordHead, data []byte) (_, rest []byte) {
	start := len(b)
	taken := min(len(data), sectorDataBytes)
	b = append(b, 0, 0, 0, 0)
	b = binary.BigEndian.AppendUint64(b, h.salt)
	b = binary.BigEndian.AppendUint64(b, h.id)
	b = binary.BigEndian.AppendUint32(b, h.block)
	b = binary.BigEndian.AppendUint32(b, h.length)
	b = append(b, data[:taken]...)
	b = append(b, make([]byte, sectorDataBytes-taken)...)

	binary.BigEndian.PutUint32(b[start:], sectorChecksum(number, b[start:]))
	return b, data[taken:]
}

// sectorChecksum includes the sector's number, which detects a sector that was written to the wrong place.
func sectorChecksum(number int, sector []byte) uint32 {
	return checksum(nil, sector[4:]) ^ uint32(number)
}

// appendRecord appends the blocks of a record that begins at the given block.
func appendRecord(b []byte, salt uint64, block int, payload []byte) []byte {
	id := rand.Uint64() //nolint:gosec // it only needs to differ from the last one
	h := recordHead{salt: salt, id: id, block: uint32(block), length: uint32(len(payload))}
	for i := range h.blocks() * blockSectors {
		b, payload = appendSector(b, block*blockSectors+i, h, payload)
	}
	return b
}

// createJournalFile durably creates a file of unused sectors.
func createJournalFile(fs vfs.FS, path string, s journalState) (vfs.File, error) {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}

	if err := writeUnusedBlocks(f, s); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := durable.SyncDir(fs, fs.PathDir(path)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// writeUnusedBlocks writes one block at a time. Linux caches a larger write in large pages, and each append would dirty a whole one.
func writeUnusedBlocks(f vfs.File, s journalState) error {
	var b []byte
	for block := range s.blocks {
		b = b[:0]
		for i := range blockSectors {
			b, _ = appendSector(b, block*blockSectors+i, recordHead{salt: s.salt}, nil)
		}
		if _, err := f.Write(b); err != nil {
			return err
		}
	}
	return f.Sync()
}

// journalImage is the content of a journal's file.
type journalImage []byte

// sector returns the head and the data of a sector, or false if it is damaged.
func (m journalImage) sector(number int) (_ recordHead, data []byte, intact bool) {
	b := m[number*sectorBytes:][:sectorBytes]
	h := recordHead{
		salt:   binary.BigEndian.Uint64(b[4:]),
		id:     binary.BigEndian.Uint64(b[12:]),
		block:  binary.BigEndian.Uint32(b[20:]),
		length: binary.BigEndian.Uint32(b[24:]),
	}
	return h, b[sectorHeadBytes:], binary.BigEndian.Uint32(b) == sectorChecksum(number, b)
}

// journalRecords describes the consecutive records at the start of a journal.
type journalRecords struct {
	entries   []*raft.Log
	last, end int // the first block of the last record, and the block after it
}

var errForeignJournal = errors.New("it was copied from another time or another node than the database beside it")

// readRecords reads the records with the given salt. Unless it can prove that no append that finished is missing, it
// returns an error, along with the records before the damage.
func (m journalImage) readRecords(salt uint64) (r journalRecords, _ error) {
	if m.hasForeignSector(salt) {
		return r, errForeignJournal
	}

	for r.end < len(m)/blockBytes {
		payload, finished, err := m.readRecord(salt, r.end)
		if err != nil {
			return r, err
		}
		if !finished {
			break
		}

		logs, err := decodePayload(payload)
		if err != nil {
			return r, fmt.Errorf("the record at byte %d: %w", r.end*blockBytes, err)
		}
		r.entries = append(r.entries, logs...)
		r.last = r.end
		r.end += blocksFor(len(payload))
	}

	if m.hasRecordAfter(salt, r.end) {
		return r, fmt.Errorf("the record at byte %d is missing, but a later one is present", r.end*blockBytes)
	}
	return r, nil
}

// readRecord returns the payload of the record that begins at a block. No append has finished there if one of the
// sectors that it would have written is intact and belongs to something else.
func (m journalImage) readRecord(salt uint64, block int) (payload []byte, finished bool, _ error) {
	head, found := m.firstIntactHead(block)
	if !found {
		return nil, false, fmt.Errorf("the block at byte %d fails its checksums", block*blockBytes)
	}
	if head.salt != salt || int(head.block) != block {
		return nil, false, nil
	}
	if block+head.blocks() > len(m)/blockBytes {
		return nil, false, fmt.Errorf("the record at byte %d is longer than the file", block*blockBytes)
	}

	var damage error
	for i := block * blockSectors; i < (block+head.blocks())*blockSectors; i++ {
		h, data, intact := m.sector(i)
		if intact && h != head {
			return nil, false, nil
		}
		isPadding := len(payload) >= int(head.length)
		if !intact && !isPadding {
			damage = fmt.Errorf("the sector at byte %d fails its checksum", i*sectorBytes)
		}
		payload = append(payload, data...)
	}
	return payload[:head.length], true, damage
}

func (m journalImage) firstIntactHead(block int) (recordHead, bool) {
	for i := range blockSectors {
		if h, _, intact := m.sector(block*blockSectors + i); intact {
			return h, true
		}
	}
	return recordHead{}, false
}

// isForeignTo reports whether a sector has a later salt than the given one, or that of another file.
func (h recordHead) isForeignTo(salt uint64) bool { return salt-h.salt >= saltsPerFile }

func (m journalImage) hasForeignSector(salt uint64) bool {
	return m.hasIntactSector(func(h recordHead) bool { return h.isForeignTo(salt) })
}

// hasForeignRecord ignores unused sectors, because a new file exists before the database has its salt.
func (m journalImage) hasForeignRecord(salt uint64) bool {
	return m.hasIntactSector(func(h recordHead) bool { return h.length > 0 && h.isForeignTo(salt) })
}

// hasRecordAfter reports whether a record begins after a block. An append begins only after the one before it has finished.
func (m journalImage) hasRecordAfter(salt uint64, block int) bool {
	return m.hasIntactSector(func(h recordHead) bool { return h.salt == salt && int(h.block) > block })
}

func (m journalImage) hasIntactSector(matches func(recordHead) bool) bool {
	for i := range len(m) / sectorBytes {
		if h, _, intact := m.sector(i); intact && matches(h) {
			return true
		}
	}
	return false
}
