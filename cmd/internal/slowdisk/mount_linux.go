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
	"slices"
	"strconv"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const diskBytes = 32 << 30 // the image is sparse

// fileSystems has the flags of mkfs and the options of mount.
var fileSystems = map[FileSystem]struct {
	mkfs  []string
	mount string
}{
	// Without noinit_itable, the kernel would zero the inode tables in the background.
	Ext4: {[]string{"-q", "-m0", "-E", "lazy_journal_init=1"}, "noinit_itable"},
	// Without nouuid, the kernel would refuse the disk while it still holds the mount from before a power cut.
	XFS: {[]string{"-q", "-s", "size=" + strconv.Itoa(sectorBytes)}, "nouuid"},
}

// Check returns why this process cannot simulate a disk with a file system, or nil.
func Check(kind FileSystem) error {
	for _, device := range []string{"/dev/fuse", "/dev/loop-control"} {
		f, err := os.OpenFile(device, os.O_RDWR, 0)
		if err != nil {
			return fmt.Errorf("simulated disks need root, FUSE and loop devices: %w", err)
		}
		_ = f.Close() // it was not used
	}

	// Opening a context needs the same privilege as mounting, and loads the file system's module.
	fd, err := unix.Fsopen(string(kind), unix.FSOPEN_CLOEXEC)
	if err != nil {
		return fmt.Errorf("simulated disks need root, and a kernel with %s: %w", kind, err)
	}
	_ = unix.Close(fd) // it was not used

	_, err = exec.LookPath("mkfs." + string(kind))
	return err
}

// mounter mounts the file system of a disk.
type mounter struct {
	Options

	disk       *Disk
	image      *os.File
	root       fs.Inode // the directory of the devices
	served, at string   // mount points of that directory and of the file system
	starts     int
	isMounted  bool
}

// Mount creates the directory `at`, and mounts an empty disk there. It keeps its own files in the new directory `work`.
func Mount(ctx context.Context, at, work string, o Options) (_ *Disk, err error) {
	d := &Disk{}
	m := &mounter{Options: o, disk: d, served: filepath.Join(work, "served"), at: at}
	if err := errors.Join(os.MkdirAll(m.served, 0o700), os.Mkdir(at, 0o700)); err != nil {
		return nil, err
	}
	if m.image, err = createImage(ctx, filepath.Join(work, "image"), o.FileSystem); err != nil {
		return nil, err
	}

	// The server would log its own unmounting as an error.
	options := fuse.MountOptions{DirectMountStrict: true, MaxWrite: 1 << 20, Logger: log.New(io.Discard, "", 0)}
	server, err := fs.Mount(m.served, &m.root, &fs.Options{MountOptions: options})
	if err != nil {
		return nil, errors.Join(err, m.image.Close())
	}
	d.remount = m.mount
	d.unmount = func() error { return errors.Join(m.unmount(), server.Unmount(), m.image.Close()) }

	if err := m.mount(ctx); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if err := errors.Join(os.RemoveAll(filepath.Join(at, "lost+found")), os.Chmod(at, 0o700)); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// mount replaces the previous mount, if any. Each start has a device of its own, because another mount namespace can
// keep the previous file system alive, which must neither write again nor lend its page cache to the new one.
func (m *mounter) mount(ctx context.Context) error {
	if err := m.unmount(); err != nil {
		return err
	}

	m.starts++
	name := "device-" + strconv.Itoa(m.starts)
	dev := &device{disk: m.disk, cache: newWriteCache(m.image, m.Volatile)}
	m.disk.useCache(dev.cache)
	m.root.AddChild(name, m.root.NewPersistentInode(ctx, dev, fs.StableAttr{Mode: syscall.S_IFREG}), false)

	options := "loop,noatime," + fileSystems[m.FileSystem].mount
	err := run(ctx, "mount", "-t", string(m.FileSystem), "-o", options, filepath.Join(m.served, name), m.at)
	m.isMounted = err == nil
	return err
}

func (m *mounter) unmount() error {
	if !m.isMounted {
		return nil
	}
	if err := syscall.Unmount(m.at, 0); err != nil {
		return fmt.Errorf("unmount %s: %w", m.at, err)
	}
	m.isMounted = false
	return nil
}

func createImage(ctx context.Context, path string, kind FileSystem) (*os.File, error) {
	image, err := os.Create(path)
	if err != nil {
		return nil, err
	}

	if err := image.Truncate(diskBytes); err != nil {
		return nil, errors.Join(err, image.Close())
	}
	if err := run(ctx, "mkfs."+string(kind), slices.Concat(fileSystems[kind].mkfs, []string{path})...); err != nil {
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

// device is the file behind the loop device.
type device struct {
	fs.Inode

	disk  *Disk
	cache *writeCache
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
	n, err := d.cache.read(into, offset)
	return fuse.ReadResultData(into[:n]), fs.ToErrno(err)
}

// Write implements fs.NodeWriter.
func (d *device) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	d.disk.transfer(len(data), true)
	n, err := d.cache.write(data, offset)
	return uint32(n), fs.ToErrno(err)
}

// Fsync implements fs.NodeFsyncer. The image is temporary, so it is not synced.
func (d *device) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	return fs.ToErrno(d.cache.flush(d.disk.flush))
}
