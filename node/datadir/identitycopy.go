package datadir

import (
	"bytes"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/shell"
	"ringbin/storage"
)

// A single node keeps a copy of node.json, because no other file has the id of its cluster, without which it cannot
// decrypt its stored secrets. The copy is removed before node.json changes and written afterwards, so it may be missing
// but is never outdated.

// OpenForRecovery is like [OpenExisting], but also accepts a member that has lost node.json and its copy. Its identity
// is then the zero value.
func OpenForRecovery(path string) (*Dir, error) {
	d := &Dir{fs: InheritingFS(vfs.Default), path: path}
	_, err := d.fs.Stat(d.Path(IdentityFile))
	hasLostBoth := path != "" && isNotExist(err) && d.hasLostIdentity() && !d.hasIntactIdentityCopy()
	if !hasLostBoth {
		return OpenExisting(path)
	}

	if d.lock, err = lockDataDir(d.fs, path); err != nil {
		return nil, err
	}
	return d, nil
}

func (d *Dir) removeIdentityCopy() error {
	if err := d.fs.Remove(d.Path(IdentityCopy)); err != nil && !isNotExist(err) {
		return storage.E("datadir.removeIdentityCopy", storage.KindInternal, err)
	}
	return nil
}

// updateIdentityCopy makes the copy agree with node.json. It ignores errors, because a node must also start on a full
// disk, and each start tries again.
func (d *Dir) updateIdentityCopy() {
	current, err := encodeIdentity(d.id)
	if err != nil {
		return
	}
	saved, _ := d.ReadFile(IdentityCopy)
	if bytes.Equal(saved, current) {
		return
	}
	if d.removeIdentityCopy() == nil && d.id.IsAlone() {
		_ = d.WriteFile(IdentityCopy, current)
	}
}

// hasLostIdentity reports whether a directory without node.json is a member's. A new identity must not take over its
// Raft log, which has the votes of the old one.
func (d *Dir) hasLostIdentity() bool { return d.isOccupied(Raft) || d.Exists(IdentityCopy) }

// IsNew reports whether a data directory has no identity, and has not lost one either.
func IsNew(fs vfs.FS, path string) bool {
	d := &Dir{fs: fs, path: path}
	_, err := fs.Stat(d.Path(IdentityFile))
	return isNotExist(err) && !d.hasLostIdentity()
}

// identityDamageError says that node.json is "damaged" or "missing", and what to do.
func (d *Dir) identityDamageError(state string, cause error) error {
	remedy := fmt.Sprintf(`put back a good copy of the file. Without one, on a single node, move any damaged file away and run "ringbin cluster recover --data-dir %s". `+
		`In a cluster, move the data directory away, and start the node with --join and --replace`, shell.Quote(d.path))
	if d.hasIntactIdentityCopy() {
		remedy = fmt.Sprintf(`check the disk, and put back the node's own copy with "cp -p %s %s"`, shell.Quote(d.Path(IdentityCopy)), shell.Quote(d.Path(IdentityFile)))
	}
	return &storage.Error{
		Op: "datadir.identityDamageError", Kind: storage.KindCorrupt, Code: "identity_damaged", Err: cause,
		Text: fmt.Sprintf("%s is %s, and contains this node's identity: %s", d.Path(IdentityFile), state, remedy),
	}
}

func (d *Dir) hasIntactIdentityCopy() bool {
	saved, err := d.ReadFile(IdentityCopy)
	return err == nil && isIntactIdentity(saved)
}

func isIntactIdentity(b []byte) bool {
	_, err := decodeIdentity(b, IdentityCopy)
	return err == nil
}
