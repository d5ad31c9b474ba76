package datadir

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/node/pathcheck"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/pebbledb"
)

// ExplainDamage adds advice for the operator to an error that reports damaged metadata
// on disk. It returns other errors unchanged. hasPeers is whether other nodes have the
// metadata, too.
func (d *Dir) ExplainDamage(err error, hasPeers bool) error {
	if !pebbledb.IsCorrupt(err) && !pebble.IsCorruptionError(err) && storage.KindOf(err) != storage.KindCorrupt {
		return err
	}
	dir := d.Path(Meta)
	fault := &storage.Error{Op: "datadir.ExplainDamage", Kind: storage.KindCorrupt, Code: "metadata_damaged", Err: err}
	if hasPeers {
		fault.Text = fmt.Sprintf(
			"the metadata in %s is damaged, and the other nodes have it: run \"ringbin cluster rejoin --data-dir %s --yes\", then start this node with --join %s",
			dir, d.Path(""), d.suggestedJoinAddresses())
	} else {
		fault.Text = fmt.Sprintf(
			"the metadata in %s is damaged: move that directory away and restart the node to rebuild it from the log in %s. If that fails, use \"ringbin backup restore\"",
			dir, d.Path(Raft))
	}
	return fault
}

// suggestedJoinAddresses returns a value for --join: the addresses of the peers in the last run.
func (d *Dir) suggestedJoinAddresses() string {
	id := d.Identity()
	var addrs []string
	for peer, addr := range id.Peers {
		if peer != id.Node && addr != "" {
			addrs = append(addrs, addr)
		}
	}
	if len(addrs) == 0 {
		return "HOST:PORT of another node"
	}
	slices.Sort(addrs)
	return strings.Join(addrs, ",")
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
		text = fmt.Sprintf("data directory %s cannot be created by this user: create it as root with \"install -d -m 700 -o %d %s\"", path, os.Getuid(), path)
	default:
		text = fmt.Sprintf(
			"data directory %s belongs to another user: run ringbin as that user, or change its owner with \"chown -R %d %s\"", path, os.Getuid(), pathcheck.BehindLink(path))
	}
	return &storage.Error{Op: "datadir.ExplainAccessError", Kind: storage.KindForbidden, Code: errcode.DataDirAccess, Text: text, Err: err}
}

// isUnder reports whether a path is dir or inside it.
func isUnder(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator))
}
