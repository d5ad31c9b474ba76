package leader

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/internal/membermanager"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/wait"
)

// TestLeaderLoopFoundsCluster checks that the level, the settings and the first ring wait until every
// founder is in the member list.
func TestLeaderLoopFoundsCluster(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	p.Elect(t)
	p.loop.runTasksOnce(t.Context(), p.Raft)
	if ring, _ := p.View.FSM.Ring(); ring != nil || p.View.FSM.HasAllSettings() || !p.Reads.HasTermStarted(p.Raft.Term()) {
		t.Fatalf("without members: ring %v, settings stored %t, term begun %t", ring, p.View.FSM.HasAllSettings(), p.Reads.HasTermStarted(p.Raft.Term()))
	}
	viewtest.Must(t, p.State.RunCommand(t.Context(), meta.PutNode{Node: p.Membership.OwnMemberRecord()}))
	p.loop.runTasksOnce(t.Context(), p.Raft)
	if ring, _ := p.View.FSM.Ring(); ring == nil || ring.R != 1 || !p.View.FSM.HasAllSettings() || p.View.FSM.Level() != p.View.FSM.KnownLevel() {
		t.Errorf("with its founder: ring %v, settings stored %t, level %d", ring, p.View.FSM.HasAllSettings(), p.View.FSM.Level())
	}
}

// hangingPeers reaches no member. A request to the member "old" hangs until `release` is closed.
type hangingPeers struct {
	membermanager.Peers

	release   <-chan struct{}
	hangs     atomic.Bool
	meanwhile atomic.Int64 // requests to other members since then
}

func (h *hangingPeers) Status(_ context.Context, id storage.NodeID) (peer.Status, error) {
	if id == "old" {
		h.hangs.Store(true)
		<-h.release
	} else if h.hangs.Load() {
		h.meanwhile.Add(1)
	}
	return peer.Status{}, io.EOF
}

func TestLeaderLoopDoesNotWaitForAReplacedMember(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	p.Elect(t)
	viewtest.Must(t, p.State.RunCommand(t.Context(), meta.PutNode{Node: p.Membership.OwnMemberRecord()}))
	p.loop.runTasksOnce(t.Context(), p.Raft)

	viewtest.PutMember(t, p.State, meta.Node{ID: "old", Name: "box"})
	for _, m := range []meta.Node{{ID: "new", Name: "box"}, {ID: "third"}} { // each round tries to promote them
		viewtest.PutMember(t, p.State, m)
		viewtest.Must(t, p.Raft.AddNonvoter(t.Context(), m.ID))
	}
	viewtest.Must(t, p.State.RunCommand(t.Context(), meta.ReplaceNode{Old: "old", New: "new"}))
	peers := &hangingPeers{release: t.Context().Done()}
	p.loop.manager = membermanager.New(membermanager.Options{
		View: p.View, Peers: peers, State: p.State, Proposer: p.Proposer, Reads: p.Reads, Reporter: p.Reporter, Monitor: p.Monitor,
	})

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { p.loop.RunClusterTasks(t.Context(), p.Raft) })
	wait.Until(t, 10*time.Second, "further round", func() string {
		if peers.meanwhile.Load() == 0 {
			return "no member was asked since the request to the replaced one"
		}
		return ""
	})
}
