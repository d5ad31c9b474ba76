package cluster

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"
)

// failingDisk is a log whose writes all fail.
type failingDisk struct {
	raftDisk
	err error
}

func (d failingDisk) StoreLog(*raft.Log) error         { return d.err }
func (d failingDisk) StoreLogs([]*raft.Log) error      { return d.err }
func (d failingDisk) DeleteRange(uint64, uint64) error { return d.err }
func (d failingDisk) Set([]byte, []byte) error         { return d.err }
func (d failingDisk) SetUint64([]byte, uint64) error   { return d.err }

// bbolt reports a failure to grow its file as text.
func TestBoltCannotGrow(t *testing.T) {
	t.Parallel()
	disk := failingDisk{err: errors.New("file resize error: truncate raft.db: " + syscall.EDQUOT.Error())}
	b := guardedDisk{disk, &writeGuard{report: func(err error) { t.Errorf("a full quota is fatal: %v", err) }}}
	if err := b.StoreLogs(nil); !errors.Is(err, syscall.EDQUOT) || err.Error() != disk.err.Error() {
		t.Errorf("StoreLogs returns %v", err)
	}
}

// A write error on a broken disk is reported, so that the node ends. A full
// disk may have room again, and a write to a closed log is not a fault.
func TestBoltFaultsAreReported(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		err    error
		report bool
	}{
		{nil, false},
		{fmt.Errorf("write raft.db: %w", syscall.EIO), true},
		{fmt.Errorf("write raft.db: %w", syscall.EROFS), true},
		{fmt.Errorf("write raft.db: %w", syscall.ENOSPC), false},
		{fmt.Errorf("write raft.db: %w", syscall.EDQUOT), false},
		{bolterrors.ErrDatabaseNotOpen, false},
	} {
		var told []error
		b := guardedDisk{failingDisk{err: tt.err}, &writeGuard{report: func(err error) { told = append(told, err) }}}
		writes := []error{b.StoreLog(nil), b.StoreLogs(nil), b.DeleteRange(1, 2), b.Set(nil, nil), b.SetUint64(nil, 1)}
		for i, err := range writes {
			if !errors.Is(err, tt.err) {
				t.Errorf("write %d returns %v, want %v", i, err, tt.err)
			}
		}
		if want := len(writes); tt.report != (len(told) == want) || !tt.report && len(told) > 0 {
			t.Errorf("%v: %d reports of %d writes", tt.err, len(told), want)
		}
	}
}
