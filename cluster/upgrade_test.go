package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

// The tests in this file check what this package assumes of Raft and Raft does not document. They
// must fail when a new version of Raft does it in another way.

// TestHeartbeatsPassWrites checks that followers answer heartbeats while their disks hang. Both
// isHeartbeat and ConfirmTerm rely on the form of a heartbeat, by which Raft recognizes it.
func TestHeartbeatsPassWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		leader := tt.leader(nil)
		tt.apply(leader, 5, "before")
		time.Sleep(time.Second)
		term := leader.raft.Term()
		hold := func(held bool) {
			for _, node := range tt.nodes {
				node.logHeld.Store(held && node != leader)
			}
		}
		hold(true)
		done := make(chan error, 1)
		go func() {
			_, err := leader.raft.Apply(t.Context(), []byte("waits"))
			done <- err
		}()
		for range 20 {
			time.Sleep(100 * time.Millisecond)
			if err := leader.raft.ConfirmTerm(t.Context(), term); err != nil {
				t.Fatalf("the leader is not confirmed while the disks of its followers hang: %v", err)
			}
		}
		contacts := leader.raft.transport.contacts
		contacts.mu.Lock()
		for _, node := range tt.nodes {
			if node != leader && contacts.lastIndex[node.id] == 0 {
				t.Errorf("a heartbeat to %s was taken for an append", node.id)
			}
		}
		contacts.mu.Unlock()
		hold(false)
		if err := <-done; err != nil {
			t.Error(err)
		}
		tt.stopAll()
	})
}

// TestStableKeys checks that Raft keeps its term and vote under the names that a start, fsck and
// recovery look for.
func TestStableKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		leader := tt.leader(nil)
		for _, key := range append(voteKeys, string(keyCurrentTerm)) {
			if b, err := leader.raft.log.stable.Get([]byte(key)); err != nil || len(b) == 0 {
				t.Errorf("%s of a leader, who voted for itself: %q, %v", key, b, err)
			}
		}
		tt.stopAll()
	})
}
