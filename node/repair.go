package node

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/pebbledb"
)

// setAsideMax is how many damaged databases are moved aside at startup. A blob store has at most two.
const setAsideMax = 2

// ErrReopen means that the node has failed, but can continue if the caller closes it and opens it again.
// The error that [Node.Failed] delivers then wraps ErrReopen.
var ErrReopen = errors.New("it must restart with a new database: it then copies the intact blobs, and fetches the rest from other nodes")

// openStore opens the blob store. If the database is corrupt, openStore renames it and starts with an
// empty one. The node then fetches the content from its peers.
//
// Before the rename, openStore increments the node's incarnation number. That invalidates all of the
// node's earlier confirmations that it stores a blob, so no upload can rely on a lost copy.
func (n *Node) openStore(fs vfs.FS) (*blob.Store, error) {
	dir := n.dir.Path(datadir.Blobs)
	if !n.view.HasPeers() {
		if err := blob.CheckFiles(fs, dir); err != nil {
			return nil, err
		}
	}

	for range setAsideMax {
		store, err := n.tryOpenStore(fs, dir)
		corrupt, ok := errors.AsType[*pebbledb.CorruptError](err)
		if !ok {
			return store, err
		}
		if !n.view.HasPeers() && blob.IsReplaceable(fs, dir) {
			return n.replaceDatabase(fs, dir, corrupt)
		}
		if !n.view.HasPeers() {
			return nil, &storage.Error{
				Op: "node.openStore", Kind: storage.KindCorrupt, Err: err,
				Text: "the blob store is damaged and there is no other node to fill a new one: " + datadir.BlobStoreRemedy(corrupt.Path),
			}
		}
		n.logger.Error("cannot open a blob database: moving it aside and refilling it from other nodes",
			"path", corrupt.Path, "err", corrupt.Err)
		if err := n.dir.UpdateIdentity(func(r *datadir.Identity) { r.Incarnation++ }); err != nil {
			return nil, err
		}
		if err := blob.QuarantineDatabase(fs, corrupt); err != nil {
			return nil, err
		}
	}
	return n.tryOpenStore(fs, dir)
}

// replaceDatabase opens the blob store of a single node whose database lacks tables. The node copies the intact blobs to a
// new database, and keeps the old one for as long as any content is lost.
func (n *Node) replaceDatabase(fs vfs.FS, dir string, corrupt *pebbledb.CorruptError) (*blob.Store, error) {
	n.logger.Error("files of a blob database are missing or truncated, so its intact blobs are copied to a new one: "+
		`put the files back into this path and restart the node, or run "ringbin backup refill"`, "path", corrupt.Path, "err", corrupt.Err)
	if err := n.dir.UpdateIdentity(func(r *datadir.Identity) { r.Incarnation++ }); err != nil {
		return nil, err
	}
	if err := blob.ReplaceDatabase(fs, dir); err != nil {
		return nil, err
	}
	return n.tryOpenStore(fs, dir)
}

func (n *Node) tryOpenStore(fs vfs.FS, dir string) (*blob.Store, error) {
	return blob.Open(dir, blob.Options{
		FS: fs, OnDiskSlow: n.slow.Add, Logger: n.logger, CacheBytes: n.memory.blobCache, ExtraBlockBytes: n.memory.blobBlocks, FreeFloorBytes: n.cfg.FreeFloorBytes,
		OnCorrupt: func(cid storage.CID, err error) {
			n.logger.Error("a stored replica is corrupt", "blob", cid, "err", err)
			if r := n.replicasNow.Load(); r != nil {
				r.OnCorrupt(cid)
			}
		},
		// A full drive must not consume the ballast, so the drives bypass fs.
		Drives: n.cfg.Drives, DriveFS: n.fs, DriveTimeout: n.cfg.DriveTimeout, Node: n.view.SelfID(), DataDir: datadir.PathForMarkers(n.fs, n.cfg.DataDir),
		OnDriveChange: func() {
			n.driveChanges.Notify()
			if r := n.replicasNow.Load(); r != nil {
				r.OnDriveChange()
			}
		},
		OnFatal:   func(err error) { n.faults.RecordFatal("the blob store failed", err) },
		OnDamaged: func() { n.faults.RecordFatal("a blob database is damaged", ErrReopen) },
	})
}

// lostBlobs returns the CIDs of blobs for which this node's last repair pass found no good copy on any node.
func (n *Node) lostBlobs() []string {
	var out []string
	for _, cid := range n.replicas.LostBlobs() {
		out = append(out, cid.String())
	}
	return out
}

// ScrubFound returns how many bad copies the scrub of this node has found.
func (n *Node) ScrubFound() int64 { return n.replicas.ScrubStatus().Found }
