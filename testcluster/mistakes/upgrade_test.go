package mistakes_test

import (
	"encoding/json"
	"errors"
	"path"

	"ringbin/cluster/peer"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
)

// tryUpgradeOnCopy starts a copy of a data directory as the first process that stamps drives. The node has worked on
// since the copy was made.
func (s *sequence) tryUpgradeOnCopy() {
	s.ensureFaultless() // a spare drive or a clone would keep its stamp
	c := s.copyDataDir(s.steps.work)
	if s.Running(c.i) != nil {
		s.takeDown(c.i)
	}
	c.listed, c.unstamped = true, true
	s.byHand(func() {
		s.note("mistake: try an upgrade from 1.1.0 on a copy", "node %d, %s", c.i, c.path)
		s.removeStamps(c.i, s.DataDir(c.i), c.path)
	})
	if s.oneIn(2) {
		s.startCopyInPlace(c)
	} else {
		s.startCopyAtOtherPath(c)
	}
}

// reclaimKeptFiles gives up garbage that would count as a leak. A node that gets unstamped drives after a crash keeps
// the files that its index lacks until then, although it does not report the drive as protected.
func (s *sequence) reclaimKeptFiles() {
	for i := range s.Len() {
		for _, d := range s.Node(i).Drives() {
			if !d.Writable() || d.Unlisted {
				continue
			}
			if _, err := s.Node(i).Service().Operations.ReclaimOwnDrive(s.t.Context(), peer.ReclaimDriveRequest{Path: d.Path, Confirm: true}); err != nil {
				s.t.Fatal(err)
			}
		}
	}
}

// removeStamps leaves the drives and data directories of a machine as release 1.1.0 would have, which had no stamps.
func (s *sequence) removeStamps(i int, dataDirs ...string) {
	fs := s.MachineFS(i)
	var errs []error
	for _, dir := range dataDirs {
		errs = append(errs, fs.Remove(path.Join(dir, drive.StampsFile)), durable.SyncDir(fs, dir))
	}
	for _, d := range s.mountPoints(i) {
		m, err := drive.ReadMarker(fs, s.DrivePath(i, d))
		errs = append(errs, err)
		text, err := json.Marshal(drive.Marker{Format: m.Format, ID: m.ID, Cluster: m.Cluster, Node: m.Node, MinFree: m.MinFree})
		errs = append(errs, err, durable.WriteFile(fs, path.Join(s.DrivePath(i, d), drive.MarkerFile), text))
	}
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}
