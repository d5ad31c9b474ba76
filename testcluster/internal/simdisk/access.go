package simdisk

import (
	iofs "io/fs"
	"path"
	"syscall"
)

// access is what an operation does with a path. It decides which faults make the operation fail.
type access int

const (
	accessStat   access = iota
	accessRead          // opens a file for reading, or lists a directory
	accessWrite         // opens a file for writing, and creates it if necessary
	accessMkdir         // creates a directory unless it exists
	accessUnlink        // deletes, renames or links a file, which needs no permission for the file itself
)

func (a access) changesDrive() bool { return a == accessWrite || a == accessMkdir || a == accessUnlink }

// Reown gives files or directories to another user, with modes 0600 and 0700. The names are paths in
// [Drive.Contents], so "/" is the whole drive. A node can still delete or replace such a file.
func (d *Drive) Reown(names ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		d.reowned[path.Join("/", name)] = true
	}
}

// RestoreOwner undoes all calls of [Drive.Reown], as "chown -R" does.
func (d *Drive) RestoreOwner() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.reowned)
}

// forgetOwner records that the node has replaced a file by one of its own.
func (d *Drive) forgetOwner(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.reowned, name)
}

// checkAccess returns the error with which Linux would refuse an access to a path, or nil.
func (d *Drive) checkAccess(mem Memory, needs access, name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	exists := func() bool {
		_, err := mem.Stat(name)
		return err == nil
	}
	var refusal syscall.Errno
	switch {
	case d.isBelowReowned(name):
		refusal = syscall.EACCES
	case needs == accessMkdir && exists():
		return nil
	case d.faults.ReadOnly && needs.changesDrive():
		refusal = syscall.EROFS
	case d.reowned[name] && (needs == accessRead || needs == accessWrite) && exists():
		refusal = syscall.EACCES
	case d.faults.NoInodes && (needs == accessWrite || needs == accessMkdir) && !exists():
		refusal = syscall.ENOSPC
	default:
		return nil
	}
	return &iofs.PathError{Op: "access", Path: name, Err: refusal}
}

// isBelowReowned reports whether a directory on the way to a path belongs to another user. The caller holds d.mu.
func (d *Drive) isBelowReowned(name string) bool {
	for len(d.reowned) > 0 && name != "/" {
		if name = path.Dir(name); d.reowned[name] {
			return true
		}
	}
	return false
}
