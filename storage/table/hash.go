package table

import (
	"crypto/sha256"
	"encoding/binary"
	"sync/atomic"
)

// lanes is the hash of a table. It is the sum of the SHA-256 of all its key-value
// pairs, added as four separate 64-bit numbers. So it does not depend on the order of
// the pairs. An update subtracts the old pair and adds the new one, which costs two
// hashes.
type lanes [4]uint64

// hashPair returns the hash of one key-value pair.
func hashPair(key, value []byte) lanes {
	_, l := hashPairWithBuffer(make([]byte, 0, 4+len(key)+len(value)), string(key), value)
	return l
}

// hashPairWithBuffer hashes a key-value pair, using `room` as a scratch buffer. It
// returns that buffer for reuse, which saves allocations.
func hashPairWithBuffer(room []byte, key string, value []byte) ([]byte, lanes) {
	room = binary.BigEndian.AppendUint32(room[:0], uint32(len(key)))
	room = append(append(room, key...), value...)
	sum := sha256.Sum256(room)
	var l lanes
	for i := range l {
		l[i] = binary.BigEndian.Uint64(sum[8*i:])
	}
	return room, l
}

func (l *lanes) add(o lanes) {
	for i := range l {
		l[i] += o[i]
	}
}

func (l *lanes) sub(o lanes) {
	for i := range l {
		l[i] -= o[i]
	}
}

// hashes holds the hash of each table, indexed by the table's key prefix. The table Local is not hashed.
type hashes [256]lanes

const lanesRow = 1 + 4*8 // encoded bytes per table: its key prefix and its hash

// encode encodes the hashes of all non-empty tables for storage, in table order.
func (h *hashes) encode() []byte {
	var b []byte
	for t := range h {
		if h[t] == (lanes{}) {
			continue
		}
		b = append(b, byte(t))
		for _, v := range h[t] {
			b = binary.BigEndian.AppendUint64(b, v)
		}
	}
	return b
}

// decode decodes the output of h.encode.
func (h *hashes) decode(b []byte) {
	if len(b)%lanesRow != 0 {
		AbortDamaged("hashes of tables of %d bytes", len(b))
	}
	for ; len(b) > 0; b = b[lanesRow:] {
		for i := range h[b[0]] {
			h[b[0]][i] = binary.BigEndian.Uint64(b[1+8*i:])
		}
	}
}

// combine returns one hash over the hashes of all tables.
func (h *hashes) combine() [32]byte { return sha256.Sum256(h.encode()) }

// usedTables records which hashed tables have had a row since the database was opened. It forgets none, so it also
// holds for the older snapshots that are still open.
type usedTables [len(hashes{})]atomic.Bool

func (u *usedTables) add(h *hashes) {
	for t := range h {
		if h[t] != (lanes{}) && !u[t].Load() {
			u[t].Store(true)
		}
	}
}
