package cluster

import (
	"errors"
	"syscall"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"
)

// boltFault wraps the bbolt Raft log and reports failed writes as fatal. Raft itself would keep
// running, so the node would stay a member although it stores no more entries. Also, after a failed
// sync the contents of the disk are unknown. A full disk is not reported: the node deletes its
// ballast file (reserved space), and the next write may succeed.
type boltFault struct {
	raftDisk
	report func(error)
}

func (b boltFault) check(err error) error {
	if err != nil && b.report != nil && !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		b.report(err)
	}
	return err
}

// StoreLog implements raft.LogStore.
func (b boltFault) StoreLog(l *raft.Log) error { return b.check(b.raftDisk.StoreLog(l)) }

// StoreLogs implements raft.LogStore.
func (b boltFault) StoreLogs(logs []*raft.Log) error { return b.check(b.raftDisk.StoreLogs(logs)) }

// DeleteRange implements raft.LogStore.
func (b boltFault) DeleteRange(first, last uint64) error {
	return b.check(b.raftDisk.DeleteRange(first, last))
}

// Set implements raft.StableStore.
func (b boltFault) Set(key, value []byte) error { return b.check(b.raftDisk.Set(key, value)) }

// SetUint64 implements raft.StableStore.
func (b boltFault) SetUint64(key []byte, value uint64) error {
	return b.check(b.raftDisk.SetUint64(key, value))
}
