package mistakes_test

import (
	"fmt"
	"slices"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the mistakes with data directories. Each lasts for one step, in which mistakes with drives
// may be in effect.

func dataDirMistakes() []step {
	return []step{
		{7, func(s *sequence) { s.startCopyInPlace(s.copyAmidMistakes()) }},
		{7, func(s *sequence) { s.startCopyAtOtherPath(s.copyAmidMistakes()) }},
		{4, (*sequence).bootWithoutDataDir},
		{1, (*sequence).startTwice},
		{2, (*sequence).startEmptyNodeBeside},
	}
}

// dataDirCopy is a copy of a member's data directory.
type dataDirCopy struct {
	i       int
	path    string
	history *history // the real one if the member has peers, because the copy then catches up with them
	taken   int      // the length of the story at that time
	listed  bool     // it is started with the member's drives in its options
	// unstamped is set if a release without stamps has used the drives. Then only newer files show that it is a copy.
	unstamped bool
}

func (s *sequence) newPath(name string) string { return fmt.Sprintf("/srv/%s%d", name, len(s.story)) }

func (s *sequence) copyAmidMistakes() dataDirCopy {
	return s.copyDataDir(slices.Concat(s.steps.work, s.steps.work, driveMistakes()))
}

// copyDataDir copies the data directory of a member, which then usually works on, with steps of the given kinds.
// The member may be down afterwards.
func (s *sequence) copyDataDir(meanwhile []step) dataDirCopy {
	i := s.anyNode()
	if s.oneIn(2) {
		s.takeDown(i)
	}
	s.observe()
	c := dataDirCopy{i: i, path: s.newPath("copy"), history: s.real, listed: !s.oneIn(3)}
	s.CopyDataDir(i, c.path)
	s.note("copy a data directory", "node %d to %s", i, c.path)
	c.taken = len(s.story)
	if s.Len() == 1 {
		c.history = s.fork(c.path)
	}
	if s.oneIn(4) {
		return c
	}
	if s.Running(i) == nil {
		s.start(i)
	}
	s.copyWaits = true
	s.takeSteps(s.rng.IntN(4), meanwhile)
	s.copyWaits = false
	if s.oneIn(3) { // a clean stop needs no drive check after the last write
		s.upload(s.real, s.Client(i, ""))
		s.note("stop", "node %d", i)
		s.Stop(i)
	}
	return c
}

func (c dataDirCopy) describe() string {
	if c.listed {
		return "with the drives listed"
	}
	return "without the drives listed"
}

// isRecognizable reports whether a drive that the copy can read has been written since the copy was made. Otherwise
// nothing tells a copy at the original's path from the original: it is the node, and may erase what its clients delete.
func (s *sequence) isRecognizable(c dataDirCopy) bool {
	return slices.ContainsFunc(s.mountPoints(c.i), func(d int) bool {
		_, err := drive.ReadMarker(s.MachineFS(c.i), s.DrivePath(c.i, d))
		return err == nil && s.isListed(c.i, d) && s.record(s.Drives(c.i)[d]).written > c.taken
	})
}

// moveDataDir renames a data directory of a history.
func (s *sequence) moveDataDir(h *history, i int, from, to string) {
	s.byHand(func() {
		s.MoveDataDir(i, from, to)
		h.dirs[i] = append(without(h.dirs[i], from), to)
	})
}

// startCopyInPlace restores a copy of the data directory, and keeps the original at another path.
func (s *sequence) startCopyInPlace(c dataDirCopy) {
	i, home, aside, drives := c.i, s.DataDir(c.i), s.newPath("original"), s.Config(c.i).Drives
	if s.Running(i) != nil {
		s.takeDown(i)
	}
	s.moveDataDir(s.real, i, home, aside)
	s.moveDataDir(c.history, i, c.path, home)
	mayDelete := !c.listed || s.isRecognizable(c) && !c.unstamped || c.history == s.real
	if !c.listed {
		s.Reconfigure(i, func(cfg *node.Config) { cfg.Drives = nil })
	}
	s.machines[i].shared = s.machines[i].shared || c.listed
	s.note("mistake: start a copy in place, "+c.describe(), "node %d, %s", i, c.path)
	if s.tryRestart(i) {
		s.workIn(c.history, s.Client(i, ""), mayDelete, func() { s.takeOverForeignDrives(i, s.Node(i)) })
		if s.oneIn(3) {
			if s.takeDown(i); s.tryRestart(i) {
				s.awaitCollection(s.Client(i, ""))
			}
		}
	}
	if s.Running(i) != nil {
		s.takeDown(i)
	}
	s.Reconfigure(i, func(cfg *node.Config) { cfg.Drives = drives })
	if s.oneIn(4) {
		s.keepCopy(c, home)
	} else {
		s.moveDataDir(c.history, i, home, c.path)
		s.moveDataDir(s.real, i, aside, home)
		s.goBack(i)
	}
	s.start(i)
}

// startCopyAtOtherPath starts a copy of the data directory, as for the rehearsal of an upgrade.
func (s *sequence) startCopyAtOtherPath(c dataDirCopy) {
	i, original := c.i, "running"
	if s.Running(i) != nil && s.oneIn(2) {
		s.takeDown(i)
	}
	if s.Running(i) == nil {
		original = "stopped"
	}
	s.byHand(func() { c.history.dirs[i] = append(c.history.dirs[i], c.path) })
	s.machines[i].shared = s.machines[i].shared || c.listed
	s.note(fmt.Sprintf("mistake: start a copy beside the %s original, %s", original, c.describe()), "node %d, %s", i, c.path)
	p := s.trySecondProcess(i, func(cfg *node.Config) {
		if cfg.DataDir = c.path; !c.listed {
			cfg.Drives = nil
		}
	})
	if p != nil {
		if s.Running(i) == nil && s.oneIn(4) {
			s.note("start", "node %d, beside the copy", i)
			s.tryRestart(i) // it refuses if its peers know of the copy
		}
		s.workIn(c.history, p.Client(""), !c.unstamped || c.history == s.real, func() { s.takeOverForeignDrives(i, p.Node()) })
		s.endSecondProcess(p)
	}
	if s.Running(i) == nil && s.oneIn(4) {
		s.Reconfigure(i, func(cfg *node.Config) { cfg.DataDir = c.path })
		s.keepCopy(c, c.path)
	} else {
		s.goBack(i)
	}
	if s.Running(i) == nil {
		s.start(i)
	}
}

// goBack makes the configured data directory the only one of a member that counts.
func (s *sequence) goBack(i int) {
	s.note("undo", "node %d uses its original data directory", i)
	s.byHand(func() { s.real.dirs[i] = []string{s.DataDir(i)} })
}

// keepCopy makes a copy the real node. The operator accepts the loss of what the original has deleted since the copy
// was made, and of what only the original's data directory has.
func (s *sequence) keepCopy(c dataDirCopy, path string) {
	s.note("keep the copy of a data directory", "node %d, %s", c.i, c.path)
	s.byHand(func() {
		original, h := s.real, c.history
		s.real, h.dirs[c.i], s.machines[c.i].shared = h, []string{path}, true
		if h == original {
			return
		}
		for _, cid := range h.deleted {
			s.blobs[cid].guardedFor = nil
		}
		for _, cid := range h.live {
			b := s.blobs[cid]
			replica := b.forms[0].names[0] // a single node has no shards
			onSpare := slices.ContainsFunc(slices.Concat(s.machines[c.i].spares, s.Drives(c.i)), func(d *simdisk.Drive) bool { return s.isIntactOn(d, replica) })
			if b.guardedFor != nil && (onSpare || s.isInDataDir(h, c.i, replica)) {
				b.guardedFor = h
			} else {
				b.guardedFor, h.live, h.unwanted = nil, without(h.live, cid), append(h.unwanted, cid)
			}
		}
	})
}

// workIn uses a node that was started by mistake as if it were the real one.
func (s *sequence) workIn(h *history, cl *testcluster.Client, mayDelete bool, followAdvice func()) {
	time.Sleep(driveCheckEvery / 4)
	if s.oneIn(2) {
		followAdvice()
	}
	if s.oneIn(2) {
		s.upload(h, cl)
	}
	if s.oneIn(6) {
		for i := range s.Len() {
			s.note("undo", "all faults of the drives of node %d", i)
			s.byHand(func() { s.HealDrives(i) })
		}
	}
	for n := 1 + s.rng.IntN(3); mayDelete && n > 0; n-- {
		s.deleteAny(h, cl, h.live)
	}
	s.awaitCollection(cl)
}

// takeOverForeignDrives follows the advice for the drives that a node does not accept as its own.
func (s *sequence) takeOverForeignDrives(i int, n *node.Node) {
	for _, status := range n.Drives() {
		if d := s.mountPointAt(i, status.Path); status.State == storage.DriveForeign && !status.Unlisted && status.Conflict != storage.ConflictClone {
			s.takeOver(i, d)
		}
	}
	n.ProbeDrives(s.t.Context())
}

func (s *sequence) takeOver(i, d int) {
	if s.Drives(i)[d].Faults().Pulled {
		return // the command refuses a path that is no mount point
	}
	s.byHand(func() {
		s.note("advice: take a drive over", "%s; error: %v", s.describeDrive(i, d), s.TakeOverDrive(i, d))
	})
}

func (s *sequence) mountPointAt(i int, path string) int {
	for d := range s.Drives(i) {
		if s.DrivePath(i, d) == path {
			return d
		}
	}
	s.t.Fatalf("node %d reports a drive at %s, which is no mount point", i, path)
	return -1
}

// tryRestart starts members with data directories that they may refuse.
func (s *sequence) tryRestart(nodes ...int) bool {
	err := s.TryRestart(nodes...)
	if err != nil {
		s.note("refused start", "%v", err)
	}
	s.observe()
	return err == nil
}

// trySecondProcess returns nil if the process refuses to start.
func (s *sequence) trySecondProcess(i int, change func(*node.Config)) *testcluster.SecondProcess {
	p, err := s.StartSecondProcess(i, change)
	if err != nil {
		s.note("refused start", "%v", err)
	}
	s.observe()
	return p
}

func (s *sequence) endSecondProcess(p *testcluster.SecondProcess) {
	if s.oneIn(4) {
		s.note("power cut", "with the second process")
		p.PowerLoss()
	} else {
		s.note("stop", "the second process")
		p.Stop()
	}
	s.observe()
}

// hasClaimedDrive reports whether a process on a member's machine can see that a listed drive has an owner.
func (s *sequence) hasClaimedDrive(i int) bool {
	return slices.ContainsFunc(s.Config(i).Drives, func(path string) bool {
		marker, err := drive.ReadMarker(s.MachineFS(i), path)
		return err == nil && marker.Node != ""
	})
}

// takeOverListedDrives is what an operator might do after a node has refused to found a cluster beside them.
func (s *sequence) takeOverListedDrives(i int) {
	for _, d := range s.mountPoints(i) {
		if s.isListed(i, d) {
			s.takeOver(i, d)
		}
	}
}

// bootWithoutDataDir starts one member, or all, with empty data directories, and later mounts the real ones.
func (s *sequence) bootWithoutDataDir() {
	nodes, unmounted, empty := s.oneOrAllNodes(), s.newPath("unmounted"), s.newPath("empty")
	for _, i := range nodes {
		s.takeDown(i)
		s.moveDataDir(s.real, i, s.DataDir(i), unmounted)
		if err := durable.MkdirAll(s.MachineFS(i), s.DataDir(i)); err != nil { // the mount point
			s.t.Fatal(err)
		}
		s.machines[i].shared = true
	}
	s.note("mistake: boot without the data directory", "nodes %v", nodes)
	claimed := slices.ContainsFunc(nodes, s.hasClaimedDrive)
	started := s.tryRestart(nodes...)
	founded := started && len(nodes) == s.Len()
	if !started && !s.oneIn(3) {
		for _, i := range nodes {
			s.takeOverListedDrives(i)
		}
		started = s.tryRestart(nodes...)
	}
	h := s.real // a single member with an empty data directory can only join
	if started && len(nodes) == s.Len() {
		h = s.foundHistory("the empty cluster", s.Operator(nodes[0]))
	}
	if started {
		for _, i := range nodes {
			h.dirs[i] = append(h.dirs[i], s.DataDir(i))
		}
		time.Sleep(driveCheckEvery / 4)
		for _, i := range nodes {
			s.takeOverForeignDrives(i, s.Node(i))
		}
		s.workIn(h, s.Client(nodes[0], ""), true, func() {})
	}
	if founded && claimed {
		s.t.Fatal("a node has founded a cluster beside the drives of another")
	}
	for _, i := range nodes {
		if started {
			s.takeDown(i)
		}
		s.moveDataDir(h, i, s.DataDir(i), empty)
		s.moveDataDir(s.real, i, unmounted, s.DataDir(i))
		s.goBack(i)
	}
	s.start(nodes...)
}

// startTwice starts a second process with a running member's data directory.
func (s *sequence) startTwice() {
	i := s.anyNode()
	s.note("mistake: start twice", "node %d", i)
	if s.trySecondProcess(i, func(*node.Config) {}) != nil {
		s.t.Fatal("two processes use one data directory")
	}
}

// startEmptyNodeBeside starts a single node with a new data directory, and with the drives of a running member.
func (s *sequence) startEmptyNodeBeside() {
	i, path := s.anyNode(), s.newPath("empty")
	alone := func(cfg *node.Config) { cfg.DataDir, cfg.Join, cfg.BootstrapExpect = path, nil, 0 }
	s.machines[i].shared = true
	s.note("mistake: start an empty node with a running node's drives", "node %d", i)
	p := s.trySecondProcess(i, alone)
	if p == nil && s.oneIn(2) {
		s.takeOverListedDrives(i)
		p = s.trySecondProcess(i, alone)
	}
	if p == nil {
		return
	}
	h := s.foundHistory("the empty node", p.Client(s.AdminToken()))
	h.dirs[i] = []string{path}
	s.workIn(h, p.Client(""), true, func() { s.takeOverForeignDrives(i, p.Node()) })
	if s.endSecondProcess(p); s.Running(i) == nil {
		s.start(i)
	}
}
