package operations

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
	if err := s.requireOperatorAndMember(ctx, "operations.ReclaimDrive", c, id); err != nil {
		return storage.DriveReclaim{}, err
	}

	q := peer.ReclaimDriveRequest{Path: path, Confirm: confirm}
	if id == s.view.SelfID() {
		return s.ReclaimOwnDrive(ctx, q)
	}
	return s.peers.ReclaimDrive(ctx, id, q)
}

// ReclaimOwnDrive is [Service.ReclaimDrive] for a drive of this node. The caller must have checked who asks.
func (s *Service) ReclaimOwnDrive(ctx context.Context, q peer.ReclaimDriveRequest) (storage.DriveReclaim, error) {
	s.drives.Probe(ctx) // the figures must be those of the drive that is at the path now
	d, found := DriveAt(s.reporter.Drives(), q.Path)
	if !found {
		return storage.DriveReclaim{}, noSuchDriveError("operations.ReclaimOwnDrive", q.Path)
	}

	if err := s.reads.CatchUp(ctx); err != nil {
		return storage.DriveReclaim{}, err
	}

	r := storage.DriveReclaim{Path: d.Path, ProtectedFor: cmp.Or(d.ProtectedFor, s.store.KeepsFilesFor(d.Path))}
	err := s.store.ForEachFileOnDrive(ctx, q.Path, func(cids []storage.CID) error {
		standings, err := s.replicas.Standings(cids)
		if err != nil {
			return err
		}

		for i, cid := range cids {
			r.Blobs++
			r.Bytes += cid.Size()
			if !standings[i].Referenced {
				r.UnneededBlobs++
				r.UnneededBytes += cid.Size()
			}
		}
		return nil
	})
	if err != nil {
		return r, err
	}

	if !q.Confirm || r.ProtectedFor == "" {
		return r, nil
	}
	if err := s.store.EndProtection(q.Path); err != nil {
		return r, err
	}

	s.logger.Info("reclaiming a drive at the operator's request", "path", d.Path, "protected_for", r.ProtectedFor, "unneeded_blobs", r.UnneededBlobs)
	r.Reclaimed = true
	return r, nil
}
