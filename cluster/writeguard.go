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

// writeGuard runs the writes to the Raft log. It repeats one that finds the disk full while the reserve lasts, which
// is safe because each write replaces whatever a failed one has left.
//
// It reports any other failure as fatal. Raft itself would keep running, so the node would stay a member although it
// stores no more entries. Also, after a failed sync the contents of the disk are unknown.
type writeGuard struct {
	report  func(error) // may be nil
	reserve Reserve     // may be nil
}

// runEssential runs a write without which the node must exit.
func (g *writeGuard) runEssential(write func() error) error {
	if g.reserve == nil {
		return g.recordWriteError(write())
	}
	return g.reserve.RetryWhileFull(func() error { return g.recordWriteError(write()) })
}

// runAppend runs a write of entries, whose failure Raft survives.
func (g *writeGuard) runAppend(write func() error) error {
	if g.reserve == nil {
		return g.recordWriteError(write())
	}
	return g.reserve.RetryAppendWhileFull(func() error { return g.recordWriteError(write()) })
}

func (g *writeGuard) recordWriteError(err error) error {
	if err == nil {
		return nil
	}

	err = restoreDiskFullErrno(err)
	if g.report != nil && !isDiskFull(err) && !errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		g.report(err)
	}
	return err
}

func isDiskFull(err error) bool {
	return err != nil && blob.DiskError("cluster.isDiskFull", err).Kind == storage.KindFull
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

// guardedDisk is a database whose writes go through a guard.
type guardedDisk struct {
	raftDisk

	guard *writeGuard
}

// StoreLog implements raft.LogStore.
func (d guardedDisk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (d guardedDisk) StoreLogs(logs []*raft.Log) error {
	return d.guard.runAppend(func() error { return d.raftDisk.StoreLogs(logs) })
}

// DeleteRange implements raft.LogStore.
func (d guardedDisk) DeleteRange(first, last uint64) error {
	return d.guard.runAppend(func() error { return d.raftDisk.DeleteRange(first, last) })
}

// Set implements raft.StableStore.
func (d guardedDisk) Set(key, value []byte) error {
	return d.guard.runEssential(func() error { return d.raftDisk.Set(key, value) })
}

// SetUint64 implements raft.StableStore.
func (d guardedDisk) SetUint64(key []byte, value uint64) error {
	return d.guard.runEssential(func() error { return d.raftDisk.SetUint64(key, value) })
}
