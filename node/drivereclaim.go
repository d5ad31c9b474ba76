package node

import (
	"cmp"
	"context"

	"ringbin/cluster/peer"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// ReclaimDrive returns how many blobs a member's drive holds, and how many of them the cluster does not need.
// If `confirm` is true, it also ends the drive's protection, so that the member erases the unneeded ones.
func (s *Service) ReclaimDrive(ctx context.Context, c accounts.Caller, id storage.NodeID, path string, confirm bool) (storage.DriveReclaim, error) {
	if err := s.requireOperatorAndMember(ctx, "node.ReclaimDrive", c, id); err != nil {
		return storage.DriveReclaim{}, err
	}
	q := peer.ReclaimDriveRequest{Path: path, Confirm: confirm}
	if id == s.n.view.SelfID() {
		return s.n.reclaimDrive(ctx, q)
	}
	return s.n.peers.ReclaimDrive(ctx, id, q)
}

// ReclaimDrive reclaims one of this node's drives for the member that received the operator's request.
func (s rpcServer) ReclaimDrive(ctx context.Context, q peer.ReclaimDriveRequest) (storage.DriveReclaim, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return storage.DriveReclaim{}, err
	}
	return s.n.reclaimDrive(ctx, q)
}

// ReclaimDrive ends the protection of the drive at a path. The node then erases all blobs there that its
// cluster does not need, including those of the drive's former owner.
func (n *Node) ReclaimDrive(ctx context.Context, path string) error {
	_, err := n.reclaimDrive(ctx, peer.ReclaimDriveRequest{Path: path, Confirm: true})
	return err
}

func (n *Node) reclaimDrive(ctx context.Context, q peer.ReclaimDriveRequest) (storage.DriveReclaim, error) {
	n.ProbeDrives(ctx) // the figures must be those of the drive that is at the path now
	d, found := DriveAt(n.Drives(), q.Path)
	if !found {
		return storage.DriveReclaim{}, noSuchDriveError("node.reclaimDrive", q.Path)
	}
	if err := n.reads.CatchUp(ctx); err != nil {
		return storage.DriveReclaim{}, err
	}
	r := storage.DriveReclaim{Path: d.Path, ProtectedFor: cmp.Or(d.ProtectedFor, n.store.KeepsFilesFor(d.Path))}
	err := n.store.ForEachFileOnDrive(ctx, q.Path, func(cids []storage.CID) error {
		standings, err := n.erasureStandings(cids)
		for i := 0; err == nil && i < len(cids); i++ {
			r.Blobs, r.Bytes = r.Blobs+1, r.Bytes+cids[i].Size()
			if !standings[i].Referenced {
				r.UnneededBlobs, r.UnneededBytes = r.UnneededBlobs+1, r.UnneededBytes+cids[i].Size()
			}
		}
		return err
	})
	if err != nil || !q.Confirm || r.ProtectedFor == "" {
		return r, err
	}
	if err := n.store.EndProtection(q.Path); err != nil {
		return r, err
	}
	n.logger.Info("reclaiming a drive at the operator's request", "path", d.Path, "protected_for", r.ProtectedFor, "unneeded_blobs", r.UnneededBlobs)
	r.Reclaimed = true
	return r, nil
}
