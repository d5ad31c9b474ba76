package mistakes_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the steps that change where content belongs, or where it fits. They are no mistakes, so content must
// survive the loss of a node throughout.

// rebalanceWait is how long the operator waits for a rebalance, which mistakes and full drives can hold up.
const rebalanceWait = 10 * time.Second

var capacities = []uint64{10, storage.DefaultCapacity, 400}

// restartWith restarts a member with other options.
func (s *sequence) restartWith(i int, change func(*node.Config)) {
	s.whileDown(i, func() { s.Reconfigure(i, change) })
}

// awaitRebalance waits for a ring change, and until the former owners have erased their blobs.
func (s *sequence) awaitRebalance() {
	for deadline := time.Now().Add(rebalanceWait); time.Now().Before(deadline); {
		time.Sleep(time.Second)
		s.observe()
		if _, next := s.Node(0).Rings(); next == nil {
			break
		}
	}
	s.awaitCollection(s.anyClient())
}

// labelZones gives the members zones in a rolling restart, during which all content must be served.
func (s *sequence) labelZones() {
	s.ensureFaultless()
	zones := []string{"a", "b", "c"}[:1+s.rng.IntN(3)]
	for k, i := range s.rng.Perm(s.Len()) {
		zone := zones[k%len(zones)]
		s.note("label a node with a zone", "node %d, %s", i, zone)
		s.Stop(i)
		s.await(func() string { return s.describeUnserved((i+1)%s.Len(), s.real.live) })
		s.Reconfigure(i, func(cfg *node.Config) { cfg.Zone = zone })
		s.start(i)
		s.awaitRebalance()
	}
}

// removeHarmfulZones follows the advice for zones that do not suit the scheme.
func (s *sequence) removeHarmfulZones() {
	if !s.anyReports(health.CodeRingHeld, health.CodeUnprotected) {
		return
	}
	for i := range s.Len() {
		if s.Config(i).Zone != "" {
			s.note("advice: remove a zone", "node %d", i)
			s.restartWith(i, func(cfg *node.Config) { cfg.Zone = "" })
		}
	}
}

// forceHeldRing accepts that coded content survives fewer nodes with the new capacities. It must still survive one.
func (s *sequence) forceHeldRing() {
	hasZone := func(i int) bool { return s.Config(i).Zone != "" }
	if s.anyReports(health.CodeRingHeld) && !slices.ContainsFunc(s.members(), hasZone) {
		a, err := s.Operator(0).Do(http.MethodPost, "/api/admin/cluster/moves", nil, strings.NewReader(`{"hold":false,"force":true}`))
		s.note("advice: force a rebalance", "%s; error: %v", bytes.TrimSpace(a.Body), err)
	}
}

// planUnequalNodes plans up to five members, and one more node that may join.
func (s *sequence) planUnequalNodes(p *plan) {
	p.members, p.nodes = founders+pick(s, []int{0, 0, 0, 1, 2}), nil
	for range p.members + 1 {
		size := pick(s, []int64{driveBytes / 4, driveBytes, 4 * driveBytes})
		p.nodes = append(p.nodes, nodePlan{pick(s, capacities), slices.Repeat([]int64{size}, 1+s.rng.IntN(2))})
	}
}

func (s *sequence) changeCapacity() {
	i := s.anyNode()
	capacity := pick(s, without(capacities, s.Config(i).Capacity))
	s.note("change a node's capacity", "node %d, %d", i, capacity)
	s.restartWith(i, func(cfg *node.Config) { cfg.Capacity = capacity })
	if s.oneIn(2) {
		s.awaitRebalance()
	}
}

// addNode lets another node join, which may have little room.
func (s *sequence) addNode() {
	i := s.Len()
	if i == s.Cluster.Len() {
		return
	}
	s.note("add a node", "node %d", i)
	s.byHand(func() { s.machines, s.real.dirs[i] = append(s.machines, machine{}), []string{s.DataDir(i)} })
	if s.oneIn(2) {
		s.fillDrives(i)
	}
	s.Reconfigure(i, s.secrets.install)
	s.Join(i)
	s.WaitReady()
	if s.oneIn(2) {
		s.awaitRebalance()
	}
}

func (s *sequence) setUpFullDrives() {
	if !s.oneIn(3) {
		s.fillDrives(s.members()...)
	}
}

func (s *sequence) fillSomeDrives() { s.fillDrives(s.oneOrAllNodes()...) }

// fillDrives lets other files take nearly all free space of some members. What is left is at the limits of an upload, of
// a rebalance, or of a conversion, which keeps twice the minimum free.
func (s *sequence) fillDrives(members ...int) {
	minimums, room := 1+s.rng.Int64N(2), pick(s, []int64{0, 1 << 20, 3 << 20, 8 << 20})
	var filled []*simdisk.Drive
	for _, i := range members {
		for _, d := range s.mountPoints(i) {
			volume := s.Drives(i)[d]
			excess := int64(volume.Usage().AvailBytes) - minimums*minimumFree(volume) - room
			volume.ChangeFaults(func(f *simdisk.DriveFaults) { f.Taken += max(excess, 0) })
			filled = append(filled, volume)
		}
		if n := s.Running(i); n != nil {
			n.ProbeDrives(s.t.Context()) // a node measures an idle drive only on request
		}
	}
	s.note("fill drives", "nodes %v, up to %d times the minimum and %d bytes", members, minimums, room)
	s.undos = append(s.undos, func() {
		s.note("undo", "the drives of nodes %v have room again", members)
		for _, volume := range filled {
			volume.ChangeFaults(func(f *simdisk.DriveFaults) { f.Taken = 0 })
		}
	})
}

func minimumFree(d *simdisk.Drive) int64 { return d.Size() / 100 * drive.DefaultMinFreePercent }
