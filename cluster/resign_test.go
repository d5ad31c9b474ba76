package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// stallEntry proposes a large entry, and waits up to d for the result.
func (tt *tailTest) stallEntry(leader *tailNode, d time.Duration) {
	tt.t.Helper()
	ctx, cancel := context.WithTimeout(tt.t.Context(), d)
	defer cancel()
	if _, err := leader.raft.Apply(ctx, make([]byte, 64<<10)); err == nil {
		tt.t.Error("the entry was committed")
	}
}

func TestLeaderWithHungDiskResigns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		old := tt.leader(nil)
		tt.apply(old, 1, "before")
		old.logHeld.Store(true)
		defer old.logHeld.Store(false)
		began := time.Now()
		tt.stallEntry(old, time.Second)
		tt.apply(tt.leader(old), 1, "meanwhile")
		if pause := time.Since(began); pause > 10*time.Second {
			t.Errorf("writes paused for %v", pause)
		}
		old.logHeld.Store(false)
		time.Sleep(time.Second)
		tt.checkAgreement()
	})
}

func TestLeaderOutwaitsDisksOfPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		leader := tt.leader(nil)
		tt.apply(leader, 1, "before")
		for _, node := range tt.nodes {
			node.logHeld.Store(node != leader)
		}
		tt.stallEntry(leader, 20*time.Second)
		if stall := leader.raft.WriteStall(); leader.raft.resigned.Load() != nil || stall < 19*time.Second {
			t.Errorf("resignation %v, stalled for %v", leader.raft.resigned.Load(), stall)
		}
		for _, node := range tt.nodes {
			node.logHeld.Store(false)
		}
		tt.checkAgreement()
	})
}

// TestAbstentionExpires leaves the former leader as the only node that can win, because one follower is cut off and
// the other lacks an entry.
func TestAbstentionExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		old := tt.leader(nil)
		tt.apply(old, 1, "before")
		tt.net.set(string(tt.nonLeader(old).id), true)
		began := time.Now()
		old.raft.resign(old.raft.Term(), "a test")
		tt.stallEntry(old, time.Second)
		if leader, took := tt.leader(nil), time.Since(began); leader != old || took < abstainMax || took > 2*abstainMax {
			t.Errorf("%s resigned, and %s leads after %v", old.id, leader.id, took)
		}
		tt.apply(old, 1, "afterwards")
	})
}
