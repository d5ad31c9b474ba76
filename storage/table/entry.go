package table

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"ringbin/storage"
	"ringbin/storage/clock"
)

const (
	// Format versions of a Raft log entry. Version 2 adds the wall-clock time. Version 1 is in all logs below
	// cluster level 3, which includes the first entries of a new cluster.
	entryVersion = 1
	entryDated   = 2

	entryHead = 1 + 4 + 8 // version, CRC-32C of everything after it, running time
	datedHead = entryHead + 8
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// EncodeEntry encodes commands and the leader's timestamp as the data of one log entry. If s.Date is 0,
// the entry has version 1.
func EncodeEntry(s clock.Stamp, commands [][]byte) []byte {
	size := datedHead
	for _, c := range commands {
		size += len(c) + binary.MaxVarintLen64
	}
	b := make([]byte, entryHead, size)
	b[0] = entryVersion
	binary.BigEndian.PutUint64(b[5:], uint64(s.Running))
	if s.Date != 0 {
		b[0] = entryDated
		b = binary.BigEndian.AppendUint64(b, uint64(s.Date))
	}
	for _, c := range commands {
		b = binary.AppendUvarint(b, uint64(len(c)))
		b = append(b, c...)
	}
	binary.BigEndian.PutUint32(b[1:], crc32.Checksum(b[5:], crcTable))
	return b
}

// VerifyChecksum returns an error of KindCorrupt if the data of a log entry has changed
// since [EncodeEntry] returned it.
func VerifyChecksum(data []byte) error {
	_, _, err := DecodeEntry(data)
	return storage.Wrap("table.VerifyChecksum", storage.KindCorrupt, err)
}

// DecodeEntry reads what [EncodeEntry] has written, and verifies its checksum. The Raft log itself has no
// checksums.
func DecodeEntry(b []byte) (s clock.Stamp, commands [][]byte, err error) {
	head := entryHead
	if len(b) > 0 && b[0] == entryDated {
		head = datedHead
	}
	switch {
	case len(b) < head:
		return s, nil, errors.New("entry is cut short")
	case b[0] != entryVersion && b[0] != entryDated:
		return s, nil, fmt.Errorf("entry has version %d", b[0])
	case binary.BigEndian.Uint32(b[1:]) != crc32.Checksum(b[5:], crcTable):
		return s, nil, errors.New("entry fails its checksum")
	}
	s.Running = int64(binary.BigEndian.Uint64(b[5:]))
	if b[0] == entryDated {
		s.Date = int64(binary.BigEndian.Uint64(b[entryHead:]))
	}
	for rest := b[head:]; len(rest) > 0; {
		c, after, err := CutLengthPrefixed(rest)
		if err != nil {
			return s, nil, err
		}
		commands = append(commands, c)
		rest = after
	}
	return s, commands, nil
}

// CutLengthPrefixed reads a byte string with a uvarint length prefix from b. It returns the string and the rest of b.
func CutLengthPrefixed(b []byte) (v, rest []byte, err error) {
	n, k := binary.Uvarint(b)
	if k <= 0 || n > uint64(len(b)-k) {
		return nil, nil, errors.New("length does not fit")
	}
	return b[k : k+int(n)], b[k+int(n):], nil
}
