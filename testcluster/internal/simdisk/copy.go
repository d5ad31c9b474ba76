package simdisk

import (
	"errors"
	"io"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage/durable"
)

// CopyFrom durably copies the directories and files of another drive to this one, as rsync does without --delete.
// For each file, portion gets its path and size, and returns how many bytes to copy, or a negative number to skip it.
// CopyFrom ignores the faults of both drives, which may be mounted.
func (d *Drive) CopyFrom(source *Drive, portion func(name string, size int64) int64) error {
	defer func() {
		d.dropCachedFiles()
		d.Usage() // recounts the used space
	}()
	return CopyTree(source.Contents(), "/", d.Contents(), "/", portion)
}

// Mirror makes the drive's files equal to those of a directory, as rsync does with --delete. No node may be using the drive.
func (d *Drive) Mirror(from vfs.FS, dir string) error {
	defer func() {
		d.dropCachedFiles()
		d.Usage() // recounts the used space
	}()
	return MirrorTree(from, dir, d.Contents(), "/")
}

// MirrorTree is like [CopyTree], but first deletes everything below the target.
func MirrorTree(from vfs.FS, fromDir string, to vfs.FS, toDir string) error {
	if err := durable.MkdirAll(to, toDir); err != nil {
		return err
	}
	names, err := to.List(toDir)
	for _, name := range names {
		err = errors.Join(err, to.RemoveAll(path.Join(toDir, name)))
	}
	if err != nil {
		return err
	}
	return CopyTree(from, fromDir, to, toDir, nil)
}

// CopyTree durably copies a directory with everything below it. If portion is not nil, it selects the files
// as for [Drive.CopyFrom].
func CopyTree(from vfs.FS, fromDir string, to vfs.FS, toDir string, portion func(name string, size int64) int64) error {
	names, err := from.List(fromDir)
	if err == nil {
		err = to.MkdirAll(toDir, 0o700)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		source, target := path.Join(fromDir, name), path.Join(toDir, name)
		info, err := from.Stat(source)
		switch {
		case err != nil:
		case info.IsDir():
			err = CopyTree(from, source, to, target, portion)
		case portion == nil:
			err = copyFile(from, source, to, target, info.Size())
		default:
			if size := portion(source, info.Size()); size >= 0 {
				err = copyFile(from, source, to, target, size)
			}
		}
		if err != nil {
			return err
		}
	}
	return durable.SyncDir(to, toDir)
}

// copyFile copies the first bytes of a file, and syncs the copy.
func copyFile(from vfs.FS, source string, to vfs.FS, target string, size int64) error {
	in, err := from.Open(source)
	if err != nil {
		return err
	}
	b := make([]byte, size)
	_, err = io.ReadFull(in, b)
	if err := errors.Join(err, in.Close()); err != nil {
		return err
	}
	out, err := to.Create(target, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = out.Write(b)
	return errors.Join(err, out.Sync(), out.Close())
}
