package cluster

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// measuredDisk measures what Raft writes to its log.
type measuredDisk struct {
	raftDisk
	onWrite func(took time.Duration)  // called after each write of entries; may be nil
	stored  atomic.Int64              // bytes in the entries that were stored
	failing atomic.Pointer[time.Time] // when writes began to fail; nil if the last write succeeded
}

// StoreLog implements raft.LogStore.
func (m *measuredDisk) StoreLog(l *raft.Log) error { return m.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (m *measuredDisk) StoreLogs(logs []*raft.Log) error {
	began := time.Now()
	if err := m.raftDisk.StoreLogs(logs); err != nil {
		m.failing.CompareAndSwap(nil, &began)
		return err // unwrapped, because raft compares errors
	}
	m.failing.Store(nil)
	if m.onWrite != nil {
		m.onWrite(time.Since(began))
	}
	for _, l := range logs {
		m.stored.Add(int64(len(l.Data)))
	}
	return nil
}

// logFailingMax is how long writes to the Raft log may fail before requests stop waiting for them.
// This gives a node with a full disk time to delete its ballast file (reserved space).
const logFailingMax = 2 * time.Second

// IsLogFailing reports whether writes to this node's Raft log have been failing for longer than logFailingMax,
// for example because the disk is full. The node then applies no commands, even if others commit them.
func (r *Raft) IsLogFailing() bool {
	since := r.log.disk.failing.Load()
	return since != nil && time.Since(*since) > logFailingMax
}
