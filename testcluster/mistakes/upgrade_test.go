package mistakes_test

import (
	"encoding/json"
	"errors"
	"path"
	"slices"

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
	for d := range s.Drives(c.i) {
		s.machines[c.i].upgraded = append(s.machines[c.i].upgraded, s.BlobsOnDrive(c.i, d)...)
	}
}

// deleteKeptFiles deletes garbage that would count as a leak. A node that gets unstamped drives after a crash keeps
// the files that its index lacks permanently.
func (s *sequence) deleteKeptFiles() {
	for i, m := range s.machines {
		standings, err := s.Node(i).Standings(m.upgraded)
		for _, d := range s.mountPoints(i) {
			for cid, name := range blobFiles(s.Drives(i)[d]) {
				if k := slices.Index(m.upgraded, cid); err == nil && k >= 0 && (!standings[k].Referenced || !standings[k].Owned) {
					err = s.MachineFS(i).RemoveAll(s.DrivePath(i, d) + name)
				}
			}
		}
		if err != nil {
			s.t.Fatal(err)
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
