package datadir

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/durable"
)

// Restore is the part of node.json that describes an unfinished restore.
type Restore struct {
	Source string `json:"source"` // the address of the backup
	// At is the option --at as it was typed. If it is a time, Time is what it meant then.
	At   string    `json:"at,omitempty"`
	Time time.Time `json:"time,omitzero"`
}

// Restoring is a data directory that a restore fills. Its node.json must have FormatRestoring before anything else is
// written, so that all else under ringbin's names is known to be a copy of the backup.
type Restoring struct {
	*Dir

	resumed bool
	created bool     // the directory did not exist
	found   []string // its entries before it was opened
}

// OpenForRestore is like [Open], but accepts only an unfinished restore, or a directory that is new to ringbin. The
// identity of the latter is the zero value.
func OpenForRestore(fs vfs.FS, path string) (*Restoring, error) {
	found, err := fs.List(path)
	r := &Restoring{found: found, created: isNotExist(err)}
	if r.Dir, err = open(fs, path, (*Dir).readRestoreIdentity); err != nil {
		return nil, err
	}
	r.resumed = r.id.Format == FormatRestoring
	return r, nil
}

// CheckRestorable returns the error with which [OpenForRestore] would refuse a directory's content. It changes nothing.
func CheckRestorable(fs vfs.FS, path string) error {
	if err := CheckFirstUse(fs, path); err != nil {
		return err
	}
	return ExplainAccessError(path, (&Dir{fs: fs, path: path}).readRestoreIdentity())
}

func (d *Dir) readRestoreIdentity() error {
	err := d.readAnyIdentity()
	isNew := isNotExist(err) && !d.hasState()
	hasRun := d.isOccupied(Meta) || d.isOccupied(States) // a restore writes neither, so node.json is an old copy
	isUnfinished := err == nil && d.id.Format == FormatRestoring && !hasRun
	switch {
	case isNew, isUnfinished:
		return nil
	case err != nil && !isNotExist(err) && !d.Exists(IdentityFile):
		return err
	}
	return &storage.Error{
		Op: "datadir.OpenForRestore", Kind: storage.KindConflict,
		Text: fmt.Sprintf("%s is not empty, because it has the data of a node, a standby or a finished restore: restore the backup to a new directory", d.path),
	}
}

// IsResumed reports whether an earlier run has begun the restore.
func (r *Restoring) IsResumed() bool { return r.resumed }

// Empty removes the content of one of the restore's folders.
func (r *Restoring) Empty(folder string) error {
	if r.Identity().Format != FormatRestoring {
		return fmt.Errorf("%s is not being restored", r.path)
	}
	return r.EmptyFolder(folder)
}

// Abandon closes the directory. Unless the restore was resumed, it first removes all that the restore has created.
func (r *Restoring) Abandon() error {
	if r.resumed {
		return r.Close()
	}
	if err := errors.Join(r.removeOwnFiles(), r.Close()); err != nil {
		return err
	}
	if err := r.removeIfNew(LockFile); err != nil || !r.created {
		return err
	}
	return r.fs.Remove(r.path)
}

// removeOwnFiles removes node.json last, so that a crash leaves a restore that can be resumed.
func (r *Restoring) removeOwnFiles() error {
	if r.Identity().Format != FormatRestoring {
		return r.removeIfNew(IdentityFile + ".tmp") // the disk may have been too full for the marker
	}
	if err := errors.Join(r.Empty(RestoreWork), r.Empty(Blobs)); err != nil {
		return err
	}
	if err := r.removeIfNew(RestoreWork, Blobs, DriveStamps); err != nil {
		return err
	}
	return r.removeIfNew(IdentityFile)
}

// removeIfNew durably removes those files and empty folders that the directory did not have when it was opened.
func (r *Restoring) removeIfNew(names ...string) error {
	for _, name := range names {
		if slices.Contains(r.found, name) {
			continue
		}
		if err := r.fs.Remove(r.Path(name)); err != nil && !isNotExist(err) {
			return err
		}
	}
	return durable.SyncDir(r.fs, r.path)
}

// refuseUnfinishedRestore returns an error if the identity that was read is that of an unfinished restore.
func (d *Dir) refuseUnfinishedRestore() error {
	if d.id.Format != FormatRestoring {
		return nil
	}
	return &storage.Error{
		Op: "datadir.refuseUnfinishedRestore", Kind: storage.KindInvalid,
		Text: fmt.Sprintf(`%s has an unfinished restore of %s: run the same "ringbin backup restore" command again, which continues it`, d.path, d.id.Restore.Source),
	}
}
