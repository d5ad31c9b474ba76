package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"ringbin/storage/durable"
)

const (
	boltCopySuffix  = ".new"   // of the copy that replaces the file; it means nothing until it is renamed
	boltCopyTxBytes = 16 << 20 // of one transaction that fills the copy

	// boltPageBytes is the page size of a new file. bbolt would use the kernel's, which is up to 64 KiB on Arm, and
	// each commit writes several whole pages. An existing file keeps its size.
	boltPageBytes = 4 << 10
)

// boltLog keeps Raft's log and its stable state in a bbolt file, which it can replace while Raft runs.
type boltLog struct {
	path  string
	guard *writeGuard

	mu    sync.RWMutex // held for writing while store is replaced
	store *raftboltdb.BoltStore
}

func openBoltLog(path string, guard *writeGuard) (*boltLog, error) {
	b := &boltLog{path: path, guard: guard}
	if err := b.removeCopy(); err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && info.Size() > 0 { // otherwise bbolt creates it
		if err := checkBoltFile(path); err != nil {
			return nil, err
		}
	}
	return b, b.open()
}

// checkBoltFile returns nil only if bbolt can safely open the file.
func checkBoltFile(path string) error {
	warmPageCache(path)
	checkKey := func(key, _ []byte) error {
		if len(key) != 8 {
			return errors.New("an entry has an invalid key")
		}
		return nil
	}
	checkValue := func(key, value []byte) error { // Raft would take a value under a damaged key for absent
		_, err := cutChecksum(key, value)
		return err
	}
	return readBoltPages(path, checkKey, checkValue)
}

// decodeBoltEntry decodes an entry as raft-boltdb stores it.
func decodeBoltEntry(key, value []byte) (*raft.Log, error) {
	e := new(raft.Log)
	if err := decodeMsgpack(value, e); err != nil {
		return nil, err
	}
	if len(key) != 8 || binary.BigEndian.Uint64(key) != e.Index {
		return nil, errors.New("an entry has an invalid key")
	}
	return e, cutEntryChecksum(e)
}

// boltOptions keep the list of free pages in memory only. Writing it at each commit would cost more than the entries,
// and bbolt can rebuild it when it opens the file.
func boltOptions(readOnly bool) *bbolt.Options {
	return &bbolt.Options{
		NoFreelistSync: true,
		FreelistType:   bbolt.FreelistMapType,
		PageSize:       boltPageBytes,
		Timeout:        time.Second,
		ReadOnly:       readOnly,
	}
}

func (b *boltLog) open() error {
	store, err := raftboltdb.New(raftboltdb.Options{
		Path: b.path, BoltOptions: boltOptions(false), MsgpackUseNewTimeFormat: true,
	})
	if err != nil {
		return fmt.Errorf("open raft log: %w", restoreDiskFullErrno(err))
	}
	b.store = store
	return nil
}

// reopen opens the file while Raft runs. bbolt writes when it opens, and a node without its log must exit.
func (b *boltLog) reopen() error {
	if b.guard.reserve == nil {
		return b.open()
	}
	return b.guard.reserve.RetryWhileFull(b.open)
}

func (b *boltLog) removeCopy() error {
	if _, err := os.Lstat(b.path + boltCopySuffix); errors.Is(err, fs.ErrNotExist) { // a read-only volume refuses even this removal
		return nil
	}
	return os.Remove(b.path + boltCopySuffix)
}

// dropDeleted replaces the file by a copy of what is in use, because bbolt leaves deleted entries in its free pages. A
// crash leaves one of the two files, which have the same entries and votes. Raft waits meanwhile.
func (b *boltLog) dropDeleted(context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	fatal := b.store.Close()
	var copyErr error
	if fatal == nil {
		if copyErr = b.writeCopy(); copyErr == nil {
			// Unless the rename is durable, later entries could vanish with the new file.
			fatal = durable.Rename(vfs.Default, b.path+boltCopySuffix, b.path)
		} else {
			copyErr = fmt.Errorf("copy raft log: %w", errors.Join(copyErr, b.removeCopy()))
		}
	}
	if IsDamage(copyErr) {
		fatal, copyErr = copyErr, nil
	}
	if fatal == nil {
		fatal = b.reopen()
	}
	if fatal != nil && b.guard.report != nil {
		b.guard.report(fatal)
	}
	return errors.Join(copyErr, fatal)
}

// writeCopy writes and syncs the copy of the closed file.
func (b *boltLog) writeCopy() error {
	if err := b.removeCopy(); err != nil {
		return err
	}
	if err := checkBoltFile(b.path); err != nil {
		return err
	}
	from, err := bbolt.Open(b.path, 0o600, boltOptions(true))
	if err != nil {
		return err
	}
	to, err := bbolt.Open(b.path+boltCopySuffix, 0o600, boltOptions(false))
	if err == nil {
		err = errors.Join(bbolt.Compact(to, from, boltCopyTxBytes), to.Close())
	}
	return errors.Join(err, from.Close())
}

// use calls the store. A page that is damaged while the node runs makes bbolt panic, or fails the memory that maps it.
func (b *boltLog) use(call func() error) (err error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		err = damageIn(b.path, fmt.Errorf("%v", p))
		if b.guard.report != nil {
			b.guard.report(err)
		}
	}()
	return call()
}

// FirstIndex implements raft.LogStore.
func (b *boltLog) FirstIndex() (index uint64, err error) {
	err = b.use(func() error {
		index, err = b.store.FirstIndex()
		return err
	})
	return index, err
}

// LastIndex implements raft.LogStore.
func (b *boltLog) LastIndex() (index uint64, err error) {
	err = b.use(func() error {
		index, err = b.store.LastIndex()
		return err
	})
	return index, err
}

// GetLog implements raft.LogStore.
func (b *boltLog) GetLog(index uint64, l *raft.Log) error {
	if err := b.use(func() error { return b.store.GetLog(index, l) }); err != nil {
		return err
	}
	return cutEntryChecksum(l)
}

// StoreLog implements raft.LogStore.
func (b *boltLog) StoreLog(l *raft.Log) error { return b.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (b *boltLog) StoreLogs(logs []*raft.Log) error {
	return b.use(func() error { return b.store.StoreLogs(withEntryChecksums(logs)) })
}

// DeleteRange implements raft.LogStore.
func (b *boltLog) DeleteRange(first, last uint64) error {
	return b.use(func() error { return b.store.DeleteRange(first, last) })
}

// Set implements raft.StableStore.
func (b *boltLog) Set(key, value []byte) error {
	return b.use(func() error { return b.store.Set(key, value) })
}

// Get implements raft.StableStore.
func (b *boltLog) Get(key []byte) (value []byte, err error) {
	err = b.use(func() error {
		value, err = b.store.Get(key)
		return err
	})
	return value, err
}

// SetUint64 implements raft.StableStore.
func (b *boltLog) SetUint64(key []byte, value uint64) error {
	return b.use(func() error { return b.store.SetUint64(key, value) })
}

// GetUint64 implements raft.StableStore.
func (b *boltLog) GetUint64(key []byte) (value uint64, err error) {
	err = b.use(func() error {
		value, err = b.store.GetUint64(key)
		return err
	})
	return value, err
}

// Close implements io.Closer.
func (b *boltLog) Close() error {
	return b.use(func() error { return b.store.Close() })
}
