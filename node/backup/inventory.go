package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/pebbledb"
)

// inventory has the names and sizes of files in a backup. Listing a bucket once takes far fewer
// requests than checking each object. The inventory is kept on disk, because it may be too large for memory.
type inventory struct{ db pebbledb.DB }

// fileInfo is an entry of an inventory.
type fileInfo struct {
	size  int64 // -1: there is no such file
	state fileState
}

// fileState is what the current run knows about the bytes of a file.
type fileState byte

const (
	fileListed  fileState = iota // only their number
	fileChecked                  // it has hashed them
	fileFetched                  // it has written them
)

// newInventory returns an empty inventory, which the caller must close. Only one can be open at a time.
func (tg *target) newInventory() (inventory, error) {
	const op = "backup.newInventory"
	dir := filepath.Join(tg.work, "inventory")
	if err := os.RemoveAll(dir); err != nil {
		return inventory{}, blob.DiskError(op, err)
	}
	db, err := pebble.Open(dir, &pebble.Options{FS: tg.workFS, DisableWAL: true, Logger: pebbledb.Log{Logger: tg.logger}})
	if err != nil {
		return inventory{}, blob.DiskError(op, err)
	}
	return inventory{pebbledb.Wrap(db)}, nil
}

// listBlobFiles lists the blobs' files. The caller must close the result.
func (tg *target) listBlobFiles(ctx context.Context) (inventory, error) {
	i, err := tg.newInventory()
	if err != nil {
		return i, err
	}
	err = tg.files.list(ctx, blobsDir, func(name string, size int64) error {
		if isBlob, _ := classifyBlobFile(name); !isBlob {
			return nil
		}
		return i.set(name, fileInfo{size, fileListed})
	})
	if err != nil {
		return inventory{}, errors.Join(err, i.close())
	}
	return i, nil
}

func (i inventory) get(name string) (fileInfo, error) {
	const op = "backup.get"
	value, closer, err := i.db.Get([]byte(name))
	if errors.Is(err, pebble.ErrNotFound) {
		return fileInfo{size: -1}, nil
	}
	if err != nil {
		return fileInfo{}, storage.E(op, storage.KindInternal, err)
	}
	size, _ := binary.Varint(value[1:])
	file := fileInfo{size, fileState(value[0])}
	return file, storage.Wrap(op, storage.KindInternal, closer.Close())
}

func (i inventory) has(name string) (bool, error) {
	file, err := i.get(name)
	return file.size >= 0, err
}

func (i inventory) set(name string, file fileInfo) error {
	value := binary.AppendVarint([]byte{byte(file.state)}, file.size)
	return storage.Wrap("backup.set", storage.KindInternal, i.db.Set([]byte(name), value, pebble.NoSync))
}

// remove takes a name out of the inventory. The file stays.
func (i inventory) remove(name string) error {
	return storage.Wrap("backup.remove", storage.KindInternal, i.db.Delete([]byte(name), pebble.NoSync))
}

func (i inventory) close() error {
	return storage.Wrap("backup.close", storage.KindInternal, i.db.Close())
}
