package operations

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/cluster/peer"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// RemoveDrive starts to remove the drive at a path of a member, and returns the drive's status. The member
// moves the blobs to its other drives in the background. Without force, RemoveDrive returns KindConflict if they
// do not fit there, if shards of the same content would have to share a drive, or if the drive is out of service and
// has blobs that repair has not replaced.
func (s *Service) RemoveDrive(ctx context.Context, c accounts.Caller, id storage.NodeID, path string, force bool) (storage.DriveStatus, error) {
	if err := s.requireOperatorAndMember(ctx, "operations.RemoveDrive", c, id); err != nil {
		return storage.DriveStatus{}, err
	}

	q := peer.RemoveDriveRequest{Path: path, Force: force}
	if id == s.view.SelfID() {
		return s.RemoveOwnDrive(ctx, q)
	}
	return s.peers.RemoveDrive(ctx, id, q)
}

// RemoveOwnDrive is [Service.RemoveDrive] for a drive of this node. The caller must have checked who asks.
func (s *Service) RemoveOwnDrive(ctx context.Context, q peer.RemoveDriveRequest) (storage.DriveStatus, error) {
	const op = "operations.RemoveOwnDrive"
	if !q.Force && s.hasCodedContent() {
		s.store.CheckDrives() // the checks below count on the other drives
	}

	if d, _ := DriveAt(s.reporter.Drives(), q.Path); d.Out() && !q.Force {
		if err := s.replicas.ForgetUnneededAbsentCopies(ctx); err != nil { // the count then stays too high, which is safe
			s.logger.Warn("cannot tell which blobs of a drive are still needed", "path", d.Path, "err", err)
		}
		if _, found := DriveAt(s.reporter.Drives(), q.Path); !found { // it was displaced, and had no needed blob
			return removedStatus(d), nil
		}
	}

	drives := s.reporter.Drives()
	d, found := DriveAt(drives, q.Path)
	if !found {
		return d, noSuchDriveError(op, q.Path)
	}
	if d.State == storage.DriveRemoved {
		return d, nil
	}

	if d.Conflict == storage.ConflictClone && !q.Force {
		only, err := s.store.CountBlobsOnlyOnClone(ctx, d.Path)
		if risk := cloneRemovalRisk(d.Path, only, err, s.describeOnlyCopies()); risk != "" {
			return d, &storage.Error{Op: op, Kind: storage.KindConflict, Text: risk}
		}
	}

	free, _, err := s.store.FreeBytes()
	if err != nil {
		return d, err
	}
	risk := driveRemovalRisk(d, drives, free-s.store.FloorBytes(), s.describeOnlyCopies())
	if risk == "" {
		risk = sharedDriveRisk(d, drives, s.mostSiblings())
	}
	if risk != "" && !q.Force {
		return d, &storage.Error{Op: op, Kind: storage.KindConflict, Text: risk}
	}

	remove := s.store.RemoveDrive
	if q.Force {
		remove = s.store.ForceRemoveDrive
	}
	if err := remove(q.Path); err != nil {
		if now, _ := DriveAt(s.reporter.Drives(), q.Path); now.Out() { // the loss of an idle drive shows only when it is used
			text := fmt.Sprintf("drive %s has just gone out of service (%s), so nothing was removed", now.Path, now.StateText())
			return now, &storage.Error{Op: op, Kind: storage.KindConflict, Text: text, Err: err}
		}
		return d, err
	}
	s.logger.Info("removing a drive at the operator's request", "path", d.Path, "state", d.State, "blobs", d.Blobs, "force", q.Force)

	if now, found := DriveAt(s.reporter.Drives(), q.Path); found {
		return now, nil
	}
	return removedStatus(d), nil
}

// cloneRemovalRisk is like driveRemovalRisk for the clone of a drive. `only` and err are the result of counting the
// blobs that only the clone has.
func cloneRemovalRisk(path string, only int, err error, copies string) string {
	switch {
	case err != nil:
		return fmt.Sprintf("the clone %s may hold the only %s of some blobs, and could not be checked (%v). To discard them, use --force", path, copies, err)
	case only > 0:
		return fmt.Sprintf("the clone %s has %d blobs that the node's other drives lack, so it may hold their only %s: "+
			"wait until the node has copied them, and add a drive if the others are full. To discard them, use --force", path, only, copies)
	}
	return ""
}

// hasCodedContent reports whether the cluster has coded content, or cannot tell.
func (s *Service) hasCodedContent() bool {
	coded, err := s.fsm.CodedContent()
	return err != nil || coded.Contents() > 0
}

// describeOnlyCopies names what a drive may have that repair cannot replace. It mentions shards only if there are any.
func (s *Service) describeOnlyCopies() string {
	if s.hasCodedContent() {
		return "replicas or irreplaceable shards"
	}
	return "replicas"
}

// mostSiblings returns the highest number of shards of one content that this node owns; 0 if no content is coded.
func (s *Service) mostSiblings() (most int) {
	cur, _ := s.fsm.Ring()
	if cur == nil || !s.hasCodedContent() {
		return 0
	}

	for p := range storage.Partitions {
		own := slices.DeleteFunc(cur.ShardOwners(p), func(o storage.RingNode) bool { return o.ID != s.view.SelfID() })
		most = max(most, len(own))
	}
	return most
}

// sharedDriveRisk is like driveRemovalRisk for a working drive without which the node has fewer drives than it has
// shards of one content. The last drive is no such risk, because its shards are together already.
func sharedDriveRisk(d storage.DriveStatus, drives []storage.DriveStatus, siblings int) string {
	left := 0
	for _, other := range drives {
		if other.Path != d.Path && other.TakesLargeBlobs() && !other.Out() {
			left++
		}
	}

	wouldMoveBlobs := d.Blobs != 0 && d.State.InService() && d.State != storage.DriveRemoving
	leavesTooFew := left > 0 && left < siblings
	if !wouldMoveBlobs || !leavesTooFew {
		return ""
	}
	return fmt.Sprintf("the node stores up to %d shards of the same content, but has only %s besides %s, so one drive failure would cost "+
		"several shards: add a drive first. To accept that, use --force", siblings, english.Plural(left, "usable drive", ""), d.Path)
}

// removedStatus returns the status of a drive that its node has forgotten.
func removedStatus(d storage.DriveStatus) storage.DriveStatus {
	return storage.DriveStatus{Path: d.Path, ID: d.ID, State: storage.DriveRemoved, Since: time.Now(), Displaced: d.Displaced}
}

func noSuchDriveError(op, name string) error {
	return &storage.Error{Op: op, Kind: storage.KindNotFound, Text: fmt.Sprintf(`the node has no drive at %s: see "ringbin drive list"`, name)}
}

// DriveAt returns the status of the drive at a path, or of the displaced drive with an id, and whether there is one.
func DriveAt(drives []storage.DriveStatus, name string) (storage.DriveStatus, bool) {
	if i := slices.IndexFunc(drives, func(d storage.DriveStatus) bool { return d.Name() == name }); i >= 0 {
		return drives[i], true
	}
	return storage.DriveStatus{}, false
}

// driveRemovalRisk explains why removing d, one of a node's drives, needs the operator's confirmation. It
// returns "" if the removal is safe. dataRoom is the room in the data directory, which receives the blobs of the last drive.
// `copies` is the result of [Service.describeOnlyCopies].
func driveRemovalRisk(d storage.DriveStatus, drives []storage.DriveStatus, dataRoom int64, copies string) string {
	if d.Blobs == 0 || d.State == storage.DriveRemoving {
		return ""
	}

	size := humanize.IBytes(uint64(d.Bytes))
	if !d.State.InService() {
		return fmt.Sprintf("drive %s is %s, and repair has not replaced %d of its blobs (%s), so it may hold their only %s: "+
			`bring it back, or wait until "ringbin drive list" shows 0 blobs, which requires another drive with free space. To discard them, use --force`, d.Name(), d.State, d.Blobs, size, copies)
	}

	var room int64
	var receivers []storage.DriveStatus
	for _, other := range drives {
		switch {
		case other.Path == d.Path:
		case other.State == storage.DriveRemoving:
			room -= other.Bytes
		case other.TakesLargeBlobs():
			receivers = append(receivers, other)
		}
	}
	for _, other := range storage.OnePerVolume(receivers) {
		room += other.Room()
	}

	target := "the node's other drives have"
	if len(receivers) == 0 {
		room += dataRoom
		target = "the data directory has"
	}

	if d.Bytes <= room {
		return ""
	}
	return fmt.Sprintf("drive %s holds %s, but %s only %s free: add a drive first. To move what fits now and the rest later, use --force",
		d.Path, size, target, humanize.IBytes(uint64(max(room, 0))))
}
