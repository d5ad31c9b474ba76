package slowdisk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	diskBytes  = 32 << 30 // the image is sparse
	deviceName = "device"
)

// Check returns why this process cannot simulate a disk, or nil.
func Check() error {
	for _, device := range []string{"/dev/fuse", "/dev/loop-control"} {
		f, err := os.OpenFile(device, os.O_RDWR, 0)
		if err != nil {
			return fmt.Errorf("simulated disks need root, FUSE and loop devices: %w", err)
		}
		_ = f.Close() // it was not used
	}

	_, err := exec.LookPath("mkfs.ext4")
	return err
}

// Mount creates the directory `at`, and mounts an empty disk there. It keeps its own files in the new directory `work`.
func Mount(ctx context.Context, at, work string) (*Disk, error) {
	served := filepath.Join(work, "served")
	if err := errors.Join(os.MkdirAll(served, 0o700), os.Mkdir(at, 0o700)); err != nil {
		return nil, err
	}
	image, err := createImage(ctx, filepath.Join(work, "image"))
	if err != nil {
		return nil, err
	}

	d := &Disk{}
	server, err := serve(served, &device{disk: d, image: image})
	if err != nil {
		return nil, errors.Join(err, image.Close())
	}
	stopServing := func() error { return errors.Join(server.Unmount(), image.Close()) }

	// Without noinit_itable, the kernel would zero the inode tables in the background.
	if err := run(ctx, "mount", "-o", "loop,noatime,noinit_itable", filepath.Join(served, deviceName), at); err != nil {
		return nil, errors.Join(err, stopServing())
	}
	d.unmount = func() error { return errors.Join(syscall.Unmount(at, 0), stopServing()) }

	if err := errors.Join(os.Remove(filepath.Join(at, "lost+found")), os.Chmod(at, 0o700)); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func createImage(ctx context.Context, path string) (*os.File, error) {
	image, err := os.Create(path)
	if err != nil {
		return nil, err
	}

	if err := image.Truncate(diskBytes); err != nil {
		return nil, errors.Join(err, image.Close())
	}
	if err := run(ctx, "mkfs.ext4", "-q", "-m0", "-E", "lazy_journal_init=1", path); err != nil {
		return nil, errors.Join(err, image.Close())
	}
	return image, nil
}

func run(ctx context.Context, program string, args ...string) error {
	if out, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

// serve mounts a directory whose only file is the device.
func serve(dir string, dev *device) (*fuse.Server, error) {
	root := &fs.Inode{}
	return fs.Mount(dir, root, &fs.Options{
		// The server would log its own unmounting as an error.
		MountOptions: fuse.MountOptions{DirectMountStrict: true, MaxWrite: 1 << 20, Logger: log.New(io.Discard, "", 0)},
		OnAdd: func(ctx context.Context) {
			file := root.NewPersistentInode(ctx, dev, fs.StableAttr{Mode: syscall.S_IFREG})
			root.AddChild(deviceName, file, false)
		},
	})
}

// device is the file behind the loop device.
type device struct {
	fs.Inode

	disk  *Disk
	image *os.File
}

// Getattr implements fs.NodeGetattrer.
func (*device) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode = 0o600
	out.Size = diskBytes
	return fs.OK
}

// Open implements fs.NodeOpener. The page cache would hide the disk's speed.
func (*device) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, fs.OK
}

// Read implements fs.NodeReader.
func (d *device) Read(_ context.Context, _ fs.FileHandle, into []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	d.disk.transfer(len(into), false)
	n, err := d.image.ReadAt(into, offset)
	return fuse.ReadResultData(into[:n]), fs.ToErrno(err)
}

// Write implements fs.NodeWriter.
func (d *device) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	d.disk.transfer(len(data), true)
	n, err := d.image.WriteAt(data, offset)
	return uint32(n), fs.ToErrno(err)
}

// Fsync implements fs.NodeFsyncer. The image is temporary, so it is not synced.
func (d *device) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	d.disk.flush()
	return fs.OK
}
