package manifest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	iofs "io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// syncedName is the file beside a manifest that says how many of its bytes were synced. Power loss cannot tear those
// bytes, so a fault in them is damage, even if it looks like a torn write.
//
// The file is written after each sync and is never synced itself. It is therefore a lower bound: if it is missing,
// stale, torn or about another manifest, a check only notices less.
const syncedName = "SYNCED"

// encodeSynced returns the length, and a checksum that also covers the manifest's name.
func encodeSynced(manifest string, length uint64) []byte {
	b := binary.LittleEndian.AppendUint64(nil, length)
	sum := crc32.Update(crc32.Checksum(b, crcTable), crcTable, []byte(manifest))
	return binary.LittleEndian.AppendUint32(b, sum)
}

// readSynced returns how many bytes of a manifest are known to have been synced.
func readSynced(fs vfs.FS, dir, manifest string) (uint64, error) {
	b, err := readWhole(fs, fs.PathJoin(dir, syncedName))
	if errors.Is(err, iofs.ErrNotExist) {
		return 0, nil
	}
	if err != nil || len(b) < binary.Size(uint64(0)) {
		return 0, err
	}
	length := binary.LittleEndian.Uint64(b)
	if !bytes.Equal(b, encodeSynced(manifest, length)) {
		return 0, nil
	}
	return length, nil
}

// Create creates a manifest whose synced length is recorded for [Check]. The caller must sync the directory before
// it writes, so that the record of an earlier manifest with the same name cannot come back.
func Create(fs vfs.FS, path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	record, err := fs.Create(fs.PathJoin(fs.PathDir(path), syncedName), category)
	if err != nil {
		return nil, err
	}
	f, err := fs.Create(path, category)
	if err != nil {
		return nil, errors.Join(err, record.Close())
	}
	return &recordedFile{File: f, name: fs.PathBase(path), record: record}, nil
}

// recordedFile is a manifest that is being written. Pebble writes and syncs it from one goroutine at a time.
type recordedFile struct {
	vfs.File
	name    string
	written uint64
	record  vfs.File
}

// Write implements vfs.File.
func (f *recordedFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	f.written += uint64(n)
	return n, err
}

// Sync implements vfs.File.
func (f *recordedFile) Sync() error {
	if err := f.File.Sync(); err != nil {
		return err
	}
	_, _ = f.record.WriteAt(encodeSynced(f.name, f.written), 0) // the earlier length still holds
	return nil
}

// Close implements vfs.File.
func (f *recordedFile) Close() error {
	_ = f.record.Close() // nothing depends on its content
	return f.File.Close()
}
