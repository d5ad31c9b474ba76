package offline

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/table"
)

// CheckRejoin returns KindConflict if a member's Raft log or metadata is damaged, and another member does not respond.
// That one may be damaged too. What is left of this node may then be the only record of acknowledged writes, and
// [ResetMembership] would erase it.
func CheckRejoin(ctx context.Context, path string) error {
	d, err := datadir.OpenExisting(path)
	if err != nil {
		return nil // ResetMembership reports it, or finishes an interrupted reset
	}
	defer func() { _ = d.Close() }() // it was only read

	id := d.Identity()
	if !id.CanRejoinOthers() || !isStateDamaged(ctx, d) {
		return nil
	}

	others := id.OtherMembers()
	running := probeAddresses(ctx, new(net.Dialer).DialContext, id.OtherMembers())
	responding := 0
	for peer := range running {
		if _, isMember := id.Peers[peer]; isMember {
			responding++
		}
	}
	if responding >= len(others) {
		return nil
	}

	return &storage.Error{Op: "offline.CheckRejoin", Kind: storage.KindConflict, Text: fmt.Sprintf(
		"nothing was changed, because this node is damaged and only %d of the other members (%s) respond, so it may have the only record of the last writes. "+
			"Start the others first. If they are damaged too, %s. If the cluster works without them, add --force",
		responding, strings.Join(others, ", "), datadir.RemedyWithoutQuorum)}
}

func isStateDamaged(ctx context.Context, d *datadir.Dir) bool {
	if cluster.CheckLog(d.Path(datadir.Raft), meta.CheckEntry, func(string) {}).Damaged {
		return true
	}
	return d.Exists(datadir.Meta) && table.CheckTables(ctx, vfs.Default, d.Path(datadir.Meta)) != nil
}

// ResetMembership turns a former member into a new node that keeps its blobs. The node gets a
// new id and joins like any other, but need not fetch the blobs that it already has.
// Use it for the other members after a recovery, and for old disks that turn up
// later. It returns the old and the new id.
func ResetMembership(path string) (was, is storage.NodeID, err error) {
	d, err := datadir.OpenForReset(path)
	if err != nil {
		return "", "", err
	}

	was = d.Identity().Node
	err = d.ResetMembership()
	is = d.Identity().Node
	return was, is, explainFullDisk(d, errors.Join(err, d.Close()))
}
