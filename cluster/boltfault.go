package cluster

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// boltFault wraps the bbolt Raft log and reports failed writes as fatal. Raft itself would keep
// running, so the node would stay a member although it stores no more entries. Also, after a failed
// sync the contents of the disk are unknown. A full disk or quota is not reported, because a later
// write may succeed.
type boltFault struct {
	raftDisk
	report func(error)
}

func (b boltFault) recordWriteError(err error) error {
	if err == nil {
		return nil
	}
	err = restoreDiskFullErrno(err)
	full := blob.DiskError("cluster.recordWriteError", err).Kind == storage.KindFull
	if b.report != nil && !full && !errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		b.report(err)
	}
	return err
}

// restoreDiskFullErrno restores the error number of a full disk. When bbolt fails to grow its file, it keeps
// only the text of the cause.
func restoreDiskFullErrno(err error) error {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		if text, found := strings.CutSuffix(err.Error(), errno.Error()); found && !errors.Is(err, errno) {
			return fmt.Errorf("%s%w", text, errno)
		}
	}
	return err
}

// StoreLog implements raft.LogStore.
func (b boltFault) StoreLog(l *raft.Log) error { return b.recordWriteError(b.raftDisk.StoreLog(l)) }

// StoreLogs implements raft.LogStore.
func (b boltFault) StoreLogs(logs []*raft.Log) error {
	return b.recordWriteError(b.raftDisk.StoreLogs(logs))
}

// DeleteRange implements raft.LogStore.
func (b boltFault) DeleteRange(first, last uint64) error {
	return b.recordWriteError(b.raftDisk.DeleteRange(first, last))
}

// Set implements raft.StableStore.
func (b boltFault) Set(key, value []byte) error {
	return b.recordWriteError(b.raftDisk.Set(key, value))
}

// SetUint64 implements raft.StableStore.
func (b boltFault) SetUint64(key []byte, value uint64) error {
	return b.recordWriteError(b.raftDisk.SetUint64(key, value))
}
