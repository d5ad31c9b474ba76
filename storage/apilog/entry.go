package apilog

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"sync/atomic"

	"github.com/oklog/ulid/v2"

	"ringbin/storage"
)

// Entry is one request. It contains no secrets, and does not name the content
// that was requested.
type Entry struct {
	ID       ulid.ULID `cbor:"1,keyasint"`
	API      string    `cbor:"2,keyasint"`           // the HTTP API that was called
	Token    int64     `cbor:"3,keyasint,omitempty"` // number of the API key; 0: none was used
	Key      string    `cbor:"4,keyasint,omitempty"`
	Account  string    `cbor:"5,keyasint,omitempty"`
	Endpoint string    `cbor:"6,keyasint"`
	Status   int       `cbor:"7,keyasint"`
	Addr     string    `cbor:"8,keyasint,omitempty"`
	// Use is set for a request on a bin. Account is then the owner of the bin, and Key the access
	// key that was used. The log keeps these entries apart from the others, by day and account.
	Use *Use `cbor:"9,keyasint,omitempty"`
}

// Use holds the extra fields of an [Entry] for a request to a JSON bin.
type Use struct {
	Bin    string `cbor:"1,keyasint"` // id of the bin
	Method string `cbor:"2,keyasint"`
	Agent  string `cbor:"3,keyasint,omitempty"` // the header User-Agent
	Master bool   `cbor:"4,keyasint,omitempty"` // the request had the master key of the owner
}

// Time returns when the request was answered, in Unix milliseconds.
func (e Entry) Time() int64 { return int64(e.ID.Time()) }

// Instead of the random part of a ULID, an id has a hash of the node's id and a sequence number.
const (
	nodeBytes = 4
	seqBytes  = 6
)

// IDs makes the ids of one node's entries.
type IDs struct {
	node [nodeBytes]byte
	seq  atomic.Uint64
}

// NewIDs returns an id generator for a node. Its sequence numbers start at a random value, because the last number from
// before a restart may be lost. That suffices, since they need to be distinct only within one millisecond. The start
// value is low enough that the sequence never overflows.
func NewIDs(node storage.NodeID) *IDs {
	i := &IDs{}
	sum := sha256.Sum256([]byte(node))
	copy(i.node[:], sum[:])
	var first [8]byte
	_, _ = rand.Read(first[:]) // never fails: crypto/rand ends the process instead
	i.seq.Store(binary.BigEndian.Uint64(first[:]) >> (64 - 8*seqBytes + 1))
	return i
}

// Next returns the id of a new entry. now is the time in Unix milliseconds.
func (i *IDs) Next(now int64) ulid.ULID {
	id := firstIDAt(now)
	var seq [8]byte
	binary.BigEndian.PutUint64(seq[:], i.seq.Add(1))
	copy(id[len(id)-seqBytes-nodeBytes:], i.node[:])
	copy(id[len(id)-seqBytes:], seq[len(seq)-seqBytes:])
	return id
}

// firstIDAt returns an id that sorts before all ids with the time millis, and after all ids with an
// earlier time.
func firstIDAt(millis int64) (id ulid.ULID) {
	// Clamp times that are out of range, so that the order stays correct.
	_ = id.SetTime(uint64(min(max(millis, 0), int64(ulid.MaxTime()))))
	return id
}
