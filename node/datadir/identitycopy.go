package datadir

import (
	"bytes"
	"fmt"

	"ringbin/node/shell"
	"ringbin/storage"
)

// A single node keeps a copy of node.json, because no other file has the id of its cluster, without which it cannot
// decrypt its stored secrets. The copy is removed before node.json changes and written afterwards, so it may be missing
// but is never outdated.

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

// identityDamageError says that node.json is "damaged" or "missing", and what to do.
func (d *Dir) identityDamageError(state string, cause error) error {
	remedy := `put back a good copy of the file. Without one, move the data directory away, and start the node with --join and --replace; ` +
		`a single node needs "ringbin backup restore"`
	if saved, err := d.ReadFile(IdentityCopy); err == nil && isIntactIdentity(saved) {
		remedy = fmt.Sprintf(`check the disk, and put back the node's own copy with "cp -p %s %s"`, shell.Quote(d.Path(IdentityCopy)), shell.Quote(d.Path(IdentityFile)))
	}
	return &storage.Error{
		Op: "datadir.identityDamageError", Kind: storage.KindCorrupt, Code: "identity_damaged", Err: cause,
		Text: fmt.Sprintf("%s is %s, and contains this node's identity: %s", d.Path(IdentityFile), state, remedy),
	}
}

func isIntactIdentity(b []byte) bool {
	_, err := decodeIdentity(b, IdentityCopy)
	return err == nil
}
