package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/gofrs/flock"

	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/durable"
)

// ownEntries has patterns for all that ringbin writes into the folders of a membership. Each of these folders may be a
// link or a mount point, and then may have other files too.
var ownEntries = map[string][]string{
	Meta:                {"ACTIVE", "ACTIVE.tmp", "db-[0-9]*"},
	Raft:                {"raft.db*", "raft.journal*", "log", "log.new", "log.damaged-*", "snapshot-*.damaged-*", "replacement.tmp", "promoted-*"},
	Raft + "/snapshots": {"[0-9]*-[0-9]*-[0-9]*"},
	Raft + "/archive":   {"[0-9]*-[0-9]*.entries*"},
}

// membershipFolders are the keys of ownEntries, each before its parent.
var membershipFolders = []string{Meta, Raft + "/snapshots", Raft + "/archive", Raft}

// OpenForReset is like [OpenExisting], but also accepts an unfinished reset.
func OpenForReset(path string) (*Dir, error) {
	return openExisting(path, func(d *Dir) error {
		if err := d.readAnyIdentity(); err != nil || d.id.Format == FormatResetting {
			return err
		}
		return d.readMemberIdentity()
	})
}

// ResetMembership erases the Raft log and the metadata, and gives the node a new id. Like a restore, it marks node.json
// first, so no node starts with a part of its log, and another call finishes the work.
func (d *Dir) ResetMembership() error {
	for _, folder := range membershipFolders {
		if err := d.checkMayErase(folder); err != nil {
			return err
		}
	}
	if err := d.UpdateIdentity(func(id *Identity) { id.Format = FormatResetting }); err != nil {
		return err
	}

	for _, folder := range membershipFolders {
		if err := d.eraseOwnEntries(folder); err != nil {
			return err
		}
	}
	if err := errors.Join(d.RemoveFolder(Meta+ForgottenSuffix), d.RemoveFolder(Raft+ForgottenSuffix)); err != nil {
		return err
	}
	return d.UpdateIdentity(func(id *Identity) { *id = Identity{Format: FormatReleased, Node: NewNodeID(), Incarnation: 1} })
}

func (d *Dir) listOwnEntries(folder string) (paths []string, _ error) {
	names, err := d.listFolder(folder)
	for _, name := range names {
		matches := func(pattern string) bool {
			matched, _ := filepath.Match(pattern, name) // the patterns are valid
			return matched
		}
		if slices.ContainsFunc(ownEntries[folder], matches) {
			paths = append(paths, d.fs.PathJoin(d.Path(folder), name))
		}
	}
	return paths, err
}

// eraseOwnEntries durably empties one of the membershipFolders, and removes it unless it is a link or a mount point.
func (d *Dir) eraseOwnEntries(folder string) error {
	paths, err := d.listOwnEntries(folder)
	for _, path := range paths {
		err = errors.Join(err, d.fs.RemoveAll(path))
	}
	if err != nil || !d.Exists(folder) {
		return err
	}
	if err := durable.SyncDir(d.fs, d.Path(folder)); err != nil {
		return err
	}

	if !d.isLink(folder) {
		_ = d.fs.Remove(d.Path(folder)) // an empty folder does no harm
	}
	return nil
}

func (d *Dir) isLink(name string) bool {
	if vfs.Root(d.fs) != vfs.Default {
		return false
	}
	info, err := os.Lstat(d.Path(name))
	return err == nil && info.Mode()&os.ModeSymlink != 0
}

// checkIsReachable refuses a folder that may only be absent for now, which is no evidence that it is lost.
func (d *Dir) checkIsReachable(folder string) error {
	const op = "datadir.checkIsReachable"
	_, err := d.fs.Stat(d.Path(folder))
	if !isNotExist(err) {
		return ExplainAccessError(d.path, storage.Wrap(op, storage.KindInternal, err))
	}
	if !d.isLink(folder) {
		return nil
	}
	return &storage.Error{
		Op: op, Kind: storage.KindConflict,
		Text: d.Path(folder) + " is a link to a folder that does not exist: mount its volume, or remove the link if that is lost",
	}
}

// checkMayErase refuses a folder that is absent for now, has a drive, or is in use. A copy of a data directory has
// the links of its original.
func (d *Dir) checkMayErase(folder string) error {
	refuse := func(format string) error {
		return &storage.Error{Op: "datadir.checkMayErase", Kind: storage.KindConflict, Text: fmt.Sprintf(format, d.Path(folder))}
	}
	if vfs.Root(d.fs) != vfs.Default {
		return nil
	}
	if err := d.checkIsReachable(folder); err != nil {
		return err
	}
	if err := errors.Join(CheckHasNoDrive(d.Path(folder)), CheckHasNoDrive(d.Path(folder+ForgottenSuffix))); err != nil {
		return err
	}

	paths, err := d.listOwnEntries(folder)
	for _, path := range paths {
		if err := CheckHasNoDrive(path); err != nil { // also behind a link
			return err
		}
		if d.isDatabaseInUse(path) {
			return refuse("%s is in use by a running node: if this data directory is a copy, remove its link to that folder")
		}
	}
	return err
}

// isDatabaseInUse tests the lock of a bbolt file or of a Pebble folder.
func (d *Dir) isDatabaseInUse(path string) bool {
	pebbleLock := filepath.Join(path, LockFile)
	if _, err := os.Stat(pebbleLock); err == nil {
		lock, err := d.fs.Lock(pebbleLock)
		if err == nil {
			_ = lock.Close() // the process releases it at the latest when it exits
		}
		_, cannotOpen := errors.AsType[*os.PathError](err)
		return err != nil && !cannotOpen
	}

	lock := flock.New(path, flock.SetFlag(os.O_RDONLY))
	isFree, err := lock.TryLock()
	_ = lock.Close()             // as above
	return !isFree && err == nil // an error is no evidence
}

// refuseUnfinishedReset returns an error if the identity that was read is that of an unfinished reset.
func (d *Dir) refuseUnfinishedReset() error {
	if d.id.Format != FormatResetting {
		return nil
	}
	return &storage.Error{
		Op: "datadir.refuseUnfinishedReset", Kind: storage.KindInvalid,
		Text: fmt.Sprintf(`%s was being reset when the command was interrupted: run "ringbin cluster rejoin --data-dir %s --yes" again`, d.path, shell.Quote(d.path)),
	}
}
