package datadir

import (
	"cmp"
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"ringbin/node/pathcheck"
	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/pebbledb"
)

// ExplainDamage adds advice for the operator to an error that reports damaged metadata
// on disk. It returns other errors unchanged.
func (d *Dir) ExplainDamage(err error) error {
	if !pebbledb.IsCorrupt(err) && storage.KindOf(err) != storage.KindCorrupt {
		return err
	}
	return &storage.Error{
		Op: "datadir.ExplainDamage", Kind: storage.KindCorrupt, Code: "metadata_damaged", Err: err,
		Text: fmt.Sprintf("the metadata in %s is damaged: %s", d.Path(Meta), d.MetadataRemedy()),
	}
}

// MetadataRemedy tells the operator how to repair damaged metadata.
func (d *Dir) MetadataRemedy() string {
	if d.Identity().CanRejoinOthers() {
		return d.rejoinRemedy()
	}
	return fmt.Sprintf(`move that directory away, or its content if it is a mount point, and restart the node to rebuild it from the log in %s. `+
		`If that fails, use "ringbin backup restore"`, d.Path(Raft))
}

// BlobStoreRemedy tells the operator what to do if a database of the blob store does not open, and no other node can fill
// a new one.
func BlobStoreRemedy(database string) string {
	return fmt.Sprintf(`if files in %[1]s were moved or deleted, even empty ones, put them back. Otherwise move %[1]s out of the data directory, and keep it. `+
		`The node then starts without the content in it, and "ringbin backup refill" copies that from a backup `+
		`(docs/operate/troubleshooting.md#damaged-blob-store)`, database)
}

// QuorumWithoutOne is the number of other members that can replace a node.
const QuorumWithoutOne = 2

// CanRejoinOthers reports whether the other members would have a quorum without this node, if all of them work.
func (id Identity) CanRejoinOthers() bool { return len(id.OtherMembers()) >= QuorumWithoutOne }

// RemedyWithoutQuorum tells the operator what to do if several members are damaged.
const RemedyWithoutQuorum = `stop all nodes, run "ringbin cluster recover" on each, and recover the one with the highest last index`

// LogRemedy tells the operator how to repair a damaged Raft log.
func (d *Dir) LogRemedy() string {
	const page = " (docs/operate/troubleshooting.md#damaged-raft-log)"
	id := d.Identity()
	others := id.OtherMembers()
	dir := shell.Quote(d.path)
	switch {
	case id.Cluster == "":
		return fmt.Sprintf(`run "ringbin cluster rejoin --data-dir %s --yes", because this node is not a member yet`, dir) + page
	case len(others) == 0:
		return fmt.Sprintf(`run "ringbin cluster recover --data-dir %s", which shows what it can keep, and then again with --yes`, dir) + page
	case len(others) < QuorumWithoutOne:
		return fmt.Sprintf(`stop the other member, run "ringbin cluster recover" there, and start it. `+
			`Then run "ringbin cluster rejoin --data-dir %s --yes" here, and start this node with --join %s`, dir, others[0]) + page
	}
	return d.rejoinRemedy() + page
}

func (d *Dir) rejoinRemedy() string {
	id := d.Identity()
	addrs := slices.DeleteFunc(id.OtherMembers(), func(addr string) bool { return addr == "" })
	return fmt.Sprintf(`run "ringbin cluster rejoin --data-dir %s --yes", then start this node with --join %s --replace %s, so that it gets the data from the other members. `+
		`That needs their quorum: if they have none, %s`,
		shell.Quote(d.path), cmp.Or(strings.Join(addrs, ","), "HOST:PORT"), id.Node, RemedyWithoutQuorum)
}

// ExplainAccessError adds an explanation to an error that keeps this process from using its
// data directory: missing permissions or a read-only file system. It returns other
// errors, and errors about files outside the directory, unchanged.
func ExplainAccessError(path string, err error) error {
	at, ok := errors.AsType[*iofs.PathError](err)
	if !ok || storage.CodeOf(err) == errcode.DataDirAccess {
		return err
	}
	missing := at.Op == "mkdir" && isUnder(path, at.Path) // mkdir failed for the directory or for a parent
	if !missing && !isUnder(at.Path, path) {
		return err
	}
	var text string
	switch {
	case errors.Is(at.Err, syscall.EROFS):
		text = fmt.Sprintf("data directory %s is on a read-only file system: mount it writable, or choose another one with --data-dir", path)
	case !errors.Is(at.Err, iofs.ErrPermission):
		return err
	case missing:
		text = fmt.Sprintf("data directory %s cannot be created by this user: create it as root with \"install -d -m 700 -o %d %s\"", path, os.Getuid(), shell.Quote(path))
	default:
		text = fmt.Sprintf(
			"data directory %s belongs to another user: run ringbin as that user, or change its owner with \"chown -R %d %s\"", path, os.Getuid(), shell.Quote(pathcheck.BehindLink(path)))
	}
	return &storage.Error{Op: "datadir.ExplainAccessError", Kind: storage.KindForbidden, Code: errcode.DataDirAccess, Text: text, Err: err}
}

// isUnder reports whether a path is dir or inside it.
func isUnder(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator))
}
