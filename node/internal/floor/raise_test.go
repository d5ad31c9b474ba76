package floor

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/wait"
)

// responders answers for the members that it has. The others are down.
type responders map[storage.NodeID]peer.Status

func (r responders) Status(_ context.Context, id storage.NodeID) (peer.Status, error) {
	if st, found := r[id]; found {
		return st, nil
	}
	return peer.Status{}, io.EOF
}

// newOldCluster returns the gate of the only voter of a cluster below the floor, whose other member is "other".
func newOldCluster(t *testing.T, peers responders) (*Gate, *cluster.Raft) {
	t.Helper()
	view, raft := viewtest.NewWithRaft(t)
	viewtest.Must(t, raft.Bootstrap([]storage.NodeID{view.SelfID()}))
	wait.For(t, time.Minute, "leadership", raft.IsLeader)

	st, log := statetest.New(t)
	view.FSM = log.FSM
	level := meta.LevelFloor - 1
	statetest.MustRun(t, st, meta.RaiseLevel{Level: level})
	statetest.MustRun(t, st, meta.SetSettings{})
	for _, id := range []storage.NodeID{view.SelfID(), "other"} {
		statetest.MustRun(t, st, meta.PutNode{Node: meta.Node{ID: id, Incarnation: 1, Level: level}})
	}

	return New(Options{View: view, Peers: peers, State: st, CatchUp: func(context.Context) error { return nil }}), raft
}

func TestWhatHoldsTheFloor(t *testing.T) {
	t.Parallel()
	const floor, newest = uint64(meta.LevelFloor), uint64(meta.LevelNewest)
	reporting := func(level uint64) responders {
		return responders{"other": {Level: floor, Followers: []peer.FollowerReport{{Log: "1", Level: level}}}}
	}
	for name, c := range map[string]struct {
		peers          responders
		followerSilent time.Duration
		heldBy         string
	}{
		"a dead member":                      {},
		"an upgraded member":                 {peers: responders{"other": {Level: newest}}},
		"an older member":                    {peers: responders{"other": {ID: "other", Level: floor - 1, Version: "0.8"}}, heldBy: "other (version 0.8)"},
		"a running older follower":           {peers: reporting(0), heldBy: "backup remote"},
		"one that reported to this node":     {peers: responders{"other": {Level: floor}}, heldBy: "backup remote"},
		"a stopped older follower":           {peers: reporting(0), followerSilent: runsFor},
		"a follower of the previous release": {peers: reporting(floor)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g, raft := newOldCluster(t, c.peers)
			statetest.MustRun(t, g.o.State, meta.ReportFollower{Name: "remote", Log: "1", Index: 1})
			now := g.o.View.Followers()[0].Reported + c.followerSilent.Milliseconds()
			g.o.OwnStatus = func() peer.Status { return peer.Status{Level: newest, Clock: now} }

			viewtest.Must(t, g.tryToRaise(t.Context(), raft))
			raised, why := g.o.View.HasReachedFloor(), g.DescribeOlderNodes()
			if raised != (c.heldBy == "") || !strings.Contains(why, c.heldBy) {
				t.Errorf("raised: %t, held by %q", raised, why)
			}
		})
	}
}

func TestWhoDoesNotRaise(t *testing.T) {
	t.Parallel()
	upgraded := responders{"other": {Level: uint64(meta.LevelNewest)}}
	for name, change := range map[string]func(*testing.T, *Gate){
		"a node that is behind the log": func(_ *testing.T, g *Gate) {
			g.o.CatchUp = func(context.Context) error { return io.EOF }
		},
		"a founder whose peers all respond": func(t *testing.T, g *Gate) {
			t.Helper()
			st, log := statetest.New(t)
			g.o.State, g.o.View.FSM = st, log.FSM
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g, raft := newOldCluster(t, upgraded)
			g.o.OwnStatus = func() peer.Status { return upgraded["other"] }
			change(t, g)

			err := g.tryToRaise(t.Context(), raft)
			if g.o.View.HasReachedFloor() {
				t.Errorf("the level is raised (%v)", err)
			}
		})
	}
}

func TestSilentLeaderHoldsTheFloorForAWhile(t *testing.T) {
	t.Parallel()
	g, raft := newOldCluster(t, nil)
	leader := []storage.NodeID{g.o.View.SelfID()}
	if !g.isRunningMemberSilent(raft, leader, statuses{}) {
		t.Error("one missing response counts as a dead leader")
	}

	g.silentSince[leader[0]] = time.Now().Add(-runsFor)
	if g.isRunningMemberSilent(raft, leader, statuses{}) {
		t.Error("a leader that never responds holds the floor for ever")
	}
}
