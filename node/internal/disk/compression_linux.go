package disk

import "golang.org/x/sys/unix"

const zfsMagic = 0x2fc12fc1

// MayCompress reports whether the file system of a path may store more bytes than it has free.
func MayCompress(path string) bool {
	var stat unix.Statfs_t
	if unix.Statfs(path, &stat) != nil {
		return false
	}

	switch uint32(stat.Type) {
	case zfsMagic, unix.BTRFS_SUPER_MAGIC, unix.BCACHEFS_SUPER_MAGIC:
		return true
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC: // any of those may be behind it
		return true
	}
	return false
}
