package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// bbolt checks the headers of its pages, but not their contents. A flipped bit in a term or a vote
// could let a node vote twice (invariant I15). A flipped bit in an entry would spread to nodes that
// lack the entry. So terms and votes have a checksum, and a node reads its log's database before it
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
			fault = fmt.Errorf("raft log: entry %d: %w", i, fault)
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
	}
	return nil
}
