package mistakes_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"

	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the returns to an earlier state: to snapshots of the machines, or to a backup. The operator follows
// "VM and disk snapshots" and "Restore" in the manual.

const backupPath = "/api/admin/backup/"

// snapshot is the state of a member's machine at one instant.
type snapshot struct {
	dataDir string
	drives  map[int]*simdisk.Drive // by mount point; empty if the drives are volumes of their own
}

func (s *sequence) takeSnapshot(i int, withDrives bool) snapshot {
	s.observe()
	snap := snapshot{s.newPath("snapshot"), map[int]*simdisk.Drive{}}
	s.CopyDataDir(i, snap.dataDir)
	for _, d := range s.mountPoints(i) {
		if withDrives {
			snap.drives[d] = s.clone(i, d)
		}
	}
	return snap
}

// returnTo replaces the volumes of a member that is down. The caller is within byHand.
func (s *sequence) returnTo(i int, snap snapshot) {
	s.discardDataDir(i)
	s.MoveDataDir(i, snap.dataDir, s.DataDir(i))
	for d, volume := range snap.drives {
		s.MountDrive(i, d, volume)
	}
}

func (s *sequence) discardDataDir(i int) {
	s.MoveDataDir(i, s.DataDir(i), s.newPath("discarded"))
	s.machines[i].shared = true
}

// workOn takes the steps between a snapshot or a backup and the return to it. Operators make those before maintenance.
func (s *sequence) workOn() {
	if len(s.steps.maintenance) > 0 {
		s.takeSteps(1, s.steps.maintenance)
	}
	s.takeSteps(s.rng.IntN(4), s.steps.work)
}

func (s *sequence) takeAllDown() {
	for i := range s.Len() {
		s.takeDown(i)
	}
}

// continueWith makes an earlier history the real one. The operator accepts the loss of all later uploads, and of the
// content that is not `left`, because clients have deleted it since. The caller is within byHand.
func (s *sequence) continueWith(h *history, left func(storage.CID) bool) {
	for _, b := range s.blobs {
		b.guardedFor = nil
	}
	for _, cid := range h.live {
		if left(cid) {
			s.blobs[cid].guardedFor = h
		} else {
			h.live, h.unwanted = without(h.live, cid), append(h.unwanted, cid)
		}
	}
	h.deleted = slices.DeleteFunc(slices.Concat(s.real.live, s.real.deleted), func(cid storage.CID) bool { return slices.Contains(h.live, cid) })
	for i := range s.Len() {
		h.dirs[i] = []string{s.DataDir(i)}
	}
	s.real = h
	s.addRetiredSecrets()
}

// runCommand runs a command on the machine of a member that is down. No mistake is a reason for it to fail.
func (s *sequence) runCommand(name string, i int, command func(i int) error) {
	s.byHand(func() {
		s.note("advice: "+name, "node %d", i)
		if err := command(i); err != nil {
			s.t.Fatalf("invariant 2: %s on node %d: %v", name, i, err)
		}
	})
}

func describeVolumes(withDrives bool) string {
	if withDrives {
		return "with the drives"
	}
	return "without the drives"
}

// rollBackCluster returns all machines to snapshots, recovers one member, and lets the others rejoin.
func (s *sequence) rollBackCluster() {
	s.ensureFaultless()
	withDrives, survivor := s.oneIn(3), s.rng.IntN(min(s.Len(), founders)) // all nodes have the founders in --join
	s.await(func() string {
		if err := s.CatchUp(s.t.Context(), survivor); err != nil {
			return "invariant 3: " + err.Error()
		}
		return ""
	})
	s.note("take snapshots", "")
	h := s.fork("the snapshots")
	var snapshots []snapshot
	for i := range s.Len() {
		snapshots = append(snapshots, s.takeSnapshot(i, withDrives))
	}
	s.workOn()
	s.takeAllDown()
	s.byHand(func() {
		s.note("mistake: roll all data directories back, "+describeVolumes(withDrives), "")
		for i, snap := range snapshots {
			s.returnTo(i, snap)
		}
		s.lookAtDrives(false)
		s.continueWith(h, func(cid storage.CID) bool { return s.hasCopyOnDrives(s.members(), cid) })
	})
	s.runCommand("cluster recover", survivor, s.Recover)
	s.startAfterRollback(survivor)
	for _, i := range without(s.members(), survivor) {
		s.runCommand("cluster rejoin", i, s.Rejoin)
		s.startAfterRollback(i)
	}
	s.readAttached()
}

// startAfterRollback starts a member. The operator may notice its foreign drives immediately, or only later.
func (s *sequence) startAfterRollback(i int) {
	if s.start(i); s.oneIn(2) {
		s.takeOverForeignDrives(i, s.Node(i))
	}
}

// rollBackMember returns one of several machines to a snapshot. Its node rejoins as a replacement of itself.
func (s *sequence) rollBackMember() {
	if s.Len() == 1 {
		return
	}
	s.ensureFaultless()
	i, withDrives := s.anyNode(), s.oneIn(2)
	s.note("take a snapshot", "node %d", i)
	snap := s.takeSnapshot(i, withDrives)
	s.workOn()
	former := s.ID(i)
	s.takeDown(i)
	s.byHand(func() {
		s.note("mistake: roll one data directory back, "+describeVolumes(withDrives), "node %d", i)
		s.returnTo(i, snap)
	})
	s.runCommand("cluster rejoin", i, s.Rejoin)
	s.Reconfigure(i, func(cfg *node.Config) { cfg.Replace = string(former) })
	s.startAfterRollback(i)
	s.restartWith(i, func(cfg *node.Config) { cfg.Replace = "" })
	s.readAttached()
}

// restoreBackup makes a backup, and later loses all data directories. The other nodes join the restored one. Each keeps
// its drives, or gets empty ones.
func (s *sequence) restoreBackup() {
	s.ensureFaultless()
	dir, h := s.t.TempDir(), s.fork("the backup")
	report, err := backup.Create(s.t.Context(), backup.CreateOptions{Dir: dir, Source: backupSource{s.Operator(s.anyNode())}})
	if s.note("make a backup", "%d blobs", report.Fetched); err != nil || len(report.Missing) > 0 {
		s.t.Fatalf("invariant 2: the backup lacks %v: %v", report.Missing, err)
	}
	s.workOn()
	s.undoAll() // the restored node needs room for all content
	s.takeAllDown()
	s.byHand(func() {
		s.note("mistake: lose all data directories", "")
		for i := range s.Len() {
			s.discardDataDir(i)
			s.prepareDrivesForRestore(i)
		}
		s.continueWith(h, func(storage.CID) bool { return true })
	})
	s.runCommand("backup restore", 0, func(i int) error { return s.Restore(i, dir) })
	s.requireAllAttached("the backup is restored")
	s.start(0)
	s.await(func() string { return s.describeUnserved(0, s.real.live) })
	for _, i := range s.members()[1:] {
		s.start(i)
	}
}

func (s *sequence) prepareDrivesForRestore(i int) {
	for _, d := range s.mountPoints(i) {
		if s.oneIn(3) {
			s.ReplaceDrive(i, d)
		}
		// The default minimum would depend on the real disk to which the drive is copied for the restore.
		o := drive.AddOptions{TakeOver: true, MinFree: minimumFree(s.Drives(i)[d])}
		if _, err := drive.Add(s.MachineFS(i), s.DrivePath(i, d), o); err != nil {
			s.t.Fatal(err)
		}
	}
}

// backupSource reads from one member.
type backupSource struct{ operator *testcluster.Client }

func (b backupSource) Snapshot(context.Context) (io.ReadCloser, string, error) {
	a, err := b.operator.Do(http.MethodGet, backupPath+"snapshot", nil, nil)
	return io.NopCloser(bytes.NewReader(a.Body)), a.Header.Get("X-Cluster-Id"), failureOf(a, err)
}

func (b backupSource) Blob(_ context.Context, cid storage.CID) (io.ReadCloser, error) {
	a, err := b.operator.Do(http.MethodGet, backupPath+"blobs/"+cid.String(), nil, nil)
	return io.NopCloser(bytes.NewReader(a.Body)), failureOf(a, err)
}
