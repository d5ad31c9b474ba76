package mistakes_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
)

// This file checks invariants 2 and 3, by the responses that clients and monitors get.

const (
	// recoveryWait is longer than any retry, and much shorter than the ten minutes between two repair passes.
	recoveryWait = 150 * time.Second
	healthEvery  = 5 * time.Second // how often a node updates its health report
	pollFirst    = 250 * time.Millisecond
	pollMax      = 10 * time.Second
)

// normalReasons are the health reasons that a sequence has without any mistake.
var normalReasons = []string{health.CodeSingleCopy, health.CodeUnlimited}

// await polls until there is no problem. The text of a problem begins with the invariant that it violates.
func (s *sequence) await(problem func() string) {
	s.t.Helper()
	s.awaitWithin(recoveryWait, problem)
}

func (s *sequence) awaitWithin(limit time.Duration, problem func() string) {
	s.t.Helper()
	deadline := time.Now().Add(limit)
	for pause := pollFirst; ; pause = min(2*pause, pollMax) {
		text := problem()
		s.observe()
		if text == "" {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("%s\n%s", text, s.describeMachines())
		}
		time.Sleep(pause)
	}
}

func (s *sequence) describeMachines() string {
	var text strings.Builder
	for i := range s.Len() {
		for _, d := range s.mountPoints(i) {
			fmt.Fprintf(&text, "%s, listed: %t, %+v\n", s.describeDrive(i, d), s.isListed(i, d), s.Drives(i)[d].Faults())
		}
		if s.Running(i) == nil {
			continue
		}
		for _, status := range s.Node(i).Drives() {
			status.Path = path.Base(status.Path)
			fmt.Fprintf(&text, "node %d reports %+v\n", i, status)
		}
	}
	return text.String()
}

// listDrives does what "ringbin drive list" does, which all advice about drives begins with.
func (s *sequence) listDrives() {
	for i := range s.Len() {
		s.Node(i).ProbeDrives(s.t.Context())
	}
}

// describeUnserved returns the first of the blobs that node i does not serve, or "".
func (s *sequence) describeUnserved(i int, cids []storage.CID) string {
	for _, cid := range cids {
		if err := s.read(i, cid); err != nil {
			return fmt.Sprintf("invariant 2: %s is not served by node %d, and is %s: %v", s.blobs[cid].name, i, s.describeCopies(cid), err)
		}
	}
	return ""
}

// readAttached reads all live content while mistakes are in effect. That must succeed for each blob of which
// the members can read an intact copy.
func (s *sequence) readAttached() {
	i := s.anyNode()
	s.note("read", "through node %d", i)
	var required []storage.CID
	for _, cid := range s.real.live {
		if s.hasReadableCopy(cid) {
			required = append(required, cid)
		} else {
			_ = s.describeUnserved(i, []storage.CID{cid}) // the node reaches a verdict, which it must revise later
		}
	}
	s.await(func() string {
		problem := s.describeUnserved(i, required)
		if problem != "" {
			s.listDrives()
			for i, m := range s.machines {
				if m.shared && s.mayTakeOver() {
					s.takeOverForeignDrives(i, s.Node(i))
				}
			}
		}
		return problem
	})
}

// mayTakeOver reports whether the advice to take drives over can be followed. Other mistakes may make the command fail.
func (s *sequence) mayTakeOver() bool { return len(s.undos) == 0 }

// hasReadableCopy reports whether the members can read a copy of a blob, without the given drives.
func (s *sequence) hasReadableCopy(cid storage.CID, except ...*simdisk.Drive) bool {
	s.observe()
	return s.hasCopy(cid, func(name storage.CID) bool { return s.isReadable(name, except) })
}

// isReadable reports whether a member can read an intact replica or shard on a listed drive.
func (s *sequence) isReadable(cid storage.CID, except []*simdisk.Drive) bool {
	for i := range s.Len() {
		fs := s.MachineFS(i)
		readable := func(d int) bool {
			volume := s.Drives(i)[d]
			if slices.Contains(except, volume) || !s.isListed(i, d) || !s.isIntactOn(volume, cid) {
				return false
			}
			_, err := drive.ReadMarker(fs, s.DrivePath(i, d))
			return err == nil && readFile(fs, s.DrivePath(i, d)+s.record(volume).files[cid]) != nil
		}
		if (!s.machines[i].shared || s.mayTakeOver()) && slices.ContainsFunc(s.mountPoints(i), readable) {
			return true
		}
	}
	return false
}

// ensureFaultless is the check of a careful operator before some maintenance.
func (s *sequence) ensureFaultless() {
	if !s.faultless {
		s.recoverFully()
	}
}

func (s *sequence) undoAll() {
	for len(s.undos) > 0 {
		s.undoAny()
	}
}

// recoverFully undoes all mistakes and follows the advice, until all content is served and health is normal.
func (s *sequence) recoverFully() {
	s.note("full recovery", "")
	s.undoAll()
	s.requireAllAttached("all drives are back")
	s.await(func() string {
		s.real.unwanted = slices.DeleteFunc(s.real.unwanted, func(cid storage.CID) bool { return s.sendDelete(s.real, s.Client(0, ""), cid) })
		s.listDrives()
		for i := range s.Len() {
			s.takeOverOwnDrives(i)
		}
		if problem := s.describeUnserved(s.anyNode(), s.real.live); problem != "" {
			return problem
		}
		for i := range s.Len() {
			s.retireClones(i)
		}
		s.reclaimDrives()
		for _, f := range s.features {
			if f.followAdvice != nil {
				f.followAdvice(s)
			}
		}
		if problem := s.describeHealth(); problem != "" {
			return problem
		}
		if s.observe(); s.describeFatalNode() != "" { // the health report may be older than the last mistake
			return "invariant 3: " + s.describeFatalNode()
		}
		return ""
	})
	s.faultless = true
	for i := range s.machines {
		s.machines[i].shared = s.machines[i].shared && s.cloneWaits
	}
}

// awaitNormal waits, without any help from the operator, until every member serves all content and is healthy.
func (s *sequence) awaitNormal() {
	s.await(func() string {
		for i := range s.Len() {
			if problem := s.describeUnserved(i, s.real.live); problem != "" {
				return problem
			}
		}
		return s.describeHealth()
	})
}

// takeOverOwnDrives follows the advice for the drives of a member that another data directory has used.
func (s *sequence) takeOverOwnDrives(i int) {
	for _, status := range s.Node(i).Drives() {
		if !s.machines[i].shared && status.State == storage.DriveForeign && status.Conflict != storage.ConflictClone {
			s.t.Fatalf("invariant 3: node %d disowns a drive that no other data directory was started with\n%s", i, s.describeMachines())
		}
	}
	s.takeOverForeignDrives(i, s.Node(i))
}

// retireClones follows the advice for clones: once health reports no missing or lost replica, they can go.
func (s *sequence) retireClones(i int) {
	isClone := func(status storage.DriveStatus) bool { return status.Conflict == storage.ConflictClone }
	if !slices.ContainsFunc(s.Node(i).Drives(), isClone) {
		return
	}
	time.Sleep(healthEvery)
	if s.describeHealth(health.CodeDriveClone, health.CodeDriveProtected) != "" {
		return
	}
	var points []int
	for _, status := range s.Node(i).Drives() {
		if isClone(status) {
			points = append(points, s.mountPointAt(i, status.Path))
		}
	}
	s.whileDown(i, func() {
		for _, d := range points {
			s.note("advice: remove a clone", "%s", s.describeDrive(i, d))
			s.UnlistDrive(i, d)
			s.MountDrive(i, d, simdisk.NewDrive(driveBytes)) // the empty mount point
			s.machines[i].retired = append(s.machines[i].retired, d)
		}
	})
	s.requireAllAttached("the advice has let the clone go")
}

// requireAllAttached fails the test unless all live content has an intact copy.
func (s *sequence) requireAllAttached(when string) {
	s.t.Helper()
	s.observe()
	for _, cid := range s.real.live {
		if !s.hasAttachedCopy(s.real, cid) {
			s.t.Fatalf("invariant 1: %s, and no intact copy of %s is left", when, s.blobs[cid].name)
		}
	}
}

// reclaimDrives gives the explicit confirmation for all protected drives, after garbage collection has had its chance.
func (s *sequence) reclaimDrives() {
	collected := false
	for i := range s.Len() {
		for _, status := range s.Node(i).Drives() {
			if status.ProtectedFor == "" || status.Unlisted {
				continue
			}
			if !collected {
				s.awaitCollection(s.Operator(i))
				collected = true
			}
			s.guardOnlyRealContent()
			_, err := s.Node(i).Service().Operations.ReclaimOwnDrive(s.t.Context(), peer.ReclaimDriveRequest{Path: status.Path, Confirm: true})
			s.note("advice: reclaim a drive", "%s; error: %v", s.describeDrive(i, s.mountPointAt(i, status.Path)), err)
		}
	}
}

// describeHealth returns the first reason of any member that is neither normal nor tolerated, or "".
func (s *sequence) describeHealth(tolerated ...string) string {
	tolerated = slices.Concat(tolerated, normalReasons)
	for _, f := range s.features {
		tolerated = append(tolerated, f.normalReasons...)
	}
	for i := range s.Len() {
		report, err := s.health(i)
		if err != nil || !report.Ready {
			return fmt.Sprintf("invariant 3: node %d is not ready: %+v, %v", i, report, err)
		}
		for _, reason := range report.Reasons {
			if !slices.Contains(tolerated, reason.Code) {
				return fmt.Sprintf("invariant 3: node %d still reports %s, of %+v", i, reason.Code, report.Reasons)
			}
		}
	}
	return ""
}

// reports tells whether a member has one of the given health reasons.
func (s *sequence) reports(i int, codes ...string) bool {
	report, _ := s.health(i) // a node that does not respond has no reasons
	return slices.ContainsFunc(report.Reasons, func(r health.Reason) bool { return slices.Contains(codes, r.Code) })
}

func (s *sequence) anyReports(codes ...string) bool {
	return slices.ContainsFunc(s.members(), func(i int) bool { return s.reports(i, codes...) })
}

func (s *sequence) health(i int) (report health.Health, err error) {
	monitor := http.Client{Transport: s.Transport(), Timeout: patience}
	resp, err := monitor.Get("http://" + s.Config(i).Admin + "/healthz")
	if err != nil {
		return report, err
	}
	defer func() { _ = resp.Body.Close() }()
	err = json.NewDecoder(resp.Body).Decode(&report)
	return report, err
}
