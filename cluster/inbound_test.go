package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/testcluster/testenv"
)

// lead makes a node the leader.
func (tt *tailTest) lead(node *tailNode) {
	tt.t.Helper()
	for leader := tt.leader(nil); leader != node; leader = tt.leader(nil) {
		_ = leader.raft.TransferLeadership(tt.t.Context(), node.id) // repeated until the node leads
		time.Sleep(time.Second)
	}
}

// TestHeartbeatOvertakesApply lets the first heartbeat of a new leader reach the old one while that still holds its
// lease, as after a pause of its virtual machine. The entry that the old leader is just proposing must not be stored
// under the new term.
func TestHeartbeatOvertakesApply(t *testing.T) {
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		old := tt.nodes[0]
		old.multiplier = 4 // a long lease stands for the clock of a paused machine
		tt.restart(old)
		tt.lead(old)
		tt.apply(old, 2, "common")
		tt.net.silent.change(func() { tt.net.silent.delay = time.Millisecond })
		term := old.raft.Term()
		tt.net.set(string(old.id), true)
		var leader *tailNode
		for leader == nil {
			time.Sleep(time.Millisecond)
			for _, node := range tt.nodes[1:] {
				if node.raft.IsLeader() {
					leader = node
				}
			}
		}
		tt.apply(leader, 1, "of the new leader")
		tt.net.set(string(old.id), false)
		heard := make(chan struct{})
		go func() {
			defer close(heard)
			_, _ = leader.raft.sendHeartbeat(old.id) // only its arrival matters
		}()
		for old.raft.Term() == term {
			time.Sleep(100 * time.Microsecond)
		}
		if _, err := old.raft.Apply(t.Context(), []byte("never committed")); err == nil {
			t.Error("a deposed leader has committed an entry")
		}
		<-heard
		time.Sleep(5 * time.Second)
		tt.checkAgreement()
	})
}

// TestSplitAppendCommitsOnlyItsEntries brings back a former leader that can't delete its uncommitted entry at first.
// The leader steps back until its append needs several parts, and the first part matches the old log.
func TestSplitAppendCommitsOnlyItsEntries(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		tt.fill(2 * appendBytesMax)
		old := tt.leader(nil)
		time.Sleep(time.Second)
		tt.net.set(string(old.id), true)
		if _, err := old.raft.Apply(t.Context(), []byte("never committed")); err == nil {
			t.Fatal("an isolated leader has committed an entry")
		}
		tt.apply(tt.leader(old), 1, "of the new leader")
		old.logFull.Store(true)
		tt.net.set(string(old.id), false)
		time.Sleep(500 * time.Millisecond)
		old.logFull.Store(false)
		tt.checkAgreement()
	})
}

// TestAppendAfterSnapshotIsRepeated sends the first append after an installed snapshot a second time, as a leader does
// whose response was lost. The follower has the previous entry only in its snapshot.
func TestAppendAfterSnapshotIsRepeated(t *testing.T) {
	t.Parallel()
	onBothLogs(t, func(t *testing.T, tt *tailTest) {
		t.Helper()
		peer, leader := tt.deadTail(0)
		tt.checkAgreement()
		snapshot, err := peer.raft.log.newestSnapshot()
		next := new(raft.Log)
		if err = errors.Join(err, leader.raft.log.disk.GetLog(snapshot.index+1, next)); err != nil {
			t.Fatal(err)
		}
		if err := peer.raft.log.disk.GetLog(snapshot.index, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Fatalf("the follower has not installed a snapshot: %v", err)
		}
		req := &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.id), Addr: []byte(leader.id)},
			Term:      leader.raft.Term(), PrevLogEntry: snapshot.index, PrevLogTerm: snapshot.term, Entries: []*raft.Log{next},
		}
		var resp raft.AppendEntriesResponse
		err = leader.raft.transport.NetworkTransport.AppendEntries(raft.ServerID(peer.id), raft.ServerAddress(peer.id), req, &resp)
		if err != nil || !resp.Success {
			t.Errorf("the repeated append was rejected: %+v, %v", resp, err)
		}
		tt.checkAgreement()
	})
}
