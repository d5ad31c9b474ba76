package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// bbolt has no checksums for the contents of its pages. A flipped bit in a term or a vote
// could let a node vote twice (invariant I15). A flipped bit in an entry would spread to nodes that
// lack the entry. So terms, votes and entries have a checksum, and a node reads its log's database before it
// takes part in consensus.

// checkedStable is a stable store that adds a checksum to its values, and checks it when they are read.
// The checksum is appended to the value, so a stored uint64 still occupies the first eight bytes.
type checkedStable struct{ raft.StableStore }

const checksumBytes = 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns the CRC-32C of key and value. Including the key detects a value that is stored under the wrong key.
func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// Set implements raft.StableStore.
func (s checkedStable) Set(key, value []byte) error {
	b := append(append(make([]byte, 0, len(value)+checksumBytes), value...), 0, 0, 0, 0)
	binary.BigEndian.PutUint32(b[len(value):], checksum(key, value))
	return s.StableStore.Set(key, b) // unwrapped, because raft compares error texts
}

// Get implements raft.StableStore.
func (s checkedStable) Get(key []byte) ([]byte, error) {
	b, err := s.StableStore.Get(key)
	if err != nil || len(b) == 0 {
		return b, err // unwrapped, because raft compares error texts
	}
	return cutChecksum(key, b)
}

// cutChecksum verifies a value of the stable store, and returns it without its checksum.
func cutChecksum(key, b []byte) ([]byte, error) {
	n := len(b) - checksumBytes
	if n < 0 || binary.BigEndian.Uint32(b[n:]) != checksum(key, b[:n]) {
		return nil, storage.E("cluster.Get", storage.KindCorrupt, fmt.Errorf("%s in the raft log fails its check", key))
	}
	return b[:n], nil
}

// SetUint64 implements raft.StableStore.
func (s checkedStable) SetUint64(key []byte, v uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, v))
}

// GetUint64 implements raft.StableStore.
func (s checkedStable) GetUint64(key []byte) (uint64, error) {
	b, err := s.Get(key)
	if err != nil || len(b) == 0 {
		return 0, err
	}
	if len(b) != 8 {
		return 0, storage.E("cluster.GetUint64", storage.KindCorrupt, fmt.Errorf("%s in the raft log has %d bytes", key, len(b)))
	}
	return binary.BigEndian.Uint64(b), nil
}

// voteKeys are the keys under which Raft stores its term and vote. A node must never lose these
// values.
var voteKeys = []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand"}

// verifyStores reads this node's term and vote, and its Raft log from start to end. It returns an
// error if an entry is missing, unreadable or out of order. It also returns an error if the callback
// `intact` rejects the data of a command. If `intact` is nil, commands are not checked. It returns
// the total size in bytes of the entries that follow the snapshot.
func verifyStores(logs raft.LogStore, stable raft.StableStore, snapshot position, intact func([]byte) error) (stored int64, err error) {
	if err := errors.Join(checkStoredVote(stable)...); err != nil {
		return 0, err
	}
	_, _, err = readEntries(logs, snapshot, intact, func(e *raft.Log, fault error) error {
		if e.Index > snapshot.index {
			stored += int64(len(e.Data))
		}
		return fault
	})
	return stored, err
}

// checkStoredVote reads the stored term and vote (see voteKeys), and returns an error for each value that is
// unreadable.
func checkStoredVote(stable raft.StableStore) (faults []error) {
	for _, key := range voteKeys {
		if _, err := stable.Get([]byte(key)); err != nil && err.Error() != errNotFound.Error() {
			faults = append(faults, err)
		}
	}
	return faults
}

// readEntries reads a Raft log from start to end, and returns the first and the last index. It skips entries that the
// snapshot has made obsolete, and passes every other one to the callback `each`, along with the entry's fault, if any.
// An entry is faulty if it is unreadable or out of order, or if the callback `intact` rejects its command. Reading stops
// when `each` returns an error.
func readEntries(logs raft.LogStore, snapshot position, intact func([]byte) error, each func(e *raft.Log, fault error) error) (first, last uint64, err error) {
	if first, last, err = logRange(logs, snapshot); err != nil {
		return 0, 0, err
	}
	term := uint64(0)
	for i := first; i > 0 && i <= last; i++ {
		var e raft.Log
		fault := logs.GetLog(i, &e)
		if fault == nil {
			fault = checkEntry(&e, i, intact)
		}
		if fault == nil && e.Term < term {
			fault = fmt.Errorf("its term is %d, after one of term %d", e.Term, term)
		}
		if fault != nil {
			fault = fmt.Errorf("entry %d: %w", i, fault)
		}
		term, e.Index = max(term, e.Term), i
		if err := each(&e, fault); err != nil {
			return first, last, err
		}
	}
	return first, last, nil
}

// checkEntry checks the entry that was read at an index. The callback `intact` may be nil.
func checkEntry(e *raft.Log, index uint64, intact func([]byte) error) error {
	switch {
	case e.Index != index:
		return fmt.Errorf("it has the index %d", e.Index)
	case e.Type == raft.LogCommand && intact != nil:
		return intact(e.Data)
	case e.Type == raft.LogConfiguration:
		var c raft.Configuration
		if err := decodeMsgpack(e.Data, &c); err != nil { // Raft would panic
			return err
		}
		return checkConfiguration(c)
	case e.Type != raft.LogCommand && len(e.Data) > 0:
		return fmt.Errorf("it has data, and the type %v", e.Type)
	}
	return nil
}

func decodeMsgpack[T any](b []byte, into *T) error {
	return codec.NewDecoderBytes(b, new(codec.MsgpackHandle)).Decode(into)
}

// entryChecksumTag begins the extensions of an entry in bbolt, which Raft does not use. The checksum follows. It is the
// same on all nodes, so it stays right if 1.4.0, which stores none, replicates it.
const entryChecksumTag = "crc"

func entryChecksum(e *raft.Log) []byte {
	head := binary.BigEndian.AppendUint64(nil, e.Index)
	head = binary.BigEndian.AppendUint64(head, e.Term)
	head = append(head, byte(e.Type))
	return binary.BigEndian.AppendUint32([]byte(entryChecksumTag), checksum(head, e.Data))
}

// withEntryChecksums returns copies of the entries.
func withEntryChecksums(logs []*raft.Log) []*raft.Log {
	stored := make([]*raft.Log, len(logs))
	for i, e := range logs {
		stored[i] = new(*e)
		if len(e.Extensions) == 0 {
			stored[i].Extensions = entryChecksum(e)
		}
	}
	return stored
}

// cutEntryChecksum verifies and removes the checksum of an entry that has one.
func cutEntryChecksum(e *raft.Log) error {
	if !bytes.HasPrefix(e.Extensions, []byte(entryChecksumTag)) {
		return nil
	}
	if !bytes.Equal(e.Extensions, entryChecksum(e)) {
		return errEntryChecksum
	}
	e.Extensions = nil
	return nil
}

var errEntryChecksum = errors.New("the entry fails its checksum")
